//! Tests which columns the script accepts for the function's ids.

use idgen::instagram::Instagram;
use idgen::snowflake::Js53;
use idgen::sql::postgres_uuid_v7;
use idgen::{Name, Scheme};
use postgres::error::SqlState;

use super::harness::{Sandbox, ids, warnings_of};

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
    warnings_of(&format!("{path}; {}", function.script().unwrap()))
}

/// Like `install`, for the function that makes UUIDs.
fn install_uuid_v7(sandbox: &mut Sandbox, create: &str) -> Result<String, postgres::Error> {
    let path = format!(r#"SET search_path = "{}""#, sandbox.schema);
    sandbox.run(&format!("{path}; DROP TABLE IF EXISTS t CASCADE; {create}"));
    let script = postgres_uuid_v7(&sandbox.schema, Some(("t", "id"))).unwrap();
    warnings_of(&format!("{path}; {script}"))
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

    sandbox.run(&format!(r#"ALTER TABLE {table} ALTER "{column}" TYPE text"#));
    sandbox.run(&postgres_uuid_v7(&sandbox.schema, Some((&table, column))).unwrap());
    let insert =
        format!(r#"INSERT INTO {table} DEFAULT VALUES RETURNING length("{column}")::int8"#);
    assert_eq!(ids(&mut sandbox.client, &insert), [36]);
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_error_for_an_identity_column_names_a_statement_that_helps() {
    let mut sandbox = Sandbox::new("identity");
    for kind in ["BY DEFAULT", "ALWAYS"] {
        let create = format!("CREATE TABLE t (id bigint GENERATED {kind} AS IDENTITY)");
        let error = install(&mut sandbox, Scheme::of::<Instagram>(), &create).unwrap_err();
        let (_, advice) = error.as_db_error().unwrap().message().split_once("run: ").unwrap();
        assert_eq!(advice, "ALTER TABLE t ALTER COLUMN id DROP IDENTITY");
        install(&mut sandbox, Scheme::of::<Instagram>(), &format!("{create}; {advice}")).unwrap();
        assert_distinct_ids(&mut sandbox);
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_default_from_other_flags_is_refused() {
    let mut sandbox = Sandbox::new("other flags");
    let path = format!(r#"SET search_path = "{}""#, sandbox.schema);
    sandbox.run(&format!("{path}; CREATE TABLE t (id bigint); INSERT INTO t VALUES (1)"));
    let js53 = Scheme::of::<Js53>();
    let named = |name, scheme| Scheme { name: Name::new(name), ..scheme };
    let refuses = |function: idgen::sql::Postgres| {
        let script = function.column("t", "id").script().unwrap();
        let error = warnings_of(&format!("{path}; {script}")).err();
        error
            .inspect(|it| assert!(format!("{it:?}").contains("could repeat them"), "{it:?}"))
            .is_some()
    };

    // Neither a name nor a node id changes the layout.
    assert!(!refuses(sandbox.function(js53, 5)));
    assert!(!refuses(sandbox.function(named("js53-0000aaaa", js53), 6)));

    let base = js53.timebase.unwrap();
    let timed = |epoch, tick| Scheme { timebase: Some(idgen::Timebase::new(epoch, tick)), ..js53 };
    for other in [
        timed(base.time_of(1), base.tick()),
        timed(base.epoch(), base.tick() * 2),
        Scheme { layout: "41:10:12".parse().unwrap(), ..js53 },
    ] {
        assert!(refuses(sandbox.function(named("custom-0000bbbb", other), 6)));
        assert!(!refuses(sandbox.function(js53, 6)));
    }
    assert!(!refuses(sandbox.function(Scheme::of::<Instagram>(), 6).successor_of(js53)));
    assert!(refuses(
        sandbox.function(Scheme::of::<idgen::snowflake::Snowflake>(), 6).successor_of(js53)
    ));

    // Only the name of this function says anything, and a call would fail.
    sandbox.run(
        "CREATE FUNCTION idgen_js53_0000cccc_6() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN END';
        ALTER TABLE t ALTER id SET DEFAULT idgen_js53_0000cccc_6()",
    );
    assert!(refuses(sandbox.function(js53, 6)));
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn an_epoch_in_the_future_gets_a_warning() {
    let mut sandbox = Sandbox::new("future epoch");
    let base = Scheme::of::<Instagram>().timebase.unwrap();
    let timebase = Some(idgen::Timebase::new(base.time_of(1 << 42), base.tick()));
    let scheme = Scheme { timebase, ..Scheme::of::<Instagram>() };

    let warnings = install(&mut sandbox, scheme, "CREATE TABLE t (id bigint)").unwrap();
    assert!(warnings.contains("every call fails until 21"), "{warnings}");
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_function_for_uuids_needs_a_column_that_holds_them() {
    let mut sandbox = Sandbox::new("uuid columns");
    let schema = &sandbox.schema;
    sandbox.run(&format!(
        r#"CREATE DOMAIN "{schema}".v4 AS uuid CHECK (substr(VALUE::text, 15, 1) = '4');
           CREATE DOMAIN "{schema}".v7 AS uuid CHECK (substr(VALUE::text, 15, 1) = '7')"#
    ));
    for narrow in ["varchar(32)", "char(35)", "bigint", "bytea", "v4"] {
        let create = format!("CREATE TABLE t (id {narrow})");
        let error = install_uuid_v7(&mut sandbox, &create).expect_err(&create);
        assert_eq!(error.code(), Some(&SqlState::DATATYPE_MISMATCH), "{create}: {error:?}");
    }
    for wide in ["uuid", "text", "varchar(36)", "char(40)", "v7"] {
        let create = format!("CREATE TABLE t (id {wide})");
        assert_eq!(install_uuid_v7(&mut sandbox, &create).unwrap(), "");
        assert_distinct_ids(&mut sandbox);
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_role_that_cannot_read_the_sources_of_functions_sets_a_default() {
    let mut sandbox = Sandbox::new("hidden sources");
    let schema = sandbox.schema.clone();
    let script = postgres_uuid_v7(&schema, Some(("t", "id"))).unwrap();

    // The transaction keeps the REVOKE from affecting other tests.
    sandbox.run(&format!(
        r#"BEGIN; REVOKE SELECT ON pg_proc, pg_depend FROM PUBLIC;
           GRANT ALL ON SCHEMA "{schema}" TO pg_monitor; SET ROLE pg_monitor;
           SET search_path = "{schema}"; CREATE TABLE t (id uuid); {script}"#
    ));
    assert_distinct_ids(&mut sandbox);
    sandbox.run("ROLLBACK");
}
