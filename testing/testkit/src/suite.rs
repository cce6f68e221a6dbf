//! The suite: a generator and its promises.

use core::fmt;
use std::sync::Arc;

use idgen_core::generator::{ErasedGenerator, Generator};
use idgen_core::{Id, IdScheme, Scheme, Stall};

use crate::grid::Grid;
use crate::worker::{Erased, Owned, Typed, Worker, Workers};
use crate::{Promise, Schedule, Setup};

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
    /// Creates a suite for a typed generator.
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

    /// Creates a suite for one or more per-thread handles (lanes) of the same generator.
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

    /// Creates a suite for a type-erased generator.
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

    /// Returns the random schedule for a seed.
    #[must_use]
    pub fn schedule(&self, seed: u64) -> Schedule {
        Schedule::of_seed(seed, &self.scheme, self.promise.block_bits)
    }

    pub(crate) fn grid(&self) -> Grid {
        Grid::for_scheme(&self.scheme, self.promise.block_bits)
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
