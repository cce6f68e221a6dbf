//! Version 1: time since 1582, with its low bits first.

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase};

use crate::gregorian;

#[cfg(feature = "std")]
use idgen_core::Id;
#[cfg(feature = "std")]
use idgen_core::generator::{BuildError, Builder, Ready, Tailed};

/// A version 1 UUID. It has three fields: a 60-bit time, a 14-bit clock sequence and a 48-bit node.
/// The time counts steps of 100 ns since 1582, and its low bits are stored first.
///
/// Ids last until the year 5236. Their texts do not sort by time. [`UuidV6`](crate::UuidV6) has the
/// same fields in an order that sorts by time, and the two convert into each other.
///
/// A generator [without a node](Self::generator) draws 47 random bits of node for each id. It sets
/// the remaining bit, the multicast bit, so that the node is never the address of a real machine.
/// Ten bits of the clock sequence are random too. The other four bits count the ids within each
/// 100 ns tick. So up to 16 ids in a row can have the same time, but the time never goes back.
///
/// A generator [with a node](Self::with_node) draws the ten random bits of the clock sequence only
/// once, and never repeats a pair of time and counter. You supply the node: this crate never looks
/// up the machine's own address.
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
pub enum UuidV1 {}

impl IdScheme for UuidV1 {
    type Word = u128;
    const NAME: &'static str = "uuid-v1";
    const LAYOUT: Layout = gregorian::layout(&TIME, gregorian::PLAIN);
    const LINE: Layout = Self::COUNTED;
    const TIMEBASE: Option<Timebase> = Some(gregorian::TIMEBASE);
    const TEXT: Form = Form::Uuid;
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
    /// Returns a new id with a random node, without any set-up.
    ///
    /// Across all threads of the process, times never go back and no id is repeated. The child of a
    /// fork continues with its own random bits.
    ///
    /// # Panics
    /// If the operating system has no random bits, or the clock is before 1582 or after
    /// 5236.
    ///
    /// # Example
    /// ```
    /// use idgen_uuid::UuidV1;
    ///
    /// assert_ne!(UuidV1::generate(), UuidV1::generate());
    /// ```
    #[inline]
    #[must_use = "an id that is thrown away is lost"]
    #[doc(alias = "now_v1")]
    pub fn generate() -> Id<Self> {
        static IDS: Ready<UuidV1> = Ready::new();
        IDS.generate()
    }
}
