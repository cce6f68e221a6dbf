//! Reads one column of a table.

mod skips;

use std::borrow::Cow;
use std::mem;

use memchr::memmem;

use crate::bars::{Borders, INNER_BAR, is_continued, width};
use crate::cells::{Quotes, Separator, closing_quote, unquoted_cell};
use crate::column::Column;
use crate::duckdb;
use crate::encoding::lenient;
use crate::error::{Fault, MAX_LINE_BYTES};
use crate::header::Line;
use crate::multiline::{Multiline, has_mark};
use crate::options::{Content, Options};
use crate::record::{MIN_ROW_COLUMNS, Record, Sink, Value, deliver};
use crate::skip::Skip;
use crate::warning::{Warning, Warnings};
use crate::words::is_rule;

/// Greatest number of quoted cells with line breaks in one row. The limit bounds the work, because
/// the row is split again for each such cell.
const MAX_BROKEN_CELLS: u32 = 100;

/// Reads the rows of a table.
#[derive(Debug)]
pub(crate) struct Table {
    column: Column,
    content: Content,
    /// See [`Options::with_rows`].
    has_rows: bool,
    /// See [`Options::may_seek_duplicates`].
    may_seek_duplicates: bool,
    /// The selected cells of the lines that were skipped on a guess (titles and a guessed header),
    /// each with its line number. A row that repeats one of them is refused, because the skipped
    /// line may have been a row, and so a duplicate.
    guessed: Vec<(u64, String)>,
    /// The selected cells of the rows above the table's start. A line that repeats one is no header.
    cells_above: Vec<String>,
    /// The number and the text of the first title that has as many cells as a row.
    wide_title: Option<(u64, String)>,
    /// Whether a count such as `(3 rows)` has ended the table. Empty lines after it are not rows.
    has_ended: bool,
    open: Option<OpenRow>,
    /// The selected cell of the current row.
    cell: Vec<u8>,
    /// A buffer for [`Sink::row_start`].
    row_start: Vec<u8>,
    /// The borders, if the table has bars and a header.
    borders: Option<Borders>,
    /// Whether the current line may be the rest of the row above, as psql and SQLite print it.
    may_continue: bool,
    /// Whether horizontal borders separate the rows. SQLite prints them if a cell has a line break.
    has_row_rules: bool,
    /// The width of the last horizontal border.
    rule_width: usize,
    /// The last row of a table with borders, if the caller wants rows. The next line may continue it.
    held: Option<Multiline>,
    /// The number of the last header.
    last_header: u64,
    /// How many lines were skipped below the last header.
    skipped_lines: u64,
    /// Whether the table is DuckDB's.
    has_types: bool,
    pub(crate) warnings: Warnings,
}

/// A row with a cell that continues in the next line.
#[derive(Debug)]
struct OpenRow {
    number: u64,
    text: Vec<u8>,
    broken_cells: u32,
}

impl Table {
    /// Creates a table reader. `head` has the previewed lines.
    pub(crate) fn new(column: Column, options: &Options, head: &[Line]) -> Self {
        let has_bars = matches!(column.separator, Separator::Bars { .. });
        let header = if has_bars { column.header.as_ref() } else { None };
        let borders = header.map(|(_, text)| Borders::of(text));
        // A prompt or a footer may follow a table's last border.
        let has_row_rules = header.zip(borders.as_ref()).is_some_and(|((at, text), borders)| {
            let mut later = after_borders(head, &column).filter(|line| line.number > at + 2);
            later.any(|line| line.text != *text && borders.is_whole(&line.text))
        });
        Self {
            column,
            content: options.content,
            has_rows: options.has_rows,
            may_seek_duplicates: options.may_seek_duplicates(),
            guessed: Vec::new(),
            cells_above: Vec::new(),
            wide_title: None,
            has_ended: false,
            open: None,
            cell: Vec::new(),
            row_start: Vec::new(),
            borders,
            may_continue: false,
            has_row_rules,
            rule_width: 0,
            held: None,
            last_header: 0,
            skipped_lines: 0,
            has_types: false,
            warnings: Warnings::default(),
        }
    }

    /// Returns a note for the user if the header or the separator was a doubtful guess.
    pub(crate) fn note(&self) -> Option<String> {
        self.column.note(self.wide_title.as_ref())
    }

    /// Reads a line of a table with borders.
    fn bordered_line(&mut self, number: u64, line: &[u8], sink: &mut dyn Sink) {
        let text = lenient(line);
        let is_whole = |table: &Self, row: &str| {
            table.borders.as_ref().is_some_and(|borders| borders.is_whole(row))
        };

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

        if self.continues_held_row(&text) {
            return;
        }
        self.release_held_row(sink);

        if self.is_below_header(number) && duckdb::is_row_of_types(&text) {
            self.has_types = true;
            sink.skipped(number, Skip::Decoration);
        } else if self.has_types && duckdb::is_footer(&text) {
            sink.skipped(number, Skip::Decoration);
        } else if self.skips(number, line, sink) {
            if is_rule(&text) {
                self.may_continue = false;
                self.rule_width = width(&text);
            }
        } else if self.borders.as_ref().is_some_and(|borders| borders.is_open(&text)) {
            self.open = Some(OpenRow { number, text: line.into(), broken_cells: 1 });
        } else if let Some(borders) = &self.borders
            && self.has_rows
        {
            self.held = Some(Multiline::new(number, line, &borders.masked(&text), self.rule_width));
        } else {
            self.bordered_row(number, line, sink);
        }
    }

    /// Appends the line to the held row if it continues that row. Returns whether it does.
    fn continues_held_row(&mut self, line: &str) -> bool {
        let (Some(held), Some(borders)) = (&mut self.held, &self.borders) else { return false };
        let masked = borders.masked(line);

        // SQLite has no mark. A line with a value is a row, so that a stray border cannot hide one.
        let is_between_rules = self.has_row_rules
            && borders.is_whole(line)
            && self.column.cell(&masked).is_some_and(|cell| cell.is_empty());
        let is_announced = held.announces(&masked) && width(line) <= self.rule_width;
        let is_border = is_rule(line) && !line.starts_with([' ', '|', '│']);

        let continues =
            (is_between_rules || is_announced) && !is_border && held.bytes() <= MAX_LINE_BYTES;
        if continues {
            held.push(&masked);
        }
        continues
    }

    /// Reads the held row, now that it is complete.
    fn release_held_row(&mut self, sink: &mut dyn Sink) {
        let Some(held) = self.held.take() else { return };
        let Multiline { number, further_lines, .. } = held;

        if further_lines == 0 {
            self.bordered_row(number, &held.first, sink);
        } else {
            self.row(number, number, held.into_row().as_bytes(), sink);
            (1..=further_lines).for_each(|offset| sink.skipped(number + offset, Skip::Continued));
        }

        // psql's marks are used up, so a further line without a value is an error.
        self.may_continue = self.has_row_rules;
    }

    fn bordered_row(&mut self, number: u64, row: &[u8], sink: &mut dyn Sink) {
        let text = lenient(row);
        let masked =
            self.borders.as_ref().map_or(Cow::from(&*text), |borders| borders.masked(&text));
        match &masked {
            Cow::Owned(masked) => self.row(number, number, masked.as_bytes(), sink),
            Cow::Borrowed(_) => self.row(number, number, row, sink),
        };
        let further = memchr::memchr_iter(b'\n', row).zip(number + 1..);
        further.for_each(|(_, number)| sink.skipped(number, Skip::Continued));
        self.may_continue =
            self.has_row_rules || (is_continued(&text) && has_mark(&masked, self.rule_width));
    }

    /// Whether any line may take [`plain_line`](Self::plain_line). A name may need a warning.
    pub(crate) fn has_fast_path(&self) -> bool {
        self.column.separator.delimiter().is_some() && self.content != Content::Names
    }

    /// The fast path of [`line`](Self::line), for a complete row of CSV or TSV that has no quotes
    /// and needs no warning. Returns `false`, and does nothing, for any other line.
    #[inline]
    pub(crate) fn plain_line(&mut self, number: u64, line: &str, sink: &mut impl Sink) -> bool {
        let Some(cell) = self.plain_cell(number, line) else { return false };

        self.pass_on_complete(line.as_bytes(), sink);
        if self.column.count >= MIN_ROW_COLUMNS {
            sink.row(line.as_bytes());
        }
        if !sink.take_plain(number, cell, None) {
            sink.record(Record { number, value: Value::read(cell.as_bytes(), self.content) });
        }
        true
    }

    /// Returns the selected cell, if the line can take the fast path.
    fn plain_cell<'l>(&self, number: u64, line: &'l str) -> Option<&'l str> {
        let delimiter = self.column.separator.delimiter()?;
        let is_plain = self.open.is_none()
            && self.content != Content::Names
            && line.len() <= MAX_LINE_BYTES
            && self.is_surely_row(number, line.as_bytes());
        if !is_plain {
            return None;
        }

        let cell = unquoted_cell(line, delimiter, self.column.index, self.column.count)?;
        (!cell.is_empty() && self.guessed_line(cell.as_bytes()).is_none()).then_some(cell)
    }

    /// Reads the next line. If it leaves a quoted cell open, it is buffered until the row ends.
    pub(crate) fn line(&mut self, number: u64, line: &[u8], sink: &mut dyn Sink) {
        if self.borders.is_some() {
            return self.bordered_line(number, line, sink);
        }

        let Some(mut open) = self.open.take() else {
            if !self.skips(number, line, sink)
                && self.row(number, number, line, sink) == Quotes::Open
            {
                self.open = Some(OpenRow { number, text: line.into(), broken_cells: 1 });
            }
            return;
        };
        open.text.push(b'\n');
        open.text.extend_from_slice(line);
        if closing_quote(line).is_some() {
            match self.row(open.number, number, &open.text, sink) {
                Quotes::Closed => {
                    return (open.number..number)
                        .for_each(|at| sink.skipped(at + 1, Skip::Continued));
                }
                Quotes::Stray => return self.read_separately(&open, None, sink),
                Quotes::Open => open.broken_cells += 1,
            }
        }

        if open.text.len() > MAX_LINE_BYTES {
            self.read_separately(&open, Some(Fault::LongCell), sink);
        } else if open.broken_cells > MAX_BROKEN_CELLS {
            self.read_separately(&open, None, sink);
        } else {
            self.open = Some(open);
        }
    }

    /// Ends a row that is still open.
    pub(crate) fn end(&mut self, sink: &mut dyn Sink) {
        self.release_held_row(sink);
        while let Some(open) = self.open.take() {
            match self.borders {
                Some(_) => self.bordered_row(open.number, &open.text, sink),
                None => self.read_separately(&open, None, sink),
            }
        }
    }

    /// Like [`end`](Self::end), if the next line is too long to read. It may belong to the open row.
    pub(crate) fn end_before_long_line(&mut self, sink: &mut dyn Sink) {
        if self.borders.is_none()
            && let Some(open) = self.open.take()
        {
            self.read_separately(&open, Some(Fault::LongCell), sink);
        }
        self.end(sink);
    }

    /// Recovers from a stray quote that made several lines look like one row. Reports the first
    /// line as invalid, and reads the others as separate rows. `fault` replaces the usual fault of
    /// the first line.
    fn read_separately(&mut self, open: &OpenRow, mut fault: Option<Fault>, sink: &mut dyn Sink) {
        let last = open.number + memchr::memchr_iter(b'\n', &open.text).count() as u64;
        for (line, number) in open.text.split(|&byte| byte == b'\n').zip(open.number..) {
            // Only the last line may open a cell again, which bounds the work.
            if number > open.number && number == last {
                self.line(number, line, sink);
            } else if number == open.number
                || (!self.skips(number, line, sink)
                    && self.row(number, number, line, sink) == Quotes::Open)
            {
                self.pass_on(line, sink);
                let fault = fault.take().unwrap_or(Fault::OpenQuote(last));
                sink.record(Record::invalid(number, line, fault));
            }
        }
    }

    /// Passes the row's text to `Sink::row_start`, if the caller asked for rows.
    fn pass_on(&self, row: &[u8], sink: &mut dyn Sink) {
        if self.has_rows {
            sink.row_start(&self.column.separator.row_start(row, self.column.count));
        }
    }

    /// Like [`pass_on`](Self::pass_on), for a row that has as many cells as the table. Such a row of
    /// CSV or TSV keeps its text, so it need not be split again.
    fn pass_on_complete(&mut self, row: &[u8], sink: &mut dyn Sink) {
        match self.column.separator.delimiter() {
            Some(delimiter) if self.has_rows => {
                row.clone_into(&mut self.row_start);
                self.row_start.push(delimiter);
                sink.row_start(&self.row_start);
            }
            _ => self.pass_on(row, sink),
        }
    }

    /// Returns why the name may differ from the value that was exported. The row has `cells` cells.
    fn warning_for(&self, name: &[u8], row: &[u8], cells: usize) -> Option<Warning> {
        let Column { separator, count, .. } = &self.column;
        let is_padded = matches!(separator, Separator::Bars { .. });

        // SQL clients do not quote line breaks. A value with one therefore leaves a short row, or a
        // row that holds only the rest of that value.
        let is_short = cells < *count && (is_padded || *separator == Separator::Byte(b'|'));
        let is_alone = || {
            let mut filled = 0;
            separator.split(row, &mut |cell| filled += usize::from(!cell.is_empty()));
            *count > 1 && filled == 1
        };
        if is_short || self.may_continue || (is_padded && is_alone()) {
            return Some(Warning::Fragment);
        }

        // Clients align text to the left and numbers to the right, and expand tabs to spaces.
        if is_padded && name.iter().any(u8::is_ascii_alphabetic) {
            let is_indented = memmem::find_iter(row, name).any(|at| row[..at].ends_with(b"  "));
            if is_indented || memmem::find(name, b"  ").is_some() {
                return Warning::for_name(name, true).or(Some(Warning::Padding));
            }
        }

        let is_csv = matches!(separator, Separator::Byte(b',' | b';'));
        Warning::for_name(name, !is_csv)
    }

    /// Reads one row, which spans the lines `first..=last`. If a quoted cell is not closed yet,
    /// reports nothing and returns `Quotes::Open`. If a stray quote has joined the lines, reports
    /// nothing and returns `Quotes::Stray`.
    fn row(&mut self, first: u64, last: u64, row: &[u8], sink: &mut dyn Sink) -> Quotes {
        let Column { ref separator, index, count: expected, .. } = self.column;
        let mut cell = mem::take(&mut self.cell);
        cell.clear();

        // `found` counts all cells. `filled` counts the cells without the empty ones at the end.
        let mut found = 0;
        let mut filled = 0;
        let quotes = separator.split(row, &mut |text| {
            if found == index {
                cell.extend_from_slice(text);
            }
            found += 1;
            if !text.is_empty() {
                filled = found;
            }
        });

        let is_joined = first < last
            && quotes != Quotes::Open
            && (quotes == Quotes::Stray || self.column.has_several_rows(row, found, self.content));
        if is_joined || quotes == Quotes::Open {
            self.cell = cell;
            return if is_joined { Quotes::Stray } else { Quotes::Open };
        }
        if found == expected {
            self.pass_on_complete(row, sink);
        } else {
            self.pass_on(row, sink);
        }

        // Reject a row with too many cells, because the selected column may hold some other value.
        // For example, an unquoted `Smith, John` in CSV shifts all later cells by one, and so does
        // a label in front of the row. If blanks separate the cells, reject a row with too few
        // cells as well.
        let is_uneven = filled > expected
            || (found < expected
                && (self.column.separator == Separator::Blanks
                    || self.column.is_shifted(row, &cell)));

        let mut is_broken = false;
        if self.borders.is_some() {
            cell.iter_mut().filter(|byte| **byte == INNER_BAR).for_each(|byte| *byte = b'|');
            // A name that continues in the next line must not be mistaken for a complete one.
            let is_marked = cell.ends_with(b"+") || cell.ends_with("↵".as_bytes());
            is_broken = self.content == Content::Names && is_marked && {
                let text = lenient(row);
                let cell = lenient(&cell);
                ["|", "│"].iter().any(|bar| text.contains(&format!("{cell}{bar}")))
                    || cell.ends_with(" +")
            };
        }

        let mut refuse = |fault| sink.record(Record::invalid(first, row, fault));
        match self.guessed_line(&cell) {
            _ if self.may_continue && cell.is_empty() && !is_uneven => {
                sink.skipped(first, Skip::Continued);
            }
            _ if filled == 0 => sink.skipped(first, Skip::Empty),
            _ if is_broken => refuse(Fault::BrokenCell),
            _ if found <= index || is_uneven => {
                refuse(Fault::Cells { found, expected });
            }
            _ if cell.is_empty() => refuse(Fault::Empty),
            Some(number) => refuse(Fault::LikeSkipped(number)),
            None => {
                if expected >= MIN_ROW_COLUMNS {
                    sink.row(row);
                }
                if self.content == Content::Names
                    && let Some(warning) = self.warning_for(&cell, row, found)
                {
                    self.warnings.add(first, warning);
                }
                deliver(first, &cell, self.content, sink);
            }
        }
        self.cell = cell;
        Quotes::Closed
    }
}

/// Returns the previewed lines that directly follow a horizontal border.
fn after_borders<'h>(head: &'h [Line], column: &Column) -> impl Iterator<Item = &'h Line> {
    head.windows(2).filter_map(|pair| {
        let is_border = !column.is_disguised_row(pair[0].rule.as_ref()?, false);
        (is_border && pair[0].number + 2 == pair[1].number).then_some(&pair[1])
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;
    use crate::header::{Line, named_column};

    const HEADER: &str = "name,id,total";
    const CELLS: [&str; 11] = [
        "1541815603606036480",
        "7",
        "7",
        "é",
        "",
        " 7",
        "\"7\"",
        "\"a",
        "name",
        "3 rows in set",
        "--",
    ];

    /// Describes each call that it receives.
    #[derive(Debug, Default, PartialEq)]
    struct Calls(Vec<String>);

    impl Sink for Calls {
        fn record(&mut self, record: Record) {
            self.0.push(format!("{record:?}"));
        }

        fn row(&mut self, row: &[u8]) {
            self.0.push(format!("row {}", lenient(row)));
        }

        fn skipped(&mut self, number: u64, skip: Skip) {
            self.0.push(format!("{number} {skip:?}"));
        }

        fn row_start(&mut self, text: &[u8]) {
            self.0.push(format!("start {}", lenient(text)));
        }
    }

    fn calls(rows: &[Vec<&str>], name: &str, has_fast_path: bool) -> Calls {
        let header = Line { number: 1, text: HEADER.into(), rule: None, content: Content::Ids };
        let column = named_column(&[header], name).unwrap();
        let mut table = Table::new(column, &Options::ids().with_rows(), &[]);

        let mut calls = Calls::default();
        let lines = [HEADER.into()].into_iter().chain(rows.iter().map(|cells| cells.join(",")));
        for (number, line) in (1..).zip(lines) {
            if !(has_fast_path && table.plain_line(number, &line, &mut calls)) {
                table.line(number, line.as_bytes(), &mut calls);
            }
        }
        table.end(&mut calls);
        calls
    }

    proptest! {
        #[test]
        fn prop_the_fast_path_reads_rows_as_the_general_path_does(
            rows in vec(vec(select(&CELLS[..]), 1..5), 0..30),
            name in select(&["name", "id", "total"][..]),
        ) {
            prop_assert_eq!(calls(&rows, name, true), calls(&rows, name, false));
        }
    }
}
