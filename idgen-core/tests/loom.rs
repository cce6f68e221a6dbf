//! Tests the atomic loops of `Sequencer` and `Line`, and the queue of waiting callers, under
//! all interleavings of threads.
//!
//! Run with `RUSTFLAGS="--cfg loom" cargo test -p idgen-core --features random --test interleavings --release`.

#![cfg(loom)]

use std::time::Duration;

use idgen_core::clock::{Clock, Disciplined, Ticks};
use idgen_core::layout::{Axis, Dressing, Layout};
use idgen_core::sequencer::{Run, Sequencer};
use idgen_core::{Line, Stall, UnixTime, Window};
use loom::sync::Arc;
use loom::sync::atomic::{AtomicU64, Ordering};
use loom::thread;

#[path = "../src/clock/ticker/word.rs"]
mod word;

#[path = "loom/monotonic.rs"]
mod monotonic;

#[path = "loom/queue.rs"]
mod queue;

#[path = "loom/switch.rs"]
mod switch;

/// Explores all interleavings of the threads with up to three preemptions. More preemptions take
/// hours, and no known bug needed them.
fn explore(model: impl Fn() + Sync + Send + 'static) {
    let mut explorer = loom::model::Builder::new();
    explorer.preemption_bound = Some(3);
    explorer.check(model);
}

/// Panics if a position was issued twice.
fn assert_distinct(mut positions: Vec<u64>) {
    positions.sort_unstable();
    let claimed = positions.len();
    positions.dedup();
    assert_eq!(claimed, positions.len(), "a position was issued twice: {positions:?}");
}

fn positions(run: Option<Run>) -> Vec<u64> {
    run.map_or_else(Vec::new, |run| (run.start..run.end).collect())
}

/// Two threads take positions (values of the counter) at once, singly and in a batch. All positions
/// must be distinct and within the bounds, and each thread must get its own in increasing order.
#[test]
fn loom_concurrent_reservation() {
    explore(|| {
        let line = Arc::new(Sequencer::new());
        let other = Arc::clone(&line);
        let thread = thread::spawn(move || {
            let first = other.take(0, 6);
            let second = other.take(0, 6);
            assert!(first < second);
            [first, second].into_iter().flatten().collect::<Vec<_>>()
        });
        let batch = positions(line.reserve(0, 6, 2));
        let single = line.take(0, 6);
        assert!(batch.last() < single.as_ref());
        let mut all = thread.join().unwrap();
        all.extend(batch);
        all.extend(single);
        assert_eq!(all.len(), 5);
        assert!(all.iter().all(|&position| position < 6));
        assert_distinct(all);
    });
}

/// Threads reach the upper bound (the horizon) at the same time. No position at or past it is
/// issued, none is issued twice, and repeated attempts do not move the counter.
#[test]
fn loom_horizon_reached() {
    explore(|| {
        let line = Arc::new(Sequencer::new());
        let other = Arc::clone(&line);
        let thread = thread::spawn(move || [other.take(0, 2), other.take(0, 2)]);
        let mine = [line.take(0, 2), line.take(0, 2)];
        let theirs = thread.join().unwrap();
        let all: Vec<_> = mine.into_iter().chain(theirs).flatten().collect();
        assert!(all.iter().all(|&position| position < 2));
        assert_distinct(all);
        let rest = line.next();
        assert!(rest <= 2 + 1, "two threads skipped more than one position: {rest}");
        assert_eq!(line.take(0, 2), None);
        assert_eq!(line.next(), rest, "a failed attempt moved the line");
    });
}

/// Two threads keep polling a sequencer at its upper bound, and its counter does not move.
#[test]
fn loom_stalled_polling() {
    explore(|| {
        let line = Arc::new(Sequencer::new());
        assert_eq!(line.take(0, 1), Some(0));
        assert_eq!(line.take(0, 1), None);
        let other = Arc::clone(&line);
        let thread = thread::spawn(move || [other.take(0, 1), other.take(0, 1)]);
        assert_eq!([line.take(0, 1), line.take(0, 1)], [None; 2]);
        assert_eq!(thread.join().unwrap(), [None; 2]);
        assert_eq!(line.next(), 1, "failed attempts moved the line");
        assert_eq!(line.take(0, 2), Some(1));
    });
}

/// The upper bound (the horizon) rises from 1 to 3, but one thread still calls `take` with the old
/// bound. That thread can claim a position beyond its bound, and then tries to give the position
/// back. Meanwhile the other thread uses the new bound. No position may be issued twice.
#[test]
fn loom_horizon_rises() {
    explore(|| {
        let line = Arc::new(Sequencer::new());
        let other = Arc::clone(&line);
        let thread = thread::spawn(move || [other.take(0, 1), other.take(0, 1), other.take(0, 3)]);
        let mine = [line.take(0, 3), line.take(0, 3)];
        let theirs = thread.join().unwrap();
        assert!(theirs[..2].iter().flatten().all(|&position| position < 1));
        assert_distinct(mine.into_iter().chain(theirs).flatten().collect());
    });
}

/// The lower bound (the floor) rises from 0 to 4, but one thread still uses the old bound. The
/// thread with the new bound must get a position of at least 4, and no position may be issued
/// twice.
#[test]
fn loom_floor_rises() {
    explore(|| {
        let line = Arc::new(Sequencer::new());
        let other = Arc::clone(&line);
        let thread = thread::spawn(move || {
            let fresh = other.take(4, 8);
            assert!(fresh >= Some(4));
            [fresh, other.take(4, 8)]
        });
        let mine = [line.take(0, 8), line.take(0, 8)];
        assert!(mine[0] < mine[1]);
        let theirs = thread.join().unwrap();
        assert_distinct(mine.into_iter().chain(theirs).flatten().collect());
    });
}

/// Ticks that the test sets.
#[derive(Debug)]
struct SetTicks(AtomicU64);

impl Ticks for SetTicks {
    fn now(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    fn wait_for(&self, _: u64, _: Duration) -> Duration {
        Duration::ZERO
    }
}

/// Two sequence numbers a tick.
fn axis() -> Axis {
    let layout: Layout = "tick=8:node=1:sequence=1".parse().unwrap();
    Dressing::<u64>::new(&layout, 0, 0).unwrap().axis()
}

fn line_at(tick: u64, window: (u64, u64)) -> Arc<Line<SetTicks>> {
    let line = Line::new(axis(), SetTicks(AtomicU64::new(tick)), 100);
    line.grant(Window::new(window.0, window.1).unwrap()).unwrap();
    Arc::new(line)
}

/// After a pause, one thread claims the old tick's next position while the other begins the new tick.
#[test]
fn loom_no_id_has_the_time_from_before_a_pause() {
    explore(|| {
        let line = line_at(1, (0, 100));
        line.take().unwrap();
        line.ticks().0.store(30, Ordering::Relaxed);
        let other = Arc::clone(&line);
        let thread = thread::spawn(move || other.take());
        for position in [line.take(), thread.join().unwrap()] {
            assert!(axis().tick_of(position.unwrap()) >= 30, "{position:?}");
        }
    });
}

/// The window is revoked. After that, the thread that revoked it gets no more positions.
#[test]
fn loom_horizon_falls() {
    explore(|| {
        let line = line_at(0, (0, 1));
        let other = Arc::clone(&line);
        let thread = thread::spawn(move || [other.take(), other.take()]);
        line.revoke();
        let after = line.take();
        assert!(matches!(after, Err(Stall::WindowEnded { .. })), "{after:?}");
        let theirs = thread.join().unwrap();
        assert!(theirs.iter().flatten().all(|position| (0..2).contains(position)), "{theirs:?}");
        assert_distinct(theirs.into_iter().flatten().collect());
    });
}

/// A window that is granted after a revoked one starts past everything that was issued before.
#[test]
fn loom_window_granted_past_a_revoked_one() {
    explore(|| {
        let line = line_at(0, (0, 1));
        let other = Arc::clone(&line);
        let thread = thread::spawn(move || [other.take(), other.take()]);
        line.revoke();
        line.grant(Window::new(5, 6).unwrap()).unwrap();
        let theirs = thread.join().unwrap();
        for position in theirs.iter().flatten() {
            assert!((0..2).contains(position) || (10..12).contains(position), "{position}");
        }
        let mine: Vec<_> = (0..2).filter_map(|_| line.take().ok()).collect();
        assert!(mine.iter().all(|position| (10..12).contains(position)), "{mine:?}");
        assert_distinct(theirs.into_iter().flatten().chain(mine).collect());
    });
}

/// The windows `0..1` and `3..4` are granted, so ticks 1 and 2 belong to another holder of the node
/// id. No thread may get a position in those ticks, no matter when it sees the second grant.
#[test]
fn loom_window_granted_past_a_gap() {
    explore(|| {
        let line = line_at(0, (0, 1));
        let other = Arc::clone(&line);
        let thread = thread::spawn(move || [other.take(), other.take(), other.take()]);
        line.grant(Window::new(3, 4).unwrap()).unwrap();
        let theirs = thread.join().unwrap();
        for position in theirs.iter().flatten() {
            assert!(
                (0..2).contains(position) || (6..8).contains(position),
                "{position} belongs to another holder"
            );
        }
        assert_distinct(theirs.into_iter().flatten().collect());
    });
}

/// Two threads grant the windows `1..2` and `2..3` at once. If `2..3` wins the race, `1..2` is
/// refused or skipped. No position may be issued twice.
#[test]
fn loom_windows_granted_at_once() {
    explore(|| {
        let line = line_at(0, (0, 1));
        let other = Arc::clone(&line);
        let thread = thread::spawn(move || other.grant(Window::new(1, 2).unwrap()).is_ok());
        let later = line.grant(Window::new(2, 3).unwrap());
        assert!(later.is_ok());
        let sooner = thread.join().unwrap();
        let got: Vec<_> = (0..8).filter_map(|_| line.take().ok()).collect();
        assert!(got.iter().all(|&position| position < 6));
        assert!(sooner || got.iter().all(|&position| !(2..4).contains(&position)));
        assert!(got.iter().any(|&position| (4..6).contains(&position)), "{got:?}");
        assert_distinct(got);
    });
}

/// A clock that the test sets by hand. It changes only while no other thread runs, so it uses the
/// standard library's atomics, which loom does not explore.
#[derive(Default)]
struct SetClock {
    wall: std::sync::atomic::AtomicI64,
    monotonic: std::sync::atomic::AtomicU64,
}

impl SetClock {
    fn set(&self, wall: i64, monotonic: u64) {
        self.wall.store(wall, Ordering::SeqCst);
        self.monotonic.store(monotonic, Ordering::SeqCst);
    }
}

impl Clock for SetClock {
    fn wall(&self) -> UnixTime {
        UnixTime::from_millis(self.wall.load(Ordering::SeqCst))
    }

    fn monotonic(&self) -> Duration {
        Duration::from_millis(self.monotonic.load(Ordering::SeqCst))
    }

    fn wait(&self, _: Duration) {}
}

/// The system clock has jumped back, and two threads read the disciplined clock at once. One thread
/// updates the disciplined clock. The other does not wait for that update, and gets the time from
/// either before or after it.
#[test]
fn loom_one_thread_steps_the_clock_and_the_others_do_not_wait() {
    explore(|| {
        let system = std::sync::Arc::new(SetClock::default());
        system.set(100_000, 5_000);
        let clock = Arc::new(Disciplined::new(std::sync::Arc::clone(&system)));
        system.set(97_020, 5_020); // three seconds back, and wall time is due to be read
        let other = Arc::clone(&clock);
        let thread = thread::spawn(move || [other.wall(), other.wall()]);
        let mine = [clock.wall(), clock.wall()];
        let theirs = thread.join().unwrap();
        // Every read must give 100,010 ms. A read before the update adds the elapsed time (20 ms,
        // capped at 10 ms) to the last known time, 100,000 ms. A read after the update gives the
        // same time, because the clock continues from the latest time that a reader can have seen.
        for time in mine.into_iter().chain(theirs) {
            let time = UnixTime::from_nanos(time.as_nanos() / 1_000 * 1_000);
            assert_eq!(time, UnixTime::from_millis(100_010));
        }
        assert_eq!(clock.counts().large_regressions, 1);
        // Check that the updating thread has released the clock's lock: a second jump must be
        // noticed as well.
        system.set(160_000, 5_040);
        assert!(clock.health().is_degraded());
    });
}

/// The ticker thread falls asleep by storing `ASLEEP` in the cached tick, while a reader stores a
/// new tick there. `ASLEEP` must win. Otherwise readers would assume that the thread is running,
/// and would never wake it. All later ids would then carry the same tick.
#[test]
fn loom_no_tick_outlasts_the_ticker() {
    explore(|| {
        let tick = Arc::new(AtomicU64::new(1));
        let other = Arc::clone(&tick);
        let reader = thread::spawn(move || word::publish(&other, 2));
        word::fall_asleep(&tick);
        reader.join().unwrap();
        assert!(word::is_asleep(&tick));
    });
}

/// Two readers try to wake the ticker thread while it falls asleep. If `ASLEEP` ends up cleared,
/// `wake` must have returned `true` to exactly one of them. That reader must also see the thread's
/// handle, which it needs to unpark the thread.
#[test]
fn loom_one_reader_wakes_the_ticker() {
    explore(|| {
        let (tick, handle) = (Arc::new(AtomicU64::new(1)), Arc::new(AtomicU64::new(0)));
        let readers = [2, 3].map(|now| {
            let (tick, handle) = (Arc::clone(&tick), Arc::clone(&handle));
            thread::spawn(move || word::wake(&tick, now) && handle.load(Ordering::Relaxed) == 1)
        });
        handle.store(1, Ordering::Relaxed);
        word::fall_asleep(&tick);
        let unparks: u8 = readers.map(|reader| u8::from(reader.join().unwrap())).iter().sum();
        assert_eq!(unparks, u8::from(!word::is_asleep(&tick)));
    });
}

/// In the child of a fork, two readers find the tick reset, and one of them tries to start a ticker
/// thread. The integer may hold a tick afterwards only if that reader was told to start the thread.
#[test]
fn loom_a_forked_child_has_no_tick_without_a_ticker() {
    explore(|| {
        let tick = Arc::new(AtomicU64::new(word::FORKED));
        let other = Arc::clone(&tick);
        let reader = thread::spawn(move || word::publish(&other, 2));
        word::publish(&tick, 3);
        let starts = word::wake(&tick, 3);
        reader.join().unwrap();
        assert_eq!(starts, !word::is_asleep(&tick));
    });
}
