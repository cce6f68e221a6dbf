//! Tests which columns the script accepts for the function's ids.

use std::sync::{Arc, Mutex};

use idgen::Scheme;
use idgen::instagram::Instagram;
use idgen::snowflake::Js53;
use postgres::error::SqlState;
use postgres::{Config, NoTls};

use super::harness::{Sandbox, ids};

/// At this time, Instagram's ids have 18 digits.
const CLOCK: &str = "timestamptz '2013-01-01Z'";

/// Creates the table `t` and runs the script for its column `id`. Returns the script's warnings.
fn install(sandbox: &mut Sandbox, scheme: Scheme, create: &str) -> Result<String, postgres::Error> {
    let path = format!(r#"SET search_path = "{}""#, sandbox.schema);
    sandbox.run(&format!("{path}; DROP TABLE IF EXISTS t CASCADE; {create}"));
    let mut function = sandbox.function(scheme, 5).column("t", "id");
    if scheme == Scheme::of::<Instagram>() {
        function = function.clock(CLOCK);
    }
    let warnings = Arc::new(Mutex::new(String::new()));
    let mut config: Config = std::env::var("IDGEN_TEST_POSTGRES").unwrap().parse().unwrap();
    let seen = Arc::clone(&warnings);
    config.notice_callback(move |notice| seen.lock().unwrap().push_str(notice.message()));
    let mut client = config.connect(NoTls).unwrap();
    let script = function.script().unwrap();
    client.batch_execute(&format!("SET client_min_messages = warning; {path}; {script}"))?;
    Ok(warnings.lock().unwrap().clone())
}

#[track_caller]
fn assert_distinct_ids(sandbox: &mut Sandbox) {
    sandbox.run("INSERT INTO t SELECT FROM generate_series(1, 100)");
    assert_eq!(ids(&mut sandbox.client, "SELECT count(DISTINCT id) FROM t"), [100]);
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_column_that_cannot_hold_the_ids_is_refused() {
    let mut sandbox = Sandbox::new("narrow columns");
    sandbox.run(&format!(
        r#"SET search_path = "{}"; CREATE DOMAIN narrow AS integer; CREATE DOMAIN nested AS narrow;
           CREATE DOMAIN small AS bigint CHECK (VALUE < 1000000)"#,
        sandbox.schema
    ));
    let types = ["serial", "smallint", "double precision", "real", "numeric(12)", "numeric(20, 5)"];
    let more = ["varchar(10)", "money", "nested", "small"];
    let plain = types.iter().chain(&more).map(|it| format!("CREATE TABLE t (id {it})"));
    for create in plain.chain(["CREATE TABLE t (id integer) PARTITION BY RANGE (id)".into()]) {
        let error = install(&mut sandbox, Scheme::of::<Instagram>(), &create).expect_err(&create);
        assert_eq!(error.code(), Some(&SqlState::DATATYPE_MISMATCH), "{create}: {error:?}");
        let message = error.as_db_error().unwrap().message();
        assert!(message.starts_with("idgen: column t.id of type "), "{create}: {message}");
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_column_that_holds_the_ids_is_accepted() {
    let mut sandbox = Sandbox::new("wide columns");
    let schema = &sandbox.schema;
    sandbox.run(&format!(r#"CREATE DOMAIN "{schema}".wide AS bigint NOT NULL CHECK (VALUE > 0)"#));
    let types =
        ["bigserial", "numeric", "numeric(19)", "numeric(22, 2)", "text", "char(20)", "wide"];
    let partitioned = "CREATE TABLE t (id numeric) PARTITION BY RANGE (id);
                       CREATE TABLE part PARTITION OF t FOR VALUES FROM (0) TO (MAXVALUE)";
    let plain = types.iter().map(|it| format!("CREATE TABLE t (id {it})"));
    for create in plain.chain([partitioned.into()]) {
        assert_eq!(install(&mut sandbox, Scheme::of::<Instagram>(), &create).unwrap(), "");
        assert_distinct_ids(&mut sandbox);
    }
    let float = "CREATE TABLE t (id double precision)";
    assert_eq!(install(&mut sandbox, Scheme::of::<Js53>(), float).unwrap(), "");
    assert_distinct_ids(&mut sandbox);
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn later_ids_and_narrow_foreign_keys_get_a_warning() {
    let mut sandbox = Sandbox::new("doubtful columns");
    for (create, warning) in [
        (
            "CREATE TABLE t (id numeric(18))",
            "t.id of type numeric(18,0) cannot hold the future ids",
        ),
        (
            "CREATE TABLE t (id bigint PRIMARY KEY); CREATE TABLE child (t integer REFERENCES t)",
            "child.t of type integer cannot hold the current ids",
        ),
    ] {
        let warnings = install(&mut sandbox, Scheme::of::<Instagram>(), create).unwrap();
        assert!(warnings.contains(warning), "{create}: {warnings}");
        assert_distinct_ids(&mut sandbox);
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_names_of_table_and_column_stay_text() {
    let mut sandbox = Sandbox::new("odd columns");
    let table = format!(r#""{}"."$idgen$ 100% 'a'""#, sandbox.schema);
    let column = r"$_idgen$ \ {{mark}} --'";
    let function = sandbox.function(Scheme::of::<Instagram>(), 5).column(&table, column);
    sandbox.run(&format!(r#"CREATE TABLE {table} ("{column}" integer)"#));
    let error = sandbox.client.batch_execute(&function.script().unwrap()).unwrap_err();
    assert_eq!(error.code(), Some(&SqlState::DATATYPE_MISMATCH), "{error:?}");
    sandbox.run(&format!(r#"ALTER TABLE {table} ALTER "{column}" TYPE bigint"#));
    sandbox.install(&function);
    let insert = format!(r#"INSERT INTO {table} DEFAULT VALUES RETURNING "{column}""#);
    assert!(ids(&mut sandbox.client, &insert)[0] > 0);
}
