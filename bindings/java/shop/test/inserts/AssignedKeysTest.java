package inserts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import idgen.Ids;
import inserts.Rows.Row;
import java.util.List;
import org.hibernate.SessionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.data.jpa.repository.support.SimpleJpaRepository;

/** Saves entities that already have a key. */
class AssignedKeysTest {
    private static final Ids SNOWFLAKES = Ids.forTest("snowflake", 7);
    private static final SessionFactory FACTORY = open("assigned", SNOWFLAKES);

    @AfterAll
    static void close() {
        FACTORY.close();
        SNOWFLAKES.close();
    }

    @ParameterizedTest
    @ValueSource(classes = {
        Rows.OurLong.class, Rows.OurPrimitive.class, Rows.OurUuid.class, Rows.OurText.class, Rows.OurJoined.class,
        Rows.OurPrimitiveVersion.class, Rows.OurPart.class, Rows.OurEmbedded.class, Rows.OurAssignedVersioned.class})
    <T extends Row<?>> void aDeletedRowStaysDeleted(Class<T> type) {
        var ways = new Ways(FACTORY, type);
        T copy = type.cast(ways.row("old"));
        FACTORY.inTransaction(session -> session.persist(copy));

        copy.name = "changed";
        save(FACTORY, type, copy);
        assertThat(names(type)).containsExactly("changed");

        ways.hql("delete from %s");
        assertThatThrownBy(() -> save(FACTORY, type, copy)).isInstanceOf(RuntimeException.class);
        assertThat(names(type)).isEmpty();
    }

    @Test
    void aShardedKeyIsSetByAnEntityThatAllowsIt() {
        try (Ids sharded = Ids.forTest("sharded", 7); SessionFactory factory = open("sharded", sharded)) {
            long key = sharded.nextLongFor(42);
            var allowed = new Rows.OurAssignedVersioned();
            allowed.id = key;
            assertThat(save(factory, Rows.OurAssignedVersioned.class, allowed).id).isEqualTo(key);

            var usual = new Rows.OurLong();
            usual.id = key;
            assertThatThrownBy(() -> factory.inStatelessTransaction(session -> session.insert(usual)))
                .hasMessageContaining("allowAssigned");
        }
    }

    @Test
    void aHandleWithAShardNeedsNoAssignedKeys() {
        try (Ids sharded = Ids.forTest("sharded", 7); SessionFactory factory = open("shard", sharded.forShard(42))) {
            assertThat(save(factory, Rows.OurLong.class, new Rows.OurLong()).id % 1024).isEqualTo(42);
        }
    }

    private static SessionFactory open(String database, Ids ids) {
        return InsertsTest.settings("jdbc:h2:mem:" + database, "sa", ids).buildSessionFactory();
    }

    private static <T> T save(SessionFactory factory, Class<T> type, T row) {
        return factory.fromTransaction(session -> new SimpleJpaRepository<>(type, session).save(row));
    }

    private static List<String> names(Class<?> type) {
        return FACTORY.fromTransaction(session ->
            session.createSelectionQuery("select name from " + type.getSimpleName(), String.class).list());
    }
}
