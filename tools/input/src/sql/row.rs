//! Extracts the selected column's value from one row of an SQL dump.
//!
//! A row arrives in pieces: as tokens for `INSERT … VALUES (1, 'a')`, or as tab-separated bytes for
//! PostgreSQL's `COPY`. Only the selected cell is kept. All cells count toward the row's identity, so
//! that the caller can check whether two rows with the same id are equal.

use memchr::memchr2;

use super::identity::RowIdentity;
use super::lexer::{Lexer, Token, unescaped};
use crate::doubt::Doubt;
use crate::error::{Fault, MAX_LINE_BYTES};
use crate::options::{Content, Options};
use crate::record::{MIN_ROW_COLUMNS, Record, Sink, deliver};

/// The position of the selected column in the rows of one statement.
#[derive(Clone, Copy, Debug)]
pub(super) struct ColumnPosition {
    /// The index of the selected column, from 0.
    pub(super) index: usize,
    /// The number of columns. `None` until a column list or the first row has determined it.
    pub(super) count: Option<usize>,
    /// Whether a row may omit the last columns, as PostgreSQL allows.
    pub(super) may_be_short: bool,
}

/// The state of the row that is being read. One `Row` is reused for the whole dump.
#[derive(Debug, Default)]
pub(super) struct Row {
    /// `None` if the statement is about another table.
    pub(super) place: Option<ColumnPosition>,
    /// The line in which the row begins.
    number: u64,
    /// The index of the current cell.
    index: usize,
    /// The selected cell as SQL, or the content of its string if it is only a string.
    cell: Vec<u8>,
    /// Whether `cell` holds the content of a string. This distinguishes `'NULL'` from `NULL`.
    is_string: bool,
    identity: RowIdentity,
    /// For `COPY`: the first two bytes of the line, to recognise the end-of-data marker `\.`.
    start: Vec<u8>,
    /// For `COPY`: whether the previous byte was a backslash that begins an escape sequence.
    is_escaped: bool,
    /// Whether the selected cell has a backslash that may or may not be an escape character.
    has_unclear_backslash: bool,
}

impl Row {
    /// Starts a new row at line `number`.
    pub(super) fn begin(&mut self, number: u64) {
        self.number = number;
        self.index = 0;
        self.is_string = false;
        self.is_escaped = false;
        self.has_unclear_backslash = false;
        self.identity.clear();
        self.cell.clear();
        self.start.clear();
    }

    pub(super) fn next_cell(&mut self) {
        self.index += 1;
        // Add a separator, so that the rows `('ab', 'c')` and `('a', 'bc')` differ.
        self.identity.add(&[0xFF]);
    }

    /// Adds the lexer's last token of `INSERT` to the current cell.
    pub(super) fn token(&mut self, token: Token, lexer: &Lexer) {
        let Some(place) = self.place else { return };
        let text = &*lexer.text;
        self.identity.add(text);
        if place.index != self.index || self.cell.len() > MAX_LINE_BYTES {
            return;
        }

        // Only MySQL has `_binary`.
        self.has_unclear_backslash |= lexer.has_unclear_backslash && self.cell != b"_binary";

        // A further token after a string makes the cell an expression, such as `'…'::uuid`. Restore
        // the quotes, so that the cell reads as SQL again.
        if std::mem::take(&mut self.is_string) {
            self.cell = [b"'", &*self.cell, b"'"].concat();
        }
        match token {
            Token::Word => self.cell.extend_from_slice(text),
            Token::Symbol(symbol) => self.cell.push(symbol),
            // The remaining arms handle quoted tokens. mysqldump writes a BINARY(16) value, usually
            // a UUID, as raw bytes in `_binary '…'`. Convert those to hexadecimal.
            _ if self.cell == b"_binary" && text.len() == 16 => self.cell = hexadecimal(text),
            // A plain string. Drop a character set before it, as in `_utf8mb4'…'`.
            _ if self.cell.is_empty() || self.cell.starts_with(b"_") => {
                text.clone_into(&mut self.cell);
                self.is_string = true;
            }
            // A string inside an expression, such as `UUID_TO_BIN('…')`.
            _ => self.cell.extend([b"'", text, b"'"].concat()),
        }
    }

    /// Adds a piece of a `COPY` data line. The caller handles the newline.
    pub(super) fn copied(&mut self, mut piece: &[u8]) {
        self.start.extend(piece.iter().take(2 - self.start.len()));
        let Some(place) = self.place else { return };

        while let [first, rest @ ..] = piece {
            let is_selected = place.index == self.index && self.cell.len() <= MAX_LINE_BYTES;
            // The first element says whether a backslash precedes this byte. `\N` stands for null.
            match (std::mem::take(&mut self.is_escaped), *first) {
                (false, b'\t') => self.next_cell(),
                (false, b'\\') => self.is_escaped = true,
                (true, b'N') if is_selected => self.cell.extend_from_slice(b"NULL"),
                (true, byte) => self.add_text(&[unescaped(byte)], is_selected),
                (false, _) => {
                    let text;
                    (text, piece) =
                        piece.split_at(memchr2(b'\t', b'\\', piece).unwrap_or(piece.len()));
                    self.add_text(text, is_selected);
                    continue;
                }
            }
            piece = rest;
        }
    }

    fn add_text(&mut self, text: &[u8], is_selected: bool) {
        self.identity.add(text);
        if is_selected {
            self.cell.extend_from_slice(text);
            self.is_string = true;
        }
    }

    /// Returns whether this line is the end-of-data marker of `COPY`, `\.`. No value begins with
    /// those two bytes, so the rest of the line is ignored.
    pub(super) fn ends_copy(&self) -> bool {
        self.start == b"\\."
    }

    /// Ends the row, and passes the selected cell to the sink. Reports an invalid record instead if
    /// the cell is null or the row has the wrong number of cells. `line` is the row's last line.
    pub(super) fn end(&mut self, line: u64, options: &Options, sink: &mut dyn Sink) {
        let content = options.content;
        let Some(place) = &mut self.place else { return };
        let found = self.index + 1;
        // Without a column list, the statement's first row sets the expected number of cells.
        let expected = *place.count.get_or_insert(found.max(place.index + 1));
        let is_short = place.may_be_short && (place.index + 1..expected).contains(&found);
        if found != expected && !is_short {
            return self.refuse(Fault::Cells { found, expected }, sink);
        }
        if !self.is_string && self.cell.eq_ignore_ascii_case(b"null") {
            return self.refuse(Fault::Empty, sink);
        }
        if self.has_unclear_backslash {
            let reason = "a backslash is ambiguous, because only MySQL reads it as an escape; add \
                the first line `PRAGMA encoding;` to keep it, or `/*!40101 */;` to decode it";
            return self.refuse(Fault::Sql(reason), sink);
        }

        if found >= MIN_ROW_COLUMNS {
            sink.row(self.identity.finish());
        }

        // MariaDB dumps BINARY(16) values without the `_binary` prefix. So treat any 16 bytes that
        // are not valid UTF-8 as a binary id.
        if content != Content::Names && self.cell.len() == 16 && str::from_utf8(&self.cell).is_err()
        {
            self.cell = hexadecimal(&self.cell);
        }
        if content == Content::Names
            && !options.is_exact
            && let Some(doubt) = self.doubt_about_name(line)
        {
            return self.refuse(Fault::Doubtful(doubt), sink);
        }
        deliver(self.number, &self.cell, content, sink);
    }

    /// Returns why the selected cell may not be the name that the database has.
    fn doubt_about_name(&self, last_line: u64) -> Option<Doubt> {
        match self.is_string {
            false => self.cell.contains(&b'(').then_some(Doubt::Expression),
            // An escaped line break is exact, and leaves the row in one line.
            true => {
                (last_line > self.number && self.cell.contains(&b'\n')).then_some(Doubt::LineBreak)
            }
        }
    }

    /// Reports this row as an invalid record.
    pub(super) fn refuse(&self, fault: Fault, sink: &mut dyn Sink) {
        sink.record(Record::invalid(self.number, &self.cell, fault));
    }
}

fn hexadecimal(bytes: &[u8]) -> Vec<u8> {
    let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    format!("0x{digits}").into()
}
