//! Builds the generator for each `Shape`, with a layout that is read at run time. Data fields, which
//! the caller fills, are left at 0.
//!
//! `self.line` is the layout as the generator fills it. It can have a sequence where the scheme has
//! random bits.

use super::{Blueprint, Method, Shape};
use crate::Scheme;
use crate::clock::{SystemClock, Ticks, Timeless};
use crate::generator::settings::Setting::{Block, MaxDrift, MaxWait, Node};
use crate::generator::settings::Settings;
use crate::generator::{AnyGenerator, AtRunTime, BuildError, Builder};
#[cfg(feature = "random")]
use crate::generator::{CustomRandom, ErasedGenerator, WithRandomBits};
use crate::layout::Kind;

type Built = Result<AnyGenerator, BuildError>;

impl Blueprint {
    /// Builds a generator that uses the system clock.
    ///
    /// # Errors
    /// Returns an error if a setting is invalid for the scheme, or the clock is outside the
    /// scheme's time range.
    pub fn generator(&self, settings: &Settings) -> Built {
        let builder = Builder::of(self.scheme).settings(&self.checked(settings)?);
        if self.method == Method::Timeless {
            return self.generator_from(builder.ticks(Timeless::new(SystemClock)));
        }
        self.finish(builder, Builder::any)
    }

    /// Builds the generator with the ticks and settings of a builder for the same scheme.
    ///
    /// # Errors
    /// Returns an error if a setting is invalid for the scheme, or the clock is outside the
    /// scheme's time range, as [`generator`](Self::generator) does.
    pub fn generator_from<T: Ticks + 'static>(&self, builder: Builder<AtRunTime, T>) -> Built {
        self.finish(builder, |builder| builder.erased().map(Into::into))
    }

    /// Checks that the generator supports every setting that was given.
    ///
    /// # Errors
    /// Returns [`BuildError::NoSetting`] if the generator does not support one of the settings.
    pub fn refuse_unused(&self, settings: &Settings) -> Result<(), BuildError> {
        match self.method {
            Method::Tailed => settings.refuse(self.scheme.name, &[Node, Block]),
            Method::Drawn => settings.refuse(self.scheme.name, &[Node, Block, MaxDrift, MaxWait]),
            _ => Ok(()),
        }
    }

    /// Checks the settings, and returns those that the generator should get.
    pub(super) fn checked(&self, settings: &Settings) -> Result<Settings, BuildError> {
        self.refuse_unused(settings)?;
        let mut settings = *settings;

        // `spread` evens out `id % n`. Ids that end in random bits do not need that.
        let line = Scheme { layout: self.line, ..self.scheme };
        settings.spread = settings.spread && line.spread_offsets()? > 1;
        Ok(settings)
    }

    /// Builds the generator for this blueprint's shape. `shared` builds a single-counter generator,
    /// using the fastest type available for the tick source `T`.
    fn finish<T: Ticks + 'static>(
        &self,
        builder: Builder<AtRunTime, T>,
        shared: fn(Builder<AtRunTime, T>) -> Built,
    ) -> Built {
        #[cfg(not(feature = "random"))]
        if let Some(random) = self.line.first_of(&[Kind::Random]) {
            let why = "needs a random number generator; enable idgen's `lease` feature";
            return Err(super::method::unsupported_field(&self.scheme, random, why));
        }

        // A counter fills the tick, node id and sequence, and leaves other fields at 0.
        let counter = builder.refined(self.line.without_payload());
        match self.shape() {
            #[cfg(feature = "random")]
            Shape::Drawn => Ok(boxed(CustomRandom::new(self.scheme))),
            #[cfg(feature = "random")]
            Shape::Tailed => counter.refined(self.line).erased_random_tail().map(Into::into),
            #[cfg(feature = "random")]
            Shape::SharedWithBits => Ok(boxed(self.with_random_bits(shared(counter)?))),
            #[cfg(feature = "random")]
            Shape::TickedWithBits => Ok(boxed(self.with_random_bits(counter.erased_ticked()?))),
            Shape::Ticked | Shape::TickedEvents => counter.erased_ticked().map(Into::into),
            _ => shared(counter),
        }
    }

    #[cfg(feature = "random")]
    pub(super) fn with_random_bits<G>(&self, counter: G) -> WithRandomBits<G> {
        WithRandomBits::new(counter, self.line.mask_of(Kind::Random))
    }
}

#[cfg(feature = "random")]
fn boxed(generator: impl ErasedGenerator + 'static) -> AnyGenerator {
    AnyGenerator::from(Box::new(generator) as Box<dyn ErasedGenerator>)
}
