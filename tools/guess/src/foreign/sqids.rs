//! Decodes Sqids with the default alphabet.
//!
//! Almost every string decodes to some numbers, so decoding alone proves little. However, the first
//! character of a real id is a checksum of its numbers. A random string has only a 1 in 62 chance
//! of matching that checksum.

use super::numbers::{decoded, number, remainder};
use crate::decoded::Decoded;
use crate::radix::digit;

type Alphabet = [u8; 62];

const ALPHABET: Alphabet =
    shuffled(*b"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789");

pub(super) fn decode(text: &str) -> Option<Decoded> {
    let (&first, mut rest) = text.as_bytes().split_first()?;
    let offset = digit(&ALPHABET, first)?;
    let mut alphabet = ALPHABET;
    alphabet.rotate_left(offset);
    alphabet.reverse();

    let mut numbers = Vec::new();
    loop {
        // `alphabet[0]` is the separator between numbers. The other characters are the digits.
        let end = digit(rest, alphabet[0]).unwrap_or(rest.len());
        numbers.push(number(&alphabet[1..], &rest[..end])?);
        rest = rest.get(end + 1..).unwrap_or_default();
        alphabet = shuffled(alphabet);
        if is_padding(rest, alphabet) {
            break;
        }
    }

    let terms = numbers.iter().zip(1..).map(|(&n, i)| usize::from(ALPHABET[remainder(n, 62)]) + i);
    // `offset`, which the first character encodes, normally equals the checksum. But if an id would
    // contain a word from the Sqids blocklist, the encoder adds 1 to the offset and tries again.
    // Allow for up to three such retries.
    let retries = (offset + 62 - terms.sum::<usize>() % 62) % 62;
    (retries <= 3).then(|| decoded(&numbers).unusual_if(retries > 0))
}

/// Whether the rest of an id is only padding up to a minimum length.
fn is_padding(rest: &[u8], mut alphabet: Alphabet) -> bool {
    rest.chunks(62).all(|chunk| {
        let fits = alphabet.starts_with(chunk);
        alphabet = shuffled(alphabet);
        fits
    })
}

const fn shuffled(mut alphabet: Alphabet) -> Alphabet {
    let mut front = 0;
    while front < 61 {
        let back = 61 - front;
        let sum = front * back + alphabet[front] as usize + alphabet[back] as usize;
        alphabet.swap(front, sum % 62);
        front += 1;
    }
    alphabet
}
