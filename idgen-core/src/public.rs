//! Public ids: encrypted ids for use in URLs, which reveal neither their timestamp nor their order.
//!
//! Use [`PublicIds`] to encode and decode them, or wrap a typed id in [`Public`].
//!
//! # Format
//!
//! Links contain these strings for years, so the format never changes.
//!
//! 1. An entity's key is 16 bytes of HKDF-SHA256 (RFC 5869) over the master key, without a salt, and
//!    with the info `idgen public id 1 ` followed by the prefix.
//! 2. AES key wrap with padding (RFC 5649) turns the id's 8 or 16 big-endian bytes into 16 or 24. It
//!    includes a 64-bit integrity check, which detects forgeries.
//! 3. The string starts with the prefix and `_`. If there are 24 bytes, the first 8 follow as 11
//!    [`Form::Base62`] digits. The last 16 bytes follow as 22 digits.

mod typed;

use std::fmt;
use std::marker::PhantomData;

use aes_kw::{KeyInit, KwpAes128, KwpAes192};
use hkdf::Hkdf;
use sha2::Sha256;

#[doc(hidden)]
pub use self::typed::Prefixed;
pub use self::typed::Public;
use crate::environment::Environment;
use crate::layout::{Field, Kind, Layout};
use crate::text::Form;
use crate::typed::Prefix;
use crate::{Id, IdScheme, Name, Scheme, Word};

/// The environment variable that holds the keys: hexadecimal, comma-separated, newest first.
pub const KEYS_VARIABLE: &str = "IDGEN_PUBLIC_KEYS";

const LEAST_KEY_BYTES: usize = 16;
const HEAD_DIGITS: usize = 11;
const TAIL_DIGITS: usize = 22;

/// An encoder that encrypts and decrypts the ids of one kind of entity, such as orders. `S` is a
/// scheme, or [`Numbers`] for plain integers.
///
/// # Example
/// ```
/// use idgen_core::public::{Numbers, PublicIds};
///
/// let tickets = PublicIds::<Numbers>::new("ticket", "000102030405060708090a0b0c0d0e0f")?;
/// assert_eq!(tickets.decode(&tickets.encode(42_u64)), Ok(42_u64));
/// # Ok::<(), idgen_core::public::Error>(())
/// ```
pub struct PublicIds<S> {
    prefix: String,
    /// At least one, the newest first.
    keys: Vec<KwpAes128>,
    scheme: PhantomData<fn() -> S>,
}

/// A marker that makes [`PublicIds`] work with plain `u64` or `u128` values instead of a scheme.
#[derive(Debug)]
pub enum Numbers {}

/// An error for an invalid key, prefix or public id. It never contains the key or the public id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Error {
    /// The key at this position, counting from 1, is missing, too short or not hexadecimal.
    Key(usize),
    /// The prefix is empty, or not valid for a typed id.
    Prefix,
    /// The public id was altered, guessed, or created with a different prefix, key or scheme.
    Text,
    /// [`Public`] needs keys for this prefix, but [`PublicIds::install`] was not called.
    NotInstalled(&'static str),
}

impl<S> PublicIds<S> {
    /// Creates an encoder with the keys in the `IDGEN_PUBLIC_KEYS` environment variable.
    ///
    /// # Errors
    /// Returns an error if the variable is not set, and otherwise the same errors as
    /// [`new`](Self::new).
    pub fn from_env(prefix: &str) -> Result<Self, Error> {
        Self::new(prefix, &Environment::current().text(KEYS_VARIABLE).unwrap_or_default())
    }

    /// Creates an encoder with the given keys: hexadecimal, comma-separated, and at least 16 bytes
    /// each.
    ///
    /// The first key encodes, and all keys decode. To rotate keys, put the new one first.
    ///
    /// # Errors
    /// Returns an error if the prefix or a key is invalid.
    ///
    /// # Panics
    /// Panics if the AES implementation for this CPU fails the test vectors of RFC 5649.
    pub fn new(prefix: &str, keys: &str) -> Result<Self, Error> {
        assert!(passes_rfc_5649(), "AES gives wrong results on this processor");
        if prefix.is_empty() || Prefix::try_new(prefix).is_err() {
            return Err(Error::Prefix);
        }

        let mut derived = Vec::new();
        for (master, number) in keys.split(',').zip(1..) {
            derived.push(derive_key(master, prefix).ok_or(Error::Key(number))?);
        }
        Ok(Self { prefix: prefix.into(), keys: derived, scheme: PhantomData })
    }

    fn encrypt<W: Word>(&self, word: W) -> String {
        let mut buffer = [0; 24];
        let wrapped = self.keys[0]
            .wrap_key(word.to_big_endian().as_ref(), &mut buffer)
            .unwrap_or_else(|error| unreachable!("the buffer holds any wrapped id: {error}"));
        let Some((head, tail)) = wrapped.split_last_chunk() else {
            unreachable!("a wrapped id has at least 16 bytes")
        };

        let mut text = String::with_capacity(self.prefix.len() + 1 + HEAD_DIGITS + TAIL_DIGITS);
        text.extend([&self.prefix, "_"]);
        // Only a 128-bit id has a head.
        if let Some(head) = head.first_chunk() {
            text += &Form::Base62.encode(u64::from_be_bytes(*head));
        }
        text + &Form::Base62.encode(u128::from_be_bytes(*tail))
    }

    /// Decrypts a public id. The cause of a failure is discarded, because it could help an
    /// attacker.
    fn decrypt<W: Word>(&self, text: &str) -> Option<W> {
        let digits = text.strip_prefix(&self.prefix)?.strip_prefix('_')?;
        let (head, tail) = digits.split_at_checked(digits.len().checked_sub(TAIL_DIGITS)?)?;

        let mut all = [0; 24];
        let mut plain = W::Bytes::default();
        all[8..].copy_from_slice(&Form::Base62.decode::<u128>(tail).ok()?.to_be_bytes());
        let wrapped = match (W::BITS, head.len()) {
            (64, 0) => &all[8..],
            (128, HEAD_DIGITS) => {
                all[..8].copy_from_slice(&Form::Base62.decode::<u64>(head).ok()?.to_be_bytes());
                &all
            }
            _ => return None,
        };

        // Check the length too. Otherwise a shorter, padded id would be a second encoding of the
        // same number.
        let opens = |key: &KwpAes128| {
            key.unwrap_key(wrapped, plain.as_mut()).is_ok_and(|id| id.len() == size_of::<W>())
        };
        self.keys.iter().any(opens).then(|| W::from_big_endian(plain))
    }

    fn for_scheme<T>(&self) -> PublicIds<T> {
        PublicIds { prefix: self.prefix.clone(), keys: self.keys.clone(), scheme: PhantomData }
    }
}

impl<S: IdScheme> PublicIds<S> {
    /// Encrypts an id or a typed id, and returns its public string.
    pub fn encode(&self, id: impl Into<Id<S>>) -> String {
        self.encrypt(id.into().word())
    }

    /// Decrypts a public string, and returns the id.
    ///
    /// # Errors
    /// Returns [`Error::Text`] for any invalid string, without revealing why.
    pub fn decode(&self, text: &str) -> Result<Id<S>, Error> {
        self.decrypt(text).and_then(|word| Id::from_word(word).ok()).ok_or(Error::Text)
    }
}

impl PublicIds<Numbers> {
    /// Encrypts a `u64` or `u128`, and returns its public string.
    pub fn encode<W: Word>(&self, number: W) -> String {
        self.encrypt(number)
    }

    /// Decrypts a public string, and returns the number.
    ///
    /// # Errors
    /// Returns [`Error::Text`] for any invalid string, without revealing why.
    pub fn decode<W: Word>(&self, text: &str) -> Result<W, Error> {
        self.decrypt(text).ok_or(Error::Text)
    }

    /// Encrypts an id whose scheme is chosen at run time, and returns its public string.
    #[must_use]
    #[inline]
    pub fn encode_as(&self, scheme: &Scheme, id: u128) -> String {
        match u64::try_from(id) {
            Ok(narrow) if scheme.layout.width() == 64 => self.encrypt(narrow),
            _ => self.encrypt(id),
        }
    }

    /// Decrypts a public string for a scheme that is chosen at run time, and returns the id.
    ///
    /// # Errors
    /// Returns [`Error::Text`] for any invalid string, without revealing why.
    #[inline]
    pub fn decode_as(&self, scheme: &Scheme, text: &str) -> Result<u128, Error> {
        let id = match scheme.layout.width() {
            64 => self.decrypt::<u64>(text).map(u128::from),
            _ => self.decrypt(text),
        };
        id.filter(|&id| scheme.layout.check(id).is_ok()).ok_or(Error::Text)
    }
}

impl Numbers {
    /// A scheme for plain 64-bit decimal numbers, for code that chooses its scheme at run time.
    pub const SCHEME: Scheme = Scheme {
        name: Name::new("number"),
        layout: Layout::new(64, &[Field::new(Kind::Data, 64)]),
        timebase: None,
        text: Form::Decimal,
    };
}

impl<S> Clone for PublicIds<S> {
    fn clone(&self) -> Self {
        self.for_scheme()
    }
}

impl<S> fmt::Debug for PublicIds<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PublicIds").field("prefix", &self.prefix).finish_non_exhaustive()
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key(number) => write!(
                f,
                "key {number} is missing or invalid; set {KEYS_VARIABLE} to the output of \
                 `idgen public key`, or to any 16 or more bytes in hexadecimal"
            ),
            Self::Prefix => f.write_str(
                "invalid prefix; use 1 to 63 characters of a-z and '_', with a letter at both ends",
            ),
            Self::Text => f.write_str("not a valid public id"),
            Self::NotInstalled(prefix) => {
                write!(
                    f,
                    "no keys are installed for '{prefix}'; call PublicIds::install at startup"
                )
            }
        }
    }
}

impl std::error::Error for Error {}

/// Derives an entity's key. Returns `None` if the master key is short or not hexadecimal.
fn derive_key(master: &str, prefix: &str) -> Option<KwpAes128> {
    let master = hex(master.trim())?;
    if master.len() < LEAST_KEY_BYTES {
        return None;
    }

    let info = format!("idgen public id 1 {prefix}");
    let mut key = [0; 16];
    // HKDF fails only for outputs of many kilobytes.
    Hkdf::<Sha256>::new(None, &master).expand(info.as_bytes(), &mut key).ok()?;
    Some(KwpAes128::new(&key.into()))
}

fn hex(text: &str) -> Option<Vec<u8>> {
    let digit = |pair: &[u8], at: usize| char::from(*pair.get(at)?).to_digit(16);
    text.as_bytes()
        .chunks(2)
        .map(|pair| u8::try_from(digit(pair, 0)? * 16 + digit(pair, 1)?).ok())
        .collect()
}

/// Runs the test vectors of RFC 5649, section 6. We ship for CPUs that no test has run on, and a
/// wrongly encrypted id could not be corrected once it is published.
fn passes_rfc_5649() -> bool {
    let examples = [
        ("466f7250617369", "afbeb0f07dfbf5419200f2ccb50bb24f"),
        (
            "c37b7e6492584340bed12207808941155068f738",
            "138bdeaa9b8fa7fc61f97742e72248ee5ae6ae5360d1ae6a5f54f373fa543b6a",
        ),
    ];

    // Any error counts as a failed example.
    let agrees = |plain, expected| {
        let key = hex("5840df6e29b02af1ab493b705bf16ea1ae8338f4dcc176a8")?;
        let cipher = KwpAes192::new_from_slice(&key).ok()?;
        Some(cipher.wrap_key(&hex(plain)?, &mut [0; 32]).ok()? == hex(expected)?)
    };
    examples.into_iter().all(|(plain, expected)| agrees(plain, expected) == Some(true))
}
