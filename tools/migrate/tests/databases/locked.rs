//! Tests tables that the server can alter only while it locks out writers.

use idgen_migrate::plan::Settings;
use idgen_migrate::session::Engine;
use idgen_migrate::{Lock, Phase};

use crate::course::{advance_to, back_to_planned};
use crate::server::is_mysql;
use crate::trial::{PAIR, Trial};

/// Applies `change` to the schema, and checks that the plan warns of a lock, with the reason
/// `expected`. Then accepts the warning, and checks that the migration works forward and back.
async fn needs_a_lock(change: &str, expected: &str) {
    let mut trial = Trial::new(Engine::MariaDb, &format!("{PAIR}; {change}")).await;
    trial.assert_finding("locked", expected).await;
    let course = trial.plan().await.course(Settings::default()).unwrap();
    assert!(course[0].on.iter().any(|planned| planned.step.lock == Lock::Writers));
    let mut migration = trial.begin(&["locked"]).await;
    advance_to(&mut migration, Phase::Swapped).await;
    back_to_planned(&mut migration).await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("p WHERE id_new > 0").await, 2);
}

/// Like `needs_a_lock`, for a change that MySQL handles without a lock.
async fn only_mariadb_needs_a_lock(change: &str, expected: &str) {
    if !is_mysql().await {
        return needs_a_lock(change, expected).await;
    }
    let trial = Trial::new(Engine::MariaDb, &format!("{PAIR}; {change}")).await;
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Swapped).await;
    back_to_planned(&mut migration).await;
    advance_to(&mut migration, Phase::Contracted).await;
}

fn in_both(change: &str) -> String {
    format!("ALTER TABLE a CHANGE x n INT; ALTER TABLE p {change}; ALTER TABLE a {change}")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_stored_column_needs_a_lock() {
    let change = in_both("ADD g INT AS (n + 1) STORED");
    only_mariadb_needs_a_lock(&change, "g of p is generated and STORED").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_spatial_index_needs_a_lock() {
    let change = "ALTER TABLE p ADD g POINT; UPDATE p SET g = POINT(0, 0); \
        ALTER TABLE p MODIFY g POINT NOT NULL, ADD SPATIAL (g); \
        ALTER TABLE a ADD g POINT; UPDATE a SET g = POINT(0, 0); \
        ALTER TABLE a MODIFY g POINT NOT NULL, ADD SPATIAL (g)";
    needs_a_lock(change, "g of p is SPATIAL").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_an_indexed_virtual_column_needs_a_lock() {
    let change = in_both("ADD g INT AS (n + 1) VIRTUAL, ADD INDEX (g)");
    only_mariadb_needs_a_lock(&change, "g of p is virtual").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_fulltext_index_needs_a_lock() {
    let change = in_both("ADD g TEXT, ADD FULLTEXT (g)");
    needs_a_lock(&change, "g of p is FULLTEXT").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_long_unique_index_needs_a_lock() {
    let change = in_both("ADD g TEXT, ADD UNIQUE (g)");
    needs_a_lock(&change, "g of p is HASH").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_other_engines_need_a_lock() {
    if is_mysql().await {
        let trial =
            Trial::new(Engine::MariaDb, "CREATE TABLE p (id INT PRIMARY KEY) ENGINE = MyISAM")
                .await;
        return trial.assert_finding("dependents", "convert it to InnoDB").await;
    }
    for engine in ["MyISAM", "Aria"] {
        needs_a_lock(&format!("DROP TABLE a; ALTER TABLE p ENGINE = {engine}"), engine).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_virtual_column_needs_no_lock() {
    let schema = PAIR.replace("INT PRIMARY", "INT AUTO_INCREMENT PRIMARY");
    let mut trial = Trial::new(Engine::MariaDb, &schema).await;
    trial.run(&in_both("ADD g INT AS (n + 1) VIRTUAL")).await;
    // MySQL cannot remove the AUTO_INCREMENT in place.
    let accepted: &[&str] = if trial.session.is_mysql() { &["locked"] } else { &[] };
    advance_to(&mut trial.begin(accepted).await, Phase::Contracted).await;
    assert_eq!(trial.count("p WHERE g = n + 1").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_dropped_fulltext_index_needs_no_lock() {
    let mut trial = Trial::new(Engine::MariaDb, PAIR).await;
    trial.run("ALTER TABLE p ADD g TEXT, ADD FULLTEXT (g); DROP INDEX g ON p").await;
    trial.run("RENAME TABLE p TO `p-ü`").await;
    trial.wish.table = "p-ü".into();
    trial.assert_finding("", "FTS_DOC_ID").await;
    advance_to(&mut trial.begin(&[]).await, Phase::Contracted).await;
}
