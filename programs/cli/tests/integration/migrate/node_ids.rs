//! Tests that the node ids of a database stay apart from those that a store leases.

use std::collections::HashSet;
use std::io::Read;
use std::process::{Command, Stdio};
use std::thread;

use serde_json::{Value, json};

use super::database::{Database, on_server};
use super::shared_ids::install;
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

#[test]
fn after_the_usual_setup_a_migration_and_a_function_need_no_further_step() {
    let database = Database::with(TABLE);
    for options in ["outage=1h", "nodes=0-511", "nodes=1021-1023", "datacenter=31"] {
        let store = store(&database, options);
        let found = node_ids(&database, &format!("{PLAN} --store {store}"));
        assert_eq!([&found["backfill"], &found["triggers"]], [&json!(1_023), &json!(1_022)]);

        for node in [1_022, 1_023] {
            let script = command(&format!("sql snowflake --node {node} --store {store}")).run();
            assert_eq!(script.exits(0).stderr, "", "{options}");
        }
    }
}

#[test]
fn the_plan_names_its_node_ids() {
    let database = Database::with(TABLE);
    let named = "1023 for the backfill, and 1022 for the triggers";
    database.assert_output(PLAN, 0, &[named]);
    database.assert_output(
        &format!("{PLAN} --keep-key"),
        0,
        &["triggers, which keep it permanently"],
    );
    database.assert_output("plan users --to uuid-v7 --node-ids 9,8", 0, &["9 for the backfill"]);
    for (flag, error) in [("7,7", "two different"), ("0,1", "the id 0"), ("1,1024", "1024")] {
        database.assert_output(&format!("{PLAN} --node-ids {flag}"), 2, &[error]);
    }
}

#[test]
fn a_store_that_is_only_the_default_does_not_keep_a_migration_from_starting() {
    let database = Database::with(TABLE);
    let missing = format!("sqlite:{}/none/store.db", database.folder.path().display());
    database.output(&format!("{PLAN} --store {missing}"), 1);

    let start = format!("migrate start users --to snowflake --database {}", database.address);
    let started = command(&start).env("IDGEN_STORE", missing).run().exits(0);
    assert!(started.stderr.contains("IDGEN_STORE cannot be read"), "{started:?}");
}

#[test]
fn any_other_node_id_needs_a_declaration() {
    let database = Database::with(TABLE);
    let outside = format!("--store {}", store(&database, "nodes=0-511"));
    let only_highest = format!("--store {}", store(&database, "nodes=1022-1023"));
    for line in [
        "sql snowflake --node 7".into(),
        "sql instagram --node 8191".into(),
        "sql --layout 45:5:13 --epoch 2024-01-01 --node 31".into(),
        format!("sql snowflake --node 700 {outside}"),
        format!("sql snowflake --node 1022 {only_highest}"),
        format!("migrate {PLAN} --node-ids 700,701 {outside} --database {}", database.address),
    ] {
        assert!(run(&line, 2).contains("--never-leased"), "{line}");
        run(&format!("{line} --never-leased"), 0);
    }
    assert!(run("sql snowflake", 2).contains("--node 1022 or --node 1023"));
}

#[test]
fn the_advice_offers_only_node_ids_that_are_free() {
    let database = Database::with(TABLE);
    let plan = format!("migrate {PLAN} --node-ids 700,701 --database {}", database.address);
    assert!(run("sql snowflake --node 7", 2).contains("use 1022 or 1023"));
    assert!(run(&plan, 2).contains("use 1022 and 1023"));

    let mut generate = command("generate --node 1022 -n 1000000000000");
    let mut holder = generate.stdout(Stdio::piped()).spawn().unwrap();
    holder.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    let ended = ["sql snowflake --node 7", &plan].map(|line| command(line).run());
    holder.kill().unwrap();
    holder.wait().unwrap();

    let [for_function, for_plan] = ended.map(|ended| ended.exits(2).stderr);
    assert!(for_function.contains("use 1023, which"), "{for_function}");
    assert!(!for_plan.contains("102") && for_plan.contains("--never-leased"), "{for_plan}");
}

#[test]
fn a_node_id_that_a_process_holds_is_refused_despite_a_declaration() {
    let database = Database::with(TABLE);
    for flags in [String::new(), format!(" --store {}", store(&database, "outage=1h"))] {
        // A server with a reserve grants its upper half only as a reserve.
        let node = if flags.is_empty() { 1_022 } else { 7 };
        let mut generate = command(&format!("generate --node {node} -n 1000000000000{flags}"));
        let mut holder = generate.stdout(Stdio::piped()).spawn().unwrap();
        holder.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();

        let plan = format!("migrate {PLAN} --node-ids 1023,{node} --database {}", database.address);
        let lines = [format!("sql snowflake --node {node}"), plan];
        let ended = lines.map(|line| command(&format!("{line} --never-leased{flags}")).run());
        holder.kill().unwrap();
        holder.wait().unwrap();
        for ended in ended {
            assert!(ended.exits(2).stderr.contains(&format!("a process holds node id {node}")));
        }
    }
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
fn no_process_gets_the_node_id_that_the_default_keeps() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run(SERIAL);
    let store = store(&database, "nodes=1021-1023");
    let start = format!("start users --to snowflake --accept column-order --store {store}");
    database.assert_output(&start, 0, &["the key's default keeps 1022 permanently"]);
    database.output(END, 0);

    let generate = format!("generate -n 100000 --store {store}");
    assert_eq!(insert_beside(&database, &generate), HashSet::from([1_022]));
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test migrate"]
fn a_function_and_a_migration_share_no_node_id_for_a_table() {
    let database = on_server("IDGEN_TEST_POSTGRES");
    database.run("CREATE TABLE users (id serial PRIMARY KEY, a bigint, b bigint); CREATE TABLE others (id bigint)");
    let taken = "already uses node id 1022 for this table";

    assert_eq!(install(&database, "twitter --node 1022 --table users --column a"), "");
    assert!(install(&database, "leaf --node 1022 --table users --column b").contains(taken));
    assert_eq!(install(&database, "twitter --node 1022 --table users --column b"), "");
    database.assert_output(PLAN, 1, &["calls idgen_twitter_1022"]);

    database.run("ALTER TABLE users ALTER a DROP DEFAULT, ALTER b DROP DEFAULT");
    database.start("users --to snowflake");
    assert!(install(&database, "snowflake --node 1022 --table users --column a").contains(taken));
    let for_others = "snowflake --node 1022 --table others --column id --accept shared-ids";
    assert_eq!(install(&database, for_others), "");
}

/// Each store begins its search at a random node id.
#[test]
fn a_full_store_keeps_the_two_highest_node_ids() {
    let database = Database::with(TABLE);
    let folder = format!("--state {}", database.folder.path().join("state").display());
    run(&format!("store range 1021-1023 {folder}"), 0);

    for flags in [folder, format!("--store {}", store(&database, "nodes=1021-1023"))] {
        let mut generate = command(&format!("generate -n 1000000000000 {flags}"));
        let mut holder = generate.stdout(Stdio::piped()).spawn().unwrap();
        holder.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();

        let any = command(&format!("generate {flags}")).run();
        let by_number = command(&format!("generate --node 1022 {flags}")).run();
        holder.kill().unwrap();
        holder.wait().unwrap();
        assert!(any.exits(1).stderr.contains("are held"));
        by_number.ok();
    }
}
