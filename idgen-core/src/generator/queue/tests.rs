//! One thread plays all callers, and decides when the clock of their line moves.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

use super::*;
use crate::clock::{ClockTicks, ScriptedClock};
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
}

fn clock() -> ScriptedClock {
    ScriptedClock::at(UnixTime::EPOCH)
}

#[test]
fn callers_are_served_in_turn_although_the_first_takes_the_rest_of_each_tick() {
    let clock = clock();
    let (line, queue) = (Full::on(&clock), Queue::new());
    let mut places: Vec<_> = (0..40).map(|_| Some(queue.join(Wants::One))).collect();
    let mut ids = [None; 40];
    for _ in 0..4 {
        clock.wait(TICK);
        for (place, id) in places.iter_mut().zip(&mut ids) {
            let is_awake = |it: &&mut Place<'_>| it.is_first() || it.has_news(Waker::noop());
            if let Some(made) = place.as_mut().filter(is_awake).and_then(|it| line.attempt(it, 1)) {
                (*place, *id) = (None, Some(made));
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
    let (line, queue) = (Full::on(&clock), Queue::new());
    let mut places = [(); 4].map(|()| queue.join(Wants::One));
    let firsts = [(); 4].map(|()| {
        clock.wait(TICK);
        let first = places.iter().position(Place::is_first).unwrap();
        for caller in (first..first + 4).map(|it| it % 4) {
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
fn a_batch_serves_single_calls_first_and_then_gets_its_own_turn() {
    let clock = clock();
    let (line, queue) = (Full::on(&clock), Queue::new());
    let [mut batch, later_batch, mut single] =
        [Wants::Turn, Wants::Turn, Wants::One].map(|wants| queue.join(wants));
    clock.wait(TICK);
    assert_eq!(line.attempt(&mut batch, 1_000), Some(65));
    assert!(single.has_news(Waker::noop()) && !later_batch.has_news(Waker::noop()));
    assert_eq!(line.attempt(&mut single, 1), Some(64));
    drop(batch);
    assert!(later_batch.has_news(Waker::noop()));
}

#[test]
fn a_first_caller_that_does_not_run_holds_up_no_other() {
    let clock = clock();
    let (line, queue) = (Full::on(&clock), Queue::new());
    let [mut absent, mut second, third] = [Wants::Turn; 3].map(|wants| queue.join(wants));
    clock.wait(TICK);
    assert_eq!(line.attempt(&mut second, 2), Some(64));
    drop(second);
    assert!(third.has_news(Waker::noop()));
    drop(third);
    assert_eq!(line.attempt(&mut absent, 2), Some(66));
}

#[test]
fn an_id_from_before_a_restore_is_not_handed_out() {
    let clock = clock();
    let (line, queue) = (Full::on(&clock), Queue::new());
    let [mut first, mut second, third] = [Wants::One; 3].map(|wants| queue.join(wants));
    clock.wait(TICK);
    assert_eq!(line.attempt(&mut first, 1), Some(64));
    drop((first, third));
    // A real restore would disturb the other tests of this process.
    queue.lock().given.values_mut().for_each(|(_, made_in)| *made_in += 1);
    assert_eq!(line.attempt(&mut second, 1), Some(66));
}
