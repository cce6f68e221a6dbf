//! Runs the function of `idgen::sql` on a real PostgreSQL: `scripts/test postgres`.
//!
//! `IDGEN_TEST_POSTGRES` is the address of the server. `IDGEN_TEST_POSTGRES_IDS` is the number of
//! ids that the sessions make together, by default 240,000.

mod columns;
mod harness;
mod races;
mod replacing;

use std::env;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen::instagram::Instagram;
use idgen::snowflake::Snowflake;
use idgen::sql::Postgres;
use idgen::{Scheme, UnixTime};
use postgres::{Client, error::SqlState};

use harness::{SESSIONS, Sandbox, connect, ids, ids_of_sessions, next_id, published, repeats};

/// Number of steps of the scripted clock.
const STEPS: usize = 600;

fn now() -> UnixTime {
    SystemClock.wall()
}

/// Checks that each id has the scheme's layout, the node id, and a time in this range.
fn assert_decoded<'a>(
    scheme: &Scheme,
    node: u64,
    made: impl IntoIterator<Item = &'a i64>,
    (from, to): (UnixTime, UnixTime),
) {
    let base = scheme.timebase.unwrap();
    let slack = base.ticks_in(Duration::from_millis(10)) + 1;
    let ticks = base.tick_at(from).unwrap()..=base.tick_at(to).unwrap() + slack;
    for &id in made {
        let word = u128::from(u64::try_from(id).unwrap());
        scheme.layout.check(word).unwrap();
        let parts = scheme.layout.unpack(word);
        assert_eq!(parts.node, node, "{id}");
        assert!(ticks.contains(&parts.tick), "{id}: tick {} is not in {ticks:?}", parts.tick);
    }
}

fn twelve_sessions(name: &str, scheme: Scheme, node: u64) {
    let total = env::var("IDGEN_TEST_POSTGRES_IDS").map_or(240_000, |ids| ids.parse().unwrap());
    let mut sandbox = Sandbox::new(name);
    sandbox.run(&format!(r#"CREATE TABLE "{}".made (id bigint PRIMARY KEY)"#, sandbox.schema));
    let function = sandbox.function(scheme, node);
    let function = function.column(format!("{}.made", sandbox.schema), "id");
    let call = sandbox.install(&function);
    let from = now();
    let made = ids_of_sessions(&sandbox.schema, &call, total);
    let to = now();
    let count: usize = made.iter().map(Vec::len).sum();
    let seconds = (to.as_nanos() - from.as_nanos()) / 1_000_000_000;
    println!("{name}: {count} ids over {SESSIONS} sessions in {seconds} s");
    assert!(count >= total / SESSIONS * SESSIONS);
    assert_eq!(repeats(&made), 0);
    assert_decoded(&scheme, node, made.iter().flatten(), (from, to));
    for session in &made {
        assert!(session.windows(2).all(|pair| pair[0] < pair[1]), "not increasing in a session");
    }
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn twelve_sessions_never_share_an_instagram_id() {
    twelve_sessions("instagram", Scheme::of::<Instagram>(), 1_341);
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn twelve_sessions_never_share_a_snowflake() {
    twelve_sessions("snowflake", Scheme::of::<Snowflake>(), 378);
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn one_statement_makes_100_000_rows_in_order() {
    let scheme = Scheme::of::<Instagram>();
    let mut sandbox = Sandbox::new("rows");
    let schema = sandbox.schema.clone();
    sandbox.run(&format!(r#"CREATE TABLE "{schema}".rows (n integer, id bigint PRIMARY KEY)"#));
    let function = sandbox.function(scheme, 7).column(format!("{schema}.rows"), "id");
    sandbox.install(&function);
    let from = now();
    sandbox.run(&format!(r#"INSERT INTO "{schema}".rows (n) SELECT generate_series(1, 100000)"#));
    let rows = ids(&mut sandbox.client, &format!(r#"SELECT id FROM "{schema}".rows ORDER BY n"#));
    assert_eq!(rows.len(), 100_000);
    assert!(rows.windows(2).all(|pair| pair[0] < pair[1]));
    assert_decoded(&scheme, 7, &rows, (from, now()));
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn rare_ids_are_spread() {
    let mut sandbox = Sandbox::new("spread");
    let function = sandbox.function(Scheme::of::<Snowflake>(), 7).spread(true);
    sandbox.install(&function);
    let name = function.name().unwrap();
    let query = format!("SELECT {name}(), pg_sleep(0.002)::text FROM generate_series(1, 100)");
    let made = ids(&mut sandbox.client, &query);
    assert!(made.is_sorted_by(|a, b| a < b));
    assert!((0..64).filter(|&shard| made.iter().any(|id| id % 64 == shard)).count() > 32);
}

/// All sessions generate ids while the clock jumps forwards and back.
#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn no_id_repeats_while_the_clock_steps() {
    let mut sandbox = Sandbox::new("steps");
    let schema = sandbox.schema.clone();
    let clock = sandbox.scripted_clock("2024-01-01T00:00:00Z");
    let function = sandbox.function(Scheme::of::<Snowflake>(), 1).clock(clock);
    let call = sandbox.install(&function.max_wait(Duration::from_millis(3)));
    let done = AtomicBool::new(false);
    let calls = AtomicUsize::new(0);
    let session = || {
        let mut client = connect();
        let mut made = Vec::new();
        while !done.load(Ordering::Relaxed) {
            match next_id(&mut client, &call) {
                Ok(id) => made.push(id),
                // The clock has stepped back so far that the function refuses to wait.
                Err(error) => {
                    assert_eq!(error.code(), Some(&SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE));
                }
            }
            calls.fetch_add(1, Ordering::Relaxed);
        }
        made
    };
    let made: Vec<Vec<i64>> = thread::scope(|scope| {
        let sessions: Vec<_> = (0..SESSIONS).map(|_| scope.spawn(session)).collect();
        for step in 0..STEPS {
            // Wait for some calls before the next step, so that the test does not depend on the
            // machine's speed.
            while calls.load(Ordering::Relaxed) < step * 2 * SESSIONS {
                if sessions.iter().any(|session| session.is_finished()) {
                    done.store(true, Ordering::Relaxed); // `join` reports the failure
                    break;
                }
                thread::yield_now();
            }
            // Every third step moves the clock back: by 7 ms, or by ten seconds once in twelve
            // steps. The other steps move it forwards, so that it advances overall.
            let millis = match step % 12 {
                11 => -10_000,
                0 if step > 0 => 10_100,
                n if n % 3 == 2 => -7,
                n => i64::try_from(n).unwrap() + 3,
            };
            sandbox.set_clock(&format!("at + interval '{millis} ms'"));
        }
        done.store(true, Ordering::Relaxed);
        sessions.into_iter().map(|session| session.join().unwrap()).collect()
    });
    let count: usize = made.iter().map(Vec::len).sum();
    println!("{schema}: {count} ids through {STEPS} steps of the clock");
    assert!(count > 4 * STEPS, "only {count} ids: the sessions hardly ran");
    assert_eq!(repeats(&made), 0);
    assert!(made.iter().all(|session| session.windows(2).all(|pair| pair[0] < pair[1])));
}

/// Ids run ahead of a stopped clock up to the allowed drift. Then the error says what to do.
#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn ids_run_ahead_of_the_clock_as_far_as_the_drift() {
    let scheme = Scheme::of::<Instagram>();
    let mut sandbox = Sandbox::new("drift");
    let clock = sandbox.scripted_clock("2024-01-01T00:00:00Z");
    let call = sandbox.install(&sandbox.function(scheme, 7).clock(clock));
    let tick = scheme.timebase.unwrap().tick_at(UnixTime::from_seconds(1_704_067_200)).unwrap();
    let parts = |id: i64| scheme.layout.unpack(u128::from(id.unsigned_abs()));

    // The clock's tick and the ten ticks of drift have 1,024 ids each, 11,264 in total. The call
    // after those must fail.
    let batch = format!("SELECT {call} FROM generate_series(1, 11264)");
    let made = ids(&mut sandbox.client, &batch);
    let last = parts(*made.last().unwrap());
    assert_eq!((last.tick, last.sequence), (tick + 10, 1_023));
    let error = next_id(&mut sandbox.client, &call).unwrap_err();
    assert_eq!(
        error.as_db_error().unwrap().message(),
        "idgen: instagram ids are 10 ticks ahead of the clock, more than 10"
    );
    // The failed call must not have used up an id: the next tick begins at sequence 0.
    sandbox.set_clock("at + interval '1 ms'");
    let next = parts(next_id(&mut sandbox.client, &call).unwrap());
    assert_eq!((next.tick, next.sequence), (tick + 11, 0));

    sandbox.set_clock("at - interval '1 hour'");
    let error = next_id(&mut sandbox.client, &call).unwrap_err();
    let error = error.as_db_error().unwrap();
    assert_eq!(
        error.message(),
        "idgen: instagram ids are 3600010 ticks ahead of the clock, more than 10"
    );
    assert!(error.hint().unwrap().starts_with("The clock stepped back"));
    sandbox.set_clock("at + interval '2 hours'");
    assert_eq!(parts(next_id(&mut sandbox.client, &call).unwrap()).tick, tick + 3_600_001);
}

/// After 2046 the ids would be negative as BIGINT, so the function raises an error. It also does so
/// if the clock is before the epoch.
#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn ids_that_do_not_fit_a_bigint_are_an_error() {
    let mut sandbox = Sandbox::new("ends");
    let clock = sandbox.scripted_clock("2046-06-27T17:00:49.496Z");
    let call = sandbox.install(&sandbox.function(Scheme::of::<Instagram>(), 8_191).clock(clock));
    let batch = format!("SELECT {call} FROM generate_series(1, 1024)");
    assert_eq!(ids(&mut sandbox.client, &batch).last(), Some(&i64::MAX));
    assert!(next_id(&mut sandbox.client, &call).is_err(), "no drift past the last tick");
    sandbox.set_clock("'2046-06-27T17:00:49.497Z'");
    let error = next_id(&mut sandbox.client, &call).unwrap_err();
    let message = error.as_db_error().unwrap().message();
    assert_eq!(
        message,
        "idgen: tick 1099511627776 is past 1099511627775, the last of instagram that fits a bigint"
    );
    sandbox.set_clock("'2011-08-24T21:07:01Z'");
    let error = next_id(&mut sandbox.client, &call).unwrap_err();
    assert!(error.as_db_error().unwrap().message().contains("before the epoch of instagram"));
}

#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn every_positional_64_bit_scheme_works() {
    let mut sandbox = Sandbox::new("schemes");
    let clock = sandbox.scripted_clock("2024-01-01T00:00:00.016Z");
    let time = UnixTime::from_millis(1_704_067_200_016);
    let mut made = 0;
    for entry in idgen::catalog() {
        let scheme = entry.scheme;
        let positional = scheme.layout.is_positional() && scheme.layout.width() == 64;
        if !positional || scheme.timebase.is_none() {
            assert!(Postgres::new(scheme, 0).script().is_err());
            continue;
        }
        // The scripted clock shows 1 January 2024, a date at which Baidu's scheme still has ticks
        // left. Skip schemes with a later epoch (only version 2 of Sonyflake).
        if scheme.timebase.unwrap().epoch() > time {
            continue;
        }
        let node = if scheme.layout.node_bits() > 0 { 37 } else { 0 };
        let call = sandbox.install(&sandbox.function(scheme, node).clock(clock.clone()));
        let first = next_id(&mut sandbox.client, &call).unwrap();
        let second = next_id(&mut sandbox.client, &call).unwrap();
        let parts = scheme.layout.unpack(u128::from(first.unsigned_abs()));
        assert_eq!((parts.node, parts.sequence), (node, 0), "{}", scheme.name);
        assert_eq!(parts.tick, scheme.timebase.unwrap().tick_at(time).unwrap(), "{}", scheme.name);
        let next = idgen::layout::Parts { sequence: 1, ..parts };
        assert_eq!(u128::from(second.unsigned_abs()), scheme.pack(next).unwrap());
        made += 1;
    }
    assert!(made >= 9, "only {made} schemes");
}

/// The owner of a schema can run the script. Another role needs only the grants that the script
/// names.
#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn ordinary_roles_can_install_and_use_it() {
    let mut sandbox = Sandbox::new("roles");
    let schema = sandbox.schema.clone();
    let owner = "idgen_test_owner";
    let user = "idgen_test_user";
    for role in [owner, user] {
        let create = format!(
            "DO $$ BEGIN CREATE ROLE {role} NOSUPERUSER; \
             EXCEPTION WHEN duplicate_object THEN NULL; END $$"
        );
        sandbox.run(&create);
    }
    sandbox.run(&format!(r#"ALTER SCHEMA "{schema}" OWNER TO {owner}; SET ROLE {owner}"#));
    let function = sandbox.function(Scheme::of::<Snowflake>(), 5);
    let call = sandbox.install(&function);
    sandbox.install(&function); // running it again resets nothing
    next_id(&mut sandbox.client, &call).unwrap();

    let script = function.script().unwrap();
    let grants: Vec<&str> =
        script.split("GRANT ").skip(1).map(|rest| rest.split_once(" TO role").unwrap().0).collect();
    assert_eq!(grants.len(), 2);
    sandbox.run(&format!("SET ROLE {user}"));
    assert!(next_id(&mut sandbox.client, &call).is_err());
    sandbox.run(&format!("SET ROLE {owner}"));
    for grant in grants {
        sandbox.run(&format!("GRANT {grant} TO {user}"));
    }
    sandbox.run(&format!("SET ROLE {user}"));
    next_id(&mut sandbox.client, &call).unwrap();
    sandbox.run(&format!(
        r#"RESET ROLE; DROP SCHEMA "{schema}" CASCADE; CREATE SCHEMA "{schema}";
           DROP ROLE {owner}, {user}"#
    ));
}

/// Sessions that are cancelled at any moment leave no lock, and the function still works.
#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn cancelled_statements_leave_no_lock_and_repeat_nothing() {
    let mut sandbox = Sandbox::new("cancel");
    let call = sandbox.install(&sandbox.function(Scheme::of::<Snowflake>(), 9));
    let cut = format!(
        "BEGIN; SET LOCAL statement_timeout = '3ms';
         SELECT count({call}) FROM generate_series(1, 100000); COMMIT"
    );
    let cancelled_session = || {
        let mut client = connect();
        let mut made = Vec::new();
        for _ in 0..150 {
            let cancelled = client.batch_execute(&cut).unwrap_err();
            assert_eq!(cancelled.code(), Some(&SqlState::QUERY_CANCELED), "{cancelled:?}");
            client.batch_execute("ROLLBACK").unwrap();
            made.push(next_id(&mut client, &call).unwrap());
        }
        (made, client)
    };
    let (made, mut clients): (Vec<_>, Vec<Client>) = thread::scope(|scope| {
        let sessions: Vec<_> = (0..4).map(|_| scope.spawn(cancelled_session)).collect();
        sessions.into_iter().map(|session| session.join().unwrap()).unzip()
    });
    assert_eq!(repeats(&made), 0);
    // Check for leftover locks while all sessions are still open. Closing a session would release
    // its locks and hide the leak.
    assert!(clients.iter_mut().all(|client| !client.is_closed()));
    let held = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND classid = 1768187758";
    assert_eq!(ids(&mut sandbox.client, held), [0]);
}

/// The sequence `era` is odd while a session raises the id counter to a new tick. If that session
/// is cancelled, `era` stays odd, and the counter may or may not have been raised. The test
/// simulates this by making `era` odd. The next call must recover.
#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_next_call_completes_a_cancelled_raising() {
    let mut sandbox = Sandbox::new("mend");
    let scheme = Scheme::of::<Snowflake>();
    let clock = sandbox.scripted_clock("2024-01-01T00:00:00Z");
    let call = sandbox.install(&sandbox.function(scheme, 9).clock(clock));
    let mut before = next_id(&mut sandbox.client, &call).unwrap();
    let era = format!(r#"SELECT nextval('"{}"."idgen_snowflake_9_era"')"#, sandbox.schema);
    for _ in 0..3 {
        assert_eq!(ids(&mut sandbox.client, &era)[0] % 2, 1);
        let id = next_id(&mut sandbox.client, &call).unwrap();
        assert!(id > before);
        before = id;
    }
    // The ids continue in the same tick, without a gap.
    assert_eq!(scheme.layout.unpack(u128::from(before.unsigned_abs())).sequence, 3);
}

/// Shows that these tests can find repeats, by running them on the function that Instagram
/// published. That function repeats its ids after 1,024 calls in the same millisecond.
#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn these_checks_detect_the_repeats_of_the_published_function() {
    let mut sandbox = Sandbox::new("published");
    let clock = sandbox.scripted_clock("2024-01-01T00:00:00Z");
    let schema = sandbox.schema.clone();
    sandbox.run(&published(&schema, &clock));
    sandbox
        .run(&format!(r#"CREATE TABLE "{schema}".made (id bigint DEFAULT "{schema}".next_id())"#));
    let made = ids_of_sessions(&schema, &format!(r#""{schema}".next_id()"#), 12_000);
    assert!(repeats(&made) > 0);
}

/// Runs Instagram's published function under load with the real clock. The number of repeated ids
/// depends on the machine, so this test only prints it.
#[test]
#[ignore = "needs a server: scripts/test postgres"]
fn the_published_function_under_load() {
    let total = env::var("IDGEN_TEST_POSTGRES_IDS").map_or(240_000, |ids| ids.parse().unwrap());
    let mut sandbox = Sandbox::new("load");
    let schema = sandbox.schema.clone();
    sandbox.run(&published(&schema, "clock_timestamp()"));
    sandbox
        .run(&format!(r#"CREATE TABLE "{schema}".made (id bigint DEFAULT "{schema}".next_id())"#));
    let made = ids_of_sessions(&schema, &format!(r#""{schema}".next_id()"#), total);
    let count: usize = made.iter().map(Vec::len).sum();
    println!("the published function: {} repeats in {count} ids", repeats(&made));
    assert!(count >= total / SESSIONS * SESSIONS);
}
