//! Tests of leases that are closed while they are in use.

use std::cell::RefCell;
use std::pin::pin;
use std::sync::atomic::AtomicBool;
use std::task::{Context, Wake, Waker};
use std::thread::{self, ThreadId};

use idgen_core::clock::{SystemClock, Ticks};
use idgen_lease::Idle;
use idgen_testkit::{Deadline, block_on, eventually};

use super::rest::{HOUR, Scripted, waiting};
use super::*;

fn mark(folder: &Path) -> (u64, bool) {
    let nodes =
        FileStore::new(folder).first_node(0).nodes(&Realm::of(Scheme::of::<Snowflake>())).unwrap();
    (nodes[0].mark, nodes[0].holder.is_some())
}

/// Waits for the thread that gives the node id back, and returns the recorded mark.
fn released_mark(folder: &Path) -> u64 {
    eventually(|| !mark(folder).1);
    mark(folder).0
}

#[test]
fn closing_gives_back_the_rest_and_all_clones_fail_at_once() {
    let Scripted { ids, clock, folder, .. } = &Scripted::new(|lease| lease);
    let clone = ids.clone();
    let last = ids.generate().unwrap();
    ids.close();
    assert_eq!(released_mark(folder.path()), last.tick() + 1);
    let next = started(folder.path(), clock, Some(last.node())).unwrap();
    let taken = mark(folder.path());
    let before = clock.monotonic();
    clone.close();
    assert_eq!(mark(folder.path()), taken);
    assert!(clone.is_closed() && clone.held().is_none() && clone.try_generate().is_err());
    for error in [
        clone.generate().unwrap_err(),
        clone.fill_words(&mut [0; 2]).unwrap_err().error,
        block_on(clone.generate_async()).unwrap_err(),
    ] {
        assert!(error.to_string().contains("the lease was closed"), "{error}");
    }
    assert_eq!(clock.monotonic(), before, "a call waited");
    assert!(next.generate().unwrap() > last);
}

/// The system's clock, which also tells whether a thread has slept on it.
#[derive(Default)]
struct WatchedClock {
    has_slept: AtomicBool,
}

impl Clock for WatchedClock {
    fn wall(&self) -> UnixTime {
        SystemClock.wall()
    }

    fn monotonic(&self) -> Duration {
        SystemClock.monotonic()
    }

    fn wait(&self, duration: Duration) {
        self.has_slept.store(true, Ordering::SeqCst);
        SystemClock.wait(duration);
    }
}

type Watched = Leased<Shared<Snowflake, ClockTicks<Arc<WatchedClock>>>>;

/// Runs `close` on a lease whose window has ended while its disk hangs. Then checks that the node
/// id is given back when the disk answers.
fn while_the_store_hangs<T>(close: impl FnOnce(&Watched, &WatchedClock) -> T) -> T {
    let folder = tempfile::tempdir().unwrap();
    let disk = flaky::Flaky::default();
    let store = FileStore::on(folder.path(), disk.clone(), SystemClock);
    let lease = Lease::of::<Snowflake>(store.longest_window(Duration::from_millis(40)));
    let clock = Arc::<WatchedClock>::default();
    let own = Arc::clone(&clock);
    let make = move |settings: &_| Builder::on(Arc::clone(&own)).settings(settings).shared();
    let ids = lease.settings(waiting(HOUR)).when_idle(Idle::Renew).start(make).unwrap();
    disk.hangs.set(true);
    disk.hangs.wait_until_blocking();
    eventually(|| matches!(ids.try_generate(), Err(Stall::WindowEnded { .. })));
    clock.has_slept.store(false, Ordering::SeqCst);
    let result = close(&ids, &clock);
    disk.hangs.set(false);
    released_mark(folder.path());
    ids.try_generate().unwrap_err();
    result
}

#[test]
fn closing_ends_the_waits_for_a_store_that_hangs() {
    while_the_store_hangs(|ids, clock| {
        let clone = ids.clone();
        let blocking = thread::spawn(move || clone.generate());
        eventually(|| clock.has_slept.load(Ordering::SeqCst));
        let mut task = pin!(ids.generate_async());
        assert!(task.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        ids.close();
        eventually(|| blocking.is_finished());
        for result in [blocking.join().unwrap(), block_on(task)] {
            let error = result.unwrap_err();
            assert!(error.to_string().contains("the lease was closed"), "{error}");
        }
    });
}

/// A waker that reports which threads have called it.
struct ReportingWaker(mpsc::Sender<ThreadId>);

impl Wake for ReportingWaker {
    fn wake(self: Arc<Self>) {
        let _ = self.0.send(thread::current().id());
    }
}

#[test]
fn closing_wakes_a_sleeping_task() {
    let is_woken_by_close = |ids: &Watched, _: &WatchedClock| {
        let (sender, wakes) = mpsc::channel();
        let waker = Waker::from(Arc::new(ReportingWaker(sender)));
        let mut task = pin!(ids.generate_async());
        assert!(task.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());
        ids.close();
        wakes.try_iter().any(|waking| waking == thread::current().id())
    };
    // If this thread is paused before `close`, the task's timer comes first. That try proves
    // nothing.
    assert!((0..10).any(|_| while_the_store_hangs(is_woken_by_close)), "only the timer woke it");
}

/// Stops one call after it has read the window, and before it claims its ids.
#[derive(Default)]
struct Stopping {
    should_stop: AtomicBool,
    is_stopped: AtomicBool,
    tick: AtomicU64,
}

impl Ticks for Stopping {
    fn now(&self) -> u64 {
        self.tick.load(Ordering::SeqCst)
    }

    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
        self.tick.fetch_max(tick, Ordering::SeqCst);
        at_most
    }

    fn skip(&self, _: u64) -> u64 {
        while self.should_stop.load(Ordering::SeqCst) {
            self.is_stopped.store(true, Ordering::SeqCst);
            thread::yield_now();
        }
        0
    }
}

#[test]
fn a_call_that_has_read_the_window_gets_nothing_that_was_given_back() {
    let folder = tempfile::tempdir().unwrap();
    let clock = clock();
    let ticks = Arc::<Stopping>::default();
    let store = FileStore::on(folder.path(), SystemDisk, Arc::clone(&clock));
    let own = Arc::clone(&ticks);
    // The first lease takes the wait for the new folder.
    drop(started_on(store.clone(), &clock, Some(0), |_| ()).unwrap());
    ticks.tick.store(tick(&clock), Ordering::SeqCst);
    let lease = Lease::of::<Snowflake>(store).node(0).without_keeper();
    let make = move |settings: &_| {
        Builder::<Snowflake>::over(Arc::clone(&own)).settings(settings).shared()
    };
    let ids = lease.start(make).unwrap();
    let last = ids.generate().unwrap();
    ticks.should_stop.store(true, Ordering::SeqCst);
    let late = thread::scope(|scope| {
        let late = scope.spawn(|| ids.try_fill_words(&mut [0; 10_000]));
        let deadline = Deadline::start();
        while !ticks.is_stopped.load(Ordering::SeqCst) {
            deadline.check();
            thread::yield_now();
        }
        ids.close();
        ticks.should_stop.store(false, Ordering::SeqCst);
        late.join().unwrap()
    });
    assert_eq!(mark(folder.path()), (last.tick() + 1, false));
    assert!(late.is_err(), "{late:?} ids came from ticks that were given back");
}

/// An `atexit` handler runs after the thread-locals are gone, as this destructor does.
#[test]
fn a_thread_that_is_ending_can_close() {
    struct Closer(Leased<Clocked>);
    impl Drop for Closer {
        fn drop(&mut self) {
            self.0.close();
        }
    }
    thread_local!(static CLOSER: RefCell<Option<Closer>> = const { RefCell::new(None) });
    let Scripted { ids, folder, .. } = &Scripted::new(|lease| lease);
    let closer = Closer(ids.clone());
    let last = ids.generate().unwrap();
    let ending = thread::spawn(|| {
        CLOSER.set(Some(closer));
        // The standard library's thread-locals are made now, and so destroyed before `CLOSER`.
        thread::spawn(|| ()).join().unwrap();
        let (_sender, receiver) = mpsc::channel::<()>();
        receiver.recv_timeout(Duration::from_millis(1)).unwrap_err();
    });
    ending.join().unwrap();
    assert_eq!(released_mark(folder.path()), last.tick() + 1);
}

#[cfg(unix)]
#[test]
fn a_forked_child_closes_only_its_own_lease() {
    let folder = tempfile::tempdir().unwrap();
    let ids = start_with_keeper(folder.path(), Default::default());
    for draws in [0, 1] {
        let from_child = idgen_testkit::in_child(|| {
            ids.fill_words(&mut vec![0; draws]).unwrap();
            ids.close();
            vec![ids.generate_word().is_err().into()]
        });
        assert_eq!(from_child, [1]);
        assert!(mark(folder.path()).1 && ids.generate_word().is_ok());
    }
}
