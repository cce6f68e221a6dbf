//! Tests what happens when an old app version changes an old id that other rows refer to. The
//! change must cascade or fail just as it did before the migration, even after the foreign keys
//! have moved to the new ids.

use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Error, Migration, Options, Phase};
use idgen_testkit::Deadline;

use crate::course::{advance_to, back_to_planned};
use crate::every_engine;
use crate::references::{begun, mismatched, planned, quick_options};
use crate::server::{Database, run};

/// Creates customers that refer to each other, orders with a composite key, order lines, and gifts
/// that may refer to a customer.
async fn shop(engine: Engine, on_update: &str) -> Database {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    // The foreign key `c_parent` refers to its own table. MariaDB does not cascade updates through
    // such a key: it treats the key as RESTRICT.
    for sql in [
        format!("CREATE TABLE c (id BIGINT NOT NULL, parent BIGINT, CONSTRAINT c_pkey PRIMARY KEY (id), \
         CONSTRAINT c_parent FOREIGN KEY (parent) REFERENCES c (id){on_update})"),
        format!("CREATE TABLE o (c_id BIGINT NOT NULL, n INTEGER NOT NULL, CONSTRAINT o_pkey PRIMARY KEY (c_id, n), \
         CONSTRAINT o_c FOREIGN KEY (c_id) REFERENCES c (id){on_update})"),
        format!("CREATE TABLE l (k INTEGER NOT NULL, c_id BIGINT, n INTEGER, CONSTRAINT l_pkey PRIMARY KEY (k), \
         CONSTRAINT l_o FOREIGN KEY (c_id, n) REFERENCES o (c_id, n){on_update})"),
        format!("CREATE TABLE g (k INTEGER NOT NULL, c_id BIGINT, CONSTRAINT g_pkey PRIMARY KEY (k), \
         CONSTRAINT g_c FOREIGN KEY (c_id) REFERENCES c (id){on_update})"),
        "INSERT INTO c (id, parent) VALUES (1, NULL), (2, NULL), (3, NULL), (4, 3), (5, 4)".into(),
        "INSERT INTO o (c_id, n) VALUES (1, 1), (1, 2), (2, 1)".into(),
        "INSERT INTO l (k, c_id, n) VALUES (1, 1, 1), (2, 1, 1), (3, 1, 2), (4, 2, 1), (5, NULL, 1)".into(),
        "INSERT INTO g (k, c_id) VALUES (1, 1), (2, 2), (3, NULL)".into(),
    ] {
        run(&mut session, &sql).await;
    }
    database
}

/// Checks that every reference has both ids of one existing row.
async fn assert_references_match(session: &mut Session, when: &str) {
    for (table, column) in [("c", "parent"), ("o", "c_id"), ("l", "c_id"), ("g", "c_id")] {
        assert_eq!(mismatched(session, table, column).await, 0, "{when}: {table}.{column}");
    }
}

/// The old ids in all columns.
async fn old_ids(session: &mut Session) -> Vec<String> {
    let mut all = Vec::new();
    for query in [
        "SELECT id, parent FROM c ORDER BY id",
        "SELECT c_id, n FROM o ORDER BY c_id, n",
        "SELECT c_id, n FROM l ORDER BY k",
        "SELECT c_id, k FROM g ORDER BY k",
    ] {
        let rows = session.rows(query, &[]).await.unwrap();
        let text = |column: Option<String>| column.unwrap_or("-".into());
        let rows = rows.iter().map(|row| [0, 1].map(|at| text(row.optional(at))).join("/"));
        all.push(rows.collect::<Vec<_>>().join(" "));
    }
    all
}

async fn references_follow_an_old_id_if_their_foreign_key_cascades(engine: Engine) {
    for last in [Phase::Swapped, Phase::OldWritesStopped] {
        let database = shop(engine, " ON UPDATE CASCADE").await;
        let mut session = database.session().await;
        // The migration warns that, on MariaDB, updates of `o.n` will fail instead of cascading
        // through the foreign key `l_o`. Accept that warning. The loop below checks that these
        // updates do fail.
        let mut options = quick_options();
        options.accepted.push("cascades".into());
        let plan = planned(&database, "c").await;
        let mut migration = Migration::begin(&database.address, &plan, options).await.unwrap();
        let mut id = 1;
        let mut parent = 3;
        for phase in &Phase::ALL[1..10] {
            if *phase > last {
                break;
            }
            advance_to(&mut migration, *phase).await;
            run(&mut session, &format!("UPDATE c SET id = {} WHERE id = {id}", id + 100)).await;
            id += 100;
            if engine != Engine::MariaDb {
                let sql = format!("UPDATE c SET id = {} WHERE id = {parent}", parent + 100);
                run(&mut session, &sql).await;
                parent += 100;
            }
            if *phase >= Phase::Backfilled {
                assert_references_match(&mut session, phase.name()).await;
            }
            let there_and_back = async {
                for (from, to) in [(1, 9), (9, 1)] {
                    let sql = format!("UPDATE o SET n = {to} WHERE c_id = 2 AND n = {from}");
                    session.execute(&sql, &[]).await?;
                }
                Ok::<_, Error>(())
            };
            let changed = there_and_back.await;
            let is_refused = engine == Engine::MariaDb && *phase >= Phase::Constrained;
            assert_eq!(changed.is_err(), is_refused, "{phase}: {changed:?}");
        }
        let expected = [
            format!("2/- {parents}", parents = sorted_customers(parent, id)),
            format!("2/1 {id}/1 {id}/2"),
            format!("{id}/1 {id}/1 {id}/2 2/1 -/1"),
            format!("{id}/1 2/2 -/3"),
        ];
        assert_eq!(old_ids(&mut session).await, expected, "{last}");
        back_to_planned(&mut migration).await;
        assert_eq!(old_ids(&mut session).await, expected, "back from {last}");
        advance_to(&mut migration, Phase::Contracted).await;
    }
}

/// The expected `id/parent` pairs of the customers, sorted by old id. The caller adds customer 2,
/// which never changes.
fn sorted_customers(parent: i64, id: i64) -> String {
    let mut rows =
        vec![(parent, "-".to_owned()), (4, parent.to_string()), (5, "4".into()), (id, "-".into())];
    rows.sort_unstable();
    let rows = rows.into_iter().map(|(id, parent)| format!("{id}/{parent}"));
    rows.collect::<Vec<_>>().join(" ")
}

async fn a_referenced_old_id_cannot_change_without_a_cascade(engine: Engine) {
    let database = shop(engine, "").await;
    let mut session = database.session().await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::ReadingNew).await;
    let before = old_ids(&mut session).await;
    for phase in [Phase::ReadingNew, Phase::Swapped, Phase::OldWritesStopped] {
        advance_to(&mut migration, phase).await;
        for id in [1, 2, 3, 4] {
            let changed = session.run(&format!("UPDATE c SET id = 99 WHERE id = {id}")).await;
            let error = format!("{:?}", changed.expect_err(phase.name())).to_lowercase();
            assert!(error.contains("foreign key"), "{phase}: {error}");
        }
        // An id to which no row refers may change, and change back.
        run(&mut session, "UPDATE c SET id = 99 WHERE id = 5").await;
        run(&mut session, "UPDATE c SET id = 5 WHERE id = 99").await;
        assert_references_match(&mut session, phase.name()).await;
    }
    assert_eq!(old_ids(&mut session).await, before);
    back_to_planned(&mut migration).await;
    assert_eq!(old_ids(&mut session).await, before);
    advance_to(&mut migration, Phase::Contracted).await;
}

every_engine!(
    schemas:
    #[ignore = "slow: scripts/test schemas"]
    references_follow_an_old_id_if_their_foreign_key_cascades,
    a_referenced_old_id_cannot_change_without_a_cascade
);

/// Checks a foreign key with `ON UPDATE SET NULL` or `SET DEFAULT`. After the referenced old id has
/// changed, the reference must have the value `then`, where `-` stands for NULL.
async fn cleared(engine: Engine, on_update: &str, then: &str) {
    let database = Database::new(engine).await;
    let mut session = database.session().await;
    let default = if then == "-" { "" } else { " DEFAULT 2" };
    for sql in [
        "CREATE TABLE c (id BIGINT NOT NULL, parent BIGINT, CONSTRAINT c_pkey PRIMARY KEY (id))",
        &format!(
            "CREATE TABLE o (n INTEGER NOT NULL, c_id BIGINT{default}, CONSTRAINT o_pkey PRIMARY KEY (n), \
         CONSTRAINT o_c FOREIGN KEY (c_id) REFERENCES c (id) ON UPDATE {on_update})"
        ),
        "INSERT INTO c (id) VALUES (1), (2)",
        "INSERT INTO o (n, c_id) VALUES (1, 1), (2, 2)",
    ] {
        run(&mut session, sql).await;
    }
    let accepted = ["lost", "shadow"].map(String::from).into();
    let options = Options { accepted, ..quick_options() };
    let plan = planned(&database, "c").await;
    let mut migration = Migration::begin(&database.address, &plan, options).await.unwrap();
    advance_to(&mut migration, Phase::Swapped).await;
    run(&mut session, "UPDATE c SET id = 10 WHERE id = 1").await;
    assert_eq!(mismatched(&mut session, "o", "c_id").await, 0);
    let row = session.row("SELECT c_id FROM o WHERE n = 1", &[]).await.unwrap().unwrap();
    assert_eq!(row.optional(0).unwrap_or("-".into()), then);
    back_to_planned(&mut migration).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_references_are_cleared_or_become_the_default_as_their_foreign_keys_say() {
    cleared(Engine::Postgres, "SET NULL", "-").await;
    cleared(Engine::Postgres, "SET DEFAULT", "2").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_references_are_cleared_as_their_foreign_keys_say() {
    cleared(Engine::Sqlite, "SET NULL", "-").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_deferred_foreign_key_lets_references_change_until_commit() {
    let database = shop(Engine::Postgres, " DEFERRABLE INITIALLY DEFERRED").await;
    let mut session = database.session().await;
    let mut migration = begun(&database).await;
    for phase in [Phase::ReadingNew, Phase::Swapped] {
        advance_to(&mut migration, phase).await;
        for (from, to) in [(2, 20), (20, 2)] {
            for sql in [
                "BEGIN".to_owned(),
                format!("UPDATE c SET id = {to} WHERE id = {from}"),
                format!("UPDATE g SET c_id = {to} WHERE c_id = {from}"),
                format!("UPDATE o SET c_id = {to} WHERE c_id = {from}"),
                format!("UPDATE l SET c_id = {to} WHERE c_id = {from}"),
                "COMMIT".into(),
            ] {
                run(&mut session, &sql).await;
            }
            assert_references_match(&mut session, phase.name()).await;
        }
        run(&mut session, "BEGIN").await;
        run(&mut session, "UPDATE c SET id = 20 WHERE id = 2").await;
        run(&mut session, "UPDATE g SET c_id = 20 WHERE c_id = 2").await;
        let error = format!("{:?}", session.run("COMMIT").await.expect_err(phase.name()));
        assert!(error.contains("foreign key"), "{phase}: {error}");
        assert_references_match(&mut session, phase.name()).await;
    }
    back_to_planned(&mut migration).await;
}

/// One transaction changes a customer's old id from 1 to 10. Before it commits, another client
/// inserts a row that refers to this customer, and has to wait. After the commit, the insert
/// succeeds if it used the customer's new id, and fails if it used the old id 1.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_reference_written_while_the_old_id_changes_stays_consistent() {
    let database = shop(Engine::Postgres, " ON UPDATE CASCADE").await;
    let mut session = database.session().await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::Swapped).await;
    let new = session.number("SELECT id_new FROM c WHERE id = 1", &[]).await.unwrap();
    for (column, id, is_accepted) in [("c_id_new", new, true), ("c_id", 1, false)] {
        run(&mut session, "BEGIN").await;
        run(&mut session, "UPDATE c SET id = 10 WHERE id = 1").await;
        let mut other = database.session().await;
        run(&mut other, "SET lock_timeout = 0").await;
        let pid = other.number("SELECT pg_backend_pid()", &[]).await.unwrap();
        let written = tokio::spawn(async move {
            other.run(&format!("INSERT INTO g (k, {column}) VALUES (50, {id})")).await
        });
        let mut watching = database.session().await;
        let waits = format!("SELECT cardinality(pg_blocking_pids({pid}))");
        let deadline = Deadline::start();
        while watching.number(&waits, &[]).await.unwrap() == 0 && !written.is_finished() {
            deadline.check();
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
        run(&mut session, "COMMIT").await;
        let written = written.await.unwrap();
        assert_eq!(written.is_ok(), is_accepted, "{column}: {written:?}");
        assert_references_match(&mut session, column).await;
        run(&mut session, "DELETE FROM g WHERE k = 50").await;
        run(&mut session, "UPDATE c SET id = 1 WHERE id = 10").await;
    }
}
