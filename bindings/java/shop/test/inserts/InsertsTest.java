package inserts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import idgen.Ids;
import inserts.Rows.Row;
import jakarta.persistence.Entity;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.hibernate.SessionFactory;
import org.hibernate.cfg.Configuration;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.function.Executable;

/** Compares GeneratedId with Hibernate's own generators. SPRING_DATASOURCE_URL names a PostgreSQL. */
class InsertsTest {
    /** Hibernate fills several tables through a temporary one here. */
    @TestFactory
    Stream<DynamicTest> onH2() {
        return comparisons("jdbc:h2:mem:inserts", "sa");
    }

    /** Hibernate fills several tables in one statement here. */
    @TestFactory
    Stream<DynamicTest> onPostgresql() {
        return comparisons(System.getenv("SPRING_DATASOURCE_URL"), System.getenv("SPRING_DATASOURCE_USERNAME"));
    }

    static Configuration settings(String url, String user, Ids ids) {
        var settings = new Configuration()
            .setProperty("hibernate.connection.url", url)
            .setProperty("hibernate.connection.username", user)
            .setProperty("hibernate.hbm2ddl.auto", "create-drop");
        Stream.of(Rows.class.getDeclaredClasses())
            .filter(type -> type.isAnnotationPresent(Entity.class))
            .forEach(settings::addAnnotatedClass);
        settings.getProperties().put("idgen.ids", ids);
        return settings;
    }

    private static Stream<DynamicTest> comparisons(String url, String user) {
        Ids ids = Ids.forTest("snowflake", 7);
        SessionFactory factory = settings(url, user, ids).buildSessionFactory();
        Stream<DynamicTest> ways = Ways.all().entrySet().stream()
            .map(way -> dynamicTest(way.getKey(), () -> compare(factory, way.getKey(), way.getValue())));
        return Stream.concat(ways, Stream.of(dynamicTest("select", () -> onlyTheDatabaseNumbersASelect(factory))))
            .onClose(factory::close).onClose(ids::close);
    }

    private static void compare(SessionFactory factory, String name, Consumer<Ways> way) {
        List<Executable> checks = new ArrayList<>();
        for (Rows.Pair pair : Rows.PAIRS) {
            List<String> expected;
            try {
                expected = inserted(factory, pair.theirs(), way);
            } catch (RuntimeException | AssertionError unsupported) {
                System.out.println("Hibernate's generator fails in " + name + " of " + pair.theirs().getSimpleName());
                continue;
            }
            String title = name + " of " + pair.ours().getSimpleName();
            checks.add(() -> assertThat(assertDoesNotThrow(() -> inserted(factory, pair.ours(), way), title))
                .as(title).isEqualTo(expected));
        }
        assertThat(checks).as("the entities for which Hibernate can do " + name).isNotEmpty();
        assertAll(checks);
    }

    /** The guide names this limit, which Hibernate's generator of UUIDs has too. */
    private static void onlyTheDatabaseNumbersASelect(SessionFactory factory) {
        Consumer<Ways> select = ways -> ways.hql("insert into %s (name) select 'a'");
        assertThat(inserted(factory, Rows.TheirLong.class, select)).hasSize(1);
        for (var type : List.of(Rows.TheirUuid.class, Rows.OurUuid.class, Rows.OurLong.class)) {
            assertThatThrownBy(() -> inserted(factory, type, select)).hasMessageContaining("bulk insertion capable");
        }
    }

    /** Inserts into an empty table, and returns the name of each row and of its parent. */
    private static List<String> inserted(SessionFactory factory, Class<? extends Row<?>> type, Consumer<Ways> way) {
        var ways = new Ways(factory, type);
        ways.hql("update %s set parent = null");
        ways.hql("delete from %s");
        way.accept(ways);
        String query = "select r.id, r.name, p.name from %s r left join r.parent p order by r.name";
        List<Object[]> rows = factory.fromTransaction(session ->
            session.createSelectionQuery(query.formatted(type.getSimpleName()), Object[].class).list());
        assertThat(rows.stream().map(row -> row[0])).isNotEmpty().doesNotContain(0L).doesNotHaveDuplicates();
        return rows.stream().map(row -> row[1] + " under " + row[2]).toList();
    }
}
