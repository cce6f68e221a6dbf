package slices.json;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;

import com.fasterxml.jackson.annotation.JsonFilter;
import com.fasterxml.jackson.annotation.JsonView;
import idgen.hibernate.GeneratedId;
import idgen.spring.IdgenAutoConfiguration;
import jakarta.persistence.Id;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.autoconfigure.json.JsonTest;
import org.springframework.test.context.ContextConfiguration;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.BeanPropertyWriter;
import tools.jackson.databind.ser.BeanSerializerBuilder;
import tools.jackson.databind.ser.PropertyWriter;
import tools.jackson.databind.ser.ValueSerializerModifier;
import tools.jackson.databind.ser.std.SimpleBeanPropertyFilter;
import tools.jackson.databind.ser.std.SimpleFilterProvider;
import tools.jackson.databind.ser.std.ToStringSerializerBase;

/** The modules of an application see the real type of a key, wherever they stand in the order of modules. */
@JsonTest(properties = "idgen.store=${user.dir}/target/state")
@ImportAutoConfiguration(IdgenAutoConfiguration.class)
@ContextConfiguration(classes = KeysTest.Application.class)
class ModulesTest {
    enum Position { BEFORE_OURS, AFTER_OURS }

    static class Child {
        @Id @GeneratedId public Long id = KeysTest.ID;
        public Long parentId = KeysTest.ID;
    }

    @JsonFilter("longs")
    static class Filtered extends Child {
        public String text = "left out";
    }

    static class Viewed extends KeysTest.Invoice {
        @JsonView(Viewed.class)
        public long getId() {
            return id;
        }
    }

    static class Prefixed extends ToStringSerializerBase {
        Prefixed() {
            super(Long.class);
        }

        @Override
        public String valueToString(Object value) {
            return "n" + value;
        }
    }

    /** Writes a number, and then the same value as a string in a second property. */
    static class WithString extends ValueSerializer<Object> {
        @Override
        public void serialize(Object value, JsonGenerator out, SerializationContext context) {
            assertThatNoException().isThrownBy(() -> {
                out.writeNumber((Long) value);
                out.writeStringProperty("id_str", value.toString());
            });
        }
    }

    /** Adds its second property only where JSON allows one. */
    static class WithStringInObjects extends WithString {
        @Override
        public void serialize(Object value, JsonGenerator out, SerializationContext context) {
            if (out.streamWriteContext().inArray()) {
                assertThatNoException().isThrownBy(() -> out.writeString("n" + value));
            } else {
                super.serialize(value, out, context);
            }
        }
    }

    /** Writes a second property after its own. */
    static class Marking extends BeanPropertyWriter {
        Marking(BeanPropertyWriter base) {
            super(base);
        }

        @Override
        public void serializeAsProperty(Object bean, JsonGenerator out, SerializationContext context) throws Exception {
            super.serializeAsProperty(bean, out, context);
            out.writeStringProperty("marked", getName());
        }
    }

    /** Puts its property into a view. */
    static class Internal extends BeanPropertyWriter {
        Internal(BeanPropertyWriter base) {
            super(base);
        }

        @Override
        public Class<?>[] getViews() {
            return new Class<?>[] {Internal.class};
        }
    }

    /** Leaves the work to another serializer, which it gives no context. */
    static class Wrapper extends ValueSerializer<Object> {
        private final ValueSerializer<Object> inner;

        @SuppressWarnings("unchecked")
        Wrapper(ValueSerializer<?> inner) {
            this.inner = (ValueSerializer<Object>) inner;
        }

        @Override
        public void serialize(Object value, JsonGenerator out, SerializationContext context) {
            assertThatNoException().isThrownBy(() -> inner.serialize(value, out, context));
        }
    }

    @Autowired
    @Qualifier("idgenJackson3Module")
    private Object ours;

    @ParameterizedTest
    @EnumSource
    void aModuleGivesAKeyItsOwnSerializer(Position position) throws Exception {
        ObjectMapper mapper = mapper(position, changingLongs(ModulesTest::prefixed));
        assertJson(mapper, new Child(), "{'id':'nID','parentId':'nID'}");
        assertJson(mapper, new KeysTest.Invoice(), "{'id':'nID'}");
        assertJson(mapper, new KeysTest.Node(), "{'id':'nID','next':'nID'}");
        assertJson(mapper, new KeysTest.Line(), "{'orders':['nID']}");
    }

    @ParameterizedTest
    @EnumSource
    void aListHasStringsIfTheSerializerAddsAProperty(Position position) throws Exception {
        ObjectMapper mapper = mapper(position, changingLongs(writer -> {
            writer.assignSerializer(new WithString());
            return writer;
        }));
        assertJson(mapper, new KeysTest.Invoice(), "{'id':ID,'id_str':'ID'}");
        assertJson(mapper, new KeysTest.Line(), "{'orders':['ID']}");
    }

    @ParameterizedTest
    @EnumSource
    void aSerializerThatAllowsForListsWritesThem(Position position) throws Exception {
        ObjectMapper mapper = mapper(position, changingLongs(writer -> {
            writer.assignSerializer(new WithStringInObjects());
            return writer;
        }));
        assertJson(mapper, new KeysTest.Line(), "{'orders':['nID']}");
    }

    @ParameterizedTest
    @EnumSource
    void aModuleGivesAKeyItsOwnWriter(Position position) throws Exception {
        ObjectMapper mapper = mapper(position, changingLongs(Marking::new));
        assertJson(mapper, new KeysTest.Invoice(), "{'id':'ID','marked':'id'}");
        assertJson(mapper, new KeysTest.Node(), "{'id':'ID','marked':'id','next':'ID'}");
        assertJson(mapper, new KeysTest.Line(), "{'orders':['ID']}");
    }

    @ParameterizedTest
    @EnumSource
    void aModulesWriterHidesAKey(Position position) throws Exception {
        ObjectMapper mapper = mapper(position, changingLongs(Internal::new));
        assertThat(mapper.writerWithView(Viewed.class).writeValueAsString(new Child())).isEqualTo("{}");
        assertThat(mapper.writerWithView(Internal.class).writeValueAsString(new Child()))
            .isEqualTo(KeysTest.json("{'id':'ID','parentId':ID}"));
    }

    @ParameterizedTest
    @EnumSource
    void aModuleWrapsTheSerializersOfValues(Position position) throws Exception {
        ObjectMapper mapper = mapper(position, new ValueSerializerModifier() {
            @Override
            public ValueSerializer<?> modifySerializer(
                SerializationConfig config, BeanDescription.Supplier bean, ValueSerializer<?> serializer) {
                return serializer.properties().hasNext() ? serializer : new Wrapper(serializer);
            }
        });
        assertJson(mapper, new Child(), "{'id':'ID','parentId':ID}");
        assertJson(mapper, new KeysTest.Node(), "{'id':'ID','next':'ID'}");
    }

    @ParameterizedTest
    @EnumSource
    void aLateHookSeesTheRealType(Position position) throws Exception {
        ObjectMapper mapper = mapper(position, new ValueSerializerModifier() {
            @Override
            public BeanSerializerBuilder updateBuilder(
                SerializationConfig config, BeanDescription.Supplier bean, BeanSerializerBuilder builder) {
                builder.getProperties().stream()
                    .filter(writer -> config.constructType(Long.class).equals(writer.getType()))
                    .forEach(ModulesTest::prefixed);
                return builder;
            }
        });
        assertJson(mapper, new Child(), "{'id':'nID','parentId':'nID'}");
        assertJson(mapper, new KeysTest.Node(), "{'id':'nID','next':'nID'}");
    }

    @ParameterizedTest
    @EnumSource
    void filtersAndViewsSeeAKeyAsItIs(Position position) throws Exception {
        ObjectMapper mapper = mapper(position, changingLongs(writer -> writer));
        var longs = new SimpleFilterProvider().addFilter("longs", new SimpleBeanPropertyFilter() {
            @Override
            protected boolean include(PropertyWriter writer) {
                return writer.getType().hasRawClass(Long.class);
            }
        });
        assertThat(mapper.writer(longs).writeValueAsString(new Filtered()))
            .isEqualTo(KeysTest.json("{'id':'ID','parentId':ID}"));
        assertThat(mapper.writerWithView(Viewed.class).writeValueAsString(new Viewed()))
            .isEqualTo(KeysTest.json("{'id':'ID'}"));
        assertJson(mapper, new Viewed(), "{'id':'ID'}");
    }

    private static BeanPropertyWriter prefixed(BeanPropertyWriter writer) {
        writer.assignSerializer(new Prefixed());
        return writer;
    }

    private static ValueSerializerModifier changingLongs(UnaryOperator<BeanPropertyWriter> change) {
        return new ValueSerializerModifier() {
            @Override
            public List<BeanPropertyWriter> changeProperties(
                SerializationConfig config, BeanDescription.Supplier bean, List<BeanPropertyWriter> writers) {
                List<BeanPropertyWriter> changed = new ArrayList<>(writers);
                changed.replaceAll(writer -> isLong(writer.getType().getRawClass()) ? change.apply(writer) : writer);
                return changed;
            }
        };
    }

    private static boolean isLong(Class<?> type) {
        return type == Long.class || type == long.class;
    }

    private ObjectMapper mapper(Position position, ValueSerializerModifier modifier) {
        var own = new SimpleModule("own").setSerializerModifier(modifier);
        return switch (position) {
            case BEFORE_OURS -> JsonMapper.builder().addModules(own, (SimpleModule) ours).build();
            case AFTER_OURS -> JsonMapper.builder().addModules((SimpleModule) ours, own).build();
        };
    }

    private static void assertJson(ObjectMapper mapper, Object value, String expected) throws Exception {
        assertThat(mapper.writeValueAsString(value)).isEqualTo(KeysTest.json(expected));
    }
}
