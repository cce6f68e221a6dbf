//! Logical replication of PostgreSQL continues during a migration.

use std::time::Duration;

use idgen_migrate::Phase;
use idgen_migrate::session::Engine;

use crate::course::{advance_to, back_to_planned};
use crate::dump;
use crate::server::Database;
use crate::trial::{PAIR, Trial};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_published_tables_can_be_updated_in_every_phase() {
    let identities = "ALTER TABLE p REPLICA IDENTITY USING INDEX p_pkey; \
        CREATE UNIQUE INDEX pair ON a (p, id); ALTER TABLE a REPLICA IDENTITY USING INDEX pair";
    for (tables, change) in [("p (id, n)", ""), ("p WHERE (id > 0)", ""), ("p, a", identities)] {
        let schema = format!("{PAIR}; CREATE PUBLICATION sent FOR TABLE {tables}; {change}");
        let mut trial = Trial::new(Engine::Postgres, &schema).await;
        let before = dump::schema(&trial.database).await;
        let update = "UPDATE p SET n = n + 1; UPDATE a SET x = x + 1";
        let mut migration = trial.begin(&[]).await;
        advance_to(&mut migration, Phase::Swapped).await;
        trial.run(update).await;
        back_to_planned(&mut migration).await;
        assert_eq!(dump::schema(&trial.database).await, before);
        trial.assert_finding("", "p is published by sent").await;
        advance_to(&mut migration, Phase::OldWritesStopped).await;
        if change.is_empty() {
            let error = migration.advance().await.unwrap_err().to_string();
            assert!(error.contains("publication sent"), "{error}");
            trial.run("ALTER PUBLICATION sent SET TABLE p").await;
        }
        advance_to(&mut migration, Phase::Contracted).await;
        trial.run(update).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_rows_from_a_subscription_get_new_ids() {
    let database = Database::on(Engine::Postgres, "IDGEN_TEST_POSTGRES_PUBLISHER").await;
    let mut publisher = Trial::within(database, PAIR).await;
    publisher.run("CREATE PUBLICATION sent FOR TABLE p, a").await;
    let mut trial = Trial::new(Engine::Postgres, PAIR).await;
    let address = &publisher.database.address;
    let slot = address.rsplit_once('/').unwrap().1;
    trial.run(&format!(
        "CREATE SUBSCRIPTION fed CONNECTION '{address}' PUBLICATION sent WITH (copy_data = false, slot_name = {slot})"
    )).await;
    trial.assert_finding("", "subscription fed depends on old ids").await;
    let mut migration = trial.begin(&[]).await;
    for (phase, n) in [(Phase::Expanded, 3), (Phase::Constrained, 4), (Phase::OldWritesStopped, 5)]
    {
        advance_to(&mut migration, phase).await;
        // This statement inserts the row of `a` first, and then the row of `p` that it refers to.
        // So the subscriber receives the child row before its parent.
        publisher.run(&format!(
            "WITH later AS (INSERT INTO p VALUES ({n})) INSERT INTO a VALUES ({n}, {n}); UPDATE p SET n = {n}"
        )).await;
        let mut looks = 0..crate::HANGING.as_millis() / 50;
        while trial.count(&format!("p WHERE id = {n} AND n = {n} AND id_new > 0")).await == 0 {
            assert!(looks.next().is_some(), "replication has stopped in {phase}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
    let error = migration.advance().await.unwrap_err().to_string();
    assert!(error.contains("subscription fed"), "{error}");
    trial.run("DROP SUBSCRIPTION fed").await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("a JOIN p ON p.id_new = a.p_new").await, 4);
}
