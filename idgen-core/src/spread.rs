//! Begins each quiet tick at another sequence number, so that `id % n` is even at low rates.

use crate::Scheme;
use crate::generator::BuildError;
use crate::layout::{Axis, Kind, Layout};

/// An offset takes at most half of a tick, and 64 shards need 64 offsets.
const FEWEST_BITS: u8 = 7;

/// With 2^12 offsets, the remainders of any n up to 64 differ by less than 2 %.
const MOST_OFFSET_BITS: u8 = 12;

impl Scheme {
    /// Among how many sequence numbers [`spread`](crate::generator::Builder::spread) chooses the
    /// first one of a tick. It is 1 if the ids end in random bits, and so are even already.
    ///
    /// # Errors
    /// If the lowest bits of the ids cannot be spread. The error says why.
    pub fn spread_offsets(&self) -> Result<u64, BuildError> {
        offsets(&self.layout).map_err(|why| BuildError::NoSpread { scheme: self.name, why })
    }
}

fn offsets(layout: &Layout) -> Result<u64, &'static str> {
    let has_one_counter = layout.tick_bits() + layout.sequence_bits() <= u64::BITS;
    match layout.fields().last().map(|field| (field.kind(), field.bits())) {
        Some((Kind::Random, _)) => Ok(1),
        Some((Kind::Node | Kind::Shard, _)) => Err("their lowest bits are the node id"),
        Some((Kind::Sequence, ..FEWEST_BITS)) => Err("their sequence has fewer than 7 bits"),
        Some((Kind::Sequence, bits)) if has_one_counter => {
            Ok(1 << (bits - 1).min(MOST_OFFSET_BITS))
        }
        _ => Err("single ids do not count in their lowest bits"),
    }
}

/// The offsets of one generator.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Spread {
    /// The greatest offset: 0, or a power of two minus one.
    pub(crate) mask: u64,
    /// Keeps the generators of a fleet from choosing the same shard at the same time.
    pub(crate) salt: u64,
}

impl Spread {
    /// The least position for the tick `now`, in a window from `start` on, with the counter at `next`.
    /// After a tick that was nearly full there is no offset, so a busy generator loses no capacity.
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
