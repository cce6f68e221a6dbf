//! Tests the server's users and global settings. The tests run one at a time, on a separate server.

use idgen_migrate::plan::Settings;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Migration, Phase};

use crate::course::advance_to;
use crate::server::Database;
use crate::trial::{PAIR, Trial, accepting};

static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// Sets up a test in which the operator has privileges on one database only, while the test's own
/// session has all privileges. Also returns the administrator's address.
async fn with_operator(settings: &str) -> (Trial, String) {
    let database = Database::on(Engine::MariaDb, "IDGEN_TEST_MYSQL_LOGGING").await;
    let admin = database.address.clone();
    let mut trial = Trial::within(database, PAIR).await;
    trial.run(&format!(
        "SET GLOBAL log_bin_trust_function_creators = 1, GLOBAL sql_mode = DEFAULT; \
         DROP USER IF EXISTS operator@'127.0.0.1'; CREATE USER operator@'127.0.0.1'; GRANT ALL ON * TO operator@'127.0.0.1'; {settings}"
    )).await;
    trial.database.address = format!("mysql://operator@{}", admin.split_once('@').unwrap().1);
    (trial, admin)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_plan_names_what_a_binary_log_forbids() {
    let _turn = TURN.lock().await;
    let (mut trial, _) = with_operator("SET GLOBAL log_bin_trust_function_creators = 0").await;
    trial.assert_finding("rights", "log_bin_trust_function_creators").await;
    trial
        .run("SET GLOBAL log_bin_trust_function_creators = 1, GLOBAL binlog_format = STATEMENT")
        .await;
    let findings = trial.plan().await.findings;
    trial.run("SET GLOBAL binlog_format = MIXED").await;
    assert!(findings.len() == 1 && findings[0].what.contains("binlog_format"), "{findings:?}");
    advance_to(&mut trial.begin(&[]).await, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_the_next_operator_takes_over_the_triggers_of_a_dropped_user() {
    let _turn = TURN.lock().await;
    let (mut trial, admin) = with_operator("").await;
    advance_to(&mut trial.begin(&[]).await, Phase::DualWrite).await;
    trial.run("DROP USER operator@'127.0.0.1'").await;
    let insert = "INSERT INTO p (id) VALUES (3); INSERT INTO a (id, p) VALUES (3, 3)";
    assert!(trial.session.run(insert).await.unwrap_err().to_string().contains("1449"));
    let mut migration = Migration::open(&admin, "p", accepting(&[])).await.unwrap();
    migration.advance().await.unwrap();
    trial.run(insert).await;
    assert!(migration.plan().course(Settings::default()).unwrap()[0].risk.what.contains("1449"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_hidden_column_that_the_operator_cannot_see_stops_nothing() {
    let _turn = TURN.lock().await;
    let (trial, _) =
        with_operator("ALTER TABLE p ADD g TEXT, ADD FULLTEXT (g); DROP INDEX g ON p").await;
    advance_to(&mut trial.begin(&[]).await, Phase::Contracted).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_routine_that_the_operator_cannot_read_is_named() {
    let _turn = TURN.lock().await;
    let (trial, _) = with_operator("CREATE PROCEDURE listed() SELECT id FROM p").await;
    trial.assert_finding("", "procedure listed").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_backslash_in_a_name_does_not_depend_on_the_mode() {
    let _turn = TURN.lock().await;
    let (mut trial, _) = with_operator("SET GLOBAL sql_mode = 'NO_BACKSLASH_ESCAPES'").await;
    trial.wish.name = Some("a\\b".into());
    let mut migration = trial.begin(&[]).await;
    advance_to(&mut migration, Phase::Backfilled).await;
    trial.run("UPDATE p SET id = 0 WHERE id = 2").await;
    assert_eq!(migration.verify().await.unwrap().edited, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_an_operator_with_rights_on_one_database_widens_a_key() {
    let _turn = TURN.lock().await;
    let (mut trial, _) = with_operator("").await;
    trial.wish.target = idgen_migrate::target::Target::bigint();
    advance_to(&mut trial.begin(&[]).await, Phase::Contracted).await;
    trial
        .run("INSERT INTO p (id) VALUES (1 << 40); INSERT INTO a (id, p) VALUES (2, 1 << 40)")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a MariaDB: scripts/test schemas"]
async fn mariadb_a_select_limit_hides_no_rows() {
    // The limit would disturb the other tests on a shared server.
    let server = idgen_rig::MySql::mariadb(&[]);
    let address = server.empty_database("shop");
    server.execute("SET GLOBAL sql_select_limit = 1");

    let mut session = Session::connect(&address).await.unwrap();
    assert_eq!(session.rows("SELECT 1 UNION SELECT 2", &[]).await.unwrap().len(), 2);
}
