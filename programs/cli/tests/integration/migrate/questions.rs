//! Tests the findings that ask for a fact that only the operator knows.

use super::database::{Database, on_server};

const START: &str = "start users --to snowflake";
const SWAP: &str = "advance users --to swapped --accept shadow";

#[test]
fn a_rails_app_must_pin_its_key() {
    let users = "CREATE TABLE users (id INT PRIMARY KEY)";
    let rails = "CREATE TABLE ar_internal_metadata (name TEXT)";
    let database = Database::with(&format!("{users}; {rails}"));
    database.assert_output(START, 1, &["primary_key and ignored_columns", "--accept orm"]);
    database.output(&format!("{START} --accept orm"), 0);
    database.output(SWAP, 0);

    // If the plan has not asked, the next gate asks once, and a rollback never does.
    let database = Database::with(users);
    database.output(START, 0);
    database.output("advance users --to dual-write", 0);
    database.run(rails);
    database.output("rollback users", 0);
    database.assert_output("advance users", 1, &["--accept orm"]);
    database.output("advance users --accept orm", 0);
    database.output(SWAP, 0);
}

#[test]
fn sqlite_moves_a_rowid_early_only_if_asked() {
    let start = "start users --from snowflake --to uuid-v7";
    for answer in ["--accept rowid", "--early-primary-key"] {
        let database = Database::with("CREATE TABLE users (id INTEGER PRIMARY KEY)");
        database.assert_output(start, 1, &["last_insert_rowid()", "--accept rowid"]);
        database.output(&format!("{start} {answer}"), 0);
        database.output(SWAP, 0);
    }
}

/// 19:00 in Tokyo is 10:00 UTC.
const TOKYO_ROW: &str = "INSERT INTO users VALUES (1, '2024-01-01 19:00:00')";

/// Backfills, and checks that the UUID's time is 2024-01-01T10:00:00Z.
fn assert_backfills_utc(database: &Database) {
    database.output("advance users --to backfilled", 0);
    let digits = database.pairs("users")["1"].replace('-', "");
    assert_eq!(i64::from_str_radix(&digits[..12], 16), Ok(1_704_103_200_000));
}

fn assert_asks_for_zone(database: &Database, zone: &str) {
    let start = "start users --to uuid-v7";
    database.assert_output(start, 1, &["created_at has no time zone", "--zone", "--key-order"]);
    for unknown in ["Asia/Nowhere", "UTC+9", "IST", "'"] {
        let cause = if database.is_postgres() { "knows no zone" } else { "cannot convert" };
        database.assert_output(&format!("{start} --zone {unknown}"), 1, &[cause]);
    }
    assert!(!database.output("plan users --to uuid-v7 --key-order", 0).contains("--zone"));

    database.start(&format!("users --to uuid-v7 --zone {zone}"));
    assert_backfills_utc(database);
    database.assert_output("advance users --zone UTC", 1, &["already chosen the times"]);
}

#[test]
fn sqlite_local_times_need_their_zone() {
    let database = Database::with(&format!(
        "CREATE TABLE users (id INT PRIMARY KEY, created_at DATETIME DEFAULT (datetime('now', 'localtime'))); \
         {TOKYO_ROW}"
    ));
    assert_asks_for_zone(&database, "+09:00");
}

fn postgres_with_local_times() -> (Database, String) {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(&format!(
        "CREATE TABLE users (id INT PRIMARY KEY, created_at timestamp); {TOKYO_ROW}"
    ));
    let (_, name) = database.address.rsplit_once('/').unwrap();
    let move_to_tokyo = format!("ALTER DATABASE {name} SET timezone = 'Asia/Tokyo'");
    (database, move_to_tokyo)
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn postgres_local_times_need_their_zone() {
    for zone in ["Asia/Tokyo", "+09:00"] {
        let (database, move_to_tokyo) = postgres_with_local_times();
        database.run(&move_to_tokyo);
        assert_asks_for_zone(&database, zone);
    }
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn postgres_a_gate_asks_for_the_zone_only_before_the_backfill() {
    let (database, move_to_tokyo) = postgres_with_local_times();
    database.start("users --to uuid-v7");
    database.run(&move_to_tokyo);
    let refusal = database.assert_output("advance users", 1, &["--zone"]);
    assert!(!refusal.contains("--key-order"), "{refusal}");
    database.output("advance users --zone Asia/Tokyo", 0);
    assert_backfills_utc(&database);

    let (database, move_to_tokyo) = postgres_with_local_times();
    database.start("users --to uuid-v7");
    database.output("advance users --to backfilling", 0);
    database.run(&move_to_tokyo);
    database.output("advance users --to verified", 0);
}

#[test]
#[ignore = "needs a MariaDB: scripts/test migrate"]
fn mariadb_converts_only_from_a_zone_that_it_knows() {
    let database = on_server("IDGEN_TEST_MYSQL");
    database
        .run(&format!("CREATE TABLE users (id INT PRIMARY KEY, created_at DATETIME); {TOKYO_ROW}"));

    // The test's server has no time zone tables.
    let start = "start users --to uuid-v7 --zone";
    database.assert_output(&format!("{start} Asia/Tokyo"), 1, &["cannot convert"]);
    database.output(&format!("{start} +09:00"), 0);
    assert_backfills_utc(&database);
}
