//! Cuts the bordered tables of SQL clients into rows. A row spans several lines if a cell has line
//! breaks.

use std::borrow::Cow;

use super::row::{Emit, Row};
use crate::bars::{Borders, INNER_BAR, is_bar, is_continued, width};
use crate::column::{Column, Header};
use crate::duckdb;
use crate::encoding::lossy;
use crate::error::{Fault, MAX_LINE_BYTES};
use crate::head::Line;
use crate::multiline::Multiline;
use crate::options::Content;
use crate::unit::Unit;
use crate::words::is_rule;

#[derive(Debug)]
pub(super) struct Bordered {
    borders: Borders,
    content: Content,
    /// Whether horizontal borders separate the rows. SQLite prints them if a cell has a line break.
    has_row_rules: bool,
    /// The width of the last horizontal border.
    rule_width: usize,
    /// A row that lacks its last borders, because MySQL prints a line break as it is.
    open: Option<OpenRow>,
    /// A complete row that the next line may continue, as psql and SQLite print it.
    held: Option<Multiline>,
    /// A buffer for the selected cell.
    cell: Vec<u8>,
}

#[derive(Debug)]
struct OpenRow {
    first: u64,
    last: u64,
    text: Vec<u8>,
    /// The number of bars in the text.
    bars: usize,
}

impl Bordered {
    /// `head` has the previewed lines.
    pub(super) fn new(column: &Column, header: &Header, content: Content, head: &[Line]) -> Self {
        let borders = Borders::of(&header.text);

        // A prompt or a footer may follow a table's last border.
        let has_row_rules = after_borders(head, column).any(|line| {
            let is_header = column.separator.cells(&line.text) == header.cells;
            line.number > header.number + 2 && !is_header && borders.is_whole(&line.text)
        });
        let cell = Vec::new();
        Self { borders, content, has_row_rules, rule_width: 0, open: None, held: None, cell }
    }

    pub(super) fn line(&mut self, column: &Column, number: u64, line: &[u8], emit: Emit<'_>) {
        let text = lossy(line);
        if self.continues_open_row(column, line, &text, emit)
            || self.continues_held_row(column, &text)
        {
            return;
        }
        self.end(column, emit);

        let is_border = is_rule(&text) && !column.is_disguised_row(&text, false);
        if is_border {
            self.rule_width = width(&text);
        }

        let is_plain = number <= column.start || is_border;
        if !is_plain && self.borders.is_open(&text) && !duckdb::is_footer(&text) {
            let bars = text.matches(is_bar).count();
            self.open = Some(OpenRow { first: number, last: number, text: line.into(), bars });
        } else if !is_plain && (self.has_row_rules || is_continued(&text)) {
            let masked = self.borders.masked(&text);
            self.held = Some(Multiline::new(number, line, &masked, self.rule_width));
        } else {
            self.emit(column, Unit::line(number, line), None, emit);
        }
    }

    /// Ends a row that is still open or held.
    pub(super) fn end(&mut self, column: &Column, emit: Emit<'_>) {
        if let Some(OpenRow { first, last, text, .. }) = self.open.take() {
            let fault = (text.len() > MAX_LINE_BYTES).then_some(Fault::LongLine);
            self.emit(column, Unit { lines: first..last + 1, raw: &text }, fault, emit);
        }

        let Some(held) = self.held.take() else { return };
        let lines = held.number..held.number + held.further_lines + 1;
        if held.further_lines == 0 {
            return self.emit(column, Unit { lines, raw: &held.first }, None, emit);
        }

        // The clients trim and wrap the lines of a cell, so its value is lost.
        let first_cell = column.any_cell(&self.borders.masked(&lossy(&held.first)));
        let is_long = held.bytes() > MAX_LINE_BYTES;
        let joined = held.into_row();
        let fault = match column.any_cell(&joined) {
            _ if is_long => Some(Fault::LongLine),
            cell if cell != first_cell => Some(Fault::BrokenCell),
            _ => None,
        };
        self.emit(column, Unit { lines, raw: joined.as_bytes() }, fault, emit);
    }

    /// Appends the line to the open row if it continues that row. Returns whether it does.
    fn continues_open_row(
        &mut self,
        column: &Column,
        line: &[u8],
        text: &str,
        emit: Emit<'_>,
    ) -> bool {
        let Some(open) = &mut self.open else { return false };
        if self.borders.is_whole(text) || text.starts_with("+-") {
            return false;
        }

        open.last += 1;
        open.text.push(b'\n');
        open.text.extend_from_slice(line);
        open.bars += text.matches(is_bar).count();
        if self.borders.is_complete(open.bars, text) || open.text.len() > MAX_LINE_BYTES {
            self.end(column, emit);
        }
        true
    }

    /// Appends the line to the held row if it continues that row. Returns whether it does.
    fn continues_held_row(&mut self, column: &Column, line: &str) -> bool {
        let Some(held) = &mut self.held else { return false };
        let masked = self.borders.masked(line);

        // SQLite has no mark. A line with an id is a row, so that a stray border cannot hide one.
        let has_no_id = self.content == Content::Names
            || column.cell(&masked).is_some_and(|cell| cell.is_empty());
        let is_between_rules = self.has_row_rules && self.borders.is_whole(line) && has_no_id;
        let is_announced = held.announces(&masked) && width(line) <= self.rule_width;
        let is_border = is_rule(line) && !line.starts_with([' ', '|', '│']);

        let continues =
            (is_between_rules || is_announced) && !is_border && held.bytes() <= MAX_LINE_BYTES;
        if continues {
            held.push(&masked);
        }
        continues
    }

    /// Splits a unit at its borders, but not at the bars inside its cells.
    fn emit(&mut self, column: &Column, unit: Unit<'_>, fault: Option<Fault>, emit: Emit<'_>) {
        let text = lossy(unit.raw);
        let masked = self.borders.masked(&text);
        let raw = match &masked {
            Cow::Owned(masked) => masked.as_bytes(),
            Cow::Borrowed(_) => unit.raw,
        };

        let row = Row::new(Unit { raw, ..unit }, column, &mut self.cell);
        if !row.cell.contains(&INNER_BAR) {
            return emit(&Row { fault, ..row });
        }
        let unmask = |&byte| if byte == INNER_BAR { b'|' } else { byte };
        emit(&Row { cell: &Vec::from_iter(row.cell.iter().map(unmask)), fault, ..row });
    }
}

/// Returns the previewed lines that directly follow a horizontal border.
fn after_borders<'h>(head: &'h [Line], column: &Column) -> impl Iterator<Item = &'h Line> {
    head.windows(2).filter_map(|pair| {
        let is_border = !column.is_disguised_row(pair[0].rule.as_ref()?, false);
        (is_border && pair[0].number + 2 == pair[1].number).then_some(&pair[1])
    })
}
