//! Defines the generator behind calls such as `UuidV7::generate()`. It has no settings, and returns
//! an id instead of a `Result`.

use core::fmt;

use super::{Builder, Generator, Lazy, Tailed};
use crate::{Id, IdScheme};

/// A generator that needs no settings and can be stored in a `static`. It works for schemes whose
/// ids end in random bits, such as UUID version 7.
///
/// It generates the same ids as [`Tailed`]: they are strictly increasing across all threads, and a
/// forked child continues with its own random bits. `generate` returns an id instead of a `Result`,
/// because once the generator has started, it can fail only when the scheme runs out of ticks.
///
/// At ordinary rates the generator reads the clock for each id, and starts no thread: see
/// [`Ticker`](crate::clock::Ticker).
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::generator::Ready;
/// use idgen_core::layout::{Field, Kind, Layout};
/// use idgen_core::text::Form;
/// use idgen_core::{Id, IdScheme, Timebase, UnixTime};
///
/// /// Milliseconds and 80 random bits.
/// enum Event {}
///
/// impl IdScheme for Event {
///     type Word = u128;
///     const NAME: &'static str = "event";
///     const LAYOUT: Layout = Layout::new(128, &[
///         Field::new(Kind::Tick, 48),
///         Field::new(Kind::Random, 16).named("high"),
///         Field::new(Kind::Random, 64).named("low"),
///     ]);
///     /// Generators use the first 20 of the random bits as a sequence.
///     const LINE: Layout = Layout::new(128, &[
///         Field::new(Kind::Unused, 4),
///         Field::new(Kind::Tick, 44),
///         Field::new(Kind::Sequence, 20),
///         Field::new(Kind::Random, 60),
///     ]);
///     const TIMEBASE: Option<Timebase> =
///         Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
///     const TEXT: Form = Form::Base58;
/// }
///
/// impl Event {
///     fn generate() -> Id<Event> {
///         static IDS: Ready<Event> = Ready::new();
///         IDS.generate()
///     }
/// }
///
/// assert!(Event::generate() < Event::generate());
/// ```
pub struct Ready<S: IdScheme> {
    ids: Lazy<Tailed<S>>,
}

impl<S: IdScheme> Ready<S> {
    /// Checks at compile time that the generator's layout, `S::LINE`, has a time, a sequence and
    /// random bits, but no node id.
    const HAS_RANDOM_TAIL: () = {
        let line = S::LINE;
        assert!(
            S::TIMEBASE.is_some() && line.tick_bits() > 0 && line.node_bits() == 0,
            "a generator without settings needs a scheme with time and without a node id"
        );
        assert!(
            line.sequence_bits() > 0 && line.payload_bits() > 0,
            "a generator without settings needs sequence and random bits in the scheme's LINE"
        );
    };

    /// Creates the generator, which is initialised when the first id is requested. This does not
    /// compile if the scheme has a node id, or if its [`LINE`](IdScheme::LINE) has no sequence or
    /// no random bits.
    #[must_use]
    pub const fn new() -> Self {
        let () = Self::HAS_RANDOM_TAIL;
        Self { ids: Lazy::new(Self::make) }
    }

    /// Generates the next id.
    ///
    /// # Panics
    /// Panics if the operating system provides no random bits, if the clock is before the scheme's
    /// epoch at the first call, or if the scheme's ticks have run out.
    #[inline(always)]
    #[must_use = "generating an id has no effect unless you use it"]
    pub fn generate(&self) -> Id<S> {
        match self.ids.generate() {
            Ok(id) => id,
            Err(error) => panic_with(&error),
        }
    }

    fn make() -> Tailed<S> {
        match Builder::<S>::new().refined(S::LINE).tailed() {
            Ok(ids) => ids,
            Err(error) => panic_with(&error),
        }
    }
}

/// Panics with the reason that there is no id.
#[cold]
#[inline(never)]
fn panic_with(error: &dyn fmt::Display) -> ! {
    panic!("{error}")
}

impl<S: IdScheme> Default for Ready<S> {
    fn default() -> Self {
        Self::new()
    }
}

impl<S: IdScheme> fmt::Debug for Ready<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ready").field("scheme", &S::NAME).finish_non_exhaustive()
    }
}
