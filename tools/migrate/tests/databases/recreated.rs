//! Tests of the app's views, triggers and checks that follow the ids to the new columns.

use idgen_migrate::plan::Links;
use idgen_migrate::session::Engine::{self, Postgres, Sqlite};
use idgen_migrate::target::Target;
use idgen_migrate::{Phase, Rehearsal};

use crate::course::advance_to;
use crate::dump;
use crate::server::Database;
use crate::shop::flakes;
use crate::trial::{PAIR, Trial, accepting};

const LOG: &str = "CREATE TABLE log (n INT); CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql \
    AS 'BEGIN INSERT INTO log VALUES (1); RETURN NEW; END'";

/// Runs a statement, and returns how many rows the app's triggers have logged for it.
async fn firings(trial: &mut Trial, sql: &str) -> i64 {
    trial.run(&format!("DELETE FROM log; {sql}")).await;
    trial.count("log").await
}

fn by_new_id(n: i32) -> String {
    format!("UPDATE a SET p_new = (SELECT id_new FROM p WHERE n = {n})")
}

async fn an_update_of_trigger_fires_once_for_either_id(engine: Engine, trigger: &str) {
    let mut trial = Trial::new(engine, &format!("{PAIR}; {trigger}")).await;
    let before = dump::schema(&trial.database).await;
    let mut migration = trial.begin(&[]).await;
    for phase in [Phase::Constrained, Phase::OldWritesStopped] {
        trial.run("DELETE FROM log").await;
        advance_to(&mut migration, phase).await;
        assert_eq!(trial.count("log").await, 0, "the migration itself fires nothing");
        assert_eq!(firings(&mut trial, &by_new_id(2)).await, 1, "{phase}");
        assert_eq!(firings(&mut trial, "UPDATE a SET p = 1").await, 1, "{phase}");
        assert_eq!(firings(&mut trial, "UPDATE a SET x = 5").await, 0, "{phase}");
    }
    while migration.phase() != Phase::Planned {
        migration.roll_back().await.unwrap();
    }
    assert_eq!(dump::schema(&trial.database).await, before);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_an_update_of_trigger_fires_once_for_either_id() {
    let trigger = format!(
        "{LOG}; CREATE TRIGGER moved AFTER DELETE OR UPDATE OF p ON a FOR EACH ROW \
         WHEN (OLD.x > 0 AND OLD.id > 0) EXECUTE FUNCTION note(); \
         ALTER TABLE a ENABLE ALWAYS TRIGGER moved; COMMENT ON TRIGGER moved ON a IS 'logs'"
    );
    an_update_of_trigger_fires_once_for_either_id(Postgres, &trigger).await;
}

/// On SQLite, the migration's trigger fills in the old id with an UPDATE of its own.
#[tokio::test(flavor = "multi_thread")]
async fn sqlite_an_update_of_trigger_fires_once_for_either_id() {
    let trigger = "CREATE TABLE log (n INT); \
        CREATE TRIGGER moved AFTER UPDATE OF p ON a BEGIN INSERT INTO log VALUES (1); END";
    an_update_of_trigger_fires_once_for_either_id(Sqlite, trigger).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_an_update_of_trigger_skips_a_late_reference_and_moves_in_the_end() {
    let schema = format!(
        "{PAIR}; {LOG}; ALTER TABLE a ALTER CONSTRAINT a_p_fkey DEFERRABLE INITIALLY DEFERRED; \
         CREATE TRIGGER moved AFTER UPDATE OF p ON a FOR EACH ROW \
         WHEN (OLD.p IS DISTINCT FROM NEW.p) EXECUTE FUNCTION note(); \
         CREATE TRIGGER once AFTER UPDATE OF p OR TRUNCATE ON a EXECUTE FUNCTION note()"
    );
    let mut trial = Trial::new(Postgres, &schema).await;
    let mut migration = trial.begin(&["late"]).await;
    advance_to(&mut migration, Phase::Constrained).await;
    let child_first = "WITH child AS (INSERT INTO a (id, p) VALUES (2, 3) RETURNING p) \
        INSERT INTO p (id, n) SELECT p, 3 FROM child";
    assert_eq!(firings(&mut trial, child_first).await, 0);
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(firings(&mut trial, &by_new_id(3)).await, 2, "one row changes, in one statement");
    assert_eq!(trial.count("pg_trigger WHERE pg_get_triggerdef(oid) ~ 'idgen'").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_trigger_stays_disabled_in_one_partition() {
    let schema = format!(
        "{PAIR}; {LOG}; CREATE TABLE l (k int PRIMARY KEY, p int REFERENCES p) PARTITION BY LIST (k); \
         CREATE TABLE l1 PARTITION OF l FOR VALUES IN (1); CREATE TABLE l2 PARTITION OF l DEFAULT; \
         INSERT INTO l VALUES (1, 1), (2, 1); \
         CREATE TRIGGER moved AFTER UPDATE OF p ON l FOR EACH ROW EXECUTE FUNCTION note(); \
         ALTER TABLE l2 DISABLE TRIGGER moved"
    );
    for (target, column) in [(Target::bigint(), "p"), (flakes(), "p_new")] {
        let mut trial = Trial::of(Postgres, &schema, "p", target).await;
        trial.begin(&[]).await.advance_to(Phase::Contracted).await.unwrap();
        assert_eq!(firings(&mut trial, &format!("UPDATE l SET {column} = NULL")).await, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_trigger_that_is_not_ready_for_new_ids_closes_the_gate_of_verified() {
    let schema = format!(
        "{PAIR}; {LOG}; CREATE TRIGGER early BEFORE UPDATE OF p ON a FOR EACH ROW \
         WHEN (OLD.p <> NEW.p) EXECUTE FUNCTION note()"
    );
    let mut trial = Trial::new(Postgres, &schema).await;
    trial.assert_finding("", "trigger early on table a sees the previous p").await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Constrained).await;
    let error = migration.advance().await.unwrap_err().to_string();
    assert!(error.contains("sees the previous p") && error.contains("(readers)"), "{error}");
    trial.run("ALTER TRIGGER early ON a RENAME TO zzz").await;
    trial
        .run("CREATE TRIGGER added AFTER UPDATE OF p ON a FOR EACH ROW EXECUTE FUNCTION note()")
        .await;
    let error = migration.advance().await.unwrap_err().to_string();
    assert!(error.contains("trigger added on table a misses"), "{error}");
    trial.run(&format!("DROP TRIGGER added ON a; {}", error.split('`').nth(1).unwrap())).await;
    advance_to(&mut migration, Phase::Verified).await;
    assert_eq!(firings(&mut trial, &by_new_id(2)).await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_check_for_equality_of_two_references_moves_to_the_new_ids() {
    let schema = format!(
        "{PAIR}; CREATE TABLE f (a int REFERENCES p, b int REFERENCES p, n int, \
         CONSTRAINT differ CHECK (a <> b OR n > 5), CONSTRAINT some_id CHECK (num_nonnulls(a, b) > 0), \
         CONSTRAINT ordered CHECK (a <= b), CONSTRAINT constant CHECK (a <> 9), \
         CONSTRAINT other CHECK (a <> n), CONSTRAINT summed CHECK (a <> b + 7)); INSERT INTO f VALUES (1, 2, 0)"
    );
    let mut trial = Trial::of(Postgres, &schema, "p", Target::uuid()).await;
    let findings = trial.plan().await.findings;
    let lost = findings.iter().filter(|it| it.name == "lost");
    let lost: Vec<_> = lost.filter_map(|it| it.what.split(' ').nth(1)).collect();
    assert_eq!(lost, ["constant", "ordered", "other", "summed"]);
    let mut migration = trial.begin(&["lost"]).await;
    for phase in [Phase::OldWritesStopped, Phase::Contracted] {
        advance_to(&mut migration, phase).await;
        let error = trial.session.run("UPDATE f SET b_new = a_new").await.unwrap_err();
        assert!(error.to_string().contains("differ"), "{phase}: {error}");
    }
    let checks = "pg_constraint WHERE conrelid = 'f'::regclass AND contype = 'c' AND convalidated";
    assert_eq!(trial.count(checks).await, 2);
}

/// Views that mean the same on new ids.
const VIEWS: &str = r#"
CREATE SCHEMA "Other";
CREATE VIEW base ("the id", n) WITH (security_barrier) AS SELECT id, n FROM p WHERE n > 0 WITH LOCAL CHECK OPTION;
CREATE VIEW "Other"."it's nested" AS SELECT b."the id", count(a.p) FROM base b LEFT JOIN a ON a.p = b."the id" GROUP BY 1 ORDER BY 1;
CREATE VIEW joined AS SELECT * FROM a FULL JOIN (SELECT id AS p, n FROM p) q USING (p);
CREATE VIEW asked AS SELECT n, (SELECT p FROM a WHERE x = n), CASE WHEN n > 1 THEN id ELSE id END AS chosen FROM p
    WHERE id IN (SELECT p FROM a) OR NOT EXISTS (SELECT * FROM a WHERE a.p = p.id);
CREATE VIEW tree AS WITH RECURSIVE t (id, depth) AS (SELECT p, 0 FROM a UNION SELECT p.id, depth + 1 FROM t JOIN p ON p.id <> t.id WHERE depth < 2)
    SELECT id, sum(depth) OVER (PARTITION BY id) FROM t;
CREATE VIEW latest AS SELECT DISTINCT ON (p) p, x FROM a ORDER BY p, x DESC;
CREATE VIEW packed AS SELECT array_agg(id ORDER BY n) FROM p;
CREATE MATERIALIZED VIEW m WITH (fillfactor = 70) AS SELECT "the id", n FROM base WITH NO DATA;
CREATE UNIQUE INDEX of_m ON m ("the id") WHERE n > 0; ALTER TABLE m ALTER n SET STATISTICS 7;
ALTER VIEW base ALTER n SET DEFAULT 7;
CREATE TRIGGER noted INSTEAD OF DELETE ON base FOR EACH ROW EXECUTE FUNCTION note();
COMMENT ON VIEW base IS 'it''s a view'; COMMENT ON COLUMN base.n IS 'a number'; COMMENT ON TRIGGER noted ON base IS 'logs';
GRANT SELECT ON base TO pg_monitor WITH GRANT OPTION; GRANT UPDATE (n) ON base TO PUBLIC;
GRANT SELECT ON p TO pg_monitor; ALTER VIEW packed OWNER TO pg_monitor;
ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO pg_signal_backend"#;

/// The rehearsal compares the answers and the catalog. It reports an obstacle if it has to help.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_last_phase_recreates_views_as_they_were() {
    let real = Database::new(Postgres).await;
    for target in [Target::bigint(), Target::uuid()] {
        let mut trial = Trial::of(Postgres, &format!("{PAIR}; {LOG}"), "p", target).await;
        trial.session.run(VIEWS).await.unwrap();
        let copy = &trial.database.address;
        let links = Links::default().dismiss("*.n");
        let report =
            Rehearsal::run(&real.address, copy, &trial.wish, &links, "", accepting(&["instances"]));
        let report = report.await.unwrap();
        assert!(report.is_clean() && report.same == 7, "{report:#?}");
        trial.run("REFRESH MATERIALIZED VIEW m").await;
        let typed = "m JOIN p ON id = \"the id\" AND pg_typeof(id) = pg_typeof(\"the id\")";
        assert_eq!(trial.count(typed).await, 2);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_view_that_would_change_its_meaning_closes_the_last_gate() {
    let views = [
        ("SELECT n FROM p WHERE id = 1", "compares"),
        ("SELECT n FROM base WHERE key <> 1", "compares"),
        ("SELECT n FROM p JOIN a ON a.x = p.id", "compares"),
        ("SELECT n FROM p WHERE id IN (SELECT x FROM a)", "compares"),
        ("SELECT 1 AS one FROM p, LATERAL (SELECT id AS k) l WHERE k = n", "compares"),
        ("SELECT n FROM p WHERE id IN (1, 2)", "passes"),
        ("SELECT id % 2 AS half FROM p", "passes"),
        ("SELECT id::text FROM p", "passes"),
        ("SELECT max(p) FROM a", "passes"),
        ("SELECT n FROM p, a WHERE p.id < a.p", "passes"),
        ("SELECT g FROM p, generate_series(1, id) g", "passes"),
        ("WITH w AS (SELECT id AS k FROM p) SELECT (SELECT k + 1) AS next FROM w", "passes"),
        ("SELECT coalesce(p, 0) FROM a", "mixes"),
        ("SELECT n FROM p UNION SELECT id FROM p", "mixes"),
        ("SELECT n FROM p ORDER BY id LIMIT 1", "depends on the order"),
        ("SELECT DISTINCT ON (x) x, p FROM a ORDER BY x, p", "depends on the order"),
        ("SELECT rank() OVER (ORDER BY id) FROM p", "depends on the order"),
        ("SELECT array_agg(n ORDER BY id) FROM p", "depends on the order"),
        ("SELECT CASE WHEN n > 1 THEN id END AS id FROM p", "takes no uuid"),
        ("SELECT id, id_new FROM p", "uses both"),
    ];
    let schema = format!("{PAIR}; CREATE VIEW base AS SELECT id AS key, n FROM p");
    let mut trial = Trial::of(Postgres, &schema, "p", Target::uuid()).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    for (number, (query, _)) in views.iter().enumerate() {
        trial.run(&format!("CREATE VIEW v{number} AS {query}")).await;
    }
    trial.run("CREATE MATERIALIZED VIEW m AS SELECT key FROM base").await;
    trial
        .run("CREATE FUNCTION f() RETURNS SETOF base LANGUAGE sql AS 'SELECT key + 1, n FROM base'")
        .await;
    let gate = format!("{:?}", migration.status().await.unwrap().gate);
    let others =
        ["view base (is needed by function f())", "m WITH NO DATA", "used by function f()"];
    let causes =
        views.iter().enumerate().map(|(number, (_, why))| format!("view v{number} ({why}"));
    for expected in causes.chain(others.map(String::from)) {
        assert!(gate.contains(&expected), "{expected}: {gate}");
    }
    assert!(migration.advance().await.is_err());

    for number in 0..views.len() {
        trial.run(&format!("DROP VIEW v{number}")).await;
    }
    trial.run("DROP FUNCTION f; REFRESH MATERIALIZED VIEW m WITH NO DATA").await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("base JOIN p ON key = id_new").await, 2);
}

/// A view may change while the step waits between two attempts.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_guard_of_the_last_phase_sees_a_changed_view() {
    let schema = format!("{PAIR}; CREATE VIEW v AS SELECT id FROM p");
    let mut trial = Trial::of(Postgres, &schema, "p", flakes()).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    migration.status().await.unwrap();
    let (_, steps) = migration.steps_on().unwrap();
    let guard = steps.iter().find_map(|step| step.guard.clone()).unwrap();
    assert_eq!(trial.count(&format!("({guard}) AS changed")).await, 0);
    trial.run("GRANT SELECT ON v TO PUBLIC").await;
    assert_eq!(trial.count(&format!("({guard}) AS changed")).await, 1);
}
