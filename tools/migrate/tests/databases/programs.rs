//! Tests of migrations in which the app's own triggers, routines or views still read the old ids.

use idgen_migrate::session::Engine;
use idgen_migrate::target::Target;
use idgen_migrate::{Migration, Phase};

use crate::course::advance_to;
use crate::every_engine;
use crate::server::Database;
use crate::trial::{PAIR, Trial, accepting};

/// Returns the names of some triggers, routines and views, and SQL that creates or replaces them.
/// They all read one column of the table `p`. The argument `id` gives that column's name.
fn programs(engine: Engine, id: &str) -> (&'static [&'static str], String) {
    let update = format!("UPDATE p SET n = NEW.id WHERE {id} = 1");
    match engine {
        Engine::Postgres => (
            &["trigger far", "function top", "procedure tidy"],
            format!(
                "CREATE OR REPLACE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {update}; RETURN NEW; END'; \
             DROP TRIGGER IF EXISTS far ON log; CREATE TRIGGER far AFTER INSERT ON log FOR EACH ROW EXECUTE FUNCTION f(); \
             CREATE OR REPLACE FUNCTION top() RETURNS bigint LANGUAGE sql AS 'SELECT max({id}) FROM p'; \
             CREATE OR REPLACE PROCEDURE tidy() LANGUAGE plpgsql AS $$BEGIN EXECUTE 'DELETE FROM p WHERE {id} < 0'; END$$"
            ),
        ),
        Engine::MariaDb => (
            &["trigger far", "function top", "procedure tidy", "event nightly"],
            format!(
                "DROP TRIGGER IF EXISTS far; CREATE TRIGGER far AFTER INSERT ON log FOR EACH ROW {update}; \
             DROP FUNCTION IF EXISTS top; CREATE FUNCTION top() RETURNS BIGINT READS SQL DATA RETURN (SELECT max({id}) FROM p); \
             DROP PROCEDURE IF EXISTS tidy; CREATE PROCEDURE tidy() PREPARE s FROM 'DELETE FROM p WHERE {id} < 0'; \
             DROP EVENT IF EXISTS nightly; CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO DELETE FROM p WHERE {id} < 0"
            ),
        ),
        Engine::Sqlite => (
            &["trigger far", "view top", "view nested"],
            format!(
                "DROP TRIGGER IF EXISTS far; CREATE TRIGGER far AFTER INSERT ON log BEGIN {update}; END; \
             DROP VIEW IF EXISTS top; CREATE VIEW top AS SELECT max({id}) FROM p; \
             CREATE VIEW IF NOT EXISTS whole AS SELECT * FROM p; \
             DROP VIEW IF EXISTS nested; CREATE VIEW nested AS SELECT {id} FROM whole"
            ),
        ),
    }
}

async fn programs_close_the_last_gate_until_they_read_new_ids(engine: Engine) {
    let (names, sql) = programs(engine, "id");
    let mut trial = Trial::new(engine, &format!("{PAIR}; CREATE TABLE log (id INT); {sql}")).await;
    for name in names {
        trial.assert_finding("", name).await;
    }
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let error = migration.advance().await.unwrap_err().to_string();
    assert!(names.iter().chain(&["(readers)"]).all(|name| error.contains(name)), "{error}");
    trial.run(&programs(engine, "id_new").1).await;
    advance_to(&mut migration, Phase::Contracted).await;
    trial.run("INSERT INTO log VALUES (1)").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_findings_name_rules_and_materialized_views() {
    let mut trial = Trial::new(Engine::Postgres, PAIR).await;
    trial.run("CREATE RULE kept AS ON DELETE TO p WHERE OLD.id = 1 DO INSTEAD NOTHING").await;
    trial.run("CREATE MATERIALIZED VIEW m AS SELECT id FROM p").await;
    trial.assert_finding("", "rule kept on table p").await;
    trial.assert_finding("", "materialized view m").await;
}

async fn programs_that_rely_on_the_order_of_columns_are_named(engine: Engine) {
    let mut trial =
        Trial::new(engine, &format!("{PAIR}; CREATE TABLE log (i INT, j INT, k INT)")).await;
    for (name, body) in
        [("puts", "INSERT INTO a VALUES (7, 1, 1)"), ("copies", "INSERT INTO log SELECT * FROM a")]
    {
        let sql = match engine {
            Engine::Postgres => format!("CREATE PROCEDURE {name}() LANGUAGE sql AS '{body}'"),
            Engine::MariaDb => format!("CREATE PROCEDURE {name}() {body}"),
            Engine::Sqlite => format!("CREATE TRIGGER {name} DELETE ON log BEGIN {body}; END"),
        };
        trial.run(&sql).await;
    }
    let findings = format!("{:?}", trial.plan().await.findings);
    let early = match engine {
        Engine::MariaDb => 0,
        Engine::Postgres => 1,
        Engine::Sqlite => 2,
    };
    assert_eq!(findings.matches("fails from the phase expanded").count(), early, "{findings}");
    assert_eq!(findings.matches("uses old ids").count(), 2, "{findings}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_widening_notes_a_routine_that_it_cannot_read() {
    let database = Database::on(Engine::MariaDb, "IDGEN_TEST_MYSQL_LOGGING").await;
    let mut trial = Trial::within(database, PAIR).await;
    trial.wish.target = Target::bigint();
    trial.run("CREATE PROCEDURE tidy() DELETE FROM p WHERE id < 0").await;
    advance_to(&mut trial.begin(&[]).await, Phase::Constrained).await;

    let address = trial.database.address.clone();
    let (_, name) = address.rsplit_once('/').unwrap();
    let privileges = "SELECT, REFERENCES, TRIGGER, EXECUTE";
    trial.run(&format!("CREATE USER {name}; GRANT {privileges} ON {name}.* TO {name}")).await;
    let address = format!("mysql://{name}@{}", address.split_once('@').unwrap().1);

    let mut migration = Migration::open(&address, "p", accepting(&[])).await.unwrap();
    let checks = migration.status().await.unwrap().gate;
    let note =
        checks.iter().find(|check| check.found.starts_with("procedure tidy was not checked"));
    assert!(note.is_some_and(|note| note.name == "readers" && note.open), "{checks:?}");
}

every_engine!(
    schemas:
    programs_that_rely_on_the_order_of_columns_are_named,
    programs_close_the_last_gate_until_they_read_new_ids
);
