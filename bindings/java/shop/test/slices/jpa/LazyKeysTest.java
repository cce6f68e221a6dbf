package slices.jpa;

import static org.assertj.core.api.Assertions.assertThat;

import idgen.hibernate.GeneratedId;
import idgen.spring.IdgenAutoConfiguration;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.ManyToOne;
import org.hibernate.Hibernate;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.data.jpa.test.autoconfigure.DataJpaTest;
import org.springframework.test.context.ContextConfiguration;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.std.ToStringSerializer;
import tools.jackson.datatype.hibernate7.Hibernate7Module;

/** Jackson's Hibernate module writes the key of an unloaded relation as a number, except with the guide's recipe. */
@DataJpaTest(properties = "idgen.store=datasource", showSql = false)
@ImportAutoConfiguration(IdgenAutoConfiguration.class)
@ContextConfiguration(classes = JpaTest.Application.class)
class LazyKeysTest {
    @Entity(name = "customer")
    static class Customer {
        @Id @GeneratedId public Long id;
        public long visits = 3;
    }

    @Entity(name = "purchase")
    static class Purchase {
        @Id Long id;
        @ManyToOne(fetch = FetchType.LAZY) @JsonSerialize(contentUsing = ToStringSerializer.class) Customer customer;
        @ManyToOne(fetch = FetchType.LAZY) public Customer plain;
    }

    @Autowired
    private EntityManager entities;

    @Test
    void anAnnotatedRelationHasAStringKey(@Autowired @Qualifier("idgenJackson3Module") Object ours) throws Exception {
        var hibernate = new Hibernate7Module();
        hibernate.enable(Hibernate7Module.Feature.SERIALIZE_IDENTIFIER_FOR_LAZY_NOT_LOADED_OBJECTS);
        var mapper = JsonMapper.builder().addModules(hibernate, (SimpleModule) ours).build();

        var customer = new Customer();
        entities.persist(customer);
        entities.flush();
        entities.clear();

        var purchase = new Purchase();
        purchase.customer = entities.getReference(Customer.class, customer.id);
        purchase.plain = purchase.customer;

        // The name of the key's property depends on the module's version.
        var unloaded = mapper.readTree(mapper.writeValueAsString(purchase));
        assertThat(unloaded.get("customer").toString()).endsWith(":\"" + customer.id + "\"}");
        assertThat(unloaded.get("plain").toString()).endsWith(":" + customer.id + "}");

        Hibernate.initialize(purchase.customer);
        assertThat(mapper.writeValueAsString(purchase))
            .isEqualTo("{\"customer\":%1$s,\"plain\":%1$s}", mapper.writeValueAsString(customer));
    }
}
