//! Many real threads on a full layout. The clock moves only when all of them wait, so a wait is
//! measured in ticks, however busy the machine is.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

use core::time::Duration;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::{self, ThreadId};
use std::vec::Vec;

use crate::clock::{Clock, ClockTicks, ScriptedClock, SystemClock, Ticks};
use crate::generator::{Builder, ErasedGenerator, Generator, Shared};
use crate::layout::{Field, Kind, Layout};
use crate::text::Form;
use crate::{IdScheme, Line, Timebase, UnixTime};

const THREADS: usize = 150;
const TICK: Duration = Duration::from_millis(10);

/// Half of the default `max_wait`.
const LONGEST_WAIT: Duration = Duration::from_millis(500);

/// For how long the threads begin new calls. It exceeds `LONGEST_WAIT`, because the queue then empties.
const BUSY: Duration = Duration::from_millis(700);

const TIMEBASE: Timebase = Timebase::new(UnixTime::EPOCH, TICK);
const TICKS: Field = Field::new(Kind::Tick, 40);
const SEQUENCE: Field = Field::new(Kind::Sequence, 6);

enum Plain {}

impl IdScheme for Plain {
    type Word = u64;
    const NAME: &'static str = "plain";
    const LAYOUT: Layout = Layout::new(64, &[TICKS, Field::new(Kind::Node, 18), SEQUENCE]);
    const TIMEBASE: Option<Timebase> = Some(TIMEBASE);
    const TEXT: Form = Form::Decimal;
}

/// A clock that no caller moves. The first thread that reads a tick has it alone, and the others
/// still see the tick before. That is the worst schedule: no woken thread runs before the tick is full.
struct ManualClock {
    time: ScriptedClock,
    owner: Mutex<Option<ThreadId>>,
}

impl ManualClock {
    fn next_tick(&self) {
        let mut owner = self.owner.lock().unwrap();
        self.time.advance(TICK);
        *owner = None;
    }

    fn leave(&self) {
        self.owner.lock().unwrap().take_if(|owner| *owner == thread::current().id());
    }
}

impl Clock for ManualClock {
    fn wall(&self) -> UnixTime {
        let mut owner = self.owner.lock().unwrap();
        let is_owner = *owner.get_or_insert(thread::current().id()) == thread::current().id();
        let lag = if is_owner { 0 } else { TICK.as_nanos().cast_signed() };
        UnixTime::from_nanos(self.time.wall().as_nanos() - lag)
    }

    fn monotonic(&self) -> Duration {
        self.time.monotonic()
    }

    fn wait(&self, _: Duration) {
        SystemClock.wait(Duration::from_micros(200));
    }
}

fn clock() -> ManualClock {
    ManualClock { time: ScriptedClock::at(UnixTime::from_seconds(1_000)), owner: Mutex::default() }
}

fn builder<S: IdScheme>(clock: &ManualClock) -> Builder<S, ClockTicks<&ManualClock>> {
    Builder::on(clock).max_drift(Duration::ZERO).max_wait(Duration::MAX)
}

fn shared(clock: &ManualClock) -> Shared<Plain, ClockTicks<&ManualClock>> {
    builder(clock).node(7).shared().unwrap()
}

/// Each thread gets a call from `caller`, and repeats it. Returns all ids.
fn assert_served_in_time<C: FnMut() -> Vec<u128>>(
    ids: &impl ErasedGenerator,
    line: &Line<impl Ticks>,
    clock: &ManualClock,
    caller: impl Fn() -> C + Sync,
) -> Vec<u128> {
    clock.leave();
    let end = clock.monotonic() + BUSY;
    let is_full = || line.axis().tick_of(line.next()) > TIMEBASE.nearest_tick(clock.time.wall());
    let running = AtomicUsize::new(THREADS);

    let work = || {
        let mut call = caller();
        let mut made = Vec::new();
        let mut longest = Duration::ZERO;
        while clock.monotonic() < end {
            let began = clock.monotonic();
            made.extend(call());
            longest = longest.max(clock.monotonic() - began);
        }
        clock.leave();
        running.fetch_sub(1, Ordering::Relaxed);
        (made, longest)
    };

    let results: Vec<_> = thread::scope(|scope| {
        let threads: Vec<_> = (0..THREADS).map(|_| scope.spawn(work)).collect();
        while !threads.iter().all(thread::ScopedJoinHandle::is_finished) {
            let waiting = ids.waiting_callers().unwrap().lock().callers.len();
            if is_full() && waiting >= running.load(Ordering::Relaxed) {
                clock.next_tick();
            }
            clock.wait(TICK);
        }
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    });

    let mut all = Vec::new();
    for (made, longest) in results {
        assert!(longest <= LONGEST_WAIT, "a call waited {longest:?}");
        assert!(made.is_sorted());
        all.extend(made);
    }

    all.sort_unstable();
    assert!(all.is_sorted_by(|earlier, later| earlier < later) && all.len() >= THREADS);
    all
}

#[test]
fn single_ids_are_served_in_time() {
    let clock = clock();
    let ids = shared(&clock);
    assert_served_in_time(&ids, &ids.engine.line, &clock, || {
        || vec![ids.generate().unwrap().into()]
    });
}

#[test]
fn batches_of_two_are_served_in_time() {
    let clock = clock();
    let ids = shared(&clock);
    let pair = || ids.generate_batch(2).unwrap().into_iter().map(Into::into).collect();
    assert_served_in_time(&ids, &ids.engine.line, &clock, || pair);
}

#[test]
fn lanes_are_served_in_time() {
    let clock = clock();
    let ids = shared(&clock);
    assert_served_in_time(&ids, &ids.engine.line, &clock, || {
        let mut lane = ids.lane();
        move || vec![lane.generate().unwrap().into()]
    });
}

#[cfg(feature = "random")]
#[test]
fn ids_with_random_bits_are_served_in_time() {
    const RANDOM: Field = Field::new(Kind::Random, 64);
    const MORE: Field = Field::new(Kind::Random, 18).named("more");

    enum Random {}

    impl IdScheme for Random {
        type Word = u128;
        const NAME: &'static str = "random";
        const LAYOUT: Layout = Layout::new(128, &[TICKS, SEQUENCE, MORE, RANDOM]);
        const TIMEBASE: Option<Timebase> = Some(TIMEBASE);
        const TEXT: Form = Form::Hex;
    }

    let clock = clock();
    let ids = builder::<Random>(&clock).tailed().unwrap();
    let all = assert_served_in_time(&ids, &ids.engine.line, &clock, || {
        || vec![ids.generate().unwrap().into()]
    });
    assert!(all.iter().all(|id| id << 64 != 0), "an id lacks its random bits");
}
