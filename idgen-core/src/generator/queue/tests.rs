//! One thread plays all callers, and decides when the clock of their line moves.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Wake;

use super::*;
use crate::clock::{Clock, ClockTicks, ScriptedClock};
use crate::layout::{Dressing, Layout};
use crate::{Line, Timebase, UnixTime, Window};

const TICK: Duration = Duration::from_millis(1);

/// A line with 64 positions in each tick, and no drift. Those of the present tick are used up.
struct Full<'a>(Line<ClockTicks<&'a ScriptedClock>>);

impl<'a> Full<'a> {
    fn on(clock: &'a ScriptedClock) -> Self {
        let layout: Layout = "47:10:6".parse().unwrap();
        let axis = Dressing::<u64>::new(&layout, 7, 0).unwrap().axis();
        let line = Line::new(axis, ClockTicks::new(clock, Timebase::new(UnixTime::EPOCH, TICK)), 0);
        line.grant(Window::new(0, 1_000).unwrap()).unwrap();
        line.reserve(64).unwrap();
        Self(line)
    }

    fn words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        if out.is_empty() {
            return Ok(0);
        }
        let run = self.0.reserve(out.len() as u64)?;
        Ok(out.iter_mut().zip(run.start..run.end).map(|(word, at)| *word = at.into()).count())
    }

    /// The first of up to `count` positions, if the caller gets any.
    fn attempt(&self, place: &mut Place<'_>, count: u64) -> Option<u128> {
        let own = || self.0.reserve(count).map(|run| run.start.into());
        Some(place.attempt(false, |out| self.words(out), own)?.ok()?.or_given(|word| word))
    }

    /// The ids that another caller has made for this one.
    fn given(&self, place: &mut Place<'_>) -> Vec<u128> {
        match place.attempt(false, |out| self.words(out), || Ok(())) {
            Some(Ok(Served::Given(words))) => words,
            other => panic!("the caller was not served: {other:?}"),
        }
    }
}

/// A waker that records whether it was called.
#[derive(Default)]
struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

fn clock() -> ScriptedClock {
    ScriptedClock::at(UnixTime::EPOCH)
}

#[test]
fn callers_are_served_in_turn_although_the_first_takes_the_rest_of_each_tick() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let mut places: Vec<_> = (0..40).map(|_| Some(queue.join(Wants::One))).collect();
    let mut ids = [None; 40];

    for _ in 0..4 {
        clock.wait(TICK);
        for (place, id) in places.iter_mut().zip(&mut ids) {
            let is_awake =
                |place: &&mut Place<'_>| place.is_first() || place.has_news(Waker::noop());
            if let Some(made) =
                place.as_mut().filter(is_awake).and_then(|place| line.attempt(place, 1))
            {
                *place = None;
                *id = Some(made);
                _ = line.0.reserve(64);
            }
        }
    }

    let expected = (64..81).chain(128..145).chain(192..197).chain([256]).map(Some);
    assert_eq!(ids[..], Vec::from_iter(expected));
}

#[test]
fn busy_callers_take_turns_at_getting_the_rest_of_a_tick() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let mut places = [(); 4].map(|()| queue.join(Wants::One));
    let firsts = [(); 4].map(|()| {
        clock.wait(TICK);
        let first = places.iter().position(Place::is_first).unwrap();
        for caller in (first..first + 4).map(|index| index % 4) {
            if line.attempt(&mut places[caller], 1).is_some() {
                _ = line.0.reserve(64);
                places[caller] = queue.join(Wants::One);
            }
        }
        first
    });
    assert_eq!(firsts, [0, 3, 2, 1]);
}

#[test]
fn a_large_batch_serves_the_others_first_and_then_gets_the_rest_of_the_tick() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let [mut batch, mut later_batch, mut single] =
        [1_000, 1_000, 1].map(|count| queue.join(Wants::of(count)));
    clock.wait(TICK);
    assert_eq!(line.attempt(&mut batch, 1_000), Some(81));
    assert!(single.has_news(Waker::noop()) && later_batch.has_news(Waker::noop()));
    assert_eq!(line.given(&mut later_batch), Vec::from_iter(64..80));
    assert_eq!(line.given(&mut single), [80]);
}

#[test]
fn a_large_batch_lets_the_others_pass_only_once() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let [mut batch, mut single] = [1_000, 1].map(|count| queue.join(Wants::of(count)));
    assert_eq!(line.attempt(&mut batch, 1_000), None);
    clock.wait(TICK);
    line.0.reserve(63).unwrap();
    assert_eq!(line.attempt(&mut batch, 1_000), None);
    assert_eq!(line.given(&mut single), [127]);
    let _later = queue.join(Wants::One);
    clock.wait(TICK);
    assert_eq!(line.attempt(&mut batch, 1_000), Some(128));
}

#[test]
fn a_caller_is_woken_when_another_one_makes_it_the_first() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let [first, second, mut third] = [Wants::One; 3].map(|wants| queue.join(wants));
    let woken = [&first, &second].map(|place| {
        let woken = Arc::new(Woken::default());
        assert!(!place.has_news(&Arc::clone(&woken).into()));
        woken
    });
    let woken = || woken.each_ref().map(|waker| waker.0.load(Ordering::Relaxed));
    assert_eq!((line.attempt(&mut third, 1), woken()), (None, [false, false]));
    clock.wait(TICK);
    line.0.reserve(63).unwrap();
    assert_eq!((line.attempt(&mut third, 1), woken()), (None, [true, true]));
}

#[test]
fn the_next_caller_is_woken_when_the_first_leaves() {
    let queue = Queue::new();
    let [first, second] = [Wants::One; 2].map(|wants| queue.join(wants));
    let woken = Arc::new(Woken::default());
    assert!(!second.has_news(&Arc::clone(&woken).into()));
    drop(first);
    assert!(woken.0.load(Ordering::Relaxed));
}

#[test]
fn small_batches_are_served_together_like_single_ids() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let [mut first, mut pair, mut single, mut five, _last] =
        [2, 2, 1, 5, 1].map(|count| queue.join(Wants::of(count)));
    clock.wait(TICK);
    assert_eq!(line.attempt(&mut first, 2), Some(64));
    assert_eq!(line.given(&mut pair), [66, 67]);
    assert_eq!(line.given(&mut single), [68]);
    assert_eq!(line.given(&mut five), [69, 70, 71, 72, 73]);
}

#[test]
fn a_batch_gets_only_the_ids_that_are_left_of_the_tick() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let [mut first, mut five, _last] = [1, 5, 1].map(|count| queue.join(Wants::of(count)));
    clock.wait(TICK);
    line.0.reserve(61).unwrap();
    assert_eq!(line.attempt(&mut first, 1), Some(125));
    assert_eq!(line.given(&mut five), [126, 127]);
}

#[test]
fn a_caller_holds_back_while_the_queue_moves_unless_its_time_is_over() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let [first, _second, mut third, mut fourth] = [Wants::One; 4].map(|wants| queue.join(wants));
    drop(first);
    clock.wait(TICK);
    assert_eq!(third.attempt(false, |out| line.words(out), || Ok(())), None);
    assert_eq!(fourth.attempt(true, |out| line.words(out), || Ok(())), Some(Ok(Served::Own(()))));
}

/// On long ticks, the others wake up before the first caller does.
#[test]
fn a_first_caller_that_does_not_run_keeps_its_place_and_holds_up_no_other() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let [mut batch, mut second, mut third, last] =
        [4, 1, 1, 1].map(|count| queue.join(Wants::of(count)));
    assert_eq!(line.attempt(&mut third, 1), None);
    clock.wait(TICK);
    assert_eq!(line.attempt(&mut third, 1), Some(69));
    drop(third);
    _ = line.0.reserve(64);
    assert_eq!(line.given(&mut batch), [64, 65, 66, 67]);
    assert_eq!(line.given(&mut second), [68]);
    assert!(last.has_news(Waker::noop()));
}

#[test]
fn no_caller_is_woken_while_others_are_still_being_served() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let [first, mut second, mut third, _last] = [Wants::One; 4].map(|wants| queue.join(wants));
    let greedy = Arc::new(Woken::default());
    assert!(!first.has_news(&Arc::clone(&greedy).into()));
    clock.wait(TICK);

    let words = |out: &mut [u128]| {
        if greedy.0.load(Ordering::Relaxed) {
            _ = line.0.reserve(64);
        }
        line.words(out)
    };
    assert_eq!(second.attempt(false, words, || words(&mut [0])), Some(Ok(Served::Own(1))));
    assert!(greedy.0.load(Ordering::Relaxed));
    assert_eq!(line.given(&mut third), [66]);
}

#[test]
fn urgent_callers_are_served_wherever_they_are() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let mut places = [(); 40].map(|()| queue.join(Wants::One));
    for place in &mut places[38..] {
        place.set_urgent(true);
        assert_eq!(line.attempt(place, 1), None);
    }
    clock.wait(TICK);
    assert_eq!(line.attempt(&mut places[0], 1), Some(64));
    assert_eq!([38, 39].map(|index| line.given(&mut places[index])), [[81], [82]]);
    assert!(!places[37].has_news(Waker::noop()));
}

#[test]
fn an_id_from_before_a_restore_is_not_handed_out() {
    let clock = clock();
    let line = Full::on(&clock);
    let queue = Queue::new();
    let [mut first, mut second, third] = [Wants::One; 3].map(|wants| queue.join(wants));
    clock.wait(TICK);
    assert_eq!(line.attempt(&mut first, 1), Some(64));
    drop((first, third));
    // A real restore would disturb the other tests of this process.
    queue.lock().given.values_mut().for_each(|(_, made_in)| *made_in += 1);
    assert_eq!(line.attempt(&mut second, 1), Some(66));
}
