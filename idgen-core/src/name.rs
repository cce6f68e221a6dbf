//! A short name that needs no heap, so that layouts and schemes stay plain constants.

use core::fmt;

use crate::ValueError;

/// Longest name, in bytes.
const MAX_LEN: usize = 23;

/// The name of a field or a scheme: 1 to 23 bytes of `a-z`, `0-9`, `-` and `_`, starting with a
/// letter.
///
/// # Example
/// ```
/// use idgen_core::Name;
///
/// const WORKER: Name = Name::new("worker"); // checked at compile time
/// assert_eq!(WORKER.as_str(), "worker");
/// assert!(Name::try_new("Worker 1").is_err());
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Name {
    bytes: [u8; MAX_LEN],
    len: u8,
}

pub(crate) const INVALID_NAME: ValueError = ValueError::new(
    "a name must start with a letter and have 1 to 23 characters from a-z, 0-9, '-' and '_'",
);

impl Name {
    /// Creates a name. Use this for constants, where an invalid name is a compile error.
    ///
    /// # Panics
    /// Panics if the name is invalid. In a constant, this is a compile error.
    #[must_use]
    pub const fn new(name: &str) -> Self {
        match Self::try_new(name) {
            Ok(name) => name,
            Err(_) => panic!(
                "a name must start with a letter and have 1 to 23 characters from a-z, 0-9, '-' \
                 and '_'"
            ),
        }
    }

    /// Creates a name from a string that is only known at run time.
    ///
    /// # Errors
    /// Returns an error if the name is empty or longer than 23 bytes, does not start with a letter,
    /// or has a character other than a-z, 0-9, `-` and `_`.
    #[expect(clippy::cast_possible_truncation, reason = "the length is at most 23")]
    pub const fn try_new(name: &str) -> Result<Self, ValueError> {
        let source = name.as_bytes();
        if source.is_empty() || source.len() > MAX_LEN || !source[0].is_ascii_lowercase() {
            return Err(INVALID_NAME);
        }

        let mut bytes = [0; MAX_LEN];
        let mut i = 0;
        while i < source.len() {
            match source[i] {
                b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_' => bytes[i] = source[i],
                _ => return Err(INVALID_NAME),
            }
            i += 1;
        }

        Ok(Self { bytes, len: source.len() as u8 })
    }

    /// Returns the name as a string slice.
    #[must_use]
    pub const fn as_str(&self) -> &str {
        let (name, _) = self.bytes.split_at(self.len as usize);
        match core::str::from_utf8(name) {
            Ok(name) => name,
            Err(_) => "", // unreachable: the bytes are ASCII
        }
    }

    pub(crate) const fn equals(&self, other: &Self) -> bool {
        if self.len != other.len {
            return false;
        }
        let mut i = 0;
        while i < self.len as usize {
            if self.bytes[i] != other.bytes[i] {
                return false;
            }
            i += 1;
        }
        true
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl core::str::FromStr for Name {
    type Err = ValueError;

    fn from_str(name: &str) -> Result<Self, ValueError> {
        Self::try_new(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_the_rules() {
        for good in ["a", "tick", "uuid-v7", "rand_a", "abcdefghijklmnopqrstuvw"] {
            assert_eq!(Name::try_new(good).unwrap().as_str(), good);
        }
        for bad in ["", "7up", "-a", "Tick", "a b", "é", "abcdefghijklmnopqrstuvwx"] {
            assert_eq!(Name::try_new(bad), Err(INVALID_NAME), "{bad:?}");
        }
    }

    #[test]
    fn equality_holds_in_constants_too() {
        assert!(Name::new("node").equals(&Name::new("node")));
        assert!(!Name::new("node").equals(&Name::new("nods")));
        assert!(!Name::new("node").equals(&Name::new("nodes")));
    }
}
