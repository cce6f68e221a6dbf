//! On SQLite, a key that the database generates stays the rowid until the last phase.

use idgen_migrate::Phase;
use idgen_migrate::plan::Links;
use idgen_migrate::session::Engine;

use crate::course::{advance_to, back_to_planned};
use crate::dump;
use crate::trial::Trial;

const SCHEMA: &str = "CREATE TABLE p (id INTEGER PRIMARY KEY, n INT); \
    CREATE TABLE a (n INT, p INT NOT NULL REFERENCES p); \
    INSERT INTO p VALUES (1, 1), (2, 2); INSERT INTO a VALUES (1, 1)";

const INSERT_AND_DELETE: &str = "INSERT INTO p (n) VALUES (0); DELETE FROM p WHERE n = 0";

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_no_old_id_is_issued_twice_across_a_rollback() {
    for key in ["PRIMARY KEY", "PRIMARY KEY AUTOINCREMENT"] {
        let mut trial = Trial::new(Engine::Sqlite, &SCHEMA.replace("PRIMARY KEY", key)).await;
        let original = dump::schema(&trial.database).await;
        let mut migration = trial.begin(&[]).await;
        for id in [4, 6] {
            advance_to(&mut migration, Phase::Swapped).await;
            trial.run(&format!("{INSERT_AND_DELETE}; {INSERT_AND_DELETE}")).await;
            assert_eq!(trial.session.number("SELECT last_insert_rowid()", &[]).await.unwrap(), id);
            migration.roll_back().await.unwrap();
        }

        back_to_planned(&mut migration).await;
        assert_eq!(dump::schema(&trial.database).await, original);
        let counters = trial.count("sqlite_sequence WHERE seq = 6").await;
        assert_eq!(counters, i64::from(key.ends_with("AUTOINCREMENT")));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_the_next_version_runs_through_the_last_phase() {
    let mut trial = Trial::new(Engine::Sqlite, SCHEMA).await;
    let mut migration = trial.begin(&[]).await;
    for (phase, n) in [(Phase::Swapped, 10), (Phase::OldWritesStopped, 11), (Phase::Contracted, 12)]
    {
        advance_to(&mut migration, phase).await;
        let upsert =
            format!("INSERT INTO p (id_new, n) VALUES ({n}, {n}) ON CONFLICT (id_new) DO NOTHING");
        trial.run(&format!("{upsert}; {upsert}; INSERT INTO a (n, p_new) VALUES ({n}, {n})")).await;

        for refused in ["UPDATE a SET p_new = NULL", "UPDATE a SET p_new = 5", "DELETE FROM p"] {
            assert!(trial.session.run(refused).await.is_err(), "{phase}: {refused}");
        }
    }

    assert_eq!(trial.count("a JOIN p ON p.id_new = a.p_new AND p.n = a.n").await, 4);
    assert_eq!(trial.count("pragma_table_info('p') WHERE name = 'id_new' AND pk").await, 1);
    assert_eq!(trial.count("sqlite_schema WHERE type = 'trigger'").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_gate_finds_the_orphans_of_a_reinserted_row() {
    for phase in [Phase::ReadingNew, Phase::OldWritesStopped] {
        let mut trial = Trial::new(Engine::Sqlite, SCHEMA).await;
        let mut migration = trial.begin(&[]).await;
        advance_to(&mut migration, phase).await;
        trial.run("PRAGMA foreign_keys = OFF; DELETE FROM p WHERE id = 1; INSERT INTO p (id, n) VALUES (1, 1)").await;
        let error = migration.advance().await.unwrap_err().to_string();
        assert!(error.contains("(references)"), "{error}");

        // The operator repairs the row as `adopt` says, and then adopts again.
        let error = migration.adopt(&Links::default()).await.unwrap_err().to_string();
        let (_, repair) = error.split_once("to keep the old ids, run: ").unwrap();
        trial.run(repair.split_once(';').unwrap().0).await;
        assert_eq!(migration.adopt(&Links::default()).await.unwrap(), (vec![], vec![]));
        advance_to(&mut migration, Phase::Contracted).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_trigger_of_the_app_may_refer_to_the_inserted_row() {
    let trigger = "CREATE TRIGGER first AFTER INSERT ON p BEGIN INSERT INTO a (n, p) VALUES (NEW.n, NEW.id); END";
    let mut trial = Trial::new(Engine::Sqlite, &format!("{SCHEMA}; {trigger}")).await;
    advance_to(&mut trial.begin(&[]).await, Phase::Swapped).await;

    trial.run("INSERT INTO p (n) VALUES (3)").await;
    assert_eq!(trial.count("a JOIN p ON (p.id, p.id_new, p.n) = (a.p, a.p_new, a.n)").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_recursive_triggers_clear_no_reference_to_a_missing_row() {
    let deferred = "REFERENCES p DEFERRABLE INITIALLY DEFERRED";
    let schema = SCHEMA.replace("NOT NULL REFERENCES p", deferred);
    let mut trial = Trial::new(Engine::Sqlite, &schema).await;
    let mut migration = trial.begin(&[]).await;
    assert!(migration.plan().breakages().iter().any(|breakage| breakage.name == "deferred-key"));
    advance_to(&mut migration, Phase::Swapped).await;
    trial.run("PRAGMA recursive_triggers = ON").await;

    for column in ["p", "p_new"] {
        trial.run("UPDATE a SET p = 1").await;
        assert!(trial.session.run(&format!("UPDATE a SET {column} = 777")).await.is_err());

        trial.run(&format!("UPDATE a SET {column} = NULL")).await;
        assert_eq!(trial.count("a WHERE p IS NULL AND p_new IS NULL").await, 1, "{column}");
    }
}

/// Creates the tables in an empty database, and then resets their counters, as a dump does.
async fn assert_dump_restores(trial: &mut Trial) {
    let query = "SELECT sql FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite%'";
    let tables = dump::rows(&mut trial.session, query).await.join("; ");

    let mut restored = Trial::new(Engine::Sqlite, &tables).await;
    restored.run("DELETE FROM sqlite_sequence").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_dump_restores_after_the_key_has_lost_autoincrement() {
    let mut trial = Trial::new(Engine::Sqlite, SCHEMA).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Swapped).await;
    migration.roll_back().await.unwrap();
    assert_dump_restores(&mut trial).await;

    advance_to(&mut migration, Phase::Contracted).await;
    migration.forget_with_mapping().await.unwrap();
    assert_dump_restores(&mut trial).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_the_new_key_has_the_conflict_clause_of_the_old_one() {
    let schema = SCHEMA.replace("PRIMARY KEY", "PRIMARY KEY ON CONFLICT IGNORE");
    let mut trial = Trial::new(Engine::Sqlite, &schema).await;
    let mut migration = trial.begin(&["lost"]).await;
    for phase in [Phase::Swapped, Phase::Contracted] {
        advance_to(&mut migration, phase).await;
        trial.run("INSERT INTO p (id_new, n) VALUES (10, 10), (10, 11)").await;
        assert_eq!(trial.count("p").await, 3, "{phase}");
    }
}
