//! Tests what the script does if the function exists already.

use std::time::Duration;

use idgen::snowflake::Snowflake;
use idgen::sql::Postgres;
use idgen::{Scheme, Timebase, UnixTime};
use postgres::error::SqlState;

use super::harness::{Sandbox, ids, next_id, released_script, released_scripts, warnings_of};

/// The epoch of snowflakes, in seconds.
const EPOCH: i64 = 1_577_836_800;

/// A scheme that has the name of snowflakes, and so replaces their function.
fn variant(layout: &str, epoch_seconds: i64, tick_millis: u64) -> Scheme {
    let epoch = UnixTime::from_seconds(epoch_seconds);
    Scheme {
        layout: layout.parse().unwrap(),
        timebase: Some(Timebase::new(epoch, Duration::from_millis(tick_millis))),
        ..Scheme::of::<Snowflake>()
    }
}

/// A function that is in use, with a scripted clock.
struct Installed {
    sandbox: Sandbox,
    clock: String,
    node: u64,
    last_id: i64,
}

impl Installed {
    fn new(name: &str, scheme: Scheme, node: u64) -> Self {
        let mut sandbox = Sandbox::new(name);
        let clock = sandbox.scripted_clock("2024-01-01T00:00:00Z");
        let mut installed = Self { sandbox, clock, node, last_id: 0 };
        assert_eq!(installed.replace(scheme).unwrap(), "");
        installed.assert_ids_rise();
        installed
    }

    fn function(&self, scheme: Scheme) -> Postgres {
        self.sandbox.function(scheme, self.node).clock(&self.clock)
    }

    fn call(&self) -> String {
        format!("{}()", self.function(Scheme::of::<Snowflake>()).name().unwrap())
    }

    /// Runs the script for this scheme, and returns its warnings.
    fn replace(&self, scheme: Scheme) -> Result<String, postgres::Error> {
        warnings_of(&self.function(scheme).script().unwrap())
    }

    #[track_caller]
    fn assert_refused(&mut self, scheme: Scheme, reason: &str) {
        let error = self.replace(scheme).unwrap_err();
        assert_eq!(error.code(), Some(&SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE), "{error:?}");
        let error = error.as_db_error().unwrap();
        assert!(error.message().contains(reason), "{error}");
        assert!(error.hint().unwrap().contains("idgen plan --successor-of"), "{error}");
        self.assert_ids_rise();
    }

    #[track_caller]
    fn assert_ids_rise(&mut self) {
        let call = self.call();
        let id = next_id(&mut self.sandbox.client, &call).unwrap();
        assert!(id > self.last_id, "{id} after {}", self.last_id);
        self.last_id = id;
    }

    fn counter(&mut self) -> i64 {
        let counter =
            format!(r#""{}".idgen_snowflake_{}_position"#, self.sandbox.schema, self.node);
        ids(&mut self.sandbox.client, &format!("SELECT last_value FROM {counter}"))[0]
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_script_runs_over_that_of_each_release_and_back() {
    let scheme = Scheme::of::<Snowflake>();
    let mut installed = Installed::new("upgrade", scheme, 7);
    for released in released_scripts(&installed.sandbox.schema, &installed.clock) {
        installed.sandbox.run(&released);
        installed.assert_ids_rise();
        let counter = installed.counter();
        assert_eq!(installed.replace(scheme).unwrap(), "");
        assert_eq!(installed.counter(), counter);
        installed.assert_ids_rise();
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn an_unchanged_layout_is_accepted_even_if_its_calls_must_wait() {
    let scheme = Scheme::of::<Snowflake>();
    let mut installed = Installed::new("same layout", scheme, 7);
    let patient = installed.function(scheme).max_drift(Duration::from_secs(120));
    installed.sandbox.install(&patient);
    installed.sandbox.set_clock("at - interval '1 minute'");
    installed.assert_ids_rise();
    assert_eq!(installed.replace(scheme).unwrap(), "");
    installed.sandbox.set_clock("at + interval '1 minute'");
    installed.assert_ids_rise();
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_function_whose_calls_would_fail_is_refused() {
    let mut installed = Installed::new("would fail", Scheme::of::<Snowflake>(), 7);
    for scheme in [
        variant("41:12:10", EPOCH, 1),
        variant("41:10:12", EPOCH + 86_400, 1),
        variant("41:10:12", EPOCH, 10),
        variant("41:10:12", EPOCH * 2, 1),
        variant("41:10:12", -EPOCH, 1),
    ] {
        installed.assert_refused(scheme, "its calls would fail");
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_function_whose_next_id_is_not_greater_is_refused() {
    // With node 0, both layouts begin each tick with the same id.
    let mut installed = Installed::new("not greater", variant("41:12:10", EPOCH, 1), 0);
    installed.assert_refused(variant("41:10:12", EPOCH, 1), "is not greater");
    installed.sandbox.set_clock("at + interval '1 day'");
    installed.assert_refused(variant("41:10:12", EPOCH, 1), "is not greater");
    installed.assert_refused(variant("unused=3:tick=41:node=10:sequence=10", EPOCH, 1), "greater");
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_function_with_greater_ids_gets_a_warning() {
    let mut installed = Installed::new("greater", Scheme::of::<Snowflake>(), 7);
    let counter = installed.counter();
    let warnings = installed.replace(variant("41:10:12", EPOCH - 86_400, 1)).unwrap();
    assert!(warnings.contains("the old ids now decode wrongly"), "{warnings}");
    assert_eq!(installed.counter(), counter + 1, "only the old function moves the counter");
    installed.assert_ids_rise();
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_function_that_fails_can_always_be_replaced() {
    let first = variant("41:10:12", EPOCH - 86_400, 1);
    let mut installed = Installed::new("failing", first, 7);
    // The first release's script replaces the function without a check.
    let released = released_script("d2ba41d.sql", &installed.sandbox.schema, &installed.clock);
    installed.sandbox.run(&released);
    let call = installed.call();
    next_id(&mut installed.sandbox.client, &call).unwrap_err();

    let warnings = installed.replace(variant("41:12:10", EPOCH, 1)).unwrap();
    assert!(warnings.contains("its calls would fail"), "{warnings}");
    let warnings = installed.replace(first).unwrap();
    assert!(warnings.contains("could not be compared"), "{warnings}");
    installed.assert_ids_rise();
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_function_that_has_made_no_id_can_be_replaced() {
    let mut sandbox = Sandbox::new("unused");
    let call = sandbox.install(&sandbox.function(Scheme::of::<Snowflake>(), 7));
    let changed = sandbox.function(variant("41:12:10", EPOCH, 1), 7);
    assert_eq!(warnings_of(&changed.script().unwrap()).unwrap(), "");
    next_id(&mut sandbox.client, &call).unwrap();
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_counter_of_a_dropped_function_gets_a_warning() {
    let mut installed = Installed::new("dropped", Scheme::of::<Snowflake>(), 7);
    installed.sandbox.run(&format!("DROP FUNCTION {}", installed.call()));
    let warnings = installed.replace(variant("41:12:10", EPOCH, 1)).unwrap();
    assert!(warnings.contains("does not suit the existing counter"), "{warnings}");
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_function_of_another_role_is_not_called() {
    let mut installed = Installed::new("foreign", Scheme::of::<Snowflake>(), 7);
    // Every server has this role, and it is no superuser.
    installed.sandbox.run(&format!("ALTER FUNCTION {} OWNER TO pg_monitor", installed.call()));
    installed.assert_refused(variant("41:12:10", EPOCH, 1), "its calls would fail");
    let counter = installed.counter();
    let error = installed.replace(variant("41:10:12", EPOCH - 86_400, 1)).unwrap_err();
    assert!(error.as_db_error().unwrap().message().contains("could not be compared"), "{error:?}");
    assert_eq!(installed.counter(), counter);
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn an_ordinary_owner_is_checked_if_it_may_use_the_sequences() {
    let mut installed = Installed::new("own", variant("41:12:10", EPOCH, 1), 0);
    let schema = format!(r#""{}""#, installed.sandbox.schema);
    installed.sandbox.run(&format!(
        "ALTER SCHEMA {schema} OWNER TO pg_monitor; ALTER FUNCTION {} OWNER TO pg_monitor;
         GRANT ALL ON ALL TABLES IN SCHEMA {schema} TO pg_monitor;
         GRANT ALL ON ALL SEQUENCES IN SCHEMA {schema} TO pg_monitor",
        installed.call()
    ));
    let script = installed.function(variant("41:10:12", EPOCH, 1)).script().unwrap();
    let script = format!("SET ROLE pg_monitor; {script}");
    let error = warnings_of(&script).unwrap_err();
    assert!(error.as_db_error().unwrap().message().contains("is not greater"), "{error:?}");

    installed
        .sandbox
        .run(&format!("REVOKE ALL ON ALL SEQUENCES IN SCHEMA {schema} FROM pg_monitor"));
    let error = warnings_of(&script).unwrap_err();
    assert!(
        error.as_db_error().unwrap().message().contains("cannot read the counter"),
        "{error:?}"
    );
}
