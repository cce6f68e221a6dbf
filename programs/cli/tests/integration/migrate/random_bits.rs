//! Tests that nobody can guess the UUIDs of a migration.

use std::collections::BTreeSet;

use super::database::{Database, FINISH, on_every_engine, on_server, rows};

fn equal_tables_get_different_uuids(new_database: fn() -> Database) {
    let mut tails = BTreeSet::new();
    let mut reports = BTreeSet::new();
    for _ in 0..2 {
        let database = new_database();
        database.run(&format!(
            "CREATE TABLE users (id INT PRIMARY KEY, created_at BIGINT); INSERT INTO users VALUES {}",
            rows(1..=100, |n| format!("{n}, {}", 1_700_000_000 + n / 3))
        ));
        database.start("users --to uuid-v7");
        database.output("advance users --to verified --chunk-rows 7", 0);

        database.assert_output("verify users", 0, &["unchanged in 15 of 15 chunks"]);
        reports.insert(database.output("verify users --json", 0));
        tails.extend(database.pairs("users").values().map(|id| id[24..].to_owned()));
    }

    assert_eq!(tails.len(), 200);
    assert_eq!(reports.len(), 1, "a digest depends on the random bits");
}

on_every_engine!(equal_tables_get_different_uuids);

#[test]
#[ignore = "needs a MariaDB: scripts/test migrate"]
fn mariadb_generates_ids_from_random_bytes() {
    let database = on_server("IDGEN_TEST_MYSQL");
    database.run("CREATE TABLE users (id CHAR(36) PRIMARY KEY)");
    database.start("users --to uuid-v7");
    database.output("advance users --to swapped --accept shadow", 0);
    database.run("INSERT INTO users (id_new) VALUES (unhex(repeat('7', 32)))");

    let of_version_4 = "SELECT count(*) FROM users WHERE id REGEXP '^[0-9a-f-]{14}4.{21}$'";
    assert_eq!(database.number(of_version_4), 1);
    let guessable = "SELECT count(*) FROM information_schema.triggers \
        WHERE trigger_schema = DATABASE() AND action_statement LIKE '%uuid()%'";
    assert_eq!(database.number(guessable), 0);

    let database = on_server("IDGEN_TEST_MYSQL");
    database.run("CREATE TABLE users (id INT AUTO_INCREMENT PRIMARY KEY)");
    database.start("users --to uuid-v7");
    database.output(FINISH, 0);
    database.run("INSERT INTO users VALUES (), ()");
    let random = "SELECT count(*) FROM information_schema.columns \
        WHERE table_schema = DATABASE() AND column_default LIKE '%random_bytes%'";
    assert_eq!(database.number(random), 1);
}
