//! Encodes integers as fixed-width text in any base up to 64, and decodes them. It works on eight
//! characters at a time.
//!
//! Encoding first splits the integer into groups of eight digits, by dividing it by a constant. The
//! compiler turns that division into shifts for base 32, and into a multiplication for base 58 and
//! 62 (unless the integer has 128 bits).
//!
//! Each group is then split into two sets of four digits, and each set into two pairs. A table
//! gives the two characters of each pair. This is faster than dividing once per digit: only three
//! divisions in a row have to wait for each other, instead of eight.
//!
//! Decoding looks up four characters at a time and adds the results. It need not multiply them,
//! because the table entries are already multiplied by `BASE^3`, `BASE^2`, `BASE` or 1.
//!
//! Architecture invariant: strings sort in the same order as their integers. This needs two things.
//! First, all strings of an integer type have the same width, which is just enough for the largest
//! integer. Second, the symbols of the alphabet are in ascending order. [`Radix::new`] checks the
//! alphabet at compile time.

use super::TextBuf;
use crate::Word;

/// The lookup tables for an alphabet with `BASE` symbols.
///
/// `PAIRS` must be `BASE * BASE`. It is a separate parameter because Rust does not allow arithmetic
/// on a const parameter in an array's length.
pub(super) struct Radix<const BASE: usize, const PAIRS: usize> {
    /// For each two-digit value, its two characters. The first character is in the low byte.
    pairs: [u16; PAIRS],
    /// Decoding tables for a group of four digits. `values[place][byte]` is the byte's digit value
    /// times the weight of that place, or [`NOT_A_DIGIT`]. Reading four digits therefore takes only
    /// three additions.
    values: [[u32; 256]; 4],
}

/// The table entry for a byte that is not a digit.
///
/// Four valid digits add up to less than 2^24, and this entry is far greater. If any byte is
/// invalid, the sum is therefore at least `NOT_A_DIGIT`. That is still true after two sums are ORed
/// together, so one comparison checks all eight characters of a group.
const NOT_A_DIGIT: u32 = 1 << 28;

/// Number of characters in a group: as many as fit a `u64`.
const GROUP: usize = 8;

impl<const BASE: usize, const PAIRS: usize> Radix<BASE, PAIRS> {
    /// `BASE` to the power of two, four and eight.
    const TWO: u64 = (BASE * BASE) as u64;
    const FOUR: u64 = Self::TWO * Self::TWO;
    const EIGHT: u64 = Self::FOUR * Self::FOUR;

    const WIDTH_64: usize = Self::digits_of(u64::MAX as u128);
    const WIDTH_128: usize = Self::digits_of(u128::MAX);

    /// A text consists of whole groups of eight digits, followed by a shorter *tail*. This is
    /// `BASE` to the power of the tail's length.
    const TAIL_64: u64 = Self::values_of(Self::WIDTH_64 % GROUP);
    const TAIL_128: u64 = Self::values_of(Self::WIDTH_128 % GROUP);

    /// The tables of an alphabet. It must be ASCII, and its symbols must ascend.
    pub(super) const fn new(symbols: &[u8; BASE]) -> Self {
        assert!(BASE <= 64 && PAIRS == BASE * BASE);
        // Decoding reads the whole groups without checking for overflow, and checks only when it
        // adds the tail. So the tail must not be empty: otherwise the last whole group could
        // overflow unnoticed.
        assert!(Self::WIDTH_64 % GROUP > 0 && Self::WIDTH_128 % GROUP > 0);

        let mut radix = Self { pairs: [0; PAIRS], values: [[NOT_A_DIGIT; 256]; 4] };
        let mut first = 0;
        while first < BASE {
            assert!(symbols[first].is_ascii());
            assert!(first == 0 || symbols[first - 1] < symbols[first]);
            radix = radix.alias(symbols[first], first);
            let mut second = 0;
            while second < BASE {
                radix.pairs[first * BASE + second] =
                    u16::from_le_bytes([symbols[first], symbols[second]]);
                second += 1;
            }
            first += 1;
        }
        radix
    }

    /// Also reads `symbol` as this digit.
    pub(super) const fn alias(mut self, symbol: u8, digit: usize) -> Self {
        assert!(digit < BASE);
        let mut value = digit;
        let mut place = 4;
        while place > 0 {
            place -= 1;
            #[expect(clippy::cast_possible_truncation, reason = "below 2^24 at every place")]
            let at_place = value as u32;
            self.values[place][symbol as usize] = at_place;
            value *= BASE;
        }
        self
    }

    /// Makes decoding accept each letter in both upper and lower case.
    pub(super) const fn in_either_case(mut self) -> Self {
        let mut letter = b'A';
        while letter <= b'Z' {
            let upper = letter as usize;
            let lower = letter.to_ascii_lowercase() as usize;
            let is_upper = self.values[0][lower] == NOT_A_DIGIT;
            let (from, to) = if is_upper { (upper, lower) } else { (lower, upper) };
            let mut place = 0;
            while place < 4 {
                self.values[place][to] = self.values[place][from];
                place += 1;
            }
            letter += 1;
        }
        self
    }

    /// Number of characters in the text of any integer of type `W`.
    #[inline]
    pub(super) const fn width<W: Word>(&self) -> usize {
        if W::BITS == u64::BITS { Self::WIDTH_64 } else { Self::WIDTH_128 }
    }

    /// The value of a character as a digit. Accepts aliases.
    pub(super) const fn digit(&self, character: char) -> Option<u32> {
        let [.., ones] = &self.values;
        let digit = if character.is_ascii() { ones[character as usize] } else { NOT_A_DIGIT };
        if digit < NOT_A_DIGIT { Some(digit) } else { None }
    }

    /// Writes an integer as text.
    #[inline]
    pub(super) fn encode<W: Word>(&self, word: W) -> TextBuf {
        let word: u128 = word.into();
        match u64::try_from(word) {
            Ok(word) if W::BITS == u64::BITS => self.encode_64(word),
            _ => self.encode_128(word),
        }
    }

    /// Parses an integer. `None` if the text has the wrong width, an invalid character or too large
    /// a number.
    #[inline]
    pub(super) fn decode<W: Word>(&self, text: &[u8]) -> Option<W> {
        if W::BITS == u64::BITS {
            self.decode_64(text).map(W::from)
        } else {
            self.decode_128(text).and_then(W::from_u128)
        }
    }

    #[inline]
    fn encode_64(&self, word: u64) -> TextBuf {
        const { assert!(Self::WIDTH_64 > GROUP && Self::WIDTH_64 <= 2 * GROUP) };
        let (tail, divisor) = Self::last_group(Self::WIDTH_64);
        let words = [
            self.write_group(word / divisor),
            self.write_group(word % divisor) >> Self::unused_bits(tail),
        ];
        TextBuf::from_words(words, Self::length(Self::WIDTH_64))
    }

    #[inline]
    fn encode_128(&self, word: u128) -> TextBuf {
        const { assert!(Self::WIDTH_128 > 2 * GROUP && Self::WIDTH_128 <= 4 * GROUP) };
        let (tail, divisor) = Self::last_group(Self::WIDTH_128);
        let (rest, last) = divide(word, divisor);
        let last = self.write_group(last) >> Self::unused_bits(tail);
        let (rest, third) = divide(rest, Self::EIGHT);
        let words = if Self::WIDTH_128 > 3 * GROUP {
            let (first, second) = divide(rest, Self::EIGHT);
            let [first, second, third] =
                [low_half(first), second, third].map(|group| self.write_group(group));
            [first, second, third, last]
        } else {
            let [second, third] = [low_half(rest), third].map(|group| self.write_group(group));
            [second, third, last, 0]
        };
        TextBuf::from_words(words, Self::length(Self::WIDTH_128))
    }

    #[inline]
    fn decode_64(&self, text: &[u8]) -> Option<u64> {
        if text.len() != Self::WIDTH_64 {
            return None;
        }

        let (groups, tail) = text.as_chunks::<GROUP>();
        let mut word = 0_u64;
        for group in groups {
            word = word.wrapping_mul(Self::EIGHT).wrapping_add(self.read_group(group)?);
        }
        word.checked_mul(Self::TAIL_64)?.checked_add(self.read_tail(tail)?)
    }

    #[inline]
    fn decode_128(&self, text: &[u8]) -> Option<u128> {
        if text.len() != Self::WIDTH_128 {
            return None;
        }

        let (groups, tail) = text.as_chunks::<GROUP>();
        let mut word = 0_u128;
        for group in groups {
            word = word
                .wrapping_mul(u128::from(Self::EIGHT))
                .wrapping_add(u128::from(self.read_group(group)?));
        }

        // Check that the multiplication below cannot overflow. Comparing with a constant is cheaper
        // than a 128-bit `checked_mul`, which would take about a dozen operations.
        if word > u128::MAX / u128::from(Self::TAIL_128) {
            return None;
        }
        let front = word.wrapping_mul(u128::from(Self::TAIL_128));
        front.checked_add(u128::from(self.read_tail(tail)?))
    }

    /// The eight characters of a value below [`Self::EIGHT`]. The first is in the lowest byte.
    #[inline]
    fn write_group(&self, value: u64) -> u64 {
        let front = value / Self::FOUR;
        let back = value % Self::FOUR;
        self.write_pair(front / Self::TWO)
            | self.write_pair(front % Self::TWO) << 16
            | self.write_pair(back / Self::TWO) << 32
            | self.write_pair(back % Self::TWO) << 48
    }

    #[inline]
    fn write_pair(&self, value: u64) -> u64 {
        #[expect(clippy::cast_possible_truncation, reason = "less than PAIRS, at most 4096")]
        let index = (value % Self::TWO) as usize;
        u64::from(self.pairs[index])
    }

    /// The value of eight characters. `None` if one of them is not a digit.
    #[inline]
    fn read_group(&self, group: &[u8; GROUP]) -> Option<u64> {
        let [a, b, c, d, e, f, g, h] = *group;
        let front = self.read_four([a, b, c, d]);
        let back = self.read_four([e, f, g, h]);
        (front | back < NOT_A_DIGIT).then(|| u64::from(front) * Self::FOUR + u64::from(back))
    }

    /// The value of the characters after the last whole group. There are fewer than eight.
    #[inline]
    fn read_tail(&self, tail: &[u8]) -> Option<u64> {
        let (fours, rest) = tail.as_chunks::<4>();
        let front = fours.iter().map(|&four| self.read_four(four)).sum::<u32>();
        let places = self.values.iter().skip(4 - rest.len());
        let back = places.zip(rest).map(|(place, &byte)| place[usize::from(byte)]).sum::<u32>();
        let weight = Self::values_of(rest.len());
        (front | back < NOT_A_DIGIT).then(|| u64::from(front) * weight + u64::from(back))
    }

    /// The value of four characters. It is at least [`NOT_A_DIGIT`] if one of them is not a digit.
    #[inline]
    fn read_four(&self, [a, b, c, d]: [u8; 4]) -> u32 {
        let [first, second, third, last] = &self.values;
        let front = first[usize::from(a)] + second[usize::from(b)];
        let back = third[usize::from(c)] + last[usize::from(d)];
        front + back
    }

    /// Returns the number of characters in the last group of a string (one to eight), and `BASE` to
    /// the power of that number.
    const fn last_group(width: usize) -> (usize, u64) {
        let characters = (width - 1) % GROUP + 1;
        (characters, Self::values_of(characters))
    }

    /// The shift that drops all but the last `characters` of a group.
    const fn unused_bits(characters: usize) -> usize {
        (GROUP - characters) * 8
    }

    /// Returns `BASE` to the power of `digits`, which must be at most eight.
    const fn values_of(digits: usize) -> u64 {
        assert!(digits <= GROUP);
        let mut values = 1;
        let mut digit = 0;
        while digit < digits {
            values *= BASE as u64;
            digit += 1;
        }
        values
    }

    /// The number of digits of `value`.
    const fn digits_of(mut value: u128) -> usize {
        let mut digits = 0;
        while value > 0 {
            value /= BASE as u128;
            digits += 1;
        }
        digits
    }

    #[expect(clippy::cast_possible_truncation, reason = "a width is at most 32")]
    const fn length(width: usize) -> u8 {
        width as u8
    }
}

/// The quotient and the remainder.
#[inline]
fn divide(value: u128, divisor: u64) -> (u128, u64) {
    let quotient = value / u128::from(divisor);
    (quotient, low_half(value - quotient * u128::from(divisor)))
}

/// Converts a value below 2^64.
#[inline]
#[expect(clippy::cast_possible_truncation, reason = "the callers pass only values below 2^64")]
fn low_half(value: u128) -> u64 {
    debug_assert!(value <= u128::from(u64::MAX));
    value as u64
}
