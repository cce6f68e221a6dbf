//! Computes the shifts and masks that move the bits of a position (tick and sequence as one number)
//! to their places in the id. A *run* is a group of adjacent bits that move together.
//!
//! For a scheme's own layout, `Shifts` is computed at compile time, because constant shifts take
//! half as long as shifts whose distances are loaded from memory. For any other layout, it is
//! computed once, when the generator is built.

use super::axis::Axis;
use super::field::Role;
use super::{Layout, LayoutError};
use crate::Word;
use crate::hint::likely;

/// Where the bits of a position go in the id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shifts {
    pub(super) axis: Axis,
    /// The number of bits in the first run, which holds the position's lowest bits. In a snowflake,
    /// this run is the 12 bits of the sequence.
    split: u32,
    pub(super) low_mask: u64,
    pub(super) low_to: u32,
    /// Where the second run, which starts at `split`, goes in the id. If `more` is empty, this run
    /// has all remaining bits of the position.
    high_to: u32,
    high_mask: u64,
    /// The third and fourth runs. They are needed only if the position's bits lie in more than two
    /// separate groups in the id, for example because constant bits split the tick.
    more: [BitRun; 2],
    /// Number of runs in `more`: 0 for most layouts.
    more_len: u8,
}

/// A group of adjacent bits that is copied from the counter's value into the id with one shift and
/// one mask.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct BitRun {
    from: u32,
    mask: u64,
    to: u32,
}

impl BitRun {
    const NONE: Self = Self { from: 0, mask: 0, to: 0 };

    #[inline(always)]
    fn pack<W: Word>(self, position: u64) -> W {
        W::place(position >> self.from & self.mask, self.to)
    }
}

impl Shifts {
    /// Computes the shifts and masks for a layout and blocks of 2^`block_bits` node ids.
    pub(crate) const fn for_layout(layout: &Layout, block_bits: u32) -> Result<Self, LayoutError> {
        let map = match BitMap::for_layout(layout, block_bits) {
            Ok(map) => map,
            Err(error) => return Err(error),
        };
        let Some((runs, len)) = map.runs() else { return Err(LayoutError::Scattered) };

        let [low, high, third, fourth] = runs;
        Ok(Self {
            axis: Axis::new(layout.tick_bits(), layout.sequence_bits() + block_bits),
            split: high.from,
            low_mask: low.mask,
            low_to: low.to,
            high_to: high.to,
            high_mask: high.mask,
            more: [third, fourth],
            more_len: len.saturating_sub(2),
        })
    }

    /// Turns a position into an id. `base` holds the bits that are the same for all positions.
    #[inline(always)]
    pub(crate) fn pack<W: Word>(&self, base: W, position: u64) -> W {
        let high = position >> self.split;
        let low = W::place(position & self.low_mask, self.low_to);
        if likely(self.more_len == 0) {
            return base | W::place(high, self.high_to) | low;
        }
        let high = W::place(high & self.high_mask, self.high_to);
        // Always compute both extra runs, which avoids a loop. An unused run has a mask of 0, so it
        // adds nothing.
        let [third, fourth] = self.more;
        base | high | low | third.pack(position) | fourth.pack(position)
    }

    /// Shifts the whole position as if all its bits belonged to the first run.
    ///
    /// This gives a faster way to compute consecutive ids. As long as only the bits of `low_mask`
    /// change, as within one snowflake tick, `id - shift_low(position)` stays constant (in wrapping
    /// arithmetic). A caller computes that constant once, and then gets each id with one shift and
    /// one addition.
    #[cfg(feature = "std")]
    #[inline(always)]
    pub(crate) fn shift_low<W: Word>(&self, position: u64) -> W {
        W::place(position, self.low_to)
    }
}

/// Maps each bit of a position (tick and sequence as one number) to a bit of the id. Bit `i` goes
/// to bit `place[i]`.
struct BitMap {
    place: [u8; 64],
    len: usize,
    /// Number of bits below the tick.
    below: u32,
}

impl BitMap {
    const fn for_layout(layout: &Layout, block_bits: u32) -> Result<Self, LayoutError> {
        let below = layout.sequence_bits() + block_bits;
        let bits = below + layout.tick_bits();
        if bits > 64 {
            return Err(LayoutError::PositionBits { bits });
        }
        if below > 63 {
            return Err(LayoutError::SequenceBits { bits: below });
        }

        let mut map = Self { place: [0; 64], len: 0, below };
        map.push(layout, Role::Sequence, layout.sequence_bits());
        map.push(layout, Role::Node, block_bits);
        // A greater position must give a greater id, so the bits must keep their order. Sort the
        // places, because the node field is above the sequence in some layouts and below it in
        // others.
        map.sort();
        map.push(layout, Role::Tick, layout.tick_bits());
        Ok(map)
    }

    /// Finds where the lowest `bits` bits of one value go in the id, and appends those places.
    /// `role` selects the value: the tick, the node id or the sequence.
    const fn push(&mut self, layout: &Layout, role: Role, bits: u32) {
        let mut bit = 0;
        while bit < bits {
            let mut i = 0;
            while i < layout.len as usize {
                let field = &layout.fields[i];
                let low = field.low as u32;
                let end = field.low as u32 + field.bits as u32;
                if field.kind.role().equals(role) && low <= bit && bit < end {
                    #[expect(clippy::cast_possible_truncation, reason = "below the field's bits")]
                    let above = (bit - low) as u8;
                    self.place[self.len] = field.offset + above;
                    self.len += 1;
                }
                i += 1;
            }
            bit += 1;
        }
    }

    /// Sorts the places by insertion. There are at most 63.
    const fn sort(&mut self) {
        let mut end = 1;
        while end < self.len {
            let mut i = end;
            while i > 0 && self.place[i - 1] > self.place[i] {
                self.place.swap(i - 1, i);
                i -= 1;
            }
            end += 1;
        }
    }

    /// Groups the bits of a position into runs that stay adjacent in the id, lowest first. Returns
    /// the runs and their count, or `None` if there are more than four. The count is at least two,
    /// but the second run may be empty.
    const fn runs(&self) -> Option<([BitRun; 4], u8)> {
        let mut runs = [BitRun::NONE; 4];
        let mut len: u8 = 0;
        let mut from = 0;
        while from < self.len {
            let mut to = from + 1;
            while to < self.len && self.place[to] == self.place[to - 1] + 1 {
                to += 1;
            }

            if len == 0 && to == self.len {
                // The whole position would fit in one run, but `Shifts::pack` always works with
                // two. So end the first run at the bit where the tick begins.
                to = clamp(self.below as usize, 1, 63);
                to = clamp(to, 1, self.len);
            }

            if len == 4 {
                return None;
            }

            #[expect(clippy::cast_possible_truncation, reason = "a position has 64 bits")]
            let start = from as u32;
            #[expect(clippy::cast_possible_truncation, reason = "a position has 64 bits")]
            let bits = (to - from) as u32;
            let mask = u64::MAX >> (64 - bits);
            runs[len as usize] = BitRun { from: start, mask, to: self.place[from] as u32 };
            len += 1;
            from = to;
        }

        if len < 2 {
            // The position could not be split in two, but `Shifts` needs two runs. Add an empty
            // second run that starts just above the position's bits.
            #[expect(clippy::cast_possible_truncation, reason = "at most 63")]
            let end = clamp(self.len, 0, 63) as u32;
            runs[1] = BitRun { from: end, mask: 0, to: 0 };
            len = 2;
        }
        Some((runs, len))
    }
}

/// The number, limited to this range.
const fn clamp(number: usize, least: usize, most: usize) -> usize {
    if number > most {
        most
    } else if number < least {
        least
    } else {
        number
    }
}
