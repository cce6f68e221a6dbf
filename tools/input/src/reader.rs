//! The entry point of the crate: detects an input's structure, and feeds the matching parser.

use std::cell::Cell;
use std::collections::VecDeque;
use std::io::Read;
use std::rc::Rc;
use std::{fmt, mem};

use crate::detect::{Structure, structure};
use crate::error::{Error, Fault, MAX_LINE_BYTES};
use crate::options::Options;
use crate::record::{Record, Sink};
use crate::text::{Counted, PIECE_BYTES, Text, unmarked};

/// Reads the records of an input. Use it as an iterator, or call [`read`](Self::read). See
/// [the crate](crate) for an example.
pub struct Reader<'a> {
    text: Text<'a>,
    /// The number of bytes that the source has returned.
    bytes_read: Rc<Cell<u64>>,
    structure: Structure,
    /// Number of the last complete line.
    number: u64,
    /// Number of buffered bytes that are known to contain no line end.
    searched: usize,
    /// Whether the current line is too long and has been reported, so that its rest is skipped.
    is_skipping: bool,
    is_done: bool,
    /// Records that the iterator has not returned yet.
    waiting: VecDeque<Record>,
}

impl<'a> Reader<'a> {
    /// Creates a reader, and reads the first lines to detect their structure. The
    /// source does not need to be buffered.
    ///
    /// # Errors
    /// If the source fails or is not text, or if it is unclear which column or key has the values.
    pub fn new(source: impl Read + 'a, options: &Options) -> Result<Self, Error> {
        let bytes_read = Rc::new(Cell::new(0));
        let source: Box<dyn Read + 'a> = Box::new(Counted { source, count: bytes_read.clone() });
        let source = match options.is_by_line {
            #[cfg(feature = "compressed")]
            false => crate::compressed::decompressed(source)?,
            _ => source,
        };

        let mut text = Text::new(source, options.encoding)?;
        Ok(Self {
            structure: structure(&mut text, options)?,
            text,
            bytes_read,
            number: 0,
            searched: 0,
            is_skipping: false,
            is_done: false,
            waiting: VecDeque::new(),
        })
    }

    /// Returns what [`Record::number`] counts, for use in messages: `line` or `item`.
    ///
    /// Records are counted as items if the input's first line holds several values, as in the JSON
    /// array `[1, 2, 3]`. Line numbers would not tell those records apart.
    #[must_use]
    pub fn unit(&self) -> &'static str {
        match &self.structure {
            Structure::Document(json) if json.counts_items => "item",
            _ => "line",
        }
    }

    /// Number of bytes that the source has returned.
    #[must_use]
    pub fn bytes_read(&self) -> u64 {
        self.bytes_read.get()
    }

    /// Whether the input begins with a byte-order mark.
    #[must_use]
    pub fn has_mark(&self) -> bool {
        self.text.has_mark
    }

    /// Returns a note if the values of an SQL dump come from several databases. Call this once the
    /// input has ended.
    #[must_use]
    pub fn note(&self) -> Option<String> {
        match &self.structure {
            Structure::Dump(dump) => dump.note(),
            _ => None,
        }
    }

    /// Whether part of another line has already arrived.
    #[must_use]
    pub fn is_inside_line(&self) -> bool {
        !self.text.held.is_empty()
    }

    /// Passes the records that have arrived to the sink. Returns `false` once the input has ended.
    /// Each call waits for the source at most once.
    ///
    /// # Errors
    /// If the source fails. Also if a log or JSON lacks the selected key, if two paths in JSON fit
    /// it, or if not exactly one table of an SQL dump has the selected column.
    pub fn read(&mut self, sink: &mut impl Sink) -> Result<bool, Error> {
        self.waiting.drain(..).for_each(|record| sink.record(record));
        if self.is_done {
            return Ok(false);
        }

        if self.searched == self.text.held.len() {
            self.text.fill().inspect_err(|_| self.is_done = true)?;
        }
        self.is_done = self.text.has_ended;

        let mut held = mem::take(&mut self.text.held);
        if let Structure::Document(json) = &mut self.structure {
            json.feed(&held, sink);
            self.is_done |= json.has_failed;
            held.clear();
        } else if let Structure::Dump(dump) = &mut self.structure {
            dump.feed(&held, sink).inspect_err(|_| self.is_done = true)?;
            held.clear();
        } else {
            if self.is_done && held.last().is_some_and(|&last| last != b'\n') {
                held.push(b'\n');
            }

            // The preview may have buffered a million empty lines, and the caller keeps a row for each.
            let end = held.len().min(self.searched + PIECE_BYTES);
            self.is_done &= end == held.len();
            let used = self.lines(&held[..end], sink);
            held.drain(..used);
            self.searched = end - used;
        }
        self.text.held = held;

        self.check().inspect_err(|_| self.is_done = true)?;
        if self.is_done {
            self.end(sink)?;
        }
        Ok(!self.is_done)
    }

    /// Parses the complete lines in `held`, and passes their records to `sink`. Returns how many
    /// bytes of `held` were consumed.
    fn lines(&mut self, held: &[u8], sink: &mut impl Sink) -> usize {
        let searched = self.searched;
        let mut start = 0;
        let complete = memchr::memrchr(b'\n', &held[searched..]).map_or(0, |at| searched + at);
        // Validating UTF-8 for all lines at once is faster than line by line.
        let has_fast_path = match &self.structure {
            Structure::Lines(lines) => !lines.has_rows,
            Structure::Table(table) => table.is_delimited(),
            Structure::Document(_) | Structure::Dump(_) => false,
        };
        let text = if has_fast_path { str::from_utf8(&held[..complete]).unwrap_or("") } else { "" };

        for end in memchr::memchr_iter(b'\n', &held[searched..]) {
            let end = searched + end;
            self.number += 1;
            if !text.get(start..end).is_some_and(|line| self.plain_line(line, sink)) {
                self.line(self.number, &held[start..end], sink);
                self.is_skipping = false;
            }
            start = end + 1;
        }

        if self.is_skipping || held.len() - start > MAX_LINE_BYTES {
            self.line(self.number + 1, &held[start..], sink);
            self.is_skipping = true;
            return held.len();
        }
        start
    }

    /// Tries the fast path for the current line. Returns whether the sink has received it.
    #[inline]
    fn plain_line(&mut self, line: &str, sink: &mut impl Sink) -> bool {
        match &mut self.structure {
            _ if self.is_skipping => false,
            Structure::Lines(lines) => lines
                .likely_id(line)
                .is_some_and(|(id, form)| sink.take_plain(self.number, id, form)),
            Structure::Table(table) => table.plain_line(self.number, line, sink),
            Structure::Document(_) | Structure::Dump(_) => false,
        }
    }

    fn line(&mut self, number: u64, line: &[u8], sink: &mut dyn Sink) {
        match &mut self.structure {
            _ if self.is_skipping => {}
            structure if line.len() > MAX_LINE_BYTES => {
                if let Structure::Table(table) = structure {
                    table.end(Some(Fault::LongCell), sink);
                }
                sink.record(Record::invalid(number, unmarked(line), Fault::LongLine));
            }
            Structure::Lines(lines) => lines.line(number, unmarked(line), sink),
            Structure::Table(table) => table.line(number, unmarked(line), sink),
            Structure::Document(_) | Structure::Dump(_) => {} // not read by lines
        }
    }

    /// Fails if the text so far has shown that two readings fit.
    fn check(&self) -> Result<(), Error> {
        match &self.structure {
            Structure::Document(json) => json.choice.check(),
            Structure::Lines(lines) => lines.check(),
            Structure::Table(_) | Structure::Dump(_) => Ok(()),
        }
    }

    fn end(&mut self, sink: &mut dyn Sink) -> Result<(), Error> {
        match &mut self.structure {
            Structure::Document(json) => {
                json.check_choice()?;
                json.end(sink);
            }
            Structure::Dump(dump) => dump.end(sink)?,
            Structure::Table(table) => table.end(None, sink),
            Structure::Lines(lines) => lines.end()?,
        }
        Ok(())
    }
}

impl Iterator for Reader<'_> {
    type Item = Result<Record, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        while self.waiting.is_empty() && !self.is_done {
            let mut records = mem::take(&mut self.waiting);
            if let Err(error) = self.read(&mut records) {
                return Some(Err(error));
            }
            self.waiting = records;
        }
        self.waiting.pop_front().map(Ok)
    }
}

impl fmt::Debug for Reader<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reader").field("bytes_read", &self.bytes_read()).finish_non_exhaustive()
    }
}
