//! Random bits for ids.
//!
//! | source | use |
//! |---|---|
//! | [`SystemRandom`] | ids: cryptographically secure, and a forked child gets its own bits |
//! | [`ScriptedRandom`] | tests: it yields the same numbers each time |

mod scripted;
#[cfg(feature = "random")]
mod seeded;
#[cfg(feature = "random")]
mod system;

pub use scripted::ScriptedRandom;
#[cfg(feature = "random")]
#[doc(hidden)]
pub use seeded::Seeded;
#[cfg(feature = "random")]
pub use system::SystemRandom;

#[cfg(feature = "random")]
use crate::{Id, IdScheme};

/// A thread-safe source of random bits.
pub trait RandomSource: Send + Sync {
    /// Fills `words` with random bits.
    fn fill(&self, words: &mut [u128]);

    /// Draws `count` random 128-bit numbers, and passes them to `each` in small chunks.
    fn pieces(&self, count: usize, each: &mut dyn FnMut(&[u128])) {
        let mut piece = Piece([0; PIECE]);
        for made in (0..count).step_by(PIECE) {
            let words = &mut piece.0[..(count - made).min(PIECE)];
            self.fill(words);
            each(words);
        }
    }

    /// Fills `ids` with random bits, apart from the scheme's constant fields.
    #[cfg(feature = "random")]
    fn fill_ids<S: IdScheme>(&self, mut ids: &mut [Id<S>])
    where
        Self: Sized,
    {
        self.pieces(ids.len(), &mut |words| {
            let (now, later) = core::mem::take(&mut ids).split_at_mut(words.len());
            for (id, word) in now.iter_mut().zip(words) {
                *id = Id::of_random(*word);
            }
            ids = later;
        });
    }

    /// Like `word`, for a caller that has just checked for a restored snapshot.
    #[doc(hidden)]
    #[inline(always)]
    fn word_after_look(&self) -> u128 {
        self.word()
    }

    /// Like `word_after_look`, for a caller that uses only the lower 64 bits.
    #[doc(hidden)]
    #[inline(always)]
    fn half_after_look(&self) -> u128 {
        self.word_after_look()
    }

    /// Returns 128 random bits.
    #[inline]
    fn word(&self) -> u128 {
        let mut word = [0];
        self.fill(&mut word);
        word[0]
    }
}

/// Returns 128 random bits for an id whose tick has just come from `ticks`. If `ticks` has already
/// checked for a restored snapshot, the random source skips its own check.
#[cfg(feature = "random")]
#[inline(always)]
pub(crate) fn word_after(ticks: &impl crate::clock::Ticks, random: &impl RandomSource) -> u128 {
    if ticks.looks_for_restore() { random.word_after_look() } else { random.word() }
}

impl<R: RandomSource + ?Sized> RandomSource for &R {
    fn fill(&self, words: &mut [u128]) {
        (**self).fill(words);
    }

    fn pieces(&self, count: usize, each: &mut dyn FnMut(&[u128])) {
        (**self).pieces(count, each);
    }

    #[inline]
    fn word(&self) -> u128 {
        (**self).word()
    }
}

/// How many `u128` values [`RandomSource::pieces`] draws at a time. They take 512 bytes, so they
/// fit in the L1 cache.
const PIECE: usize = 32;

/// Random numbers that are erased when this value is dropped.
struct Piece([u128; PIECE]);

impl Drop for Piece {
    fn drop(&mut self) {
        self.0 = [0; PIECE];
        // Without this, a compiler may remove the erasure, because nothing reads the words
        // afterwards.
        core::hint::black_box(&mut self.0);
    }
}

/// Returns the probability, from 0 to 1, that there is at least one duplicate among `count` numbers
/// with `bits` random bits each.
///
/// # Example
/// ```
/// use idgen_core::random::collision_probability;
///
/// // A billion UUIDs of version 4: 122 random bits.
/// assert!((collision_probability(1e9, 122) - 9.4e-20).abs() < 1e-20);
/// // A trillion numbers of 64 random bits almost surely have a collision.
/// assert!(collision_probability(1e12, 64) > 0.999);
/// ```
///
/// # Source
/// The birthday bound: 1 - exp(-n(n-1) / 2^(bits+1)); Mitzenmacher and Upfal, *Probability and
/// Computing*, section 5.1.
#[cfg(feature = "std")]
#[must_use]
pub fn collision_probability(count: f64, bits: u32) -> f64 {
    let pairs = count * (count - 1.0).max(0.0) / 2.0;
    let numbers = f64::from(bits).exp2();
    // `exp_m1` stays precise for results near 0.
    -(-pairs / numbers).exp_m1()
}
