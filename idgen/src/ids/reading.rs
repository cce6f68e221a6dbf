//! Parses an `AnyId`. The string does not name its scheme, so the installed handle's scheme is
//! used.

use std::str::FromStr;

use idgen_core::ParseIdError;

use super::any::AnyIds;
use super::any_id::AnyId;

/// Parses the string with the scheme of the [installed](AnyIds::install) handle. If you have not
/// installed one, use [`AnyIds::parse`].
impl FromStr for AnyId {
    type Err = ParseIdError;

    fn from_str(text: &str) -> Result<Self, ParseIdError> {
        AnyIds::installed().ok_or(ParseIdError::NoScheme)?.parse(text)
    }
}

/// Deserialises a string, and parses it like `str::parse`.
#[cfg(feature = "serde")]
impl<'de> serde::Deserialize<'de> for AnyId {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}
