//! Reads a string in any form.

use super::{Form, ParseError, base32, base58, base62, decimal, diagnosis, hex, uuid};
use crate::Word;

impl Form {
    /// Parses an integer from a string in this encoding.
    ///
    /// # Errors
    /// Returns an error if the string has the wrong width, a character outside the alphabet, or a
    /// leading zero (decimal only), or if the number is too large for the integer type. The
    /// [`ParseError`] names the first wrong character.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert_eq!(Form::Hex.decode::<u64>("000000000000002A"), Ok(42));
    ///
    /// let error = Form::Base32.decode::<u64>("1ASDU3XH1F800").unwrap_err();
    /// assert_eq!((error.at(), error.found()), (4, Some('U')));
    /// assert!(error.is_character());
    /// ```
    #[inline(always)]
    pub fn decode<W: Word>(self, text: &str) -> Result<W, ParseError> {
        let bytes = text.as_bytes();
        let word = match self {
            Self::Decimal => decimal::decode(bytes),
            Self::Hex => hex::decode(bytes),
            Self::Base32 => base32::decode(bytes),
            Self::Base58 => base58::RADIX.decode(bytes),
            Self::Base62 => base62::RADIX.decode(bytes),
            Self::Uuid => uuid::decode(bytes),
        };
        match word {
            Some(word) => Ok(word),
            None => Err(diagnosis::diagnose::<W>(self, text)),
        }
    }
}
