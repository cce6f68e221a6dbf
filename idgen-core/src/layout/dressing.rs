//! Packs positions (tick and sequence as one number) into ids, as `u64` or `u128`. All generators
//! make their ids here.

use core::fmt;

use super::axis::Axis;
use super::shifts::Shifts;
use super::{Layout, LayoutError, Parts, RangeError};
use crate::Word;
#[cfg(feature = "std")]
use crate::word::Plain;
use crate::wraps::wraps;

/// A packer, which turns one node's positions (tick and sequence as one number) into ids. It shifts
/// the tick and the sequence into their fields, and adds the node id and the constant bits.
///
/// A generator may own a block of 2^k node ids, to generate more ids in each tick. Its positions
/// then have k extra bits, which select a node id from the block. In the id, these bits become the
/// low bits of the node field. A greater position still gives a greater id, as long as the layout
/// is ordered by time.
///
/// # Example
/// ```
/// use idgen_core::layout::{Dressing, Layout};
///
/// let layout: Layout = "41:10:12".parse()?;
/// let dressing = Dressing::<u64>::new(&layout, 7, 0)?;
/// let word = dressing.dress(dressing.axis().first_of(3) + 17);
/// assert_eq!(word, 3 << 22 | 7 << 12 | 17);
///
/// // Node ids 32 to 63 together: after sequence 4095 of node 32 comes node 33.
/// let block = Dressing::<u64>::new(&layout, 32, 5)?;
/// assert_eq!(block.dress(4096), 33 << 12);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[doc(alias("Packer", "Encoder"))]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Dressing<W> {
    /// Node id and constants.
    base: W,
    shifts: Shifts,
}

impl<W: Word> Dressing<W> {
    /// Creates a packer for one node id, or for the block of 2^`block_bits` node ids that starts at
    /// `node`.
    ///
    /// # Errors
    /// Returns an error in any of these cases:
    /// - The node id is out of range.
    /// - `node` is not a multiple of the block's size, or the block is larger than the node field.
    /// - `W` is not as wide as the layout.
    /// - The layout's tick and sequence have more than 64 bits together, or lie in more than four
    ///   separate groups of bits.
    pub fn new(layout: &Layout, node: u64, block_bits: u32) -> Result<Self, DressingError> {
        let parts = Parts { node, ..Parts::default() };
        let base = layout.pack(parts).map_err(DressingError::Range)?;
        let has_layouts_width = u32::from(layout.width()) == W::BITS;
        let base = match W::from_u128(base) {
            Some(base) if has_layouts_width => base,
            _ => return Err(LayoutError::Width { width: layout.width() }.into()),
        };

        if block_bits > layout.node_bits()
            || block_bits >= 64
            || !node.is_multiple_of(1 << block_bits)
        {
            let node_bits = layout.node_bits();
            return Err(LayoutError::Block { node, bits: block_bits, node_bits }.into());
        }

        Ok(Self { base, shifts: Shifts::for_layout(layout, block_bits)? })
    }

    /// Returns the mapping from ticks and sequence numbers to positions.
    #[must_use]
    #[inline]
    pub const fn axis(&self) -> Axis {
        self.shifts.axis
    }

    /// Packs a position into an id. The position must be below [`Axis::end`], as all positions that
    /// a generator issues are.
    #[doc(alias = "pack")]
    #[must_use]
    #[inline]
    pub fn dress(&self, position: u64) -> W {
        debug_assert!(position < self.shifts.axis.end(), "position past the layout's end");
        self.shifts.pack(self.base, position)
    }

    /// Like `dress`, but faster if the caller passes `shifts` as a constant: the compiler then
    /// knows the shifts and masks. `shifts` must equal `self.shifts`.
    #[inline(always)]
    pub(crate) fn pack_with(&self, shifts: Shifts, position: u64) -> W {
        debug_assert!(
            position < self.shifts.axis.end() && shifts == self.shifts,
            "another layout's shifts"
        );
        shifts.pack(self.base, position)
    }

    /// Where the bits of a position go in the id.
    pub(crate) const fn shifts(&self) -> &Shifts {
        &self.shifts
    }

    /// Returns the difference between the ids of neighbouring positions within a *stretch*.
    ///
    /// A stretch is a range of positions whose ids are evenly spaced. In a snowflake, for example,
    /// a stretch is the 4,096 positions of one tick, and their ids differ by 1. In general, a
    /// position's bits lie in separate groups in the id, and only the lowest group changes within a
    /// stretch.
    #[inline]
    pub(crate) fn step(&self) -> W {
        W::place(1, self.shifts.low_to)
    }

    /// The first position after the stretch that contains `position`.
    #[inline]
    pub(crate) const fn stretch_end(&self, position: u64) -> u64 {
        (position | self.shifts.low_mask).saturating_add(1)
    }

    /// Fills `out` with the ids of consecutive positions, beginning at `start`.
    ///
    /// This is faster than calling `dress` for each position. In a snowflake, for example, each id
    /// within a tick is the previous id plus 1. Other layouts have a similar constant step, so most
    /// ids take a single addition, which compilers turn into vector instructions.
    #[doc(alias = "pack_run")]
    #[inline]
    pub fn dress_run<T>(&self, start: u64, out: &mut [T], wrap: impl Fn(W) -> T) {
        self.stretches(start, out, |stretch, word| self.write(stretch, word, &wrap));
    }

    /// Writes the ids of one stretch: a range in which neighbouring ids differ by a constant.
    #[inline]
    fn write<T>(&self, stretch: &mut [T], word: W, wrap: &impl Fn(W) -> T) {
        // If the step is 1, pass it as a constant. The compiler can then use vector instructions,
        // which write several ids at once.
        if self.shifts.low_to == 0 {
            #[cfg(feature = "std")]
            if W::BITS == u64::BITS && stretch.len() >= WORTH_WIDE_STORES {
                return fill_counting_wide(stretch, word, wrap);
            }
            fill_counting(stretch, word, W::place(1, 0), wrap);
        } else {
            fill_counting(stretch, word, self.step(), wrap);
        }
    }

    /// Like `dress_run`, but writes straight to memory, bypassing the CPU caches. Meant for batches
    /// that are larger than the caches.
    #[cfg(feature = "std")]
    pub(crate) fn pack_run_past_caches<T>(&self, start: u64, out: &mut [T], wrap: impl Fn(W) -> T)
    where
        T: Plain,
    {
        self.stretches(start, out, |stretch, word| {
            if stretch.len() < WORTH_STREAMING || !idgen_stream::streams::<T>() {
                self.write(stretch, word, &wrap);
            } else if self.shifts.low_to == 0 {
                // The `else` branch would work here too, but it shifts each id by a variable
                // distance. Without AVX2, that shift takes longer than storing the id.
                idgen_stream::write(stretch, |i| wrap(word.plus(W::place(i as u64, 0))));
            } else {
                let low_to = self.shifts.low_to;
                idgen_stream::write(stretch, |i| wrap(word.plus(W::place(i as u64, low_to))));
            }
        });
    }

    /// Splits `out` into stretches, within which neighbouring ids differ by a constant. Calls
    /// `each` with each stretch and its first id.
    #[inline]
    fn stretches<T>(&self, start: u64, out: &mut [T], each: impl Fn(&mut [T], W)) {
        let mut position = start;
        let mut rest = out;
        while !rest.is_empty() {
            let until_carry = self.shifts.low_mask - (position & self.shifts.low_mask);
            let len = usize::try_from(until_carry).map_or(rest.len(), |n| rest.len().min(n + 1));
            let (stretch, tail) = rest.split_at_mut(len);
            each(stretch, self.dress(position));
            position += len as u64;
            rest = tail;
        }
    }
}

/// The fewest ids for which bypassing the CPU caches pays off. Bypassing them needs a memory fence
/// at the end, which costs too much for fewer ids.
#[cfg(feature = "std")]
const WORTH_STREAMING: usize = 256;

/// The fewest ids for which 32-byte stores pay off. For fewer ids, the call that selects the
/// instruction set costs more than it saves.
#[cfg(feature = "std")]
const WORTH_WIDE_STORES: usize = 128;

/// Like `fill_counting` with a step of 1, but writes 32 bytes at a time if the CPU can.
#[cfg(feature = "std")]
#[inline]
fn fill_counting_wide<W: Word, T>(out: &mut [T], word: W, wrap: &impl Fn(W) -> T) {
    // A store that crosses two cache lines costs double, so begin the wide stores at a cache line
    // boundary.
    let (head, aligned) = out.split_at_mut(out.as_ptr().align_offset(64).min(out.len()));
    fill_counting(head, word, W::place(1, 0), wrap);
    let word = word.plus(W::place(head.len() as u64, 0));
    idgen_stream::cpu::with_wide_vectors(
        #[inline(always)]
        move || fill_counting(aligned, word, W::place(1, 0), wrap),
    );
}

/// Fills `out` with `word`, `word + step`, and so on.
#[inline(always)]
fn fill_counting<W: Word, T>(out: &mut [T], mut word: W, step: W, wrap: &impl Fn(W) -> T) {
    // Work in blocks of 16, so that the compiler unrolls the loop. Otherwise the loop would have
    // only two stores in each round. The speed of such a short loop varies with the address that
    // its code happens to get in the binary.
    let (blocks, last) = out.as_chunks_mut::<16>();
    for block in blocks {
        for slot in block {
            *slot = wrap(word);
            word = word.plus(step);
        }
    }
    for slot in last {
        *slot = wrap(word);
        word = word.plus(step);
    }
}

/// An error for an invalid node id, block or layout in [`Dressing::new`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DressingError {
    /// The node id is out of range.
    Range(RangeError),
    /// The layout is unusable, or the requested block of node ids does not fit in it.
    Layout(LayoutError),
}

impl fmt::Display for DressingError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Range(error) => error.fmt(f),
            Self::Layout(error) => error.fmt(f),
        }
    }
}

impl core::error::Error for DressingError {}

wraps!(DressingError: Range(RangeError), Layout(LayoutError));

/// Checks whether a [`Dressing`] alone can produce complete ids of a layout.
impl Layout {
    /// Returns `true` if the layout has a tick or a sequence, and no random bits, data or computed
    /// field.
    #[must_use]
    pub fn is_positional(&self) -> bool {
        self.payload_bits() == 0
            && self.computed_field().is_none()
            && self.tick_bits() + self.sequence_bits() > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Generates a layout, a node id and a block size. The layouts have tick, node and sequence in
    /// various orders.
    fn layouts() -> impl Strategy<Value = (Layout, u64, u32)> {
        const ORDERS: [&str; 9] =
            ["tNs", "tsN", "Nts", "sNt", "stN", "uts", "tuNs", "TusuN", "TuTsuNs"];
        (
            proptest::sample::select(&ORDERS[..]),
            20..=40_u8,
            1..=10_u8,
            1..=12_u8,
            any::<u64>(),
            0..=10_u32,
        )
            .prop_map(|(order, tick, node, sequence, id, block)| {
                let fields: Vec<_> = order
                    .chars()
                    .enumerate()
                    .map(|(i, kind)| match kind {
                        't' => format!("tick={tick}"),
                        'T' => format!("t{i}(tick)={}", tick / 4),
                        'N' => format!("node={node}"),
                        'u' => format!("u{i}(unused)=2"),
                        _ => format!("s{i}(sequence)={sequence}"),
                    })
                    .collect();

                let layout: Layout = fields.join(":").parse().unwrap();
                let block = block.min(layout.node_bits());
                let node = (id & ((1 << layout.node_bits()) - 1)) >> block << block;
                (layout, node, block)
            })
    }

    /// Like `layouts`, with the dressing. A refused layout is drawn again, so it counts as no case.
    fn dressings() -> impl Strategy<Value = (Layout, u64, u32, Dressing<u64>)> {
        layouts().prop_filter_map("too many groups of bits", |(layout, node, block)| {
            match Dressing::<u64>::new(&layout, node, block) {
                Ok(dressing) => Some((layout, node, block, dressing)),
                // The bits of a position may lie in at most four separate groups. Without a block of
                // node ids, none of these layouts has more.
                Err(DressingError::Layout(LayoutError::Scattered)) if block > 0 => None,
                Err(error) => panic!("{layout:?}: {error}"),
            }
        })
    }

    proptest! {
        #[test]
        fn prop_a_dressed_position_is_a_packed_word(
            (layout, node, block, dressing) in dressings(), at in any::<u64>(),
        ) {
            let position = at % dressing.axis().end();
            let parts = layout.unpack(dressing.dress(position).into());
            prop_assert_eq!(parts.tick, dressing.axis().tick_of(position));
            prop_assert_eq!(parts.node >> block << block, node);
            if block == 0 {
                let sequence = position & ((1 << layout.sequence_bits()) - 1);
                prop_assert_eq!(parts, Parts { tick: parts.tick, node, sequence, payload: 0 });
                prop_assert_eq!(layout.pack(parts).unwrap(), dressing.dress(position).into());
            }
        }

        #[test]
        fn prop_neighbours_differ_and_keep_the_order(
            (layout, _, _, dressing) in dressings(), at in any::<u64>(),
        ) {
            let position = at % (dressing.axis().end() - 1);
            let current = dressing.dress(position);
            let next = dressing.dress(position + 1);
            prop_assert_ne!(current, next);
            if layout.is_time_ordered() {
                prop_assert!(current < next, "{layout:?} at {position}");
            }
        }

        #[test]
        fn prop_a_run_has_the_word_of_each_position(
            (_, _, _, dressing) in dressings(), at in any::<u64>(), len in 0..10_000_usize,
        ) {
            let start = at % dressing.axis().end();
            let len = len.min(usize::try_from(dressing.axis().end() - start).unwrap());
            let mut run = vec![0; len];
            dressing.dress_run(start, &mut run, |word| word);
            for (position, word) in (start..).zip(&run) {
                prop_assert_eq!(*word, dressing.dress(position));
            }
            #[cfg(feature = "std")]
            {
                let mut past_caches = vec![0; len];
                dressing.pack_run_past_caches(start, &mut past_caches, |word| word);
                prop_assert!(past_caches == run);
            }
        }
    }

    #[test]
    fn a_block_must_be_aligned_and_fit_the_node_field() {
        let layout: Layout = "41:10:12".parse().unwrap();
        let error = Dressing::<u64>::new(&layout, 33, 5).unwrap_err();
        assert!(format!("{error}").contains("cannot start at node id 33"), "{error}");
        let error = Dressing::<u64>::new(&layout, 0, 11).unwrap_err();
        assert!(
            format!("{error}").contains("does not fit in the layout's 10 node bits"),
            "{error}"
        );
        assert!(Dressing::<u64>::new(&layout, 1024, 0).is_err());
        assert!(Dressing::<u128>::new(&layout, 0, 0).is_err());
    }

    #[test]
    fn positions_of_64_bits_end_before_the_counter_can_wrap() {
        let layout: Layout = "tick=48:sequence=16:node=64".parse().unwrap();
        let axis = Dressing::<u128>::new(&layout, 0, 0).unwrap().axis();
        assert_eq!(axis.end_tick(), (1 << 48) - (1 << 16));
        assert_eq!(axis.first_of(u64::MAX), axis.end());
        let over: Layout = "tick=60:sequence=5:node=63".parse().unwrap();
        assert!(Dressing::<u128>::new(&over, 0, 0).is_err());
    }

    /// The sequence bits and the bits of a block of node ids must total at most 63, even if the
    /// layout has no tick field.
    #[test]
    fn a_sequence_of_all_64_bits_leaves_no_tick() {
        let alone: Layout = "sequence=64".parse().unwrap();
        let error = Dressing::<u64>::new(&alone, 0, 0).unwrap_err();
        assert!(format!("{error}").contains("64 bits together"), "{error}");
        let block: Layout = "node=32:sequence=32".parse().unwrap();
        assert!(Dressing::<u64>::new(&block, 0, 32).is_err());
        let axis = Dressing::<u64>::new(&block, 0, 31).unwrap().axis();
        assert_eq!((axis.end_tick(), axis.end()), (1, 1 << 63));
    }
}
