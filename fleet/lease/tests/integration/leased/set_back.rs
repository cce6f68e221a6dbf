//! Tests processes that start after the clock was set back to before the folder was created.

use idgen_lease::{Ask, Wanted};

use super::*;

/// The generator of a process with a disciplined clock of its own.
type OnOwnClock = Shared<Snowflake, ClockTicks<Arc<Disciplined<Arc<ScriptedClock>>>>>;

const HOUR: Duration = Duration::from_secs(3_600);

fn store(folder: &Path, clock: &Arc<ScriptedClock>) -> FileStore {
    FileStore::on(folder, SystemDisk, Arc::clone(clock)).longest_window(LONGEST)
}

/// Starts a simulated process. `clock` plays the system clock, and the process wraps it in its own
/// [`Disciplined`] clock, which keeps running forward if `clock` is set far back.
fn process(
    folder: &Path,
    clock: &Arc<ScriptedClock>,
    node: Option<u64>,
) -> Result<Leased<OnOwnClock>, LeaseError> {
    let own = Arc::new(Disciplined::new(Arc::clone(clock)));
    process_by(store(folder, clock), &own, node)
}

fn process_by(
    store: FileStore,
    clock: &Arc<Disciplined<Arc<ScriptedClock>>>,
    node: Option<u64>,
) -> Result<Leased<OnOwnClock>, LeaseError> {
    let lease = Lease::of::<Snowflake>(store).without_keeper();
    let lease = node.into_iter().fold(lease, Lease::node);
    let clock = Arc::clone(clock);
    lease.start(move |settings| {
        Builder::<Snowflake>::on(Arc::clone(&clock)).settings(settings).shared()
    })
}

fn set_back(clock: &ScriptedClock, by: Duration) {
    let by = i128::try_from(by.as_nanos()).unwrap();
    clock.set(UnixTime::from_nanos(clock.wall().as_nanos() - by));
}

/// A process restarts a hundred times, each time with the clock set back by an hour, and accepts
/// any node id. In two rounds out of three it crashes, and in the third it releases its node id.
#[test]
fn a_hundred_restarts_an_hour_before_the_folder_was_made_repeat_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    let mut seen = HashSet::new();
    process(folder.path(), &clock, None).unwrap().abandon();
    for round in 0..100 {
        set_back(&clock, HOUR);
        let began = clock.monotonic();
        let ids = process(folder.path(), &clock, None).unwrap_or_else(|error| panic!("{error}"));
        assert!(clock.monotonic() - began <= LONGEST, "it waits for longer than a window");
        assert_eq!(ids.held().unwrap().0.first(), 0, "it goes on with the one that was there");
        for id in ids.generate_batch(100).unwrap() {
            assert!(seen.insert(id), "{id} came twice, in round {round}");
        }
        if round % 3 > 0 {
            ids.abandon();
        }
        clock.advance(HOUR);
    }
}

/// Eight processes start after the clock was set back, but only three node ids have records. The
/// five processes that get unused node ids must learn from those records how far the clock had got.
#[test]
fn eight_processes_start_with_a_clock_set_back_before_the_folder_was_made() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    let crashed: Vec<_> = (0..3).map(|_| process(folder.path(), &clock, None).unwrap()).collect();
    crashed.into_iter().for_each(Leased::abandon);
    set_back(&clock, HOUR);
    let eight: Vec<_> = (0..8)
        .map(|_| process(folder.path(), &clock, None).unwrap_or_else(|error| panic!("{error}")))
        .collect();
    let nodes: HashSet<_> = eight.iter().map(|ids| ids.held().unwrap().0.first()).collect();
    assert_eq!(nodes, (0..8).collect());
    let ids = eight.iter().flat_map(|ids| {
        ids.keep(); // the others have waited since
        ids.generate_batch(100).unwrap()
    });
    assert_eq!(ids.collect::<HashSet<_>>().len(), 800);
    // A process can also start if it asks for a specific node id that has no record.
    let specific = process(folder.path(), &clock, Some(100)).unwrap();
    assert_eq!(specific.generate().unwrap().node(), 100);
}

/// A process loses its node id after the clock was set back. Like a forked child, it takes another
/// node id and creates a new clock, which starts at the earlier wall time. Its ids must still
/// continue from the time of its last id.
///
/// The test first makes the folder a day old. Otherwise the folder's creation time alone would keep
/// the new ids ahead of the clock, and the test would prove nothing.
#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn a_process_with_a_new_clock_and_node_id_continues_where_it_was() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    process(folder.path(), &clock, None).unwrap().abandon();
    clock.advance(24 * HOUR);
    let source = Arc::clone(&clock);
    let lease = Lease::of::<Snowflake>(store(folder.path(), &clock)).without_keeper();
    let ids = lease
        .start(move |settings| {
            let own = Arc::new(Disciplined::new(Arc::clone(&source)));
            Builder::<Snowflake>::on(own).settings(settings).shared()
        })
        .unwrap();
    let held = ids.held().unwrap().0.first();
    let last = ids.generate().unwrap();
    set_back(&clock, HOUR);
    std::fs::remove_file(folder.path().join(format!("snowflake/node-{held}.lock"))).unwrap();
    let other = process(folder.path(), &clock, Some(held)).unwrap();
    // Let time pass until the lease notices that `other` has taken its node id.
    for _ in 0..1_000 {
        clock.advance(LONGEST);
        ids.keep();
        if ids.held().is_none_or(|(block, _)| block.first() != held) {
            break;
        }
    }
    assert!(ids.health().is_good(), "{:?}", ids.health());
    let next = ids.generate().unwrap();
    assert!(next.node() != other.held().unwrap().0.first(), "{next}");
    assert!(next.tick() >= last.tick() && next.tick() > tick(&clock), "{next} after {last}");
}

/// The clock is set back to before the folder was created, but no window was ever granted there.
/// The creation time alone is no reason to move the process's clock forward, so the process must
/// fail to start.
#[test]
fn without_a_record_no_clock_is_moved() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    let realm = Realm::of(Scheme::of::<Snowflake>());
    drop(store(folder.path(), &clock).acquire(&realm, Wanted::Any { bits: 0 }, &|_| ()));
    set_back(&clock, HOUR);
    let error = process(folder.path(), &clock, None).unwrap_err().to_string();
    assert!(error.contains("ids of a new store begin"), "{error}");
}

/// These processes use the system clock directly, so the lease cannot move their clock forward.
/// After the clock is set back, a new process therefore has to wait. The wait is shortest for an
/// unused node id, so the process must pick one.
#[test]
fn a_start_that_has_to_wait_takes_a_new_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    started(folder.path(), &clock, None).unwrap().abandon();
    set_back(&clock, Duration::from_secs(8));
    let began = clock.monotonic();
    let ids = started(folder.path(), &clock, None).unwrap();
    assert_eq!(ids.held().unwrap().0.first(), 1);
    assert!(clock.monotonic() - began < Duration::from_secs(10));
}

/// The record of node id 0 is a day ahead. A new process must take another node id, and must not
/// move its clock forward by that day.
#[test]
fn a_record_too_far_ahead_is_skipped() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    process(folder.path(), &clock, Some(0)).unwrap().abandon();
    let realm = Realm::of(Scheme::of::<Snowflake>());
    let wanted = Wanted::This(realm.block(0, 0).unwrap());
    let far = Ask { from: tick(&clock) + 23 * 3_600_000, length: 7_200_000 };
    store(folder.path(), &clock).acquire(&realm, wanted, &|_| ()).unwrap().grant(far).unwrap();
    set_back(&clock, HOUR);
    let ids = process(folder.path(), &clock, None).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(ids.held().unwrap().0.first(), 1);
    assert!(ids.generate().unwrap().tick() < tick(&clock) + 2 * 3_600_000);
}

/// The record of the requested node id is two days ahead, so the lease fails to start. It must not
/// move the clock forward, because other leases of the process use the same clock.
#[test]
fn a_record_too_far_ahead_moves_no_clock() {
    let folder = tempfile::tempdir().unwrap();
    let other = tempfile::tempdir().unwrap();
    let clock = clock();
    clock.advance(48 * HOUR);
    process(folder.path(), &clock, Some(7)).unwrap().abandon();
    set_back(&clock, 48 * HOUR);
    let own = Arc::new(Disciplined::new(Arc::clone(&clock)));
    let start = |folder: &Path| process_by(store(folder, &clock), &own, Some(7));
    let error = start(folder.path()).unwrap_err().to_string();
    assert!(error.contains("ticks ahead of the clock") && error.contains("date -u"), "{error}");
    assert_eq!(own.wall(), clock.wall(), "the clock was moved");
    start(other.path()).unwrap().generate().unwrap();
}

/// The folder was created, and its first ids were issued, while the clock was three years ahead.
/// Then the clock was corrected. The store cannot tell this case from a clock that is wrong now.
#[test]
fn the_error_names_the_remedy_after_a_first_start_with_a_clock_ahead() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    clock.advance(3 * 365 * 24 * HOUR);
    process(folder.path(), &clock, None).unwrap().generate().unwrap();
    set_back(&clock, 3 * 365 * 24 * HOUR);
    let error = process(folder.path(), &clock, None).unwrap_err().to_string();
    let state = idgen_lease::shell::quoted(folder.path().to_str().unwrap());
    let command = format!("`idgen node release 1 snowflake --state {state} ");
    assert!(error.contains(&command) && error.contains("created at 2026-11-13"), "{error}");
    let realm = Realm::of(Scheme::of::<Snowflake>());
    store(folder.path(), &clock).forget(&realm, realm.block(1, 0).unwrap()).unwrap();
    let ids = process(folder.path(), &clock, None).unwrap();
    assert!(ids.generate().unwrap().tick() <= tick(&clock) + 10); // the drift
}
