//! Starts each quiet tick at a varying sequence number, so that `id % n` is evenly distributed at
//! low rates. A tick is *quiet* if the previous tick was far from full.

use crate::layout::Axis;

/// The offsets of one generator.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Spread {
    /// The greatest offset: 0, or a power of two minus one.
    pub(crate) mask: u64,
    /// Keeps the generators of a fleet from choosing the same shard at the same time.
    pub(crate) salt: u64,
}

impl Spread {
    /// Returns the lowest position to issue in tick `now`, given the window's `start` and the
    /// counter's `next` position. After a nearly full tick there is no offset, so a busy generator
    /// loses no capacity.
    #[inline(never)]
    pub(crate) fn floor(self, axis: Axis, now: u64, start: u64, next: u64) -> u64 {
        let first = axis.first_of(now).max(start);
        let is_quiet = first == start || next < first.saturating_sub(self.mask);
        if is_quiet { first + (mix(first ^ self.salt) & self.mask) } else { first }
    }
}

/// The finaliser of SplitMix64: each bit of the input changes about half of the output's bits.
#[inline(always)]
pub(crate) const fn mix(seed: u64) -> u64 {
    let mixed = (seed ^ seed >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ mixed >> 31
}
