//! UUID version 6 has the fields of version 1, reordered so that ids sort by time.

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Id, IdScheme, Timebase};

use crate::{UuidV1, gregorian};

#[cfg(feature = "std")]
use idgen_core::blueprint::OptionalNode;
#[cfg(feature = "std")]
use idgen_core::generator::{BuildError, Builder, Ready, Tailed};

/// A version 6 UUID: a sortable 60-bit timestamp, a 14-bit clock sequence and a 48-bit node.
///
/// Call [`UuidV6::generate()`](Self::generate), which needs no setup. Its ids have the type
/// `Id<UuidV6>`; this type only names the scheme.
///
/// The timestamp counts 100 ns intervals since 1582, and lasts until the year 5236. These UUIDs sort
/// by time, both as numbers and as strings, and the ids of one generator are strictly increasing.
/// [`UuidV1`] has the same fields in a different order, and you can convert between the two versions.
///
/// Generators [without a node](Self::generator) and [with one](Self::with_node) fill the clock
/// sequence and the node as those of [`UuidV1`] do.
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_uuid::UuidV6;
///
/// let id: Id<UuidV6> = "1ec9414c-232a-6b00-b3c8-9f6bdeced846".parse()?;
/// assert_eq!(id.time().unwrap().to_string(), "2022-02-22T19:22:22Z");
/// assert_eq!((id.node(), id.sequence()), (0x9f6b_dece_d846, 0x33c8));
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
///
/// # Source
/// RFC 9562, sections 5.6, 6.1 (overruns), 6.3 and 6.10 (nodes).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum UuidV6 {} // the type of its ids is `Id<UuidV6>`

idgen_core::scheme_is_no_id!(UuidV6);

impl IdScheme for UuidV6 {
    type Word = u128;
    const NAME: &'static str = "uuid-v6";
    const LAYOUT: Layout = gregorian::layout(&TIME, gregorian::PLAIN);
    const LINE: Layout = Self::COUNTED;
    const TIMEBASE: Option<Timebase> = Some(gregorian::TIMEBASE);
    const TEXT: Form = Form::Uuid;

    #[cfg(feature = "std")]
    const OPTIONAL_NODE: Option<OptionalNode> = Some(gregorian::optional_node(&TIME));
}

/// The first 66 bits: time, version and variant.
const TIME: [Field; 5] = [
    Field::new(Kind::Tick, 32).named("time_high"),
    Field::new(Kind::Tick, 16).named("time_mid"),
    Field::new(Kind::Version(6), 4).named("ver"),
    Field::new(Kind::Tick, 12).named("time_low"),
    Field::new(Kind::Version(2), 2).named("var"),
];

gregorian::generators!(UuidV6, TIME);

impl UuidV6 {
    /// Converts a version 1 UUID to the version 6 UUID with the same time, clock sequence and node.
    ///
    /// # Example
    /// ```
    /// use idgen_uuid::{UuidV1, UuidV6};
    ///
    /// let v1 = "c232ab00-9414-11ec-b3c8-9f6bdeced846".parse()?;
    /// let v6 = UuidV6::from_v1(v1);
    /// assert_eq!(v6.to_string(), "1ec9414c-232a-6b00-b3c8-9f6bdeced846");
    /// assert_eq!(UuidV1::from_v6(v6), v1);
    /// # Ok::<(), idgen_core::ParseIdError>(())
    /// ```
    #[must_use]
    pub fn from_v1(id: Id<UuidV1>) -> Id<Self> {
        match Id::from_parts(id.parts()) {
            Ok(id) => id,
            Err(error) => unreachable!("versions 1 and 6 have fields of the same widths: {error}"),
        }
    }
}

impl UuidV1 {
    /// Converts a version 6 UUID to the version 1 UUID with the same time, clock sequence and node.
    ///
    /// # Example
    /// ```
    /// use idgen_uuid::{UuidV1, UuidV6};
    ///
    /// let v6 = "1ec9414c-232a-6b00-b3c8-9f6bdeced846".parse()?;
    /// let v1 = UuidV1::from_v6(v6);
    /// assert_eq!(v1.to_string(), "c232ab00-9414-11ec-b3c8-9f6bdeced846");
    /// assert_eq!(UuidV6::from_v1(v1), v6);
    /// # Ok::<(), idgen_core::ParseIdError>(())
    /// ```
    #[must_use]
    pub fn from_v6(id: Id<UuidV6>) -> Id<Self> {
        match Id::from_parts(id.parts()) {
            Ok(id) => id,
            Err(error) => unreachable!("versions 1 and 6 have fields of the same widths: {error}"),
        }
    }
}

#[cfg(feature = "std")]
impl UuidV6 {
    /// Generates a UUID with a random node. This needs no setup.
    ///
    /// Each id is greater than all earlier ids from this function, on any thread. A forked child
    /// uses different random bits from its parent.
    ///
    /// # Panics
    /// Panics if the operating system cannot provide random bytes, or if the system clock is before
    /// 1582 or after 5236.
    ///
    /// # Example
    /// ```
    /// use idgen_uuid::UuidV6;
    ///
    /// assert!(UuidV6::generate() < UuidV6::generate());
    /// ```
    #[inline]
    #[must_use = "generating an id has no effect unless you use it"]
    #[doc(alias = "now_v6")]
    pub fn generate() -> Id<Self> {
        static IDS: Ready<UuidV6> = Ready::new();
        IDS.generate()
    }
}
