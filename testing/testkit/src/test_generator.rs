//! A deterministic generator for application tests.

use std::sync::Arc;

use idgen_core::blueprint::{Blueprint, Method};
use idgen_core::clock::{ClockTicks, ScriptedClock};
use idgen_core::generator::{BuildError, Builder, Generator, Shared, Tailed, Ticked};
use idgen_core::observer::Silent;
use idgen_core::random::ScriptedRandom;
use idgen_core::{FillError, GenerateError, Id, IdScheme, Scheme, Stall, UnixTime, Window};

use crate::SplitMix64;

/// A deterministic generator, whose ids depend only on a seed and a start time.
///
/// The seed determines the node id, the random bits, and data such as a shard. Time stands still
/// unless you move the [`clock`](Self::clock). The one exception is when a tick's sequence is
/// exhausted: [`generate`](Generator::generate) then waits, which advances the clock.
///
/// Two seeds can have the same node id. Unlike a real handle, this generator fails while its clock
/// is set back by over a second.
#[derive(Debug)]
pub struct TestGenerator<S: IdScheme> {
    ids: Seeded<S>,
    clock: Arc<ScriptedClock>,
}

type Ticks = ClockTicks<Arc<ScriptedClock>>;

/// The kind of generator that suits the layout.
#[derive(Debug)]
enum Seeded<S: IdScheme> {
    Shared(Shared<S, Ticks>),
    Ticked(Ticked<S, Ticks>),
    Tailed(Tailed<S, Ticks, Silent, ScriptedRandom>),
}

/// Creates a deterministic generator from a seed and a start time between the years 1677 and 2262.
///
/// Use it if a test must move the clock. Otherwise `idgen::Ids::for_test` is simpler, and also
/// supports schemes without a timestamp.
///
/// # Panics
/// Panics if the scheme has no timestamp, or the time is outside the scheme's range.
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
/// use core::time::Duration;
/// use idgen_core::generator::Generator;
/// use idgen_testkit::create_test_generator;
///
/// let ids = create_test_generator::<Snowflake>(42, UnixTime::from_millis(1_000));
/// let again = create_test_generator::<Snowflake>(42, UnixTime::from_millis(1_000));
/// assert_eq!(ids.generate()?, again.generate()?);
///
/// ids.clock().advance(Duration::from_millis(5));
/// assert_eq!(ids.generate()?.tick(), 1_005);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[must_use]
pub fn create_test_generator<S: IdScheme>(seed: u64, time: UnixTime) -> TestGenerator<S> {
    let Some(base) = S::TIMEBASE else {
        panic!(
            "{} ids have no timestamp, so a test has no clock to move; for repeatable ids, call \
             `Ids::for_test`",
            S::NAME
        );
    };

    let clock = Arc::new(ScriptedClock::at(time));
    let window = Window::from_start(base.nearest_tick(time));
    match Seeded::new(Builder::on(Arc::clone(&clock)).window(window), seed) {
        Ok(ids) => TestGenerator { ids, clock },
        Err(error) => panic!("cannot create a {} test generator at {time}: {error}", S::NAME),
    }
}

impl<S: IdScheme> Seeded<S> {
    fn new(builder: Builder<S, Ticks>, seed: u64) -> Result<Self, BuildError> {
        let blueprint = Blueprint::of::<S>()?;
        let random = ScriptedRandom::new(seed);

        // A UUIDv6 has a node field, but its usual generator fills that with random bits.
        let usual_method = Method::of(&Scheme { layout: S::LINE, ..Scheme::of::<S>() });
        if blueprint.method() == Method::Ticked && usual_method == Ok(Method::Tailed) {
            return builder.refined(S::LINE).tailed_from(random).map(Self::Tailed);
        }

        let node_mask = u64::MAX.checked_shr(64 - S::LAYOUT.node_bits()).unwrap_or(0);
        let builder = builder.node(SplitMix64::new(seed).next_u64() & node_mask);
        match blueprint.method() {
            Method::Shared | Method::Timeless => builder.shared().map(Self::Shared),
            Method::Ticked => builder.ticked().map(Self::Ticked),
            Method::WithPayload | Method::Tailed | Method::Drawn => {
                builder.refined(blueprint.counted()).tailed_from(random).map(Self::Tailed)
            }
        }
    }

    fn generator(&self) -> &dyn Generator<Scheme = S> {
        match self {
            Self::Shared(ids) => ids,
            Self::Ticked(ids) => ids,
            Self::Tailed(ids) => ids,
        }
    }
}

impl<S: IdScheme> TestGenerator<S> {
    /// Returns the generator's clock, so that a test can move it.
    #[must_use]
    pub fn clock(&self) -> &ScriptedClock {
        &self.clock
    }
}

impl<S: IdScheme> Generator for TestGenerator<S> {
    type Scheme = S;

    fn try_generate(&self) -> Result<Id<S>, Stall> {
        self.ids.generator().try_generate()
    }

    fn generate(&self) -> Result<Id<S>, GenerateError> {
        self.ids.generator().generate()
    }

    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        self.ids.generator().try_fill(out)
    }

    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        self.ids.generator().fill(out)
    }
}
