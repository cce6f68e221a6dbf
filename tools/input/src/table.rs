//! Reads one column of a table.

use std::borrow::Cow;
use std::mem;

use crate::bars::{Borders, INNER_BAR, is_continued};
use crate::cells::{Quotes, Separator, closing_quote};
use crate::encoding::lenient;
use crate::error::{Fault, MAX_LINE_BYTES};
use crate::options::Content;
use crate::record::{MIN_ROW_COLUMNS, Record, Sink, deliver};
use crate::words::{is_decoration, is_rule, looks_like_id};
use crate::wrapper::bare;

/// Greatest number of quoted cells with line breaks in one row. The limit bounds the work, because
/// the row is split again for each such cell.
const MAX_BROKEN_CELLS: u32 = 100;

/// Where the values of a table are.
#[derive(Debug)]
pub(crate) struct Column {
    pub(crate) separator: Separator,
    /// Index of the column, and number of all columns.
    pub(crate) index: usize,
    pub(crate) count: usize,
    /// The number and the text of the header's line.
    pub(crate) header: Option<(u64, String)>,
}

/// Reads the rows of a table.
#[derive(Debug)]
pub(crate) struct Table {
    column: Column,
    content: Content,
    open: Option<OpenRow>,
    /// The selected cell of the present row.
    cell: Vec<u8>,
    /// The borders, if the table has bars and a header.
    borders: Option<Borders>,
    /// Whether the present line may be the rest of the row above, as psql and SQLite print it.
    may_continue: bool,
    /// Whether a rule stands between any two rows. SQLite prints those if a cell has a line break.
    has_row_rules: bool,
}

/// A row with a cell that continues in the next line.
#[derive(Debug)]
struct OpenRow {
    number: u64,
    text: Vec<u8>,
    broken_cells: u32,
}

impl Table {
    /// `ruled` has the number and the text of each of the first lines that follow a rule.
    pub(crate) fn new(column: Column, content: Content, ruled: &[(u64, &str)]) -> Self {
        let header =
            column.header.as_ref().filter(|_| matches!(column.separator, Separator::Bars { .. }));
        let borders = header.map(|(_, text)| Borders::of(text));
        let has_row_rules = header.is_some_and(|(at, text)| {
            ruled.iter().any(|(number, line)| *number > at + 2 && line != text)
        });
        let (open, cell, may_continue) = (None, Vec::new(), false);
        Self { column, content, open, cell, borders, may_continue, has_row_rules }
    }

    /// Reads a line of a table with borders.
    fn bordered_line(&mut self, number: u64, line: &[u8], sink: &mut dyn Sink) {
        let text = lenient(line);
        let is_whole =
            |table: &Self, row: &str| table.borders.as_ref().is_some_and(|it| it.is_whole(row));
        if let Some(mut open) = self.open.take() {
            let is_rest = !is_whole(self, &text) && !text.starts_with("+-");
            if is_rest {
                open.text.push(b'\n');
                open.text.extend_from_slice(line);
                open.broken_cells += 1;
            }
            let has_room =
                open.text.len() <= MAX_LINE_BYTES && open.broken_cells <= MAX_BROKEN_CELLS;
            if is_rest && has_room && !is_whole(self, &lenient(&open.text)) {
                self.open = Some(open);
            } else {
                self.bordered_row(open.number, &open.text, sink);
            }
            if is_rest {
                return;
            }
        }
        if self.is_skipped(number, &text) {
            self.may_continue &= !is_rule(&text);
        } else if self.borders.as_ref().is_some_and(|it| it.is_open(&text)) {
            self.open = Some(OpenRow { number, text: line.into(), broken_cells: 1 });
        } else {
            self.bordered_row(number, line, sink);
        }
    }

    fn bordered_row(&mut self, number: u64, row: &[u8], sink: &mut dyn Sink) {
        let text = lenient(row);
        match self.borders.as_ref().map(|borders| borders.masked(&text)) {
            Some(Cow::Owned(masked)) => self.row(number, number, masked.as_bytes(), sink),
            _ => self.row(number, number, row, sink),
        };
        self.may_continue = self.has_row_rules || is_continued(&text);
    }

    pub(crate) fn line(&mut self, number: u64, line: &[u8], sink: &mut dyn Sink) {
        if self.borders.is_some() {
            return self.bordered_line(number, line, sink);
        }
        let Some(mut open) = self.open.take() else {
            if !self.is_skipped(number, &lenient(line))
                && self.row(number, number, line, sink) == Quotes::Open
            {
                self.open = Some(OpenRow { number, text: line.into(), broken_cells: 1 });
            }
            return;
        };
        open.text.push(b'\n');
        open.text.extend_from_slice(line);
        if closing_quote(line).is_some() {
            if self.row(open.number, number, &open.text, sink) != Quotes::Open {
                return;
            }
            open.broken_cells += 1;
        }
        let is_too_long = open.text.len() > MAX_LINE_BYTES || open.broken_cells > MAX_BROKEN_CELLS;
        self.open = Some(open);
        if is_too_long {
            self.end(number, sink);
        }
    }

    /// Gives up on a row whose quoted cell is still not closed after line `last`, and reports the
    /// row as invalid.
    pub(crate) fn end(&mut self, last: u64, sink: &mut dyn Sink) {
        match self.open.take() {
            Some(open) if self.borders.is_some() => {
                self.bordered_row(open.number, &open.text, sink)
            }
            Some(open) => {
                sink.record(Record::invalid(open.number, &open.text, Fault::OpenQuote(last)));
            }
            None => {}
        }
    }

    fn is_skipped(&self, number: u64, line: &str) -> bool {
        let Column { separator, index, count, header } = &self.column;
        match header {
            // A line above the header is usually a title, so skip it. Keep it if it contains an id,
            // because sorting a file can move data rows above the header.
            Some((at, _)) if number < *at => {
                !separator.cells(line).get(*index).is_some_and(|id| looks_like_id(bare(id).text))
            }
            // Skip repeats of the header, which occur where files were concatenated. The exception
            // is a table with a single column of names: there, a later line that equals the header
            // may be a real name.
            Some((at, header)) if line == header => {
                number == *at || *count > 1 || self.content == Content::Ids
            }
            // In a CSV file of names, a line such as `----` may be a real name. Keep it, although
            // it looks like a table border.
            _ if self.content == Content::Names && matches!(separator, Separator::Byte(_)) => {
                is_decoration(line) && !is_rule(line)
            }
            _ => is_decoration(line),
        }
    }

    /// Detects separate rows that were mistaken for one row with a multi-line quoted cell.
    ///
    /// This happens when a quote is just an ordinary character, as in the TSV that databases write.
    /// Returns `true` if at least two lines of `row` are complete rows with an id.
    fn has_several_rows(&self, row: &[u8]) -> bool {
        let Column { separator, index, count, .. } = &self.column;
        let is_row = |line: &&str| {
            let cells = separator.cells(&line.replace('"', ""));
            cells.len() == *count && looks_like_id(&cells[*index])
        };
        lenient(row).lines().filter(is_row).count() > 1
    }

    /// Reads one row, which spans the lines `first..=last`. If a quoted cell is not closed yet,
    /// reports nothing and returns `Quotes::Open`.
    fn row(&mut self, first: u64, last: u64, row: &[u8], sink: &mut dyn Sink) -> Quotes {
        let Column { ref separator, index, count: expected, .. } = self.column;
        let mut cell = mem::take(&mut self.cell);
        cell.clear();
        // `found` counts all cells. `filled` counts the cells without the empty ones at the end.
        let (mut found, mut filled) = (0, 0);
        let quotes = separator.split(row, &mut |text| {
            if found == index {
                cell.extend_from_slice(text);
            }
            found += 1;
            if !text.is_empty() {
                filled = found;
            }
        });
        // Reject a row with too many cells, because the selected column may hold some other value.
        // For example, an unquoted `Smith, John` in CSV shifts all later cells by one, and so does
        // a label in front of the row. If blanks separate the cells, reject a row with too few
        // cells as well.
        let is_uneven = filled > expected || (found < expected && *separator == Separator::Blanks);
        let mut is_broken = false;
        if self.borders.is_some() {
            cell.iter_mut().filter(|byte| **byte == INNER_BAR).for_each(|byte| *byte = b'|');
            // A name that continues in the next line must not be taken for a whole one.
            let is_marked = cell.ends_with(b"+") || cell.ends_with("↵".as_bytes());
            is_broken = self.content == Content::Names && is_marked && {
                let (text, cell) = (lenient(row), lenient(&cell));
                ["|", "│"].iter().any(|bar| text.contains(&format!("{cell}{bar}")))
                    || cell.ends_with(" +")
            };
        }
        let mut refuse = |fault| sink.record(Record::invalid(first, row, fault));
        match quotes {
            Quotes::Stray if first < last => refuse(Fault::OpenQuote(last)),
            _ if quotes == Quotes::Open || filled == 0 => {}
            _ if first < last && self.has_several_rows(row) => refuse(Fault::OpenQuote(last)),
            _ if self.may_continue && cell.is_empty() && !is_uneven => {}
            _ if is_broken => refuse(Fault::BrokenCell),
            _ if found <= index || is_uneven => {
                refuse(Fault::Cells { found, expected });
            }
            _ if cell.is_empty() => refuse(Fault::Empty),
            _ => {
                if expected >= MIN_ROW_COLUMNS {
                    sink.row(row);
                }
                deliver(first, &cell, self.content, sink);
            }
        }
        self.cell = cell;
        quotes
    }
}
