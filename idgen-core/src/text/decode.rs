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
        match self.try_decode(text.as_bytes()) {
            Some(word) => Ok(word),
            None => Err(diagnosis::diagnose::<W>(self, text)),
        }
    }

    /// Like [`decode`](Self::decode), for any bytes. It spends no time on finding the reason for a
    /// failure.
    #[doc(hidden)]
    #[must_use]
    #[inline(always)]
    pub fn try_decode<W: Word>(self, text: &[u8]) -> Option<W> {
        match self {
            Self::Decimal => decimal::decode(text),
            Self::Hex => hex::decode(text),
            Self::Base32 => base32::decode(text),
            Self::Base58 => base58::RADIX.decode(text),
            Self::Base62 => base62::RADIX.decode(text),
            Self::Uuid => uuid::decode(text),
        }
    }
}
