//! Holds the rows of a table until a batch of a fixed size is complete.
//!
//! A guess for one id depends on the other ids of its batch, so no row can be answered on arrival.
//! Rows with a plain id wait in two shared buffers. If a whole batch then takes the fast path, they
//! never need allocations of their own.

use std::collections::VecDeque;

use idgen::UnixTime;
use idgen::text::Form;
use idgen_input::{Error, Reader, Record, Sink, Skip, Value, is_plain};

use crate::batch::{Batch, Row, RowContent};
use crate::timestamp;

/// The fast path for a batch of ids. It returns the time of each id, or `None` if some id needs a
/// warning or an error.
pub type QuickTimes<'a> = &'a dyn Fn(&[&str]) -> Option<Vec<UnixTime>>;

/// The rows that have been read, but not yet assigned to a batch.
#[derive(Debug, Default)]
pub struct Backlog {
    rows: VecDeque<Waiting>,
    /// The texts of the plain rows, one after the other, and then that of the next row.
    starts: Vec<u8>,
    /// The length of the next row's text, once it has arrived.
    next_start: Option<usize>,
    /// The ids of the plain rows, one after the other.
    ids: String,
    /// The number of bytes at the front of each buffer whose rows have left.
    used_starts: usize,
    used_ids: usize,
}

#[derive(Debug)]
enum Waiting {
    /// A row whose id needs no cleaning, with the lengths of its text and its id in the buffers.
    Plain {
        number: u64,
        start: usize,
        id: usize,
    },
    Other(Box<Row>),
}

impl Backlog {
    /// Returns the number of rows.
    #[must_use]
    pub fn count(&self) -> usize {
        self.rows.len()
    }

    /// Adds the rows that have arrived. Returns `false` once the input has ended.
    ///
    /// # Errors
    /// Returns the errors of [`Reader::read`].
    #[inline(never)]
    pub fn read(&mut self, reader: &mut Reader<'_>) -> Result<bool, Error> {
        self.starts.drain(..self.used_starts);
        self.used_starts = 0;
        self.ids.drain(..self.used_ids);
        self.used_ids = 0;

        reader.read(self)
    }

    /// Moves the first `count` rows to a batch. If `quick` returns the times of all their ids, the rows
    /// with ids become [`Batch::text`].
    #[inline(never)]
    pub fn move_to(&mut self, batch: &mut Batch<'_>, count: usize, quick: QuickTimes<'_>) {
        let times = self.plain_ids(count).and_then(|ids| quick(&ids));
        let mut times = times.unwrap_or_default().into_iter();

        for row in self.rows.drain(..count) {
            let offset = batch.text.len();
            let (number, start, id) = match row {
                Waiting::Plain { number, start, id } => (number, start, id),
                Waiting::Other(row) => {
                    batch.seen += u64::from(row.content.is_ok());
                    batch.rows.push(Row { offset, ..*row });
                    continue;
                }
            };

            let start = &self.starts[self.used_starts..][..start];
            self.used_starts += start.len();
            let id = &self.ids[self.used_ids..][..id];
            self.used_ids += id.len();

            batch.seen += 1;
            if let Some(time) = times.next() {
                batch.text.extend_from_slice(start);
                timestamp::append(time, &mut batch.text);
                batch.text.push(b'\n');
            } else {
                let content = Ok(Value::id(id));
                batch.rows.push(Row { offset, number, start: Some(start.into()), content });
            }
        }
    }

    /// Returns the ids of the first `count` rows, if there are some and all of them are plain.
    fn plain_ids(&self, count: usize) -> Option<Vec<&str>> {
        let mut ids = Vec::with_capacity(count);
        let mut rest = &self.ids[self.used_ids..];
        for row in self.rows.range(..count) {
            match row {
                Waiting::Plain { id: length, .. } => {
                    let (id, after) = rest.split_at(*length);
                    ids.push(id);
                    rest = after;
                }
                Waiting::Other(row) if matches!(row.content, Ok(Ok(_))) => return None,
                Waiting::Other(_) => {}
            }
        }
        (!ids.is_empty()).then_some(ids)
    }

    fn keep(&mut self, number: u64, content: RowContent) {
        let start = self.take_next_start();
        self.rows.push_back(Waiting::Other(Box::new(Row { offset: 0, number, start, content })));
    }

    fn take_next_start(&mut self) -> Option<Vec<u8>> {
        let length = self.next_start.take()?;
        Some(self.starts.split_off(self.starts.len() - length))
    }
}

impl Sink for Backlog {
    fn record(&mut self, record: Record) {
        if let Ok(value) = &record.value
            && value.scheme.is_none()
            && self.take_plain(record.number, &value.text, value.form)
        {
            return;
        }
        self.keep(record.number, Ok(record.value));
    }

    fn take_plain(&mut self, number: u64, text: &str, form: Option<Form>) -> bool {
        if form.is_some() || !is_plain(text) {
            return false;
        }
        let Some(start) = self.next_start.take() else { return false };

        self.ids.push_str(text);
        self.rows.push_back(Waiting::Plain { number, start, id: text.len() });
        true
    }

    fn skipped(&mut self, number: u64, skip: Skip) {
        self.keep(number, Err(skip));
    }

    fn row_start(&mut self, text: &[u8]) {
        self.take_next_start(); // only the last call before a record counts
        self.starts.extend_from_slice(text);
        self.next_start = Some(text.len());
    }
}
