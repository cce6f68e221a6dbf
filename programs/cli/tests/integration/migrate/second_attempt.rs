//! Tests that no id from before a rollback leads to another row afterwards.

use std::collections::BTreeSet;

use super::database::{Database, on_every_engine, rows};

const BACKFILL: &str = "advance users --to backfilled";

/// Backfills 50 users of equal age, rolls back, and deletes the first. Returns their new ids.
fn first_attempt(database: &Database, flags: &str) -> BTreeSet<String> {
    database.run(&format!(
        "CREATE TABLE users (id INT PRIMARY KEY, created_at BIGINT); INSERT INTO users VALUES {}",
        rows(1..=50, |n| format!("{n}, 1700000000"))
    ));
    database.start(&format!("users {flags}"));
    database.output(BACKFILL, 0);

    let served = database.pairs("users").into_values().collect();
    database.output("rollback users --to planned --yes", 0);
    database.run("DELETE FROM users WHERE id = 1");
    served
}

fn assert_backfills_other_ids(database: &Database, name: &str, served: &BTreeSet<String>) {
    database.output(&format!("advance {name} --to verified"), 0);
    let ids = BTreeSet::from_iter(database.pairs(name).into_values());
    assert_eq!((ids.len(), ids.intersection(served).count()), (49, 0));
}

fn key_order_continues_after_the_first_attempt(new_database: fn() -> Database) {
    let database = new_database();
    let served = first_attempt(&database, "--to snowflake --key-order");
    assert_backfills_other_ids(&database, "users", &served);
}

fn time_order_needs_another_node_id(new_database: fn() -> Database) {
    let database = new_database();
    let served = first_attempt(&database, "--to snowflake");
    let parts = ["--key-order", "--node-ids", "--accept reuse"];
    database.assert_output(BACKFILL, 1, &parts);

    // Neither `forget` nor another name hides the first attempt, and its triggers' node id is used too.
    database.output("forget users", 0);
    let start = "start users --to snowflake --name again";
    database.assert_output(start, 1, &parts);
    database.assert_output(&format!("{start} --node-ids 1022,1023"), 1, &parts);
    database.start("users --to snowflake --name again --key-order");
    assert_backfills_other_ids(&database, "again", &served);
}

on_every_engine!(key_order_continues_after_the_first_attempt, time_order_needs_another_node_id);

#[test]
fn a_declaration_covers_one_rollback() {
    let database = Database::with("SELECT 1");
    first_attempt(&database, "--to snowflake");
    database.output(&format!("{BACKFILL} --accept reuse"), 0);
    database.output("rollback users --to planned --yes", 0);
    database.assert_output(BACKFILL, 1, &["--accept reuse"]);
}

#[test]
fn the_rollback_of_an_earlier_release_counts_too() {
    let database = Database::with("SELECT 1");
    first_attempt(&database, "--to snowflake");
    database.run("DELETE FROM idgen_migrate_audit WHERE event = 'dropping the new ids'");
    database.assert_output(BACKFILL, 1, &["--accept reuse"]);
}

#[test]
fn uuids_and_an_attempt_without_a_backfill_need_no_answer() {
    let database = Database::with("SELECT 1");
    let served = first_attempt(&database, "--to uuid-v7");
    assert_backfills_other_ids(&database, "users", &served);

    let database = Database::with("CREATE TABLE users (id INT PRIMARY KEY, created_at BIGINT)");
    database.start("users --to snowflake");
    database.output("advance users", 0);
    database.output("rollback users --yes", 0);
    database.output("advance users", 0);
}
