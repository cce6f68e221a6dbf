//! Layouts that are derived from another layout: they split its fields, or keep only some of them.

use super::field::Role;
use super::{Field, Kind, Layout, Parts};
use crate::Name;

impl Layout {
    /// Returns `true` if this layout is a refinement of `coarse`.
    ///
    /// A refinement has the same width, its ids are also valid ids of `coarse`, and both layouts
    /// read the same tick from them. The other bits may be divided differently. For example, a
    /// refinement can use some of the random bits of `coarse` as a sequence.
    ///
    /// # Example
    /// ```
    /// use idgen_core::layout::Layout;
    ///
    /// let ulid: Layout = "tick=48:high(random)=16:low(random)=64".parse()?;
    /// let finer: Layout = "unused=4:tick=44:sequence=20:random=60".parse()?;
    /// assert!(finer.refines(&ulid) && !ulid.refines(&finer));
    /// # Ok::<(), idgen_core::layout::LayoutError>(())
    /// ```
    #[must_use]
    pub fn refines(&self, coarse: &Self) -> bool {
        let agree = |tick: u64| {
            let packed = self.pack(Parts { tick, ..Parts::default() });
            packed.is_ok_and(|word| coarse.check(word).is_ok() && coarse.unpack(word).tick == tick)
        };

        // There is no need to try every tick, because packing moves each bit independently. So try
        // tick 0 and each tick with a single bit set. Then check the fields for node, sequence and
        // payload: they must not overlap the tick or a constant field of `coarse`.
        self.width == coarse.width
            && agree(0)
            && (0..self.tick_bits()).all(|bit| agree(1 << bit))
            && self.free_bits() & !coarse.free_bits() == 0
    }

    /// Returns the mask of the bits that belong neither to a constant field nor to the tick.
    const fn free_bits(&self) -> u128 {
        let mut bits = 0;
        let mut i = 0;
        while i < self.len as usize {
            let field = &self.fields[i];
            if !field.kind.role().equals(Role::Constant) && !field.kind.role().equals(Role::Tick) {
                bits |= (field.max() as u128) << field.offset;
            }
            i += 1;
        }
        bits
    }

    /// Returns a bit mask that selects the id's payload: its random and data fields.
    #[must_use]
    pub const fn payload_mask(&self) -> u128 {
        let mut bits = 0;
        let mut i = 0;
        while i < self.len as usize {
            let field = &self.fields[i];
            if field.kind.role().equals(Role::Payload) {
                bits |= (field.max() as u128) << field.offset;
            }
            i += 1;
        }
        bits
    }

    /// Returns `bits` with the constant fields set to their required values.
    ///
    /// This method overwrites some bits, so use it only for hashes and random numbers. For tick,
    /// node id and sequence, use [`pack`](Self::pack), which loses no bits.
    #[must_use]
    #[inline]
    pub const fn stamp(&self, bits: u128) -> u128 {
        bits & !self.summary.constant_mask | self.summary.constants
    }

    /// Returns the part of the layout that a generator's counter covers, for use with
    /// [`Dressing`](super::Dressing).
    ///
    /// If the tick and the sequence together exceed 64 bits, the counter holds only the tick, so
    /// the sequence is marked as unused. There are two exceptions: a UUID layout (one with a field
    /// named `ver`) and a layout with a 64-bit sequence are returned unchanged, as are all layouts
    /// that fit in the counter.
    #[must_use]
    pub fn counted(&self) -> Self {
        let sequence = self.sequence_bits();
        // No generator can fill a sequence of 64 bits. Leave it for `Dressing` to refuse.
        let is_too_wide = sequence < u64::BITS && self.tick_bits() + sequence > u64::BITS;
        // Leave a UUID as it is too. With another epoch or generator, its version would be false.
        if is_too_wide && self.field("ver").is_none() { self.without_sequence() } else { *self }
    }

    /// Returns the shard field, if the shard is the only data that the caller supplies with each
    /// id.
    ///
    /// This is a [`Kind::Data`] field named `shard`, in a layout with a tick, a node id and no
    /// other payload. A [`Kind::Shard`] is a part of the node id instead.
    ///
    /// # Example
    /// ```
    /// use idgen_core::layout::Layout;
    ///
    /// let layout: Layout = "tick=41:node=6:sequence=6:shard(data)=10".parse()?;
    /// assert_eq!(layout.shard_field().map(|field| field.max()), Some(1_023));
    /// # Ok::<(), idgen_core::layout::LayoutError>(())
    /// ```
    #[must_use]
    pub const fn shard_field(&self) -> Option<&Field> {
        let mut i = 0;
        while i < self.len as usize {
            let field = &self.fields[i];
            if matches!(field.kind, Kind::Data) && field.name.equals(&Name::new("shard")) {
                let is_whole_payload = field.bits as u32 == self.payload_bits();
                let is_leased = self.tick_bits() > 0 && self.node_bits() > 0;
                return if is_whole_payload && is_leased { Some(field) } else { None };
            }
            i += 1;
        }
        None
    }

    /// The same layout with the [shard](Self::shard_field) always 0. A generator fills the rest.
    #[doc(hidden)]
    #[must_use]
    pub fn without_shard(&self) -> Self {
        let mut layout = *self;
        if let Some(shard) = self.shard_field() {
            for field in layout.fields.iter_mut().filter(|field| *field == shard) {
                *field = as_unused(*field);
            }
        }
        layout.summarised()
    }

    /// The same layout with the sequence always 0. A generator with this layout counts only ticks.
    #[must_use]
    pub(crate) const fn without_sequence(&self) -> Self {
        let mut layout = *self;
        let mut i = 0;
        while i < layout.len as usize {
            if layout.fields[i].kind.role().equals(Role::Sequence) {
                layout.fields[i] = as_unused(layout.fields[i]);
            }
            i += 1;
        }
        layout.summarised()
    }

    /// Returns the same layout with every field except the sequence marked as unused.
    ///
    /// An id can be packed in two halves: the sequence with this layout, and all other parts with
    /// [`without_sequence`](Self::without_sequence). The sum of the halves is the complete id.
    #[must_use]
    pub(crate) const fn sequence_alone(&self) -> Self {
        let mut layout = *self;
        let mut i = 0;
        while i < layout.len as usize {
            if !layout.fields[i].kind.role().equals(Role::Sequence) {
                layout.fields[i] = as_unused(layout.fields[i]);
            }
            i += 1;
        }
        layout.summarised()
    }
}

/// The same field as unused bits.
pub(super) const fn as_unused(mut field: Field) -> Field {
    field.kind = Kind::Unused;
    field.low = 0;
    field
}
