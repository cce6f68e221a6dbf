//! Collects bytes that stand for a whole row of a dump, so that the caller can compare two rows.

use std::hash::{DefaultHasher, Hasher};

/// A longer row is hashed, so that memory stays bounded.
const MOST_BYTES: usize = 1 << 16;

/// A row's own bytes, or their hash if the row is long. The result does not depend on how the row is
/// cut into pieces.
#[derive(Debug, Default)]
pub(super) struct RowIdentity {
    bytes: Vec<u8>,
    /// The hash of all that came before `bytes`, if the row is long.
    hash: Option<DefaultHasher>,
}

impl RowIdentity {
    pub(super) fn clear(&mut self) {
        self.bytes.clear();
        self.hash = None;
    }

    #[inline]
    pub(super) fn add(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
        if self.bytes.len() > MOST_BYTES {
            self.hash.get_or_insert_default().write(&self.bytes);
            self.bytes.clear();
        }
    }

    /// Ends the row, and returns bytes that are equal for equal rows.
    pub(super) fn finish(&mut self) -> &[u8] {
        if let Some(mut hash) = self.hash.take() {
            hash.write(&self.bytes);
            self.bytes = hash.finish().to_le_bytes().into();
        }
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity(row: &[u8], piece_length: usize) -> Vec<u8> {
        let mut identity = RowIdentity::default();
        row.chunks(piece_length).for_each(|piece| identity.add(piece));
        identity.finish().into()
    }

    #[test]
    fn only_the_content_of_a_row_counts() {
        for length in [3, MOST_BYTES, MOST_BYTES + 1, 3 * MOST_BYTES] {
            let row = vec![b'a'; length];
            let whole = identity(&row, length);
            assert_eq!(identity(&row, 1_000), whole, "{length}");

            for at in [0, length - 1] {
                let mut other = row.clone();
                other[at] = b'b';
                assert_ne!(identity(&other, 1_000), whole, "{length}");
            }
        }
    }
}
