//! Computes the keystream with the AES instructions of aarch64.

use core::arch::aarch64::*;
use core::cell::Cell;

use zerocopy::transmute;

use super::group::{GROUP, ROUND_CONSTANTS, Stamp};

/// How many blocks are encrypted at the same time. These blocks and all round keys fit in the 32
/// vector registers.
const BLOCKS: usize = 8;

#[target_feature(enable = "aes,neon")]
pub(super) fn fill<T>(
    key: &mut [u8; 16],
    out: &[[Cell<T>; GROUP]],
    stamp: Stamp,
    wrap: impl Fn(u128) -> T,
) {
    let keys = round_keys(key);
    *key = transmute!(encrypt(&keys, [vdupq_n_u8(0xFF)]));
    let (keep, set) = (transmute!(stamp.keep), transmute!(stamp.set));
    let mut number = vdupq_n_u64(0);
    for slots in out.as_flattened().as_chunks::<BLOCKS>().0 {
        let mut blocks = [vdupq_n_u8(0); BLOCKS];
        for block in &mut blocks {
            *block = vreinterpretq_u8_u64(number);
            number = vaddq_u64(number, transmute!(1_u128));
        }
        for (slot, random) in slots.iter().zip(&encrypt(&keys, blocks)) {
            slot.set(wrap(transmute!(vorrq_u8(vandq_u8(*random, keep), set))));
        }
    }
}

#[target_feature(enable = "aes,neon")]
#[inline]
fn encrypt<const N: usize>(
    keys: &[uint8x16_t; 11],
    mut blocks: [uint8x16_t; N],
) -> [uint8x16_t; N] {
    // AESE adds the round key before it substitutes, so the last key is added separately.
    for round_key in &keys[..9] {
        for block in &mut blocks {
            *block = vaesmcq_u8(vaeseq_u8(*block, *round_key));
        }
    }
    for block in &mut blocks {
        *block = veorq_u8(vaeseq_u8(*block, keys[9]), keys[10]);
    }
    blocks
}

/// Expands a key into its round keys (FIPS 197, section 5.2).
#[target_feature(enable = "aes,neon")]
#[inline]
fn round_keys(key: &[u8; 16]) -> [uint8x16_t; 11] {
    let columns = |column: u32| vreinterpretq_u8_u32(vdupq_n_u32(column));
    let zero = columns(0);
    let mut keys: [uint8x16_t; 11] = [transmute!(*key); 11];
    for (round, &constant) in ROUND_CONSTANTS.iter().enumerate() {
        // The AES key expansion rotates the last column and applies the S-box to it (SubWord). The
        // instruction AESE applies the S-box, but it also moves bytes between columns (ShiftRows).
        // So copy the rotated column into all four columns first, which makes that move harmless.
        let rotated = vqtbl1q_u8(keys[round], columns(0x0C0F_0E0D));
        let substituted = veorq_u8(vaeseq_u8(rotated, zero), columns(constant.into()));
        // Each column becomes the XOR of itself and the columns before it.
        let sums = veorq_u8(keys[round], vextq_u8::<12>(zero, keys[round]));
        let sums = veorq_u8(sums, vextq_u8::<8>(zero, sums));
        keys[round + 1] = veorq_u8(sums, substituted);
    }
    keys
}
