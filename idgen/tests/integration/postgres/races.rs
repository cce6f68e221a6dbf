//! Pauses sessions at chosen points of a call, and runs released functions beside the present one.

use std::sync::atomic::{AtomicI64, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use idgen::snowflake::Snowflake;
use idgen::{Name, Scheme};
use idgen_testkit::Deadline;
use postgres::error::SqlState;

use super::harness::{REAL_CLOCK, Sandbox, connect, ids, next_id, released_scripts, repeats};

const START: &str = "2024-01-01T00:00:00Z";

/// The first key of the lock that a session holds while it raises the counter.
const LOCK_CLASS: u32 = 1_768_187_758;

/// A condition on `pg_stat_activity`: the session pauses in `pg_sleep`.
const PAUSES: &str = "wait_event = 'PgSleep'";

/// A condition on `pg_stat_activity`: the session queues for a lock with these properties.
fn queues_for(lock: &str) -> String {
    format!("pid IN (SELECT pid FROM pg_locks WHERE NOT granted AND {lock})")
}

/// A call of a function, which runs in a session of its own.
struct Call {
    pid: i64,
    thread: JoinHandle<i64>,
}

impl Call {
    fn start(call: &str) -> Self {
        let mut client = connect();
        let pid = ids(&mut client, "SELECT pg_backend_pid()::bigint")[0];
        let call = call.to_owned();
        Self { pid, thread: thread::spawn(move || next_id(&mut client, &call).unwrap()) }
    }

    /// Waits until the session's row in `pg_stat_activity` meets the condition, or the call has
    /// ended. In the second case, the test's assertions about the id report the fault.
    fn wait_until(&self, condition: &str) {
        let mut observer = connect();
        let query = format!(
            "SELECT count(*) FROM pg_stat_activity WHERE pid = {} AND ({condition})",
            self.pid
        );
        let deadline = Deadline::start();
        while !self.thread.is_finished() && ids(&mut observer, &query) == [0] {
            deadline.check();
            thread::yield_now();
        }
    }

    fn id(self) -> i64 {
        self.thread.join().unwrap()
    }
}

fn tick_and_sequence(scheme: &Scheme, id: i64) -> (u64, u64) {
    let parts = scheme.layout.unpack(u128::from(id.unsigned_abs()));
    (parts.tick, parts.sequence)
}

/// Makes the script's function stop at gate 1 before it draws a number, and at gate 2 before it
/// raises the counter. A session closes a gate by taking the advisory lock `(4242, gate)`.
fn with_gates(script: &str) -> String {
    let mut script = script.to_owned();
    for (gate, place) in [(1, "claimed := pg_catalog.nextval"), (2, "claimed := pg_catalog.setval")]
    {
        assert_eq!(script.matches(place).count(), 1, "{place}");
        let gated = format!(
            "PERFORM pg_advisory_lock_shared(4242, {gate}); PERFORM \
             pg_advisory_unlock_shared(4242, {gate});\n{place}"
        );
        script = script.replace(place, &gated);
    }
    script
}

/// Installs a released script, and renames its function so that the present one can exist beside it
/// on the same sequences. Returns the expression that calls it.
fn install_released(sandbox: &mut Sandbox, script: &str) -> String {
    let schema = sandbox.schema.clone();
    sandbox.run(&format!(
        r#"DROP FUNCTION IF EXISTS "{schema}".released; {script}
           ALTER FUNCTION "{schema}".idgen_snowflake_7 RENAME TO released"#
    ));
    format!(r#""{schema}".released()"#)
}

/// Forces a race in which two sessions could get the same id:
///
/// 1. Session `draws` reads the clock, and is paused just before it calls `nextval` on the counter.
/// 2. The clock moves to the next tick. Session `raises` decides to set the counter to the first
///    value of that tick, and is paused just before it calls `setval`.
/// 3. `draws` continues, and `nextval` returns the very value that `raises` is about to use.
///
/// `draws` must discard that value. To detect the race, it reads a second sequence, `era`, which
/// changes before and after each `setval`.
fn race(sandbox: &mut Sandbox, scheme: &Scheme, draws: &str, raises: &str) {
    // Take all ids of a new tick.
    sandbox.set_clock("at + interval '1 s'");
    let per_tick = 1 << scheme.layout.sequence_bits();
    sandbox.run(&format!("SELECT {draws} FROM generate_series(1, {per_tick})"));

    sandbox.run("SELECT pg_advisory_lock(4242, 1), pg_advisory_lock(4242, 2)");
    let draws = Call::start(draws);
    draws.wait_until(&queues_for("classid = 4242 AND objid = 1"));
    sandbox.set_clock("at + interval '1 ms'");
    let raises = Call::start(raises);
    raises.wait_until(&queues_for("classid = 4242 AND objid = 2"));
    sandbox.run("SELECT pg_advisory_unlock(4242, 1)");
    // The session `draws` has taken a number, and noticed that the era changed. It now pauses until
    // `raises` is done; a released function queues instead. If it did not check the era, it would
    // already have returned that number.
    draws.wait_until(&format!("{PAUSES} OR {}", queues_for(&format!("classid = {LOCK_CLASS}"))));
    sandbox.run("SELECT pg_advisory_unlock(4242, 2)");

    let (tick, sequence) = tick_and_sequence(scheme, raises.id());
    assert_eq!(sequence, 0);
    assert_eq!(tick_and_sequence(scheme, draws.id()), (tick, 1));
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_number_taken_during_a_raising_is_not_used() {
    let scheme = Scheme {
        name: Name::new("narrow"),
        layout: "unused=1:tick=51:node=10:sequence=2".parse().unwrap(),
        ..Scheme::of::<Snowflake>()
    };
    let mut sandbox = Sandbox::new("overlap");
    let clock = sandbox.scripted_clock(START);
    let function = sandbox.function(scheme, 3).clock(clock);
    sandbox.run(&with_gates(&function.script().unwrap()));
    let call = format!("{}()", function.name().unwrap());
    race(&mut sandbox, &scheme, &call, &call);
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_released_function_and_this_one_notice_each_others_raising() {
    let scheme = Scheme::of::<Snowflake>();
    let mut sandbox = Sandbox::new("mixed overlap");
    let clock = sandbox.scripted_clock(START);
    let function = sandbox.function(scheme, 7).clock(&clock);
    let present = format!("{}()", function.name().unwrap());
    for script in released_scripts(&sandbox.schema, &clock) {
        let released = install_released(&mut sandbox, &with_gates(&script));
        sandbox.run(&with_gates(&function.script().unwrap()));
        race(&mut sandbox, &scheme, &released, &present);
        race(&mut sandbox, &scheme, &present, &released);
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn released_and_present_functions_share_the_sequences_under_cancellations() {
    let mut sandbox = Sandbox::new("mixed");
    let function = sandbox.function(Scheme::of::<Snowflake>(), 7);
    let greatest = AtomicI64::new(0);
    let session = |call: &str| {
        let mut client = connect();
        let mut made = Vec::new();
        for round in 0..40 {
            let cut = format!(
                "BEGIN; SET LOCAL statement_timeout = '{}ms';
                 SELECT count({call}) FROM generate_series(1, 1000) a, generate_series(1, 1000) b",
                2 + round % 3
            );
            let cancelled = client.batch_execute(&cut).unwrap_err();
            assert_eq!(cancelled.code(), Some(&SqlState::QUERY_CANCELED), "{cancelled:?}");
            client.batch_execute("ROLLBACK").unwrap();

            // Each id must be greater than all that any session had received before the statement.
            let before = greatest.load(Ordering::SeqCst);
            let batch = ids(&mut client, &format!("SELECT {call} FROM generate_series(1, 300)"));
            assert!(before < batch[0] && batch.is_sorted_by(|a, b| a < b), "{before}, {batch:?}");
            greatest.fetch_max(batch[299], Ordering::SeqCst);
            made.extend(batch);
        }
        made
    };
    let mut made = Vec::new();
    for script in released_scripts(&sandbox.schema, REAL_CLOCK) {
        let calls = [install_released(&mut sandbox, &script), sandbox.install(&function)];
        thread::scope(|scope| {
            let calls = calls.iter().cycle().take(6);
            let sessions: Vec<_> = calls.map(|call| scope.spawn(|| session(call))).collect();
            made.extend(sessions.into_iter().map(|session| session.join().unwrap()));
        });
    }
    assert_eq!(repeats(&made), 0);
}

/// A function for snowflakes with a scripted clock, which has made one id.
struct Used {
    sandbox: Sandbox,
    call: String,
    counter: String,
    tick: u64,
}

impl Used {
    fn new(name: &str) -> Self {
        let scheme = Scheme::of::<Snowflake>();
        let mut sandbox = Sandbox::new(name);
        let clock = sandbox.scripted_clock(START);
        let function = sandbox.function(scheme, 7).clock(clock).max_wait(Duration::ZERO);
        let call = sandbox.install(&function);
        let (tick, _) = tick_and_sequence(&scheme, next_id(&mut sandbox.client, &call).unwrap());
        let counter = format!(r#""{}".idgen_snowflake_7_position"#, sandbox.schema);
        Self { sandbox, call, counter, tick }
    }

    /// Takes the lock for raising, moves the clock on, and starts a call that then has to pause.
    fn pause_a_call_after(&mut self, interval: &str) -> Call {
        let key = format!("'{}'::regclass::oid::integer", self.counter);
        self.sandbox.run(&format!("SELECT pg_advisory_lock({LOCK_CLASS}, {key})"));
        self.sandbox.set_clock(&format!("at + interval '{interval}'"));
        let call = Call::start(&self.call);
        call.wait_until(PAUSES);
        call
    }

    /// Waits for the call's id. Returns how many ticks it lies after the first id, and its sequence.
    fn result_of(&self, call: Call) -> (u64, u64) {
        let (tick, sequence) = tick_and_sequence(&Scheme::of::<Snowflake>(), call.id());
        (tick - self.tick, sequence)
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_call_needs_no_lock_once_the_counter_has_reached_the_tick_in_which_it_began() {
    let mut used = Used::new("floor");
    let call = used.pause_a_call_after("1 ms");
    used.sandbox.set_clock("at + interval '5 ms'");
    used.sandbox.run(&format!("SELECT setval('{}', {})", used.counter, (used.tick + 1) * 4_096));
    assert_eq!(used.result_of(call), (1, 1));
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_paused_call_follows_a_clock_that_steps_back() {
    let mut used = Used::new("floor back");
    let call = used.pause_a_call_after("1 hour");
    used.sandbox.set_clock("at - interval '1 hour'");
    assert_eq!(used.result_of(call), (0, 1));
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn a_call_that_waited_for_a_sequence_does_not_blame_the_clock() {
    let mut used = Used::new("altered");
    let mut altering = connect();
    let alter = format!("BEGIN; ALTER SEQUENCE {} OWNER TO pg_monitor", used.counter);
    altering.batch_execute(&alter).unwrap();
    let call = Call::start(&used.call);
    call.wait_until(&queues_for("locktype = 'relation'"));
    used.sandbox.set_clock("at + interval '2 s'");
    next_id(&mut altering, &used.call).unwrap();
    altering.batch_execute("COMMIT").unwrap();
    assert_eq!(used.result_of(call).0, 2_000);
}
