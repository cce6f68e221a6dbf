//! Joins the lines of a row whose cells contain line breaks, as psql and SQLite print it.
//!
//! Both clients keep each cell inside its column, so each further line looks like a row. psql marks a
//! cell that continues. SQLite draws a border between all rows of such a table.

use crate::bars::{is_bar, width};

/// SQLite breaks a longer line at this width, without any mark.
const WRAP_WIDTH: usize = 60;

/// The lines of one row so far. Their inner bars are masked.
#[derive(Debug)]
pub(crate) struct Multiline {
    /// The number of the first line.
    pub(crate) number: u64,
    /// The number of lines after it.
    pub(crate) further_lines: u64,
    /// The first line as it was read, in any encoding.
    pub(crate) first: Vec<u8>,
    /// The text between two bars, or between a bar and the end of the line.
    cells: Vec<Cell>,
    /// The width of the border under the header, which is where psql marks the last column.
    table_width: usize,
}

#[derive(Debug)]
struct Cell {
    text: String,
    /// Whether its last line has psql's mark.
    is_marked: bool,
    /// Whether its last line has the width at which SQLite wraps.
    is_wrapped: bool,
}

impl Multiline {
    pub(crate) fn new(number: u64, line: &[u8], masked: &str, table_width: usize) -> Self {
        let cells = cells(masked, table_width);
        Self { number, further_lines: 0, first: line.into(), cells, table_width }
    }

    /// Returns the number of bytes in the cells.
    pub(crate) fn bytes(&self) -> usize {
        self.cells.iter().map(|cell| cell.text.len()).sum()
    }

    /// Returns whether psql has announced this line. A value such as `C++` can look like a mark, so
    /// the line must also be empty in all other columns.
    pub(crate) fn announces(&self, line: &str) -> bool {
        let next = cells(line, self.table_width);
        let mut pairs = self.cells.iter().zip(&next);
        self.cells.iter().any(|cell| cell.is_marked)
            && next.len() == self.cells.len()
            && pairs.all(|(above, cell)| above.is_marked || cell.text.is_empty())
    }

    /// Appends each cell of the line to the cell above it.
    pub(crate) fn push(&mut self, line: &str) {
        self.further_lines += 1;
        for (above, cell) in self.cells.iter_mut().zip(cells(line, self.table_width)) {
            if above.is_marked || !above.is_wrapped {
                above.text.push('\n');
            }
            above.text += &cell.text;
            above.is_marked = cell.is_marked;
            above.is_wrapped = cell.is_wrapped;
        }
    }

    /// Returns the row with its whole cells between bars. Splitting it trims the empty lines of
    /// shorter cells.
    pub(crate) fn into_row(self) -> String {
        let texts: Vec<_> = self.cells.into_iter().map(|cell| cell.text).collect();
        format!(" {} ", texts.join(" | "))
    }
}

/// Splits a line into its cells, without their marks and padding.
fn cells(line: &str, table_width: usize) -> Vec<Cell> {
    let parts: Vec<_> = line.split(is_bar).collect();

    let mut cells = Vec::new();
    for (index, part) in parts.iter().enumerate() {
        // psql does not pad the last column, unless a mark follows. With only one column, no empty
        // cell can confirm the mark, so it must be exactly at the edge.
        let is_padded = index + 1 < parts.len()
            || (index > 0 && part.ends_with(" +"))
            || width(line) == table_width;
        let may_be_marked = is_padded && part.starts_with(' ');
        let unmarked = if may_be_marked { part.strip_suffix(['+', '↵']) } else { None };

        let text = unmarked.unwrap_or(part).trim_end();
        let text = text.strip_prefix(' ').unwrap_or(text);
        let is_wrapped = width(text) == WRAP_WIDTH && width(part) == WRAP_WIDTH + 2;
        cells.push(Cell { text: text.into(), is_marked: unmarked.is_some(), is_wrapped });
    }
    cells
}
