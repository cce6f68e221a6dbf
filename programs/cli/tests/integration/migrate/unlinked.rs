//! Tests that no reference without a foreign key is orphaned unless the operator declares that.

use super::database::{Database, FINISH, on_every_engine, rows};

const START: &str = "start users --to snowflake --accept column-order";

fn with_users(new_database: fn() -> Database, more: &str) -> Database {
    let database = new_database();
    let users = rows(1..=70, |n| n.to_string());
    database.run(&format!(
        "CREATE TABLE users (id INT PRIMARY KEY); INSERT INTO users VALUES {users}; {more}"
    ));
    database
}

fn a_match_under_the_name_of_a_reference_stops_the_plan(new_database: fn() -> Database) {
    let database = with_users(
        new_database,
        "CREATE TABLE orders (buyer_id INT, user_from_id INT, quantity INT, stripe_id INT); \
         INSERT INTO orders SELECT id, id, id, id + 100 FROM users; DELETE FROM users WHERE id % 7 = 0",
    );
    let parts = ["orders.buyer_id", "orders.user_from_id", "--reference", "--dismiss"];
    database.assert_output(START, 1, &parts);

    database.run("DELETE FROM orders WHERE buyer_id % 7 = 0");
    database
        .output(&format!("{START} --reference orders.buyer_id --dismiss orders.user_from_id"), 0);
    assert!(!database.output(FINISH, 0).contains("orders.quantity"));
    let linked = "SELECT count(*) FROM orders JOIN users ON id_new = buyer_id_new";
    assert_eq!(database.number(linked), 60);
}

fn a_reference_is_found_behind_those_of_deleted_rows(new_database: fn() -> Database) {
    let database = with_users(
        new_database,
        "CREATE TABLE events (n INT PRIMARY KEY, user_id INT, owner_id VARCHAR(20)); \
         INSERT INTO events SELECT (a.id * 100 + b.id) * 10 + c.id, 500, '500' \
             FROM users a, users b, users c WHERE c.id <= 3",
    );
    database.assert_output("plan users --to snowflake", 0, &["The migration can start"]);
    database.run("INSERT INTO events VALUES (1000000, 7, '7')");
    database.assert_output(START, 1, &["events.user_id holds", "events.owner_id may hold"]);
}

fn ids_inside_json_keep_the_mapping(new_database: fn() -> Database) {
    let id = "d9428888-122b-41b8-b85c-61cd3cbb3210";
    let database = new_database();
    let json = if database.address.starts_with("postgres") { "jsonb" } else { "JSON" };
    database.run(&format!(
        r#"CREATE TABLE users (id CHAR(36) PRIMARY KEY); INSERT INTO users VALUES ('{id}');
           CREATE TABLE jobs (payload {json}, settings {json});
           INSERT INTO jobs VALUES ('{{"to": ["{id}"]}}', '{{"theme": "dark-with-high-contrast"}}')"#
    ));
    database.assert_output(START, 1, &["jobs.payload holds", "inside JSON", "--keep-old-ids"]);
    database.output(&format!("{START} --keep-old-ids jobs.payload"), 0);
    database.output(FINISH, 0);

    let drop_mapping = "forget users --drop-mapping";
    database.assert_output(drop_mapping, 2, &["--yes"]);
    database.assert_output(&format!("{drop_mapping} --yes"), 1, &["--withdraw jobs.payload"]);
    assert_eq!(database.pairs("users").len(), 1);
    database.output(&format!("{drop_mapping} --yes --withdraw jobs.payload"), 0);
}

fn the_last_gate_advises_only_what_a_column_accepts(new_database: fn() -> Database) {
    let database =
        with_users(new_database, "CREATE TABLE log (user_id INT); INSERT INTO log VALUES (500)");
    let is_sqlite = database.address.starts_with("sqlite");
    let json = if database.address.starts_with("postgres") { "jsonb" } else { "JSON" };
    database.run(&format!("CREATE TABLE jobs (payload {json})"));
    database.output(START, 0);

    database.run(r#"INSERT INTO jobs VALUES ('{"userId": 3}')"#);
    let refusal = database.assert_output(FINISH, 1, &["jobs.payload holds", "--keep-old-ids"]);
    assert!(!refusal.contains("-reference"), "{refusal}");

    database.run("DELETE FROM jobs; INSERT INTO log VALUES (3)");
    let refusal = database.assert_output(FINISH, 1, &["log.user_id holds"]);
    assert_eq!(refusal.contains("adopt --reference"), !is_sqlite, "{refusal}");
    assert!(!refusal.contains("--text-reference"), "{refusal}");
}

fn an_id_that_a_composite_key_does_not_check_is_not_lost(new_database: fn() -> Database) {
    let database = new_database();
    database.run(
        "CREATE TABLE users (id INT PRIMARY KEY, tenant INT, UNIQUE (tenant, id)); \
         CREATE TABLE orders (n INT PRIMARY KEY, tenant INT, buyer INT, \
             FOREIGN KEY (tenant, buyer) REFERENCES users (tenant, id)); \
         INSERT INTO users VALUES (1, 5); INSERT INTO orders VALUES (1, 5, 1), (2, NULL, 1), (3, NULL, 99)",
    );
    database.output(&format!("{START} --dismiss orders.n"), 0);
    database.assert_output(FINISH, 1, &["orders.buyer has an id without a new id in 1 row"]);

    database.run("DELETE FROM orders WHERE n = 3");
    database.output(FINISH, 0);
    assert_eq!(database.number("SELECT count(buyer_new) FROM orders"), 2);
}

on_every_engine!(
    a_match_under_the_name_of_a_reference_stops_the_plan,
    a_reference_is_found_behind_those_of_deleted_rows,
    ids_inside_json_keep_the_mapping,
    the_last_gate_advises_only_what_a_column_accepts,
    an_id_that_a_composite_key_does_not_check_is_not_lost
);

#[test]
fn a_column_that_was_accepted_keeps_the_mapping() {
    for (start, finish) in [(" --accept unlinked", ""), ("", " --accept unlinked")] {
        let database = with_users(|| Database::with("SELECT 1"), "CREATE TABLE log (user_id INT)");
        let first_id = if finish.is_empty() { 1 } else { 500 };
        database.run(&format!("INSERT INTO log VALUES ({first_id})"));
        database.output(&format!("{START}{start}"), 0);
        database.run("INSERT INTO log VALUES (2)");
        database.output(&format!("{FINISH}{finish}"), 0);

        let drop_mapping = "forget users --drop-mapping --yes";
        database.assert_output(drop_mapping, 1, &["log.user_id keeps its old ids"]);
        database.output(&format!("{drop_mapping} --withdraw log.user_id"), 0);
    }
}

#[test]
fn a_small_number_in_json_counts_only_under_the_name_of_the_table() {
    let database = with_users(
        || Database::with("SELECT 1"),
        r#"CREATE TABLE jobs (payload TEXT); INSERT INTO jobs VALUES ('{"retries": 3}')"#,
    );
    database.assert_output("plan users --to snowflake", 0, &["The migration can start"]);
    database.run(r#"INSERT INTO jobs VALUES ('{"userId": 3}')"#);
    database.assert_output(START, 1, &["jobs.payload holds"]);
}
