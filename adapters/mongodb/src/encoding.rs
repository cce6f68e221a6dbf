//! Values as bytes: to compare them, and to keep each request within the server's limits.

use mongodb::bson::{Bson, Document, doc};

use crate::Error;

/// Half of the server's limit for a command, which leaves room for all but the items.
const MAX_BYTES: usize = 8 << 20;
/// The server's `maxWriteBatchSize`.
const MAX_ITEMS: usize = 100_000;

pub(crate) fn bytes_of(document: &Document) -> Result<Vec<u8>, Error> {
    let mut bytes = Vec::new();
    document.to_writer(&mut bytes).map_err(mongodb::error::Error::from)?;
    Ok(bytes)
}

/// Returns a hash table key for a value, because `Bson` does not implement `Hash`.
pub(crate) fn key_of(value: &Bson) -> Result<Vec<u8>, Error> {
    bytes_of(&doc! { "": value })
}

/// Divides items among as few requests as their sizes in bytes allow.
pub(crate) fn requests<T>(
    items: impl IntoIterator<Item = T>,
    size: impl Fn(&T) -> usize,
) -> Vec<Vec<T>> {
    let mut requests: Vec<Vec<T>> = Vec::new();
    let mut bytes = 0;
    for item in items {
        bytes += size(&item);
        match requests.last_mut() {
            Some(last) if bytes <= MAX_BYTES && last.len() < MAX_ITEMS => last.push(item),
            _ => {
                bytes = size(&item);
                requests.push(vec![item]);
            }
        }
    }
    requests
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_ends_at_either_limit() {
        let lengths =
            |sizes: Vec<usize>| Vec::from_iter(requests(sizes, |size| *size).iter().map(Vec::len));
        assert_eq!(lengths(vec![1; MAX_ITEMS + 1]), [MAX_ITEMS, 1]);
        assert_eq!(lengths(vec![MAX_BYTES + 1, MAX_BYTES - 1, 1, 1]), [1, 2, 1]);
    }
}
