//! Describes the selected column of a table, and distinguishes data rows from other lines.

use crate::cells::Separator;
use crate::encoding::lenient;
use crate::escape::excerpt;
use crate::options::Content;
use crate::stamp::may_have_fraction;
use crate::values::Values;
use crate::words::{is_empty_row, is_only_fence, is_only_row_count, is_rule};

/// Where the values of a table are.
#[derive(Debug)]
pub(crate) struct Column {
    pub(crate) separator: Separator,
    /// The index of the selected column.
    pub(crate) index: usize,
    /// The number of columns in the table.
    pub(crate) count: usize,
    /// The number and the text of the header's line.
    pub(crate) header: Option<(u64, String)>,
    pub(crate) header_evidence: HeaderEvidence,
    /// The number of the table's first line. The lines above it are titles, unless they look like
    /// rows.
    pub(crate) start: u64,
    pub(crate) values: Values,
    /// Whether the comma after each time could be a decimal comma, followed by milliseconds.
    pub(crate) may_cut_times: bool,
}

/// How sure it is that a table's header is not a data row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HeaderEvidence {
    /// The caller has named one of its cells, or it is underlined.
    Known,
    /// It was guessed, and is unlike the rows. A line that repeats all of it is a header again.
    Strong,
    /// It was guessed, and may be a row. A line that repeats it may then be a duplicate.
    Weak,
}

impl Column {
    /// A column without a header or titles. `rows` are some of its lines.
    pub(crate) fn new<'a>(
        separator: Separator,
        index: usize,
        count: usize,
        rows: impl Iterator<Item = &'a str>,
        content: Content,
    ) -> Self {
        let mut may_cut_times =
            content == Content::Times && index == 0 && separator == Separator::Byte(b',');
        let cells = rows.filter_map(|row| {
            let cell = cell_of(row, &separator, index, count)?;
            may_cut_times = may_cut_times && may_have_fraction(row);
            Some(cell)
        });
        let values = Values::new(cells, content);

        Self {
            separator,
            index,
            count,
            header: None,
            header_evidence: HeaderEvidence::Known,
            start: 0,
            values,
            may_cut_times,
        }
    }

    /// The selected cell, if the line is as wide as the table.
    pub(crate) fn cell(&self, line: &str) -> Option<String> {
        cell_of(line, &self.separator, self.index, self.count)
    }

    /// The selected cell, even if the line is shorter or longer than the table.
    pub(crate) fn any_cell(&self, line: &str) -> Option<String> {
        self.cell(line).or_else(|| self.separator.cells(line).into_iter().nth(self.index))
    }

    /// Whether a line above the header is a row. Sorting a file can move rows there.
    pub(crate) fn is_row(&self, line: &str, content: Content) -> bool {
        let cells = self.separator.cells(line);
        cells.get(self.index).is_some_and(|cell| content.is_value(content.bare(cell)))
            || (content != Content::Names
                && self.cell(line).is_some_and(|cell| self.values.resemble(&cell)))
    }

    /// Whether a line that looks like decoration is a row, such as `1 row affected,7` or `----,`.
    /// That requires a table of several columns, and a line with all its cells.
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

    /// Detects separate rows that look like one row with a line break in a quoted cell. That happens
    /// if quotes are ordinary characters, as in the TSV that databases write.
    ///
    /// `found` is the number of cells that the joined lines have.
    pub(crate) fn has_several_rows(&self, row: &[u8], found: usize, content: Content) -> bool {
        let Separator::Byte(separator) = self.separator else { return false };
        let row = lenient(row);

        // If the first line has a separator without a space after it, the table itself is not
        // written with spaces. A line that has them is then probably prose inside a cell.
        let may_be_prose = separator != b'\t'
            && !row.lines().next().is_some_and(|first| is_spaced(first, separator));

        let joined =
            JoinedLines { column: self, text: &row, separator, found, content, may_be_prose };
        row.lines().filter(|line| joined.is_row(line)).count() > 1
    }

    /// Whether two stray quotes have joined cells of a short row, so that `cell` is from another
    /// column.
    pub(crate) fn is_shifted(&self, row: &[u8], cell: &[u8]) -> bool {
        if !row.contains(&b'"') {
            return false;
        }

        let Some(own) = self.cell(&lenient(row)) else { return false };
        own != lenient(cell).trim() && self.values.resemble(&own)
    }

    /// Returns a note for the user if the header or the separator was an uncertain guess.
    /// `wide_title` is the first title that has as many cells as a row, with its line number.
    pub(crate) fn note(&self, wide_title: Option<&(u64, String)>) -> Option<String> {
        if self.may_cut_times && self.header.is_none() {
            let note = "the three digits after each time were read as the next column; if they \
                are milliseconds, replace the comma before them with a dot, and remove the text \
                after them";
            return Some(note.into());
        }

        let (number, line) = self.header.as_ref()?;
        let header = format!("line {number} was treated as a header: '{}'", excerpt(line));
        match (self.header_evidence, wide_title) {
            (HeaderEvidence::Known, _) | (HeaderEvidence::Strong, None) => None,
            (HeaderEvidence::Weak, None) => Some(header),
            (_, Some((number, title))) => Some(format!(
                "{header}, and line {number} as a title: '{}'; if that is wrong, pass the \
                 column's name with --column",
                excerpt(title)
            )),
        }
    }
}

/// Lines that quotes have joined into one row of a table.
struct JoinedLines<'a> {
    column: &'a Column,
    text: &'a str,
    separator: u8,
    /// The number of cells that the lines have together.
    found: usize,
    content: Content,
    may_be_prose: bool,
}

impl JoinedLines<'_> {
    /// Whether one of the lines looks like a row of its own.
    fn is_row(&self, line: &str) -> bool {
        let Some(cell) = self.cell(line) else { return false };
        let Column { index, count, values, .. } = self.column;

        match self.content {
            content if content.is_value(content.bare(&cell)) => true,
            // Any string is a valid name, but a cell rarely has exactly as many tabs as a row.
            Content::Names => self.is_tabbed() && *count > 1 && self.text.matches('"').count() == 2,
            // A line such as `Dear Ann,` also has an empty last cell.
            _ if cell.is_empty() => self.is_tabbed() || index + 1 < *count,
            _ => values.resemble(&cell) && !(self.may_be_prose && is_spaced(line, self.separator)),
        }
    }

    /// The selected cell, if the line is as wide as the table or as the joined row.
    fn cell(&self, line: &str) -> Option<String> {
        let Column { separator, index, .. } = self.column;
        self.column.cell(line).or_else(|| cell_of(line, separator, *index, self.found))
    }

    fn is_tabbed(&self) -> bool {
        self.separator == b'\t'
    }
}

/// Whether each separator has a space after it, as a comma in a sentence does.
fn is_spaced(line: &str, separator: u8) -> bool {
    line.split(char::from(separator)).skip(1).all(|cell| cell.starts_with(' '))
}

/// The cell at `index`, if the line has `count` cells with its quotes or without them.
fn cell_of(line: &str, separator: &Separator, index: usize, count: usize) -> Option<String> {
    let cell = |line: &str| {
        let cells = separator.cells(line);
        (cells.len() == count).then(|| cells.into_iter().nth(index))?
    };
    cell(line).or_else(|| cell(&line.replace('"', "")))
}
