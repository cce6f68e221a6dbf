//! Tests `idgen sql`. Under `scripts/test postgres`, the tests also run the generated SQL on a
//! server.

use std::fs;

use assert_cmd::Command;
use idgen::clock::{Clock, SystemClock};
use idgen::config::parse_epoch;
use serde_json::Value;

use crate::program::{self, Ended, Run};

/// Exit code, standard output and standard error.
fn idgen(arguments: &[&str]) -> Ended {
    program::command().args(arguments).run()
}

#[track_caller]
fn stdout(arguments: &[&str]) -> String {
    idgen(arguments).ok()
}

fn words(text: &str) -> Vec<&str> {
    text.split_whitespace().collect()
}

#[test]
fn schemes_that_have_ended_are_errors() {
    let Ended { code, stdout: out, stderr: error, .. } = idgen(&words("sql baidu --node 7"));
    assert_eq!((code, out.as_str()), (1, ""));
    assert!(error.contains("baidu ids stopped fitting a BIGINT after 2024-"), "{error}");
    // A layout that uses all 64 bits ends earlier in a signed column.
    let custom = "sql --layout tick=42:worker(node)=10:sequence=12 --epoch 1950-01-01 --node 1022";
    let Ended { code, stderr: error, .. } = idgen(&words(custom));
    assert_eq!(code, 1, "{error}");
    assert!(error.contains("stopped fitting a BIGINT after 2019-"), "{error}");
}

#[test]
fn each_layout_and_configuration_has_its_own_function() {
    let custom = "sql --layout 41:5:5:12 --node 1022 --epoch";
    let names = ["2024-01-01", "2025-01-01"].map(|epoch| {
        let script = stdout(&words(&format!("{custom} {epoch}")));
        let (_, rest) = script.split_once(r#"FUNCTION "public"."idgen_custom_"#).unwrap();
        rest.split('"').next().unwrap().to_owned()
    });
    assert_ne!(names[0], names[1], "both functions have the same name");
    let name = stdout(&words("sql snowflake --node 1022 --epoch 2024-01-01"));
    assert!(!name.contains(r#""idgen_snowflake_1022""#), "another epoch needs another function");

    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("orders.toml");
    let config = "[scheme]\nname = 'orders'\nlayout = '41:5:5:12'\nepoch = '2024-01-01'\n\
                  tick = '1ms'\n[generator]\nnode = 1022\nmax-drift = '7ms'\n";
    fs::write(&file, config).unwrap();
    let file = file.to_str().unwrap();
    let script = stdout(&["sql", "--config", file]);
    assert!(script.contains(r#"FUNCTION "public"."idgen_orders_1022"()"#), "{script}");
    assert!(stdout(&["sql", "--config", file, "--node", "1023"]).contains("idgen_orders_1023"));
    assert_ne!(script, stdout(&["sql", "--config", file, "--max-drift", "9ms"]));

    assert_eq!(idgen(&words("sql")).code, 2);
    assert_eq!(idgen(&["sql", "snowflake", "--config", file]).code, 2);
    assert_eq!(idgen(&words("sql snowflake --node 1 --layout 41:10:12")).code, 2);
}

/// Runs a script with the `psql` flags that the help and docs/guides/sql.md show.
fn install(script: &str) -> Ended {
    let help = stdout(&words("sql --help"));
    let (_, flags) = help.split_once("| psql ").unwrap();
    let flags = words(flags.lines().next().unwrap());
    let page = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/guides/sql.md"))
        .unwrap();
    assert!(page.contains(&format!("psql {} ", flags.join(" "))));
    let mut psql = Command::new("psql");
    psql.args(flags)
        .args(["-q", "-d", &server()])
        .env("PGOPTIONS", "-c client_min_messages=warning");
    psql.write_stdin(script).run()
}

fn server() -> String {
    std::env::var("IDGEN_TEST_POSTGRES")
        .unwrap_or_else(|_| panic!("IDGEN_TEST_POSTGRES is not set: run scripts/test postgres"))
}

fn psql(sql: &str) -> String {
    Command::new("psql").args(["-qAtd", &server(), "-c", sql]).run().ok()
}

/// A schema that is dropped at the end of the test.
struct Schema(&'static str);

impl Schema {
    fn new(name: &'static str) -> Self {
        psql(&format!("DROP SCHEMA IF EXISTS {name} CASCADE"));
        psql(&format!("CREATE SCHEMA {name}"));
        Self(name)
    }
}

impl Drop for Schema {
    fn drop(&mut self) {
        psql(&format!("DROP SCHEMA {} CASCADE", self.0));
    }
}

/// What `idgen inspect` reports for ids, one per line.
fn inspected(ids: &str, scheme: [&str; 2]) -> Vec<Value> {
    let mut command = program::command();
    let out = command.args(["inspect", "--json"]).args(scheme).write_stdin(ids).run().ok();
    out.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_function_generates_valid_ids() {
    let Schema(schema) = &Schema::new("idgen_command");
    psql(&format!("CREATE TABLE {schema}.photos (id bigint PRIMARY KEY, n integer)"));
    let script = format!(
        "sql instagram --node 1341 --never-leased --schema {schema} --table {schema}.photos"
    );
    let Ended { code, stderr: err, .. } =
        install(&stdout(&words(&format!("{script} --column id"))));
    assert_eq!(code, 0, "{err}");
    let from = SystemClock.wall();
    psql(&format!("INSERT INTO {schema}.photos (n) SELECT generate_series(1, 20000)"));
    let ids = psql(&format!("SELECT id FROM {schema}.photos ORDER BY n"));
    let to = SystemClock.wall();
    let found = inspected(&ids, ["--scheme", "instagram"]);
    assert_eq!(found.len(), 20_000);
    let latest = to.as_millis() + 11; // the largest drift, and the tick itself
    let mut last = (0, 0);
    for id in &found {
        let fields = &id["fields"];
        assert_eq!(fields["shard"], 1_341, "{id}");
        let position = (fields["tick"].as_u64().unwrap(), fields["sequence"].as_u64().unwrap());
        assert!(last < position, "{id} comes after {last:?}");
        last = position;
        let time = parse_epoch(id["time"].as_str().unwrap()).unwrap().as_millis();
        assert!((from.as_millis()..=latest).contains(&time), "{id} is not from {from} to {to}");
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_function_of_a_configured_layout_generates_valid_ids() {
    let Schema(schema) = &Schema::new("idgen_configured");
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("orders.toml");
    let config = "[scheme]\nname = 'orders'\nlayout = 'unused=4:tick=38:till(node)=8:sequence=14'\n\
                  epoch = '2024-01-01'\ntick = '10ms'\n[generator]\nnode = 254\n";
    fs::write(&file, config).unwrap();
    let file = file.to_str().unwrap();
    let script = stdout(&["sql", "--config", file, "--schema", schema]);
    assert_eq!(install(&script).code, 0);
    let ids = psql(&format!("SELECT {schema}.idgen_orders_254() FROM generate_series(1, 100)"));
    let found = inspected(&ids, ["--config", file]);
    assert_eq!(found.len(), 100);
    assert!(found.iter().all(|id| id["fields"]["till"] == 254 && id["scheme"] == "orders"));
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_failed_script_exits_with_3_and_changes_nothing() {
    let Schema(schema) = &Schema::new("idgen_failing");
    let script = format!("sql snowflake --node 1022 --schema {schema} --table nosuch --column id");
    let Ended { code, stderr: err, .. } = install(&stdout(&words(&script)));
    assert_eq!(code, 3, "{err}");
    assert!(err.contains("\"nosuch\" does not exist"), "{err}");
    let left = psql(&format!(
        "SELECT count(*) FROM pg_class WHERE relnamespace = '{schema}'::regnamespace"
    ));
    assert_eq!(left, "0\n");
}

/// A name that is hard to quote. It contains a dot, quotes, line breaks, an escape sequence, and
/// `$idgen$`, which normally delimits the function's body.
const ODD_NAME: &str = "\"a.b\"\"$idgen$'\\\nSELECT 1/0;\r\x1b[1m\"";

fn script_with_odd_names() -> String {
    let table = format!("{ODD_NAME}.{ODD_NAME}");
    let names = ["--schema", ODD_NAME, "--table", &table, "--column", ODD_NAME];
    stdout(&[&words("sql snowflake --node 1022")[..], &names].concat())
}

#[test]
fn names_stay_inside_quotes_and_comments() {
    let script = script_with_odd_names();
    assert!(script.contains(&format!("TABLE {ODD_NAME}.{ODD_NAME} ALTER COLUMN {ODD_NAME} ")));
    assert_eq!(script.matches("$_idgen$").count(), 6, "three blocks");
    let (head, _) = script.split_once("\n\nCREATE").unwrap();
    assert!(head.split(['\n', '\r']).all(|line| line.starts_with("--")), "{head}");
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_server_takes_any_name() {
    let Schema(name) = &Schema::new(ODD_NAME);
    psql(&format!("CREATE TABLE {name}.{name} ({name} bigint)"));
    let Ended { code, stderr: err, .. } = install(&script_with_odd_names());
    assert_eq!(code, 0, "{err}");
    let id = psql(&format!("INSERT INTO {name}.{name} DEFAULT VALUES RETURNING *"));
    let range = words("range snowflake --from 2021-01-01 --to 2089-01-01 --dialect postgres --sql");
    let clause = stdout(&[&range[..], &[name]].concat());
    assert_eq!(psql(&format!("SELECT * FROM {name}.{name} {clause}")), id);
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn model_ranges_select_their_rows_under_a_linguistic_collation() {
    let Schema(schema) = &Schema::new("idgen_collated");
    let id = |second: u64| idgen::text::Form::Base62.encode((second * 1_000) << 22);
    let rows: Vec<_> = (0..2_000).map(|second| format!("('{}')", id(second))).collect();
    psql(&format!("CREATE TABLE {schema}.t (id text COLLATE \"en-x-icu\")"));
    psql(&format!("INSERT INTO {schema}.t VALUES {}", rows.join(",")));
    let count = |clause: &str| psql(&format!("SELECT count(*) FROM {schema}.t {clause}"));
    let mut wrong_without = 0;
    for from in (0..1_700).step_by(211) {
        let clause = stdout(&words(&format!(
            "range unix-snowflake --from @{from} --to @{} --sql id --column-type text \
             --form base62 --dialect postgres",
            from + 300
        )));
        assert_eq!(count(&clause), "300\n", "{clause}");
        wrong_without += u32::from(count(&clause.replace("COLLATE \"C\"", "")) != "300\n");
    }
    assert!(wrong_without > 0, "the column's collation compares bytes");
}

#[test]
fn the_longest_wait_is_not_limited_by_the_number_of_ticks() {
    // This layout has 65,536 ticks of a day. A call may wait two ticks, which is more milliseconds.
    let layout = ["--layout", "unused=25:tick=16:node=1:sequence=22", "--tick", "24h"];
    let script = stdout(
        &[&["sql", "--epoch", "2024-01-01", "--node", "1", "--never-leased"], &layout[..]].concat(),
    );
    assert!(script.contains("waited >= 172800000 "), "{script}");
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn lastval_returns_the_new_rows_key_also_for_a_role_with_earlier_grants() {
    let _schema = Schema::new("echoed");
    let role = format!("echoed_{}", std::process::id());
    let function = "sql snowflake --node 1022 --schema echoed";
    install(&stdout(&words(function))).ok();
    psql(&format!(
        "CREATE TABLE echoed.orders (id bigserial PRIMARY KEY); CREATE ROLE {role}; \
         GRANT USAGE ON SCHEMA echoed TO {role}; GRANT ALL ON echoed.orders TO {role}; \
         GRANT USAGE, UPDATE ON ALL SEQUENCES IN SCHEMA echoed TO {role}"
    ));

    let default = stdout(&words(&format!("{function} --table echoed.orders --column id")));
    for _ in 0..2 {
        install(&default).ok();
        let insert = "INSERT INTO echoed.orders DEFAULT VALUES RETURNING id; SELECT lastval();";
        let printed = psql(&format!("SET ROLE {role}; {}", insert.repeat(10)));
        let printed = words(&printed);
        assert_eq!(printed.len(), 20);
        assert!(printed.chunks(2).all(|pair| pair[0] == pair[1]), "{printed:?}");
    }
    psql(&format!("DROP OWNED BY {role}; DROP ROLE {role}"));
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn another_epoch_replaces_a_columns_default_only_while_the_table_is_empty() {
    let _schema = Schema::new("epochs");
    psql("CREATE TABLE epochs.orders (id bigint PRIMARY KEY)");
    let with_epoch = |epoch: &str| {
        let flags = "--node 1022 --schema epochs --table epochs.orders --column id";
        install(&stdout(&words(&format!("sql snowflake {flags} --epoch {epoch}"))))
    };
    with_epoch("2024-01-01").ok();
    with_epoch("2025-01-01").ok();

    psql("INSERT INTO epochs.orders DEFAULT VALUES");
    let error = with_epoch("2025-01-02").exits(3).stderr;
    assert!(error.contains("--successor-of"), "{error}");
    with_epoch("2025-01-01").ok();
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_refused_script_keeps_the_function_even_if_psql_goes_on() {
    let Schema(schema) = &Schema::new("idgen_changed");
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("orders.toml");
    let script = |layout: &str, epoch: &str| {
        let scheme =
            format!("name = 'orders'\nlayout = '{layout}'\nepoch = '{epoch}'\ntick = '1ms'");
        fs::write(&file, format!("[scheme]\n{scheme}\n")).unwrap();
        stdout(&[
            "sql",
            "--config",
            file.to_str().unwrap(),
            "--node",
            "1022",
            "--never-leased",
            "--schema",
            schema,
        ])
    };
    let next =
        || psql(&format!("SELECT {schema}.idgen_orders_1022()")).trim().parse::<i64>().unwrap();
    assert_eq!(install(&script("41:10:12", "2020-01-01")).code, 0);
    for changed in [script("41:12:10", "2020-01-01"), script("41:10:12", "2024-01-01")] {
        let before = next();
        let mut careless = Command::new("psql");
        careless.args(["-qd", &server()]).write_stdin(changed);
        let err = careless.run().stderr;
        assert!(err.contains("ERROR:  idgen: ") && err.contains("--successor-of"), "{err}");
        assert!(next() > before);
    }
}

mod released {
    use super::{Schema, install, psql, stdout, words};
    use crate::program::{self, Ended, Run};

    #[test]
    #[ignore = "needs the command of a release: scripts/test released"]
    fn the_script_and_that_of_a_release_replace_each_other() {
        let Schema(schema) = &Schema::new("idgen_upgraded");
        for scheme in ["snowflake", "sonyflake", "instagram"] {
            psql(&format!("DROP TABLE IF EXISTS {schema}.t; CREATE TABLE {schema}.t (id bigint)"));
            let line = format!(
                "sql {scheme} --node 7 --never-leased --schema {schema} --table {schema}.t --column id"
            );
            let Ended { code, stdout: old, stderr: err, .. } =
                idgen_rig::isolated(program::last_release()).args(words(&line)).run();
            assert_eq!(code, 0, "{err}");
            let new = stdout(&words(&line));
            let ids = [&old, &new, &old, &new].map(|script| {
                assert_eq!(install(script).exits(0).streams(), ["", ""], "{line}");
                let id = psql(&format!("INSERT INTO {schema}.t DEFAULT VALUES RETURNING id"));
                id.trim().parse::<i64>().unwrap()
            });
            assert!(ids.is_sorted_by(|a, b| a < b), "{line}: {ids:?}");
        }
    }
}
