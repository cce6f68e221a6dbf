//! One field of a layout: its name, its purpose, and its number of bits.

use core::fmt;
use core::str::FromStr;

use crate::Name;
use crate::ValueError;

/// The purpose of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Kind {
    /// Bits that are always zero, such as a sign bit or reserved bits.
    Unused,
    /// The timestamp, in ticks since the epoch, or the counter of a logical clock.
    Tick,
    /// The node id or a part of it, such as a worker, machine, datacenter or process id.
    Node,
    /// A node id, or part of one, that identifies the database shard in which the data is stored.
    Shard,
    /// The sequence number, which distinguishes the ids that a node generates within one tick.
    Sequence,
    /// Bits that are chosen at random.
    Random,
    /// Scheme-defined data, such as a hash or an embedded id. If the layout also has a tick and a
    /// node id, the caller supplies the value.
    Data,
    /// A constant that marks the format, such as a UUID's version and variant.
    Version(u64),
    /// A value that [`IdScheme::compute`](crate::IdScheme::compute) derives from the rest of the id,
    /// such as a checksum. It must be the layout's last field.
    ///
    /// A layout does not know that code, so it packs this field as 0, and accepts any value in it.
    /// [`Id`](crate::Id) fills the field in, and verifies it.
    Computed,
}

impl Kind {
    /// Returns the name of the kind: `unused`, `tick`, `node`, `shard`, `sequence`, `random`,
    /// `data`, `version` or `computed`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Unused => "unused",
            Self::Tick => "tick",
            Self::Node => "node",
            Self::Shard => "shard",
            Self::Sequence => "sequence",
            Self::Random => "random",
            Self::Data => "data",
            Self::Version(_) => "version",
            Self::Computed => "computed",
        }
    }

    /// `==` for a `const fn`, which cannot call a trait's method.
    #[cfg(feature = "std")]
    pub(super) const fn equals(self, other: Self) -> bool {
        match self {
            Self::Unused => matches!(other, Self::Unused),
            Self::Tick => matches!(other, Self::Tick),
            Self::Node => matches!(other, Self::Node),
            Self::Shard => matches!(other, Self::Shard),
            Self::Sequence => matches!(other, Self::Sequence),
            Self::Random => matches!(other, Self::Random),
            Self::Data => matches!(other, Self::Data),
            Self::Version(own) => matches!(other, Self::Version(value) if value == own),
            Self::Computed => matches!(other, Self::Computed),
        }
    }

    pub(super) const fn role(self) -> Role {
        match self {
            // A computed field is no part of an id's identity, so a generator must never count in it.
            Self::Unused | Self::Version(_) | Self::Computed => Role::Constant,
            Self::Tick => Role::Tick,
            Self::Node | Self::Shard => Role::Node,
            Self::Sequence => Role::Sequence,
            Self::Random | Self::Data => Role::Payload,
        }
    }
}

/// Parses the name of a kind, or one of these common aliases:
///
/// - `worker`, `machine`, `datacenter` and `process` for a node;
/// - `timestamp` for a tick;
/// - `counter` for a sequence.
///
/// [`Kind::Version`] cannot be parsed from a name, because it also needs a value. Neither can
/// [`Kind::Computed`], which needs code.
impl FromStr for Kind {
    type Err = ValueError;

    fn from_str(name: &str) -> Result<Self, ValueError> {
        Ok(match name {
            "unused" | "sign" | "reserved" => Self::Unused,
            "tick" | "time" | "timestamp" => Self::Tick,
            "node" | "worker" | "machine" | "datacenter" | "process" => Self::Node,
            "shard" => Self::Shard,
            "sequence" | "counter" => Self::Sequence,
            "random" => Self::Random,
            "data" => Self::Data,
            "computed" => return Err(ValueError::new(NEEDS_CODE)),
            _ => return Err(UNKNOWN_KIND),
        })
    }
}

pub(super) const NEEDS_CODE: &str =
    "a computed field needs code; define the scheme as a Rust type that implements IdScheme";

const UNKNOWN_KIND: ValueError =
    ValueError::new("unknown field kind; use unused, tick, node, shard, sequence, random or data");

/// Which member of [`Parts`](super::Parts) a field belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Constant,
    Tick,
    Node,
    Sequence,
    Payload,
}

impl Role {
    pub(super) const fn equals(self, other: Self) -> bool {
        self as u8 == other as u8
    }

    pub(super) const fn label(self) -> &'static str {
        match self {
            Self::Constant => "constant",
            Self::Tick => "tick",
            Self::Node => "node id",
            Self::Sequence => "sequence",
            Self::Payload => "payload",
        }
    }
}

/// A named group of 1 to 64 contiguous bits.
///
/// If a layout has several fields of one kind, they form a single number. For example, a datacenter
/// field and a worker field make up the node id. The first field holds the highest bits, unless you
/// set another order with [`holding_from`](Self::holding_from).
///
/// # Example
/// ```
/// use idgen_core::layout::{Field, Kind};
///
/// const WORKER: Field = Field::new(Kind::Node, 5).named("worker");
/// assert_eq!((WORKER.name().as_str(), WORKER.bits()), ("worker", 5));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Field {
    pub(super) name: Name,
    pub(super) kind: Kind,
    pub(super) bits: u8,
    /// The position of this field's lowest bit within the id. The layout sets it.
    pub(super) offset: u8,
    /// Where this field starts within the number that all fields of its kind form together. For
    /// example, it is 5 for a datacenter field above a worker field of 5 bits. It is `UNSET` until
    /// `holding_from` or the layout sets it.
    pub(super) low: u8,
}

pub(super) const UNSET: u8 = u8::MAX;

impl Field {
    /// Creates a field with the given kind and width. The field is named after its kind.
    ///
    /// [`Layout::new`](super::Layout::new) checks that the width is between 1 and 64 bits.
    #[must_use]
    pub const fn new(kind: Kind, bits: u8) -> Self {
        Self { name: Name::new(kind.name()), kind, bits, offset: 0, low: UNSET }
    }

    /// Returns this field with a custom name, such as `worker` instead of `node`.
    ///
    /// # Panics
    /// Panics if `name` is not a valid [`Name`]. In a constant, the panic becomes a compile error.
    #[must_use]
    pub const fn named(self, name: &str) -> Self {
        self.with_name(Name::new(name))
    }

    /// Returns this field with a name that has already been validated.
    #[must_use]
    pub const fn with_name(mut self, name: Name) -> Self {
        self.name = name;
        self
    }

    /// Sets which bits this field holds of a value that is split across several fields. `bit` is
    /// the position, within that value, of the field's lowest bit.
    ///
    /// All fields of one kind form a single number, by default with the highest bits in the first
    /// field. Use this method for layouts with another order. For example, UUID version 1 has the
    /// lowest bits of its timestamp first.
    #[must_use]
    pub const fn holding_from(mut self, bit: u8) -> Self {
        self.low = bit;
        self
    }

    /// Returns the name of the field.
    #[must_use]
    pub const fn name(&self) -> Name {
        self.name
    }

    /// Returns the purpose of the field.
    #[must_use]
    pub const fn kind(&self) -> Kind {
        self.kind
    }

    /// Returns the field's width, from 1 to 64 bits.
    #[must_use]
    pub const fn bits(&self) -> u8 {
        self.bits
    }

    /// Returns the position of this field's lowest bit within the id, 0 to 127. It is meaningful
    /// only for a field of a layout.
    #[must_use]
    pub const fn offset(&self) -> u8 {
        self.offset
    }

    /// Returns the greatest value that the field can hold.
    #[must_use]
    pub const fn max(&self) -> u64 {
        u64::MAX >> (64 - self.bits)
    }

    /// Extracts this field's value from the id `word`. The field must come from that id's layout.
    #[must_use]
    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "masked to the field's 64 bits at most")]
    pub const fn of(&self, word: u128) -> u64 {
        (word >> self.offset) as u64 & self.max()
    }
}

impl fmt::Debug for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

/// Formats the field in the syntax that the layout parser accepts: `worker(node)=5`, `tick=41`,
/// `version(=7)=4`.
impl fmt::Display for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name.as_str())?;
        match self.kind {
            Kind::Version(value) => write!(f, "(={value})")?,
            kind if kind.name() != self.name.as_str() => write!(f, "({})", kind.name())?,
            _ => {}
        }
        write!(f, "={}", self.bits)
    }
}
