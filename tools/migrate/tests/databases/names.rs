//! Names with special characters are never interpreted as SQL.

use idgen_core::clock::SystemClock;
use idgen_migrate::Phase;
use idgen_migrate::plan::Settings;
use idgen_migrate::session::Engine;

use crate::answered::survey;
use crate::course::{advance_to, back_to_planned};
use crate::every_engine;
use crate::trial::{PAIR, Trial};

/// Everything that ends a quote, a comment or a statement on some engine.
const ODD: &str = "$idgen$idgen_$\\'\"`?%\n;--";

async fn names_of_any_characters_go_through_all_phases(engine: Engine) {
    let mark = if engine == Engine::MariaDb { "`" } else { "\"" };
    let quoted = |name| format!("{mark}{name}{}{mark}", ODD.replace(mark, &mark.repeat(2)));
    let [p, a, id, to, key, index] = ["p", "a", "id", "to", "key", "index"].map(quoted);
    let schema = format!(
        "CREATE TABLE {p} ({id} INT PRIMARY KEY); CREATE TABLE {a} (n INT, {to} INT NOT NULL, \
         CONSTRAINT {key} FOREIGN KEY ({to}) REFERENCES {p} ({id})); CREATE INDEX {index} ON {a} ({to}, n DESC); \
         INSERT INTO {p} VALUES (1); INSERT INTO {a} VALUES (1, 1)"
    );
    let mut trial = Trial::new(engine, &schema).await;
    (trial.wish.table, trial.wish.suffix) = (format!("p{ODD}"), ODD.into());
    // PostgreSQL 19 no longer lets a session turn this setting off.
    if engine == Engine::Postgres
        && trial.session.number("SHOW server_version_num", &[]).await.unwrap() < 190_000
    {
        trial.run("SET standard_conforming_strings = off").await;
    }
    let mut migration = trial.begin(&[]).await;
    for (phase, n) in Phase::ALL[1..10].iter().zip(10..) {
        advance_to(&mut migration, *phase).await;
        trial.run(&format!("INSERT INTO {p} ({id}) VALUES ({n})")).await;
        trial.run(&format!("INSERT INTO {a} ({to}) VALUES ({n})")).await;
    }
    for leg in migration.plan().course(Settings::default()).unwrap() {
        assert!(leg.on.iter().all(|planned| !planned.step.title.contains('\n')), "{leg}");
    }
    back_to_planned(&mut migration).await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count(&a).await, 10);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_database_in_latin1_takes_names_and_keys_in_other_scripts() {
    // Create the migration's own table `idgen_migrate_edited` as the first release of idgen did, in
    // the database's character set. Here that is latin1, which cannot hold these names and keys.
    let schema = "ALTER DATABASE CHARACTER SET latin1; \
        CREATE TABLE 顧客 (ключ VARCHAR(36) CHARACTER SET utf8mb4 PRIMARY KEY); \
        CREATE TABLE idgen_migrate_edited (name VARCHAR(120), id VARCHAR(40), PRIMARY KEY (name, id)); \
        CREATE TABLE 注文 (誰 VARCHAR(36) CHARACTER SET utf8mb4, FOREIGN KEY (誰) REFERENCES 顧客 (ключ)); \
        INSERT INTO 顧客 VALUES ('一'), ('二'); INSERT INTO 注文 VALUES ('一')";
    let mut trial = Trial::new(Engine::MariaDb, schema).await;
    trial.wish.table = "顧客".into();
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Backfilled).await;
    trial.run("UPDATE 顧客 SET ключ = 'a' WHERE ключ = '二'").await;
    advance_to(&mut migration, Phase::Contracted).await;
    assert_eq!(trial.count("注文 JOIN 顧客 ON ключ_new = 誰_new").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_a_suffix_leaves_room_for_a_name() {
    let mut trial = Trial::new(Engine::Sqlite, PAIR).await;
    trial.wish.suffix = "s".repeat(55);
    let error = survey(&mut trial.session, &trial.wish, &SystemClock).await.unwrap_err();
    assert!(error.to_string().contains("at most 54"), "{error}");
}

every_engine!(schemas: names_of_any_characters_go_through_all_phases);
