//! Hybrid logical clocks: physical time, a logical count, and a node.

use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase, UnixTime};

#[cfg(feature = "std")]
use idgen_core::Window;
#[cfg(feature = "std")]
use idgen_core::blueprint::OptionalNode;
#[cfg(feature = "std")]
use idgen_core::clock::Ticks;
#[cfg(feature = "std")]
use idgen_core::generator::{BuildError, Builder, Shared};
#[cfg(feature = "std")]
use idgen_core::observer::Observer;
#[cfg(feature = "std")]
use idgen_core::random::{RandomSource, SystemRandom};

/// A hybrid logical clock id: a 48-bit Unix timestamp in milliseconds, a 16-bit logical counter and
/// a 64-bit node id.
///
/// To get a generator, call `idgen::Ids::<Hlc>::from_env()`. Its ids have the type `Id<Hlc>`; this
/// type only names the scheme.
///
/// These ids are in causal order, like those of a Lamport clock, but also contain the time. They
/// follow the paper cited below:
///
/// - The milliseconds (*l* in the paper) are the time of this machine's clock, or the latest time
///   seen in any id if that is later.
/// - The logical count (*c*) grows while the milliseconds stay the same.
///
/// Whatever a machine has observed, its ids are never more than [`MAX_OFFSET`](Self::MAX_OFFSET)
/// ahead of its own clock. Ids last until the year 10889.
///
/// # Example
/// ```
/// use idgen_core::{Id, layout::Parts};
/// use idgen_lamport::Hlc;
///
/// let parts = Parts { tick: 1_577_836_800_000, sequence: 3, node: 7, payload: 0 };
/// let id = Id::<Hlc>::from_parts(parts)?;
/// assert_eq!(id.to_string(), "016f5e66e80000030000000000000007");
/// assert_eq!(id.time().unwrap().to_string(), "2020-01-01T00:00:00Z");
/// assert_eq!(id.field("logical"), Some(3));
/// # Ok::<(), idgen_core::layout::RangeError>(())
/// ```
///
/// # Source
/// S. Kulkarni, M. Demirbas, D. Madappa, B. Avva, M. Leone, *Logical Physical Clocks*, OPODIS 2014:
/// the algorithm of figure 5, the bounds of section 3.3, and the compact 48 and 16 bits of section
/// 4.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Hlc {} // the type of its ids is `Id<Hlc>`

idgen_core::scheme_is_no_id!(Hlc);

impl IdScheme for Hlc {
    type Word = u128;
    const NAME: &'static str = "hlc";
    const LAYOUT: Layout = Layout::new(
        128,
        &[
            Field::new(Kind::Tick, 48),
            Field::new(Kind::Sequence, 16).named("logical"),
            Field::new(Kind::Node, 64),
        ],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
    const TEXT: Form = Form::Hex;

    #[cfg(feature = "std")]
    const OPTIONAL_NODE: Option<OptionalNode> = Some(OptionalNode {
        line: Self::LAYOUT,
        node: |given| given.unwrap_or_else(random_node),
        max_drift: Some(Self::MAX_OFFSET),
    });
}

impl Hlc {
    /// The default limit on how far the clocks of two machines may disagree (ε in the paper by
    /// Kulkarni et al.). A machine neither issues nor accepts an id that is more than this limit
    /// ahead of its own clock.
    pub const MAX_OFFSET: Duration = Duration::from_millis(500);
}

#[cfg(feature = "std")]
impl Hlc {
    /// Creates a hybrid clock that uses a random node id and the system clock. It needs no
    /// coordination, and starts immediately.
    ///
    /// Among a million clocks, the probability that two have the same node id is 2.7e-8. Even two
    /// such clocks repeat an id only if they use the same millisecond.
    ///
    /// Order is not guaranteed right after a restart. The ids from before the restart may be up to
    /// [`MAX_OFFSET`](Self::MAX_OFFSET) ahead of real time. Until real time has passed them, new
    /// ids can be smaller than those old ids.
    ///
    /// # Errors
    /// Returns an error if the operating system's clock is before 1970.
    pub fn clock() -> Result<Shared<Self>, BuildError> {
        Self::builder().node(random_node()).window(Window::from_start(0)).shared()
    }

    /// Returns a builder for a clock with a node id that you choose. Finish it with
    /// [`Builder::shared`]. Nothing checks that the node id is unique, and two clocks that share
    /// one can issue duplicate ids.
    ///
    /// If you set no window, the clock starts just over [`MAX_OFFSET`](Self::MAX_OFFSET) in the
    /// future. Its ids are then greater than any that this node id issued before a restart. Call
    /// [`settle`](Self::settle) to wait until real time has caught up.
    pub fn builder() -> Builder<Self> {
        Builder::new().max_drift(Self::MAX_OFFSET)
    }

    /// Blocks until real time reaches the timestamp of the HLC's next id, but for no longer than
    /// the allowed drift plus one tick. Once real time has caught up, every machine with an
    /// accurate system clock accepts this HLC's ids.
    ///
    /// # Example
    /// This example uses a fixed node id. Nothing stops a second generator from using the same one
    /// and issuing duplicate ids, so applications should use `idgen::Ids`, which leases its node
    /// id.
    /// ```
    /// use core::time::Duration;
    /// use idgen_lamport::{Hlc, LogicalClock};
    ///
    /// let clock = Hlc::builder().node(7).max_drift(Duration::from_millis(5)).shared()?;
    /// Hlc::settle(&clock);
    /// assert_eq!(clock.tick()?.node(), 7);
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    pub fn settle<T: Ticks, O: Observer>(clock: &Shared<Self, T, O>) {
        clock.settle();
    }
}

#[cfg(feature = "std")]
fn random_node() -> u64 {
    let bytes = SystemRandom.word().to_ne_bytes();
    let (halves, _) = bytes.as_chunks();
    u64::from_ne_bytes(halves[0])
}
