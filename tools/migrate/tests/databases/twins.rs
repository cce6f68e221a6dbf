//! Tests that indexes keep their special features when they are copied to the new id columns.
//! Examples are a descending order, a WHERE clause and an expression.

use idgen_migrate::Phase;
use idgen_migrate::session::Engine;

use crate::course::{advance_to, back_to_planned};
use crate::trial::{PAIR, Trial};
use crate::{dump, every_engine};

async fn a_descending_index_keeps_its_order(engine: Engine) {
    let trial = Trial::new(engine, &format!("{PAIR}; CREATE INDEX falling ON a (p, x DESC)")).await;
    advance_to(&mut trial.begin(&[]).await, Phase::Contracted).await;
    let schema = dump::schema(&trial.database).await.replace(['`', ' '], "");
    assert!(schema.contains("(p_new,xDESC)"), "{schema}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_partial_covering_and_expression_indexes_get_twins() {
    let indexes = |p: &str| {
        format!(
            "CREATE UNIQUE INDEX open ON a ({p}) WHERE x IS NULL; \
         CREATE UNIQUE INDEX there ON a ((x + 1)) WHERE {p} IS NOT NULL; \
         CREATE UNIQUE INDEX said ON a ({p} DESC NULLS LAST, (x::text || 'p') text_pattern_ops); \
         CREATE INDEX hashed ON a USING hash ({p}); \
         ALTER TABLE a ADD CONSTRAINT wide UNIQUE (x) INCLUDE ({p})"
        )
    };
    let mut trial = Trial::new(Engine::Postgres, &format!("{PAIR}; {}", indexes("p"))).await;
    let before = dump::schema(&trial.database).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Swapped).await;
    back_to_planned(&mut migration).await;
    assert_eq!(dump::schema(&trial.database).await, before);
    advance_to(&mut migration, Phase::Contracted).await;
    let migrated = dump::schema(&trial.database).await;
    trial.run("DROP INDEX open, there, said, hashed; ALTER TABLE a DROP CONSTRAINT wide").await;
    trial.run(&indexes("p_new")).await;
    assert_eq!(migrated, dump::schema(&trial.database).await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a PostgreSQL: scripts/test schemas"]
async fn postgres_the_last_gate_names_a_lost_index_with_sql_for_a_twin() {
    let mut trial = Trial::new(Engine::Postgres, PAIR).await;
    trial.run("CREATE UNIQUE INDEX few ON a (x) WHERE p > 0").await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::OldWritesStopped).await;
    let checks = migration.check().await.unwrap();
    let found = &checks.iter().find(|check| check.name == "lost").unwrap().found;
    assert!(found.contains("index few of a"), "{found}");
    trial.run(&found[found.find("CREATE").unwrap()..]).await;
    advance_to(&mut migration, Phase::Contracted).await;
    let twice = "INSERT INTO a (id, p_new, x) SELECT 2, p_new, x FROM a";
    assert!(trial.session.run(twice).await.unwrap_err().to_string().contains("few_new"));
}

every_engine!(schemas: a_descending_index_keeps_its_order);
