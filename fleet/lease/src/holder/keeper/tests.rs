#![cfg_attr(not(unix), allow(dead_code, unused_imports, reason = "the tests for Unix need them"))]

use std::sync::{Mutex, Weak, mpsc};

use idgen_core::catalog::Settings;
use idgen_core::clock::{Clock, ScriptedClock};
use idgen_core::generator::{Builder, Generator, Shared};
use idgen_snowflake::Snowflake;
use idgen_testkit::Deadline;
#[cfg(unix)]
use idgen_testkit::in_child;

use super::*;
use crate::{FileStore, Idle, SystemDisk};

fn begun(lease: Lease) -> Arc<LeaseState<Shared<Snowflake>>> {
    let make = |_: &_, settings: &_| Builder::<Snowflake>::new().settings(settings).shared();
    LeaseState::begin(lease, Arc::new(make), &AtomicBool::new(false)).unwrap()
}

/// A lease with short windows, so that a test uses many of them. Calls wait long enough for the
/// next window even on a busy machine.
fn lease(folder: &tempfile::TempDir) -> Lease {
    let store =
        FileStore::new(folder.path()).first_node(0).longest_window(Duration::from_millis(40));
    let mut settings = Settings::default();
    settings.max_wait = Some(Duration::from_secs(60));
    Lease::of::<Snowflake>(store).settings(settings)
}

#[test]
fn the_keeper_that_runs_is_the_one_that_is_woken() {
    let folder = tempfile::tempdir().unwrap();
    let threads = Arc::new(Mutex::new(Vec::new()));
    let observed = Arc::clone(&threads);
    // On a busy machine, printing the panic can take so long that an idle lease would rest.
    let state = begun(lease(&folder).when_idle(Idle::Renew).watch(move |event: &Event| {
        if matches!(event, Event::Granted { .. }) {
            observed.lock().unwrap().push(thread::current().id());
            let count = observed.lock().unwrap().len();
            assert_ne!(count, 2, "a watcher that panics");
        }
    }));
    let deadline = Deadline::start();
    while threads.lock().unwrap().len() < 3 {
        deadline.check();
        state.start_keeper().unwrap();
        thread::yield_now();
    }
    let keepers = threads.lock().unwrap()[1..3].to_vec();
    assert_ne!(keepers[0], keepers[1]);
    assert!(!lock(&state.process.here().keeper).as_ref().unwrap().is_finished());
    state.end();
}

fn drawn(state: &Arc<LeaseState<Shared<Snowflake>>>) -> Vec<u128> {
    let ids = crate::Leased::new(Arc::clone(state));
    (0..10).filter_map(|_| ids.generate_word().ok()).collect()
}

/// The parent forks while another of its threads is adding a replacement generator. That thread
/// does not exist in the child, so the child must not wait for it.
#[cfg(unix)]
#[test]
fn a_child_does_not_wait_for_the_link_that_its_parent_was_setting() {
    let folder = tempfile::tempdir().unwrap();
    let state = begun(lease(&folder));
    let (begin, begun) = mpsc::channel();
    let (end, ended) = mpsc::channel::<()>();
    let words = thread::scope(|scope| {
        let setting = Arc::clone(&state);
        scope.spawn(move || {
            let _turn = setting.generators.switch.lock();
            begin.send(()).unwrap();
            ended.recv().unwrap_err();
        });
        begun.recv().unwrap();
        let words = in_child(|| drawn(&state));
        drop(end);
        words
    });
    assert_eq!(words.len(), 10, "the child waits");
    state.end();
}

/// A generator has lost its node id, and is then dropped. The keeper must not replace the node id.
/// The test covers a drop during a call of `keep`, and a drop before the call.
#[test]
fn a_dropped_generator_gets_no_other_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let (state, events) = dropped_at(&folder, |event| matches!(event, Event::Acquired { .. }));
    state.keep(); // dropped during this call
    assert!(state.current_period().node().unwrap().is_abandoned(), "it took another node id");
    state.keep(); // dropped before this call
    let events = events.lock().unwrap();
    assert!(events.len() == 1 && events[0].starts_with("Acquired"), "{events:?}");
}

/// The keeper has taken a new node id, and has to wait before it can get the first window. If the
/// generator is dropped during that wait, the keeper must stop waiting.
#[test]
fn a_wait_ends_when_the_generator_is_dropped() {
    let folder = tempfile::tempdir().unwrap();
    let begin = UnixTime::from_seconds(1_700_000_000);
    let clock = Arc::new(ScriptedClock::at(begin));
    let ended = Arc::new(AtomicBool::new(false));
    let store = FileStore::on(folder.path(), SystemDisk, Arc::clone(&clock));
    let observed = Arc::clone(&ended);
    let lease = Lease::of::<Snowflake>(store.longest_window(Duration::from_secs(3_600)));
    let lease = lease.watch(move |event: &Event| {
        observed.fetch_or(matches!(event, Event::Waiting { .. }), Ordering::Relaxed);
    });
    let own_clock = Arc::clone(&clock);
    let make: Make<Shared<Snowflake, _>> = Arc::new(move |_, settings| {
        Builder::<Snowflake>::on(Arc::clone(&own_clock)).settings(settings).shared()
    });
    let taken = LeasedNode::acquire(&lease, &Generators::new(make), NodeRequest::first(&ended));
    assert!(matches!(taken, Err(LeaseError::Ended)));
    assert!(clock.wall() < UnixTime::from_seconds(1_700_000_060), "it waited on");
}

/// The keeper takes a new node id to replace a lost one. Just after it gets the first window, the
/// generator is dropped. The keeper must give back both the window and the new node id.
#[test]
fn a_window_that_comes_after_the_drop_is_given_back() {
    let folder = tempfile::tempdir().unwrap();
    let (state, events) = dropped_at(&folder, |event| matches!(event, Event::Granted { .. }));
    state.keep();
    let events = events.lock().unwrap();
    assert!(events.last().unwrap().starts_with("Released"), "{events:?}");
    let nodes = state.lease().store.nodes(&state.lease().realm).unwrap();
    assert!(nodes.iter().all(|node| node.holder.is_none()), "{nodes:?}");
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn the_health_names_the_wait_after_a_lost_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let clock = Arc::new(ScriptedClock::at(UnixTime::from_seconds(1_700_000_000)));
    let store = FileStore::on(folder.path(), SystemDisk, Arc::clone(&clock));
    let kept = Arc::new(Mutex::new(Weak::new()));
    let healths = EventLog::default();
    let watched = Arc::clone(&kept);
    let observed = Arc::clone(&healths);
    let lease =
        Lease::of::<Snowflake>(store).node(1).without_keeper().watch(move |event: &Event| {
            let state: Option<Arc<LeaseState<_>>> = watched.lock().unwrap().upgrade();
            if let (Event::Waiting { .. }, Some(state)) = (event, state) {
                observed.lock().unwrap().push(state.health().to_string());
            }
        });
    let own_clock = Arc::clone(&clock);
    let make: Make<Shared<Snowflake, _>> = Arc::new(move |_, settings| {
        Builder::<Snowflake>::on(Arc::clone(&own_clock)).settings(settings).shared()
    });
    let state = LeaseState::begin(lease, make, &AtomicBool::new(false)).unwrap();
    *kept.lock().unwrap() = Arc::downgrade(&state);
    std::fs::remove_dir_all(folder.path()).unwrap();
    clock.wait(Duration::from_millis(1_500));
    state.keep();
    let healths = healths.lock().unwrap();
    assert!(matches!(&healths[..], [health] if health.contains("ids resume then")), "{healths:?}");
    assert!(state.health().is_good());
}

/// Events as text.
type EventLog = Arc<Mutex<Vec<String>>>;

type Ended = fn(&Arc<LeaseState<Shared<Snowflake>>>);

/// The keeper gets a window just after the generator was abandoned. It must not give that window
/// back.
#[test]
fn a_window_that_comes_after_abandoning_is_not_given_back() {
    let folder = tempfile::tempdir().unwrap();
    let granted = |event: &Event| matches!(event, Event::Granted { .. });
    let (state, events) = ended_at(&folder, granted, LeaseState::abandon);
    state.keep();
    assert!(state.current_period().node().unwrap().is_abandoned());
    let events = events.lock().unwrap();
    assert!(events.last().unwrap().starts_with("Granted"), "{events:?}");
    let nodes = state.lease().store.nodes(&state.lease().realm).unwrap();
    assert!(nodes.iter().all(|node| node.holder.is_none()), "{nodes:?}");
}

/// Creates a lease that has lost its node id, and returns it together with a log of its events. The
/// generator is dropped at the first event for which `is_due` returns true.
fn dropped_at(
    folder: &tempfile::TempDir,
    is_due: fn(&Event) -> bool,
) -> (Arc<LeaseState<Shared<Snowflake>>>, EventLog) {
    ended_at(folder, is_due, |state| _ = state.end())
}

/// Like `dropped_at`, but calls `end` instead of dropping the generator.
fn ended_at(
    folder: &tempfile::TempDir,
    is_due: fn(&Event) -> bool,
    end: Ended,
) -> (Arc<LeaseState<Shared<Snowflake>>>, EventLog) {
    let kept = Arc::new(Mutex::new(None::<Weak<LeaseState<Shared<Snowflake>>>>));
    let events = Arc::new(Mutex::new(Vec::new()));
    let dropped = Arc::clone(&kept);
    let observed = Arc::clone(&events);
    let state = begun(lease(folder).without_keeper().watch(move |event: &Event| {
        observed.lock().unwrap().push(format!("{event:?}"));
        let kept = dropped.lock().unwrap().clone().filter(|_| is_due(event));
        if let Some(kept) = kept.as_ref().and_then(Weak::upgrade) {
            end(&kept);
        }
    }));
    state.current_period().node().unwrap().abandon(&state.generators);
    *kept.lock().unwrap() = Some(Arc::downgrade(&state));
    events.lock().unwrap().clear();
    (state, events)
}

/// The process forks while it holds all of the lease's mutexes, so they stay locked in the child.
/// The child must not block on any of them.
#[cfg(unix)]
#[test]
fn a_child_goes_on_and_tells_its_health_whatever_is_locked() {
    let folder = tempfile::tempdir().unwrap();
    let state = begun(lease(&folder).node(7));
    let node = state.current_period().node().unwrap();
    let parent = state.process.here();
    let hold = lock(&node.hold);
    let health = lock(&parent.health);
    let keeper = lock(&parent.keeper);
    let from_child = in_child(|| {
        state.keep();
        let ids = crate::Leased::new(Arc::clone(&state));
        vec![ids.try_generate().is_ok().into(), state.health().is_good().into()]
    });
    assert_eq!(from_child, [0, 0], "the child issues ids of the node id that its parent holds");
    drop((hold, health, keeper));
    state.end();
}
