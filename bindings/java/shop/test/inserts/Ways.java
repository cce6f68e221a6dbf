package inserts;

import static org.springframework.test.util.ReflectionTestUtils.setField;

import inserts.Rows.Row;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.hibernate.ReplicationMode;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.StatelessSession;
import org.springframework.beans.BeanUtils;
import org.springframework.data.jpa.repository.support.SimpleJpaRepository;
import org.springframework.util.ReflectionUtils;

/** The ways to insert rows of one entity: through a session, a stateless session, HQL or criteria. */
record Ways(SessionFactory factory, Class<? extends Row<?>> type) {
    static final long PRESET_ID = 9999;

    static Map<String, Consumer<Ways>> all() {
        Map<String, Consumer<Ways>> all = new LinkedHashMap<>();
        Map<String, BiConsumer<Session, Object>> calls = new LinkedHashMap<>();
        calls.put("persist", Session::persist);
        calls.put("merge", Session::merge);
        all.put("insertMultiple", it -> it.stateless(session -> session.insertMultiple(it.two())));
        all.put("upsertMultiple", it -> it.stateless(session -> session.upsertMultiple(List.of(it.deleted()))));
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

    /** Further writes, for entities with a Long key. Some of them are meant to fail. The guide uses these names. */
    static Map<String, Consumer<Ways>> others() {
        Map<String, Function<Ways, Row<?>>> states = new LinkedHashMap<>();
        states.put("a new entity", ways -> ways.row("a"));
        states.put("a new entity with a preset id", Ways::preset);
        states.put("a detached entity", Ways::detached);
        states.put("a deleted entity", Ways::deleted);
        states.put("a copy with a null id", Ways::copy);
        states.put("a child of a detached parent", Ways::childOfDetached);

        Map<String, BiConsumer<Ways, Row<?>>> calls = new LinkedHashMap<>();
        calls.put("`persist`", (ways, row) -> ways.stateful(session -> session.persist(row)));
        calls.put("`merge`", (ways, row) -> ways.stateful(session -> session.merge(row)));
        calls.put("`save`", (ways, row) -> ways.saveInRepository(ways.type, row));
        calls.put("`insert`", (ways, row) -> ways.stateless(session -> session.insert(row)));
        calls.put("`update`", (ways, row) -> ways.stateless(session -> session.update(row)));
        calls.put("`upsert`", (ways, row) -> ways.stateless(session -> session.upsert(row)));

        Map<String, Consumer<Ways>> others = new LinkedHashMap<>();
        states.forEach((state, prepare) -> calls.forEach((name, call) ->
            others.put(name + " of " + state, ways -> call.accept(ways, prepare.apply(ways)))));
        // These entities have no id, so they would repeat the upsert of a new entity.
        others.remove("`upsert` of a copy with a null id");
        others.remove("`upsert` of a child of a detached parent");

        others.put("HQL `insert … select` without an id", ways -> ways.hql("insert into %s (name) select 'a'"));
        others.put("native `INSERT` without an id", Ways::nativeInsert);
        return others;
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

    private <T> void saveInRepository(Class<T> entity, Object row) {
        stateful(session -> new SimpleJpaRepository<T, Long>(entity, session).save(entity.cast(row)));
    }

    private void nativeInsert() {
        boolean hasVersion = ReflectionUtils.findField(type, "version") != null;
        String values = hasVersion ? " (name, version) values ('a', 0)" : " (name) values ('a')";
        String statement = "insert into " + type.getSimpleName() + values;
        stateful(session -> session.createNativeMutationQuery(statement).executeUpdate());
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

    Row<?> row(String name) {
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

    private Row<?> preset() {
        Row<?> row = row("a");
        setField(row, "id", PRESET_ID);
        return row;
    }

    private Row<?> detached() {
        Row<?> row = row("old");
        stateful(session -> session.persist(row));
        row.name = "changed";
        return row;
    }

    private Row<?> copy() {
        Row<?> row = detached();
        setField(row, "id", null);
        return row;
    }

    private Row<?> childOfDetached() {
        Row<?> child = row("child");
        setField(child, "uncascaded", detached());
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
