//! Collects the selected cell of one row of a dump.

use std::hash::{DefaultHasher, Hasher};

use super::lexer::{Token, unescaped};
use crate::error::{Fault, MAX_LINE_BYTES};
use crate::options::Content;
use crate::record::{MIN_ROW_COLUMNS, Record, Sink, deliver};
use crate::warning::{Warning, Warnings};

/// Where the values are in the rows of a statement.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    pub(super) index: usize,
    /// The number of columns; `None` until a row or a list of names tells it.
    pub(super) count: Option<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Row {
    /// `None` if the statement is about another table.
    pub(super) place: Option<Place>,
    /// The line in which the row begins.
    number: u64,
    /// The index of the current cell.
    index: usize,
    /// The selected cell as SQL, or the content of its string if it is only a string.
    cell: Vec<u8>,
    is_string: bool,
    /// A hash of all cells.
    hash: DefaultHasher,
    /// In a row of `COPY`: its first bytes, and whether the last byte began an escape.
    start: Vec<u8>,
    is_escaped: bool,
    /// The warnings about all rows so far.
    pub(super) warnings: Warnings,
}

impl Row {
    pub(super) fn begin(&mut self, number: u64) {
        self.number = number;
        self.index = 0;
        self.is_string = false;
        self.is_escaped = false;
        self.hash = DefaultHasher::new();
        self.cell.clear();
        self.start.clear();
    }

    pub(super) fn next_cell(&mut self) {
        self.index += 1;
        self.hash.write_u8(0xFF);
    }

    /// Adds a token of `INSERT` to the current cell.
    pub(super) fn token(&mut self, token: Token, text: &[u8]) {
        let Some(place) = self.place else { return };
        self.hash.write(text);
        if place.index != self.index || self.cell.len() > MAX_LINE_BYTES {
            return;
        }

        if std::mem::take(&mut self.is_string) {
            self.cell = [b"'", &*self.cell, b"'"].concat();
        }
        match token {
            Token::Word => self.cell.extend_from_slice(text),
            Token::Symbol(symbol) => self.cell.push(symbol),
            // mysqldump writes the bytes of BINARY(16) as they are.
            _ if self.cell == b"_binary" && text.len() == 16 => self.cell = hexadecimal(text),
            // The name of a character set may come before a string.
            _ if self.cell.is_empty() || self.cell.starts_with(b"_") => {
                self.cell = text.into();
                self.is_string = true;
            }
            _ => self.cell.extend([b"'", text, b"'"].concat()),
        }
    }

    /// Adds a byte of a line of `COPY`, other than its end.
    pub(super) fn copied(&mut self, byte: u8) {
        if self.start.len() < 2 {
            self.start.push(byte);
        }
        let Some(place) = self.place else { return };
        let is_selected = place.index == self.index && self.cell.len() <= MAX_LINE_BYTES;
        match (std::mem::take(&mut self.is_escaped), byte) {
            (false, b'\t') => self.next_cell(),
            (false, b'\\') => self.is_escaped = true,
            (true, b'N') if is_selected => self.cell.extend_from_slice(b"NULL"),
            (is_escaped, _) => {
                self.hash.write_u8(byte);
                if is_selected {
                    self.cell.push(if is_escaped { unescaped(byte) } else { byte });
                    self.is_string = true;
                }
            }
        }
    }

    /// Whether the line of `COPY` is the mark that ends its rows. No value begins like that mark,
    /// so blanks after it do not matter.
    pub(super) fn ends_copy(&self) -> bool {
        self.start == b"\\."
    }

    /// Passes the selected cell to the sink.
    pub(super) fn end(&mut self, content: Content, sink: &mut dyn Sink) {
        let Some(place) = &mut self.place else { return };
        let found = self.index + 1;
        let expected = *place.count.get_or_insert(found.max(place.index + 1));
        if found != expected {
            return self.refuse(Fault::Cells { found, expected }, sink);
        }
        if !self.is_string && self.cell.eq_ignore_ascii_case(b"null") {
            return self.refuse(Fault::Empty, sink);
        }

        if found >= MIN_ROW_COLUMNS {
            sink.row(&self.hash.finish().to_le_bytes());
        }

        // MariaDB's dumps do not mark the bytes of BINARY(16).
        if content != Content::Names && self.cell.len() == 16 && str::from_utf8(&self.cell).is_err()
        {
            self.cell = hexadecimal(&self.cell);
        }
        if content == Content::Names && !self.is_string && self.cell.contains(&b'(') {
            self.warnings.add(self.number, Warning::Expression);
        }
        deliver(self.number, &self.cell, content, sink);
    }

    pub(super) fn refuse(&self, fault: Fault, sink: &mut dyn Sink) {
        sink.record(Record::invalid(self.number, &self.cell, fault));
    }
}

fn hexadecimal(bytes: &[u8]) -> Vec<u8> {
    let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    format!("0x{digits}").into()
}
