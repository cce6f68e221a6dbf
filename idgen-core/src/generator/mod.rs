//! Low-level id generators, which differ in ordering and speed.
//!
//! These generators do not coordinate node ids: two with the same node id issue duplicate ids. Most
//! applications should use `idgen::Ids`, which leases a node id and picks the right generator.
//!
//! | generator | order | shared by | one id costs |
//! |---|---|---|---|
//! | [`Shared`] | strict: a later call gets the greater id | `&self` | one atomic addition |
//! | [`Laned`] | within each thread | `&self` | a thread-local look-up |
//! | [`Lane`] | within this one handle | `&mut self`, one owner | a plain addition |
//! | [`Ticked`] | strict; each call starts a new tick | `&self` | one atomic addition |
//! | `Tailed`, for ids that end in random bits | strict | `&self` | an atomic addition, and random bits |
//! | `Monotonic` | within the generator | `&mut self` | an addition; random bits once a tick |
//! | `SharedMonotonic` | strict | `&self` | as for `Monotonic`, and a short lock on the last id |
//! | `Drawn`, for random ids | none | `&self` | random bits |
//!
//! `Tailed`, `Monotonic`, `SharedMonotonic` and `Drawn` need the `random` feature.
//!
//! [`Lazy`] holds any generator in a `static` and creates it on first use.
//!
//! All generators except `Monotonic`, `SharedMonotonic` and `Drawn` are built on a
//! [`Line`](crate::Line), an atomic counter over tick and sequence. Generators that share a `Line`
//! never repeat each other's ids. A batch reserves a whole range of the counter at once, and is
//! filled as fast as memory can be written.

#[cfg(feature = "std")]
mod any;
mod build_error;
mod builder;
mod custom;
#[cfg(feature = "random")]
mod custom_random_tail;
#[cfg(feature = "random")]
mod drawn;
pub(crate) mod engine;
mod erased;
mod lane;
#[cfg(feature = "std")]
mod laned;
#[cfg(feature = "std")]
mod lazy;
#[cfg(feature = "random")]
mod monotonic;
mod offsets;
mod patience;
#[cfg(feature = "std")]
#[doc(hidden)]
pub mod queue;
#[cfg(feature = "random")]
mod ready;
#[cfg_attr(
    not(feature = "alloc"),
    allow(dead_code, unreachable_pub, reason = "only the catalog exports the settings")
)]
pub(crate) mod settings;
mod shared;
#[cfg(feature = "random")]
mod shared_monotonic;
mod start;
#[cfg(feature = "random")]
mod tailed;
mod tick_source;
mod ticked;
#[doc(hidden)]
pub mod wait;
#[cfg(feature = "random")]
mod with_random_bits;

#[cfg(feature = "std")]
pub use any::AnyGenerator;
pub use build_error::BuildError;
pub use builder::{AtRunTime, Builder};
#[doc(hidden)]
pub use custom::Custom;
#[cfg(feature = "random")]
pub(crate) use drawn::CustomRandom;
#[cfg(feature = "random")]
pub use drawn::Drawn;
pub use erased::ErasedGenerator;
pub use lane::Lane;
#[cfg(feature = "std")]
pub use laned::Laned;
#[cfg(feature = "std")]
pub use lazy::Lazy;
#[cfg(feature = "random")]
pub use monotonic::Monotonic;
pub use patience::Patience;
#[cfg(feature = "random")]
#[doc(hidden)]
pub use ready::Ready;
pub use shared::Shared;
#[cfg(feature = "random")]
pub use shared_monotonic::SharedMonotonic;
pub use start::Start;
#[cfg(feature = "random")]
pub use tailed::Tailed;
pub use ticked::Ticked;
#[cfg(feature = "random")]
#[doc(hidden)]
pub use with_random_bits::WithRandomBits;

#[cfg(feature = "alloc")]
use alloc::{boxed::Box, vec::Vec};

use crate::{FillError, GenerateError, Id, IdScheme, Stall};

/// The default tick source.
#[cfg(feature = "std")]
pub type DefaultTicks = crate::clock::CachedTicks;

/// The default tick source. Without `std` there is none, so you must pass a clock to the builder.
#[cfg(not(feature = "std"))]
#[derive(Clone, Copy, Debug)]
pub enum DefaultTicks {}

#[cfg(not(feature = "std"))]
impl crate::clock::Ticks for DefaultTicks {
    fn now(&self) -> u64 {
        match *self {}
    }

    fn wait_for(&self, _: u64, _: core::time::Duration) -> core::time::Duration {
        match *self {}
    }
}

/// The future of [`Generator::generate_boxed`].
#[cfg(feature = "alloc")]
#[doc(hidden)]
pub type BoxedGenerate<'a, S> =
    core::pin::Pin<Box<dyn Future<Output = Result<Id<S>, GenerateError>> + Send + 'a>>;

/// A thread-safe generator for the ids of one scheme.
///
/// A generator does not return the same id twice, whichever methods are called. For purely random
/// ids, this holds with overwhelming probability rather than by construction.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a generator of ids",
    note = "a scheme with a node id, such as `Snowflake`, has no `generate()` of its own",
    note = "open a generator once with `let ids = Ids::<Snowflake>::from_env()?`, and call `ids.generate()?`"
)]
pub trait Generator: Send + Sync {
    /// The scheme of the ids.
    type Scheme: IdScheme;

    /// Returns the next id without waiting.
    ///
    /// A generator with a leased node id may stop renewing its lease while it is idle. What the
    /// next call does depends on the generator:
    ///
    /// - `idgen::Ids` with a state folder returns a [`Stall`] and starts the renewal, so retry the
    ///   call. `Ids::never_rest` prevents this.
    /// - A generator from `idgen-lease` by default waits for its store once, and then keeps
    ///   renewing while idle. See `idgen_lease::Idle`.
    ///
    /// # Errors
    /// Returns a [`Stall`] if no id is available right now.
    fn try_generate(&self) -> Result<Id<Self::Scheme>, Stall>;

    /// Returns the next id. If none is available yet, waits for up to the generator's `max_wait`.
    ///
    /// # Errors
    /// Returns an error if no id becomes available within `max_wait`, for example because the clock
    /// went backwards or the store is unreachable.
    #[doc(alias = "next_id")]
    fn generate(&self) -> Result<Id<Self::Scheme>, GenerateError>;

    /// Returns the next id. If none is available at the moment, calls `otherwise` with the reason
    /// and returns its result.
    ///
    /// This method is an optimisation for a generator that wraps another one. If the wrapper called
    /// `try_generate`, each id would come back in an intermediate `Result` with a large error type.
    /// That `Result` is passed through memory, which adds about a quarter to the time per id.
    ///
    /// # Errors
    /// Returns any error from `otherwise`.
    #[inline(always)]
    fn generate_or<E>(
        &self,
        otherwise: impl FnOnce(Stall) -> Result<Id<Self::Scheme>, E>,
    ) -> Result<Id<Self::Scheme>, E>
    where
        Self: Sized,
    {
        match self.try_generate() {
            Ok(id) => Ok(id),
            Err(stall) => otherwise(stall),
        }
    }

    /// Fills the front of `out` with as many ids as the generator can reserve in one step. Returns
    /// the number of ids, which is at least one unless `out` is empty.
    ///
    /// The ids are ordered as for [`fill`](Self::fill). This call does not wait for the clock. For
    /// generators with a lease, see [`try_generate`](Self::try_generate).
    ///
    /// # Errors
    /// Returns a [`Stall`] if no id is available right now.
    fn try_fill(&self, out: &mut [Id<Self::Scheme>]) -> Result<usize, Stall>;

    /// Fills all of `out` with new ids.
    ///
    /// The ids are in increasing order if the scheme's ids sort by time or by counter. Random ids,
    /// such as UUIDv4s, are unordered.
    ///
    /// If enough ids are available, the generator reserves them all in one step. Otherwise it takes
    /// several steps, and waits for up to its `max_wait` whenever it runs out of ids.
    ///
    /// # Errors
    /// Returns an error if no further id becomes available within `max_wait`. The error reports how
    /// many ids were written.
    fn fill(&self, out: &mut [Id<Self::Scheme>]) -> Result<(), FillError>;

    /// Returns a vector of `count` new ids. See [`fill`](Self::fill).
    ///
    /// # Errors
    /// Returns an error if the batch cannot be completed. The ids generated so far are then lost;
    /// use `fill` to keep them.
    ///
    /// # Panics
    /// Like [`Vec::with_capacity`], panics if the vector would exceed `isize::MAX` bytes, and aborts
    /// the process if there is not enough memory. Limit a `count` that comes from a request.
    #[cfg(feature = "alloc")]
    fn generate_batch(&self, count: usize) -> Result<Vec<Id<Self::Scheme>>, FillError> {
        let mut batch = alloc::vec![Id::from_word_unchecked(Default::default()); count];
        self.fill(&mut batch).map(|()| batch)
    }

    /// Lets generic code, such as `idgen-dual`, reach a generator's own `generate_async`. A
    /// generator without one blocks in `generate`.
    #[cfg(feature = "alloc")]
    #[doc(hidden)]
    fn generate_boxed(&self) -> BoxedGenerate<'_, Self::Scheme> {
        Box::pin(async { self.generate() })
    }

    /// Returns whether this generator reports its calls to the meter with this address. A wrapper
    /// then does not report them again, which would count as collisions.
    #[doc(hidden)]
    fn reports_to(&self, _meter: usize) -> bool {
        false
    }
}

/// Implements `Generator` for a pointer to a generator. `generate_or` keeps its default
/// implementation, because it cannot be called on a trait object.
macro_rules! forward {
    ($Pointer:ty) => {
        impl<G: Generator + ?Sized> Generator for $Pointer {
            type Scheme = G::Scheme;

            #[inline(always)]
            fn try_generate(&self) -> Result<Id<G::Scheme>, Stall> {
                G::try_generate(self)
            }

            #[inline(always)]
            fn generate(&self) -> Result<Id<G::Scheme>, GenerateError> {
                G::generate(self)
            }

            #[inline]
            fn try_fill(&self, out: &mut [Id<G::Scheme>]) -> Result<usize, Stall> {
                G::try_fill(self, out)
            }

            #[inline]
            fn fill(&self, out: &mut [Id<G::Scheme>]) -> Result<(), FillError> {
                G::fill(self, out)
            }

            #[cfg(feature = "alloc")]
            fn generate_batch(&self, count: usize) -> Result<Vec<Id<G::Scheme>>, FillError> {
                G::generate_batch(self, count)
            }

            #[cfg(feature = "alloc")]
            fn generate_boxed(&self) -> BoxedGenerate<'_, G::Scheme> {
                G::generate_boxed(self)
            }

            fn reports_to(&self, meter: usize) -> bool {
                G::reports_to(self, meter)
            }
        }
    };
}

forward!(&G);
#[cfg(feature = "alloc")]
forward!(alloc::sync::Arc<G>);
