//! Parses numbers that are written in the alphabets of other systems, such as base 36.

pub(crate) const HEX: Alphabet = Alphabet::new(b"0123456789abcdef").in_any_case();
pub(crate) const BASE36: Alphabet = Alphabet::new(b"0123456789abcdefghijklmnopqrstuvwxyz");
pub(crate) const BASE62: Alphabet =
    Alphabet::new(b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");
pub(crate) const BASE64_URL: Alphabet =
    Alphabet::new(b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");

/// Up to 64 digits, with a table of their values.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Alphabet {
    pub(crate) digits: &'static [u8],
    /// The value of each ASCII character, if it is a digit.
    values: [Option<u8>; 128],
}

impl Alphabet {
    pub(crate) const fn new(digits: &'static [u8]) -> Self {
        Self { digits, values: [None; 128] }.with(digits)
    }

    /// Also reads `others` in place of the last digits.
    #[expect(clippy::cast_possible_truncation, reason = "there are at most 64 digits")]
    pub(crate) const fn with(mut self, others: &[u8]) -> Self {
        let mut i = 0;
        while i < others.len() {
            self.values[others[i] as usize] = Some((self.digits.len() - others.len() + i) as u8);
            i += 1;
        }
        self
    }

    /// Also reads upper case in place of lower case.
    pub(crate) const fn in_any_case(mut self) -> Self {
        let mut letter = b'a';
        while letter <= b'z' {
            self.values[letter.to_ascii_uppercase() as usize] = self.values[letter as usize];
            letter += 1;
        }
        self
    }

    pub(crate) fn value(&self, byte: u8) -> Option<u8> {
        *self.values.get(usize::from(byte))?
    }

    /// Whether the text has only digits of this alphabet.
    pub(crate) fn spells(&self, text: &str) -> bool {
        text.bytes().all(|byte| self.value(byte).is_some())
    }
}

/// The value of a digit; `None` if the alphabet lacks it.
pub(crate) fn digit(alphabet: &[u8], byte: u8) -> Option<usize> {
    alphabet.iter().position(|&digit| digit == byte)
}

/// Parses digits as a number, most significant digit first. Returns `None` if a character is not in
/// the alphabet, or if the number needs more than 128 bits.
pub(crate) fn number(alphabet: &[u8], digits: &[u8]) -> Option<u128> {
    digits.iter().try_fold(0_u128, |value, &byte| {
        value.checked_mul(alphabet.len() as u128)?.checked_add(digit(alphabet, byte)? as u128)
    })
}

/// The bits of information in `length` random digits.
pub(crate) fn entropy(base: usize, length: usize) -> f64 {
    (base as f64).log2() * length as f64
}

/// Extracts `count` bits of an integer, from bit `lowest` upwards; `count` is in 1..=64.
#[expect(clippy::cast_possible_truncation, reason = "the higher bits belong to other fields")]
pub(crate) fn bits(word: u128, lowest: u32, count: u32) -> u64 {
    (word >> lowest) as u64 & (u64::MAX >> (64 - count))
}
