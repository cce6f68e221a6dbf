//! Bit layouts, which divide an id into named fields from the highest bit down.
//!
//! A layout is a plain constant. It packs [`Parts`] into an id and takes ids apart. It also
//! computes its capacity ([`Capacity`]) and draws itself ([`Layout::picture`]).
//!
//! Hot loops use two faster types instead of the layout. The packer, [`Dressing`], makes an id from
//! a generator's position (its tick and sequence as one number). The unpacker, [`Undressing`],
//! takes ids apart.
//!
//! **Invariant:** this module never truncates a value. If a value does not fit, it returns an error
//! that names the value and the allowed range. No other module shifts the bits of an id.

mod axis;
mod capacity;
mod causal;
mod computed;
mod dressing;
mod error;
mod field;
mod parse;
#[cfg(feature = "std")]
mod payload;
mod picture;
mod refine;
mod shifts;
mod summary;
mod undressing;
mod unpacker;

#[doc(hidden)]
pub use axis::Axis;
pub use capacity::{Capacity, database_nodes};
#[doc(hidden)]
pub use dressing::{Dressing, DressingError};
pub use error::{LayoutError, RangeError, WordError};
pub use field::{Field, Kind};
pub use picture::Picture;
pub(crate) use shifts::Shifts;
#[doc(hidden)]
pub use undressing::Undressing;
pub(crate) use unpacker::Unpacker;

use core::fmt;

use field::{Role, UNSET};
use summary::Summary;

/// The maximum number of fields in a layout.
pub const MAX_FIELDS: usize = 12;

/// The bit layout of a 64-bit or 128-bit id. It consists of 1 to 12 fields that together cover
/// every bit.
///
/// # Example
/// ```
/// use idgen_core::layout::{Field, Kind, Layout, Parts};
///
/// // Checked at compile time: with one bit too many this does not compile.
/// const LAYOUT: Layout = Layout::new(64, &[
///     Field::new(Kind::Unused, 1),
///     Field::new(Kind::Tick, 41),
///     Field::new(Kind::Node, 5).named("datacenter"),
///     Field::new(Kind::Node, 5).named("worker"),
///     Field::new(Kind::Sequence, 12),
/// ]);
///
/// let word = LAYOUT.pack(Parts { tick: 367_597_485_448, node: 378, ..Parts::default() })?;
/// assert_eq!(word, 1_541_815_603_606_036_480);
/// assert_eq!(LAYOUT.field("datacenter").map(|field| field.of(word)), Some(11));
/// assert_eq!(LAYOUT.field("worker").map(|field| field.of(word)), Some(26));
///
/// // The same from text. The unused bit is added automatically.
/// assert_eq!("41:5:5:12".parse::<Layout>()?, LAYOUT);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Layout {
    fields: [Field; MAX_FIELDS],
    len: u8,
    width: u8,
    /// It follows from the fields. After changing a field, call `summarised`.
    summary: Summary,
}

/// The components of an id. A component is zero if the layout has no field for it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Parts {
    /// The timestamp, in ticks since the epoch, or the counter of a logical clock.
    pub tick: u64,
    /// The node id of the generator.
    pub node: u64,
    /// The sequence number within the tick.
    pub sequence: u64,
    /// The combined value of the random and data fields, such as a hash or an embedded id.
    pub payload: u128,
}

impl Layout {
    /// Creates a layout from fields that are listed from the highest bit down. Use this for
    /// constants.
    ///
    /// # Panics
    /// Panics if [`try_new`](Self::try_new) returns an error. In a constant, the panic is a compile
    /// error.
    #[must_use]
    pub const fn new(width: u8, fields: &[Field]) -> Self {
        match Self::try_new(width, fields) {
            Ok(layout) => layout,
            Err(error) => panic!("{}", error.summary()),
        }
    }

    /// Creates a layout from fields that are listed from the highest bit down. Use this for fields
    /// that are only known at run time.
    ///
    /// # Errors
    /// Returns an error in any of these cases:
    /// - The id is neither 64 nor 128 bits wide, or the fields do not fill it exactly.
    /// - There are no fields, or more than 12.
    /// - A field does not have 1 to 64 bits, or two fields have the same name.
    /// - A version does not fit its field, or a computed field is not the last one.
    /// - A number such as the tick is split across fields, and the fields repeat or omit some of
    ///   the number's bits.
    /// - The tick, the node id or the sequence has more than 64 bits in total.
    pub const fn try_new(width: u8, fields: &[Field]) -> Result<Self, LayoutError> {
        if width != 64 && width != 128 {
            return Err(LayoutError::Width { width });
        }
        if fields.is_empty() || fields.len() > MAX_FIELDS {
            return Err(LayoutError::FieldCount { count: fields.len() });
        }
        if let Err(error) = check_each(fields) {
            return Err(error);
        }

        let mut sum: u32 = 0;
        let mut placed = [Field::new(Kind::Unused, 1); MAX_FIELDS];
        let mut i = fields.len();
        while i > 0 {
            i -= 1;
            placed[i] = fields[i];
            #[expect(clippy::cast_possible_truncation, reason = "checked below: at most 128")]
            {
                placed[i].offset = sum as u8;
            }
            if fields[i].kind.role().equals(Role::Constant) {
                placed[i].low = 0;
            }
            sum += fields[i].bits as u32;
        }

        if sum != width as u32 {
            return Err(LayoutError::Sum { sum, width });
        }

        #[expect(clippy::cast_possible_truncation, reason = "at most MAX_FIELDS")]
        let len = fields.len() as u8;
        Self { fields: placed, len, width, summary: Summary::of(width, &[]) }.with_roles()
    }

    /// Brings the summary up to date with the fields.
    const fn summarised(mut self) -> Self {
        self.summary = Summary::of(self.width, self.fields());
        self
    }

    /// Sets `Field::low` for each field.
    ///
    /// One number can be split across several fields. For example, a 10-bit node id may consist of
    /// `datacenter` and `worker`, with 5 bits each. `low` is the lowest bit of the number that a
    /// field holds: 5 for `datacenter`, and 0 for `worker`. This method also checks that each bit
    /// of each number is in exactly one field.
    const fn with_roles(mut self) -> Result<Self, LayoutError> {
        let roles = [Role::Tick, Role::Node, Role::Sequence, Role::Payload];
        let mut role_index = 0;
        while role_index < roles.len() {
            let mut sum: u32 = 0;
            let mut seen: u128 = 0;
            let mut i = self.len as usize;
            while i > 0 {
                i -= 1;
                let field = &mut self.fields[i];
                if !field.kind.role().equals(roles[role_index]) {
                    continue;
                }

                if field.low == UNSET {
                    #[expect(clippy::cast_possible_truncation, reason = "the word has 128 bits")]
                    {
                        field.low = sum as u8;
                    }
                }

                if field.low as u32 + field.bits as u32 > 128 {
                    return Err(LayoutError::Tiling { what: roles[role_index].label() });
                }
                let bits = (field.max() as u128) << field.low;
                if seen & bits != 0 {
                    return Err(LayoutError::Tiling { what: roles[role_index].label() });
                }
                seen |= bits;
                sum += field.bits as u32;
            }

            if seen != mask(sum) {
                return Err(LayoutError::Tiling { what: roles[role_index].label() });
            }
            if sum > 64 && !roles[role_index].equals(Role::Payload) {
                return Err(LayoutError::TooWide { what: roles[role_index].label(), bits: sum });
            }
            role_index += 1;
        }
        Ok(self.summarised())
    }

    /// Returns the width of an id in bits: 64 or 128.
    #[must_use]
    pub const fn width(&self) -> u8 {
        self.width
    }

    /// Returns the fields, from the highest bit down.
    #[must_use]
    #[inline]
    pub const fn fields(&self) -> &[Field] {
        let (fields, _) = self.fields.split_at(self.len as usize);
        fields
    }

    /// Returns the fields whose values the caller supplies, using `with_field` on `Ids` or
    /// `AnyIds`.
    ///
    /// These are the fields of [`Kind::Data`], if the layout also has a tick and a node id.
    ///
    /// # Example
    /// ```
    /// use idgen_core::layout::Layout;
    ///
    /// let layout: Layout = "tick=41:node=6:sequence=6:kind(data)=2:shard(data)=8".parse()?;
    /// assert!(layout.data_fields().map(|field| field.max()).eq([3, 255]));
    /// # Ok::<(), idgen_core::layout::LayoutError>(())
    /// ```
    pub fn data_fields(&self) -> impl Iterator<Item = &Field> {
        let is_leased = self.tick_bits() > 0 && self.node_bits() > 0;
        self.fields().iter().filter(move |field| is_leased && field.kind == Kind::Data)
    }

    /// Returns the field with the given name, if there is one.
    #[must_use]
    pub fn field(&self, name: &str) -> Option<&Field> {
        self.fields().iter().find(|field| field.name.as_str() == name)
    }

    /// Returns the width of the tick, from 0 to 64 bits.
    #[must_use]
    pub const fn tick_bits(&self) -> u32 {
        self.role_bits(Role::Tick)
    }

    /// Returns the width of the node id, 0 to 64 bits. A shard field counts as part of the node id.
    #[must_use]
    pub const fn node_bits(&self) -> u32 {
        self.role_bits(Role::Node)
    }

    /// Returns the width of the sequence, from 0 to 64 bits.
    #[must_use]
    pub const fn sequence_bits(&self) -> u32 {
        self.role_bits(Role::Sequence)
    }

    /// Returns the width of the payload (random bits and data), from 0 to 128 bits.
    #[must_use]
    pub const fn payload_bits(&self) -> u32 {
        self.role_bits(Role::Payload)
    }

    /// Returns the width of an id without the leading bits that are always zero. For example, it is
    /// 63 for a snowflake, whose top bit is unused.
    #[must_use]
    pub const fn significant_bits(&self) -> u32 {
        let mut i = 0;
        while i < self.len as usize {
            let field = &self.fields[i];
            match field.kind {
                Kind::Unused | Kind::Version(0) => i += 1,
                Kind::Version(value) => return field.offset as u32 + (64 - value.leading_zeros()),
                _ => return field.offset as u32 + field.bits as u32,
            }
        }
        0
    }

    /// Returns `true` if ids sort by time, meaning that an id with a later tick is always
    /// numerically greater.
    ///
    /// This requires every field above the tick to be constant or unused. If the tick is split
    /// across several fields, its parts must run from most to least significant, with nothing but
    /// constant or unused fields between them.
    #[must_use]
    pub const fn is_time_ordered(&self) -> bool {
        let mut expected = self.tick_bits();
        let mut i = 0;
        while i < self.len as usize && expected > 0 {
            let field = &self.fields[i];
            match field.kind.role() {
                Role::Constant => {}
                Role::Tick if field.low as u32 + field.bits as u32 == expected => {
                    expected = field.low as u32;
                }
                _ => return false,
            }
            i += 1;
        }
        self.tick_bits() > 0 && expected == 0
    }

    /// Packs tick, node id, sequence and payload into an id.
    ///
    /// # Errors
    /// Returns an error if a value does not fit in its field. Values are never truncated.
    #[inline]
    pub const fn pack(&self, parts: Parts) -> Result<u128, RangeError> {
        if let Err(error) = self.check_parts(parts) {
            return Err(error);
        }

        Ok(self.summary.constants
            | self.placed(Role::Tick, parts)
            | self.placed(Role::Node, parts)
            | self.placed(Role::Sequence, parts)
            | self.placed(Role::Payload, parts))
    }

    /// Reads tick, node id, sequence and payload from an id. This does not check constant fields;
    /// [`check`](Self::check) does.
    #[must_use]
    #[inline(always)] // most callers need only one of the numbers
    #[expect(clippy::cast_possible_truncation, reason = "these three have at most 64 bits")]
    pub const fn unpack(&self, word: u128) -> Parts {
        Parts {
            tick: self.role_of(Role::Tick, word) as u64,
            node: self.role_of(Role::Node, word) as u64,
            sequence: self.role_of(Role::Sequence, word) as u64,
            payload: self.role_of(Role::Payload, word),
        }
    }

    /// Builds an id from one value per field, listed from the highest bit down.
    ///
    /// # Errors
    /// Returns an error if a value does not fit its field, or differs from a constant field's
    /// value.
    ///
    /// # Panics
    /// Panics if the number of values is not the number of fields.
    pub fn assemble(&self, values: &[u64]) -> Result<u128, RangeError> {
        assert_eq!(
            values.len(),
            self.fields().len(),
            "expected one value for each field of {self}"
        );

        let mut word = 0;
        for (field, &value) in self.fields().iter().zip(values) {
            let (min, max) = match field.kind {
                Kind::Unused => (0, 0),
                Kind::Version(version) => (version, version),
                _ => (0, field.max()),
            };
            if value < min || value > max {
                return Err(RangeError::of_field(field.name, value, min, max));
            }
            word |= u128::from(value) << field.offset;
        }
        Ok(word)
    }

    /// Checks that an integer can be an id of this layout. Only [`Id`](crate::Id) can also verify a
    /// computed field.
    ///
    /// # Errors
    /// Returns an error if the integer is too wide, an unused bit is set, or a constant field has a
    /// wrong value.
    #[inline]
    pub const fn check(&self, word: u128) -> Result<(), WordError> {
        if self.fits(word) { Ok(()) } else { self.find_fault(word) }
    }

    /// Returns whether [`check`](Self::check) would succeed.
    #[doc(hidden)]
    #[must_use]
    #[inline]
    pub const fn fits(&self, word: u128) -> bool {
        word & self.summary.constant_mask == self.summary.constants
    }

    /// Checks an integer field by field, so that the error can name the wrong one.
    #[cold]
    const fn find_fault(&self, word: u128) -> Result<(), WordError> {
        if word & !mask(self.width as u32) != 0 {
            return Err(WordError::Width { width: self.width });
        }

        let mut i = 0;
        while i < self.len as usize {
            let field = &self.fields[i];
            let expected = match field.kind {
                Kind::Unused => 0,
                Kind::Version(value) => value,
                _ => {
                    i += 1;
                    continue;
                }
            };

            let found = field.of(word);
            if found != expected {
                return Err(WordError::Constant { field: field.name, found, expected });
            }
            i += 1;
        }
        Ok(())
    }

    /// Checks that each number fits its fields.
    #[inline]
    const fn check_parts(&self, parts: Parts) -> Result<(), RangeError> {
        let roles = [Role::Tick, Role::Node, Role::Sequence, Role::Payload];
        let mut role_index = 0;
        while role_index < roles.len() {
            let value = parts.value_of(roles[role_index]);
            let max = mask(self.role_bits(roles[role_index]));
            if value > max {
                return Err(RangeError::of_part(roles[role_index].label(), value, max));
            }
            role_index += 1;
        }
        Ok(())
    }

    #[inline]
    const fn role_bits(&self, role: Role) -> u32 {
        self.summary.span(role).bits as u32
    }

    /// Returns the bits that one of the parts has in an id. That part must fit its fields.
    #[inline(always)]
    const fn placed(&self, role: Role, parts: Parts) -> u128 {
        let value = parts.value_of(role);
        if let Some(offset) = self.summary.span(role).offset {
            return value << offset;
        }

        let mut word = 0;
        let mut i = 0;
        while i < self.len as usize {
            let field = &self.fields[i];
            if field.kind.role().equals(role) {
                word |= (value >> field.low & field.max() as u128) << field.offset;
            }
            i += 1;
        }
        word
    }

    /// Reads one number from an id.
    #[inline(always)]
    const fn role_of(&self, role: Role, word: u128) -> u128 {
        let span = self.summary.span(role);
        if let Some(offset) = span.offset {
            return word >> offset & mask(span.bits as u32);
        }

        let mut value = 0;
        let mut i = 0;
        while i < self.len as usize {
            let field = &self.fields[i];
            if field.kind.role().equals(role) {
                value |= (field.of(word) as u128) << field.low;
            }
            i += 1;
        }
        value
    }
}

impl Parts {
    #[inline]
    const fn value_of(&self, role: Role) -> u128 {
        match role {
            Role::Constant => 0,
            Role::Tick => self.tick as u128,
            Role::Node => self.node as u128,
            Role::Sequence => self.sequence as u128,
            Role::Payload => self.payload,
        }
    }
}

/// Checks that each field is valid on its own, and that no two fields have the same name.
const fn check_each(fields: &[Field]) -> Result<(), LayoutError> {
    let mut i = 0;
    while i < fields.len() {
        let Field { name, kind, bits, .. } = fields[i];
        if bits == 0 || bits > 64 {
            return Err(LayoutError::FieldBits { name, bits });
        }
        if let Kind::Version(value) = kind
            && value > fields[i].max()
        {
            return Err(LayoutError::Version { name, value, bits });
        }

        if matches!(kind, Kind::Computed) && i + 1 < fields.len() {
            return Err(LayoutError::ComputedNotLast { name });
        }

        let mut j = 0;
        while j < i {
            if name.equals(&fields[j].name) {
                return Err(LayoutError::DuplicateName { name });
            }
            j += 1;
        }
        i += 1;
    }
    Ok(())
}

/// A mask of the lowest `bits` bits, 0 to 128.
#[inline]
const fn mask(bits: u32) -> u128 {
    if bits >= 128 { u128::MAX } else { (1 << bits) - 1 }
}

// Stored text: it is part of the scheme description that stores compare.
/// Formats the layout in the syntax that `parse` accepts:
/// `unused=1:tick=41:datacenter(node)=5:worker(node)=5:sequence=12`.
impl fmt::Display for Layout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, field) in self.fields().iter().enumerate() {
            if i > 0 {
                f.write_str(":")?;
            }
            write!(f, "{field}")?;
        }
        Ok(())
    }
}

impl fmt::Debug for Layout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Layout({self})")
    }
}
