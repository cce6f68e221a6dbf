//! The suite: a generator, its promises, and all checks.

use core::fmt;
use std::sync::Arc;

use idgen_core::generator::{ErasedGenerator, Generator};
use idgen_core::{Id, IdScheme, Scheme, Stall, Window};

use crate::play::{Play, start};
use crate::scenarios::scenarios;
use crate::violation::ensure;
use crate::worker::{Erased, Owned, Typed, Worker, Workers};
use crate::{Promise, Schedule, ScriptedTicks, Setup, Violation, threads};

/// Number of random schedules that `Suite::run` plays.
const SEEDS: u64 = 32;

/// The function that makes the generators under test.
type Make<'a> = Box<dyn Fn(Setup, usize) -> Result<Workers<'a>, String> + 'a>;

/// A generator under test, with its promises.
///
/// [`generator`](crate::generator), [`lane`](crate::lane) and [`erased`](crate::erased) run a whole
/// suite. Use this type to play a single schedule, for example one that has failed.
pub struct Suite<'a> {
    pub(crate) scheme: Scheme,
    pub(crate) promise: Promise,
    pub(crate) make: Make<'a>,
}

impl<'a> Suite<'a> {
    /// The suite for a typed generator.
    pub fn of_generator<G, E, F>(promise: Promise, make: F) -> Self
    where
        G: Generator + 'a,
        E: fmt::Debug,
        F: Fn(Setup) -> Result<G, E> + 'a,
    {
        let make = move |setup, workers| {
            let ids = Arc::new(make(setup).map_err(|error| format!("{error:?}"))?);
            Ok((0..workers).map(|_| boxed(Typed::over(Arc::clone(&ids)))).collect())
        };
        Self { scheme: Scheme::of::<G::Scheme>(), promise, make: Box::new(make) }
    }

    /// The suite for one or several per-thread handles (lanes) of the same generator.
    pub fn of_lanes<S, L, E, F>(promise: Promise, make: F) -> Self
    where
        S: IdScheme,
        L: FnMut() -> Result<Id<S>, Stall> + Send + 'a,
        E: fmt::Debug,
        F: Fn(Setup) -> Result<Vec<L>, E> + 'a,
    {
        let make = move |setup, _| {
            let lanes = make(setup).map_err(|error| format!("{error:?}"))?;
            Ok(lanes.into_iter().map(|lane| boxed(Owned(lane))).collect())
        };
        Self { scheme: Scheme::of::<S>(), promise, make: Box::new(make) }
    }

    /// The suite for a type-erased generator.
    ///
    /// `scheme` is normally the generator's own scheme. You can also pass a copy whose layout
    /// splits the fields further. For example, if the generator keeps a counter in bits that its
    /// scheme declares as random, make that counter a separate field.
    pub fn of_erased<E, F>(scheme: Scheme, promise: Promise, make: F) -> Self
    where
        E: fmt::Debug,
        F: Fn(Setup) -> Result<Box<dyn ErasedGenerator>, E> + 'a,
    {
        let make = move |setup, workers| {
            let ids: Arc<dyn ErasedGenerator> =
                make(setup).map_err(|error| format!("{error:?}"))?.into();
            let made = ids.scheme();
            // The two schemes must be equal, except that the caller's layout can have finer fields,
            // such as a separate field for a counter.
            let seen = Scheme { layout: made.layout, ..scheme };
            if made != &seen || !scheme.layout.refines(&made.layout) {
                return Err(format!("the generator has another scheme: {:?}", ids.scheme()));
            }
            Ok((0..workers).map(|_| boxed(Erased(Arc::clone(&ids)))).collect())
        };
        Self { scheme, promise, make: Box::new(make) }
    }

    /// Runs all checks: invalid node ids, the fixed schedules, a series of random schedules, and
    /// many threads.
    ///
    /// # Panics
    /// If a promise is broken. The message has the violation and the way to reproduce it.
    pub fn run(&self) {
        self.expect_kept("node ids out of range", self.refuses_invalid_nodes());
        for schedule in scenarios(&self.scheme, self.promise.block_bits) {
            self.play(&schedule);
        }
        for seed in 0..SEEDS {
            self.replay(seed);
        }
        for seed in 0..4 {
            self.expect_kept(&format!("many threads, seed {seed}"), threads::check(self, seed));
        }
    }

    /// Plays the schedule of a seed.
    ///
    /// # Panics
    /// If a promise is broken.
    pub fn replay(&self, seed: u64) {
        self.play(&self.schedule(seed));
    }

    /// The schedule of a seed.
    #[must_use]
    pub fn schedule(&self, seed: u64) -> Schedule {
        Schedule::of_seed(seed, &self.scheme, self.promise.block_bits)
    }

    /// Plays a schedule.
    ///
    /// # Panics
    /// If a promise is broken. The message has the violation, and the schedule up to that point.
    pub fn play(&self, schedule: &Schedule) {
        if let Err((violation, played)) = self.try_play(schedule) {
            let events = schedule.events[..played].to_vec();
            let prefix = Schedule { events, ..schedule.clone() };
            panic!(
                "{}: {violation}\n  in '{}', event {played}; to reproduce it, play\n{prefix}",
                self.scheme.name, schedule.name,
            );
        }
    }

    /// Plays a schedule. On failure, returns the violation and the number of events played.
    fn try_play(&self, schedule: &Schedule) -> Result<(), (Violation, usize)> {
        let mut play = Play::begin(self, schedule).map_err(|violation| (violation, 0))?;
        for (played, event) in (1..).zip(&schedule.events) {
            match play.play_event(*event) {
                Ok(true) => {}
                Ok(false) => break,
                Err(violation) => return Err((violation, played)),
            }
        }
        Ok(())
    }

    /// Checks that building a generator fails for a node id that is out of range. If the generator
    /// uses a block of node ids, it must also fail for a node id in the middle of a block.
    fn refuses_invalid_nodes(&self) -> Result<(), Violation> {
        let (node_bits, block_bits) = (self.scheme.layout.node_bits(), self.promise.block_bits);
        let mut invalid = Vec::new();
        if (1..64).contains(&node_bits) {
            invalid.extend([1_u64 << node_bits, (1 << node_bits) + 1, u64::MAX]);
        }
        if block_bits > 0 {
            invalid.push(1);
        }
        for node in invalid {
            let schedule = Schedule { node, ..self.schedule(0) };
            let ticks = Arc::new(ScriptedTicks::new(
                schedule.start_tick,
                core::time::Duration::from_millis(1),
            ));
            let window = Window::from_start(schedule.start_tick);
            let made = start(self, &schedule, &ticks, window, 1);
            ensure!(
                made.is_err(),
                "a generator was made for node id {node}, which is out of range (the layout has \
                 {node_bits} node bits, the block {block_bits})",
            );
        }
        Ok(())
    }

    fn expect_kept(&self, check: &str, kept: Result<(), Violation>) {
        if let Err(violation) = kept {
            panic!("{}: {violation}\n  in '{check}'", self.scheme.name);
        }
    }
}

fn boxed<'a>(worker: impl Worker + Send + 'a) -> Box<dyn Worker + Send + 'a> {
    Box::new(worker)
}

impl fmt::Debug for Suite<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Suite")
            .field("scheme", &self.scheme)
            .field("promise", &self.promise)
            .finish_non_exhaustive()
    }
}
