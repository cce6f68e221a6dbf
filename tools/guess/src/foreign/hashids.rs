//! Decodes Hashids with the default alphabet and no salt.
//!
//! Hashids computes an id's first character, separators and padding from the numbers that the id
//! encodes. The decoder recomputes these parts and compares them, which rules out most strings that
//! are not Hashids.

use super::numbers::{MAX_DIGITS, decoded, number, remainder};
use crate::decoded::Decoded;

type Alphabet = [u8; 44];

/// The letters and digits that are in neither `SEPARATORS` nor `GUARDS`.
const ALPHABET: Alphabet = *b"gjklmnopqrvwxyzABDEGJKLMNOPQRVWXYZ1234567890";
const SEPARATORS: &[u8] = b"cfhistuCFHISTU";

/// Guard characters, which separate an id from its padding.
const GUARDS: &[u8] = b"abde";

pub(super) fn decode(text: &str) -> Option<Decoded> {
    let text = text.as_bytes();
    let core = text.split(|byte| GUARDS.contains(byte)).nth(1).unwrap_or(text);
    let (&first, rest) = core.split_first()?;
    let mut separators = rest.iter().filter(|byte| SEPARATORS.contains(byte));

    let mut alphabet = ALPHABET;
    let mut numbers = Vec::new();
    let mut checksum = 0;
    for (i, digits) in rest.split(|byte| SEPARATORS.contains(byte)).enumerate() {
        // The shuffle is slow, and needless for a long number such as a snowflake.
        if digits.len() > MAX_DIGITS {
            return None;
        }

        let mut key = [first; 44];
        key[1..].copy_from_slice(&alphabet[..43]);
        alphabet = shuffled(alphabet, key);

        let number = number(&alphabet, digits)?;
        let expected = remainder(number, usize::from(digits[0]) + i) % SEPARATORS.len();
        if separators.next().is_some_and(|&found| found != SEPARATORS[expected]) {
            return None;
        }
        checksum += remainder(number, 100 + i);
        numbers.push(number);
    }

    let fits =
        first == ALPHABET[checksum % 44] && text == padded(core, text.len(), checksum, alphabet);
    fits.then(|| decoded(&numbers))
}

/// Pads `core` to `length` characters, as Hashids does when an id is shorter than its minimum
/// length. `core` must have at least two characters.
fn padded(core: &[u8], length: usize, checksum: usize, mut alphabet: Alphabet) -> Vec<u8> {
    let guard = |at: usize| [GUARDS[(checksum + usize::from(core[at])) % GUARDS.len()]];
    let mut id = [&guard(0), core, &guard(1)].concat();
    while id.len() < length {
        alphabet = shuffled(alphabet, alphabet);
        id = [&alphabet[22..], &id, &alphabet[..22]].concat();
    }
    id[(id.len() - length) / 2..][..length].to_vec()
}

fn shuffled(mut alphabet: Alphabet, key: Alphabet) -> Alphabet {
    let mut sum = 0;
    for (step, place) in (1..44).rev().enumerate() {
        let byte = usize::from(key[step]);
        sum += byte;
        alphabet.swap(place, (byte + step + sum) % place);
    }
    alphabet
}
