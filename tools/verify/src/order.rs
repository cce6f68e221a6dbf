//! The order in which ids are sorted and checked: by time, and then by numeric value.

use bytemuck::Pod;
use idgen_core::Word;
use idgen_core::layout::{Layout, LayoutError, Undressing};

use crate::shares::Shares;

/// An id's integer type, which can be written to disk as its raw bytes.
pub(crate) trait Record: Word + Pod {}

impl Record for u64 {}
impl Record for u128 {}

/// The sort key of an id.
pub(crate) type Key<W> = (u64, W);

/// Compares and sorts the ids of one layout.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Order<W> {
    pub(crate) undressing: Undressing<W>,
    /// Whether numeric order is also tick order. If so, sorting need not decode the ids.
    by_word: bool,
    /// Whether the layout has a tick or a sequence field, so that its ids are meant to ascend.
    pub(crate) should_ascend: bool,
    pub(crate) has_ticks: bool,
    /// Whether the ids of a tick are numbered without gaps.
    pub(crate) has_dense_sequence: bool,
    /// The bits of an id that hold the node id, and the bits that hold the tick.
    node_mask: W,
    tick_mask: W,
    /// `None` if the layout has no tick, or stores the tick or the node id in several parts.
    pub(crate) plain_fields: Option<PlainFields<W>>,
    /// Whether a greater id of the same tick and node has a greater sequence number. This is false
    /// if a layout stores the low bits of the sequence above its high bits.
    pub(crate) sequence_ascends: bool,
}

/// The fields of a usual layout. Unlike an [`Undressing`], they fit in CPU registers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlainFields<W> {
    pub(crate) tick: PlainField<W>,
    pub(crate) node: PlainField<W>,
    pub(crate) sequence_mask: W,
}

/// A number whose bits are adjacent and in order.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlainField<W> {
    mask: W,
    shift: u32,
}

impl<W: Record> PlainField<W> {
    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "ticks and node ids have at most 64 bits")]
    pub(crate) fn read(self, word: W) -> u64 {
        Into::<u128>::into((word & self.mask) >> self.shift) as u64
    }
}

impl<W: Record> Order<W> {
    pub(crate) fn for_layout(layout: &Layout) -> Result<Self, LayoutError> {
        let has_ticks = layout.tick_bits() > 0;
        let undressing = Undressing::new(layout)?;

        let probe = Probe(&undressing);
        let weights =
            single_bits().map(|bit| undressing.sequence(bit)).filter(|&weight| weight != 0);

        Ok(Self {
            undressing,
            node_mask: probe.mask(Undressing::node),
            tick_mask: probe.mask(Undressing::tick),
            plain_fields: if has_ticks { probe.plain_fields() } else { None },
            sequence_ascends: weights.is_sorted(),
            by_word: layout.is_time_ordered() || !has_ticks,
            should_ascend: layout.tick_bits() + layout.sequence_bits() > 0,
            has_ticks,
            has_dense_sequence: layout.sequence_bits() > 0 && layout.payload_bits() == 0,
        })
    }

    #[inline]
    pub(crate) fn key(&self, word: W) -> Key<W> {
        (if self.by_word { 0 } else { self.undressing.tick(word) }, word)
    }

    /// Returns how many ids at the start of the slice have the same node as the first id. If the
    /// scheme's ids should ascend, counting also stops at the first id that is out of order. The
    /// slice must not be empty.
    #[inline]
    pub(crate) fn run_of_node(&self, words: &[W]) -> usize {
        let mask = self.node_mask;
        let node = words[0] & mask;
        if !self.should_ascend {
            run(words, |_, next| next & mask == node)
        } else if self.by_word {
            run(words, |last, next| next & mask == node && last <= next)
        } else {
            run(words, |last, next| next & mask == node && self.key(last) <= self.key(next))
        }
    }

    /// Returns how many ids at the start of a sorted slice have the same tick and node as the first
    /// id. Counting also stops at a duplicate. The slice must not be empty.
    #[inline]
    pub(crate) fn run_of_tick(&self, words: &[W]) -> usize {
        let mask = self.tick_mask | self.node_mask;
        run(words, |last, next| next & mask == words[0] & mask && last != next)
    }

    /// Sorts ids. If they are already in a few ascending parts, this takes little more than reading
    /// them.
    pub(crate) fn sort(&self, words: &mut [W]) {
        if self.by_word {
            // Check for sorted input first, because `sort` allocates a buffer and the check does
            // not.
            if !words.is_sorted() {
                words.sort();
            }
        } else {
            words.sort_by_key(|&word| self.key(word));
        }
    }

    /// Merges sorted lists into one.
    pub(crate) fn merge(&self, shares: &mut Shares<W>) {
        if self.by_word { shares.merge(|word| word) } else { shares.merge(|word| self.key(word)) }
    }

    /// Returns how many ids at the start of a sorted slice are less than or equal to the bound.
    #[inline]
    pub(crate) fn up_to(&self, words: &[W], bound: Key<W>) -> usize {
        let fits = |word: &W| self.key(*word) <= bound;
        if words.last().is_none_or(fits) {
            return words.len();
        }

        // Exponential search: double the range until its end is past the bound, then bisect it.
        // This is fast whether the result is small or large.
        let mut end = 1;
        while end < words.len() && fits(&words[end]) {
            end *= 2;
        }
        let start = end / 2;
        start + words[start..end.min(words.len())].partition_point(fits)
    }
}

/// Discovers where each field is stored, by decoding words that have a single bit set.
struct Probe<'a, W>(&'a Undressing<W>);

impl<W: Record> Probe<'_, W> {
    /// Returns the bits of an id from which `decode` reads its field.
    fn mask(&self, decode: fn(&Undressing<W>, W) -> u64) -> W {
        let own = single_bits().filter(|&bit| decode(self.0, bit) != 0);
        own.fold(W::default(), |mask, bit| mask | bit)
    }

    /// Returns the field that `decode` reads, if its bits are adjacent and in order.
    fn plain_field(&self, decode: fn(&Undressing<W>, W) -> u64) -> Option<PlainField<W>> {
        let mask = self.mask(decode);
        let field = PlainField { mask, shift: Into::<u128>::into(mask).trailing_zeros() % 128 };
        single_bits().all(|bit| field.read(bit) == decode(self.0, bit)).then_some(field)
    }

    fn plain_fields(&self) -> Option<PlainFields<W>> {
        Some(PlainFields {
            tick: self.plain_field(Undressing::tick)?,
            node: self.plain_field(Undressing::node)?,
            sequence_mask: self.mask(Undressing::sequence),
        })
    }
}

/// Returns each word that has a single bit set, from the lowest bit up.
fn single_bits<W: Record>() -> impl Iterator<Item = W> {
    (0..W::BITS).map(|at| W::place(1, at))
}

/// The length of the longest prefix in which `follows` is true for each pair of adjacent ids.
#[inline]
fn run<W: Copy>(words: &[W], follows: impl Fn(W, W) -> bool) -> usize {
    1 + words.windows(2).take_while(|pair| follows(pair[0], pair[1])).count()
}

#[cfg(test)]
mod tests {
    use idgen_core::layout::{Field, Kind};

    use super::*;

    #[test]
    fn a_sequence_with_swapped_halves_does_not_ascend() {
        for (upper_from, ascends) in [(8, true), (0, false)] {
            let fields = [
                Field::new(Kind::Tick, 48),
                Field::new(Kind::Sequence, 8).named("upper").holding_from(upper_from),
                Field::new(Kind::Sequence, 8).named("lower").holding_from(8 - upper_from),
            ];
            let order = Order::<u64>::for_layout(&Layout::new(64, &fields)).unwrap();
            assert_eq!(order.sequence_ascends, ascends);
        }
    }
}
