//! Computes the keystream with the AES and VAES instructions of x86-64.

use core::arch::x86_64::*;
use core::cell::Cell;

use zerocopy::transmute;

use super::group::{GROUP, ROUND_CONSTANTS, Stamp};

/// How many vectors are encrypted at the same time. The processor has 16 vector registers. Eight
/// vectors leave room for a round key, the counter and the two masks of the `Stamp`.
const VECTORS: usize = 8;

/// Encrypts two blocks with each instruction.
#[target_feature(enable = "aes,avx2,vaes")]
pub(super) fn fill_by_pairs<T>(
    key: &mut [u8; 16],
    out: &[[Cell<T>; GROUP]],
    stamp: Stamp,
    wrap: impl Fn(u128) -> T,
) {
    let [first, middle @ .., last] = &advance(key);
    let twice = |block: &__m128i| _mm256_broadcastsi128_si256(*block);
    let (keep, set) = (twice(&transmute!(stamp.keep)), twice(&transmute!(stamp.set)));
    let mut numbers = _mm256_setr_epi64x(0, 0, 1, 0);
    for group in out {
        let mut pairs = [twice(first); VECTORS];
        for pair in &mut pairs {
            *pair = _mm256_xor_si256(*pair, numbers);
            numbers = _mm256_add_epi64(numbers, _mm256_setr_epi64x(2, 0, 2, 0));
        }
        for round_key in middle {
            let round_key = twice(round_key);
            for pair in &mut pairs {
                *pair = _mm256_aesenc_epi128(*pair, round_key);
            }
        }
        for ([even, odd], pair) in group.as_chunks().0.iter().zip(&pairs) {
            let random = _mm256_aesenclast_epi128(*pair, twice(last));
            let stamped = _mm256_or_si256(_mm256_and_si256(random, keep), set);
            even.set(wrap(transmute!(_mm256_castsi256_si128(stamped))));
            odd.set(wrap(transmute!(_mm256_extracti128_si256::<1>(stamped))));
        }
    }
}

/// Encrypts one block with each instruction.
#[target_feature(enable = "aes,ssse3")]
pub(super) fn fill<T>(
    key: &mut [u8; 16],
    out: &[[Cell<T>; GROUP]],
    stamp: Stamp,
    wrap: impl Fn(u128) -> T,
) {
    let [first, middle @ .., last] = &advance(key);
    let (keep, set) = (transmute!(stamp.keep), transmute!(stamp.set));
    let mut number = _mm_setzero_si128();
    for slots in out.as_flattened().as_chunks::<VECTORS>().0 {
        let mut blocks = [*first; VECTORS];
        for block in &mut blocks {
            *block = _mm_xor_si128(*block, number);
            number = _mm_add_epi64(number, _mm_set_epi64x(0, 1));
        }
        for round_key in middle {
            for block in &mut blocks {
                *block = _mm_aesenc_si128(*block, *round_key);
            }
        }
        for (slot, block) in slots.iter().zip(&blocks) {
            let random = _mm_aesenclast_si128(*block, *last);
            slot.set(wrap(transmute!(_mm_or_si128(_mm_and_si128(random, keep), set))));
        }
    }
}

/// Expands `key` into its round keys (FIPS 197, section 5.2) and returns them. Also overwrites
/// `key` with the next key, which is the encryption of a block of all ones.
#[target_feature(enable = "aes,ssse3")]
#[inline]
fn advance(key: &mut [u8; 16]) -> [__m128i; 11] {
    let mut keys: [__m128i; 11] = [transmute!(*key); 11];
    for (round, &constant) in ROUND_CONSTANTS.iter().enumerate() {
        // The key expansion must rotate the previous round key's last column, pass its bytes
        // through the S-box, and XOR it with the round constant. AESENCLAST does the last two
        // steps, but also an unwanted ShiftRows, which moves bytes between columns. So first copy
        // the rotated column into all four columns. ShiftRows then changes nothing.
        let rotated = _mm_shuffle_epi8(keys[round], _mm_set1_epi32(0x0C0F_0E0D));
        let substituted = _mm_aesenclast_si128(rotated, _mm_set1_epi32(constant.into()));
        // Each column becomes the XOR of itself and the columns before it.
        let sums = _mm_xor_si128(keys[round], _mm_slli_si128::<4>(keys[round]));
        let sums = _mm_xor_si128(sums, _mm_slli_si128::<8>(sums));
        keys[round + 1] = _mm_xor_si128(sums, substituted);
    }
    let mut next = _mm_xor_si128(_mm_set1_epi8(-1), keys[0]);
    for round_key in &keys[1..10] {
        next = _mm_aesenc_si128(next, *round_key);
    }
    *key = transmute!(_mm_aesenclast_si128(next, keys[10]));
    keys
}
