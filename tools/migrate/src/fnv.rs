//! Computes the 64-bit FNV-1a hash. The hashes are stored in databases, so they must be the same on
//! every machine and in every build.
//!
//! # Source
//! <http://www.isthe.com/chongo/tech/comp/fnv/>

use core::hash::Hasher;

use ::fnv::FnvHasher;

/// Returns the hash of some bytes.
pub(crate) fn hash(bytes: &[u8]) -> u64 {
    hash_all(&[bytes])
}

/// Returns the hash of the concatenated parts.
pub(crate) fn hash_all(parts: &[&[u8]]) -> u64 {
    // `Hash::hash` would add each slice's length, in the machine's byte order.
    let mut hasher = FnvHasher::default();
    for part in parts {
        hasher.write(part);
    }
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reference_vectors() {
        assert_eq!(hash(b""), 0xcbf2_9ce4_8422_2325);
        assert_eq!(hash(b"a"), 0xaf63_dc4c_8601_ec8c);
        assert_eq!(hash(b"foobar"), 0x85944171f73967e8);
        assert_eq!(hash_all(&[b"foo", b"bar"]), hash(b"foobar"));
    }
}
