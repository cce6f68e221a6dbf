//! Makes a generator start the sequence of each tick at a random value.

use core::time::Duration;

use super::RandomSource;
use crate::clock::{OnJump, Ticks};
use crate::spread::mix;
use crate::sync::{AtomicU64, Ordering};

/// Wraps a source of ticks, and makes the generator start each tick at a random sequence number.
/// The start differs for each tick and each generator. Independent generators that generate few ids
/// therefore seldom use the same sequence number in the same tick.
///
/// The starting number is a hash of the tick and a per-generator secret. The hash need not be
/// cryptographic: each id also has new random bits, which make the id hard to guess.
#[derive(Debug)]
pub struct Seeded<T> {
    ticks: T,
    /// The secret. It is set when the generator is made. The child of a fork sets it again before
    /// issuing an id. Any value works, so relaxed ordering is enough.
    secret: AtomicU64,
    /// The mask for the number of skipped positions.
    mask: u64,
}

impl<T> Seeded<T> {
    /// Wraps `ticks`, so that each tick starts at a random sequence number below 2^`bits`. `bits`
    /// is at most 63.
    pub(crate) fn new(ticks: T, bits: u32, random: &impl RandomSource) -> Self {
        let mask = !(u64::MAX << bits.min(63));
        let seeded = Self { ticks, secret: AtomicU64::new(0), mask };
        seeded.reseed(random);
        seeded
    }

    /// Draws a new secret.
    pub(crate) fn reseed(&self, random: &impl RandomSource) {
        let [_, low] = halves(random.word());
        self.secret.store(low, Ordering::Relaxed);
    }
}

/// The upper and the lower 64 bits.
#[inline(always)]
pub(super) fn halves(word: u128) -> [u64; 2] {
    let bytes = word.to_be_bytes();
    let (halves, _) = bytes.as_chunks::<8>();
    core::array::from_fn(|i| u64::from_be_bytes(halves[i]))
}

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl<T: Ticks> Ticks for Seeded<T> {
    #[inline(always)]
    fn now(&self) -> u64 {
        self.ticks.now()
    }

    #[inline]
    fn peek(&self) -> u64 {
        self.ticks.peek()
    }

    #[inline(always)]
    fn unchanged_tick(&self) -> Option<u64> {
        self.ticks.unchanged_tick()
    }

    fn read(&self) -> u64 {
        self.ticks.read()
    }

    #[inline]
    fn is_kept(&self) -> bool {
        self.ticks.is_kept()
    }

    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
        self.ticks.wait_for(tick, at_most)
    }

    #[inline(always)]
    fn looks_for_restore(&self) -> bool {
        self.ticks.looks_for_restore()
    }

    fn set_on_jump(&mut self, kind: OnJump) {
        self.ticks.set_on_jump(kind);
    }

    fn go_on_from(&self, tick: u64) {
        self.ticks.go_on_from(tick);
    }

    fn fall_back_to(&self, tick: u64) {
        self.ticks.fall_back_to(tick);
    }

    #[inline]
    fn skip(&self, tick: u64) -> u64 {
        mix(self.secret.load(Ordering::Relaxed) ^ tick) & self.mask
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::ScriptedRandom;

    /// Ticks that remember what they were told to fall back to.
    struct Told(AtomicU64);

    impl Ticks for Told {
        fn now(&self) -> u64 {
            self.0.load(Ordering::Relaxed)
        }

        fn wait_for(&self, _: u64, at_most: Duration) -> Duration {
            at_most
        }

        fn fall_back_to(&self, tick: u64) {
            self.0.store(tick, Ordering::Relaxed);
        }

        fn unchanged_tick(&self) -> Option<u64> {
            Some(self.now())
        }

        fn looks_for_restore(&self) -> bool {
            true
        }
    }

    #[test]
    fn seeded_and_borrowed_ticks_pass_on_the_optional_methods() {
        let told = Told(AtomicU64::new(9));
        let seeded = Seeded::new(&told, 4, &ScriptedRandom::new(1));

        seeded.fall_back_to(5);
        assert_eq!(seeded.unchanged_tick(), Some(5));
        assert!(seeded.looks_for_restore());
    }
}
