//! Signs datagrams, and refuses those that are forged, too long or repeated.
//!
//! ```text
//! format (1 byte) | sender (8) | counter (8) | body | HMAC-SHA-256 of all that (32)
//! ```
//!
//! **Invariant:** no byte of a datagram is interpreted before its signature has been checked.

use core::time::Duration;
use std::collections::HashMap;

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

/// The longest datagram, in bytes. Every IPv6 link carries it without fragments.
pub(crate) const MAX_DATAGRAM: usize = 1_232;

/// The longest body, in bytes.
pub(crate) const MAX_BODY: usize = MAX_DATAGRAM - HEADER - SIGNATURE;

const FORMAT: u8 = 1;
const HEADER: usize = 17;
const SIGNATURE: usize = 32;

/// Signed before each datagram, so that a signature is useless to another protocol with this secret.
const CONTEXT: &[u8] = b"idgen gossip";

/// Why a datagram was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dropped {
    Unauthenticated,
    Oversized,
    Replayed,
    Malformed,
}

impl Dropped {
    /// The values of the label `reason`, in the order of the variants.
    pub(crate) const NAMES: [&str; 4] = ["unauthenticated", "oversized", "replayed", "malformed"];
}

/// Seals the datagrams of one member, and opens those of the others.
pub(crate) struct Envelopes {
    sender: u64,
    counter: u64,
    /// The first key signs, and all keys verify. Never empty.
    keys: Vec<Hmac<Sha256>>,
    seen: HashMap<u64, Seen>,
}

/// The counters that have arrived from one sender.
struct Seen {
    highest: u64,
    /// Bit `n` is set if the counter `highest - n` has arrived.
    recent: u128,
    at: Duration,
}

impl Envelopes {
    /// Without a secret, the key is empty. The signature is then only a checksum.
    pub(crate) fn new(sender: u64, secrets: &[Vec<u8>]) -> Self {
        let none = [Vec::new()];
        let key = |secret: &Vec<u8>| match Hmac::<Sha256>::new_from_slice(secret) {
            Ok(key) => key.chain_update(CONTEXT),
            Err(_) => unreachable!("HMAC takes keys of any length"),
        };
        let keys = if secrets.is_empty() { &none } else { secrets }.iter().map(key).collect();
        Self { sender, counter: 0, keys, seen: HashMap::new() }
    }

    pub(crate) fn seal(&mut self, body: &[u8]) -> Vec<u8> {
        debug_assert!(body.len() <= MAX_BODY);
        self.counter += 1;
        let sender = self.sender.to_be_bytes();
        let counter = self.counter.to_be_bytes();
        let mut datagram = [&[FORMAT][..], &sender, &counter, body].concat();

        let signature = self.keys[0].clone().chain_update(&datagram).finalize();
        datagram.extend_from_slice(&signature.into_bytes());
        datagram
    }

    /// Returns the body of a datagram that is authentic and new.
    pub(crate) fn open<'a>(
        &mut self,
        datagram: &'a [u8],
        now: Duration,
    ) -> Result<&'a [u8], Dropped> {
        if datagram.len() > MAX_DATAGRAM {
            return Err(Dropped::Oversized);
        }

        let (signed, signature) =
            datagram.split_last_chunk::<SIGNATURE>().ok_or(Dropped::Unauthenticated)?;
        // `verify_slice` compares in constant time.
        let fits = |key: &Hmac<Sha256>| key.clone().chain_update(signed).verify_slice(signature);
        if !self.keys.iter().any(|key| fits(key).is_ok()) {
            return Err(Dropped::Unauthenticated);
        }

        let (sender, counter, body) = split(signed).ok_or(Dropped::Malformed)?;
        let seen = self.seen.entry(sender).or_insert(Seen { highest: 0, recent: 1, at: now });
        if !seen.admit(counter) {
            return Err(Dropped::Replayed);
        }
        seen.at = now;
        Ok(body)
    }

    /// Forgets the senders whose last datagram arrived before this time.
    pub(crate) fn forget(&mut self, before: Duration) {
        self.seen.retain(|_, seen| seen.at >= before);
    }
}

impl Seen {
    /// Whether the counter is new. A counter that 128 others have overtaken counts as old.
    fn admit(&mut self, counter: u64) -> bool {
        let distance = u32::try_from(counter.abs_diff(self.highest)).unwrap_or(u32::MAX);
        if counter > self.highest {
            self.recent = self.recent.checked_shl(distance).unwrap_or(0) | 1;
            self.highest = counter;
            return true;
        }

        let bit = 1_u128.checked_shl(distance).unwrap_or(0) & !self.recent;
        self.recent |= bit;
        bit != 0
    }
}

fn split(signed: &[u8]) -> Option<(u64, u64, &[u8])> {
    let (sender, rest) = signed.strip_prefix(&[FORMAT])?.split_first_chunk()?;
    let (counter, body) = rest.split_first_chunk()?;
    Some((u64::from_be_bytes(*sender), u64::from_be_bytes(*counter), body))
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    const NOW: Duration = Duration::ZERO;

    fn with(secrets: &[&str]) -> Envelopes {
        Envelopes::new(
            7,
            &secrets.iter().map(|secret| secret.as_bytes().to_vec()).collect::<Vec<_>>(),
        )
    }

    #[test]
    fn the_first_secret_signs_and_every_secret_verifies() {
        let datagram = with(&["old", "new"]).seal(b"hello");
        assert_eq!(with(&["new", "old"]).open(&datagram, NOW), Ok(&b"hello"[..]));
        assert_eq!(with(&["new"]).open(&datagram, NOW), Err(Dropped::Unauthenticated));
        assert_eq!(with(&[]).open(&datagram, NOW), Err(Dropped::Unauthenticated));
    }

    #[test]
    fn the_longest_body_fits_and_one_more_byte_does_not() {
        let mut datagram = with(&[]).seal(&[0; MAX_BODY]);
        assert!(with(&[]).open(&datagram, NOW).is_ok());
        datagram.push(0);
        assert_eq!(with(&[]).open(&datagram, NOW), Err(Dropped::Oversized));
    }

    proptest! {
        #[test]
        fn prop_a_changed_or_shortened_datagram_is_refused(
            body in vec(any::<u8>(), 0..100), place: usize, change in 1..=255_u8,
        ) {
            let mut datagram = with(&["secret"]).seal(&body);
            let place = place % datagram.len();
            let mut receiver = with(&["secret"]);
            prop_assert_eq!(receiver.open(&datagram[..place], NOW), Err(Dropped::Unauthenticated));
            datagram[place] ^= change;
            prop_assert_eq!(receiver.open(&datagram, NOW), Err(Dropped::Unauthenticated));
        }

        #[test]
        fn prop_no_counter_is_admitted_twice(counters in vec(1..400_u64, 0..300)) {
            let mut seen = Seen { highest: 0, recent: 1, at: NOW };
            let mut admitted = HashSet::new();
            for counter in counters {
                let expected = counter + 128 > seen.highest && admitted.insert(counter);
                prop_assert_eq!(seen.admit(counter), expected);
            }
        }
    }
}
