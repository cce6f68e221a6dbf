//! Reads one column of a table.

use std::mem;

use crate::cells::{Quotes, Separator, closing_quote};
use crate::encoding::lenient;
use crate::error::{Fault, MAX_LINE_BYTES};
use crate::options::Content;
use crate::record::{Record, Sink, deliver};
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
}

/// A row with a quoted cell that continues in the next line.
#[derive(Debug)]
struct OpenRow {
    number: u64,
    text: Vec<u8>,
    broken_cells: u32,
}

impl Table {
    pub(crate) fn new(column: Column, content: Content) -> Self {
        Self { column, content, open: None, cell: Vec::new() }
    }

    pub(crate) fn line(&mut self, number: u64, line: &[u8], sink: &mut dyn Sink) {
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
        if let Some(open) = self.open.take() {
            sink.record(Record::invalid(open.number, &open.text, Fault::OpenQuote(last)));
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
        let mut refuse = |fault| sink.record(Record::invalid(first, row, fault));
        match quotes {
            Quotes::Stray if first < last => refuse(Fault::OpenQuote(last)),
            _ if quotes == Quotes::Open || filled == 0 => {}
            _ if first < last && self.has_several_rows(row) => refuse(Fault::OpenQuote(last)),
            _ if found <= index || is_uneven => {
                refuse(Fault::Cells { found, expected });
            }
            _ if cell.is_empty() => refuse(Fault::Empty),
            _ => deliver(first, &cell, self.content, sink),
        }
        self.cell = cell;
        quotes
    }
}
