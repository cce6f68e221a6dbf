//! A deterministic generator for application tests.

use std::sync::Arc;

use idgen_core::clock::{ClockTicks, ScriptedClock};
use idgen_core::generator::{Builder, Generator, Shared};
use idgen_core::{FillError, GenerateError, Id, IdScheme, Stall, UnixTime, Window};

use crate::SplitMix64;

/// A deterministic generator, whose ids depend only on a seed and a start time.
///
/// The seed determines the node id. Time stands still unless you move the [`clock`](Self::clock).
/// The one exception is when a tick's sequence is exhausted: [`generate`](Generator::generate) then
/// waits, which advances the clock.
#[derive(Debug)]
pub struct TestGenerator<S: IdScheme> {
    shared: Shared<S, ClockTicks<Arc<ScriptedClock>>>,
    clock: Arc<ScriptedClock>,
}

/// Creates a deterministic generator from a seed and a start time between the years 1677 and 2262.
///
/// # Panics
/// Panics if the time is outside the scheme's range, or if the scheme has no timestamp, or has
/// random bits or data fields.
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
    let clock = Arc::new(ScriptedClock::at(time));
    let nodes = S::LAYOUT.node_bits();
    let node = SplitMix64::new(seed).next_u64() & u64::MAX.checked_shr(64 - nodes).unwrap_or(0);
    let start = S::TIMEBASE.map_or(0, |base| base.nearest_tick(time));

    let built =
        Builder::<S>::on(Arc::clone(&clock)).node(node).window(Window::from_start(start)).shared();
    match built {
        Ok(shared) => TestGenerator { shared, clock },
        Err(error) => panic!("cannot create a {} test generator at {time}: {error}", S::NAME),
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
        self.shared.try_generate()
    }

    fn generate(&self) -> Result<Id<S>, GenerateError> {
        self.shared.generate()
    }

    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        self.shared.try_fill(out)
    }

    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        self.shared.fill(out)
    }
}
