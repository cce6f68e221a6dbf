//! Tests the state machine `Wait`, and the blocking and asynchronous loops that drive it. The clock
//! moves only while they sleep.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

use core::cell::Cell;
use core::future::{poll_fn, ready};
use core::pin::pin;
use core::task::{Context, Poll, Waker};
use core::time::Duration;

use proptest::prelude::*;

use super::blocking::block_alone;
use super::machine::Wait;
use super::*;
use crate::clock::{Clock, ScriptedClock};
use crate::{Name, Timebase, UnixTime};

const SCHEME: Name = Name::new("scripted");
const TICK: Duration = Duration::from_millis(10);

const STALLS: [Stall; 3] = [
    Stall::WindowEnded { now: 7, end: 5 },
    Stall::SequenceExhausted { now: 7, last: 7, retry: 8 },
    Stall::ClockRegressed { now: 7, last: 900, retry: 800 },
];

#[derive(Clone, Copy, Debug)]
enum Driver {
    WithoutQueue,
    Blocking,
    /// Blocks and retries every millisecond, as a leased generator does.
    Polling,
    Task,
    TaskBehindAnother,
}

impl Driver {
    const ALL: [Self; 5] =
        [Self::WithoutQueue, Self::Blocking, Self::Polling, Self::Task, Self::TaskBehindAnother];

    /// Waits for a generator that has an id from the time `ready_at` on. Returns the result, and how
    /// long the call took.
    fn run(self, stall: Stall, max_wait: Duration, ready_at: Duration) -> Outcome {
        let clock = ScriptedClock::at(UnixTime::EPOCH);
        let began = clock.monotonic();
        let elapsed = || clock.monotonic() - began;
        // `own` tries to make this caller's id. `words` below would generate ids for other waiting callers.
        let own = || if elapsed() >= ready_at { Ok(()) } else { Err(stall) };
        let wait_for = |_, at_most: Duration| {
            clock.wait(at_most.min(TICK));
            at_most.min(TICK)
        };
        let pause = |duration| {
            clock.wait(duration);
            ready(())
        };

        let queue = Queue::new();
        let _ahead = matches!(self, Self::TaskBehindAnother).then(|| queue.join(Wants::One));
        let call = Call {
            queue: &queue,
            scheme: SCHEME,
            stall,
            wants: Wants::One,
            words: |_: &mut [u128]| Err(stall),
            max_wait: |_| max_wait,
        };

        let result = match self {
            Self::WithoutQueue => block_alone(SCHEME, stall, max_wait, wait_for, own),
            Self::Blocking => call.block(wait_for, Duration::MAX, own).map(drop),
            Self::Polling => call.block(wait_for, Duration::from_millis(1), own).map(drop),
            Self::Task | Self::TaskBehindAnother => {
                let timebase = Some(Timebase::new(UnixTime::EPOCH, TICK));
                let task = pin!(call.wait(Timer { clock: &clock, pause, timebase }, own));
                match task.poll(&mut Context::from_waker(Waker::noop())) {
                    Poll::Ready(result) => result.map(drop),
                    Poll::Pending => panic!("each pause ends at once"),
                }
            }
        };
        (result, elapsed())
    }
}

type Outcome = (Result<(), GenerateError>, Duration);

/// Limits of every magnitude, in whole microseconds, and both ends of the range.
fn limits() -> impl Strategy<Value = Duration> {
    prop_oneof![
        1 => Just(Duration::ZERO),
        1 => Just(Duration::MAX),
        4 => (0..1_500_000_u64).prop_map(Duration::from_micros),
        4 => (any::<u64>(), 0..64).prop_map(|(bits, shift)| Duration::from_micros(bits >> shift)),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    #[test]
    fn prop_every_driver_gives_up_at_max_wait_and_no_earlier(
        stall in proptest::sample::select(&STALLS[..]),
        max_wait in limits(),
        ready_at in (1..1_500_000_u64).prop_map(Duration::from_micros),
    ) {
        for driver in Driver::ALL {
            let (result, took) = driver.run(stall, max_wait, ready_at);
            if ready_at <= max_wait {
                prop_assert_eq!(result, Ok(()), "{:?}", driver);
                prop_assert!(took <= max_wait, "{:?} took {:?}", driver, took);
            } else {
                let error = GenerateError::from_stall(SCHEME, stall, max_wait);
                prop_assert_eq!((result, took), (Err(error), max_wait), "{:?}", driver);
            }
        }
    }

    /// No driver can sleep through a limit of centuries, so the test begins with at most 1 s left.
    #[test]
    fn prop_the_machine_counts_each_sleep_in_full_and_no_more(
        stall in proptest::sample::select(&STALLS[..]),
        max_wait in limits(),
        is_first: bool,
    ) {
        let left = max_wait.min(Duration::from_secs(1));
        let mut wait = Wait::new(SCHEME, stall);
        wait.waited = max_wait - left;
        let mut slept = Duration::ZERO;
        while let Ok((_, at_most)) = wait.sleep(is_first, max_wait) {
            let elapsed = at_most.min(Duration::from_millis(1));
            slept += elapsed;
            prop_assert_eq!(wait.woke(at_most, elapsed, max_wait).is_last, slept == left);
        }
        prop_assert_eq!((slept, wait.waited), (left, max_wait));
    }
}

#[test]
fn no_driver_waits_for_a_layout_that_has_ended() {
    let stall = Stall::LayoutEnded { now: 7, last: 5 };
    for driver in Driver::ALL {
        let (result, took) = driver.run(stall, Duration::MAX, Duration::MAX);
        assert!(result.unwrap_err().is_layout_ended() && took.is_zero(), "{driver:?}");
    }
}

#[test]
fn sleeps_that_take_whole_ticks_count_in_full() {
    let tick = Duration::from_secs(1);
    let sleeps = Cell::new(0);
    let wait_for = |_, _| {
        sleeps.set(sleeps.get() + 1);
        tick
    };
    let result = block_alone(SCHEME, STALLS[0], 8 * tick, wait_for, || Err::<(), _>(STALLS[0]));
    assert!(result.is_err());
    assert_eq!(sleeps.get(), 8);
}

#[test]
fn a_caller_is_urgent_after_a_quarter_of_its_time() {
    let mut wait = Wait::new(SCHEME, STALLS[1]);
    let urgency = [(); 3].map(|()| wait.woke(TICK, TICK, 8 * TICK).is_urgent);
    assert_eq!(urgency, [false, true, true]);
}

/// Ten bulk jobs keep the queue busy, and each takes a whole tick of 1,024 ids. 100 calls for a single
/// id queue among them, and each may wait 45 ms. All are tasks, and
/// the clock moves only when each of them sleeps.
#[test]
fn single_calls_with_a_short_wait_are_served_beside_bulk_jobs() {
    let clock = ScriptedClock::at(UnixTime::EPOCH);
    let queue = Queue::new();
    let stall = STALLS[1];
    let left = Cell::new(0);
    let take = |wanted: usize| match wanted.min(left.get()) {
        0 => Err(stall),
        made => Ok(made).inspect(|made| left.set(left.get() - made)),
    };

    let call = async |wanted, max_wait| {
        let pause = |duration| {
            let clock = &clock;
            let end = clock.monotonic() + duration;
            poll_fn(move |_| if clock.monotonic() < end { Poll::Pending } else { Poll::Ready(()) })
        };
        let timer =
            Timer { clock: &clock, pause, timebase: Some(Timebase::new(UnixTime::EPOCH, TICK)) };
        let wants = Wants::of(wanted);
        let words = |words: &mut [u128]| take(words.len());
        let call =
            Call { queue: &queue, scheme: SCHEME, stall, wants, words, max_wait: |_| max_wait };
        call.wait(timer, || take(wanted)).await.map(drop)
    };

    let bulk_job = async || {
        loop {
            if take(1_000_000).is_err() {
                call(1_000_000, Duration::MAX).await.unwrap();
            }
        }
    };
    let single = async || call(1, Duration::from_millis(45)).await.unwrap();
    let task = async |index| if index % 11 == 0 { bulk_job().await } else { single().await };

    let mut tasks: Vec<_> = (0..110).map(|index| Box::pin(task(index))).collect();
    let context = &mut Context::from_waker(Waker::noop());
    for millis in 1.. {
        tasks.retain_mut(|task| task.as_mut().poll(context).is_pending());
        if tasks.len() == 10 {
            break;
        }
        clock.advance(Duration::from_millis(1));
        if millis % 10 == 0 {
            left.set(1_024);
        }
    }
}
