//! Detects repeated ids in fixed memory.
//!
//! Remembering every id would cost more than generating it, so the detector remembers only a sample. An
//! id's hash decides whether the id is sampled. If one copy of a repeated id is sampled, the other
//! copy is therefore sampled too, whichever call or batch it is in.
//!
//! A sample is enough in practice. Real faults, such as a shared node id, repeat many ids, so some
//! of the repeats fall into the sample.
//!
//! Invariant: whole ids are compared, so every reported collision is real.
//!
//! For each namespace, the detector has two tables of 8,192 ids:
//!
//! - One table samples one id in 256, chosen by hash, and so covers about the last two million ids.
//! - The other table keeps the latest ids of small calls: calls that asked for at most 64 ids.

use core::fmt;

/// One id in 2^8 belongs to the sample.
const SAMPLE_BITS: u32 = 8;

/// Each of the detector's two tables has 2^13 slots of 16 bytes. A new id overwrites the id in its
/// slot, so a table remembers roughly the last 2^13 ids that were put into it. Only one id in 2^8
/// is sampled, so the sample spans about the last 2^21 generated ids.
const SLOT_BITS: u32 = 13;

/// If a call has at most this many ids, the detector checks all of them, not only the sample.
const SMALL_CALL: usize = 64;

/// Two hash tables of recently seen ids. An empty slot is 0. Ids are stored with their bits
/// inverted, so that the id 0 does not look like an empty slot.
pub(crate) struct Detector {
    sample: Box<[u128]>,
    /// Ids outside the sample, from calls with at most `SMALL_CALL` ids.
    others: Box<[u128]>,
}

impl Default for Detector {
    fn default() -> Self {
        let table = || vec![0; 1 << SLOT_BITS].into_boxed_slice();
        Self { sample: table(), others: table() }
    }
}

impl Detector {
    /// Remembers the ids, and calls `repeated` with each id that was remembered before.
    #[inline(always)]
    pub(crate) fn check<I: Copy + Into<u128>>(
        &mut self,
        ids: &[I],
        mut repeated: impl FnMut(u128),
    ) {
        let is_small = ids.len() <= SMALL_CALL;
        for &id in ids {
            let word = id.into();
            // One hash in 2^SAMPLE_BITS gives an index within the `sample` table.
            let index = (hash(word) >> (64 - SAMPLE_BITS - SLOT_BITS)) as usize;
            let slot = match self.sample.get_mut(index) {
                Some(slot) => slot,
                None if is_small => &mut self.others[index % (1 << SLOT_BITS)],
                None => continue,
            };

            // The inverse of `u128::MAX` is 0, which looks like an empty slot, so that id is never
            // reported.
            if core::mem::replace(slot, !word) == !word && word != u128::MAX {
                repeated(word);
            }
        }
    }
}

impl fmt::Debug for Detector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Detector").finish_non_exhaustive()
    }
}

/// Fibonacci hashing: one multiplication spreads consecutive ids evenly over the high bits.
#[inline]
#[expect(clippy::cast_possible_truncation, reason = "both halves of the word are used")]
pub(crate) fn hash(word: u128) -> u64 {
    (word as u64 ^ (word >> 64) as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15)
}
