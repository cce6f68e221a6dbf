//! The id generators. They differ in the order of their ids, and in speed.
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
//! `Tailed`, `Monotonic`, `SharedMonotonic` and `Drawn` come with the feature `random`.
//!
//! [`Lazy`] holds any generator in a `static` and makes the generator at its first use. `Ready` is
//! a `Tailed` without settings; `UuidV7::generate()` and similar functions use `Ready`.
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
mod engine;
mod erased;
mod issuer;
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
pub use custom::Custom;
#[cfg(feature = "random")]
pub(crate) use drawn::CustomRandom;
#[cfg(feature = "random")]
pub use drawn::Drawn;
pub use erased::ErasedGenerator;
#[doc(hidden)]
pub use issuer::Issuer;
pub use lane::Lane;
#[cfg(feature = "std")]
pub use laned::Laned;
#[cfg(feature = "std")]
pub use lazy::Lazy;
#[cfg(feature = "random")]
pub use monotonic::Monotonic;
pub use patience::Patience;
#[cfg(feature = "random")]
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

/// The source of ticks that a generator reads by default.
#[cfg(feature = "std")]
pub type DefaultTicks = crate::clock::CachedTicks;

/// The source of ticks that a generator reads by default. Without std there is none, so the program
/// must give a clock.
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

/// Makes ids of one scheme, from any number of threads.
///
/// Each id differs from all others that any method of the same generator yields.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a generator of ids",
    note = "a scheme with a node id, such as `Snowflake`, has no `generate()` of its own",
    note = "open a generator once with `let ids = Ids::<Snowflake>::from_env()?`, and call `ids.generate()?`"
)]
pub trait Generator: Send + Sync {
    /// The scheme of the ids.
    type Scheme: IdScheme;

    /// The next id, without waiting.
    ///
    /// The exception is a generator with a leased node id, which can wait once. By default, it
    /// stops reserving time in its store while it is idle, so the next call has to wait for the
    /// store. After that first wait, it keeps reserving time even while idle. To rule out the wait,
    /// see `idgen_lease::Idle`.
    ///
    /// # Errors
    /// If there is no id at the moment. The error says why.
    fn try_generate(&self) -> Result<Id<Self::Scheme>, Stall>;

    /// Returns the next id. If none is available yet, waits for up to the generator's `max_wait`.
    ///
    /// # Errors
    /// If there was no id within the limit. The error says why.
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
    /// The errors of `otherwise`.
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

    /// Fills the front of `out`, in increasing order, with as many ids as the generator can reserve
    /// in one step. Returns the number of ids, which is at least one unless `out` is empty.
    ///
    /// The call does not wait, except that a leased generator may wait once after an idle period:
    /// see [`try_generate`](Self::try_generate).
    ///
    /// # Errors
    /// If there is no id at the moment. The error says why.
    fn try_fill(&self, out: &mut [Id<Self::Scheme>]) -> Result<usize, Stall>;

    /// Fills all of `out` with ids in increasing order.
    ///
    /// If enough ids are available, the generator reserves them all in one step. Otherwise it takes
    /// several steps, and waits for up to its `max_wait` whenever it runs out of ids.
    ///
    /// # Errors
    /// If `out` could not be filled within the allowed wait. The error says why, and how many ids
    /// were written.
    fn fill(&self, out: &mut [Id<Self::Scheme>]) -> Result<(), FillError>;

    /// A batch of `count` ids, as [`fill`](Self::fill) makes them.
    ///
    /// # Errors
    /// If the batch could not be completed. The ids made so far are then lost; use `fill` to keep
    /// them.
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
}

/// Lets a pointer to a generator stand in for the generator. `generate_or` keeps its default,
/// because a trait object lacks that method.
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
        }
    };
}

forward!(&G);
#[cfg(feature = "alloc")]
forward!(alloc::sync::Arc<G>);
