//! Writes and parses 128 bits as 32 hexadecimal digits, with or without the hyphens of a UUID.

use zerocopy::transmute;

use super::vector::{Vector, Vectors};

const DIGITS: [u8; 16] = *b"0123456789abcdef";

/// A shuffle writes a zero byte for this index.
const NO: u8 = 0x80;

/// The shuffle between little-endian and big-endian order.
const REVERSE: [u8; 16] = [15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0];

impl Vectors {
    /// The 32 digits of a number, in lower case.
    #[must_use]
    #[inline(always)]
    pub fn write_hex(self, number: u128) -> [u8; 32] {
        let [front, back] = self.hex_digits(number);
        let reversed = |digits| self.shuffle(digits, Vector::from_bytes(REVERSE)).bytes();
        transmute!([reversed(front), reversed(back)])
    }

    /// Parses 32 digits in upper or lower case. `None` if a character is not a digit.
    #[must_use]
    #[inline(always)]
    pub fn read_hex(self, text: &[u8; 32]) -> Option<u128> {
        let (number, valid) = self.hex_number(window(text, 0), window(text, 16));
        valid.all_high().then_some(number)
    }

    /// The text of a UUID, in lower case.
    #[must_use]
    #[inline(always)]
    pub fn write_uuid(self, number: u128) -> [u8; 36] {
        let [front, back] = self.hex_digits(number);
        let pick = |digits, indices| self.shuffle(digits, Vector::from_bytes(indices));
        let first = pick(front, [15, 14, 13, 12, 11, 10, 9, 8, NO, 7, 6, 5, 4, NO, 3, 2])
            .or(Vector::from_bytes(*b"\0\0\0\0\0\0\0\0-\0\0\0\0-\0\0"));
        let second = pick(front, [1, 0, NO, NO, NO, NO, NO, NO, NO, NO, NO, NO, NO, NO, NO, NO])
            .or(pick(back, [NO, NO, NO, 15, 14, 13, 12, NO, 11, 10, 9, 8, 7, 6, 5, 4]))
            .or(Vector::from_bytes(*b"\0\0-\0\0\0\0-\0\0\0\0\0\0\0\0"));
        let [last, ..]: [u32; 4] = transmute!(back.bytes());
        let mut text = [0; 36];
        text[..16].copy_from_slice(&first.bytes());
        text[16..32].copy_from_slice(&second.bytes());
        text[32..].copy_from_slice(&last.to_be_bytes());
        text
    }

    /// Parses a UUID in upper or lower case. `None` if a digit or a hyphen is wrong.
    #[must_use]
    #[inline(always)]
    pub fn read_uuid(self, text: &[u8; 36]) -> Option<u128> {
        // Remove the hyphens. With hyphens, each half of the UUID is longer than a vector, so its
        // 16 digits come from two overlapping loads.
        let indices = Vector::from_bytes([0, 1, 2, 3, 4, 5, 6, 7, 9, 10, 11, 12, 14, 15, NO, NO]);
        let front = self
            .shuffle(window(text, 0), indices)
            .or(window(text, 2).and(Vector::from_lanes([0, 0, 0, 0, 0, 0, 0, !0])));
        let back = window(text, 20)
            .and(Vector::from_lanes([0, 0, !0, !0, !0, !0, !0, !0]))
            .or(window(text, 19).and(Vector::from_lanes([!0, !0, 0, 0, 0, 0, 0, 0])));
        let hyphens = window(text, 8)
            .and(Vector::from_bytes([!0, 0, 0, 0, 0, !0, 0, 0, 0, 0, !0, 0, 0, 0, 0, !0]))
            .equals(Vector::from_bytes(*b"-\0\0\0\0-\0\0\0\0-\0\0\0\0-"));
        let (number, valid) = self.hex_number(front, back);
        valid.and(hyphens).all_high().then_some(number)
    }

    /// Returns the 32 hex digits of a number in two vectors: the high half, then the low half.
    /// Within each vector the least significant digit comes first.
    #[inline(always)]
    fn hex_digits(self, number: u128) -> [Vector; 2] {
        let bytes = Vector::from_bytes(number.to_le_bytes());
        let high = bytes.shift_lanes_right::<4>().and(Vector::splat(15));
        let low = bytes.and(Vector::splat(15));
        let digits = Vector::from_bytes(DIGITS);
        [self.shuffle(digits, low.zip_high(high)), self.shuffle(digits, low.zip_low(high))]
    }

    /// Parses 32 characters. Also returns a vector that is all ones if every character is a digit.
    #[inline(always)]
    fn hex_number(self, front: Vector, back: Vector) -> (u128, Vector) {
        let ((front, front_valid), (back, back_valid)) =
            (self.hex_pairs(front), self.hex_pairs(back));
        let bytes = self.shuffle(front.narrow(back), Vector::from_bytes(REVERSE));
        (u128::from_le_bytes(bytes.bytes()), front_valid.and(back_valid))
    }

    /// Decodes 16 characters, and returns two vectors. The first holds the eight decoded bytes, one
    /// for each pair of characters. The second marks each valid character with 255.
    #[inline(always)]
    fn hex_pairs(self, text: Vector) -> (Vector, Vector) {
        let lower = text.or(Vector::splat(0x20));
        // Compute each character's value twice: once as if it were a digit 0-9, and once as if it
        // were a letter a-f. The wrong guess always gives more than 15, so take the minimum. For
        // example, 'c' gives 51 as a digit and 12 as a letter. '5' gives 5 as a digit and, because
        // the subtraction wraps, 222 as a letter.
        let values = text.sub(Vector::splat(b'0')).min(lower.sub(Vector::splat(b'a' - 10)));
        // To validate a character, convert its value back to a digit, and compare that digit with
        // the character in lower case. An invalid character never matches, because the conversion
        // yields only hex digits or a zero byte, even for a value above 15.
        let valid = self.shuffle(Vector::from_bytes(DIGITS), values).equals(lower);
        (self.weighted_pairs(values, Vector::from_lanes([u16::from_le_bytes([16, 1]); 8])), valid)
    }
}

/// Loads the 16 characters that begin at `start` into a vector.
#[inline(always)]
pub(super) fn window(text: &[u8], start: usize) -> Vector {
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&text[start..start + 16]);
    Vector::from_bytes(bytes)
}
