//! Builds the generator for each `Method`. Data fields, which the caller fills, are left at 0.
//!
//! `self.line` is the layout as the generator fills it. It can have a sequence where the scheme has
//! random bits.

use super::method::is_wide;
use super::{Blueprint, Method};
use crate::catalog::Setting::{Block, MaxDrift, MaxWait, Node};
use crate::catalog::Settings;
use crate::clock::{SystemClock, Ticks, Timeless};
use crate::generator::{AnyGenerator, AtRunTime, BuildError, Builder, ErasedGenerator};
#[cfg(feature = "random")]
use crate::generator::{CustomRandom, Drawn, WithRandomBits};
use crate::layout::Kind;
use crate::{IdScheme, Scheme};

type Built = Result<AnyGenerator, BuildError>;

const RANDOM: &[Kind] = &[Kind::Random];

impl Blueprint {
    /// Builds a generator that uses the system clock.
    ///
    /// # Errors
    /// Returns an error if a setting is invalid for the scheme, or the clock is outside the
    /// scheme's time range.
    pub fn generator(&self, settings: &Settings) -> Built {
        self.refuse_unused(settings)?;
        let mut settings = *settings;

        // `spread` evens out `id % n`. Ids that end in random bits do not need that.
        let line = Scheme { layout: self.line, ..self.scheme };
        settings.spread = settings.spread && line.spread_offsets()? > 1;

        (self.build)(self, &settings)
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

    /// Builds the generator of a scheme that is known only at run time.
    pub(super) fn build_erased(&self, settings: &Settings) -> Built {
        let builder = Builder::of(self.scheme).settings(settings);
        if self.method == Method::Timeless {
            let builder = builder.ticks(Timeless::new(SystemClock));
            return self.counter(builder, |builder| builder.erased().map(Into::into));
        }
        self.finish(builder, Builder::any)
    }

    /// Builds the same generator as `build_erased`, with the layout compiled in. The conditions are
    /// constants, so a program only links the generator that its scheme needs.
    pub(super) fn build_typed<S: IdScheme>(&self, settings: &Settings) -> Built {
        let builder = Builder::<S>::new().settings(settings);
        #[cfg(feature = "random")]
        if const { matches!(Method::of(&Scheme::of::<S>()), Ok(Method::Drawn)) } {
            return Ok(boxed(Drawn::<S>::unchecked()));
        } else if const { matches!(Method::of(&Scheme::of::<S>()), Ok(Method::Tailed)) } {
            return builder.refined(self.line).tailed().map(boxed);
        }

        // `Ticked` uses the sequence field of `S::LAYOUT`, so it cannot fill a wider sequence.
        let has_wider_sequence = is_wide(&self.line) && self.line != S::LAYOUT;
        let lacks_random_source = !cfg!(feature = "random") && self.line.first_of(RANDOM).is_some();

        if has_wider_sequence || lacks_random_source {
            self.build_erased(settings)
        } else if const { S::TIMEBASE.is_none() } {
            self.typed_counter(builder.ticks(Timeless::new(SystemClock)))
        } else {
            self.typed_counter(builder)
        }
    }

    /// Like `counter`, but for a compile-time scheme. It also fills the layout's random bits.
    fn typed_counter<S: IdScheme, T: Ticks + 'static>(&self, builder: Builder<S, T>) -> Built {
        let builder = builder.refined(self.line.without_payload());
        if const { is_wide(&S::LAYOUT) } {
            builder.ticked().map(|ids| self.with_random_bits::<S>(ids))
        } else {
            builder.shared().map(|ids| self.with_random_bits::<S>(ids))
        }
    }

    #[allow(clippy::extra_unused_type_parameters, reason = "only the `random` feature reads `S`")]
    fn with_random_bits<S: IdScheme>(&self, ids: impl ErasedGenerator + 'static) -> AnyGenerator {
        #[cfg(feature = "random")]
        if const { S::LAYOUT.first_of(RANDOM).is_some() } {
            return boxed(WithRandomBits::new(ids, self.line.mask_of(Kind::Random)));
        }
        boxed(ids)
    }

    /// Builds the generator for this blueprint's method. `shared` builds a single-counter
    /// generator, using the fastest type available for the tick source `T`.
    fn finish<T: Ticks + 'static>(
        &self,
        builder: Builder<AtRunTime, T>,
        shared: fn(Builder<AtRunTime, T>) -> Built,
    ) -> Built {
        match (self.method, self.line.first_of(RANDOM)) {
            #[cfg(feature = "random")]
            (Method::Drawn, _) => Ok(boxed(CustomRandom::new(self.scheme))),
            #[cfg(feature = "random")]
            (Method::Tailed, _) => builder.refined(self.line).erased_random_tail().map(Into::into),
            #[cfg(feature = "random")]
            (_, Some(_)) => {
                let ids = self.counter(builder, shared)?;
                Ok(boxed(WithRandomBits::new(ids, self.line.mask_of(Kind::Random))))
            }
            #[cfg(not(feature = "random"))]
            (_, Some(random)) => {
                let why = "needs a random number generator; enable idgen's `lease` feature";
                Err(super::method::unsupported_field(&self.scheme, random, why))
            }
            (_, None) => self.counter(builder, shared),
        }
    }

    /// Builds a generator that fills the tick, node id and sequence, and leaves other fields at 0.
    fn counter<T: Ticks + 'static>(
        &self,
        builder: Builder<AtRunTime, T>,
        shared: fn(Builder<AtRunTime, T>) -> Built,
    ) -> Built {
        let builder = builder.refined(self.line.without_payload());
        if is_wide(&self.line) { builder.erased_ticked().map(Into::into) } else { shared(builder) }
    }
}

fn boxed(generator: impl ErasedGenerator + 'static) -> AnyGenerator {
    AnyGenerator::from(Box::new(generator) as Box<dyn ErasedGenerator>)
}
