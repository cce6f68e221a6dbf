package slices.jdbc;

import static org.assertj.core.api.Assertions.assertThat;

import idgen.hibernate.GeneratedId;
import idgen.spring.IdgenAutoConfiguration;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurationPackage;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.data.jdbc.test.autoconfigure.DataJdbcTest;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.annotation.Id;
import org.springframework.data.jdbc.core.JdbcAggregateTemplate;
import org.springframework.data.jdbc.core.mapping.JdbcMappingContext;
import org.springframework.test.context.jdbc.Sql;

@DataJdbcTest(properties = "idgen.store=datasource")
@ImportAutoConfiguration(IdgenAutoConfiguration.class)
@Sql(statements = {
    "CREATE TABLE IF NOT EXISTS note (id bigint PRIMARY KEY, text varchar)",
    "CREATE TABLE IF NOT EXISTS cart (id bigint PRIMARY KEY, token uuid)",
    "CREATE TABLE IF NOT EXISTS item (id bigint PRIMARY KEY, cart bigint, cart_key int)"})
class JdbcTest {
    @Configuration
    @AutoConfigurationPackage
    static class Application {
    }

    static class Note {
        @Id @GeneratedId Long id;
        String text;
    }

    record Cart(@Id @GeneratedId Long id, @GeneratedId UUID token, List<Item> items) {
    }

    record Item(@Id @GeneratedId long id) {
    }

    record Narrow(@Id @GeneratedId Integer id) {
    }

    @Autowired
    private JdbcAggregateTemplate rows;

    @Test
    void aKeyIsMadeOnce() {
        Note note = rows.save(new Note());
        Long id = note.id;
        assertThat(id).isGreaterThan(1L << 32);
        note.text = "changed";
        rows.save(note);
        assertThat(rows.findById(id, Note.class).text).isEqualTo("changed");
    }

    @Test
    void recordsAndTheirPartsGetIds() {
        Cart cart = rows.save(new Cart(null, null, List.of(new Item(0), new Item(5))));
        assertThat(rows.findById(cart.id(), Cart.class)).isEqualTo(cart);
        assertThat(cart.token().version()).isEqualTo(7);
        assertThat(cart.items().get(0).id()).isGreaterThan(1L << 32);
        assertThat(cart.items().get(1).id()).isEqualTo(5);
    }

    @Test
    void aNarrowKeyStopsTheStart() {
        var mapping = new JdbcMappingContext();
        mapping.getPersistentEntity(Narrow.class);
        var application = new ApplicationContextRunner().withBean(JdbcMappingContext.class, () -> mapping)
            .withPropertyValues("idgen.scheme=uuid-v7")
            .withConfiguration(AutoConfigurations.of(IdgenAutoConfiguration.class));
        application.run(context -> assertThat(context).getFailure().hasMessageContaining("Narrow.id cannot hold"));
    }
}
