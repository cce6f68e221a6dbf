//! Tests that a gate closes before a step or the app's writes would fail, and that a narrow key
//! does not run out.

use idgen_migrate::session::Engine;
use idgen_migrate::{Error, Migration, Phase};

use crate::course::{advance_to, back_to_planned};
use crate::dump;
use crate::server::Database;
use crate::trial::{PAIR, Trial};

/// Returns why the next gate is closed.
pub(crate) async fn closed(migration: &mut Migration) -> String {
    match migration.advance().await {
        Err(Error::Gate { reasons, .. }) => reasons,
        other => panic!("after {}: {other:?}", migration.phase()),
    }
}

async fn a_trigger_that_copies_all_columns_closes_the_first_gate(engine: Engine) {
    let trigger = |columns: &str| match engine {
        Engine::Postgres => format!(
            "CREATE OR REPLACE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS \
             'BEGIN INSERT INTO gone SELECT OLD.{columns}; RETURN OLD; END'; DROP TRIGGER IF EXISTS keep ON p; \
             CREATE TRIGGER keep AFTER DELETE ON p FOR EACH ROW EXECUTE FUNCTION keep()"
        ),
        _ => format!(
            "DROP TRIGGER IF EXISTS keep; CREATE TRIGGER keep BEFORE DELETE ON p BEGIN \
             INSERT INTO gone SELECT {columns} FROM p WHERE id = OLD.id; END"
        ),
    };
    let schema = format!("{PAIR}; CREATE TABLE gone (i INT, n INT); {}", trigger("*"));
    let mut trial = Trial::new(engine, &schema).await;
    let mut migration = trial.begin(&[]).await;
    let reasons = closed(&mut migration).await;
    assert!(reasons.contains("trigger keep") && reasons.contains("--accept columns"), "{reasons}");
    trial.run(&trigger("id, OLD.n")).await;
    advance_to(&mut migration, Phase::Expanded).await;
    trial.run("DELETE FROM p WHERE id = 2").await;
    assert_eq!(trial.count("gone").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_trigger_that_copies_all_columns_closes_the_first_gate() {
    a_trigger_that_copies_all_columns_closes_the_first_gate(Engine::Postgres).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_trigger_that_copies_all_columns_closes_the_first_gate() {
    a_trigger_that_copies_all_columns_closes_the_first_gate(Engine::Sqlite).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_foreign_key_on_a_partition_key_closes_the_gate_of_the_swap() {
    let schema = "CREATE TABLE p (id serial PRIMARY KEY); INSERT INTO p DEFAULT VALUES; \
        CREATE TABLE ev (p_id int NOT NULL CONSTRAINT ev_p REFERENCES p, kind int) PARTITION BY LIST (p_id); \
        CREATE TABLE ev_1 PARTITION OF ev DEFAULT; INSERT INTO ev VALUES (1, 1)";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    let mut migration = trial.begin(&["outside"]).await;
    advance_to(&mut migration, Phase::ReadingNew).await;
    assert!(closed(&mut migration).await.contains("ev_p of the partitioned table"));
    assert!(format!("{:?}", migration.plan().findings).contains("before the phase swapped"));
    trial.run("ALTER TABLE ev DROP CONSTRAINT ev_p").await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    assert!(closed(&mut migration).await.contains("ev.p_id"), "its ids are still old ones");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_foreign_key_from_another_database_closes_the_last_gate() {
    let trial = Trial::new(Engine::MariaDb, PAIR).await;
    let name = trial.database.address.rsplit('/').next().unwrap();
    let far =
        format!("CREATE TABLE f (p INT, CONSTRAINT far FOREIGN KEY (p) REFERENCES {name}.p (id))");
    let mut other = Trial::within(Database::new(Engine::MariaDb).await, &far).await;
    let mut migration = trial.begin(&["outside"]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    assert!(closed(&mut migration).await.contains("far of"));
    other.run("ALTER TABLE f DROP FOREIGN KEY far").await;
    advance_to(&mut migration, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL 18: scripts/test latest"]
async fn postgres_18_temporal_keys_are_named_in_time() {
    let schema = "CREATE EXTENSION btree_gist; CREATE TABLE p (id serial PRIMARY KEY); \
        CREATE TABLE period (p_id int NOT NULL REFERENCES p, during daterange NOT NULL, \
        PRIMARY KEY (p_id, during WITHOUT OVERLAPS)); \
        CREATE TABLE part (p_id int, during daterange, FOREIGN KEY (p_id, PERIOD during) REFERENCES period); \
        INSERT INTO p DEFAULT VALUES; INSERT INTO period VALUES (1, '[2026-01-01,2027-01-01)')";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    trial.assert_finding("dependents", "of part has a PERIOD").await;
    trial.run("DROP TABLE part").await;
    trial.assert_finding("", "period_pkey WITHOUT OVERLAPS depends on old ids").await;
    let mut migration = trial.begin(&["lost"]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let reasons = closed(&mut migration).await;
    assert!(
        reasons.contains("period_pkey WITHOUT OVERLAPS") && !reasons.contains("drop it"),
        "{reasons}"
    );
    trial
        .run("ALTER TABLE period DROP CONSTRAINT period_pkey, ADD PRIMARY KEY (p_id_new, during WITHOUT OVERLAPS)")
        .await;
    advance_to(&mut migration, Phase::Contracted).await;
}

/// Creates a table whose key has two numbers left.
async fn nearly_full(engine: Engine, key: &str) -> Trial {
    let next = match engine {
        Engine::Postgres => "ALTER SEQUENCE p_id_seq RESTART 2147483645",
        _ => "ALTER TABLE p AUTO_INCREMENT = 2147483645",
    };
    let schema = format!(
        "CREATE TABLE p (id {key} PRIMARY KEY, n INT); {next}; INSERT INTO p (n) VALUES (0); \
         CREATE TABLE c (n INT PRIMARY KEY, p_id INT NOT NULL, FOREIGN KEY (p_id) REFERENCES p (id))"
    );
    Trial::new(engine, &schema).await
}

async fn writers_of_new_ids_outlast_the_old_key(engine: Engine, key: &str) {
    let mut trial = nearly_full(engine, key).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    for n in 1..=5_i64 {
        let id = (1 << 62) + n;
        trial.run(&format!("INSERT INTO p (id_new, n) VALUES ({id}, {n})")).await;
        trial.run(&format!("INSERT INTO c (n, p_id_new) VALUES ({n}, {id})")).await;
    }
    // MySQL reports its counter one too high when it is about to run out.
    let left = if trial.session.is_mysql() { "has 1 number left" } else { "has 2 numbers left" };
    assert!(format!("{:?}", migration.plan().findings).contains(left));
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("c JOIN p ON p.id_new = c.p_id_new AND p.n = c.n").await, 5);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_writers_of_new_ids_outlast_the_old_key() {
    for key in ["serial", "int GENERATED ALWAYS AS IDENTITY"] {
        writers_of_new_ids_outlast_the_old_key(Engine::Postgres, key).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_writers_of_new_ids_outlast_the_old_key() {
    writers_of_new_ids_outlast_the_old_key(Engine::MariaDb, "INT AUTO_INCREMENT").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_an_unsigned_key_with_millions_left_stops_the_plan_only_if_they_go_quickly() {
    let schema = "CREATE TABLE p (id INT UNSIGNED AUTO_INCREMENT PRIMARY KEY, n INT); \
        INSERT INTO p VALUES (3900000000, 0)";
    let trial = Trial::new(Engine::MariaDb, schema).await;
    trial.assert_finding("", "if they may run out").await;
    let mut app = trial.database.session().await;
    let inserts = async {
        for id in (3_900_010_000_u32..).step_by(10_000) {
            app.run(&format!("INSERT INTO p VALUES ({id}, 0)")).await.unwrap();
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        () = trial.assert_finding("room", "widen the key first") => {}
        () = inserts => unreachable!(),
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_an_unsigned_key_that_would_run_out_must_be_widened_first() {
    let schema = "CREATE TABLE p (id INT UNSIGNED AUTO_INCREMENT PRIMARY KEY, n INT); \
        INSERT INTO p VALUES (4294967293, 0)";
    let mut trial = Trial::new(Engine::MariaDb, schema).await;
    trial.assert_finding("room", "widen the key first").await;
    let target = std::mem::replace(&mut trial.wish.target, idgen_migrate::target::Target::bigint());
    let mut widening = trial.begin(&[]).await;
    advance_to(&mut widening, Phase::Contracted).await;
    widening.forget().await.unwrap();
    trial.wish.target = target;
    advance_to(&mut trial.begin(&[]).await, Phase::OldWritesStopped).await;
    trial.run("INSERT INTO p (id_new) VALUES (1 << 62), ((1 << 62) + 1), ((1 << 62) + 2)").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_rollback_restores_a_sequence_unless_it_has_wrapped() {
    let mut trial = nearly_full(Engine::Postgres, "serial").await;
    let before = dump::schema(&trial.database).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Expanded).await;
    back_to_planned(&mut migration).await;
    assert_eq!(dump::schema(&trial.database).await, before);
    advance_to(&mut migration, Phase::Expanded).await;
    trial.run("INSERT INTO p (n) VALUES (1), (2), (3)").await;
    back_to_planned(&mut migration).await;
    trial.run("INSERT INTO p (n) VALUES (4)").await;
    assert_eq!(trial.count("p WHERE id < 0").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL 18: scripts/test latest"]
async fn postgres_18_a_null_under_an_unvalidated_not_null_is_a_finding() {
    let schema = format!(
        "{PAIR}; UPDATE a SET x = NULL; ALTER TABLE a ADD CONSTRAINT has_x NOT NULL x NOT VALID"
    );
    let trial = Trial::new(Engine::Postgres, &schema).await;
    trial.assert_finding("", "rows of a violate the check has_x").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL 18: scripts/test latest"]
async fn postgres_18_not_null_constraints_keep_their_names_and_comments() {
    for target in [crate::shop::flakes(), idgen_migrate::target::Target::bigint()] {
        let schema = format!(
            "{PAIR}; ALTER TABLE a RENAME CONSTRAINT a_p_not_null TO owned; COMMENT ON CONSTRAINT owned ON a IS 'it''s due'"
        );
        let mut trial = Trial::of(Engine::Postgres, &schema, "p", target).await;
        let names = "SELECT conname, obj_description(oid, 'pg_constraint') FROM pg_constraint \
            WHERE connamespace = 'public'::regnamespace";
        let before = dump::rows(&mut trial.session, names).await;
        advance_to(&mut trial.begin(&[]).await, Phase::Contracted).await;
        assert_eq!(dump::rows(&mut trial.session, names).await, before);
    }
}
