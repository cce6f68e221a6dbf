//! Writes and parses 128 bits as 26 digits of Crockford's base 32, the format of a ULID.
//!
//! The text is handled as 13 pairs of digits, numbered from the right. A digit has five bits, so
//! pair `k` holds bits `10 * k` to `10 * k + 9` of the number. These ten bits start 0, 2, 4 or 6
//! bits into a byte, so they always lie within two bytes.
//!
//! To write a string, a shuffle copies each pair's two bytes into a 16-bit vector lane. A
//! multiplication then shifts each lane by its own amount. Reading takes these steps in reverse.

use super::hex::window;
use super::vector::{Vector, Vectors};

/// A shuffle writes a zero byte for this index.
const NO: u8 = 0x80;

/// A flag bit in the tables below. It is set in each entry whose character is a valid digit.
const VALID: u8 = 0x80;

/// Tables from characters to digit values, with [`VALID`] set. Each covers 16 successive
/// characters, starting at `0`, `a` and `q`. The letters I and L are read as 1, and O as 0. U is
/// not a digit.
const FROM_0: [u8; 16] = marked([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, NO, NO, NO, NO, NO, NO]);
const FROM_A: [u8; 16] = marked([10, 11, 12, 13, 14, 15, 16, 17, 1, 18, 19, 1, 20, 21, 0, 22]);
const FROM_Q: [u8; 16] = marked([23, 24, 25, 26, NO, 27, 28, 29, 30, 31, NO, NO, NO, NO, NO, NO]);

/// Adds [`VALID`] to each value, and turns [`NO`] into 0.
const fn marked(values: [u8; 16]) -> [u8; 16] {
    (u128::from_ne_bytes(values) ^ u128::from_ne_bytes([VALID; 16])).to_ne_bytes()
}

impl Vectors {
    /// The 26 digits of a number in upper case, followed by six bytes that are 0.
    #[must_use]
    #[inline(always)]
    pub fn write_base32(self, number: u128) -> [u8; 32] {
        let pick = |indices| {
            self.shuffle(Vector::from_bytes(number.to_le_bytes()), Vector::from_bytes(indices))
        };
        // `front` has pairs 12 to 5, and `back` has pairs 4 to 0.
        let front = pick([15, NO, 13, 14, 12, 13, 11, 12, 10, 11, 8, 9, 7, 8, 6, 7]);
        let back = pick([5, 6, 3, 4, 2, 3, 1, 2, 0, 1, NO, NO, NO, NO, NO, NO]);
        let back = self.base32_digits(back).and(Vector::from_lanes([!0, !0, !0, !0, !0, 0, 0, 0]));
        zerocopy::transmute!([self.base32_digits(front).bytes(), back.bytes()])
    }

    /// Parses 26 digits in upper or lower case. `None` if a character is not a digit, or if the
    /// number has more than 128 bits.
    #[must_use]
    #[inline(always)]
    pub fn read_base32(self, text: &[u8; 26]) -> Option<u128> {
        // `front` has pairs 12 to 5, and `back` has pairs 7 to 0, so they overlap.
        let front = self.base32_values(window(text, 0));
        let back = self.base32_values(window(text, 10));
        // 26 digits hold 130 bits, so the first digit must be at most 7 for the number to fit
        // in 128.
        if !front.and(back).all_high() || front.bytes()[0] > VALID + 7 {
            return None;
        }
        let pairs = |values: Vector, shifts| {
            let weights = Vector::from_lanes([u16::from_le_bytes([32, 1]); 8]);
            let pairs = self.weighted_pairs(values.and(Vector::splat(!VALID)), weights);
            pairs.mul_lanes(Vector::from_lanes(shifts))
        };
        let front = pairs(front, [1, 64, 16, 4, 1, 64, 16, 4]);
        let back = pairs(back, [64, 16, 4, 1, 64, 16, 4, 1]);
        // Two neighbouring pairs can share a byte of the number. For example, byte 1 has the top 2
        // bits of pair 0 and the low 6 bits of pair 1. So shuffle the lower and the upper bytes of
        // the lanes into place separately, and combine them with OR.
        let pick = |lanes, indices| self.shuffle(lanes, Vector::from_bytes(indices));
        let number = pick(back, [14, 12, 10, 8, NO, 6, 4, 2, 0, NO, NO, NO, NO, NO, NO, NO])
            .or(pick(back, [NO, 15, 13, 11, 9, NO, 7, 5, 3, 1, NO, NO, NO, NO, NO, NO]))
            .or(pick(front, [NO, NO, NO, NO, NO, NO, NO, NO, NO, NO, 8, 6, 4, 2, NO, 0]))
            .or(pick(front, [NO, NO, NO, NO, NO, NO, NO, NO, NO, NO, NO, 9, 7, 5, 3, NO]));
        Some(u128::from_le_bytes(number.bytes()))
    }

    /// Converts the pair of digits in each 16-bit lane to its two ASCII characters.
    #[inline(always)]
    fn base32_digits(self, lanes: Vector) -> Vector {
        let at_top = lanes.mul_lanes(Vector::from_lanes([64, 1, 4, 16, 64, 1, 4, 16]));
        let second =
            at_top.mul_lanes(Vector::from_lanes([4; 8])).and(Vector::from_lanes([0x1F00; 8]));
        let values = at_top.shift_lanes_right::<11>().or(second);
        let from_16 =
            self.shuffle(Vector::from_bytes(*b"GHJKMNPQRSTVWXYZ"), values.sub(Vector::splat(16)));
        self.look_up(Vector::from_bytes(*b"0123456789ABCDEF"), values).or(from_16)
    }

    /// The digit value of each character, plus [`VALID`]; 0 if the character is not a digit.
    #[inline(always)]
    fn base32_values(self, text: Vector) -> Vector {
        let lower = text.or(Vector::splat(0x20));
        self.look_up(Vector::from_bytes(FROM_0), text.sub(Vector::splat(b'0')))
            .or(self.look_up(Vector::from_bytes(FROM_A), lower.sub(Vector::splat(b'a'))))
            .or(self.look_up(Vector::from_bytes(FROM_Q), lower.sub(Vector::splat(b'q'))))
    }
}
