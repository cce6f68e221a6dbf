//! Tests that a statement of the old version keeps its meaning, or that the operator is asked first.

use super::database::{Database, FINISH, on_server, users};

const ACCOUNTS: &str = "CREATE TABLE users (id INT PRIMARY KEY, balance INT DEFAULT 0); \
    CREATE TABLE orders (user_id INT, total INT, FOREIGN KEY (user_id) REFERENCES users (id)); \
    INSERT INTO users VALUES (1, 500)";

fn assert_columns_keep_their_order(database: &Database) {
    database.run(ACCOUNTS);
    database.output("start users --to snowflake", 0);
    database.output(FINISH, 0);

    database.run("INSERT INTO users VALUES (7, 600); INSERT INTO orders VALUES (7, 1)");
    assert_eq!(database.number("SELECT balance FROM users WHERE id_new = 7"), 600);
    assert_eq!(database.number("SELECT total FROM orders WHERE user_id_new = 7"), 1);
}

#[test]
#[ignore = "needs a MariaDB: scripts/test migrate"]
fn columns_keep_their_order_on_mariadb() {
    assert_columns_keep_their_order(&on_server("IDGEN_TEST_MYSQL"));
}

#[test]
fn columns_keep_their_order_on_sqlite() {
    assert_columns_keep_their_order(&Database::with("SELECT 1"));
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn another_order_of_columns_is_one_question_on_postgres() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(ACCOUNTS);
    for target in ["snowflake", "bigint"] {
        let asked = ["in users, orders", "`--accept column-order`"];
        database.assert_output(&format!("start users --to {target}"), 1, &asked);
    }
    database.assert_output("plan users --to snowflake --keep-key", 0, &["The migration can start"]);
    let answered = ["The migration can start", "you accept column-order"];
    database.assert_output("plan users --to snowflake --accept column-order", 0, &answered);

    database.output("start users --to bigint --accept column-order", 0);
    database.output("advance users --to contracted --yes", 0);

    // The ids are last now, so they stay where they are.
    database.output("forget users", 0);
    database.output("start users --to snowflake", 0);
}

fn assert_replace_keeps_the_new_id(database: &Database) {
    database.run(
        "CREATE TABLE users (id INT PRIMARY KEY, name VARCHAR(9), created_at DATETIME); \
         INSERT INTO users VALUES (1, 'a', '2024-01-01 00:00:00'), (2, 'b', '2024-01-02 00:00:00')",
    );
    database.output("start users --to snowflake --zone UTC", 0);
    let replace = |id: u32| {
        format!(
            "REPLACE INTO users (id, name, created_at) VALUES ({id}, 'c', '2025-01-01 00:00:00')"
        )
    };

    for phase in ["backfilled", "verified", "swapped"] {
        database.output(&format!("advance users --to {phase} --accept shadow"), 0);
        let before = database.pairs("users");
        database.run(&replace(1));
        assert_eq!(database.pairs("users"), before, "{phase}");
    }

    // A row that only takes the old id of a deleted one is another row.
    let deleted = database.pairs("users")["1"].clone();
    database.run(&format!("DELETE FROM users WHERE id = 1; {}", replace(1)));
    assert_ne!(database.pairs("users")["1"], deleted);
    database.output(FINISH, 0);
}

#[test]
#[ignore = "needs a MariaDB: scripts/test migrate"]
fn replace_keeps_the_new_id_on_mariadb() {
    assert_replace_keeps_the_new_id(&on_server("IDGEN_TEST_MYSQL"));
}

/// Our sessions use READ COMMITTED, unlike most apps.
const TAKE_SNAPSHOT: &str =
    "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; BEGIN; SELECT * FROM users";

#[test]
#[ignore = "needs a MariaDB: scripts/test migrate"]
fn an_old_snapshot_destroys_no_renumbered_row_on_mariadb() {
    let database = on_server("IDGEN_TEST_MYSQL");
    database.run(&users(3));
    database.start("users --to snowflake");
    database.output("advance users --to constrained", 0);
    let (mut client, runtime) = database.client("users");

    for (old_id, write) in [
        (1, "REPLACE INTO users (id) VALUES (1)"),
        (2, "INSERT INTO users (id) VALUES (2) ON DUPLICATE KEY UPDATE id = 99"),
    ] {
        runtime.block_on(client.run(TAKE_SNAPSHOT)).unwrap();
        database.run(&format!("UPDATE users SET id = id + 10 WHERE id = {old_id}"));

        let error = runtime.block_on(client.run(write)).unwrap_err();
        assert!(error.to_string().contains("Record has changed since last read"), "{error}");
        runtime.block_on(client.run(&format!("ROLLBACK; {write}"))).unwrap();
    }
    assert_eq!(database.number("SELECT count(*) FROM users WHERE id IN (1, 2, 11, 12)"), 4);

    // An earlier statement's claim stops nothing.
    let later = "REPLACE INTO users (id) VALUES (3); UPDATE users SET id = 13 WHERE id = 3; \
                 DELETE FROM users WHERE id = 13";
    runtime.block_on(client.run(later)).unwrap();
}

/// `key` is the type of the old id, and `start` holds further flags.
fn assert_replace_keeps_the_old_id(database: &Database, key: &str, start: &str) {
    database.run(&format!(
        "CREATE TABLE users (id {key}, boss_id INT, name VARCHAR(9)); CREATE TABLE posts (user_id INT); \
         INSERT INTO users (id, name) VALUES (1, 'a'), (2, 'b'); INSERT INTO posts VALUES (1)"
    ));
    database.start(&format!(
        "users --to snowflake --reference posts.user_id --reference users.boss_id{start}"
    ));
    database.output("advance users --to swapped --accept shadow", 0);

    let before = database.pairs("users");
    let id = &before["1"];
    database.run(&format!("REPLACE INTO users (id_new, name) VALUES ({id}, 'c')"));
    assert_eq!(database.pairs("users"), before, "{key}");
    // That was not a write by an old id.
    let gate = database.output("advance users --quiet 1h --patience 0s", 1);
    assert!(gate.contains("(old-writers)") && !gate.contains("last wrote"), "{gate}");

    database.run(&format!("REPLACE INTO users (id_new, boss_id_new) VALUES ({id}, {id})"));
    assert_eq!(database.number("SELECT boss_id FROM users WHERE id = 1"), 1, "{key}");
    database.output("verify users", 0);

    database.run("REPLACE INTO users (id_new, name) VALUES (7, 'd')");
    assert_eq!(database.number("SELECT count(DISTINCT id) FROM users"), 3, "{key}");
}

#[test]
fn replace_keeps_the_old_id_on_sqlite() {
    for (key, start) in [
        ("INTEGER PRIMARY KEY", ""),
        ("INTEGER PRIMARY KEY", " --early-primary-key --accept rowid"),
        ("INT PRIMARY KEY DEFAULT (abs(random()))", ""),
    ] {
        assert_replace_keeps_the_old_id(&Database::with("SELECT 1"), key, start);
    }
}

#[test]
#[ignore = "needs a MariaDB: scripts/test migrate"]
fn replace_keeps_the_old_id_on_mariadb() {
    for key in ["INT AUTO_INCREMENT PRIMARY KEY", "INT PRIMARY KEY"] {
        assert_replace_keeps_the_old_id(&on_server("IDGEN_TEST_MYSQL"), key, "");
    }
}

#[test]
#[ignore = "needs a MariaDB: scripts/test migrate"]
fn an_old_snapshot_restores_no_stale_old_id_on_mariadb() {
    let database = on_server("IDGEN_TEST_MYSQL");
    database.run(&users(3));
    database.start("users --to snowflake");
    database.output("advance users --to swapped --accept shadow", 0);
    let pairs = database.pairs("users");
    let (mut client, runtime) = database.client("users");

    for (old_id, change) in [
        ("1", "UPDATE users SET id = 11 WHERE id = 1"),
        ("2", "DELETE FROM users WHERE id = 2; INSERT INTO users (id, name) VALUES (2, 'other')"),
    ] {
        runtime.block_on(client.run(TAKE_SNAPSHOT)).unwrap();
        database.run(change);

        let write = format!("REPLACE INTO users (id_new) VALUES ({})", pairs[old_id]);
        let error = runtime.block_on(client.run(&write)).unwrap_err();
        assert!(error.to_string().contains("Record has changed since last read"), "{error}");
        runtime.block_on(client.run(&format!("ROLLBACK; {write}"))).unwrap();
    }
    assert_eq!(database.number("SELECT count(*) FROM users WHERE id = 11 OR name = 'other'"), 2);
}

/// The trigger looks for a replaced row. If that took a lock, the second insert would wait for the first.
#[test]
#[ignore = "needs a MariaDB: scripts/test migrate"]
fn an_insert_locks_no_gap_on_mariadb() {
    let database = on_server("IDGEN_TEST_MYSQL");
    database.run(&users(3));
    database.start("users --to snowflake");
    database.output("advance users", 0);

    let (mut first, runtime) = database.client("users");
    runtime.block_on(first.run("BEGIN; INSERT INTO users (id) VALUES (100)")).unwrap();
    database
        .run("SET innodb_lock_wait_timeout = 1; INSERT INTO users (id, id_new) VALUES (101, 7)");
}

#[test]
fn replace_keeps_the_new_id_on_sqlite() {
    assert_replace_keeps_the_new_id(&Database::with("SELECT 1"));
}

fn shop_in(phase: &str) -> Database {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(&format!(
        "{}; CREATE TABLE orders (user_id int NOT NULL REFERENCES users ON DELETE CASCADE); \
         INSERT INTO orders SELECT id FROM users",
        users(4)
    ));
    database.start("users --to snowflake");
    database.output(&format!("advance users --to {phase} --accept shadow"), 0);
    database
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn no_twin_deletes_a_row_whose_ids_disagree() {
    for phase in ["verified", "swapped"] {
        let database = shop_in(phase);
        database.run("ALTER TABLE orders DISABLE TRIGGER USER");
        database.run("UPDATE orders SET user_id = 3 WHERE user_id = 2");
        database.run("ALTER TABLE orders ENABLE TRIGGER USER");

        let error = database.error_of("DELETE FROM users WHERE id = 2");
        assert!(error.contains("old and new ids disagree"), "{error}");
        database.run("DELETE FROM users WHERE id = 4");
        assert_eq!(database.number("SELECT count(*) FROM orders"), 3);

        // The error advises `adopt`, which prints the statement that keeps the old ids first.
        let repairs = database.output("adopt users", 1);
        let keep_old_ids = &repairs[repairs.find("UPDATE ").unwrap()..];
        database.run(keep_old_ids.split_once([';', '`']).unwrap().0);
        database.run("DELETE FROM users WHERE id = 2");
        assert_eq!(database.number("SELECT count(*) FROM orders WHERE user_id = 3"), 2);
    }
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn no_delete_overlooks_a_row_that_refers_to_it_only_by_its_old_id() {
    for action in ["CASCADE", "NO ACTION"] {
        let database = on_server("IDGEN_TEST_POSTGRES");
        database.run(&format!(
            "{}; CREATE TABLE tokens (user_id int REFERENCES users ON DELETE {action}); INSERT INTO tokens VALUES (1)",
            users(3)
        ));
        database.start("users --to snowflake");
        database.output("advance users --to swapped --accept shadow", 0);
        database.run(
            "ALTER TABLE tokens DISABLE TRIGGER USER; UPDATE tokens SET user_id = 2; ALTER TABLE tokens ENABLE TRIGGER USER",
        );

        let error = database.error_of("DELETE FROM users WHERE id = 2");
        assert!(error.contains("old and new ids disagree"), "{error}");
        database.run("DELETE FROM users WHERE id = 3");
    }
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_default_of_a_reference_closes_the_gate_before_it_can_mislead_the_triggers() {
    let database = shop_in("constrained");
    for (column, phase) in [("user_id", "verified"), ("user_id_new", "swapped")] {
        let advance = format!("advance users --to {phase} --accept shadow");
        database.run(&format!("ALTER TABLE orders ALTER {column} SET DEFAULT 1"));
        database.assert_output(&advance, 1, &["got the default 1", "so undo it"]);

        database.run(&format!("ALTER TABLE orders ALTER {column} DROP DEFAULT"));
        database.output(&advance, 0);
    }
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_replica_may_load_children_before_their_parents() {
    for phase in ["backfilled", "verified", "swapped"] {
        let database = shop_in(phase);
        database.run(
            "CREATE TEMP TABLE u AS TABLE users; CREATE TEMP TABLE o AS TABLE orders; TRUNCATE users, orders; \
             SET session_replication_role = replica; INSERT INTO orders TABLE o; INSERT INTO users TABLE u",
        );
        let linked = "SELECT count(*) FROM orders o JOIN users u ON (u.id, u.id_new) = (o.user_id, o.user_id_new)";
        assert_eq!(database.number(linked), 4, "{phase}");
    }
}
