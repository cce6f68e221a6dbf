//! Takes ids apart into tick, node id and sequence at full speed. This module gives the same
//! answers as [`Layout::unpack`] and [`Layout::check`], for programs that read millions of ids.

use super::unpacker::{Piece, Pieces, Unpacker};
use super::{Layout, LayoutError, MAX_FIELDS, WordError, mask};
use crate::Word;

/// An unpacker, which reads the tick, node id and sequence from ids of one layout using precomputed
/// shifts and masks.
///
/// # Example
/// ```
/// use idgen_core::layout::{Layout, Undressing};
///
/// let layout: Layout = "41:10:12".parse()?;
/// let undressing = Undressing::<u64>::new(&layout)?;
/// let word = 3 << 22 | 7 << 12 | 17;
/// assert!(undressing.is_id(word));
/// assert_eq!(undressing.tick(word), 3);
/// assert_eq!((undressing.node(word), undressing.sequence(word)), (7, 17));
/// assert!(!undressing.is_id(1 << 63)); // the unused bit
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[doc(alias("Unpacker", "Decoder"))]
#[derive(Clone, Copy, Debug)]
pub struct Undressing<W> {
    layout: Layout,
    /// The mask of the bits that are the same in all ids.
    constant_bits: W,
    /// The values of the bits in `constant_bits`.
    constants: W,
    tick: Number<W>,
    node: Number<W>,
    sequence: Number<W>,
}

/// Where the bits of one number (the tick, node id or sequence) lie in the id.
#[derive(Clone, Copy, Debug, Default)]
struct Number<W> {
    /// The part with the number's lowest bits. In most layouts a number has no other part.
    first: Part<W>,
    more: [Part<W>; MAX_FIELDS - 1],
    /// Number of parts in `more`.
    more_len: u8,
}

/// A contiguous group of bits. It starts at bit `from` in the id, and at bit `to` in the unpacked
/// number.
#[derive(Clone, Copy, Debug, Default)]
struct Part<W> {
    from: u32,
    mask: W,
    to: u32,
}

impl<W: Word> Undressing<W> {
    /// Computes the shifts and masks for a layout.
    ///
    /// # Errors
    /// Returns an error if `W` is not as wide as the layout.
    pub fn new(layout: &Layout) -> Result<Self, LayoutError> {
        let width_error = LayoutError::Width { width: layout.width() };
        if u32::from(layout.width()) != W::BITS {
            return Err(width_error);
        }

        let narrow = |bits: u128| W::from_u128(bits).ok_or(width_error);
        let unpacker = Unpacker::for_layout(layout);
        let number = |pieces: &Pieces| Number::new(pieces, narrow);
        Ok(Self {
            layout: *layout,
            constant_bits: narrow(unpacker.constant & mask(layout.width().into()))?,
            constants: narrow(unpacker.expected)?,
            tick: number(&unpacker.tick)?,
            node: number(&unpacker.node)?,
            sequence: number(&unpacker.sequence)?,
        })
    }

    /// Returns `true` if the unused bits are zero and the constant fields have the right values.
    #[must_use]
    #[inline]
    pub fn is_id(&self, word: W) -> bool {
        word & self.constant_bits == self.constants
    }

    /// Validates an id like [`is_id`](Self::is_id), but returns an error that describes the
    /// problem.
    ///
    /// # Errors
    /// Returns an error if a constant bit has the wrong value.
    pub fn check(&self, word: W) -> Result<(), WordError> {
        self.layout.check(word.into())
    }

    /// Returns the id's tick, counted from the epoch.
    #[must_use]
    #[inline]
    pub fn tick(&self, word: W) -> u64 {
        self.tick.read(word)
    }

    /// Returns the id's node id.
    #[must_use]
    #[inline]
    pub fn node(&self, word: W) -> u64 {
        self.node.read(word)
    }

    /// Returns the id's sequence number.
    #[must_use]
    #[inline]
    pub fn sequence(&self, word: W) -> u64 {
        self.sequence.read(word)
    }
}

impl<W: Word> Number<W> {
    fn new(
        pieces: &Pieces,
        narrow: impl Fn(u128) -> Result<W, LayoutError>,
    ) -> Result<Self, LayoutError> {
        let mut number = Self::default();
        for (i, &Piece { from, bits, to }) in pieces.upwards().enumerate() {
            let part = Part { from, mask: narrow(mask(bits))?, to };
            match i.checked_sub(1) {
                None => number.first = part,
                Some(more) => {
                    number.more[more] = part;
                    number.more_len += 1;
                }
            }
        }
        Ok(number)
    }

    #[inline]
    fn read(&self, word: W) -> u64 {
        let number = self.first.read(word);
        if self.more_len == 0 { number } else { number | self.read_more(word) }
    }

    fn read_more(&self, word: W) -> u64 {
        let more = &self.more[..usize::from(self.more_len)];
        more.iter().fold(0, |number, part| number | part.read(word))
    }
}

impl<W: Word> Part<W> {
    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "these numbers have at most 64 bits")]
    fn read(&self, word: W) -> u64 {
        let bits: u128 = (word >> self.from & self.mask).into();
        (bits as u64) << self.to
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::{Field, Kind};
    use proptest::prelude::*;

    /// Sample layouts in which a number consists of adjacent fields, of separated fields, or of one
    /// field with all 64 bits.
    const LAYOUTS: [&str; 4] = [
        "41:5:5:12",
        "tick=10:worker=7:sequence=20:node=20:data=7",
        "tick=64:node=48:sequence=16",
        "tick=48:random=16:data=64",
    ];

    fn assert_matches_layout<W: Word>(layout: &Layout, word: u128) {
        let undressing = Undressing::<W>::new(layout).unwrap();
        let narrow = W::from_u128(word).unwrap();
        let parts = layout.unpack(word);
        assert_eq!(undressing.tick(narrow), parts.tick, "{layout} {word:x}");
        assert_eq!(undressing.node(narrow), parts.node, "{layout} {word:x}");
        assert_eq!(undressing.sequence(narrow), parts.sequence, "{layout} {word:x}");
        assert_eq!(undressing.is_id(narrow), layout.check(word).is_ok(), "{layout} {word:x}");
        assert_eq!(undressing.check(narrow), layout.check(word));
    }

    proptest! {
        #[test]
        fn prop_it_agrees_with_the_layout(word: u128) {
            const SCATTERED: Layout = Layout::new(128, &[
                Field::new(Kind::Tick, 32).named("low").holding_from(0),
                Field::new(Kind::Tick, 16).named("mid").holding_from(32),
                Field::new(Kind::Version(1), 4),
                Field::new(Kind::Tick, 12).named("high").holding_from(48),
                Field::new(Kind::Version(2), 2).named("variant"),
                Field::new(Kind::Sequence, 14),
                Field::new(Kind::Node, 48),
            ]);
            for layout in LAYOUTS.map(|text| text.parse::<Layout>().unwrap()) {
                if layout.width() == 64 {
                    assert_matches_layout::<u64>(&layout, word >> 64);
                    assert_matches_layout::<u64>(&layout, word >> 65);
                } else {
                    assert_matches_layout::<u128>(&layout, word);
                }
            }
            assert_matches_layout::<u128>(&SCATTERED, word);
            let constants = 1 << 76 | 2 << 62;
            assert_matches_layout::<u128>(&SCATTERED, word & !(0xF << 76 | 3 << 62) | constants);
        }
    }

    #[test]
    fn a_word_of_another_width_is_refused() {
        let layout: Layout = "41:10:12".parse().unwrap();
        assert!(Undressing::<u128>::new(&layout).is_err());
    }
}
