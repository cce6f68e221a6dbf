//! Decides which layouts support the `spread` setting. That setting starts each tick's sequence at
//! a varying *offset*, so that `id % n` is evenly distributed.

use super::BuildError;
use crate::Scheme;
use crate::layout::{Kind, Layout};

/// An offset takes at most half of a tick, and 64 shards need 64 offsets.
const FEWEST_BITS: u8 = 7;

/// With 2^12 offsets, the remainders of any n up to 64 differ by less than 2 %.
const MOST_OFFSET_BITS: u8 = 12;

impl Scheme {
    /// Returns the number of offsets at which [`spread`](crate::generator::Builder::spread) may
    /// start a tick's sequence. It is 1 if the ids end in random bits, which are already evenly
    /// distributed.
    ///
    /// # Errors
    /// Returns an error if the layout does not support spreading.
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
        _ => Err("their generator does not vary their lowest bits"),
    }
}
