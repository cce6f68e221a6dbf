//! Defines what UUID versions 1 and 6 share: the Gregorian timestamp, and the fields after it.

use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout, MAX_FIELDS};
use idgen_core::{Timebase, UnixTime};

#[cfg(feature = "std")]
use idgen_core::blueprint::OptionalNode;

/// Ticks of 100 ns since 1582-10-15T00:00:00Z, the first day of the Gregorian calendar. They have
/// 60 bits and last until 5236-03-31.
///
/// RFC 9562, section 5.1.
pub(crate) const TIMEBASE: Timebase =
    Timebase::new(UnixTime::from_seconds(-12_219_292_800), Duration::from_nanos(100));

/// The fields after the time: the clock sequence and the node.
pub(crate) const PLAIN: &[Field] =
    &[Field::new(Kind::Sequence, 14).named("clock_seq"), Field::new(Kind::Node, 48)];

/// The fields after the time, for a generator that was given no node. They are a 4-bit counter, 57
/// random bits, and the multicast bit, which is set. That bit is the lowest bit of the first octet
/// in the UUID's node field.
pub(crate) const COUNTED: &[Field] = &[
    Field::new(Kind::Sequence, 4),
    Field::new(Kind::Random, 10).named("clock"),
    Field::new(Kind::Random, 7).named("node_high"),
    Field::new(Kind::Version(1), 1).named("multicast"),
    Field::new(Kind::Random, 40).named("node_low"),
];

/// The fields after the time, for a generator that was given a node. Four bits of the clock
/// sequence are a counter. The other ten are treated as extra high bits of the node.
pub(crate) const COUNTED_OF_NODE: &[Field] = &[
    Field::new(Kind::Sequence, 4),
    Field::new(Kind::Node, 10).named("clock"),
    Field::new(Kind::Node, 48),
];

/// The layout of the `time` fields, in the order that the UUID version prescribes, followed by the
/// fields in `rest`.
pub(crate) const fn layout(time: &[Field; 5], rest: &[Field]) -> Layout {
    let mut fields = [Field::new(Kind::Unused, 1); MAX_FIELDS];
    let (head, tail) = fields.split_at_mut(time.len());
    head.copy_from_slice(time);
    let (tail, _) = tail.split_at_mut(rest.len());
    tail.copy_from_slice(rest);
    let (fields, _) = fields.split_at(time.len() + rest.len());
    Layout::new(128, fields)
}

/// Number of nodes that 48 bits can hold.
#[cfg(feature = "std")]
const NODES: u64 = 1 << 48;

/// Number of values for the ten bits of the clock sequence that the counter does not use.
#[cfg(feature = "std")]
const CLOCKS: u64 = 1 << 10;

/// Extends a 48-bit node with ten random bits of clock sequence above it. The result is a node id
/// for the fields in [`COUNTED_OF_NODE`].
#[cfg(feature = "std")]
pub(crate) fn with_random_clock(node: u64) -> u64 {
    use idgen_core::random::{RandomSource, SystemRandom};

    let [.., low, high] = SystemRandom.word().to_be_bytes();
    u64::from(u16::from_be_bytes([high, low])) % CLOCKS * NODES + node
}

/// Describes the ids that have a node id. `time` has the version's first fields.
#[cfg(feature = "std")]
pub(crate) const fn optional_node(time: &[Field; 5]) -> OptionalNode {
    OptionalNode {
        line: layout(time, COUNTED_OF_NODE),
        node: |given| with_random_clock(given.unwrap_or(0)),
        max_drift: None,
    }
}

/// Converts an IEEE 802 (MAC) address to a number.
#[cfg(feature = "std")]
pub(crate) fn node_of(address: [u8; 6]) -> u64 {
    let [a, b, c, d, e, f] = address;
    u64::from_be_bytes([0, 0, a, b, c, d, e, f])
}

/// Gives version 1 or 6 its generators and their layouts. `$time` has the version's first fields.
/// The calling module imports the types that these items name.
macro_rules! generators {
    ($Version:ident, $time:ident) => {
        impl $Version {
            /// The layout for generators without a fixed node. The clock sequence consists of a
            /// 4-bit counter and 10 random bits. The node has 47 random bits.
            pub const COUNTED: Layout = gregorian::layout(&$time, gregorian::COUNTED);

            /// The layout for generators with a fixed node. The clock sequence consists of a 4-bit
            /// counter and 10 random bits that are chosen once. Those 10 bits are as constant as the node,
            /// so the layout counts them as the node's highest bits.
            pub const COUNTED_OF_NODE: Layout =
                gregorian::layout(&$time, gregorian::COUNTED_OF_NODE);
        }

        #[cfg(feature = "std")]
        impl $Version {
            /// Creates a generator that uses the system clock, and a new random node for each id.
            ///
            /// # Errors
            /// Returns an error if the system clock is before 1582 or after 5236.
            pub fn generator() -> Result<Tailed<Self>, BuildError> {
                Self::builder().tailed()
            }

            /// Returns a builder for a generator that uses a random node for each id. Finish it
            /// with [`Builder::tailed`].
            pub fn builder() -> Builder<Self> {
                Builder::new().refined(Self::COUNTED)
            }

            /// Returns a builder for a generator with this node. Finish it with
            /// [`Builder::shared`]. The node must be an IEEE 802 (MAC) address that no other
            /// generator uses at the same time. Nothing checks this, and two generators with the
            /// same node can produce duplicate ids.
            ///
            /// # Example
            /// ```
            /// use idgen_core::generator::Generator;
            #[doc = concat!(" use idgen_uuid::", stringify!($Version), ";")]
            ///
            /// let address = [0x9f, 0x6b, 0xde, 0xce, 0xd8, 0x46];
            #[doc = concat!(" let ids = ", stringify!($Version), "::with_node(address).shared()?;")]
            /// assert_eq!(ids.generate()?.node(), 0x9f6b_dece_d846);
            /// # Ok::<(), Box<dyn core::error::Error>>(())
            /// ```
            pub fn with_node(address: [u8; 6]) -> Builder<Self> {
                let node = gregorian::with_random_clock(gregorian::node_of(address));
                Builder::new().refined(Self::COUNTED_OF_NODE).node(node)
            }
        }

        #[cfg(feature = "std")]
        impl idgen_core::ReadyScheme for $Version {
            #[inline]
            fn generate() -> Id<Self> {
                Self::generate()
            }
        }
    };
}
pub(crate) use generators;
