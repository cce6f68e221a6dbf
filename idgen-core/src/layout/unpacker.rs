//! Quickly splits ids into tick, node id, sequence and payload, so that decoding keeps up with
//! reading the input.
//!
//! [`Layout::unpack`] loops over all fields if a number is split. This module loops over them once in
//! advance, at compile time if the scheme is known. Unpacking an id then costs one shift and mask
//! for each contiguous group of bits, and one comparison to check all constant bits.

use super::field::Role;
use super::{Field, Layout, MAX_FIELDS, Parts, mask};

/// Takes the ids of a layout apart.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Unpacker {
    /// The mask of the constant bits.
    pub(super) constant: u128,
    /// The values of the constant bits.
    pub(super) expected: u128,
    pub(super) tick: Pieces,
    pub(super) node: Pieces,
    pub(super) sequence: Pieces,
    payload: Pieces,
}

/// The groups of bits in the id that form one number, such as the tick or the node id.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pieces {
    pieces: [Piece; MAX_FIELDS],
    len: usize,
}

/// A contiguous group of `bits` bits. It starts at bit `from` in the id, and at bit `to` in the
/// unpacked number.
#[derive(Clone, Copy, Debug)]
pub(super) struct Piece {
    pub(super) from: u32,
    pub(super) bits: u32,
    pub(super) to: u32,
}

impl Unpacker {
    /// The unpacker of this layout.
    pub(crate) const fn for_layout(layout: &Layout) -> Self {
        Self {
            constant: layout.summary.constant_mask,
            expected: layout.summary.constants,
            tick: Pieces::for_layout(layout, Role::Tick),
            node: Pieces::for_layout(layout, Role::Node),
            sequence: Pieces::for_layout(layout, Role::Sequence),
            payload: Pieces::for_layout(layout, Role::Payload),
        }
    }

    /// Whether the integer can be an id: all constant bits have their required values.
    #[inline]
    pub(crate) const fn fits(&self, word: u128) -> bool {
        word & self.constant == self.expected
    }

    /// Returns `bits` with the constant bits set to their required values.
    #[inline]
    #[cfg(feature = "random")]
    pub(crate) const fn stamp(&self, bits: u128) -> u128 {
        bits & !self.constant | self.expected
    }

    /// Reads tick, node id, sequence and payload from an id.
    #[inline(always)]
    #[expect(clippy::cast_possible_truncation, reason = "these three have at most 64 bits")]
    pub(crate) const fn unpack(&self, word: u128) -> Parts {
        Parts {
            tick: self.tick.gather(word) as u64,
            node: self.node.gather(word) as u64,
            sequence: self.sequence.gather(word) as u64,
            payload: self.payload.gather(word),
        }
    }
}

impl Pieces {
    const fn for_layout(layout: &Layout, role: Role) -> Self {
        let mut own = Self { pieces: [Piece { from: 0, bits: 0, to: 0 }; MAX_FIELDS], len: 0 };
        let mut i = 0;
        while i < layout.len as usize {
            if layout.fields[i].kind().role().equals(role) {
                own.add(&layout.fields[i]);
            }
            i += 1;
        }
        own
    }

    /// Adds a field. Fields must be added from the id's highest bits to its lowest. If the field is
    /// adjacent to the previous piece, both in the id and in the unpacked number, the two are
    /// merged into one piece.
    const fn add(&mut self, field: &Field) {
        let from = field.offset() as u32;
        let bits = field.bits() as u32;
        let to = field.low as u32;

        if let Some(last) = self.len.checked_sub(1) {
            let above = &mut self.pieces[last];
            if above.from == from + bits && above.to == to + bits {
                *above = Piece { from, bits: above.bits + bits, to };
                return;
            }
        }
        self.pieces[self.len] = Piece { from, bits, to };
        self.len += 1;
    }

    /// The pieces from the lowest bits of the id up.
    pub(super) fn upwards(&self) -> impl Iterator<Item = &Piece> {
        self.pieces[..self.len].iter().rev()
    }

    /// Reads the number from an id. Most layouts have at most three pieces. Those cases are written
    /// out, because the compiler might not unroll a loop.
    #[inline(always)]
    const fn gather(&self, word: u128) -> u128 {
        let [first, second, third, ..] = &self.pieces;
        match self.len {
            0 => 0,
            1 => first.read(word),
            2 => first.read(word) | second.read(word),
            3 => first.read(word) | second.read(word) | third.read(word),
            _ => self.gather_many(word),
        }
    }

    const fn gather_many(&self, word: u128) -> u128 {
        let mut number = 0;
        let mut i = 0;
        while i < self.len {
            number |= self.pieces[i].read(word);
            i += 1;
        }
        number
    }
}

impl Piece {
    #[inline(always)]
    const fn read(&self, word: u128) -> u128 {
        (word >> self.from & mask(self.bits)) << self.to
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Sample layouts that cover every kind of field, including numbers that are split across
    /// several fields.
    fn layouts() -> impl Strategy<Value = Layout> {
        const TEXTS: [&str; 5] = [
            "unused=1:tick=41:dc(node)=5:worker(node)=5:sequence=12",
            "tick=42:a(node)=5:v(=3)=3:b(node)=2:sequence=12",
            "tick=48:v(=7)=4:a(random)=12:w(=2)=2:b(random)=62",
            "sequence=7:tick=20:u(unused)=3:t(tick)=21:node=13",
            "tick=64:node=48:sequence=16",
        ];
        proptest::sample::select(&TEXTS[..]).prop_map(|text| text.parse().unwrap())
    }

    proptest! {
        #[test]
        fn prop_it_agrees_with_the_layout(layout in layouts(), word in any::<u128>()) {
            let unpacker = Unpacker::for_layout(&layout);
            for word in [word, layout.stamp(word)] {
                prop_assert_eq!(unpacker.fits(word), layout.check(word).is_ok(), "{:x}", word);
                prop_assert_eq!(unpacker.unpack(word), layout.unpack(word));
                #[cfg(feature = "random")]
                prop_assert_eq!(unpacker.stamp(word), layout.stamp(word));
            }
            prop_assert!(unpacker.fits(layout.stamp(word)));
        }
    }
}
