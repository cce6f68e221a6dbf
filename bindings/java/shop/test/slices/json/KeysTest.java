package slices.json;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIdentityInfo;
import com.fasterxml.jackson.annotation.JsonIdentityReference;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.annotation.ObjectIdGenerators.IntSequenceGenerator;
import com.fasterxml.jackson.annotation.ObjectIdGenerators.PropertyGenerator;
import idgen.hibernate.GeneratedId;
import idgen.spring.IdgenAutoConfiguration;
import jakarta.persistence.Id;
import jakarta.persistence.MapsId;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.autoconfigure.json.JsonTest;
import org.springframework.context.annotation.Configuration;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.std.ToStringSerializerBase;
import tools.jackson.databind.util.StdConverter;

/** An id is a string wherever Jackson repeats it. */
@JsonTest(properties = "idgen.store=${user.dir}/target/state")
@ImportAutoConfiguration(IdgenAutoConfiguration.class)
class KeysTest {
    static final long ID = (1L << 62) + 5;

    @Configuration
    static class Application {
    }

    static class Order {
        @Id @GeneratedId private Long id = ID;

        public Long getId() {
            return id;
        }
    }

    @JsonIdentityInfo(generator = PropertyGenerator.class, property = "id")
    static class Node extends Order {
        public Node next = this;
    }

    static class Line {
        @JsonIdentityInfo(generator = PropertyGenerator.class, property = "id")
        @JsonIdentityReference(alwaysAsId = true)
        public List<Order> orders = List.of(new Order());
    }

    static class Flat {
        @JsonUnwrapped(prefix = "order_") public Order order = new Order();
    }

    static class Detail<T> {
        @Id public long id = ID;
        @MapsId T parent;
    }

    static class Invoice extends Detail<Order> {
    }

    static class Payment extends Detail<Invoice> {
    }

    @JsonIdentityInfo(generator = PropertyGenerator.class, property = "id")
    static class Counted {
        @Id public long id = 7;
        public Counted next = this;
    }

    static class OfCounted extends Detail<Counted> {
    }

    static class Numeric {
        @Id @GeneratedId @JsonFormat(shape = JsonFormat.Shape.NUMBER) public Long id = ID;
    }

    static class Part {
        @Id @GeneratedId public Long id = ID;
        @Id public Long tenant = 7L;
    }

    @JsonIdentityInfo(generator = IntSequenceGenerator.class)
    static class Numbered extends Order {
        public Numbered next = this;
    }

    static class Hex extends StdConverter<Long, String> {
        @Override
        public String convert(Long value) {
            return Long.toHexString(value);
        }
    }

    static class Converted {
        @GeneratedId @JsonSerialize(converter = Hex.class) public Long id = 255L;
    }

    @Autowired
    private ObjectMapper mapper;

    @Test
    void aReferenceIsAString() throws Exception {
        var node = new Node();
        assertJson(List.of(node, node), "[{'id':'ID','next':'ID'},'ID']");
        assertJson(new Line(), "{'orders':['ID']}");
    }

    @Test
    void aReferenceIsReadFromAStringOrANumber() throws Exception {
        Node[] nodes = mapper.readValue(json("[{'id':'ID'},'ID',ID]"), Node[].class);
        assertThat(nodes[0]).isSameAs(nodes[1]).isSameAs(nodes[2]);
    }

    @Test
    void aKeyFromAnotherEntityIsAString() throws Exception {
        assertJson(List.of(new Invoice(), new Payment()), "[{'id':'ID'},{'id':'ID'}]");
    }

    @Test
    void aRenamedKeyIsAString() throws Exception {
        assertJson(new Flat(), "{'order_id':'ID'}");
    }

    @Test
    void otherKeysStayNumbers() throws Exception {
        assertJson(new Counted(), "{'id':7,'next':7}");
        assertJson(new OfCounted(), "{'id':ID}");
        assertJson(new Numeric(), "{'id':ID}");
        assertJson(new Part(), "{'id':'ID','tenant':7}");
    }

    @Test
    void theSerializersOfTheApplicationStay(@Autowired @Qualifier("idgenJackson3Module") Object ours) throws Exception {
        assertJson(new Converted(), "{'id':'ff'}");
        var own = new SimpleModule("own").addSerializer(Long.class, new ToStringSerializerBase(Long.class) {
            @Override
            public String valueToString(Object value) {
                return "n" + value;
            }
        });
        var both = JsonMapper.builder().addModules(own, (SimpleModule) ours).build();
        assertThat(both.writeValueAsString(new Node())).isEqualTo(json("{'id':'nID','next':'nID'}"));
    }

    @Test
    void withoutTheStarterJacksonCanNumberTheReferences() throws Exception {
        assertThat(new ObjectMapper().writeValueAsString(new Numbered()))
            .isEqualTo(json("{'@id':1,'id':'ID','next':1}"));
    }

    private void assertJson(Object value, String expected) throws Exception {
        assertThat(mapper.writeValueAsString(value)).isEqualTo(json(expected));
    }

    static String json(String template) {
        return template.replace('\'', '"').replace("ID", Long.toString(ID));
    }
}
