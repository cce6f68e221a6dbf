//! Entry points that run the whole suite on a typed generator, on per-thread generators (lanes), or
//! on a type-erased generator.

use core::fmt;

use idgen_core::generator::{ErasedGenerator, Generator};
use idgen_core::{Id, IdScheme, Scheme, Stall};

use crate::{Promise, Setup, Suite};

/// Checks a generator by running fixed and random schedules against it, and by calling it from many
/// threads.
///
/// A schedule is a list of calls, clock faults and restarts. To provoke races, the check pauses
/// threads while they read the clock, and makes them interrupt each other's calls.
///
/// If the generator passes, the check prints a [`Report`](crate::Report) of what it covered.
///
/// `make` builds a generator from a [`Setup`]. It is called at the start of each schedule and after
/// each restart in it.
///
/// # Panics
/// Panics if the generator breaks a promise. The message shows the violation, the values involved,
/// and the schedule up to that point.
///
/// # Example
/// ```
/// # use idgen_core::{Id, IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
/// # struct Snowflake;
/// # impl IdScheme for Snowflake {
/// #     type Word = u64;
/// #     const NAME: &'static str = "snowflake";
/// #     const LAYOUT: Layout = Layout::new(64, &[
/// #         Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 41),
/// #         Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)]);
/// #     const TIMEBASE: Option<Timebase> =
/// #         Some(Timebase::new(UnixTime::EPOCH, core::time::Duration::from_millis(1)));
/// #     const TEXT: Form = Form::Decimal;
/// # }
/// use idgen_testkit::{Promise, generator};
///
/// generator(Promise::PER_THREAD, |setup| setup.builder::<Snowflake>().laned());
/// ```
pub fn generator<'a, G, E, F>(promise: Promise, make: F)
where
    G: Generator + 'a,
    E: fmt::Debug,
    F: Fn(Setup) -> Result<G, E> + 'a,
{
    Suite::of_generator(promise, make).run();
}

/// Checks one or several lanes of the same generator. A lane is a handle with one owner that issues
/// ids from a range reserved for it.
///
/// First the schedules call the lanes in turn from one thread. Then each lane is called from its
/// own thread.
///
/// # Panics
/// Panics in the same cases as [`generator`].
///
/// # Example
/// ```
/// # use idgen_core::{Id, IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
/// # struct Snowflake;
/// # impl IdScheme for Snowflake {
/// #     type Word = u64;
/// #     const NAME: &'static str = "snowflake";
/// #     const LAYOUT: Layout = Layout::new(64, &[
/// #         Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 41),
/// #         Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)]);
/// #     const TIMEBASE: Option<Timebase> =
/// #         Some(Timebase::new(UnixTime::EPOCH, core::time::Duration::from_millis(1)));
/// #     const TEXT: Form = Form::Decimal;
/// # }
/// use idgen_core::generator::{BuildError, Lane};
/// use idgen_testkit::{Promise, lane};
/// use std::sync::Arc;
///
/// lane(Promise::PER_THREAD, |setup| {
///     let ids = Arc::new(setup.builder::<Snowflake>().shared()?);
///     let lanes = (0..3).map(|_| {
///         let mut lane = Lane::over(Arc::clone(&ids));
///         move || lane.try_generate()
///     });
///     Ok::<_, BuildError>(lanes.collect())
/// });
/// ```
pub fn lane<'a, S, L, E, F>(promise: Promise, make: F)
where
    S: IdScheme,
    L: FnMut() -> Result<Id<S>, Stall> + Send + 'a,
    E: fmt::Debug,
    F: Fn(Setup) -> Result<Vec<L>, E> + 'a,
{
    Suite::of_lanes(promise, make).run();
}

/// Checks a type-erased generator of a scheme, as [`generator`] checks a typed one.
///
/// # Panics
/// Panics in the same cases as [`generator`].
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::generator::Builder;
/// use idgen_core::{Name, Scheme, Timebase, UnixTime, text::Form};
/// use idgen_testkit::{Promise, erased};
///
/// let scheme = Scheme {
///     name: Name::new("mine"),
///     layout: "41:10:12".parse()?,
///     timebase: Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1))),
///     text: Form::Base62,
/// };
/// erased(scheme, Promise::STRICT, |setup| setup.configure(Builder::of(scheme)).erased());
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
pub fn erased<'a, E, F>(scheme: Scheme, promise: Promise, make: F)
where
    E: fmt::Debug,
    F: Fn(Setup) -> Result<Box<dyn ErasedGenerator>, E> + 'a,
{
    Suite::of_erased(scheme, promise, make).run();
}

/// Replays the schedule and the paused calls of one seed, to reproduce a reported violation.
///
/// # Panics
/// Panics in the same cases as [`generator`].
pub fn replay<'a, G, E, F>(seed: u64, promise: Promise, make: F)
where
    G: Generator + 'a,
    E: fmt::Debug,
    F: Fn(Setup) -> Result<G, E> + 'a,
{
    Suite::of_generator(promise, make).replay(seed);
}
