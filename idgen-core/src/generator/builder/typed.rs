//! Builds the generators of a scheme that is known at compile time.

#[cfg(feature = "random")]
use core::time::Duration;

use super::Builder;
use crate::IdScheme;
use crate::clock::Ticks;
#[cfg(feature = "std")]
use crate::generator::Laned;
use crate::generator::engine::{LineShifts, TickShifts};
use crate::generator::{BuildError, Shared, Ticked};
use crate::observer::Observer;
#[cfg(feature = "random")]
use crate::{
    Window,
    clock::OnJump,
    generator::{Start, Tailed},
    random::{RandomSource, Seeded},
};

impl<S: IdScheme, T: Ticks, O: Observer> Builder<S, T, O> {
    /// Builds a thread-safe generator whose ids are strictly increasing across all threads.
    ///
    /// # Errors
    /// Returns an error if a setting is missing or out of range, or if the clock is outside the
    /// scheme's time range.
    pub fn shared(self) -> Result<Shared<S, T, O>, BuildError> {
        let engine = self.without_computed()?.engine()?;
        Ok(Shared { engine: engine.with_const_shifts::<LineShifts<S>>() })
    }

    /// Builds a generator that uses one tick per call, for schemes whose tick and sequence exceed
    /// 64 bits together, such as those with nanosecond ticks.
    ///
    /// A single id always has sequence number 0. Only batches use the sequence.
    ///
    /// # Errors
    /// Returns the same errors as [`shared`](Self::shared).
    #[doc(alias = "tick_per_call")]
    pub fn ticked(self) -> Result<Ticked<S, T, O>, BuildError> {
        let (engine, sequence) = self.without_computed()?.engine_of_ticks()?;
        Ok(Ticked { engine: engine.with_const_shifts::<TickShifts<S>>(), sequence })
    }

    /// Builds a generator for ids with a random suffix, which comes from the cryptographically
    /// secure source.
    ///
    /// # Errors
    /// Returns the same errors as [`shared`](Self::shared).
    #[doc(alias = "random_suffix")]
    #[cfg(feature = "random")]
    pub fn tailed(self) -> Result<Tailed<S, T, O>, BuildError> {
        self.tailed_from(crate::random::SystemRandom)
    }

    /// Builds a generator for ids with a random suffix, which comes from the given source.
    ///
    /// # Errors
    /// Returns the same errors as [`shared`](Self::shared).
    #[cfg(feature = "random")]
    pub fn tailed_from<R: RandomSource>(self, random: R) -> Result<Tailed<S, T, O, R>, BuildError> {
        let layout = self.layout()?;
        let unbounded = matches!(self.settings.start, Start::Static);
        let builder = if unbounded { self.unbounded() } else { self };

        // In each tick, the sequence starts at a random value in the lower half of its range. This
        // leaves at least half of the range for the ids of that tick.
        let seed_bits = layout.sequence_bits().saturating_sub(1);
        let builder = builder.map_ticks(|ticks| Ok(Seeded::new(ticks?, seed_bits, &random)));

        let engine = builder.engine_over(&layout)?.with_const_shifts::<LineShifts<S>>();
        let mask = layout.payload_mask();
        Ok(Tailed { engine, random, mask, unbounded })
    }

    /// Builds a generator in which each thread reserves a short range of ids for itself. It is
    /// faster than `shared`, but ids are in order only within a thread.
    ///
    /// # Errors
    /// Returns the same errors as [`shared`](Self::shared).
    #[cfg(feature = "std")]
    pub fn laned(self) -> Result<Laned<S, T, O>, BuildError> {
        Ok(Laned::over(self.shared()?))
    }

    /// Lets the engine leave a computed field at 0. The typed generator around it fills that field.
    fn without_computed(self) -> Result<Self, BuildError> {
        let layout = self.layout()?.without_computed();
        Ok(self.refined(layout))
    }

    /// Gives the generator an unlimited window, and unlimited drift unless a drift was set. Ids
    /// with random bits do not need these limits to stay unique, so the generator can start at
    /// once.
    #[cfg(feature = "random")]
    fn unbounded(mut self) -> Self {
        self.settings.start = Start::Granted(Window::from_start(0));
        // If the clock jumped forward by mistake and was then corrected, a drift limit would stall
        // the generator. So only a generator without a limit follows such jumps.
        if self.settings.max_drift.is_none() {
            self.settings.max_drift = Some(Duration::MAX);
            self.settings.on_jump = OnJump::AtOnce;
        }
        self
    }
}
