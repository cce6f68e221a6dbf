//! Formats a `u64` as decimal digits, by dividing in all vector lanes at once.
//!
//! Source for division by multiplication: Henry S. Warren, *Hacker's Delight*, second edition,
//! section 10-9.

use zerocopy::transmute;

use super::hex::window;
use super::vector::{Vector, Vectors};

/// A lookup table for the leading digits of a `u64`: those before its last 16 digits. The index is
/// `number / 10^16`. For example, entry 184 is `b"184\0"`, and entry 0 is all zero bytes.
///
/// The leading digits of a time-ordered id change only every few weeks. So a run of ids uses few
/// entries, and little of the table needs to be in the cache.
static TOPS: [[u8; 4]; 1_845] = {
    let (mut texts, mut top) = ([[0; 4]; 1_845], 0);
    while top < texts.len() {
        let mut rest = top;
        while rest > 0 {
            texts[top][rest.ilog10() as usize] = b"0123456789"[rest % 10];
            rest /= 10;
        }
        top += 1;
    }
    texts
};

/// A table of shuffle indices for shifting a vector by whole bytes. Entries 16 to 31 hold the
/// indices 0 to 15. All other entries hold 0x80, which makes a shuffle write a zero byte.
///
/// To shift, take 16 consecutive entries and shuffle with them:
///
/// - Start at entry `16 + n` to drop the vector's first `n` bytes.
/// - Start at entry `16 - n` to insert `n` zero bytes at its front.
const SHIFTS: &[u8; 64] = &{
    let (mut indices, mut index) = ([0x80; 64], 0);
    while index < 16 {
        indices[16 + index as usize] = index;
        index += 1;
    }
    indices
};

impl Vectors {
    /// Returns a number's digits, padded at the end with zero bytes, and their count: 1 to 20.
    #[must_use]
    #[inline(always)]
    pub fn write_decimal(self, number: u64) -> ([u8; 32], u8) {
        const TEN_POW_8: u64 = 100_000_000;
        let (top, upper) = (number / (TEN_POW_8 * TEN_POW_8), number / TEN_POW_8);
        let sixteen = split_into_fours(upper - top * TEN_POW_8)
            | split_into_fours(number - upper * TEN_POW_8) << 32;
        // Four lanes of four digits each, with the most significant lane first.
        let lanes = Vector::from_bytes(transmute!([sixteen, 0_u64]));
        // Divide each lane by 100, by multiplying and shifting. The factor is 2^19 / 100, rounded
        // up.
        let twos =
            split(lanes, lanes.mul_lanes_high(splat_lanes(5_243)).shift_lanes_right::<3>(), 100);
        let back = digits(twos.zip_low(splat_lanes(0))).or(Vector::splat(b'0'));
        let front = Vector::from_bytes(transmute!([TOPS[top as usize], [0; 4], [0; 4], [0; 4]]));

        // Most ids have 18 or 19 digits. For those ids, two comparisons replace the logarithm.
        let len = match top {
            10..1_000 => 18 + u8::from(top >= 100),
            _ => (number | 1).ilog10() as u8 + 1,
        };
        // `back` holds the last 16 digits. Shift them so that they end at byte `len` of the output.
        // With 19 digits, this leaves room for the first 3, which are in `front`. With fewer than
        // 16 digits, it drops the leading zeros. `moved(32)` gives bytes 0 to 15 of the output, and
        // `moved(48)` gives bytes 16 to 31.
        let moved = |from: usize| self.shuffle(back, window(SHIFTS, from - usize::from(len)));
        (transmute!([front.or(moved(32)).bytes(), moved(48).bytes()]), len)
    }
}

/// Splits a value of eight digits into two 16-bit lanes of four digits each.
#[inline(always)]
fn split_into_fours(value: u64) -> u64 {
    // Divide by 10,000, by multiplying and shifting. The factor is 2^45 / 10,000, rounded up.
    let upper = (value * 0xD1B7_1759) >> 45;
    (value << 16) - upper * ((10_000 << 16) - 1)
}

/// Splits each lane of two digits into two bytes of one digit each.
#[inline(always)]
fn digits(twos: Vector) -> Vector {
    // Divide each lane by 10, by multiplying and keeping the upper 16 bits. The factor is 2^16 /
    // 10, rounded up.
    split(twos, twos.mul_lanes_high(splat_lanes(6_554)), 10)
}

/// Given each lane's quotient by `divisor`, returns lanes that have the quotient in their first
/// byte and the remainder in their second.
#[inline(always)]
fn split(lanes: Vector, quotients: Vector, divisor: u16) -> Vector {
    lanes.mul_lanes(splat_lanes(256)).sub_lanes(quotients.mul_lanes(splat_lanes(256 * divisor - 1)))
}

#[inline(always)]
fn splat_lanes(lane: u16) -> Vector {
    Vector::from_lanes([lane; 8])
}
