//! Decodes an input to UTF-8 as it arrives, and turns all line ends into `\n`.

use std::cell::Cell;
use std::io::{self, Cursor, Read};
use std::rc::Rc;

use idgen_support::escape::excerpt;
use memchr::memchr;

use crate::encoding::{Encoding, MARK, check_is_text, decoded};
use crate::error::{Error, MAX_LINE_BYTES};

/// Number of bytes that are read at once. It is small enough for the CPU cache.
pub(crate) const PIECE_BYTES: usize = 1 << 17;

const ESCAPE: u8 = 0x1B;

/// Reads a small file, such as a configuration, with any line endings. It is UTF-8, or UTF-16 with a
/// byte-order mark. Invalid bytes become U+FFFD, so an accent in a comment does no harm.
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
    // UTF-16 takes at most twice the bytes of UTF-8, and its mark takes two more.
    let mut bytes = Vec::new();
    source.take(2 * (max_bytes as u64 + 2)).read_to_end(&mut bytes)?;
    let (text, ..) = encoding_rs::UTF_8.decode(&bytes);

    check_is_text(text.as_bytes())?;
    if text.len() > max_bytes {
        return Err(Error::TooLong { max_bytes, start: excerpt(&text) });
    }
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

/// The line without byte-order marks at its start. In concatenated files, any line may begin with
/// such a mark.
pub(crate) fn unmarked(mut line: &[u8]) -> &[u8] {
    while let Some(rest) = line.strip_prefix(MARK) {
        line = rest;
    }
    line
}

/// Returns the text without a terminal's colour codes.
pub(crate) fn colourless(text: &str) -> String {
    let mut code = Vec::new();
    let mut plain = Vec::new();
    append_colourless(text.as_bytes(), &mut code, &mut plain);
    plain.append(&mut code);
    String::from_utf8_lossy(&plain).into_owned()
}

/// Appends the bytes that are not part of a colour code. `code` has the start of a code whose end has
/// not arrived.
fn append_colourless(bytes: &[u8], code: &mut Vec<u8>, plain: &mut Vec<u8>) {
    for &byte in bytes {
        // Match `ESC [`, numeric parameters, and a final `m` or `K`. If the match fails, the part that
        // has matched so far goes back into the text.
        match (code.len(), byte) {
            (2.., b'm' | b'K') => code.clear(),
            (1, b'[') | (2..64, b'0'..=b'9' | b';' | b':') => code.push(byte),
            _ => {
                plain.append(code);
                if byte == ESCAPE { code.push(byte) } else { plain.push(byte) }
            }
        }
    }
}

/// Counts the bytes that a source returns, for progress reports.
pub(crate) struct Counted<R> {
    pub(crate) source: R,
    pub(crate) count: Rc<Cell<u64>>,
}

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let got = self.source.read(buffer)?;
        self.count.set(self.count.get() + got as u64);
        Ok(got)
    }
}

/// Decoded input.
pub(crate) struct Text<'a> {
    source: Box<dyn Read + 'a>,
    /// A buffer for one read.
    piece: Vec<u8>,
    /// Decoded bytes from a carriage return on, until the next bytes tell whether it ends a line.
    undecided: Vec<u8>,
    /// If colour codes are dropped: the start of one whose end has not arrived.
    open_code: Option<Vec<u8>>,
    /// Text that is decoded but not yet consumed. It may have invalid UTF-8, and U+FFFD.
    pub(crate) held: Vec<u8>,
    pub(crate) has_ended: bool,
    /// Whether the input begins with a byte-order mark.
    pub(crate) has_mark: bool,
}

impl<'a> Text<'a> {
    pub(crate) fn new(
        mut source: Box<dyn Read + 'a>,
        declared: Option<Encoding>,
    ) -> io::Result<Self> {
        let mut start = Vec::new();
        let mut has_ended = false;
        while start.len() < MARK.len() && !start.ends_with(b"\n") && !has_ended {
            has_ended = source.by_ref().take(1).read_to_end(&mut start)? == 0;
        }
        let has_mark = encoding_rs::Encoding::for_bom(&start).is_some();

        // The decoder would wait for a third byte, but after `7\n` a pipe may send nothing for long.
        let is_short = start.len() < MARK.len() && declared.is_none() && !has_mark;
        let rest = source.take(if has_ended { 0 } else { u64::MAX });
        let source = Cursor::new(start).chain(rest);
        Ok(Self {
            source: if is_short { Box::new(source) } else { decoded(source, declared) },
            piece: vec![0; PIECE_BYTES],
            undecided: Vec::new(),
            open_code: None,
            held: Vec::new(),
            has_ended: false,
            has_mark,
        })
    }

    /// Reads from the source once, and appends the text to the buffer.
    pub(crate) fn fill(&mut self) -> io::Result<()> {
        if self.has_ended {
            return Ok(());
        }

        let got = loop {
            match self.source.read(&mut self.piece) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                done => break done?,
            }
        };
        self.has_ended = got == 0;

        let start = self.held.len();
        self.held.append(&mut self.undecided);
        self.held.extend_from_slice(&self.piece[..got]);
        self.unify_line_ends(start);
        self.drop_colours(start);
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

        let coloured = self.held.split_off(start);
        append_colourless(&coloured, code, &mut self.held);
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
