//! Answers most values of an input while they are read, and keeps the others for the command.

use std::fmt;

use idgen::text::Form;
use idgen_input::{Error, Reader, Record, Sink};

/// The command sees at least this many records itself, so that it can warn about the input.
const FIRST_RECORDS: usize = 100;

/// Answers the usual values of a command.
pub trait Quick {
    /// Appends the answer for a raw value. Returns `false` and appends nothing if the value needs
    /// cleaning, a warning or an error.
    fn answer(&self, text: &str, form: Option<Form>, out: &mut Vec<u8>) -> bool;
}

/// What has been read and not yet printed.
pub struct Batch<'a> {
    quick: Option<&'a dyn Quick>,
    seen: usize,
    /// The quick answers.
    pub text: Vec<u8>,
    /// The other records, each with the offset in `text` at which its answer belongs.
    pub records: Vec<(usize, Record)>,
}

impl<'a> Batch<'a> {
    /// An empty batch. Without `quick`, it keeps all records.
    #[must_use]
    pub fn new(quick: Option<&'a dyn Quick>) -> Self {
        Self { quick, seen: 0, text: Vec::new(), records: Vec::new() }
    }

    /// Adds the values that have arrived. Returns `false` once the input has ended.
    ///
    /// # Errors
    /// As for [`Reader::read`].
    #[inline(never)]
    pub fn read(&mut self, reader: &mut Reader<'_>) -> Result<bool, Error> {
        reader.read(self)
    }
}

impl Sink for Batch<'_> {
    fn record(&mut self, record: Record) {
        // A raw value does not tell the scheme that its record names.
        if record.value.as_ref().is_ok_and(|value| value.scheme.is_some()) {
            self.quick = None;
        }
        self.seen += 1;
        self.records.push((self.text.len(), record));
    }

    fn take_plain(&mut self, _: u64, text: &str, form: Option<Form>) -> bool {
        self.seen >= FIRST_RECORDS
            && self.quick.is_some_and(|it| it.answer(text, form, &mut self.text))
    }
}

impl fmt::Debug for Batch<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Batch").field("seen", &self.seen).finish_non_exhaustive()
    }
}
