//! Namespaces for name-based UUIDs (versions 3, 5 and 8).

use core::fmt;
use core::str::FromStr;

use idgen_core::text::Form;
use idgen_core::{Id, IdScheme};
use sha1::Digest;

/// The namespace of a name-based UUID. It is itself a UUID, and is hashed before the name.
///
/// # Example
/// ```
/// use idgen_uuid::{Namespace, UuidV5};
///
/// // Any UUID can be a namespace, for example the UUID of a name.
/// let ours = Namespace::from(UuidV5::of_name(Namespace::DNS, b"example.org"));
/// let orders = UuidV5::of_name(ours, b"orders");
/// assert_ne!(orders, UuidV5::of_name(Namespace::DNS, b"orders"));
/// assert_eq!("dns".parse(), Ok(Namespace::DNS));
/// ```
///
/// # Source
/// RFC 9562, section 6.6.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Namespace(u128);

/// Namespaces with a short name.
const KNOWN: [(&str, Namespace); 4] = [
    ("dns", Namespace::DNS),
    ("url", Namespace::URL),
    ("oid", Namespace::OID),
    ("x500", Namespace::X500),
];

impl Namespace {
    /// The namespace for fully qualified domain names.
    pub const DNS: Self = Self(0x6ba7_b810_9dad_11d1_80b4_00c0_4fd4_30c8);
    /// The namespace for URLs.
    pub const URL: Self = Self(0x6ba7_b811_9dad_11d1_80b4_00c0_4fd4_30c8);
    /// The namespace for ISO object identifiers in dotted decimal notation.
    pub const OID: Self = Self(0x6ba7_b812_9dad_11d1_80b4_00c0_4fd4_30c8);
    /// The namespace for X.500 distinguished names, as text or DER.
    pub const X500: Self = Self(0x6ba7_b814_9dad_11d1_80b4_00c0_4fd4_30c8);

    /// Creates a namespace from a UUID's integer value.
    #[must_use]
    pub const fn new(uuid: u128) -> Self {
        Self(uuid)
    }

    /// Returns the namespace's UUID as an integer.
    #[must_use]
    pub const fn word(self) -> u128 {
        self.0
    }

    /// The first 128 bits of the hash of the namespace and the name.
    pub(crate) fn digest<D: Digest>(self, name: &[u8]) -> u128 {
        let hash = D::new().chain_update(self.0.to_be_bytes()).chain_update(name).finalize();
        first_bits(&hash)
    }
}

/// The first 128 bits of a hash.
fn first_bits(hash: &[u8]) -> u128 {
    hash.first_chunk().copied().map_or(0, u128::from_be_bytes)
}

/// Converts any 128-bit id, usually a UUID, to a namespace.
impl<S: IdScheme<Word = u128>> From<Id<S>> for Namespace {
    fn from(id: Id<S>) -> Self {
        Self(id.word())
    }
}

/// Parses `dns`, `url`, `oid`, `x500`, or a hyphenated UUID.
impl FromStr for Namespace {
    type Err = UnknownNamespace;

    fn from_str(text: &str) -> Result<Self, UnknownNamespace> {
        match KNOWN.iter().find(|(word, _)| *word == text) {
            Some((_, namespace)) => Ok(*namespace),
            None => Form::Uuid.decode(text).map(Self).map_err(|_| UnknownNamespace),
        }
    }
}

/// Formats the namespace as its short name if it has one, and otherwise as a UUID.
impl fmt::Display for Namespace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match KNOWN.iter().find(|(_, namespace)| namespace == self) {
            Some((word, _)) => f.pad(word),
            None => f.pad(&Form::Uuid.encode(self.0)),
        }
    }
}

impl fmt::Debug for Namespace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Namespace({self})")
    }
}

/// An error for a string that is neither a known namespace nor a UUID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnknownNamespace;

impl fmt::Display for UnknownNamespace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("unknown namespace; use dns, url, oid, x500, or a UUID")
    }
}

impl core::error::Error for UnknownNamespace {}

#[cfg(test)]
mod tests {
    use super::*;

    /// RFC 9562, section 6.6, table 3.
    #[test]
    fn reference_namespaces() {
        for (word, uuid) in [
            ("dns", "6ba7b810-9dad-11d1-80b4-00c04fd430c8"),
            ("url", "6ba7b811-9dad-11d1-80b4-00c04fd430c8"),
            ("oid", "6ba7b812-9dad-11d1-80b4-00c04fd430c8"),
            ("x500", "6ba7b814-9dad-11d1-80b4-00c04fd430c8"),
        ] {
            let namespace: Namespace = word.parse().unwrap();
            assert_eq!(uuid.parse(), Ok(namespace));
            assert_eq!(namespace.to_string(), word);
        }
        assert_eq!("DNS".parse::<Namespace>(), Err(UnknownNamespace));
        let own = Namespace::new(7);
        assert_eq!(own.to_string().parse(), Ok(own));
    }
}
