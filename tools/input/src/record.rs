//! What a reader returns.

use std::collections::VecDeque;

use idgen_core::text::Form;
use idgen_support::escape::{EXCERPT_CHARS, excerpt, is_hidden};

use crate::doubt::Doubt;
use crate::error::{Fault, MAX_ID_BYTES, MAX_LINE_BYTES};
use crate::number::is_scientific;
use crate::options::Content;
use crate::skip::Skip;
use crate::text::colourless;
use crate::words::is_null;
use crate::wrapper::{Bare, bare, is_plain, unwrapped, verbatim};

/// A line, a cell or a JSON value.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Record {
    /// The record's line or item number, starting at 1. [`Reader::unit`](crate::Reader::unit) says
    /// which of the two is counted.
    pub number: u64,
    /// The id or name in it.
    pub value: Result<Value, Invalid>,
}

/// An id or a name.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Value {
    /// The text. For an id, [`bare`] has removed quotes and other wrappers, and the text has no
    /// control characters.
    pub text: String,
    /// The id's text form, if known from a prefix such as `0x`, or from a JSON key `form` that
    /// precedes `id`.
    pub form: Option<Form>,
    /// The value of the JSON key `scheme`, if it precedes `id`, as in the output of
    /// `idgen generate`. For a link, the name of the format that its site uses.
    pub scheme: Option<String>,
    /// Whether `scheme` comes from a link.
    pub is_from_link: bool,
}

/// A record without a usable value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{found}': {fault}")]
#[non_exhaustive]
pub struct Invalid {
    /// An [`excerpt`] of the record.
    pub found: String,
    /// What is wrong with it.
    pub fault: Fault,
}

/// Receives records from [`Reader::read`](crate::Reader::read), in their order.
pub trait Sink {
    /// Receives a record.
    fn record(&mut self, record: Record);

    /// A fast path for large inputs. The reader may call this with the raw text of a value, before
    /// it cleans the text and copies it into a `Record`.
    ///
    /// Return `true` to accept the text, which is then not passed to `record`. Do so only if the
    /// text is exactly one id. A name must have no zero byte and no U+FFFD. If `form` is given, the id must also be in that form.
    fn take_plain(&mut self, _number: u64, _text: &str, _form: Option<Form>) -> bool {
        false
    }

    /// Receives bytes that represent the whole row of the next value: equal rows give equal bytes.
    /// The reader calls this only for tables and SQL dumps with at least three columns.
    fn row(&mut self, _row: &[u8]) {}

    /// Receives the number of a line that gives no record. JSON documents and SQL dumps are not read
    /// by lines, and have no such calls.
    fn skipped(&mut self, _number: u64, _skip: Skip) {}

    /// Receives the text of the next record or skipped line, if
    /// [`Options::with_rows`](crate::Options::with_rows) is set. Each of them has at most one call.
    ///
    /// The text of a row or a header ends with a separator, so that a new cell can follow. CSV and
    /// TSV keep their text. Other tables become CSV, and their borders have no call.
    fn row_start(&mut self, _text: &[u8]) {}
}

/// Rows are compared only if they have this many columns. With fewer, the rows of two different
/// entities are often equal.
pub(crate) const MIN_ROW_COLUMNS: usize = 3;

impl Sink for VecDeque<Record> {
    fn record(&mut self, record: Record) {
        self.push_back(record);
    }
}

impl Value {
    /// Reads a single id, such as an argument of a command.
    ///
    /// # Errors
    /// If the id is empty, too long or in scientific notation, or has control characters.
    pub fn id(text: &str) -> Result<Self, Invalid> {
        match Self::of_plain(text, Content::Ids) {
            Some(value) => Ok(value),
            None => Self::of_bare(bare(text)).map_err(|fault| Invalid::new(text.as_bytes(), fault)),
        }
    }

    /// Returns the value without cleaning it, if the text is an id that needs no cleaning.
    pub(crate) fn of_plain(text: &str, content: Content) -> Option<Self> {
        if content != Content::Ids || !is_plain(text) {
            return None;
        }
        Some(Self { text: text.into(), form: None, scheme: None, is_from_link: false })
    }

    pub(crate) fn of_bare(Bare { text, form, site, .. }: Bare<'_>) -> Result<Self, Fault> {
        Err(match text {
            _ if is_null(text) => Fault::Empty,
            _ if text.len() > MAX_ID_BYTES => Fault::LongId,
            _ if text.contains('\0') => Fault::ZeroBytes,
            _ if text.contains(char::REPLACEMENT_CHARACTER) => Fault::Encoding,
            _ if text.contains(is_hidden) => Fault::Control,
            _ if is_scientific(text) => Fault::Rounded,
            _ => {
                let scheme = site.map(Into::into);
                let is_from_link = site.is_some();
                return Ok(Self { text: text.into(), form, scheme, is_from_link });
            }
        })
    }

    pub(crate) fn read(bytes: &[u8], content: Content) -> Result<Self, Invalid> {
        let id = |text: &str| match content {
            Content::Texts => {
                Self::of_bare(verbatim(text)).map_err(|fault| Invalid::new(bytes, fault))
            }
            Content::Times => {
                Self::of_bare(unwrapped(text)).map_err(|fault| Invalid::new(bytes, fault))
            }
            _ => Self::id(text),
        };

        let fault = match (str::from_utf8(bytes), content) {
            _ if bytes.len() > MAX_LINE_BYTES => Fault::LongLine,
            _ if bytes.contains(&0) => Fault::ZeroBytes,
            (Ok(text), Content::Ids | Content::Texts | Content::Times) => {
                // A table that is written back has kept its colour codes.
                return id(text).or_else(|invalid| match invalid.fault {
                    Fault::Control => id(&colourless(text)),
                    _ => Err(invalid),
                });
            }
            (Ok(""), Content::Names) => Fault::Empty,
            (Ok(text), Content::Names) if !text.contains(char::REPLACEMENT_CHARACTER) => {
                return Ok(Self {
                    text: text.into(),
                    form: None,
                    scheme: None,
                    is_from_link: false,
                });
            }
            _ => Fault::Encoding,
        };
        Err(Invalid::new(bytes, fault))
    }
}

impl Invalid {
    pub(crate) fn new(bytes: &[u8], fault: Fault) -> Self {
        let bytes = bytes.trim_ascii();
        let start = &bytes[..bytes.len().min(4 * (EXCERPT_CHARS + 1))];
        Self { found: excerpt(&String::from_utf8_lossy(start)), fault }
    }
}

impl Record {
    pub(crate) fn invalid(number: u64, bytes: &[u8], fault: Fault) -> Self {
        Self { number, value: Err(Invalid::new(bytes, fault)) }
    }
}

/// Returns the fault of a doubtful name. If the name cannot be decoded, that says more than the doubt.
pub(crate) fn fault_of_name(name: &[u8], doubt: Doubt) -> Fault {
    Value::read(name, Content::Names)
        .map_or_else(|invalid| invalid.fault, |_| Fault::Doubtful(doubt))
}

/// Passes the value in these bytes to the sink.
pub(crate) fn deliver(number: u64, bytes: &[u8], content: Content, sink: &mut dyn Sink) {
    if !str::from_utf8(bytes).is_ok_and(|text| sink.take_plain(number, text, None)) {
        sink.record(Record { number, value: Value::read(bytes, content) });
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2_000))]

        #[test]
        fn prop_cleaning_would_not_change_a_plain_value(
            text in "(0x|-|'| )?([0-9]{1,21}|[0-9a-fE_-]{1,36}|NULL|null)(n|L|E[+]?18|,| )?",
        ) {
            if let Some(value) = Value::of_plain(&text, Content::Ids) {
                prop_assert_eq!(Value::of_bare(bare(&text)), Ok(value));
            }
        }
    }
}
