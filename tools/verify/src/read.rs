//! Reads the ids of a file in order. They are stored as text or as fixed-width binary integers.

use std::hash::{DefaultHasher, Hasher};
use std::io::{self, Read};
use std::sync::Arc;

use idgen_core::layout::Undressing;
use idgen_core::text::Form;
use idgen_core::{Scheme, Word};
use idgen_input::{
    Error, Invalid, Options, Reader, Record, Sink, Skip, Skipped, Value, is_plain, prefixed,
};

use crate::format::{Endian, Format};
use crate::lines::{plain_word, typed_parts, word};
use crate::notation::Notation;
use crate::sample::Sampler;

/// Number of bytes to read from a binary file at once. A chunk is small enough to stay in the
/// CPU cache while it is processed.
const CHUNK: usize = 1 << 16;

/// Number of bytes between two reports of progress.
const REPORT_BYTES: u64 = 1 << 20;

/// A record that is not an id.
#[derive(Clone, Debug)]
pub(crate) enum Refused {
    /// The bytes of a record in a binary file.
    Word(Vec<u8>),
    /// A string that is not an id of the scheme, and the reason.
    Value(Value, String),
    /// A record without a usable value.
    Invalid(Invalid),
    /// A number that lies in the range of neither an old layout nor its successor.
    Outside(u64),
}

/// Receives the records of a file.
pub(crate) trait Visitor<W> {
    /// The reason to stop reading.
    type Stop;

    /// Receives the ids of successive records. `first` is the first record's number, from 1 on.
    fn ids(&mut self, first: u64, ids: &[W]) -> Result<(), Self::Stop>;

    /// Receives a record that is not an id.
    fn bad(&mut self, number: u64, refused: Refused);

    /// Receives the number of bytes read so far.
    fn read(&mut self, bytes: u64) -> Result<(), Self::Stop>;

    /// Turns a read error into the reason to stop.
    fn failed(&mut self, error: Error) -> Self::Stop;

    /// The ids for which the visitor wants a [`Quote`] of each record, in ascending order.
    fn quoted(&self) -> Vec<W> {
        Vec::new()
    }

    /// Receives a record of one of those ids. Only text files have quotes.
    fn quote(&mut self, _quote: Quote<W>) {}
}

/// How a record writes its id.
#[derive(Debug)]
pub(crate) struct Quote<W> {
    pub(crate) id: W,
    pub(crate) text: String,
    /// A hash of the record's whole row, if the file is a table.
    pub(crate) row: Option<u64>,
}

/// What the reader reports about a whole file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Summary {
    /// The unit of the file's record numbers, such as lines.
    pub(crate) unit: &'static str,
    pub(crate) skipped: Skipped,
    pub(crate) note: Option<String>,
}

/// The scheme and the reader settings with which all files are parsed.
#[derive(Clone, Debug)]
pub(crate) struct Expected<W> {
    pub(crate) scheme: Scheme,
    pub(crate) undressing: Undressing<W>,
    pub(crate) input: Options,
    pub(crate) notation: Option<Arc<dyn Notation>>,
    /// The ids of this scheme and notation are skipped, because an earlier pass has checked them.
    pub(crate) except: Option<(Scheme, Option<Arc<dyn Notation>>)>,
}

/// Records of a file that are passed on together.
#[derive(Debug, Default)]
struct Batch<W> {
    ids: Vec<W>,
    /// One entry for each unbroken series of valid records: where it starts in `ids`, and the
    /// number of its first record.
    runs: Vec<(usize, u64)>,
    /// Number of the record that would continue the last series; 0 if there is no series.
    next: u64,
    refused: Vec<(u64, Refused)>,
}

impl<W: Word> Batch<W> {
    #[inline]
    fn push(&mut self, number: u64, id: W) {
        if number != self.next {
            self.runs.push((self.ids.len(), number));
        }
        self.ids.push(id);
        self.next = number + 1;
    }

    /// Passes the collected records to the visitor, and empties the batch.
    fn hand_over<S>(&mut self, visitor: &mut dyn Visitor<W, Stop = S>) -> Result<(), S> {
        for (i, &(start, first)) in self.runs.iter().enumerate() {
            let end = self.runs.get(i + 1).map_or(self.ids.len(), |&(next, _)| next);
            visitor.ids(first, &self.ids[start..end])?;
        }
        self.refused.drain(..).for_each(|(number, refused)| visitor.bad(number, refused));

        self.ids.clear();
        self.runs.clear();
        self.next = 0;
        Ok(())
    }
}

/// Parses the records of a text file, and collects them in a batch.
struct Texts<'a, W> {
    expected: &'a Expected<W>,
    form: Form,
    /// The prefix of the last id, such as `order_` in `order_01h4…`. Empty if that id had none.
    prefix: String,
    skipped: Skipped,
    /// A sample of the ids as they are written.
    written: Option<&'a mut Sampler<String>>,
    batch: Batch<W>,
    /// See [`Visitor::quoted`].
    quoted: Vec<W>,
    quotes: Vec<Quote<W>>,
    /// The row of the next value, if there are ids to quote.
    row: Vec<u8>,
}

impl<W: Word> Texts<'_, W> {
    #[inline]
    fn push(&mut self, number: u64, id: W, text: &str) {
        self.batch.push(number, id);
        if !self.quoted.is_empty() && self.quoted.binary_search(&id).is_ok() {
            let mut hash = DefaultHasher::new();
            hash.write(&self.row);
            let row = (!self.row.is_empty()).then(|| hash.finish());
            self.quotes.push(Quote { id, text: text.into(), row });
        }
    }

    fn sample(&mut self, text: &str) {
        if let Some(written) = &mut self.written {
            written.see(1, |_| text.into());
        }
    }

    /// [`Sink::take_plain`] for ids with a notation.
    #[inline(never)]
    fn take_written(&mut self, number: u64, text: &str, form: Option<Form>) -> bool {
        if self.expected.except.is_some() {
            return self.is_skipped(text, form);
        }
        let notation = self.expected.notation.as_ref().filter(|_| is_plain(text));
        let word = notation.and_then(|notation| W::from_u128(notation.word(text)?));
        let is_taken = self.take(number, word, text);
        if is_taken {
            self.sample(text);
        }
        is_taken
    }

    /// [`Sink::take_plain`] for ids such as `req-018f…`.
    #[inline(never)]
    fn take_prefixed(&mut self, number: u64, text: &str) -> bool {
        self.take(number, prefixed(text).and_then(|(_, id, form)| form.decode(id).ok()), text)
    }

    /// Adds `word` to the batch if it is a valid id of the scheme. Returns whether it was added.
    #[inline]
    fn take(&mut self, number: u64, word: Option<W>, text: &str) -> bool {
        let id = word.filter(|&word| self.expected.undressing.is_id(word));
        id.map(|id| self.push(number, id, text)).is_some()
    }

    /// Returns whether the string is a plain id that an earlier pass has already checked.
    fn is_skipped(&self, text: &str, form: Option<Form>) -> bool {
        let Some((scheme, None)) = &self.expected.except else { return false };
        is_plain(text) && scheme.parse_as(text, form.unwrap_or(self.form)).is_ok()
    }

    fn word(
        &self,
        value: &Value,
        scheme: &Scheme,
        notation: Option<&dyn Notation>,
    ) -> Result<u128, String> {
        let Some(notation) = notation else { return word(value, scheme, self.form) };
        let word = notation.word(&value.text).filter(|&word| scheme.layout.check(word).is_ok());
        word.ok_or_else(|| format!("not a valid {} id", notation.name()))
    }
}

impl<W: Word> Sink for Texts<'_, W> {
    #[inline]
    fn take_plain(&mut self, number: u64, text: &str, form: Option<Form>) -> bool {
        if self.expected.notation.is_some() {
            return self.take_written(number, text, form);
        }
        let prefix = if form.is_none() { &*self.prefix } else { "" };
        match plain_word(text, form.unwrap_or(self.form), prefix) {
            None => self.take_prefixed(number, text),
            word => self.take(number, word, text),
        }
    }

    fn row(&mut self, row: &[u8]) {
        if !self.quoted.is_empty() {
            row.clone_into(&mut self.row);
        }
    }

    fn skipped(&mut self, _: u64, skip: Skip) {
        self.skipped.add(skip, 1);
    }

    fn record(&mut self, Record { number, value, .. }: Record) {
        let value = match value {
            Ok(value) => value,
            Err(invalid) => return self.batch.refused.push((number, Refused::Invalid(invalid))),
        };

        let Expected { scheme, notation, except, .. } = self.expected;
        let is_already_checked = except
            .as_ref()
            .is_some_and(|(known, written)| self.word(&value, known, written.as_deref()).is_ok());
        if is_already_checked {
            return;
        }

        match self.word(&value, scheme, notation.as_deref()) {
            Ok(word) => {
                let typed = typed_parts(&value.text).filter(|_| prefixed(&value.text).is_none());
                typed.unwrap_or_default().0.clone_into(&mut self.prefix);
                self.sample(&value.text);
                // Cannot fail: the id passed the check of its layout.
                self.push(number, W::from_u128(word).unwrap_or_default(), &value.text);
            }
            Err(reason) => self.batch.refused.push((number, Refused::Value(value, reason))),
        }
    }
}

/// Passes all records of a file to the visitor. `written` gets a sample of the texts of the ids.
pub(crate) fn each<W: Word, S>(
    reader: &mut dyn Read,
    format: Format,
    expected: &Expected<W>,
    written: Option<&mut Sampler<String>>,
    visitor: &mut dyn Visitor<W, Stop = S>,
) -> Result<Summary, S> {
    let undressing = expected.undressing;
    let is_id = |word: u128| W::from_u128(word).filter(|word| undressing.is_id(*word));

    match format {
        Format::Text(form) => return each_text(reader, form, expected, written, visitor),
        Format::U64(Endian::Little) => {
            each_word(reader, |bytes| is_id(u64::from_le_bytes(bytes).into()), visitor)
        }
        Format::U64(Endian::Big) => {
            each_word(reader, |bytes| is_id(u64::from_be_bytes(bytes).into()), visitor)
        }
        Format::U128(Endian::Little) => {
            each_word(reader, |bytes| is_id(u128::from_le_bytes(bytes)), visitor)
        }
        Format::U128(Endian::Big) => {
            each_word(reader, |bytes| is_id(u128::from_be_bytes(bytes)), visitor)
        }
    }?;
    Ok(Summary { unit: format.record(), ..Summary::default() })
}

/// Reads a binary file of `N`-byte integers. `read` returns `None` for an invalid id.
fn each_word<W: Word, S, const N: usize>(
    reader: &mut dyn Read,
    read: impl Fn([u8; N]) -> Option<W>,
    visitor: &mut dyn Visitor<W, Stop = S>,
) -> Result<(), S> {
    let mut buffer = vec![0; CHUNK];
    let mut ids = vec![W::default(); CHUNK / N];
    let mut number = 0;
    let mut total = 0_u64;

    loop {
        let got = fill(reader, &mut buffer).map_err(|error| visitor.failed(error.into()))?;
        total += got as u64;
        if got < CHUNK || total.is_multiple_of(REPORT_BYTES) {
            visitor.read(total)?;
        }

        let (mut words, rest) = buffer[..got].as_chunks::<N>();
        while let Some(first) = words.first() {
            let slots = ids.iter_mut().zip(words);
            let valid = slots.map_while(|(slot, bytes)| read(*bytes).map(|id| *slot = id)).count();
            match valid {
                0 => visitor.bad(number + 1, Refused::Word(first.into())),
                _ => visitor.ids(number + 1, &ids[..valid])?,
            }
            number += valid.max(1) as u64;
            words = &words[valid.max(1)..];
        }

        if !rest.is_empty() {
            // The file ends in the middle of an id: its writer was interrupted.
            visitor.bad(number + 1, Refused::Word(rest.into()));
        }
        if got < CHUNK {
            return Ok(());
        }
    }
}

fn each_text<W: Word, S>(
    source: &mut dyn Read,
    form: Form,
    expected: &Expected<W>,
    written: Option<&mut Sampler<String>>,
    visitor: &mut dyn Visitor<W, Stop = S>,
) -> Result<Summary, S> {
    let mut reader = Reader::new(source, &expected.input).map_err(|error| visitor.failed(error))?;
    let mut texts = Texts {
        expected,
        form,
        prefix: String::new(),
        skipped: Skipped::default(),
        written,
        batch: Batch::default(),
        quoted: visitor.quoted(),
        quotes: Vec::new(),
        row: Vec::new(),
    };

    let mut reported = 0;
    let mut has_more = true;
    while has_more {
        has_more = reader.read(&mut texts).map_err(|error| visitor.failed(error))?;
        if !has_more || reader.bytes_read() - reported >= REPORT_BYTES {
            reported = reader.bytes_read();
            visitor.read(reported)?;
        }

        texts.quotes.drain(..).for_each(|quote| visitor.quote(quote));
        texts.batch.hand_over(visitor)?;
    }

    Ok(Summary { unit: reader.unit(), skipped: texts.skipped, note: reader.note() })
}

/// Reads until the buffer is full or the file ends. Returns 0 at the end of the file.
fn fill(reader: &mut dyn Read, buffer: &mut [u8]) -> io::Result<usize> {
    let mut filled = 0;
    while filled < buffer.len() {
        match reader.read(&mut buffer[filled..]) {
            Ok(0) => break,
            Ok(read) => filled += read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}
