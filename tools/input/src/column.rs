//! Describes the selected column of a table, and distinguishes data rows from other lines.

use crate::cells::{Quotes, Separator};
use crate::encoding::lossy;
use crate::words::{is_empty_row, is_only_fence, is_only_row_count, is_rule};

/// Where the values of a table are.
#[derive(Debug)]
pub(crate) struct Column {
    pub(crate) separator: Separator,
    /// The index of the selected column.
    pub(crate) index: usize,
    /// The number of columns in the table.
    pub(crate) count: usize,
    pub(crate) header: Option<Header>,
    /// The number of the table's first line. The lines above it are titles, unless they are rows
    /// with a value.
    pub(crate) start: u64,
    /// Whether the first row has a long id. A year in a title is then no value of the column.
    pub(crate) has_long_ids: bool,
}

/// The line that names a table's columns.
#[derive(Debug)]
pub(crate) struct Header {
    pub(crate) number: u64,
    pub(crate) text: String,
    pub(crate) cells: Vec<String>,
    /// Whether the caller has neither named one of its cells nor declared it.
    pub(crate) is_guess: bool,
}

impl Column {
    /// Creates a column without a header or titles.
    pub(crate) fn new(separator: Separator, index: usize, count: usize) -> Self {
        Self { separator, index, count, header: None, start: 0, has_long_ids: false }
    }

    /// The selected cell, if the line is as wide as the table.
    pub(crate) fn cell(&self, line: &str) -> Option<String> {
        self.cell_among(self.count, line)
    }

    /// The selected cell, if the line has `count` cells with its quotes or without them.
    pub(crate) fn cell_among(&self, count: usize, line: &str) -> Option<String> {
        let cell = |line: &str| {
            let mut selected = None;
            let mut found = 0;
            let quotes = self.separator.split(line.as_bytes(), &mut |cell| {
                if found == self.index {
                    selected = Some(lossy(cell).trim().to_owned());
                }
                found += 1;
            });

            let is_whole_row = found == count && quotes != Quotes::Open;
            if is_whole_row { selected } else { None }
        };

        match cell(line) {
            None if line.contains('"') => cell(&line.replace('"', "")),
            found => found,
        }
    }

    /// The selected cell, even if the line is shorter or longer than the table.
    pub(crate) fn any_cell(&self, line: &str) -> Option<String> {
        self.cell(line).or_else(|| self.separator.cells(line).into_iter().nth(self.index))
    }

    /// Whether a line that looks like decoration is a row, such as `----,`. That requires a table of
    /// several columns, and a line with all its cells.
    pub(crate) fn is_disguised_row(&self, line: &str, is_below_header: bool) -> bool {
        let cells = self.separator.cells(line);
        if self.count == 1 || cells.len() < self.count || is_empty_row(line) {
            return false;
        }

        // A footer can have commas of its own, as in `2 rows in set, 1 warning (0.00 sec)`.
        if self.separator == Separator::Byte(b',') && is_only_row_count(line) {
            return false;
        }

        // If only spaces separate the cells, the words of any footer would pass as cells.
        let is_spaced = matches!(self.separator, Separator::Aligned(_) | Separator::Blanks);
        if !is_rule(line) {
            let is_marker = is_only_row_count(line) || is_only_fence(line) || line == r"\.";
            return !(is_spaced && is_marker);
        }

        // A border crosses all columns. SQL clients pad the cells of a row, but not those of a border.
        let has_gap = cells.iter().take(self.count).any(String::is_empty);
        match self.separator {
            _ if is_spaced => has_gap && line.trim() != line,
            _ if has_gap => true,
            // People draw rules anywhere. Shorter runs may stand for missing values.
            _ if ["---", "===", "───", "═══"].iter().any(|run| line.contains(run)) => {
                false
            }
            Separator::Bars { .. } => !is_below_header && line.trim().contains(' '),
            _ => !is_below_header,
        }
    }
}
