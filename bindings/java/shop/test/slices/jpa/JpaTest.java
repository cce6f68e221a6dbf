package slices.jpa;

import static org.assertj.core.api.Assertions.assertThat;

import idgen.hibernate.GeneratedId;
import idgen.spring.IdgenAutoConfiguration;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.EmbeddedId;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import java.io.Serializable;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfigurationPackage;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.data.jpa.test.autoconfigure.DataJpaTest;
import org.springframework.context.annotation.Configuration;

/** A slice as the guide shows it. SPRING_DATASOURCE_URL names an empty PostgreSQL. */
@DataJpaTest(properties = "idgen.store=datasource", showSql = false)
@ImportAutoConfiguration(IdgenAutoConfiguration.class)
class JpaTest {
    @Configuration
    @AutoConfigurationPackage
    static class Application {
    }

    @Entity(name = "visit")
    static class Visit {
        @Id @GeneratedId Long id;
        @GeneratedId Long ticket;
        @GeneratedId(sequence = "receipts") long receipt;
        @Embedded Badge badge = new Badge();
    }

    @Embeddable
    static class Badge {
        @GeneratedId String code;
    }

    static class Key implements Serializable {
        Long tenant;
        Long id;
    }

    @Entity(name = "account")
    @IdClass(Key.class)
    static class Account {
        @Id Long tenant = 7L;
        @Id @GeneratedId(allowAssigned = true) Long id;
    }

    @Embeddable
    static class ParcelKey implements Serializable {
        Long tenant = 7L;
        @GeneratedId Long serial;
    }

    @Entity(name = "parcel")
    static class Parcel {
        @EmbeddedId ParcelKey key = new ParcelKey();
    }

    @Autowired
    private EntityManager entities;

    @Test
    void theRealDatabaseIsLeftAlone(
        @Value("${spring.datasource.url}") String url, @Value("${spring.datasource.username}") String user
    ) throws SQLException {
        assertThat(stored(new Visit()).id).isPositive();
        try (var real = DriverManager.getConnection(url, user, "");
             var tables = real.getMetaData().getTables(null, null, "idgen%", null)) {
            assertThat(tables.next()).as("idgen has made a table").isFalse();
        }
    }

    @Test
    void fieldsBesideTheKeyGetIds() {
        var visits = Stream.generate(Visit::new).limit(10).map(this::stored).toList();
        assertThat(visits.stream().flatMap(it -> Stream.of(it.id, it.ticket, it.receipt, Long.valueOf(it.badge.code))))
            .doesNotContainNull().doesNotContain(0L).doesNotHaveDuplicates();
    }

    @Test
    void theApplicationCanSetAndChangeAFieldBesideTheKey() {
        var visit = new Visit();
        visit.ticket = 5L;
        visit = stored(visit);
        assertThat(visit.ticket).isEqualTo(5);
        visit.ticket = 6L;
        assertThat(stored(visit).ticket).isEqualTo(6);
    }

    @Test
    void aPartOfAnIdClassGetsAnIdUnlessItHasOne() {
        var account = new Account();
        Account read = stored(account);
        assertThat(read.tenant).isEqualTo(7);
        assertThat(read.id).isGreaterThan(1L << 32).isEqualTo(account.id);
        var preset = new Account();
        preset.id = 5L;
        assertThat(stored(preset).id).isEqualTo(5);
    }

    @Test
    void aPartOfAnEmbeddedIdGetsAnId() {
        assertThat(stored(new Parcel()).key.serial).isGreaterThan(1L << 32);
    }

    /** Returns what the database has. */
    @SuppressWarnings("unchecked")
    private <T> T stored(T entity) {
        entities.persist(entity);
        entities.flush();
        entities.clear();
        Object key = entities.getEntityManagerFactory().getPersistenceUnitUtil().getIdentifier(entity);
        return (T) entities.find(entity.getClass(), key);
    }
}
