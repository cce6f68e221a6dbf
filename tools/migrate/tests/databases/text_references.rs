//! Tests the search for new ids in `roll_back`. The command's tests cover the rest of that search.

use idgen_migrate::plan::Role;
use idgen_migrate::session::Engine;
use idgen_migrate::{Migration, Phase};

use crate::course::advance_to;
use crate::trial::{Trial, accepting};

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_the_last_rollback_searches_although_the_plan_was_accepted() {
    let schema = "CREATE TABLE p (id INT PRIMARY KEY); INSERT INTO p VALUES (1); \
        CREATE TABLE notes (p_id TEXT); INSERT INTO notes VALUES ('1')";
    let mut trial = Trial::new(Engine::Sqlite, schema).await;
    let mut migration = trial.begin(&["unlinked"]).await;
    advance_to(&mut migration, Phase::Verified).await;
    trial.run("INSERT INTO notes SELECT id_new FROM p").await;

    while migration.phase() > Phase::Expanded {
        migration.roll_back().await.unwrap();
    }
    let error = migration.roll_back().await.unwrap_err().to_string();
    assert!(error.contains("notes.p_id holds new ids"), "{error}");
    drop(migration);

    let reopened = Migration::open(&trial.database.address, "p", accepting(&["unlinked"])).await;
    assert_eq!(reopened.unwrap().roll_back().await.unwrap().to, Phase::Planned);
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_new_id_that_is_also_an_old_one_stops_no_rollback() {
    let schema = "CREATE TABLE p (id INT PRIMARY KEY); INSERT INTO p VALUES (1); \
        CREATE TABLE notes (subject TEXT)";
    let mut trial = Trial::new(Engine::Sqlite, schema).await;
    let mut migration = trial.begin(&[]).await;
    migration.declare("notes.subject", Role::TextReference).await.unwrap();
    advance_to(&mut migration, Phase::Verified).await;

    trial.run("INSERT INTO notes SELECT id_new FROM p").await;
    migration.check_dropping_new_ids().await.unwrap_err();
    trial.run("INSERT INTO p (id) SELECT id_new FROM p").await;
    migration.check_dropping_new_ids().await.unwrap();
}
