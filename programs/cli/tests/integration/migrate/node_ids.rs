//! Tests that the node ids of a database stay apart from those that a store leases.

use std::collections::HashSet;
use std::process::Command;
use std::thread;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use serde_json::{Value, json};

use super::database::{Database, on_server};
use super::words;
use crate::program::{self, Run};

const TABLE: &str = "CREATE TABLE users (id INTEGER PRIMARY KEY); INSERT INTO users VALUES (1)";
const SERIAL: &str =
    "CREATE TABLE users (id serial PRIMARY KEY, n int); INSERT INTO users (n) VALUES (0)";
const PLAN: &str = "plan users --to snowflake";
const END: &str = "advance users --to contracted --accept shadow --quiet 0s --yes";

/// A command of `idgen`, without a default store. No argument may contain a space.
fn command(arguments: &str) -> Command {
    let mut command = program::process();
    command.args(arguments.split(' ').map(|it| it.trim_matches('\'')));
    command
}

#[track_caller]
fn run(arguments: &str, code: i32) -> String {
    command(arguments).run().exits(code).text()
}

/// The address in the line `IDGEN_STORE=…` of a command's output.
#[track_caller]
fn deployed(output: &str) -> String {
    let (_, rest) = output.split_once("IDGEN_STORE=").unwrap_or_else(|| panic!("{output}"));
    rest.split_whitespace().next().unwrap().trim_matches('\'').into()
}

/// Sets up a store beside a database, and returns its address.
fn store(database: &Database, options: &str) -> String {
    let folder = tempfile::tempdir_in(&database.folder).unwrap().keep();
    let flag = if options.contains("outage") { "" } else { " --no-reserve" };
    let address = format!("sqlite:{}/store.db?window=1s&{options}", folder.display());
    deployed(&run(&format!("store setup {address}{flag}"), 0))
}

fn node_ids(database: &Database, command: &str) -> Value {
    let plan: Value =
        serde_json::from_str(&database.output(&format!("{command} --json"), 0)).unwrap();
    plan["node_ids"].clone()
}

/// Runs the command of each printed step, and returns the address to deploy.
fn follow(node_ids: &Value) -> String {
    let mut output = String::new();
    for step in node_ids["warning"]["steps"].as_array().unwrap() {
        let Some(arguments) = step.as_str().unwrap().split('`').nth(1) else { continue };
        let arguments = arguments.strip_prefix("idgen ").unwrap();
        output = run(arguments, 0);
        // The step says to wait until the reserve's windows have ended.
        if let Some((_, rest)) = output.split_once("windows last until ") {
            let end = idgen::config::parse_epoch(rest.lines().next().unwrap()).unwrap();
            while SystemClock.wall() <= end {
                SystemClock.wait(Duration::from_millis(50));
            }
        }
    }
    deployed(&output)
}

#[test]
fn the_plan_prefers_node_ids_outside_the_range_of_the_store() {
    let database = Database::with(TABLE);
    for (options, backfill, triggers, warns) in [
        ("nodes=0-511", 1_023, 1_022, false),
        ("nodes=1020-1023&outage=1h", 1_019, 1_018, false),
        ("nodes=1-1022", 1_023, 0, false),
        ("datacenter=31", 991, 990, false),
        ("nodes=0-1022", 1_022, 1_023, true),
        ("nodes=1-1023", 1_023, 0, true),
    ] {
        let found = node_ids(&database, &format!("{PLAN} --store {}", store(&database, options)));
        let chosen = (&found["backfill"], &found["triggers"], found["warning"].is_object());
        assert_eq!(chosen, (&json!(backfill), &json!(triggers), warns), "{options}: {found}");
    }
}

#[test]
fn the_plan_names_its_node_ids_and_warns_if_it_knows_no_store() {
    let database = Database::with(TABLE);
    let named = "1023 for the backfill, and 1022 for the triggers";
    let parts =
        [named, "warning: no --store was passed", "`idgen store range 0-1021`", "all schemes"];
    database.assert_output(PLAN, 0, &parts);
    database.assert_output(
        &format!("{PLAN} --keep-key"),
        0,
        &["triggers, which keep it permanently"],
    );
    assert!(!database.assert_output("plan users --to uuid-v7", 0, &[named]).contains("warning"));
    database.assert_output(
        &format!("{PLAN} --node-ids 9,8"),
        0,
        &["9 for the backfill", "10-1023"],
    );
    for (flag, error) in [("7,7", "two different"), ("0,1", "the id 0"), ("1,1024", "1024")] {
        database.assert_output(&format!("{PLAN} --node-ids {flag}"), 2, &[error]);
    }
    // A store that is only the default must not keep a migration from starting.
    let missing = format!("sqlite:{}/none/store.db", database.folder.path().display());
    database.output(&format!("{PLAN} --store {missing}"), 1);
    let start = format!("migrate start users --to snowflake --database {}", database.address);
    let text = words(&command(&start).env("IDGEN_STORE", missing).run().exits(0).text());
    assert!(text.contains(named) && text.contains("IDGEN_STORE cannot be read"), "{text}");
}

#[test]
fn the_printed_steps_narrow_a_store_with_a_reserve() {
    let database = Database::with(TABLE);
    let store = store(&database, "outage=1s&reserve=25");
    let found = node_ids(&database, &format!("start users --to snowflake --store {store}"));
    let cost = found["warning"]["cost"].as_str().unwrap();
    assert!(cost.contains("1,022 of 65,536 remain for") && cost.contains("sonyflake"), "{cost}");
    assert!(run(&format!("store range --store {store}"), 0).contains("grants nodes=all"));
    let store = follow(&found);
    assert!(store.contains("nodes=0-1021&outage=1s&reserve=25"), "{store}");
}

/// Runs `idgen sql snowflake` with a store that leases the node ids 0 to 999, and returns its
/// standard error.
#[track_caller]
fn sql_with_a_store(flags: &str, code: i32) -> String {
    let database = Database::with(TABLE);
    let store = store(&database, "nodes=0-999");
    command(&format!("sql snowflake{flags} --store {store}")).run().exits(code).stderr
}

#[test]
fn idgen_sql_without_a_node_id_suggests_those_outside_the_store() {
    let error = sql_with_a_store("", 2);
    assert!(error.contains("prefer 1000..=1023"), "{error}");
}

#[test]
fn idgen_sql_is_silent_about_a_node_id_outside_the_store() {
    assert_eq!(sql_with_a_store(" --node 1000", 0), "");
}

#[test]
fn idgen_sql_warns_of_a_node_id_that_the_store_may_lease() {
    let warning = sql_with_a_store(" --node 7", 0);
    for part in ["may lease 7", "node ids from 1000..=1023", "store range 8-999", "sonyflake"] {
        assert!(warning.contains(part), "{part}: {warning}");
    }
}

#[test]
fn idgen_sql_warns_if_it_knows_no_store() {
    assert!(run("sql snowflake --node 7", 0).contains("no --store was passed"));
}

/// Inserts users without a key while a process generates ids. Checks that no id comes twice, and
/// returns the node ids of the users.
fn insert_beside(database: &Database, generate: &str) -> HashSet<u64> {
    let insert = "INSERT INTO users (n) SELECT generate_series(1, 5000) RETURNING id_new";
    let (generated, inserted) = thread::scope(|scope| {
        let generated = scope.spawn(|| command(generate).run());
        let inserted = Command::new("psql").args(["-qAtd", &database.address, "-c", insert]).run();
        (generated.join().unwrap(), inserted)
    });
    let [generated, inserted] = [generated, inserted]
        .map(|output| output.ok().lines().map(|id| id.parse().unwrap()).collect::<HashSet<u64>>());
    assert_eq!((inserted.len(), generated.intersection(&inserted).count()), (5_000, 0));
    inserted.iter().map(|id| id >> 12 & 1_023).collect()
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn after_the_printed_steps_no_process_gets_the_node_id_of_the_default() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(SERIAL);
    let store =
        deployed(&run(&format!("store setup {}?window=1s --no-reserve", database.address), 0));
    let kept = "the key's default keeps 1022 permanently";
    database.assert_output(
        &format!("{PLAN} --store {store}"),
        0,
        &[kept, "may lease 1022 or 1023"],
    );
    let found = node_ids(&database, &format!("start users --to snowflake --store {store}"));
    assert_eq!(found["key_default"], 1_022);
    run(&format!("generate --node 1022 --store {store}"), 0);
    let store = follow(&found);
    database.output(END, 0);
    let refusal = run(&format!("generate --node 1022 --store {store}"), 1);
    assert!(refusal.contains("grants only the node ids 0..=1021"), "{refusal}");
    let generate = format!("generate --node 1021 -n 100000 --store {store}");
    assert_eq!(insert_beside(&database, &generate), HashSet::from([1_022]));
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn the_default_keeps_the_node_id_that_was_chosen_outside_the_range() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(SERIAL);
    let store = store(&database, "nodes=1020-1023");
    let start = format!("start users --to snowflake --store {store}");
    database.assert_output(&start, 0, &["default keeps 1018 permanently", "grants neither"]);
    database.output(END, 0);
    run(&format!("generate --node 1018 --store {store}"), 1);
    let generate = format!("generate --node 1022 -n 100000 --store {store}");
    assert_eq!(insert_beside(&database, &generate), HashSet::from([1_018]));
}

/// Each store begins its search at a random node id.
#[test]
fn a_process_takes_the_two_greatest_node_ids_last() {
    let database = Database::with(TABLE);
    let store = store(&database, "nodes=1021-1023");
    for _ in 0..10 {
        let output = command(&format!("generate --store {store}")).run();
        let id: u64 = output.stdout.trim().parse().unwrap();
        assert_eq!(id >> 12 & 1_023, 1_021);
    }
}
