//! AES-128 in counter mode, with a key that is replaced after each use.
//!
//! Output word `i` is the encryption of the number `i`, and the next key is the encryption of the
//! number 2^128 - 1. Each number is encoded as a little-endian block. All processors make the same
//! words from the same key.
//!
//! Invariant: when [`Key::fill`] returns, the old key is overwritten. So are its round keys, both
//! on the stack and in the vector registers.
//!
//! # Source
//! AES: FIPS 197. Counter mode: NIST SP 800-38A, section 6.5.

#[cfg(all(target_arch = "aarch64", target_endian = "little"))]
mod aarch64;
mod group;
mod portable;
mod wipe;
#[cfg(target_arch = "x86_64")]
mod x86;

use core::cell::Cell;
use core::fmt;

use crate::cpu::Feature;
pub use group::{GROUP, Stamp};

/// An AES key that replaces itself after each use, so that it never repeats its keystream. A clone
/// of the key makes the same words again.
///
/// # Example
/// ```
/// use core::cell::Cell;
/// use idgen_stream::keystream::{GROUP, Key, Stamp};
///
/// let mut key = Key::ZERO;
/// key.mix(b"a secret seed...");
/// let words = [[const { Cell::new(0) }; GROUP]];
/// key.fill(&words, Stamp::NONE, |word| word);
/// let first = words.clone();
/// key.fill(&words, Stamp::NONE, |word| word);
/// assert_ne!(words, first);
/// ```
#[derive(Clone)]
pub struct Key([u8; 16]);

impl Key {
    /// The key of zeros. Its output is predictable until a seed is mixed in.
    pub const ZERO: Self = Self([0; 16]);

    /// Combines the key with a seed by exclusive or.
    pub fn mix(&mut self, seed: &[u8; 16]) {
        self.0.iter_mut().zip(seed).for_each(|(key, seed)| *key ^= seed);
    }

    /// Fills `out` with random words, and replaces the key.
    ///
    /// `stamp` sets some bits of each word to fixed values, such as the version bits of a UUID.
    /// `wrap` then converts the word to the element type.
    ///
    /// The elements of `out` are cells, so that a thread-local buffer can be filled without a copy.
    /// [`Cell::as_slice_of_cells`] makes cells of any other slice.
    pub fn fill<T>(&mut self, out: &[[Cell<T>; GROUP]], stamp: Stamp, wrap: impl Fn(u128) -> T) {
        self.fill_with(Feature::is_used, out, stamp, wrap);
    }

    /// Like `fill`, but uses only the processor features that `is_allowed` accepts.
    #[allow(unsafe_code, reason = "not every processor has these instructions")]
    #[allow(unused_variables, reason = "some targets have only the portable cipher")]
    fn fill_with<T>(
        &mut self,
        is_allowed: impl Fn(Feature) -> bool,
        out: &[[Cell<T>; GROUP]],
        stamp: Stamp,
        wrap: impl Fn(u128) -> T,
    ) {
        let has = |feature: Feature| is_allowed(feature) && feature.is_present();
        let key = &mut self.0;
        #[cfg(target_arch = "x86_64")]
        if has(Feature::Aes) && has(Feature::Ssse3) {
            return wipe::after::<{ wipe::SHALLOW }>(|| {
                if has(Feature::Vaes) && has(Feature::Avx2) {
                    // SAFETY: the processor has AES, VAES and AVX2, as checked above.
                    unsafe { x86::fill_by_pairs(key, out, stamp, wrap) }
                } else {
                    // SAFETY: the processor has AES and SSSE3, as checked above.
                    unsafe { x86::fill(key, out, stamp, wrap) }
                }
            });
        }
        #[cfg(all(target_arch = "aarch64", target_endian = "little"))]
        if has(Feature::Aes) && has(Feature::Neon) {
            // SAFETY: the processor has AES and NEON, as checked above.
            let fill = || unsafe { aarch64::fill(key, out, stamp, wrap) };
            return wipe::after::<{ wipe::SHALLOW }>(fill);
        }
        wipe::after::<{ wipe::DEEP }>(|| portable::fill(key, out.as_flattened(), stamp, wrap));
    }
}

/// Does not show the key.
impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Key").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use aes::cipher::{BlockCipherEncrypt, KeyInit};
    use proptest::prelude::*;

    use super::*;

    /// Feature filters that select each implementation: the fastest one on this processor, the one
    /// without VAES, and the portable one.
    const PATHS: [fn(Feature) -> bool; 3] =
        [|_| true, |feature| feature != Feature::Vaes, |_| false];

    fn groups(count: usize) -> Vec<[Cell<u128>; GROUP]> {
        vec![Default::default(); count]
    }

    /// The expected values come from `openssl enc -aes-128-ecb` with an all-zero key.
    #[test]
    fn reference_first_word_and_next_key() {
        for path in PATHS {
            let (mut key, out) = (Key::ZERO, groups(1));
            key.fill_with(path, &out, Stamp::NONE, u128::swap_bytes);
            assert_eq!(out[0][0].get(), 0x66e9_4bd4_ef8a_2c3b_884c_fa59_ca34_2b2e);
            assert_eq!(u128::from_be_bytes(key.0), 0x3f5b_8cc9_ea85_5a0a_fa73_47d2_3e8d_664e);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn prop_each_path_encrypts_the_number_of_each_word(
            seed: [u8; 16], keep: u128, set: u128, count in 0..20_usize,
        ) {
            let cipher = aes::Aes128Enc::new(&seed.into());
            let encrypted = |number: u128| {
                let mut block = number.to_le_bytes().into();
                cipher.encrypt_block(&mut block);
                u128::from_le_bytes(block.into())
            };
            for path in PATHS {
                let (mut key, out) = (Key(seed), groups(count));
                key.fill_with(path, &out, Stamp { keep, set }, |word| word);
                for (word, number) in out.as_flattened().iter().zip(0..) {
                    prop_assert_eq!(word.get(), encrypted(number) & keep | set);
                }
                prop_assert_eq!(key.0, encrypted(u128::MAX).to_le_bytes());
            }
        }
    }

    /// Searches the unused part of the stack for leftover keys. On Linux, a process can read that
    /// memory through `/proc/self/mem`.
    #[test]
    #[cfg(all(target_os = "linux", not(miri)))]
    fn no_round_key_stays_on_the_stack() {
        use std::os::unix::fs::FileExt;

        /// The first and the last round key of the example in FIPS 197, appendix A.1.
        static SECRETS: [[u8; 16]; 2] = [
            0x2b7e_1516_28ae_d2a6_abf7_1588_09cf_4f3c_u128.to_be_bytes(),
            0xd014_f9a8_c9ee_2589_e13f_0cc8_b663_0ca6_u128.to_be_bytes(),
        ];
        let memory = std::fs::File::open("/proc/self/mem").unwrap();
        for (number, path) in PATHS.into_iter().enumerate() {
            let (mut key, out, mut stack) = (Key::ZERO, groups(16), vec![0; 256 << 10]);
            // Hide the values from the optimiser. Otherwise it would copy them onto the stack, and
            // the search below would find the test's own copy.
            let secrets = core::hint::black_box(&SECRETS);
            key.mix(&secrets[0]);
            key.fill_with(path, &out, Stamp::NONE, |word| word);
            let bottom = (&raw const key).addr() - stack.len();
            memory.read_exact_at(&mut stack, bottom as u64).unwrap();
            let is_secret = |bytes: &[u8]| secrets.iter().any(|secret| secret == bytes);
            let depth = stack.windows(16).position(is_secret).map(|at| stack.len() - at);
            assert_eq!(depth, None, "path {number}");
        }
    }
}
