//! What a layout's fields imply for a whole id.
//!
//! A layout that is chosen at run time would otherwise loop over its fields several times for each
//! id, which takes longer than parsing the id.

use super::field::Role;
use super::{Field, Kind, mask};

/// The constant bits of a layout, and the place of each of its numbers.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Summary {
    /// The bits that are the same in every id: unused bits, versions, and all bits above the
    /// layout's width. A computed field is not among them.
    pub(super) constant_mask: u128,
    /// The values of those bits.
    pub(super) constants: u128,
    tick: Span,
    node: Span,
    sequence: Span,
    payload: Span,
}

/// Where one number, such as the tick, lies in an id.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Span {
    /// The number's width, from 0 to 128 bits.
    pub(super) bits: u8,
    /// The place of the number's lowest bit. `None` if its fields are apart or out of order, as the
    /// random bits of a UUID are.
    pub(super) offset: Option<u8>,
}

impl Summary {
    /// Summarises the fields of a layout. They must already have their offsets.
    pub(super) const fn of(width: u8, fields: &[Field]) -> Self {
        let mut constant_mask = !mask(width as u32);
        let mut constants = 0;
        let mut rest = fields;
        while let [field, lower @ ..] = rest {
            if matches!(field.kind, Kind::Unused | Kind::Version(_)) {
                constant_mask |= (field.max() as u128) << field.offset;
            }
            if let Kind::Version(value) = field.kind {
                constants |= (value as u128) << field.offset;
            }
            rest = lower;
        }

        Self {
            constant_mask,
            constants,
            tick: Span::of(Role::Tick, fields),
            node: Span::of(Role::Node, fields),
            sequence: Span::of(Role::Sequence, fields),
            payload: Span::of(Role::Payload, fields),
        }
    }

    #[inline(always)]
    pub(super) const fn span(&self, role: Role) -> Span {
        match role {
            Role::Constant => Span::EMPTY,
            Role::Tick => self.tick,
            Role::Node => self.node,
            Role::Sequence => self.sequence,
            Role::Payload => self.payload,
        }
    }
}

impl Span {
    const EMPTY: Self = Self { bits: 0, offset: Some(0) };

    const fn of(role: Role, fields: &[Field]) -> Self {
        let mut span = Self::EMPTY;
        let mut rest = fields;
        while let [field, lower @ ..] = rest {
            if field.kind.role().equals(role) {
                // The fields form one run if each is shifted by the same distance.
                span.offset = match (span.offset, field.offset.checked_sub(field.low)) {
                    (_, shift) if span.bits == 0 => shift,
                    (Some(offset), Some(shift)) if offset == shift => Some(offset),
                    _ => None,
                };
                span.bits += field.bits;
            }
            rest = lower;
        }
        span
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::{Layout, Parts};
    use super::*;

    /// The tick of a UUIDv1 is split, with its lowest bits first.
    const REVERSED: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Tick, 32).named("low").holding_from(0),
            Field::new(Kind::Tick, 16).named("high").holding_from(32),
            Field::new(Kind::Sequence, 12),
            Field::new(Kind::Computed, 4),
        ],
    );

    /// Returns sample layouts, and every layout that is derived from one by changing its fields.
    fn layouts() -> impl Strategy<Value = Layout> {
        let texts = [
            "unused=1:tick=41:dc(node)=5:worker(node)=5:sequence=12",
            "tick=42:a(node)=5:v(=3)=3:b(node)=2:sequence=12",
            "tick=48:v(=7)=4:a(random)=12:w(=2)=2:b(random)=62",
            "tick=41:node=6:sequence=6:shard(data)=10",
            "a(random)=64:b(random)=64",
        ];
        let samples = texts.into_iter().map(|text| text.parse().unwrap()).chain([REVERSED]);
        let derived = samples.flat_map(|layout: Layout| {
            [
                layout,
                layout.without_computed(),
                layout.without_sequence(),
                layout.without_shard(),
                layout.sequence_alone(),
                #[cfg(feature = "std")]
                layout.without_payload(),
            ]
        });
        proptest::sample::select(derived.collect::<Vec<_>>())
    }

    fn number_by_fields(layout: &Layout, role: Role, word: u128) -> u128 {
        let fields = layout.fields().iter().filter(|field| field.kind.role() == role);
        fields.map(|field| u128::from(field.of(word)) << field.low).sum()
    }

    fn is_id_by_fields(layout: &Layout, word: u128) -> bool {
        word <= mask(layout.width().into())
            && layout.fields().iter().all(|field| match field.kind {
                Kind::Unused => field.of(word) == 0,
                Kind::Version(value) => field.of(word) == value,
                _ => true,
            })
    }

    proptest! {
        #[test]
        fn prop_the_summary_agrees_with_the_fields(layout in layouts(), bits: u128, bit in 0..128_u32) {
            let id = layout.stamp(bits);
            prop_assert!(is_id_by_fields(&layout, id));

            let changed = id ^ (1_u128 << bit);
            prop_assert_eq!(layout.check(changed).is_ok(), is_id_by_fields(&layout, changed));

            let parts = layout.unpack(id);
            let Parts { tick, node, sequence, payload } = parts;
            let roles = [Role::Tick, Role::Node, Role::Sequence, Role::Payload];
            let expected = roles.map(|role| number_by_fields(&layout, role, id));
            prop_assert_eq!([tick.into(), node.into(), sequence.into(), payload], expected);
            prop_assert_eq!(layout.pack(parts), Ok(id & !layout.computed_mask()));
        }
    }
}
