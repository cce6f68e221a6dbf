//! The identity of a fleet: the processes that take their node ids from one store.

use core::fmt;
use core::str::FromStr;

use serde::{Deserialize, Serialize};

/// The identity of a fleet, written as 16 hexadecimal digits. A setup draws it at random, and a copy
/// for staging derives it from its place.
///
/// # Example
/// ```
/// # use idgen_address::FleetId;
/// let id: FleetId = "5f0c9a1b7e3d2c48".parse()?;
/// assert_eq!(id.to_string(), "5f0c9a1b7e3d2c48");
/// # Ok::<(), String>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct FleetId(u64);

impl FleetId {
    /// Creates the id with this value.
    #[doc(hidden)]
    #[must_use]
    pub const fn new(value: u64) -> Self {
        Self(value)
    }

    /// Returns the id's value.
    #[doc(hidden)]
    #[must_use]
    pub const fn get(self) -> u64 {
        self.0
    }

    /// Derives the id of a copy from the label of its place, by the FNV-1a hash. The highest bit is
    /// set, which no id of a setup has.
    #[doc(hidden)]
    #[must_use]
    pub fn of_copy_at(label: &str) -> Self {
        // Stored text: deployed addresses have these ids, so the hash must never change.
        let mut hash: u64 = 0xcbf2_9ce4_8422_2325;
        for byte in label.bytes() {
            hash = (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        }
        Self(hash | (1 << 63))
    }
}

impl fmt::Display for FleetId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for FleetId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let has_right_form = text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        match u64::from_str_radix(text, 16) {
            Ok(number) if has_right_form => Ok(Self(number)),
            _ => {
                Err("a fleet id must have 16 hexadecimal digits; `idgen store setup` prints it"
                    .into())
            }
        }
    }
}

impl From<FleetId> for String {
    fn from(id: FleetId) -> Self {
        id.to_string()
    }
}

impl TryFrom<String> for FleetId {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reference_the_id_of_a_copy_is_fnv_1a_with_the_highest_bit() {
        assert_eq!(FleetId::of_copy_at("foobar").to_string(), "85944171f73967e8");
        assert_eq!(FleetId::of_copy_at("fo").to_string(), "88985907b541d342");
    }
}
