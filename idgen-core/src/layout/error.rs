//! Errors for invalid layouts, for numbers that do not fit a field, and for integers that are not
//! ids.

use core::fmt;

use super::field::NEEDS_CODE;
use crate::Name;

/// An error for an invalid layout, or for a layout or block of node ids that a generator or decoder
/// cannot use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum LayoutError {
    /// The id is neither 64 nor 128 bits wide, or its width differs from that of the integer type
    /// that should hold it.
    Width {
        /// The requested width of the id, in bits.
        width: u8,
    },
    /// The layout has no fields, or more than 12. In a string, the limit is 11 unless the first
    /// field is `unused`.
    FieldCount {
        /// The number of fields that were given.
        count: usize,
    },
    /// A field's width is not between 1 and 64 bits.
    FieldBits {
        /// The name of the field.
        name: Name,
        /// The requested width of the field, in bits.
        bits: u8,
    },
    /// The widths of the fields do not add up to the width of the id.
    Sum {
        /// The total width of the fields, in bits.
        sum: u32,
        /// The width of the id, in bits.
        width: u8,
    },
    /// Two fields have the same name.
    DuplicateName {
        /// The name that is used more than once.
        name: Name,
    },
    /// The value of a constant field does not fit in that field.
    Version {
        /// The name of the field.
        name: Name,
        /// The value that does not fit.
        value: u64,
        /// The width of the field, in bits.
        bits: u8,
    },
    /// A computed field does not have the id's lowest bits, so it could change the order of ids.
    ComputedNotLast {
        /// The name of the field.
        name: Name,
    },
    /// A layout string has a computed field, which only a Rust type can fill.
    ComputedInText,
    /// A value is split across several fields, and those fields overlap or leave a gap in its bits.
    Tiling {
        /// The name of the affected part of the id: the tick, node id, sequence or payload.
        what: &'static str,
    },
    /// The tick, node id or sequence has more than 64 bits, summed over its fields.
    TooWide {
        /// The name of the part that is too wide: the tick, node id or sequence.
        what: &'static str,
        /// The total width of that part's fields, in bits.
        bits: u32,
    },
    /// A generator's 64-bit counter is too small for this layout. The counter holds the tick and
    /// the sequence. If the generator owns a block of 2^k node ids, the counter holds k more bits.
    PositionBits {
        /// The combined width of the tick, the sequence and the block, in bits.
        bits: u32,
    },
    /// The sequence has more than 63 bits, so it would fill a generator's whole 64-bit counter. If
    /// the generator owns a block of 2^k node ids, those k bits count towards the limit too.
    SequenceBits {
        /// The combined width of the sequence and the block, in bits.
        bits: u32,
    },
    /// The tick and the sequence are split across more than four separate groups of bits.
    Scattered,
    /// A generator was given an invalid block (a range of consecutive node ids). The block must fit
    /// in the node field, and must start at a multiple of its size. For example, a block of 4 node
    /// ids can start at node id 8, but not at 6.
    Block {
        /// The first node id in the block.
        node: u64,
        /// The base-2 logarithm of the number of node ids in the block.
        bits: u32,
        /// The width of the layout's node id, in bits.
        node_bits: u32,
    },
    /// The string is not a valid layout description.
    Text {
        /// The byte offset of the invalid item in the string.
        at: usize,
        /// A description of what the parser expected at that offset.
        expected: &'static str,
    },
}

impl fmt::Display for LayoutError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Width { width } => {
                write!(f, "invalid id width of {width} bits; choose 64 or 128")
            }
            Self::FieldCount { count } => write!(f, "the layout has {count} fields; use 1 to 12"),
            Self::FieldBits { name, bits: 0 } => {
                write!(f, "field '{name}' has 0 bits; use 1 to 64")
            }
            Self::FieldBits { name, bits } => write!(
                f,
                "field '{name}' has {bits} bits, but the limit is 64; shorten it, or split it as \
                 in 'high(random)=16:low(random)=64'"
            ),
            Self::Sum { sum, width } => write!(
                f,
                "the fields have {sum} bits, but the id has {width}; add or remove bits, or put \
                 the remaining bits in an unused field"
            ),
            Self::DuplicateName { name } => {
                write!(f, "two fields are named '{name}'; rename one of them")
            }
            Self::Version { name, value, bits } => {
                write!(f, "version {value} does not fit in the {bits}-bit field '{name}'")
            }
            Self::ComputedNotLast { name } => {
                write!(f, "the computed field '{name}' is not the last field; move it to the end")
            }
            Self::ComputedInText => f.write_str(NEEDS_CODE),
            Self::Tiling { what } => write!(
                f,
                "the fields of the {what} overlap or leave gaps; together they must hold each of \
                 its bits once"
            ),
            Self::TooWide { what, bits } => {
                write!(f, "the {what} has {bits} bits in all its fields; the limit is 64")
            }
            Self::PositionBits { bits } => write!(
                f,
                "tick, sequence and block have {bits} bits together, but the limit is 64; shorten \
                 one of them, or in Rust use Ids or the builder's ticked()"
            ),
            Self::SequenceBits { bits } => write!(
                f,
                "sequence and block have {bits} bits together, but the limit is 63; shorten one \
                 of them"
            ),
            Self::Scattered => f.write_str(
                "tick and sequence are split into more than four groups of bits; put fields of the \
                 same kind next to each other",
            ),
            Self::Block { bits, node_bits, .. } if bits > node_bits => write!(
                f,
                "a block of 2^{bits} node ids does not fit in the layout's {node_bits} node bits; \
                 choose a smaller block"
            ),
            Self::Block { bits: bits @ 64.., .. } => {
                write!(f, "a block of 2^{bits} node ids is too large; choose a smaller block")
            }
            Self::Block { node, bits, .. } => write!(
                f,
                "a block of 2^{bits} node ids cannot start at node id {node}; choose a multiple \
                 of {}",
                1_u64 << bits
            ),
            Self::Text { at, expected } => write!(
                f,
                "invalid layout at offset {at}: {expected}; use bit counts such as '41:10:12' \
                 (tick, node, sequence), or named fields such as \
                 'tick=41:worker(node)=10:sequence=12'"
            ),
        }
    }
}

impl core::error::Error for LayoutError {}

impl LayoutError {
    /// Returns a fixed message without the values. A panic in a `const fn` cannot format values.
    pub(super) const fn summary(&self) -> &'static str {
        match self {
            Self::Width { .. } => "an id must be 64 or 128 bits wide",
            Self::FieldCount { .. } => "a layout must have 1 to 12 fields",
            Self::FieldBits { .. } => "a field must have 1 to 64 bits; split a wider one in two",
            Self::Sum { .. } => "the fields do not fill the id exactly",
            Self::DuplicateName { .. } => "two fields have the same name",
            Self::Version { .. } => "a version does not fit its field",
            Self::ComputedNotLast { .. } => "a computed field must be the layout's last field",
            Self::ComputedInText => NEEDS_CODE,
            Self::Tiling { .. } => "the fields of one kind overlap or leave gaps",
            Self::TooWide { .. } => "the fields of one kind have more than 64 bits",
            Self::SequenceBits { .. } => "sequence and block have more than 63 bits together",
            Self::PositionBits { .. } => "tick, sequence and block have more than 64 bits together",
            Self::Scattered => "tick and sequence are split into more than four groups of bits",
            Self::Block { .. } => {
                "a block of node ids is not aligned, or larger than the node field"
            }
            Self::Text { .. } => "the text does not describe a layout",
        }
    }
}

/// An error for a value that does not fit in its field, or differs from the field's constant.
///
/// # Example
/// ```
/// use idgen_core::layout::{Layout, Parts};
///
/// let layout: Layout = "41:10:12".parse()?;
/// let error = layout.pack(Parts { node: 1025, ..Parts::default() }).unwrap_err();
/// assert_eq!(error.to_string(), "node id 1025 is not in 0..=1023");
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RangeError {
    what: What,
    value: u128,
    min: u128,
    max: u128,
    scheme: Option<Name>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum What {
    Part(&'static str),
    Field(Name),
}

impl RangeError {
    pub(super) const fn of_part(label: &'static str, value: u128, max: u128) -> Self {
        Self { what: What::Part(label), value, min: 0, max, scheme: None }
    }

    pub(super) fn of_field(name: Name, value: u64, min: u64, max: u64) -> Self {
        let value = value.into();
        let min = min.into();
        let max = max.into();
        Self { what: What::Field(name), value, min, max, scheme: None }
    }

    /// Adds the scheme's name to the error message.
    #[must_use]
    pub const fn in_scheme(mut self, scheme: Name) -> Self {
        self.scheme = Some(scheme);
        self
    }

    /// Returns the value that does not fit.
    #[must_use]
    pub const fn value(&self) -> u128 {
        self.value
    }

    /// Returns the greatest value that fits.
    #[must_use]
    pub const fn max(&self) -> u128 {
        self.max
    }
}

impl fmt::Display for RangeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.what {
            What::Part(label) if self.max == 0 => {
                write!(f, "{label} {} was given, but the ", self.value)?;
                self.scheme.map_or(Ok(()), |scheme| write!(f, "{scheme} "))?;
                return write!(f, "layout has no {label}; omit it");
            }
            What::Part(label) => f.write_str(label)?,
            What::Field(name) => write!(f, "field '{name}'")?,
        }
        write!(f, " {} is not in {}..={}", self.value, self.min, self.max)?;
        self.scheme.map_or(Ok(()), |scheme| write!(f, " for the {scheme} layout"))
    }
}

impl core::error::Error for RangeError {}

/// An error for an integer that is not a valid id of the layout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum WordError {
    /// The integer has more bits than the layout.
    Width {
        /// The width of the layout, in bits.
        width: u8,
    },
    /// A constant field holds the wrong value.
    Constant {
        /// The name of the field.
        field: Name,
        /// The value that was found.
        found: u64,
        /// The value that the layout requires.
        expected: u64,
    },
    /// A computed field, such as a checksum, does not match the rest of the id.
    Computed {
        /// The name of the field.
        field: Name,
    },
}

impl fmt::Display for WordError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Width { width } => write!(f, "the id has more than {width} bits"),
            Self::Constant { field, found, expected } => write!(
                f,
                "field '{field}' holds {found}, but must hold {expected}; the id is damaged or \
                 belongs to another scheme"
            ),
            Self::Computed { field } => write!(
                f,
                "field '{field}' does not match the rest of the id; the id is mistyped, damaged or \
                 belongs to another scheme"
            ),
        }
    }
}

impl core::error::Error for WordError {}
