//! Tests app instances that cannot report their phase, or have not reported it yet.
//!
//! The migration waits for running instances before it changes the phase, but treats a silent
//! instance as gone. So a silent instance must stop writing, or it would write according to an
//! outdated phase.

use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::{Clock, ScriptedClock, SystemClock};
use idgen_migrate::app::Live;
use idgen_migrate::session::{Engine, Session};
use idgen_migrate::{Check, Error, Failpoints, Migration, Options, Phase, Watch};
use idgen_testkit::Deadline;

use crate::course::advance_to;
use crate::every_engine;
use crate::progress_reports::Heard;
use crate::references::{begun, quick_options, shop};
use crate::server::{Database, run};

/// The full name of one of the migration's own tables, such as `instance` or `state`.
pub(crate) fn own(engine: Engine, table: &str) -> String {
    let between = if engine == Engine::Postgres { "." } else { "_" };
    format!("idgen_migrate{between}{table}")
}

async fn join(database: &Database) -> (Arc<ScriptedClock>, Live) {
    let clock = Arc::new(ScriptedClock::at(SystemClock.wall()));
    let of_app = Arc::clone(&clock) as Arc<dyn Clock>;
    let live = Live::join_on(&database.address, "c", "web-1", of_app).await.unwrap();
    (clock, live)
}

/// Refuses all reports of instances, or accepts them again.
async fn refuse_reports(session: &mut Session, refuse: bool) {
    let table = own(session.engine(), "instance");
    let sql = match (session.engine(), refuse) {
        (Engine::Postgres, true) => format!(
            "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION 'no'; END $$; \
             CREATE TRIGGER refused BEFORE UPDATE ON {table} FOR EACH ROW EXECUTE FUNCTION refuse()"
        ),
        (Engine::Postgres, false) => "DROP FUNCTION refuse CASCADE".into(),
        (Engine::MariaDb, true) => format!(
            "CREATE TRIGGER refused BEFORE UPDATE ON {table} FOR EACH ROW SIGNAL SQLSTATE '45000'"
        ),
        (Engine::Sqlite, true) => format!(
            "CREATE TRIGGER refused BEFORE UPDATE ON {table} BEGIN SELECT RAISE(ABORT, 'no'); END"
        ),
        (_, false) => "DROP TRIGGER refused".into(),
    };
    run(session, &sql).await;
}

async fn an_instance_that_cannot_report_stops_writing(engine: Engine) {
    let database = shop(engine).await;
    let mut session = database.session().await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::DualWrite).await;
    let (clock, live) = join(&database).await;
    refuse_reports(&mut session, true).await;
    for _ in 0..4 {
        clock.advance(Duration::from_secs(3));
        assert!(live.refresh().await.is_err(), "the report is refused");
    }
    // The instance has read the phase but could not report. The operator will consider it gone, so
    // it must stop working.
    assert!(live.moment().is_err());
    refuse_reports(&mut session, false).await;
    live.refresh().await.unwrap();
    assert_eq!(live.moment().unwrap().phase(), Phase::DualWrite);
}

async fn time_blocked_by_steps_does_not_count_as_silence(engine: Engine) {
    let database = shop(engine).await;
    let mut session = database.session().await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::DualWrite).await;
    drop(join(&database).await);
    // Simulate steps that blocked all reports for a minute.
    let (instance, state) = (own(engine, "instance"), own(engine, "state"));
    run(
        &mut session,
        &format!("UPDATE {instance} SET phase = 'expanded', seen_millis = seen_millis - 61000"),
    )
    .await;
    let seen = session.number(&format!("SELECT seen_millis FROM {instance}"), &[]).await.unwrap();
    let (began, ended) = (seen + 1_000, seen + 61_000);
    run(&mut session, &format!("UPDATE {state} SET steps_began = {began}, steps_ended = {ended}"))
        .await;
    let error = migration.advance().await.unwrap_err();
    assert!(error.to_string().contains("web-1 at expanded"), "{error}");
    // Move the last report back by a minute. The instance has now been silent for a minute before
    // the steps began, so it counts as gone.
    run(&mut session, &format!("UPDATE {instance} SET seen_millis = seen_millis - 61000")).await;
    advance_to(&mut migration, Phase::Backfilling).await;
}

/// A joining instance reads the phase, and then sends its first report. In between, the migration
/// does not know of the instance, so the phase can change. Here a trigger advances the migration by
/// two phases during the report. The instance must notice, and end up in the later phase.
async fn a_joining_instance_rereads_the_phase_after_its_first_report(engine: Engine) {
    let database = shop(engine).await;
    let mut session = database.session().await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::DualWrite).await;
    let (instance, state) = (own(engine, "instance"), own(engine, "state"));
    let passes = format!("UPDATE {state} SET phase = 'backfilled'");
    let sql = match engine {
        Engine::Postgres => format!(
            "CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {passes}; RETURN NEW; END $$; \
             CREATE TRIGGER passes BEFORE INSERT ON {instance} FOR EACH ROW EXECUTE FUNCTION pass()"
        ),
        Engine::MariaDb => {
            format!("CREATE TRIGGER passes BEFORE INSERT ON {instance} FOR EACH ROW {passes}")
        }
        Engine::Sqlite => {
            format!("CREATE TRIGGER passes BEFORE INSERT ON {instance} BEGIN {passes}; END")
        }
    };
    run(&mut session, &sql).await;
    let (_, live) = join(&database).await;
    assert_eq!(live.moment().unwrap().phase(), Phase::Backfilled);
    let reported = session.row(&format!("SELECT phase FROM {instance}"), &[]).await.unwrap();
    assert_eq!(reported.unwrap().text(0).unwrap(), "backfilled");
}

async fn a_gate_waits_for_instances_and_the_fence_with_a_limit(engine: Engine) {
    let database = shop(engine).await;
    let mut migration = begun(&database).await;
    advance_to(&mut migration, Phase::Expanded).await;
    let plan = migration.plan();
    let fence = plan.target.lanes().unwrap().timebase().time_of(plan.fence.unwrap());
    drop(migration);
    let (_, live) = join(&database).await;
    let clock = Arc::new(ScriptedClock::at(crate::clocks::moved(fence, -1)));
    let heard = Arc::new(Heard::default());
    let watch = Arc::clone(&heard) as Arc<dyn Watch>;
    let gate_patience = Duration::from_secs(600);
    let options = Options {
        gate_patience,
        watch,
        clock: clock.clone(),
        instance_gone: crate::HANGING,
        ..quick_options()
    };
    let mut migration = Migration::open(&database.address, "c", options).await.unwrap();
    let passes = async {
        heard.until("dual-write: apps may write new ids from").await;
        clock.set(fence);
    };
    tokio::join!(migration.advance(), passes).0.unwrap();
    let on = tokio::spawn(async move {
        migration.advance().await.unwrap();
        migration
    });
    let deadline = Deadline::start();
    while !heard.has("backfilling: not yet at dual-write: web-1 at expanded") {
        deadline.check();
        assert!(!on.is_finished());
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    live.refresh().await.unwrap();
    assert_eq!(on.await.unwrap().phase(), Phase::Backfilling);

    let options = Options {
        gate_patience: Duration::from_millis(300),
        instance_gone: crate::HANGING,
        ..quick_options()
    };
    let mut migration = Migration::open(&database.address, "c", options).await.unwrap();
    let error = migration.roll_back().await.unwrap_err();
    assert!(error.to_string().contains("web-1 at dual-write"), "{error}");
}

/// On SQLite, a step that copies tables blocks all writes, including the instances' reports. An
/// instance can still read the phase, and must keep working.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: scripts/test migrate"]
async fn sqlite_an_instance_keeps_working_while_steps_block_its_report() {
    let database = shop(Engine::Sqlite).await;
    run(&mut database.session().await, "PRAGMA journal_mode = WAL").await;
    drop({
        let mut migration = begun(&database).await;
        advance_to(&mut migration, Phase::Backfilled).await;
        migration
    });
    let (clock, live) = join(&database).await;
    let mut writer = database.session().await;
    for under_way in [false, true] {
        if under_way {
            let failpoints = Failpoints::stop_at(1);
            let options = Options { failpoints, ..quick_options() };
            let mut migration = Migration::open(&database.address, "c", options).await.unwrap();
            assert!(matches!(migration.advance().await, Err(Error::Failpoint(_))));
            assert_eq!(migration.under_way(), Some(Phase::Constrained));
        }
        live.refresh().await.unwrap();
        run(&mut writer, "BEGIN IMMEDIATE").await;
        clock.advance(Duration::from_secs(8));
        assert_eq!(live.refresh().await.is_ok(), under_way);
        clock.advance(Duration::from_secs(8));
        // The instance has been unable to report for 16 s. If a migration step is under way, that
        // silence is expected, and the instance keeps working. Otherwise the instance must stop,
        // because the migration might already treat it as gone.
        assert_eq!(live.moment().is_ok(), under_way);
        run(&mut writer, "ROLLBACK").await;
    }
}

/// An app that joins with a mistyped migration name is not listed as an instance of any migration.
async fn a_gate_says_that_no_instance_joined(engine: Engine) {
    let database = shop(engine).await;
    let mut migration = begun(&database).await;
    let mistyped = Live::join(&database.address, "cc", "web-1").await.unwrap();
    assert_eq!(mistyped.refresh().await.unwrap(), Phase::Planned);
    advance_to(&mut migration, Phase::Expanded).await;
    let evidence = advance_to(&mut migration, Phase::DualWrite).await;
    let found_in = |checks: &[Check]| -> String {
        let mut open = checks.iter().filter(|check| check.name == "instances" && check.open);
        open.next().unwrap().found.clone()
    };
    let expected = "no instance of the app ever joined c";
    assert!(found_in(&evidence[0].checks).starts_with(expected), "{evidence:?}");
    let status = migration.status().await.unwrap();
    assert!(found_in(&status.gate).starts_with(expected), "{:?}", status.gate);
    let _live = Live::join(&database.address, "c", "web-1").await.unwrap();
    let status = migration.status().await.unwrap();
    assert_eq!(found_in(&status.gate), "1 instance is at dual-write");
}

every_engine!(
    a_gate_says_that_no_instance_joined,
    an_instance_that_cannot_report_stops_writing,
    time_blocked_by_steps_does_not_count_as_silence,
    a_joining_instance_rereads_the_phase_after_its_first_report,
    a_gate_waits_for_instances_and_the_fence_with_a_limit
);
