//! Serialises an `Either` as a string in every format, because only the text tells its kinds apart.

use std::fmt::Display;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};

use crate::{Either, New, Old, ParseEitherError};

/// Writes the string of `Display`. Fails if the id's own type cannot parse that string, as for a
/// public id without keys.
impl<O, N> Serialize for Either<O, N>
where
    O: Display + FromStr<Err: Display>,
    N: Display + FromStr<Err: Display>,
{
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let text = self.to_string();
        match self {
            Self::Old(_) => drop(text.parse::<O>().map_err(ser::Error::custom)?),
            Self::New(_) => drop(text.parse::<N>().map_err(ser::Error::custom)?),
        }
        serializer.serialize_str(&text)
    }
}

/// Reads a string as `FromStr` does, and so refuses one that both types accept.
impl<'de, O, N> Deserialize<'de> for Either<O, N>
where
    O: FromStr<Err: Display>,
    N: FromStr<Err: Display>,
{
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        match (text.parse(), text.parse()) {
            (Ok(old), Err(_)) => Ok(Self::Old(Old(old))),
            (Err(_), Ok(new)) => Ok(Self::New(New(new))),
            (Ok(_), Ok(_)) => Err(de::Error::custom(ParseEitherError::Ambiguous)),
            (Err(as_old), Err(as_new)) => Err(de::Error::custom(format_args!(
                "{} (as an old id: {as_old}; as a new id: {as_new})",
                ParseEitherError::Invalid
            ))),
        }
    }
}
