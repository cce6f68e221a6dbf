//! The random bits and the data of a layout, which a generator's counter does not fill.

use super::field::{Role, UNSET};
use super::refine::as_unused;
use super::{Field, Kind, Layout};

impl Layout {
    /// The bits of an id that belong to the [data fields](Self::data_fields).
    #[doc(hidden)]
    #[must_use]
    pub fn data_mask(&self) -> u128 {
        if self.data_fields().next().is_some() { self.mask_of(Kind::Data) } else { 0 }
    }

    /// The same layout with all random bits and data always 0, and so a computed field too.
    #[doc(hidden)]
    #[must_use]
    pub fn without_payload(&self) -> Self {
        let mut layout = self.without_computed();
        let payload = layout.fields.iter_mut().filter(|field| field.kind.role() == Role::Payload);
        payload.for_each(|field| *field = as_unused(*field));
        layout.summarised()
    }

    /// The highest field that has one of these kinds.
    #[doc(hidden)]
    #[must_use]
    pub const fn first_of(&self, kinds: &[Kind]) -> Option<&Field> {
        let mut fields = self.fields();
        while let [field, lower @ ..] = fields {
            let mut wanted = kinds;
            while let [kind, others @ ..] = wanted {
                if kind.equals(field.kind) {
                    return Some(field);
                }
                wanted = others;
            }
            fields = lower;
        }
        None
    }

    /// The bits of an id that belong to fields of this kind.
    pub(crate) fn mask_of(&self, kind: Kind) -> u128 {
        let fields = self.fields().iter().filter(|field| field.kind == kind);
        fields.fold(0, |mask, field| mask | u128::from(field.max()) << field.offset)
    }

    /// Whether this layout [refines](Self::refines) `coarse` by taking a sequence from its random
    /// bits, and has the same node id and data.
    pub(crate) fn divides_only_random_bits_of(&self, coarse: &Self) -> bool {
        let has_same_node = |bit: u8| self.unpack(1 << bit).node == coarse.unpack(1 << bit).node;
        self.refines(coarse)
            && self.mask_of(Kind::Sequence) & coarse.mask_of(Kind::Random) != 0
            && self.mask_of(Kind::Data) == coarse.mask_of(Kind::Data)
            && (0..self.width).all(has_same_node)
    }

    /// Returns this layout with its highest `bits` random bits turned into a sequence, or `None` if
    /// that needs too many fields. The layout must not have a sequence yet.
    pub(crate) fn with_counter(&self, bits: u32) -> Option<Self> {
        let mut left = u8::try_from(bits).ok()?;
        let mut fields = Vec::new();
        for mut field in self.fields().iter().copied() {
            if field.kind.role() == Role::Payload {
                field.low = UNSET;
            }

            let taken = if field.kind == Kind::Random { left.min(field.bits) } else { 0 };
            if taken == field.bits {
                field.kind = Kind::Sequence;
            } else if taken > 0 {
                fields.push(Field::new(Kind::Sequence, taken).named("counter_in_random_bits"));
                field.bits -= taken;
            }
            fields.push(field);
            left -= taken;
        }

        Self::try_new(self.width, &fields).ok()
    }
}
