//! Turns a short buffer into a `str`.

/// The first `len` bytes of a buffer as text. `None` if the buffer is shorter than `len`, or if any
/// byte of the whole buffer is not ASCII.
///
/// The check takes a few instructions, because the size of the buffer is a constant.
/// By comparison, [`str::from_utf8`] takes longer than formatting the id.
///
/// # Example
/// ```
/// assert_eq!(idgen_stream::ascii(b"42\0\0", 2), Some("42"));
/// assert_eq!(idgen_stream::ascii(b"42\0\0", 5), None);
/// ```
#[must_use]
#[inline]
pub fn ascii<const N: usize>(buffer: &[u8; N], len: usize) -> Option<&str> {
    let (words, rest) = buffer.as_chunks();
    let bits = words.iter().fold(0, |bits, word| bits | u64::from_ne_bytes(*word));
    if bits & u64::from_ne_bytes([0x80; 8]) != 0 || !rest.is_ascii() {
        return None;
    }
    let text = buffer.get(..len)?;
    #[expect(unsafe_code, reason = "skips the general check for UTF-8")]
    // SAFETY: all bytes of the buffer are ASCII, and any sequence of ASCII bytes is valid UTF-8.
    Some(unsafe { str::from_utf8_unchecked(text) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_outside_ascii_is_refused_at_every_place() {
        for place in 0..19 {
            let mut buffer = [0x7F; 19];
            assert_eq!(ascii(&buffer, place).map(str::len), Some(place));
            buffer[place] = 0x80;
            assert_eq!(ascii(&buffer, 19), None, "{place}");
        }
    }
}
