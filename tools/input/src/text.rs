//! Decodes an input to UTF-8 as it arrives, and turns all line ends into `\n`.

use std::io::{self, Read};

use memchr::memchr;

use crate::encoding::{Encoding, MARK, check_is_text, lenient};
use crate::error::{Error, MAX_LINE_BYTES};
use crate::escape::excerpt;

/// Number of bytes that are read at once. It is small enough for the CPU cache.
const PIECE_BYTES: usize = 1 << 17;

const ESCAPE: u8 = 0x1B;

/// Reads a small file, such as a configuration, in any [`Encoding`] and with any line endings. If
/// the file should be UTF-8 but is not valid, it is read as Latin-1.
///
/// # Errors
/// If the source fails or is not text, or if the text is longer than `max_bytes` after it is
/// converted to UTF-8.
///
/// # Example
/// ```
/// assert_eq!(idgen_input::read_text(&b"\xff\xfea\0\r\0\n\0"[..], 100)?, "a\n");
/// # Ok::<(), idgen_input::Error>(())
/// ```
pub fn read_text(source: impl Read, max_bytes: usize) -> Result<String, Error> {
    let mut text = Text::new(Box::new(source), None)?;
    while !text.has_ended && text.held.len() <= max_bytes {
        text.fill()?;
    }
    check_is_text(&text.held)?;
    let whole = lenient(unmarked(&text.held));
    if text.held.len() > max_bytes {
        return Err(Error::TooLong { max_bytes, start: excerpt(&whole) });
    }
    Ok(whole.into_owned())
}

/// The line without byte-order marks at its start. In concatenated files, any line may begin with
/// such a mark.
pub(crate) fn unmarked(mut line: &[u8]) -> &[u8] {
    while let Some(rest) = line.strip_prefix(MARK) {
        line = rest;
    }
    line
}

/// Decoded input.
pub(crate) struct Text<'a> {
    source: Box<dyn Read + 'a>,
    encoding: Encoding,
    /// The first `raw_len` bytes are read and not yet decoded.
    raw: Vec<u8>,
    raw_len: usize,
    /// Decoded bytes from a carriage return on, until the next bytes tell whether it ends a line.
    undecided: Vec<u8>,
    /// If colour codes are dropped: the start of one whose end has not arrived.
    open_code: Option<Vec<u8>>,
    /// Text that is decoded but not yet consumed. Input that was invalid in its encoding appears
    /// here as invalid UTF-8.
    pub(crate) held: Vec<u8>,
    pub(crate) has_ended: bool,
    pub(crate) bytes_read: u64,
}

impl<'a> Text<'a> {
    pub(crate) fn new(source: Box<dyn Read + 'a>, declared: Option<Encoding>) -> io::Result<Self> {
        let mut text = Self {
            source,
            encoding: Encoding::Utf8,
            raw: vec![0; PIECE_BYTES],
            raw_len: 0,
            undecided: Vec::new(),
            open_code: None,
            held: Vec::new(),
            has_ended: false,
            bytes_read: 0,
        };

        // Read four bytes, which are needed to detect the encoding. Stop earlier if the bytes are
        // already a complete line of ASCII, such as `7\n`: a pipe may send nothing more for a long
        // time.
        let is_line = |start: &[u8]| matches!(start, [1..128, b'\n'] | [1..128, 1..128, b'\n']);
        while text.raw_len < 4 && !text.has_ended && !is_line(&text.raw[..text.raw_len]) {
            text.read()?;
        }

        text.encoding = Encoding::detect(&text.raw[..text.raw_len], declared);
        text.decode();
        Ok(text)
    }

    /// Reads from the source once, and appends the decoded text to the buffer.
    pub(crate) fn fill(&mut self) -> io::Result<()> {
        if !self.has_ended {
            self.read()?;
            self.decode();
        }
        Ok(())
    }

    /// Returns the line that starts at this offset of the buffer. A line longer than
    /// `MAX_LINE_BYTES` is cut to `MAX_LINE_BYTES + 1`, so that the caller can still see that it is
    /// too long.
    pub(crate) fn line_at(&mut self, start: usize) -> io::Result<Option<&[u8]>> {
        let mut searched = 0;
        let len = loop {
            let rest = self.held.get(start..).unwrap_or_default();
            match memchr(b'\n', &rest[searched..]) {
                Some(at) => break searched + at,
                None if self.has_ended && rest.is_empty() => return Ok(None),
                None if self.has_ended || rest.len() > MAX_LINE_BYTES => break rest.len(),
                None => searched = rest.len(),
            }
            self.fill()?;
        };
        Ok(Some(&self.held[start..start + len.min(MAX_LINE_BYTES + 1)]))
    }

    fn read(&mut self) -> io::Result<()> {
        let got = loop {
            match self.source.read(&mut self.raw[self.raw_len..]) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                done => break done?,
            }
        };
        self.raw_len += got;
        self.bytes_read += got as u64;
        self.has_ended = got == 0;
        Ok(())
    }

    fn decode(&mut self) {
        let start = self.held.len();
        self.held.append(&mut self.undecided);
        let used = self.encoding.decode(&self.raw[..self.raw_len], self.has_ended, &mut self.held);
        self.raw.copy_within(used..self.raw_len, 0);
        self.raw_len -= used;
        self.unify_line_ends(start);
        self.drop_colours(start);
    }

    /// Drops a terminal's colour codes from all text.
    pub(crate) fn without_colours(&mut self) {
        self.open_code = Some(Vec::new());
        self.drop_colours(0);
    }

    fn drop_colours(&mut self, start: usize) {
        let Some(code) = &mut self.open_code else { return };
        if code.is_empty() && memchr(ESCAPE, &self.held[start..]).is_none() {
            return;
        }

        for byte in self.held.split_off(start) {
            // Match `ESC [`, numeric parameters, and a final `m` or `K`. `code` holds the part that
            // has matched so far. If the match fails, that part goes back into the text.
            match (code.len(), byte) {
                (2.., b'm' | b'K') => code.clear(),
                (1, b'[') | (2..64, b'0'..=b'9' | b';' | b':') => code.push(byte),
                _ => {
                    self.held.append(code);
                    if byte == ESCAPE { code.push(byte) } else { self.held.push(byte) }
                }
            }
        }
        if self.has_ended {
            self.held.append(code);
        }
    }

    /// Replaces `\r\n` and `\r` with `\n`, from this offset on.
    fn unify_line_ends(&mut self, start: usize) {
        let mut from = start;
        let mut to = start;
        while let Some(length) = memchr(b'\r', &self.held[from..]) {
            self.held.copy_within(from..from + length, to);
            from += length + 1;
            to += length;

            self.held[to] = match self.held[from..] {
                [b'\n', ..] => continue,
                [] | [b'\\'] if !self.has_ended => {
                    self.undecided = [b"\r", &self.held[from..]].concat();
                    return self.held.truncate(to);
                }
                // Within a cell, MySQL's client escapes only the second half of a line break.
                [b'\\', b'n', ..] => b'\r',
                _ => b'\n',
            };
            to += 1;
        }
        self.held.drain(to..from);
    }
}
