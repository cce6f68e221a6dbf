//! Lets a subcommand that maps ids, names or times process large inputs quickly.
//!
//! An *answer* is the output for one input value. The fast path (`Quick`) writes most answers while
//! the input is being read. Values that need cleaning, a warning or an error are kept for the
//! subcommand's slow path, with the offset in the output at which their answers belong.

use std::{fmt, mem};

use idgen::text::Form;
use idgen_input::{Error, Invalid, Reader, Record, Sink, Skip, Value};

/// At least this many records take the slow path, so that the command can warn about the input.
const FIRST_RECORDS: u64 = 100;

/// A subcommand's fast path, which answers ordinary values.
pub trait Quick {
    /// Appends the answer for a raw value. Returns `false` and appends nothing if the value needs
    /// cleaning, a warning or an error.
    fn answer(&self, text: &str, form: Option<Form>, out: &mut Vec<u8>) -> bool;

    /// Returns whether [`answer`](Self::answer) must see every value in row order, including the
    /// first ones and those that needed cleaning. The command then only explains the values that
    /// got no answer.
    fn answers_all(&self) -> bool {
        false
    }
}

/// What a row holds: a value, an invalid record, or the reason why the row has no record.
pub type RowContent = Result<Result<Value, Invalid>, Skip>;

/// A record or a skipped line that the command must print itself.
#[derive(Debug)]
pub struct Row {
    /// The offset in [`Batch::text`] at which it belongs.
    pub offset: usize,
    /// The number of its line or item.
    pub number: u64,
    /// See [`Sink::row_start`].
    pub start: Option<Vec<u8>>,
    /// What it holds.
    pub content: RowContent,
}

impl Row {
    /// Appends the row's text with a further cell, which gets quotes if it needs them.
    #[inline(never)]
    pub fn append_with_cell(&self, cell: &str, text: &mut Vec<u8>) {
        text.extend_from_slice(self.start.as_deref().unwrap_or_default());
        if cell.bytes().any(|byte| matches!(byte, b',' | b';' | b'\t' | b'|' | b'"' | b'\n')) {
            text.extend_from_slice(format!("\"{}\"", cell.replace('"', "\"\"")).as_bytes());
        } else {
            text.extend_from_slice(cell.as_bytes());
        }
        text.push(b'\n');
    }
}

/// The rows that have been read, but not yet printed.
pub struct Batch<'a> {
    quick: Option<&'a dyn Quick>,
    /// With `--add-column`, the text of the next input row, to which its answer is appended.
    start: Vec<u8>,
    /// Whether `start` belongs to the next row. The buffer outlives its row, to save an allocation.
    has_start: bool,
    /// If the answers are JSON objects, the key under which each gets its record's number.
    pub number_key: Option<&'static str>,
    /// The number of records that were read so far.
    pub seen: u64,
    /// The output of the fast path.
    pub text: Vec<u8>,
    /// The other rows.
    pub rows: Vec<Row>,
}

impl<'a> Batch<'a> {
    /// Creates an empty batch. Without `quick`, it keeps all rows.
    #[must_use]
    pub fn new(quick: Option<&'a dyn Quick>) -> Self {
        Self {
            quick,
            start: Vec::new(),
            has_start: false,
            number_key: None,
            seen: 0,
            text: Vec::new(),
            rows: Vec::new(),
        }
    }

    /// Adds a number to the JSON object on the last line of `text`.
    #[inline(never)]
    pub fn add_number(key: &str, number: u64, text: &mut Vec<u8>) {
        text.truncate(text.len().saturating_sub("}\n".len()));
        for part in [",\"", key, "\":", itoa::Buffer::new().format(number), "}\n"] {
            text.extend_from_slice(part.as_bytes());
        }
    }

    fn keep(&mut self, number: u64, content: RowContent) {
        let start = mem::take(&mut self.has_start).then(|| self.start.clone());
        self.rows.push(Row { offset: self.text.len(), number, start, content });
    }

    /// Adds the values that have arrived. Returns `false` once the input has ended.
    ///
    /// # Errors
    /// Returns the errors of [`Reader::read`].
    #[inline(never)]
    pub fn read(&mut self, reader: &mut Reader<'_>) -> Result<bool, Error> {
        reader.read(self)
    }
}

impl Sink for Batch<'_> {
    fn record(&mut self, record: Record) {
        let answers_all = self.quick.is_some_and(Quick::answers_all);
        match &record.value {
            Ok(value) if answers_all && self.take_plain(record.number, &value.text, None) => return,
            // This record names its scheme. The fast path sees only raw values and could not check
            // that, so turn it off.
            Ok(value) if !answers_all && value.scheme.is_some() => self.quick = None,
            _ => {}
        }

        self.seen += 1;
        self.keep(record.number, Ok(record.value));
    }

    fn take_plain(&mut self, number: u64, text: &str, form: Option<Form>) -> bool {
        let quick = self.quick.filter(|quick| self.seen >= FIRST_RECORDS || quick.answers_all());
        let Some(quick) = quick else { return false };

        let length = self.text.len();
        if self.has_start {
            self.text.extend_from_slice(&self.start);
        }
        if !quick.answer(text, form, &mut self.text) {
            self.text.truncate(length);
            return false;
        }

        if let Some(key) = self.number_key {
            Self::add_number(key, number, &mut self.text);
        }
        self.has_start = false;
        self.seen += 1;
        true
    }

    fn skipped(&mut self, number: u64, skip: Skip) {
        self.keep(number, Err(skip));
    }

    fn row_start(&mut self, text: &[u8]) {
        text.clone_into(&mut self.start);
        self.has_start = true;
    }
}

impl fmt::Debug for Batch<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Batch").field("seen", &self.seen).finish_non_exhaustive()
    }
}
