//! Reads commands and writes replies in the Redis protocol (RESP).
//!
//! A command is an array of strings, or a line of words as typed into telnet. The reader borrows
//! the words from the input and allocates nothing, so a client cannot use up memory by announcing a
//! huge length.

use std::io::Write as _;

/// The greatest size of a command.
pub(super) const MAX_COMMAND_BYTES: usize = 16 * 1_024;

/// The reader keeps this many words of a command, and drops the rest. The longest valid command,
/// `HELLO 3 AUTH user password SETNAME name`, has seven words. One more word is enough to tell that
/// a command has too many.
const MAX_WORDS: usize = 8;

/// A command's name and its arguments.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Words<'a> {
    words: [&'a [u8]; MAX_WORDS],
    len: usize,
}

/// Why the input does not begin with a command.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ReadError {
    /// More bytes are needed.
    Incomplete,
    /// The input breaks the protocol, so the start of the next command cannot be found.
    Broken(&'static str),
}

const TOO_LONG: ReadError = ReadError::Broken("the command is larger than the limit of 16 KiB");

impl<'a> Words<'a> {
    pub(super) fn as_slice(&self) -> &[&'a [u8]] {
        &self.words[..self.len]
    }

    fn push(&mut self, word: &'a [u8]) {
        if let Some(place) = self.words.get_mut(self.len) {
            *place = word;
            self.len += 1;
        }
    }
}

/// Reads the first command, and returns it with the rest of the input.
pub(super) fn read(input: &[u8]) -> Result<(Words<'_>, &[u8]), ReadError> {
    let read = input.strip_prefix(b"*").map_or_else(|| line(input), array);
    match read {
        Err(ReadError::Incomplete) if input.len() >= MAX_COMMAND_BYTES => Err(TOO_LONG),
        read => read,
    }
}

fn array(input: &[u8]) -> Result<(Words<'_>, &[u8]), ReadError> {
    let (count, mut rest) = length(input)?;
    let mut words = Words::default();
    for _ in 0..count {
        let (len, text) = match rest {
            [b'$', after @ ..] => length(after)?,
            [] => return Err(ReadError::Incomplete),
            _ => return Err(ReadError::Broken("expected '$' before each word of a command")),
        };
        let (word, after) = text.split_at_checked(len).ok_or(ReadError::Incomplete)?;
        words.push(word);
        rest = after_line_end(after)?;
    }
    Ok((words, rest))
}

fn line(input: &[u8]) -> Result<(Words<'_>, &[u8]), ReadError> {
    let end = input.iter().position(|byte| *byte == b'\n').ok_or(ReadError::Incomplete)?;
    let mut words = Words::default();
    for word in input[..end].split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()) {
        // Refuse quotes, because this reader does not strip them as Redis does. `INCR "a"` would
        // silently use a sequence named `"a"`, with the quotes, instead of `a`.
        if word.contains(&b'"') || word.contains(&b'\'') {
            return Err(ReadError::Broken("quotes are not supported in an inline command"));
        }
        words.push(word);
    }
    Ok((words, &input[end + 1..]))
}

/// Reads the number that follows `*` or `$`, with its line end.
fn length(input: &[u8]) -> Result<(usize, &[u8]), ReadError> {
    let mut value = 0;
    for (index, byte) in input.iter().enumerate() {
        match byte {
            b'0'..=b'9' => value = value * 10 + usize::from(byte - b'0'),
            _ if index == 0 => return Err(ReadError::Broken("expected a length")),
            _ => return Ok((value, after_line_end(&input[index..])?)),
        }
        if value > MAX_COMMAND_BYTES {
            return Err(TOO_LONG);
        }
    }
    Err(ReadError::Incomplete)
}

fn after_line_end(input: &[u8]) -> Result<&[u8], ReadError> {
    match input {
        [b'\r', b'\n', rest @ ..] => Ok(rest),
        [] | [b'\r'] => Err(ReadError::Incomplete),
        _ => Err(ReadError::Broken("expected CR LF")),
    }
}

/// Writes a marker and a number: `:` for an integer, `*` for the length of an array, and so on.
pub(super) fn number(out: &mut Vec<u8>, marker: u8, value: impl itoa::Integer) {
    out.push(marker);
    out.extend_from_slice(itoa::Buffer::new().format(value).as_bytes());
    out.extend_from_slice(b"\r\n");
}

pub(super) fn string(out: &mut Vec<u8>, text: &[u8]) {
    number(out, b'$', text.len());
    out.extend_from_slice(text);
    out.extend_from_slice(b"\r\n");
}

/// Writes an error reply. Line breaks in the message are escaped, because the client would read the
/// text after a line break as another reply.
pub(super) fn error(out: &mut Vec<u8>, code: &str, message: &str) {
    let _ = write!(out, "-{code} {}\r\n", idgen::input::escaped(message));
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn prop_a_command_is_read_when_its_last_byte_arrives(
            words in vec(vec(any::<u8>(), 0..20), 0..12),
        ) {
            let mut input = Vec::new();
            number(&mut input, b'*', words.len());
            words.iter().for_each(|word| string(&mut input, word));
            for cut in 0..input.len() {
                prop_assert_eq!(read(&input[..cut]), Err(ReadError::Incomplete));
            }
            input.extend_from_slice(b"next");
            let (found, rest) = read(&input).unwrap();
            prop_assert_eq!(found.as_slice(), &words[..words.len().min(MAX_WORDS)]);
            prop_assert_eq!(rest, b"next");
        }

        #[test]
        fn prop_any_input_is_consumed_or_refused(input in "([*$][-0-9]{0,3}|\r\n|\r|[a ]){0,20}") {
            if let Ok((_, rest)) = read(input.as_bytes()) {
                prop_assert!(rest.len() < input.len());
            }
        }
    }

    #[test]
    fn a_huge_length_is_refused_before_its_bytes_arrive() {
        assert_eq!(read(b"*99999999999999999999999999"), Err(TOO_LONG));
        assert_eq!(read(b"*1\r\n$536870912\r\n"), Err(TOO_LONG));
        assert_eq!(read(&[b'a'; MAX_COMMAND_BYTES]), Err(TOO_LONG));
    }
}
