//! Prefixed ids, such as `order_1asd13xh1f800`. A prefixed UUID is a TypeID.

use idgen::Word;
use idgen::typed::{self, Prefix, TypedText};

use crate::{Error, Scheme};

impl Scheme {
    /// Formats an id as `idgen generate --prefix` does: the prefix, an underscore, and 13 or 26
    /// digits of base 32. The result is ASCII, and has at most 90 bytes.
    ///
    /// # Errors
    /// If the number is not an id of the scheme, or the TypeID specification forbids the prefix.
    #[inline]
    pub fn format_prefixed(&self, prefix: &str, id: u128) -> Result<TypedText, Error> {
        let prefix = Prefix::try_new(prefix).map_err(Error::invalid)?;
        Ok(self.scheme_of(id)?.typed(prefix, id))
    }

    /// Parses the result of [`format_prefixed`](Self::format_prefixed). Without an `expected`
    /// prefix, it accepts any.
    ///
    /// # Errors
    /// If the string is not a prefixed id of the scheme, or does not have the expected prefix.
    #[inline]
    pub fn parse_prefixed(&self, text: &str, expected: Option<&str>) -> Result<u128, Error> {
        let id = match self.bits() {
            64 => decode::<u64>(text, expected)?.1.into(),
            _ => decode::<u128>(text, expected)?.1,
        };
        self.checked(id)
    }
}

/// Returns the TypeID of a UUID, such as `order_01h455vb4pex5vsknk084sn02q`.
///
/// # Errors
/// If the specification does not allow the prefix.
#[inline]
pub fn typeid(prefix: &str, uuid: u128) -> Result<TypedText, Error> {
    Ok(typed::encode(Prefix::try_new(prefix).map_err(Error::invalid)?, uuid))
}

/// Returns the prefix and the UUID of a TypeID.
///
/// # Errors
/// If the string is not a TypeID, or does not have the expected prefix.
#[inline]
pub fn parse_typeid<'a>(text: &'a str, expected: Option<&str>) -> Result<(&'a str, u128), Error> {
    decode(text, expected)
}

fn decode<'a, W: Word>(text: &'a str, expected: Option<&str>) -> Result<(&'a str, W), Error> {
    let (prefix, id) = typed::decode(text).map_err(Error::invalid)?;
    match expected {
        Some(other) if other != prefix.as_str() => {
            Err(Error::invalid(format_args!("{text} does not have the prefix {other:?}")))
        }
        _ => Ok((prefix.as_str(), id)),
    }
}
