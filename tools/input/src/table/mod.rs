//! Reads one column of a table.
//!
//! `quoted` and `bordered` cut the lines into rows, and cannot skip. `outcome` decides what each row
//! gives.

mod bordered;
mod outcome;
mod quoted;
mod row;

use self::bordered::Bordered;
use self::outcome::Judge;
use self::quoted::Quoted;
use self::row::Row;
use crate::cells::{Separator, unquoted_cell};
use crate::column::Column;
use crate::doubt::{Doubt, Origin};
use crate::encoding::lossy;
use crate::error::{Fault, MAX_LINE_BYTES};
use crate::head::Line;
use crate::options::{Content, Options};
use crate::record::{MIN_ROW_COLUMNS, Record, Sink, Value};
use crate::skip::Skip;
use crate::unit::Outcome;

/// Reads the rows of a table.
#[derive(Debug)]
pub(crate) struct Table {
    column: Column,
    cutter: Cutter,
    reporter: Reporter,
}

/// Cuts lines into rows.
#[derive(Debug)]
enum Cutter {
    Quoted(Box<Quoted>),
    Bordered(Box<Bordered>),
}

/// Passes the outcome of each row to a sink.
#[derive(Debug)]
struct Reporter {
    judge: Judge,
    /// A buffer for [`Sink::row_start`].
    row_start: Vec<u8>,
}

impl Table {
    /// Creates a table reader. `head` has the previewed lines.
    pub(crate) fn new(column: Column, options: &Options, head: &[Line]) -> Self {
        let cutter = match (&column.separator, &column.header) {
            (Separator::Bars { .. }, Some(header)) => {
                Cutter::Bordered(Bordered::new(&column, header, options.content, head).into())
            }
            _ => Cutter::Quoted(Quoted::new(options).into()),
        };
        let reporter = Reporter { judge: Judge::new(&column, options), row_start: Vec::new() };
        Self { column, cutter, reporter }
    }

    /// Whether the table is CSV or TSV with several columns. Only its lines may take
    /// [`plain_line`](Self::plain_line).
    pub(crate) fn is_delimited(&self) -> bool {
        self.column.separator.delimiter().is_some()
    }

    /// The fast path of [`line`](Self::line), for a complete row of CSV or TSV that has no quotes.
    /// Returns `false`, and does nothing, for any other line.
    #[inline]
    pub(crate) fn plain_line(&mut self, number: u64, line: &str, sink: &mut impl Sink) -> bool {
        let Some(cell) = self.plain_cell(number, line) else { return false };

        self.reporter.pass_on(&self.column, line.as_bytes(), true, sink);
        if self.column.count >= MIN_ROW_COLUMNS {
            sink.row(line.as_bytes());
        }
        if !sink.take_plain(number, cell, None) {
            let content = self.reporter.judge.options.content;
            sink.record(Record { number, value: Value::read(cell.as_bytes(), content) });
        }
        true
    }

    /// Returns the selected cell, if the line can take the fast path.
    fn plain_cell<'l>(&self, number: u64, line: &'l str) -> Option<&'l str> {
        let Column { separator, index, count, start, .. } = &self.column;
        let is_plain = matches!(&self.cutter, Cutter::Quoted(quoted) if quoted.is_between_rows())
            && number > *start
            && line.len() <= MAX_LINE_BYTES;
        if !is_plain {
            return None;
        }

        let cell = unquoted_cell(line, separator.delimiter()?, *index, *count)?;
        let judge = &self.reporter.judge;
        let is_row = judge.is_surely_row(line.as_bytes(), cell.as_bytes());
        let is_doubtful =
            judge.options.content == Content::Names && Doubt::about(cell, Origin::Table).is_some();
        (is_row && !is_doubtful && !cell.is_empty()).then_some(cell)
    }

    /// Reads the next line.
    pub(crate) fn line(&mut self, number: u64, line: &[u8], sink: &mut dyn Sink) {
        let Self { column, cutter, reporter } = self;
        let emit = &mut |row: &Row<'_>| reporter.report(column, row, sink);
        match cutter {
            Cutter::Quoted(quoted) => quoted.line(column, number, line, emit),
            Cutter::Bordered(bordered) => bordered.line(column, number, line, emit),
        }
    }

    /// Ends a row that is still open. If its quote is not closed, `fault` replaces the usual fault.
    pub(crate) fn end(&mut self, fault: Option<Fault>, sink: &mut dyn Sink) {
        let Self { column, cutter, reporter } = self;
        let emit = &mut |row: &Row<'_>| reporter.report(column, row, sink);
        match cutter {
            Cutter::Quoted(quoted) => quoted.end(column, fault, emit),
            Cutter::Bordered(bordered) => bordered.end(column, emit),
        }
    }
}

impl Reporter {
    fn report(&mut self, column: &Column, row: &Row<'_>, sink: &mut dyn Sink) {
        let raw = row.unit.raw;
        let mut outcome = self.judge.outcome(column, row);
        let Options { content, has_rows, .. } = self.judge.options;

        // Turning a client's table into CSV takes the text of all cells.
        let is_delimited = matches!(column.separator, Separator::Byte(_));
        let is_written = matches!(outcome, Outcome::Value(_) | Outcome::Skipped(Skip::Header));
        if has_rows && !is_delimited && is_written && lossy(raw).contains('\u{fffd}') {
            outcome = Outcome::Invalid(Fault::Encoding);
        }

        match outcome {
            Outcome::Skipped(Skip::Title | Skip::Decoration) if has_rows && is_delimited => {
                sink.row_start(raw);
            }
            Outcome::Skipped(Skip::Title | Skip::Decoration) => {}
            _ => self.pass_on(column, raw, row.found == column.count && row.fault.is_none(), sink),
        }
        if matches!(outcome, Outcome::Value(_)) && column.count >= MIN_ROW_COLUMNS {
            sink.row(raw);
        }
        row.unit.report(outcome, content, sink);
    }

    /// Passes the row's text to `Sink::row_start`, if the caller asked for rows. A full row of CSV
    /// or TSV keeps its text, so it need not be split again.
    #[inline]
    fn pass_on(&mut self, column: &Column, row: &[u8], is_full: bool, sink: &mut dyn Sink) {
        match column.separator.delimiter() {
            _ if !self.judge.options.has_rows => {}
            Some(delimiter) if is_full => {
                row.clone_into(&mut self.row_start);
                self.row_start.push(delimiter);
                sink.row_start(&self.row_start);
            }
            _ => sink.row_start(&column.separator.row_start(row, column.count)),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;
    use crate::header::named_column;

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
            self.0.push(format!("row {}", lossy(row)));
        }

        fn skipped(&mut self, number: u64, skip: Skip) {
            self.0.push(format!("{number} {skip:?}"));
        }

        fn row_start(&mut self, text: &[u8]) {
            self.0.push(format!("start {}", lossy(text)));
        }
    }

    fn calls(rows: &[Vec<&str>], name: &str, has_fast_path: bool) -> Calls {
        let header = Line { number: 1, text: HEADER.into(), rule: None, content: Content::Ids };
        let column = named_column(&[header], name, &Options::ids()).unwrap();
        let mut table = Table::new(column, &Options::ids().with_rows(), &[]);

        let mut calls = Calls::default();
        let lines = [HEADER.into()].into_iter().chain(rows.iter().map(|cells| cells.join(",")));
        for (number, line) in (1..).zip(lines) {
            if !(has_fast_path && table.plain_line(number, &line, &mut calls)) {
                table.line(number, line.as_bytes(), &mut calls);
            }
        }
        table.end(None, &mut calls);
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
