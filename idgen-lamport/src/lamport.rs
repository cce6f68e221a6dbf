//! Lamport's clocks: a counter and a node.

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase};

#[cfg(feature = "std")]
use idgen_core::Scheme;
#[cfg(feature = "std")]
use idgen_core::blueprint::{Blueprint, Inlined};
#[cfg(feature = "std")]
use idgen_core::catalog::Settings;
#[cfg(feature = "std")]
use idgen_core::clock::{SystemClock, Timeless};
#[cfg(feature = "std")]
use idgen_core::generator::{BuildError, Builder, ErasedGenerator, Start};

/// A Lamport clock id: a zero sign bit, a 53-bit counter and a 10-bit node id. Comparing ids as
/// integers gives Lamport's total order of events.
///
/// To get a generator, call `idgen::Ids::<Lamport>::from_env()`, which leases a node id. Its ids
/// have the type `Id<Lamport>`; this type only names the scheme.
///
/// The counter of an event is greater than the counters of all events before it. Events that are
/// independent of each other may have the same counter, and then sort by node. At a million events
/// per second, the counter lasts 285 years. The counter fits a JavaScript number, and the id fits a
/// signed 64-bit integer.
///
/// After a restart, a clock must not count from 0 again. Each node id is therefore granted its
/// counter values in successive ranges, called [windows](idgen_core::Window), and a restarted clock
/// continues in the next window. A window must be recorded durably before any of its ids is issued.
///
/// # Example
/// ```
/// use idgen_core::{Id, layout::Parts};
/// use idgen_lamport::Lamport;
///
/// let id = Id::<Lamport>::from_parts(Parts { tick: 42, node: 7, ..Parts::default() })?;
/// assert_eq!(id.to_string(), "43015");
/// assert_eq!((id.field("counter"), id.node(), id.time()), (Some(42), 7, None));
/// # Ok::<(), idgen_core::layout::RangeError>(())
/// ```
///
/// # Source
/// L. Lamport, *Time, Clocks, and the Ordering of Events in a Distributed System*, Communications
/// of the ACM 21(7), 1978: rules IR1 and IR2, and the total order of section 3.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Lamport {} // an id is an `Id<Lamport>`, from `Ids::<Lamport>::from_env()?`

idgen_core::scheme_is_no_id!(Lamport);

impl IdScheme for Lamport {
    type Word = u64;
    const NAME: &'static str = "lamport";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 1),
            Field::new(Kind::Tick, 53).named("counter"),
            Field::new(Kind::Node, 10),
        ],
    );
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Decimal;
}

#[cfg(feature = "std")]
impl Lamport {
    /// Returns a builder for a clock. Set a node id and a window, and finish with
    /// [`Builder::shared`].
    ///
    /// Nothing checks that the node id is unique, or records the window. Two clocks with the same
    /// node id and overlapping windows issue duplicate ids, even if one runs after the other.
    /// `idgen::Ids` manages both for you.
    ///
    /// # Example
    /// ```
    /// use idgen_core::{Stall, Window};
    /// use idgen_core::generator::Generator;
    /// use idgen_lamport::{Lamport, LogicalClock};
    ///
    /// let clock = Lamport::builder().node(7).window(Window::new(0, 1_000)?).shared()?;
    /// let far = "2048007".parse()?; // counter 2000, from an earlier run of node 7
    /// clock.observe(far)?;
    /// assert!(matches!(clock.try_generate(), Err(Stall::WindowEnded { end: 1_000, .. })));
    /// // The store of windows grants the next window, starting at that counter.
    /// clock.line().grant(Window::new(clock.line().next(), 3_000)?)?;
    /// assert_eq!(clock.tick()?.tick(), 2_001);
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    pub fn builder() -> Builder<Self, Timeless<SystemClock>> {
        Builder::<Self>::over(Timeless::new(SystemClock))
    }
}

/// Builds the catalog's generator.
///
/// If the settings give a window, the generator counts within it. Otherwise the counter follows the
/// system's clock, in microseconds since 1970. The 53 bits last until 2255 at that rate.
#[cfg(feature = "std")]
pub(crate) fn generator(settings: &Settings) -> Result<Box<dyn ErasedGenerator>, BuildError> {
    if settings.start != Start::Static {
        return Inlined::<Lamport>::boxed(settings);
    }

    let timed = Scheme { timebase: Some(Timebase::UNIX_MICROS), ..Scheme::of::<Lamport>() };
    Ok(Blueprint::new(timed)?.generator(settings)?.into_box())
}
