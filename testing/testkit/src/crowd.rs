//! Runs threads that interrupt each other's calls at arbitrary instructions.
//!
//! There may be no clock reading between a load and a store at which a thread could be paused. Busy
//! threads rarely collide there by themselves: on one core, they only take turns every few
//! milliseconds. So half of the threads sleep briefly before each call. Whenever one of them wakes,
//! the operating system preempts a busy thread, wherever it is. This happens thousands of times per
//! second. No seed can reproduce such a run.

use core::time::Duration;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Barrier;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::thread;

use idgen_core::clock::{Clock, SystemClock};

use crate::Violation;

/// The number of threads, unless the generator has its own number of lanes.
pub(crate) const THREADS: usize = 4;

/// A check wants this many interruptions. It then almost surely finds a race that spans one
/// hundredth of a call.
pub(crate) const ENOUGH_INTERRUPTIONS: usize = 2_000;

/// With fewer interruptions, a pass says little about races.
pub(crate) const FEW_INTERRUPTIONS: usize = 200;

/// A check that does not get enough interruptions ends after this many ids. Optimised code
/// generates many more ids between two interruptions.
pub(crate) const MAX_IDS: usize = if cfg!(debug_assertions) { 1_000_000 } else { 8_000_000 };

/// How long a thread sleeps. The operating system adds to it, Linux about 50 µs.
const NAP: Duration = Duration::from_micros(10);

/// The work of one thread.
pub(crate) trait Member: Send {
    /// Runs before each call, for example to move the clock.
    fn prepare(&mut self) {}

    /// Makes one call. Returns `false` if the generator will never have another id.
    fn call(&mut self) -> Result<bool, Violation>;
}

/// What the threads share. The fields only steer the run and guard no data, so relaxed ordering is
/// enough. Stronger ordering could also hide a race in the generator.
#[derive(Default)]
struct Crowd {
    /// Set by a busy thread during its call. A waking thread clears it, so that a call counts once.
    in_call: AtomicBool,
    interruptions: AtomicUsize,
    over: AtomicBool,
}

/// Runs each member on its own thread, and returns the number of interruptions: calls that began
/// during a call of another thread.
///
/// After each call, a thread asks `is_done` with the number of its own calls and the number of
/// interruptions. The first `true` ends all threads.
pub(crate) fn run<M: Member>(
    members: &mut [M],
    is_done: impl Fn(usize, usize) -> bool + Sync,
) -> Result<usize, Violation> {
    let crowd = Crowd::default();
    let start = Barrier::new(members.len());

    thread::scope(|scope| {
        let threads: Vec<_> = (0_usize..)
            .zip(members)
            .map(|(index, member)| {
                let crowd = &crowd;
                let start = &start;
                let is_done = &is_done;
                scope.spawn(move || {
                    start.wait();
                    let work = || crowd.work(member, index % 2 == 1, is_done);
                    let outcome = catch_unwind(AssertUnwindSafe(work));
                    crowd.over.store(true, Relaxed);
                    outcome
                })
            })
            .collect();

        threads.into_iter().try_for_each(|thread| match thread.join().and_then(|outcome| outcome) {
            Ok(outcome) => outcome,
            Err(panic) => Err(Violation::of_panic("a call", &*panic)),
        })
    })?;
    Ok(crowd.interruptions.into_inner())
}

impl Crowd {
    fn work(
        &self,
        member: &mut impl Member,
        naps: bool,
        is_done: &impl Fn(usize, usize) -> bool,
    ) -> Result<(), Violation> {
        let mut calls = 0;
        while !self.over.load(Relaxed) {
            let has_more = if naps { self.interrupt(member)? } else { self.call(member)? };
            calls += 1;
            if !has_more || is_done(calls, self.interruptions.load(Relaxed)) {
                break;
            }
        }
        Ok(())
    }

    fn call(&self, member: &mut impl Member) -> Result<bool, Violation> {
        member.prepare();
        self.in_call.store(true, Relaxed);
        let has_more = member.call();
        self.in_call.store(false, Relaxed);
        has_more
    }

    fn interrupt(&self, member: &mut impl Member) -> Result<bool, Violation> {
        SystemClock.wait(NAP);
        member.prepare();
        if self.in_call.swap(false, Relaxed) {
            self.interruptions.fetch_add(1, Relaxed);
        }
        member.call()
    }
}
