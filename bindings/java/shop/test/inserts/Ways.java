package inserts;

import static org.springframework.test.util.ReflectionTestUtils.invokeMethod;
import static org.springframework.test.util.ReflectionTestUtils.setField;

import inserts.Rows.Row;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.hibernate.ReplicationMode;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.StatelessSession;
import org.hibernate.Version;
import org.springframework.beans.BeanUtils;
import org.springframework.util.ReflectionUtils;

/** The ways to insert rows of one entity: through a session, a stateless session, HQL or criteria. */
record Ways(SessionFactory factory, Class<? extends Row<?>> type) {
    static Map<String, Consumer<Ways>> all() {
        Map<String, Consumer<Ways>> all = new LinkedHashMap<>();
        Map<String, BiConsumer<Session, Object>> calls = new LinkedHashMap<>();
        calls.put("persist", Session::persist);
        calls.put("merge", Session::merge);
        // Each version lacks the methods of the other.
        if (Version.getVersionString().startsWith("6.")) {
            calls.put("save", (session, row) -> invokeMethod(session, "save", row));
            calls.put("saveOrUpdate", (session, row) -> invokeMethod(session, "saveOrUpdate", row));
        } else {
            all.put("insertMultiple", it -> it.stateless(session -> invokeMethod(session, "insertMultiple", it.two())));
            all.put("upsertMultiple", it -> it.stateless(session ->
                invokeMethod(session, "upsertMultiple", List.of(it.deleted()))));
        }
        calls.forEach((name, call) -> {
            all.put(name, it -> it.stateful(session -> it.two().forEach(row -> call.accept(session, row))));
            all.put(name + " with a cascade", it -> it.stateful(session -> call.accept(session, it.child())));
        });
        all.put("a cascade at the flush", Ways::cascadeAtFlush);
        all.put("batches", Ways::batches);
        all.put("persist after remove", Ways::persistAfterRemove);
        all.put("replicate", it -> it.stateful(session -> session.replicate(it.deleted(), ReplicationMode.OVERWRITE)));
        all.put("insert", it -> it.stateless(session -> it.two().forEach(session::insert)));
        all.put("upsert", it -> it.stateless(session -> session.upsert(it.deleted())));
        all.put("HQL with one row", it -> {
            // The second run takes the plan from the cache, and must still get a new id.
            it.hql("insert into %s (name) values ('a')");
            it.hql("insert into %s (name) values ('a')");
        });
        all.put("HQL with two rows", it -> it.hql("insert into %s (name) values ('a'), ('b')"));
        all.put("HQL on conflict", it -> it.hql("insert into %s (name) values ('a') on conflict do nothing"));
        all.put("HQL with an id", it -> it.hql("insert into %s (id, name) values (" + it.literal() + ", 'a')"));
        all.put("HQL that selects an id", it ->
            it.hql("insert into %s (id, name) select " + it.literal() + ", 'a'"));
        all.put("criteria", Ways::criteria);
        return all;
    }

    void hql(String statement) {
        stateful(session -> session.createMutationQuery(statement.formatted(type.getSimpleName())).executeUpdate());
    }

    private void cascadeAtFlush() {
        stateful(session -> {
            Row<?> child = row("child");
            session.persist(child);
            setField(child, "parent", row("parent"));
        });
    }

    private void batches() {
        stateful(session -> {
            session.setJdbcBatchSize(2);
            for (int batch = 0; batch < 3; batch++) {
                two().forEach(session::persist);
                session.flush();
                session.clear();
            }
        });
    }

    private void persistAfterRemove() {
        stateful(session -> {
            Row<?> row = row("a");
            session.persist(row);
            session.flush();
            session.remove(row);
            session.persist(row);
        });
    }

    private void criteria() {
        var builder = factory.getCriteriaBuilder();
        var insert = builder.createCriteriaInsertValues(type);
        insert.setInsertionTargetPaths(insert.getTarget().get("name"));
        insert.values(builder.values(builder.value("a")), builder.values(builder.value("b")));
        stateful(session -> session.createMutationQuery(insert).executeUpdate());
    }

    /** Returns an id of the entity's type, in HQL. */
    private String literal() {
        Class<?> key = ReflectionUtils.findField(type, "id").getType();
        if (key == UUID.class) {
            return "cast('" + new UUID(5, 5) + "' as java.util.UUID)";
        }
        return key == String.class ? "'5'" : "5L";
    }

    private void stateful(Consumer<Session> work) {
        factory.inTransaction(work);
    }

    private void stateless(Consumer<StatelessSession> work) {
        factory.inStatelessTransaction(work);
    }

    private Row<?> row(String name) {
        Row<?> row = BeanUtils.instantiateClass(type);
        row.name = name;
        return row;
    }

    private List<Row<?>> two() {
        return List.of(row("a"), row("b"));
    }

    private Row<?> child() {
        Row<?> child = row("child");
        setField(child, "parent", row("parent"));
        return child;
    }

    /** Returns an entity that has an id but no row. */
    private Row<?> deleted() {
        Row<?> row = row("a");
        stateful(session -> session.persist(row));
        hql("delete from %s");
        return row;
    }
}
