//! Tests that the plan or a gate names what an ORM can get wrong, before the harm is done.

use idgen_migrate::session::Engine;
use idgen_migrate::{Migration, Options, Phase, Views};

use crate::course::advance_to;
use crate::obstacles::closed;
use crate::trial::{PAIR, Trial, accepting};

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_the_plan_tells_an_app_to_pin_its_key() {
    let trial =
        Trial::new(Engine::Sqlite, &format!("{PAIR}; CREATE TABLE ar_internal_metadata (k TEXT)"))
            .await;
    let breakages = trial.plan().await.breakages();
    let found = breakages.iter().find(|it| it.name == "catalog-key").unwrap();
    assert!(found.from == Phase::Swapped && found.what.contains("pin the key id"), "{found:?}");
    trial.assert_finding("orm", "primary_key and ignored_columns").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_a_client_that_calls_the_sequence_closes_the_gates() {
    // The first row is as old as the epoch, so its new id is smaller than the old ids.
    let schema = "CREATE TABLE p (id serial PRIMARY KEY, created_at timestamptz DEFAULT now()); \
        SELECT setval('p_id_seq', 900000000); INSERT INTO p (created_at) VALUES ('1970-01-01'), (now()), (now())";
    let mut trial = Trial::new(Engine::Postgres, schema).await;
    assert!(trial.plan().await.breakages().iter().any(|it| it.name == "own-sequence"));
    advance_to(&mut trial.begin(&[]).await, Phase::Verified).await;
    let address = trial.database.address.clone();
    let views = Views::create(&address, "next", &["p".into()], Options::default()).await.unwrap();
    views.apply().await.unwrap();
    let mut migration = Migration::open(&address, "p", accepting(&[])).await.unwrap();
    trial.run("INSERT INTO next.p DEFAULT VALUES").await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    trial.run("INSERT INTO next.p (id) VALUES (nextval('p_id_seq'))").await;
    let reasons = closed(&mut migration).await;
    assert!(
        reasons.contains("1 row of p has a number") && reasons.contains("--accept sequence"),
        "{reasons}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_plan_names_a_policy_on_ids() {
    let policy = "CREATE POLICY own ON a USING (p <> current_setting('app.me')::int)";
    let trial = Trial::new(Engine::Postgres, &format!("{PAIR}; {policy}")).await;
    trial.assert_finding("", "policy own on table a uses old ids").await;
}
