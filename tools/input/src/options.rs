//! Configures a reader: whether it reads ids, names or times, where, and in which encoding.

use idgen_core::Scheme;

use crate::encoding::Encoding;
use crate::number::decimal;
use crate::time::{is_time_name, looks_like_time};
use crate::words::{is_id_name, looks_like_id};
use crate::wrapper::{bare, unwrapped};

/// What a [`Reader`](crate::Reader) looks for, and where.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Options {
    pub(crate) content: Content,
    pub(crate) column: Option<String>,
    pub(crate) key: Option<String>,
    pub(crate) encoding: Option<Encoding>,
    pub(crate) is_by_line: bool,
    pub(crate) is_searching: bool,
    pub(crate) has_rows: bool,
    pub(crate) scheme: Option<Scheme>,
    /// Whether a word without a digit is a value too.
    pub(crate) is_any_text: bool,
    pub(crate) has_header: Option<bool>,
    pub(crate) is_valid_csv: bool,
    pub(crate) is_exact: bool,
}

/// Whether the reader extracts ids, which it cleans, or names, which it keeps unchanged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Content {
    #[default]
    Ids,
    /// Ids that lose only the blanks and quotes around them.
    Texts,
    Names,
    /// Times, which lose their wrappers as ids do.
    Times,
}

impl Content {
    /// The value in a cell, without the text around it.
    pub(crate) fn bare(self, cell: &str) -> &str {
        if self == Self::Times { unwrapped(cell).text } else { bare(cell).text }
    }

    /// Whether the text is a long id or a time, and so neither a header nor a title.
    pub(crate) fn is_long(self, text: &str) -> bool {
        looks_like_id(text) || (self == Self::Times && looks_like_time(text))
    }

    /// Whether the text is a usual name in the header of a table with such values.
    pub(crate) fn is_column_name(self, text: &str) -> bool {
        is_id_name(text) || (self == Self::Times && is_time_name(text))
    }

    /// The key or the column to read if the caller selects none.
    pub(crate) fn usual_name(self) -> &'static str {
        if self == Self::Times { "time" } else { "id" }
    }
}

impl Options {
    /// Reads ids, without the blanks, quotes and prefixes around them. This is the default.
    #[must_use]
    pub fn ids() -> Self {
        Self::default()
    }

    /// Reads names, and keeps every character of them. If no column or key is selected, each
    /// non-empty line is a name. A name that raises a [`Doubt`](crate::Doubt) is invalid.
    #[must_use]
    pub fn names() -> Self {
        Self { content: Content::Names, is_any_text: true, ..Self::default() }
    }

    /// Reads times as text, from the same structures as ids. A time may have blanks and commas in
    /// it. The default key or column is `time`.
    ///
    /// # Example
    /// ```
    /// use idgen_input::{Options, Reader};
    ///
    /// let log = "level=info ts=2024-01-02 09:30:00 user=7";
    /// let mut records = Reader::new(log.as_bytes(), &Options::times().key("ts"))?;
    /// assert_eq!(records.next().unwrap()?.value?.text, "2024-01-02 09:30:00");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn times() -> Self {
        Self { content: Content::Times, ..Self::default() }
    }

    /// Selects a table's column by its name or by its number. The first column is 1. If no name
    /// matches exactly, names are compared without regard to letter case, spaces, `-` and `_`.
    #[must_use]
    pub fn column(self, name: impl Into<String>) -> Self {
        Self { column: Some(name.into()), key: None, ..self }
    }

    /// Selects a key of JSON objects, such as `order_id` or `order.id`, or of `key=value` pairs in
    /// a log. For JSON the default is `id`.
    #[must_use]
    pub fn key(self, path: impl Into<String>) -> Self {
        Self { key: Some(path.into()), column: None, ..self }
    }

    /// Sets the encoding of input that has no byte-order mark.
    #[must_use]
    pub fn encoding(self, encoding: Encoding) -> Self {
        Self { encoding: Some(encoding), ..self }
    }

    /// Reads each line on its own, unless a column or a key is selected. The reader then never
    /// waits for further lines to recognise a table, which suits input that a person types.
    #[must_use]
    pub fn line_by_line(self) -> Self {
        Self { is_by_line: true, ..self }
    }

    /// Also accepts a line of text that has exactly one id. Two such lines may be about different
    /// entities, so this does not suit a search for duplicates.
    #[must_use]
    pub fn searching(self) -> Self {
        Self { is_searching: true, ..self }
    }

    /// Takes any text as an id, and removes only blanks, quotes and the comma of a list around it.
    /// Texts such as `0xab` and `ab` then stay different. It has no effect on names and times.
    #[must_use]
    pub fn verbatim(self) -> Self {
        let is_any_text = self.content != Content::Times;
        Self { is_any_text, ..self.verbatim_codes() }
    }

    /// Like [`verbatim`](Self::verbatim), but finds the header as for other ids.
    #[doc(hidden)]
    #[must_use]
    pub fn verbatim_codes(self) -> Self {
        let content = if self.content == Content::Ids { Content::Texts } else { self.content };
        Self { content, ..self }
    }

    /// Names the scheme of the ids, whose parser then tells a value from a header or a title.
    #[must_use]
    pub fn scheme(self, scheme: Scheme) -> Self {
        Self { scheme: Some(scheme), ..self }
    }

    /// Declares whether the first line below any titles is a header. It applies to a column that is
    /// selected by its number.
    #[must_use]
    pub fn header(self, has_header: bool) -> Self {
        Self { has_header: Some(has_header), ..self }
    }

    /// Declares that a table is valid CSV, even where the lines of a quoted cell look like rows.
    #[must_use]
    pub fn valid_csv(self) -> Self {
        Self { is_valid_csv: true, ..self }
    }

    /// Declares that each name is exactly as it is written, even if it raises a
    /// [`Doubt`](crate::Doubt). The bytes of a legacy UUID from MongoDB are then read in their
    /// stored order.
    #[must_use]
    pub fn exact(self) -> Self {
        Self { is_exact: true, ..self }
    }

    /// Also passes each line to [`Sink::row_start`](crate::Sink::row_start), so that the caller can
    /// write the table back with a new column. The reader then refuses JSON, logs and SQL dumps.
    #[must_use]
    pub fn with_rows(self) -> Self {
        Self { has_rows: true, ..self }
    }

    /// Whether a cell is a value, and so neither the name of a column nor a title.
    ///
    /// A number, a link and a long id are values even if they are damaged. Beyond those, the scheme's
    /// parser decides. Without a scheme, any word with a digit is a value.
    pub(crate) fn is_value(&self, cell: &str) -> bool {
        let text = self.content.bare(cell);
        if self.content.is_long(text) || decimal(text) != Ok(None) || cell.contains("://") {
            return true;
        }

        match &self.scheme {
            Some(scheme) => scheme.parse(text).is_ok(),
            None => {
                text.contains(char::is_numeric)
                    && !text.contains([' ', '\t', '\n', ',', ';', '|'])
                    && !looks_like_time(text)
            }
        }
    }

    /// Like [`is_value`](Self::is_value), but accepts any text if the caller does.
    pub(crate) fn may_be_value(&self, cell: &str) -> bool {
        (self.is_any_text && !cell.is_empty()) || self.is_value(cell)
    }

    /// Whether the caller may be looking for duplicates, as `idgen verify` is.
    pub(crate) fn may_seek_duplicates(&self) -> bool {
        matches!(self.content, Content::Ids | Content::Texts) && !self.is_searching
    }

    /// The selected column or key.
    pub(crate) fn selection(&self) -> Option<&str> {
        self.column.as_deref().or(self.key.as_deref())
    }
}
