//! UUID version 1: a timestamp since 1582, with its low bits first.

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase};

use crate::gregorian;

#[cfg(feature = "std")]
use idgen_core::Id;
#[cfg(feature = "std")]
use idgen_core::blueprint::OptionalNode;
#[cfg(feature = "std")]
use idgen_core::generator::{BuildError, Builder, Ready, Tailed};

/// A version 1 UUID: a 60-bit timestamp, a 14-bit clock sequence and a 48-bit node.
///
/// Call [`UuidV1::generate()`](Self::generate), which needs no setup. Its ids have the type
/// `Id<UuidV1>`; this type only names the scheme.
///
/// The timestamp counts 100 ns intervals since 1582, and lasts until the year 5236. Its low bits
/// are stored first, so these UUIDs do not sort by time. [`UuidV6`](crate::UuidV6) has the same
/// fields in a sortable order, and you can convert between the two versions.
///
/// [`generate`](Self::generate) and other generators [without a node](Self::generator) fill the node
/// field with 47 new random bits for each id. They set the remaining bit, the multicast bit, so that
/// the node is never the MAC address of a real machine. Ten bits of the clock sequence are random
/// too, and the other four count the ids within each 100 ns tick. Up to 16 consecutive ids can
/// therefore have the same timestamp, but the timestamp never decreases.
///
/// A generator [with a node](Self::with_node) picks the ten random bits of the clock sequence only
/// once, and never repeats a combination of timestamp and counter. You supply the node: this crate
/// never looks up the machine's MAC address.
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_uuid::UuidV1;
///
/// let id: Id<UuidV1> = "c232ab00-9414-11ec-b3c8-9f6bdeced846".parse()?;
/// assert_eq!(id.time().unwrap().to_string(), "2022-02-22T19:22:22Z");
/// assert_eq!((id.node(), id.sequence()), (0x9f6b_dece_d846, 0x33c8));
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
///
/// # Source
/// RFC 9562, sections 5.1, 6.1 (overruns), 6.3 and 6.10 (nodes).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum UuidV1 {} // the type of its ids is `Id<UuidV1>`

idgen_core::scheme_is_no_id!(UuidV1);

impl IdScheme for UuidV1 {
    type Word = u128;
    const NAME: &'static str = "uuid-v1";
    const LAYOUT: Layout = gregorian::layout(&TIME, gregorian::PLAIN);
    const LINE: Layout = Self::COUNTED;
    const TIMEBASE: Option<Timebase> = Some(gregorian::TIMEBASE);
    const TEXT: Form = Form::Uuid;

    #[cfg(feature = "std")]
    const OPTIONAL_NODE: Option<OptionalNode> = Some(gregorian::optional_node(&TIME));
}

/// The first 66 bits: time, version and variant.
const TIME: [Field; 5] = [
    Field::new(Kind::Tick, 32).named("time_low").holding_from(0),
    Field::new(Kind::Tick, 16).named("time_mid").holding_from(32),
    Field::new(Kind::Version(1), 4).named("ver"),
    Field::new(Kind::Tick, 12).named("time_high").holding_from(48),
    Field::new(Kind::Version(2), 2).named("var"),
];

gregorian::generators!(UuidV1, TIME);

#[cfg(feature = "std")]
impl UuidV1 {
    /// Generates a UUID with a random node. This needs no setup.
    ///
    /// Across all threads of the process, timestamps never decrease and no id is repeated. A forked
    /// child uses different random bits from its parent.
    ///
    /// # Panics
    /// Panics if the operating system cannot provide random bytes, or if the system clock is before
    /// 1582 or after 5236.
    ///
    /// # Example
    /// ```
    /// use idgen_uuid::UuidV1;
    ///
    /// assert_ne!(UuidV1::generate(), UuidV1::generate());
    /// ```
    #[inline]
    #[must_use = "generating an id has no effect unless you use it"]
    #[doc(alias = "now_v1")]
    pub fn generate() -> Id<Self> {
        static IDS: Ready<UuidV1> = Ready::new();
        IDS.generate()
    }
}
