//! Names of sequences, and their keys in a store.

use sha2::{Digest, Sha256};

use crate::error::Error;

/// The length of the longest name, in bytes of UTF-8.
pub const MAX_NAME_BYTES: usize = 200;

/// Checks that a name has 1 to [`MAX_NAME_BYTES`] bytes and no control characters. Names are
/// compared byte by byte, so `Orders` and `orders` are two sequences.
///
/// # Errors
/// [`Error::BadName`], with the rule that the name breaks.
pub fn check_name(name: &str) -> Result<(), Error> {
    let why = if !(1..=MAX_NAME_BYTES).contains(&name.len()) {
        format!("must have 1 to {MAX_NAME_BYTES} bytes, not {}", name.len())
    } else if let Some(control) = name.chars().find(|c| c.is_control()) {
        format!("must not contain the control character {control:?}")
    } else {
        return Ok(());
    };
    Err(Error::BadName { why })
}

/// The key of a sequence's record. File systems, ZooKeeper and Kubernetes each have their own rules
/// for the characters in a key, so a hash identifies the name. The letters before the hash help
/// operators to recognise the sequence.
pub(crate) fn key(name: &str) -> String {
    let letters = name.chars().filter(char::is_ascii_alphanumeric).take(24);
    let letters = letters.collect::<String>().to_ascii_lowercase();
    let hash: String =
        Sha256::digest(name)[..12].iter().map(|byte| format!("{byte:02x}")).collect();
    if letters.is_empty() { hash } else { format!("{letters}-{hash}") }
}

#[cfg(test)]
mod tests {
    /// The format of keys must never change, or stored sequences could not be found. The expected
    /// hash is the start of SHA-256 of "abc", a test vector from FIPS 180.
    #[test]
    fn reference_key() {
        assert_eq!(super::key("abc"), "abc-ba7816bf8f01cfea414140de");
    }
}
