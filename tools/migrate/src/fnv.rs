//! Computes the 64-bit FNV-1a hash. The hashes are stored in databases, so they must be the same on
//! every machine and in every build.
//!
//! # Source
//! <http://www.isthe.com/chongo/tech/comp/fnv/>

/// The hash of some bytes.
pub(crate) fn hash(bytes: &[u8]) -> u64 {
    extended(0xcbf2_9ce4_8422_2325, bytes)
}

/// Continues a hash with more bytes.
pub(crate) fn extended(mut hash: u64, mut bytes: &[u8]) -> u64 {
    // This runs for each row, and an iterator is slow in an unoptimised build.
    while let [byte, rest @ ..] = bytes {
        hash = (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        bytes = rest;
    }
    hash
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reference_vectors() {
        assert_eq!(hash(b""), 0xcbf2_9ce4_8422_2325);
        assert_eq!(hash(b"a"), 0xaf63_dc4c_8601_ec8c);
        assert_eq!(hash(b"foobar"), 0x85944171f73967e8);
    }
}
