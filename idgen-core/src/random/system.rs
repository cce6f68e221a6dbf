//! Provides cryptographically secure random bits. Each thread has its own keystream, seeded by the
//! operating system.
//!
//! Architecture invariant: no word (128 random bits) is returned twice.
//! - A word is erased from the buffer when it is returned.
//! - Before any word of a buffer is returned, the key that made the buffer is overwritten with a
//!   part of its own keystream. Reading the memory later therefore does not reveal earlier words.
//! - A buffer that was filled before a fork or a snapshot is discarded in the copy.
//!
//! `docs/concepts/random.md` says what the construction does not protect.
//!
//! # Forks and snapshots
//!
//! A forked child or a restored snapshot has a copy of the buffer, and would repeat the original's
//! words. So each buffer is tagged with the *era* in which it was filled: a process-wide number
//! that changes in such a copy. There are two ways to get that number:
//!
//! - `idgen_fork::era()` only reads it. That is enough to notice a fork, or a restore that has
//!   already been reported or detected.
//! - `restore::era()` first checks for a jump of wall time, which is the sign of an unreported
//!   restore, and then reads it. Identifiers such as `HAS_LOOKED` call this check a *look*.
//!
//! # Construction
//!
//! Each thread has a key of 128 bits and a buffer of 256 words. A word has 128 bits and serves one
//! id, or two ids that each need at most 64 bits.
//!
//! ```text
//! seed:   key = key xor 16 bytes from the operating system
//! step:   word[i] = AES(key, i)    for i from 0 to n - 1, with n at most 1,024
//!         key     = AES(key, 2^128 - 1)
//! ```
//!
//! The key is seeded at a thread's first id, after every 2 MiB, and after a fork or a restore. A
//! step fills the empty buffer, or writes multiples of 256 words straight into a caller's batch.
//! After each step, the vector registers and the cipher's part of the stack are overwritten.
//!
//! # Why it is sound
//!
//! The argument assumes that seeds are secret and uniform, and that AES with a secret key cannot be
//! distinguished from a random permutation.
//!
//! - **Ids do not reveal other ids.** A key encrypts at most 1,025 different blocks: 1,024 for
//!   words and one for the next key. Unlike truly random words, the results can never be equal to
//!   each other, but that is the only difference. It is negligible, because 1,025 random words
//!   contain an equal pair with a probability below 2^-108. The result that becomes the next key is
//!   never issued. So the next key is secret too, and the same argument holds for the next step.
//! - **Forward secrecy.** Reading the generator's memory does not reveal earlier ids. A key is
//!   overwritten before any of its words reaches the caller, so an attacker finds only the next key
//!   and the unissued words. If those were enough to compute an issued word, the attacker could
//!   also distinguish AES from a random permutation. We assume that this is impossible.
//! - **Recovery.** An attacker with a copy of the key can predict the thread's words, but only
//!   until the thread is seeded again. The new seed makes the key unpredictable again.
//!
//! # Source
//! D. J. Bernstein, *Fast-key-erasure random-number generators*, 2017. AES: FIPS 197; counter mode:
//! NIST SP 800-38A, section 6.5.

use core::cell::{Cell, RefCell};
use core::convert::identity;

use idgen_stream::keystream::{Key, Stamp};

use super::RandomSource;
use super::seeded::halves;
use crate::clock::{coarse_wall_millis, wall_nanos};
use crate::hint::likely;
use crate::{Id, IdScheme, Word, restore};

/// The number of 128-bit words in a thread's buffer. They take 4 KiB, a small part of the CPU
/// cache.
const WORDS: usize = 256;

/// The most 128-bit words (16 KiB) that one key generates. A larger request is split into pieces,
/// and the key is replaced after each piece.
const MAX_WORDS_PER_KEY: usize = 1_024;

/// Number of 128-bit words after which the operating system is asked for a new seed: every 2 MiB. If
/// nothing signals that a virtual machine was cloned, regular seeding limits how many words the
/// clone shares with the original.
const WORDS_PER_SEED: usize = 128 * 1_024;

/// Checking the clock for a restored snapshot takes a few nanoseconds, which matters only at high
/// rates. So a *busy* thread checks once per buffer, and any other thread checks before each word.
///
/// A thread is busy once it has used up `BUSY_BUFFERS` buffers in a row, each within `BUSY_MILLIS`.
const BUSY_BUFFERS: u32 = 64;
const BUSY_MILLIS: u64 = 10;

/// The cryptographically secure source of random bits for ids: AES-128 in counter mode. Each thread
/// has its own key, which is replaced each time the thread refills its buffer.
///
/// It is fork-safe: a forked child gets its own seed, and so does a [restored
/// snapshot](crate::restore). If nothing signals the restore, the copy may produce the same bits as
/// the original until the current seed is used up, which takes up to 2 MiB per thread.
///
/// Do not use this source in a signal handler. The signal could arrive while the thread is in the
/// middle of updating its buffer.
///
/// # Panics
/// Panics if the operating system provides no random bits. A thread asks for them at its first use,
/// after a fork or a restore, and every 2 MiB.
///
/// # Example
/// ```
/// use idgen_core::random::{RandomSource, SystemRandom};
///
/// assert_ne!(SystemRandom.word(), SystemRandom.word());
/// ```
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemRandom;

impl RandomSource for SystemRandom {
    fn fill(&self, words: &mut [u128]) {
        BUFFER.with(|buffer| buffer.fill(words, Stamp::NONE, identity));
    }

    fn fill_ids<S: IdScheme>(&self, ids: &mut [Id<S>]) {
        // An id built from all ones shows which bits may be set. One built from all zeros shows
        // which bits are constant ones, such as those of a UUID's version.
        let [keep, set] = [u128::MAX, 0].map(|bits| Id::<S>::of_random(bits).into());
        // `Stamp` clears every bit that the layout does not have. So the word always fits in
        // `S::Word`, and `unwrap_or_default` never uses the default.
        let id = |word| Id::completed(S::Word::from_u128(word).unwrap_or_default());
        BUFFER.with(|buffer| buffer.fill(ids, Stamp { keep, set }, id));
    }

    #[inline(always)]
    fn word(&self) -> u128 {
        with_buffer(Buffer::word::<false>)
    }

    #[inline(always)]
    fn word_after_look(&self) -> u128 {
        with_buffer(Buffer::word::<true>)
    }

    #[inline(always)]
    fn half_after_look(&self) -> u128 {
        with_buffer(Buffer::half).into()
    }
}

thread_local! {
    static BUFFER: Buffer = const { Buffer::none() };
}

/// Like `BUFFER.with`, but always inlined. `with` lacks `#[inline]`, so it can remain a function
/// call in a program with several codegen units. `try_with` has the attribute.
#[inline(always)]
fn with_buffer<R>(step: impl FnOnce(&Buffer) -> R) -> R {
    BUFFER.try_with(step).unwrap_or_else(|_| unreachable!("the buffer has no destructor"))
}

/// A thread's buffer of random 128-bit words. The fields are separate `Cell`s because a `RefCell`
/// is slower: taking a word would write its borrow flag twice.
#[repr(C, align(128))]
struct Buffer {
    /// The random words. The struct's alignment keeps SIMD accesses to them from crossing a cache
    /// line.
    words: [Cell<u128>; WORDS],
    /// Padding that avoids a slowdown on Intel CPUs.
    ///
    /// On these CPUs, a load waits for an earlier atomic addition if both addresses have the same
    /// offset within their pages, even if the pages differ. Our generators keep their atomic
    /// counters at multiples of 128. Without the padding, `left` would be at a multiple of 128 too,
    /// so reading it could have to wait.
    _gap: [u8; 64],
    /// Number of 128-bit words that are left. The words from this index on are erased.
    left: Cell<usize>,
    /// The unused 64 bits of a word whose other half was returned, or 0 if there are none. Like the
    /// words, it is valid only in `era`. A half that happens to be 0 is skipped.
    spare: Cell<u64>,
    /// A copy of `era` if the thread is busy (see `BUSY_BUFFERS`), and 0 otherwise.
    ///
    /// No era is 0. So one comparison with the current era tests two things: that the buffer is
    /// valid, and that the thread may skip the clock check.
    busy_era: Cell<u64>,
    /// The era in which the buffer was filled. If the era has changed since then, this process is a
    /// forked child or a restored snapshot, and must not use the words.
    era: Cell<u64>,
    /// The wall time of the last refill in milliseconds, and how many refills in a row came within
    /// `BUSY_MILLIS` of the previous one.
    refills: Cell<(u64, u32)>,
    keys: RefCell<Keys>,
}

impl Buffer {
    /// Creates an empty buffer with an unseeded key.
    const fn none() -> Self {
        Self {
            words: [const { Cell::new(0) }; WORDS],
            _gap: [0; 64],
            left: Cell::new(0),
            spare: Cell::new(0),
            busy_era: Cell::new(0),
            era: Cell::new(0),
            refills: Cell::new((0, 0)),
            keys: RefCell::new(Keys::UNSEEDED),
        }
    }

    /// Returns 128 random bits.
    ///
    /// `HAS_LOOKED` says that the caller has just checked the clock for a restored snapshot, so the
    /// era is up to date. Otherwise only a busy thread takes the fast path, and any other thread
    /// makes that check in `check_and_take`.
    #[inline(always)]
    fn word<const HAS_LOOKED: bool>(&self) -> u128 {
        let era = if HAS_LOOKED { &self.era } else { &self.busy_era };
        if likely(era.get() == idgen_fork::era())
            && let Some(word) = self.take_buffered()
        {
            return word;
        }
        self.check_and_take()
    }

    /// Returns 64 random bits. The caller must have just checked for a restored snapshot.
    #[inline(always)]
    fn half(&self) -> u64 {
        if likely(self.era.get() == idgen_fork::era()) {
            let spare = self.spare.take();
            if spare != 0 {
                return spare;
            }
            if let Some(word) = self.take_buffered() {
                return self.split(word);
            }
        }
        self.split(self.check_and_take())
    }

    /// Returns one half of the word, and keeps the other as the spare.
    #[inline(always)]
    fn split(&self, word: u128) -> u64 {
        let [high, low] = halves(word);
        self.spare.set(high);
        low
    }

    /// The next 128 random bits, if the buffer is not empty.
    #[inline(always)]
    fn take_buffered(&self) -> Option<u128> {
        // If no word is left, the index wraps and is out of range.
        let last = self.left.get().wrapping_sub(1);
        let word = self.words.get(last)?.take();
        self.left.set(last);
        Some(word)
    }

    /// The slow path. Checks the clock for a restored snapshot, and returns a word. First refills
    /// the buffer if it is empty, or if another process may have a copy of it.
    #[cold]
    #[inline(never)]
    fn check_and_take(&self) -> u128 {
        loop {
            if self.era.get() == restore::era()
                && let Some(word) = self.take_buffered()
            {
                return word;
            }
            self.refill();
        }
    }

    /// Fills `out` with random words. `stamp` sets the bits that must be constant, such as a UUID's
    /// version.
    ///
    /// The cipher writes as much as it can directly into `out`, in groups of `WORDS` words. The
    /// remainder comes from the buffer.
    fn fill<T>(&self, out: &mut [T], stamp: Stamp, wrap: impl Fn(u128) -> T + Copy) {
        let out = Cell::from_mut(out).as_slice_of_cells();
        let (direct, mut rest) = out.split_at(out.len() - out.len() % WORDS);
        for piece in direct.chunks(MAX_WORDS_PER_KEY) {
            self.encrypt(piece, stamp, wrap);
        }

        while !rest.is_empty() {
            if self.left.get() == 0 || self.era.get() != restore::era() {
                self.refill();
            }

            let left = self.left.get();
            let (now, later) = rest.split_at(rest.len().min(left));
            let from = left - now.len();
            for (slot, word) in now.iter().zip(&self.words[from..left]) {
                slot.set(wrap(word.take() & stamp.keep | stamp.set));
            }
            self.left.set(from);
            rest = later;
        }
    }

    /// Fills the buffer with new words.
    fn refill(&self) {
        self.left.set(0);
        self.spare.set(0);

        // The era is read before the words are made. If the process is copied in between, the copy
        // discards the words.
        let era = idgen_fork::era();
        self.encrypt(&self.words, Stamp::NONE, identity);

        // Update whether this thread counts as busy.
        let now = coarse_wall_millis();
        let (last, quick_refills) = self.refills.get();
        let quick_refills =
            if now.wrapping_sub(last) <= BUSY_MILLIS { quick_refills + 1 } else { 0 };
        self.refills.set((now, quick_refills.min(BUSY_BUFFERS)));
        self.busy_era.set(if quick_refills >= BUSY_BUFFERS { era } else { 0 });

        self.era.set(era);
        self.left.set(WORDS);
    }

    /// Fills `out` from one key. The length must be a multiple of [`WORDS`].
    fn encrypt<T>(&self, out: &[Cell<T>], stamp: Stamp, wrap: impl Fn(u128) -> T) {
        let (groups, rest) = out.as_chunks();
        assert!(rest.is_empty(), "the cipher makes only whole groups of words");

        // `try_borrow_mut` fails only if this function is re-entered on the same thread. That can
        // happen if a custom memory allocator generates ids. The inner call then uses a temporary,
        // freshly seeded key.
        let mut borrowed = self.keys.try_borrow_mut();
        let mut spare = Keys::UNSEEDED;
        let keys = borrowed.as_deref_mut().unwrap_or(&mut spare);
        keys.key_for(out.len()).fill(groups, stamp, wrap);
    }
}

/// The key of a thread, and when it needs a new seed.
#[derive(Clone)]
struct Keys {
    key: Key,
    /// Number of 128-bit words that may still be made from the seed.
    words_until_reseed: usize,
    /// The era in which the key was seeded.
    era: u64,
}

impl Keys {
    const UNSEEDED: Self = Self { key: Key::ZERO, words_until_reseed: 0, era: 0 };

    /// Returns the key for making this many words, after reseeding it if necessary.
    fn key_for(&mut self, words: usize) -> &mut Key {
        let era = restore::era();
        if self.era != era {
            // This is the child of a fork or a restored snapshot, so another process may have the
            // same key. Force a new seed, so that the keys differ.
            self.words_until_reseed = 0;
            self.era = era;
        }

        if self.words_until_reseed < words {
            self.seed();
        }

        self.words_until_reseed = self.words_until_reseed.saturating_sub(words);
        &mut self.key
    }

    /// Mixes random bits from the operating system into the key.
    #[cold]
    #[expect(clippy::expect_used, reason = "ids must not be made of bits that are not random")]
    fn seed(&mut self) {
        let mut seed = [0; 16];
        getrandom::fill(&mut seed).expect("failed to get random bits from the operating system");

        // In a restored snapshot, the kernel's generator may be a copy too. The time still differs.
        seed = (i128::from_ne_bytes(seed) ^ wall_nanos()).to_ne_bytes();
        self.key.mix(&seed);

        // Erase the seed from the stack, because it can reveal the key. A thread's key starts as
        // zero, so after the first `mix` the key equals the seed.
        seed.fill(0);
        core::hint::black_box(&mut seed);
        self.words_until_reseed = WORDS_PER_SEED;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::PIECE;
    use std::collections::HashSet;

    #[test]
    fn words_are_distinct_over_refills_seeds_and_threads() {
        let make = || {
            let mut words = vec![0; 3 * WORDS + 7];
            SystemRandom.fill(&mut words);
            words.extend((0..2 * WORDS).map(|_| SystemRandom.word()));
            for count in [1, PIECE + 1, WORDS, MAX_WORDS_PER_KEY + WORDS + 1] {
                let before = words.len();
                SystemRandom.pieces(count, &mut |piece| words.extend(piece));
                assert_eq!(words.len() - before, count);
            }
            words
        };
        let threads: Vec<_> = (0..4).map(|_| std::thread::spawn(make)).collect();
        let mut all = make();
        all.extend(threads.into_iter().flat_map(|thread| thread.join().unwrap()));
        let distinct: HashSet<_> = all.iter().collect();
        assert_eq!((distinct.len(), distinct.contains(&0)), (all.len(), false));
    }

    #[test]
    fn halves_are_distinct_and_none_outlasts_its_era() {
        let halves: HashSet<_> = (0..4 * WORDS).map(|_| SystemRandom.half_after_look()).collect();
        assert_eq!(halves.len(), 4 * WORDS);
        // A real restore would disturb the other tests of this process.
        for next in [SystemRandom::half_after_look, SystemRandom::word] {
            BUFFER.with(|buffer| {
                buffer.spare.set(7);
                buffer.era.set(0);
                buffer.busy_era.set(0);
            });
            assert!(next(&SystemRandom) != 7 && SystemRandom.half_after_look() != 7);
        }
    }

    /// Each bit is set about half the time. The test allows 8 standard deviations of a fair coin.
    #[test]
    fn no_bit_is_stuck() {
        let words: Vec<u128> = (0..10_000).map(|_| SystemRandom.word()).collect();
        for bit in 0..128 {
            let set = words.iter().filter(|&word| word >> bit & 1 == 1).count();
            assert!((4_600..5_400).contains(&set), "bit {bit} was set {set} times in 10,000");
        }
    }

    impl Buffer {
        fn all(&self) -> [u128; WORDS] {
            core::array::from_fn(|i| self.words[i].get())
        }

        /// Simulates a fork. Returns a copy of the buffer and key with a different `era`, so
        /// that the copy appears to have been inherited from a parent process.
        fn copied(&self) -> Self {
            let child_buffer = Self::none();
            for (child, parent) in child_buffer.words.iter().zip(&self.words) {
                child.set(parent.get());
            }
            child_buffer.left.set(self.left.get());
            child_buffer.keys.replace(Keys { era: u64::MAX, ..self.keys.borrow().clone() });
            child_buffer.era.set(u64::MAX);
            child_buffer
        }
    }

    #[test]
    fn words_that_leave_the_buffer_are_erased() {
        let buffer = Buffer::none();
        let first = buffer.word::<false>();
        assert!(!buffer.all().contains(&first));
        let mut rest = vec![0; buffer.left.get()];
        buffer.fill(&mut rest, Stamp::NONE, identity);
        assert!(!rest.contains(&0) && !rest.contains(&first));
        assert_eq!(buffer.all(), [0; WORDS]);
    }

    /// The child of a fork inherits the parent's buffer, but must not return any of the parent's
    /// words.
    #[test]
    fn a_copy_in_another_generation_yields_other_words() {
        let parent_buffer = Buffer::none();
        parent_buffer.word::<false>();
        let child_buffer = parent_buffer.copied();
        let of_child: Vec<_> = (0..2 * WORDS).map(|_| child_buffer.word::<false>()).collect();
        let of_parent: Vec<_> = (0..2 * WORDS).map(|_| parent_buffer.word::<false>()).collect();
        assert!(of_child.iter().all(|word| !of_parent.contains(word)));
    }

    /// Large requests bypass the buffer. They too must give a forked child different words from its
    /// parent's.
    #[test]
    fn a_copy_yields_other_words_for_large_requests_too() {
        let parent_buffer = Buffer::none();
        let mut made = [0; WORDS];
        parent_buffer.fill(&mut made, Stamp::NONE, identity);
        let child_buffer = parent_buffer.copied();
        let mut of_child = [0; WORDS];
        child_buffer.fill(&mut of_child, Stamp::NONE, identity);
        parent_buffer.fill(&mut made, Stamp::NONE, identity);
        assert!(of_child.iter().all(|word| !made.contains(word)));
    }

    /// A clone that nothing signals has the same key and the same era. It returns the same words as
    /// the original until the seed is used up, and different words after that.
    #[test]
    fn a_clone_yields_other_words_once_the_seed_is_used_up() {
        let original = Buffer::none();
        let clone = Buffer::none();
        original.word::<false>();
        original.keys.borrow_mut().words_until_reseed = MAX_WORDS_PER_KEY;
        clone.keys.replace(original.keys.borrow().clone());
        let [one, other] = [original, clone].map(|buffer| {
            let mut words = vec![0; 2 * MAX_WORDS_PER_KEY];
            buffer.fill(&mut words, Stamp::NONE, identity);
            words
        });
        assert_eq!(one.iter().zip(&other).filter(|(a, b)| a == b).count(), MAX_WORDS_PER_KEY);
    }

    #[test]
    fn every_word_of_a_request_is_stamped_and_random() {
        let stamp = Stamp { keep: u128::MAX >> 8, set: 0xA5 << 120 };
        for count in [0, 1, WORDS - 1, WORDS, MAX_WORDS_PER_KEY + WORDS + 1] {
            let mut words = vec![0; count];
            Buffer::none().fill(&mut words, stamp, identity);
            assert!(words.iter().all(|word| word >> 120 == 0xA5));
            assert_eq!(words.iter().collect::<HashSet<_>>().len(), count);
        }
    }
}
