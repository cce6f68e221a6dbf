//! A short string on the stack.
//!
//! Architecture invariant: the buffer holds the ASCII text, then zeros, and the length in its last
//! byte. So the derived traits can compare and hash the whole buffer in place of the text.

use core::fmt;
use core::ops::Deref;

/// An encoded id: 1 to 39 ASCII characters in a stack buffer that dereferences to [`str`].
///
/// Buffers are ordered like their strings, byte by byte. [`as_bytes`](Self::as_bytes) costs
/// nothing. [`as_str`](Self::as_str) and the methods that use it check that the bytes are ASCII,
/// which takes a few instructions.
///
/// # Example
/// ```
/// use idgen_core::text::Form;
///
/// let text = Form::Base58.encode(58_u64);
/// assert_eq!(text, "11111111121");
/// assert_eq!(text.as_bytes(), b"11111111121");
/// assert_eq!(text.len(), 11); // a method of str
/// assert_eq!(format!("{text:>13}"), "  11111111121");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TextBuf([u8; Self::CAPACITY + 1]);

impl TextBuf {
    /// The length of the longest text, `u128::MAX` in decimal. With the length byte, the buffer has
    /// 40 bytes, and can be written as five `u64` values.
    const CAPACITY: usize = 39;

    /// Builds a string of `len` characters from `words`. Each `u64` packs eight characters, with the
    /// first one in its lowest byte.
    ///
    /// The buffer is written eight bytes at a time for speed. A CPU stalls if it has to load a
    /// whole word from bytes that it has just stored one by one.
    ///
    /// All bytes after the first `len` must be zero.
    #[inline]
    pub(super) fn from_words<const N: usize>(words: [u64; N], len: u8) -> Self {
        debug_assert!(usize::from(len) <= (8 * N).min(Self::CAPACITY));
        let mut bytes = [0; Self::CAPACITY + 1];
        let (slots, _) = bytes.as_chunks_mut::<8>();
        for (slot, word) in slots.iter_mut().zip(words) {
            *slot = word.to_le_bytes();
        }

        debug_assert!(bytes.iter().skip(usize::from(len)).all(|&byte| byte == 0));
        bytes[Self::CAPACITY] = len;
        Self(bytes)
    }

    /// Copies an ASCII text of at most 39 characters.
    #[inline]
    pub(super) fn from_ascii(text: &[u8]) -> Self {
        debug_assert!(text.is_ascii() && text.len() <= Self::CAPACITY);
        let mut bytes = [0; Self::CAPACITY + 1];
        bytes[..text.len()].copy_from_slice(text);
        [bytes[Self::CAPACITY], ..] = text.len().to_le_bytes();
        Self(bytes)
    }

    /// The first `len` characters of `padded`, which has 32 to 39 bytes. The bytes from `len` on
    /// must be zero.
    #[inline(always)]
    pub(super) fn from_padded<const N: usize>(padded: [u8; N], len: u8) -> Self {
        let mut bytes = [0; Self::CAPACITY + 1];
        let mut last = [0; 8];
        last[..N - 32].copy_from_slice(&padded[32..]);
        let last = u64::from_le_bytes(last) | u64::from(len) << 56;
        bytes[..32].copy_from_slice(&padded[..32]);
        bytes[32..].copy_from_slice(&last.to_le_bytes());
        Self(bytes)
    }

    /// Returns the string as ASCII bytes. This is the fastest way to access the contents.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert_eq!(Form::Decimal.encode(42_u64).as_bytes(), b"42");
    /// ```
    #[inline]
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        // The length never exceeds the buffer. With `get` the compiler sees that this cannot panic.
        let [text @ .., len] = &self.0;
        text.get(..usize::from(*len)).unwrap_or_default()
    }

    /// Returns the string followed by at least one zero, as C expects it. Copying this array is
    /// faster than copying a slice of unknown length.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub const fn to_padded(self) -> [u8; Self::CAPACITY + 1] {
        let mut bytes = self.0;
        bytes[Self::CAPACITY] = 0;
        bytes
    }

    /// Returns the contents as a string slice.
    ///
    /// # Example
    /// ```
    /// use idgen_core::text::Form;
    ///
    /// assert_eq!(Form::Decimal.encode(42_u64).as_str(), "42");
    /// ```
    #[inline]
    #[must_use]
    pub fn as_str(&self) -> &str {
        ascii(&self.0, self.0[Self::CAPACITY].into())
    }
}

impl Deref for TextBuf {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl AsRef<str> for TextBuf {
    #[inline]
    fn as_ref(&self) -> &str {
        self.as_str()
    }
}

impl AsRef<[u8]> for TextBuf {
    #[inline]
    fn as_ref(&self) -> &[u8] {
        self.as_bytes()
    }
}

impl PartialEq<str> for TextBuf {
    #[inline]
    fn eq(&self, other: &str) -> bool {
        self.as_bytes() == other.as_bytes()
    }
}

impl PartialEq<&str> for TextBuf {
    #[inline]
    fn eq(&self, other: &&str) -> bool {
        self == *other
    }
}

impl fmt::Display for TextBuf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl fmt::Debug for TextBuf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("TextBuf").field(&self.as_str()).finish()
    }
}

/// The first `len` bytes of a buffer as text. All bytes of the buffer must be ASCII.
#[inline]
pub(crate) fn ascii<const N: usize>(buffer: &[u8; N], len: usize) -> &str {
    #[cfg(feature = "std")]
    let text = idgen_stream::ascii(buffer, len);
    #[cfg(not(feature = "std"))]
    let text = buffer.get(..len).and_then(|text| str::from_utf8(text).ok());
    text.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fills_five_words() {
        assert_eq!(size_of::<TextBuf>(), 5 * size_of::<u64>());
    }

    #[test]
    fn holds_the_longest_text() {
        let longest = u128::MAX.to_string();
        assert_eq!(longest.len(), TextBuf::CAPACITY);
        assert_eq!(TextBuf::from_ascii(longest.as_bytes()), *longest);
    }

    #[test]
    fn words_pack_the_first_character_lowest() {
        let words = [u64::from_le_bytes(*b"abcdefgh"), u64::from_le_bytes(*b"ij\0\0\0\0\0\0")];
        assert_eq!(TextBuf::from_words(words, 10), TextBuf::from_ascii(b"abcdefghij"));
    }

    #[test]
    fn is_a_str_in_every_way() {
        let text = TextBuf::from_ascii(b"b0a7");
        let (as_str, as_bytes): (&str, &[u8]) = (text.as_ref(), text.as_ref());
        assert_eq!((as_str, as_bytes), ("b0a7", &b"b0a7"[..]));
        assert_eq!((&*text, text.as_str()), ("b0a7", "b0a7"));
        assert!(text == "b0a7" && text == *"b0a7" && text != "b0a");
        assert_eq!(format!("{text}|{text:<6}|{text:*^7}|{text:.2}"), "b0a7|b0a7  |*b0a7**|b0");
        assert_eq!(format!("{text:?}"), r#"TextBuf("b0a7")"#);
    }

    #[test]
    fn is_ordered_as_its_text() {
        let texts = ["0", "00", "01", "1", "10", "9", "a"];
        for one in texts {
            for other in texts {
                let order =
                    TextBuf::from_ascii(one.as_bytes()).cmp(&TextBuf::from_ascii(other.as_bytes()));
                assert_eq!(order, one.cmp(other), "{one} and {other}");
            }
        }
    }
}
