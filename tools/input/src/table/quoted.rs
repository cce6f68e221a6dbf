//! Cuts CSV and TSV into rows. A row spans several lines if a quoted cell has line breaks.
//!
//! In the TSV that databases write, a quote is an ordinary character. Two such quotes would join all
//! rows between them into one cell, and hide their ids.

use super::row::{Emit, Row};
use crate::cells::Quotes;
use crate::column::Column;
use crate::encoding::lossy;
use crate::error::{Fault, MAX_LINE_BYTES};
use crate::options::{Content, Options};
use crate::unit::Unit;

#[derive(Debug)]
pub(super) struct Quoted {
    options: Options,
    open: Option<OpenRow>,
    /// A buffer for the selected cell.
    cell: Vec<u8>,
}

/// A row with a cell that continues in the next line.
#[derive(Debug)]
struct OpenRow {
    first: u64,
    last: u64,
    text: Vec<u8>,
}

impl Quoted {
    pub(super) fn new(options: &Options) -> Self {
        Self { options: options.clone(), open: None, cell: Vec::new() }
    }

    #[inline]
    pub(super) fn is_between_rows(&self) -> bool {
        self.open.is_none()
    }

    /// Reads the next line. If it leaves a quoted cell open, it is buffered until the row ends.
    pub(super) fn line(&mut self, column: &Column, number: u64, line: &[u8], emit: Emit<'_>) {
        let Some(mut open) = self.open.take() else {
            let row = Row::new(Unit::line(number, line), column, &mut self.cell);
            match row.quotes {
                // A title may have any quotes.
                Quotes::Open if number < column.start => {
                    emit(&Row { fault: Some(Fault::OpenQuote(number)), ..row });
                }
                Quotes::Open => {
                    self.open = Some(OpenRow { first: number, last: number, text: line.into() });
                }
                Quotes::Closed | Quotes::Stray => emit(&row),
            }
            return;
        };

        open.last = number;
        open.text.push(b'\n');
        open.text.extend_from_slice(line);
        if open.text.len() > MAX_LINE_BYTES {
            return self.separate(column, &open, Fault::LongCell, emit);
        }
        if column.separator.quotes_after_open(line) == Quotes::Open {
            self.open = Some(open);
            return;
        }

        let unit = Unit { lines: open.first..number + 1, raw: &open.text };
        let row = Row::new(unit, column, &mut self.cell);
        if row.quotes != Quotes::Closed {
            self.separate(column, &open, Fault::OpenQuote(number), emit);
        } else if !self.options.is_valid_csv && may_be_several(&row, column, &self.options) {
            self.separate(column, &open, Fault::JoinedRows(number), emit);
        } else {
            emit(&row);
        }
    }

    /// Ends a row that is still open. `fault` replaces the usual fault of its first line.
    pub(super) fn end(&mut self, column: &Column, mut fault: Option<Fault>, emit: Emit<'_>) {
        while let Some(open) = self.open.take() {
            self.separate(column, &open, fault.take().unwrap_or(Fault::OpenQuote(open.last)), emit);
        }
    }

    /// Recovers from a stray quote. The first line gets the fault, and the others are separate rows.
    fn separate(&mut self, column: &Column, open: &OpenRow, fault: Fault, emit: Emit<'_>) {
        let mut fault = Some(fault);
        for (line, number) in open.text.split(|&byte| byte == b'\n').zip(open.first..) {
            // Only the last line may open a cell again, which bounds the work.
            if number > open.first && number == open.last {
                return self.line(column, number, line, emit);
            }

            let row = Row::new(Unit::line(number, line), column, &mut self.cell);
            let unclosed = (row.quotes == Quotes::Open).then_some(Fault::OpenQuote(open.last));
            emit(&Row { fault: fault.take().or(unclosed), ..row });
        }
    }
}

/// Whether a later line of the row is, alone, a full row with a value that the row would hide.
fn may_be_several(row: &Row<'_>, column: &Column, options: &Options) -> bool {
    if !has_wide_later_line(row, column) {
        return false;
    }

    let text = lossy(row.unit.raw);
    let separator = &column.separator;
    let is_full = row.found == column.count;

    // Any string is a name. But a writer that quotes other cells too has not left a stray quote.
    let is_any_text = match options.content {
        Content::Names => column.count > 1 && text.matches('"').count() == 2,
        _ => options.is_any_text,
    };
    let value_of = |line: &str| {
        let cell = column.cell(line).or_else(|| column.cell_among(row.found, line))?;
        (!is_full || options.is_value(&cell) || (is_any_text && !cell.is_empty())).then_some(cell)
    };

    // A line with a space after each separator is prose, unless the row has that spacing too.
    let outside: String = text.split('"').step_by(2).collect();
    let may_be_prose = is_full && !separator.is_spaced(&outside);

    let lines: Vec<_> = text.split('\n').collect();
    let [first, middle @ .., last] = &*lines else { return false };

    // The line with the row's own value hides nothing, unless the first line has a value too.
    let own_line = line_of_cell(row, column);
    let hides_value = |at: usize, line: &str| {
        value_of(line).is_some_and(|value| {
            let is_own = at == own_line && value.as_bytes() == row.cell.trim_ascii();
            !is_own || value_of(first).is_some()
        })
    };
    let is_prose = |line: &str| may_be_prose && separator.is_spaced(line);

    // After the closing quote come the row's own cells, which are no prose.
    let inside = last.split('"').next().unwrap_or_default();
    middle.iter().zip(1..).any(|(line, at)| !is_prose(line) && hides_value(at, line))
        || (!is_prose(inside) && hides_value(lines.len() - 1, last))
}

/// Returns the index of the row's line in which the selected cell begins.
fn line_of_cell(row: &Row<'_>, column: &Column) -> usize {
    let mut index = 0;
    let mut line = 0;
    column.separator.split(row.unit.raw, &mut |cell| {
        if index < column.index {
            line += memchr::memchr_iter(b'\n', cell).count();
        }
        index += 1;
    });
    line
}

/// Whether a later line of the row has enough separators to be a row of its own. Few have.
fn has_wide_later_line(row: &Row<'_>, column: &Column) -> bool {
    let Some(separator) = column.separator.delimiter() else { return true };
    let cells = |line: &[u8]| 1 + line.iter().filter(|&&byte| byte == separator).count();

    let mut later_lines = row.unit.raw.split(|&byte| byte == b'\n').skip(1);
    later_lines.any(|line| cells(line) >= column.count.min(row.found))
}
