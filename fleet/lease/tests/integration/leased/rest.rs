//! Tests of resting leases, which stop renewing their windows while no ids are made.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use idgen_core::catalog::Settings;
use idgen_core::clock::{Clock, Disciplined, ScriptedClock, SystemClock, Timeless};
use idgen_core::generator::{Builder, ErasedGenerator, Generator};
use idgen_core::{Stall, UnixTime};
use idgen_lease::{FileStore, Idle, Lease, Leased, SystemDisk};
use idgen_snowflake::Snowflake;
use idgen_testkit::{Deadline, eventually};

use super::flaky::Flaky;
use super::{Clocked, LONGEST, Number, clock, tick};

pub(super) const HOUR: Duration = Duration::from_secs(3_600);

pub(super) struct Scripted {
    pub(super) ids: Leased<Clocked>,
    pub(super) clock: Arc<ScriptedClock>,
    pub(super) disk: Flaky,
    pub(super) folder: tempfile::TempDir,
}

impl Scripted {
    pub(super) fn new(set: impl FnOnce(Lease) -> Lease) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let clock = clock();
        let disk = Flaky::default();
        let store = FileStore::on(folder.path(), disk.clone(), Arc::clone(&clock));
        let lease = Lease::of::<Snowflake>(store.longest_window(LONGEST));
        let own_clock = Arc::clone(&clock);
        let ids = set(lease.settings(waiting(HOUR))).start(move |settings| {
            Builder::<Snowflake>::on(Arc::clone(&own_clock)).settings(settings).shared()
        });
        Self { ids: ids.unwrap(), clock, disk, folder }
    }

    /// Creates a lease without a keeper thread, makes one id, and lets time pass until the lease
    /// rests.
    fn resting() -> Self {
        let lease = Self::new(|lease| lease.without_keeper().when_idle(Idle::Rest));
        lease.ids.generate().unwrap();
        lease.idle(6);
        assert!(lease.ids.is_resting());
        lease
    }

    /// Creates a lease with the default settings (a keeper thread and `Idle::Auto`). Lets time pass
    /// until the lease rests, and then for another hour.
    pub(super) fn resting_by_default() -> Self {
        let lease = Self::new(|lease| lease);
        let deadline = Deadline::start();
        while !lease.ids.is_resting() {
            deadline.check();
            lease.clock.advance(Duration::from_secs(1));
            SystemClock.wait(Duration::from_millis(1));
        }
        lease.clock.advance(HOUR);
        lease
    }

    /// Creates a lease whose window has ended, while its keeper thread waits for a disk that hangs.
    pub(super) fn hanging(max_wait: Duration) -> Self {
        let lease = Self::new(|lease| lease.settings(waiting(max_wait)));
        lease.disk.hangs.set(true);
        lease.clock.advance(Duration::from_millis(600));
        lease.disk.hangs.wait_until_blocking();
        lease.clock.advance(LONGEST);
        lease
    }

    /// Advances the clock one second at a time. After each second, calls `keep`, as the keeper
    /// thread would do to renew the lease.
    fn idle(&self, seconds: u32) {
        for _ in 0..seconds {
            self.clock.advance(Duration::from_secs(1));
            self.ids.keep();
        }
    }
}

pub(super) fn waiting(max_wait: Duration) -> Settings {
    let mut settings = Settings::default();
    settings.max_wait = Some(max_wait);
    settings
}

fn wait_for_rest(ids: &Leased<impl ErasedGenerator>) {
    eventually(|| ids.is_resting());
}

#[test]
fn a_resting_lease_writes_nothing_and_the_next_id_takes_one_grant() {
    let lease @ Scripted { ids, clock, disk, .. } = &Scripted::resting();
    let held = ids.held();
    let written = disk.writes.load(Ordering::Relaxed);
    lease.idle(100);
    assert_eq!(disk.writes.load(Ordering::Relaxed), written);
    assert!(ids.health().is_good() && ids.held() == held);
    assert!(matches!(ids.try_generate(), Err(Stall::WindowEnded { .. })));
    ids.keep();
    assert_eq!(ids.try_generate().unwrap().tick(), tick(clock));
    assert_eq!(disk.writes.load(Ordering::Relaxed), written + 1);
    lease.idle(6);
    assert!(ids.is_resting());
}

#[test]
fn a_lease_in_use_does_not_rest() {
    let lease = Scripted::new(|lease| lease.without_keeper().when_idle(Idle::Rest));
    for _ in 0..5 {
        lease.idle(4);
        lease.ids.try_generate().unwrap();
    }
}

#[test]
fn programs_that_cannot_wait_keep_their_window() {
    let settings: [fn(Lease) -> Lease; 3] = [
        |lease| lease.when_idle(Idle::Renew),
        |lease| lease.settings(waiting(Duration::from_millis(999))),
        Lease::without_keeper,
    ];
    for set in settings {
        let lease = Scripted::new(set);
        lease.idle(8);
        assert!(!lease.ids.is_resting() && lease.ids.window_end() > tick(&lease.clock));
    }
}

#[test]
fn try_calls_get_ids_after_a_rest_and_prevent_further_rests() {
    let lease @ Scripted { ids, clock, .. } = &Scripted::resting_by_default();
    std::thread::scope(|scope| {
        scope.spawn(|| assert_eq!(ids.try_generate().unwrap().tick(), tick(clock)));
        scope.spawn(|| assert_eq!(ids.try_fill_words(&mut [0; 3]), Ok(3)));
    });
    lease.idle(8);
    assert!(!ids.is_resting());
}

#[test]
fn with_rest_try_calls_do_not_wait_for_a_store_that_hangs() {
    let Scripted { ids, clock, disk, .. } = &Scripted::new(|lease| lease.when_idle(Idle::Rest));
    let deadline = Deadline::start();
    while !ids.is_resting() {
        deadline.check();
        clock.advance(Duration::from_secs(1));
        SystemClock.wait(Duration::from_millis(1));
    }
    disk.hangs.set(true);
    clock.advance(HOUR);
    assert!(matches!(ids.try_generate(), Err(Stall::WindowEnded { .. })));
    assert!(matches!(ids.try_generate_word(), Err(Stall::WindowEnded { .. })));
    disk.hangs.set(false);
}

#[test]
fn a_started_lease_can_be_kept_from_resting() {
    let lease = Scripted::resting();
    lease.ids.never_rest();
    lease.idle(8);
    lease.ids.try_generate().unwrap();
}

#[test]
fn try_generate_waits_through_a_failed_grant_after_a_rest() {
    let Scripted { ids, disk, .. } = &Scripted::resting_by_default();
    disk.unsynced.store(true, Ordering::Relaxed);
    std::thread::scope(|scope| {
        scope.spawn(|| ids.try_generate().unwrap());
        let deadline = Deadline::start();
        while ids.health().is_good() {
            deadline.check();
            std::thread::yield_now();
        }
        disk.unsynced.store(false, Ordering::Relaxed);
    });
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn a_resting_lease_notices_that_its_folder_was_removed() {
    let lease = Scripted::resting();
    std::fs::remove_dir_all(lease.folder.path()).unwrap();
    lease.idle(1);
    assert!(lease.folder.path().exists() && lease.ids.try_generate().is_ok());
}

#[test]
fn a_lease_in_trouble_does_not_rest() {
    let lease @ Scripted { ids, disk, .. } = &Scripted::resting();
    disk.unsynced.store(true, Ordering::Relaxed);
    ids.try_generate().unwrap_err();
    lease.idle(8);
    assert!(!ids.health().is_good() && !ids.is_resting());
    disk.unsynced.store(false, Ordering::Relaxed);
    lease.idle(8);
    assert!(ids.health().is_good() && ids.is_resting());
}

/// Wall time is set back by a year, and the store sees the new time. The generator reads a
/// `Disciplined` clock, which ignores the jump. So the generator's clock ends up a year ahead of
/// the store's, and the store must still grant it a window.
#[test]
fn ids_continue_after_days_of_rest_with_wall_time_set_back() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    let store = FileStore::on(folder.path(), SystemDisk, Arc::clone(&clock));
    let own = Arc::new(Disciplined::new(Arc::clone(&clock)));
    let lease = Lease::of::<Snowflake>(store).without_keeper().when_idle(Idle::Rest);
    let make =
        move |settings: &_| Builder::<Snowflake>::on(Arc::clone(&own)).settings(settings).shared();
    let ids = lease.start(make).unwrap();
    let first = ids.generate().unwrap();
    clock.set(UnixTime::from_seconds(1_670_000_000));
    for _ in 0..72 {
        clock.advance(HOUR);
        ids.keep();
    }
    ids.try_generate().unwrap_err();
    ids.keep();
    assert!(ids.try_generate().unwrap() > first);
}

#[test]
fn numbers_without_a_clock_continue_after_each_rest_without_a_gap() {
    let folder = tempfile::tempdir().unwrap();
    let lease =
        Lease::of::<Number>(FileStore::new(folder.path()).first_node(0)).settings(waiting(HOUR));
    let make = |settings: &_| {
        Builder::<Number>::over(Timeless::new(SystemClock)).settings(settings).shared()
    };
    let ids = lease.rest_after(Duration::ZERO).start(make).unwrap();
    let first = ids.generate().unwrap().tick();
    for round in 1..=3 {
        wait_for_rest(&ids);
        let last = ids.generate_batch(30_000).unwrap().pop().unwrap();
        assert_eq!(last.tick(), first + round * 30_000);
    }
}

#[cfg(unix)]
#[test]
fn the_child_of_a_resting_process_takes_its_own_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let store =
        FileStore::new(folder.path()).first_node(0).longest_window(Duration::from_millis(200));
    let lease = Lease::of::<Snowflake>(store).settings(waiting(HOUR));
    let make = |settings: &_| Builder::<Snowflake>::new().settings(settings).laned();
    let ids = lease.rest_after(Duration::from_millis(300)).start(make).unwrap();
    let first = ids.generate().unwrap();
    wait_for_rest(&ids);
    let from_child = idgen_testkit::in_child(|| vec![ids.generate().unwrap().node().into()]);
    assert_eq!((first.node(), from_child), (0, vec![1]));
    assert!(ids.generate().unwrap() > first);
}
