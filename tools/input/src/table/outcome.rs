//! Decides what each row of a table gives. This is the only part of the table reader that skips.

use memchr::memmem;

use super::row::Row;
use crate::cells::Separator;
use crate::column::Column;
use crate::doubt::{Doubt, Origin};
use crate::duckdb;
use crate::encoding::lossy;
use crate::error::Fault;
use crate::guard;
use crate::name::Key;
use crate::options::{Content, Options};
use crate::record::fault_of_name;
use crate::skip::Skip;
use crate::unit::Outcome;
use crate::words::{
    is_decoration, is_only_row_count, is_rule, kind_of_decoration, padded_row_count,
};

/// What the earlier rows mean for the outcome of the next one.
#[derive(Debug)]
pub(super) struct Judge {
    pub(super) options: Options,
    /// The key, if the caller has selected the column as one.
    key: Option<Key>,
    /// The selected cell of the header.
    name: Option<String>,
    /// All cells of the header, or only the selected one if the header is a guess.
    names: Vec<String>,
    /// The union of their [`length_bit`]s, which rules out most cells without comparing them.
    name_lengths: u64,
    /// The selected cells of the titles and of a guessed header. A row that repeats one of them is
    /// refused, because the skipped line may have been a row, and so a duplicate.
    guessed: Vec<Guessed>,
    /// The selected cells of the rows above the header. A title that repeats one is a row.
    cells_above: Vec<String>,
    /// The number of the last header, and how many lines were skipped below it.
    last_header: u64,
    skipped_lines: u64,
    /// Whether a count such as `(3 rows)` has ended the table. Empty lines after it are not rows.
    has_ended: bool,
    /// Whether the table is DuckDB's.
    has_types: bool,
}

/// The selected cell of a line that was skipped on a guess.
#[derive(Debug)]
struct Guessed {
    number: u64,
    cell: String,
    /// Whether the line is as wide as the table.
    is_full: bool,
}

impl Judge {
    pub(super) fn new(column: &Column, options: &Options) -> Self {
        let name =
            column.header.as_ref().and_then(|header| header.cells.get(column.index).cloned());
        let names = match &column.header {
            Some(header) if !header.is_guess => header.cells.clone(),
            _ => Vec::from_iter(name.clone()),
        };

        Self {
            options: options.clone(),
            key: options.key.as_deref().map(Key::new),
            name,
            name_lengths: names.iter().fold(0, |bits, name| bits | length_bit(name.as_bytes())),
            names,
            guessed: Vec::new(),
            cells_above: Vec::new(),
            last_header: 0,
            skipped_lines: 0,
            has_ended: false,
            has_types: false,
        }
    }

    /// A quick test that a line below the table's start is neither a header nor decoration, and
    /// repeats no title. The only decoration that begins with a letter, a digit or a quote is a count
    /// of rows.
    #[inline]
    pub(super) fn is_surely_row(&self, line: &[u8], cell: &[u8]) -> bool {
        line.first().is_some_and(|&first| first.is_ascii_alphanumeric() || first == b'"')
            && line.iter().find(|byte| !byte.is_ascii_digit()) != Some(&b' ')
            && self.is_new(cell)
    }

    /// The same test for a table with bars, whose lines begin with padding. A border has no letters,
    /// and a count of rows has spaces.
    fn is_surely_padded_row(&self, column: &Column, row: &Row<'_>) -> bool {
        matches!(column.separator, Separator::Bars { .. })
            && row.unit.number() > self.last_header + 1
            && row.cell.first().is_some_and(u8::is_ascii_alphanumeric)
            && !row.cell.contains(&b' ')
            && self.is_new(row.cell)
    }

    /// Whether the cell is in neither the header nor a title.
    #[inline]
    fn is_new(&self, cell: &[u8]) -> bool {
        let cell = cell.trim_ascii();
        !self.is_in_header(cell) && self.guessed(cell).is_none()
    }

    #[inline]
    fn is_in_header(&self, cell: &[u8]) -> bool {
        self.name_lengths & length_bit(cell) != 0
            && self.names.iter().any(|name| name.as_bytes() == cell)
    }

    pub(super) fn outcome<'r>(&mut self, column: &Column, row: &Row<'r>) -> Outcome<'r> {
        let number = row.unit.number();
        let is_row =
            self.is_surely_row(row.unit.raw, row.cell) || self.is_surely_padded_row(column, row);
        if number <= column.start || !is_row {
            let text = lossy(row.unit.raw);
            if let Some(skip) = self.skip(column, row, &text) {
                self.count(skip, row, &text);
                return match &self.key {
                    Some(key) if skip != Skip::Header => guard::skip_or_refuse(&text, key, skip),
                    _ => Outcome::Skipped(skip),
                };
            }
        }

        match self.fault(column, row) {
            None if row.filled == 0 => Outcome::Skipped(Skip::Empty),
            None => Outcome::Value(row.cell),
            Some(fault) => Outcome::Invalid(fault),
        }
    }

    /// Returns why the line is not a data row, or `None` if it is one.
    fn skip(&mut self, column: &Column, row: &Row<'_>, text: &str) -> Option<Skip> {
        let number = row.unit.number();
        if number < column.start {
            return self.above_table(column, number, text);
        }

        match &column.header {
            Some(header) if header.number == number => {
                let is_safe = !header.is_guess || self.remember(column, number, text);
                is_safe.then_some(Skip::Header)
            }
            _ if self.repeats_header(column, row, text) => Some(Skip::Header),
            _ => self.decoration(column, number, text),
        }
    }

    /// Lines above the table are titles, unless they are rows with a value. Sorting a file can move
    /// rows there.
    fn above_table(&mut self, column: &Column, number: u64, text: &str) -> Option<Skip> {
        if is_rule(text) && !column.is_disguised_row(text, false) {
            return Some(Skip::Decoration);
        }

        let content = self.options.content;
        let cell = column.any_cell(text).unwrap_or_default();
        let cells = column.separator.cells(text);
        let is_full = cells.len() == column.count && !cells.iter().any(String::is_empty);
        let may_be_short = is_full && !column.has_long_ids && content != Content::Names;

        if content.is_long(content.bare(&cell)) || (may_be_short && self.options.is_value(&cell)) {
            self.cells_above.push(cell);
            return None;
        }
        self.remember(column, number, text).then_some(Skip::Title)
    }

    /// Remembers the selected cell of a line that is skipped on a guess. Returns `false` if skipping
    /// the line would hide a duplicate of an earlier one.
    fn remember(&mut self, column: &Column, number: u64, text: &str) -> bool {
        let Some(cell) = column.any_cell(text).filter(|cell| !cell.is_empty()) else { return true };
        let is_full = column.cell(text).is_some();
        let is_value = self.options.is_value(&cell);

        // Without a scheme, any word may turn out to be an id. A short title is no row if the caller
        // knows the header.
        let is_guess = column.header.as_ref().is_none_or(|header| header.is_guess);
        let may_be_id = match self.options.content {
            Content::Texts => is_guess || is_full,
            _ if is_guess => is_value || (is_full && self.options.scheme.is_none()),
            _ => is_value && is_full,
        };
        if !may_be_id || !self.options.may_seek_duplicates() {
            return true;
        }

        match self.guessed(cell.as_bytes()) {
            // A short title may begin with the same word as another, or as the header.
            Some(earlier) if is_value || (earlier.is_full && is_full) => return false,
            None if self.cells_above.contains(&cell) => return false,
            _ => self.guessed.push(Guessed { number, cell, is_full }),
        }
        true
    }

    /// Whether the line has the header's cells again, as where files were concatenated.
    fn repeats_header(&self, column: &Column, row: &Row<'_>, text: &str) -> bool {
        let Some(header) = &column.header else { return false };
        let has_name =
            self.name.as_ref().is_some_and(|name| name.as_bytes() == row.cell.trim_ascii());

        // Where any text is a value, the copy of a doubtful header may be a row.
        let may_be_row = match self.options.content {
            Content::Names => column.count == 1,
            Content::Texts => header.is_guess && matches!(column.separator, Separator::Byte(_)),
            Content::Ids | Content::Times => false,
        };
        has_name && !may_be_row && column.separator.cells(text) == header.cells
    }

    /// Whether the row names the selected column and another one, but differs from the header.
    fn is_other_header(&self, column: &Column, row: &Row<'_>) -> bool {
        let Some(name) = &self.name else { return false };
        if row.cell.is_empty() || !self.is_in_header(row.cell.trim_ascii()) {
            return false;
        }

        let cells = column.separator.cells(&lossy(row.unit.raw));
        let is_other_name =
            |cell: &String| !cell.is_empty() && cell != name && self.is_in_header(cell.as_bytes());
        cells.contains(name) && cells.iter().any(is_other_name) && cells != self.names
    }

    /// Returns the kind of a line that is, as a whole, empty, a border, a count of rows or the like.
    fn decoration(&mut self, column: &Column, number: u64, text: &str) -> Option<Skip> {
        let is_below_header = self.last_header > 0 && number == self.last_header + 1;
        let has_bars = matches!(column.separator, Separator::Bars { .. });

        if has_bars && is_below_header && duckdb::is_row_of_types(text) {
            self.has_types = true;
            return Some(Skip::Decoration);
        }
        if (self.has_types && duckdb::is_footer(text))
            || self.is_padded_footer(column, number, text)
        {
            return Some(Skip::Decoration);
        }
        if !is_decoration(text) {
            return None;
        }

        let kind = kind_of_decoration(text);
        let is_disguised = column.is_disguised_row(text, is_below_header);
        match column.separator {
            // A row such as `--,--` has only missing values, and counts as empty.
            _ if is_disguised && kind != Skip::Empty => None,
            _ if is_below_header && is_rule(text) && !is_disguised => Some(Skip::Decoration),
            // In a CSV file of names, a line such as `----` may be a real name.
            Separator::Byte(_) if self.options.content == Content::Names && is_rule(text) => None,
            // An empty row of such a table has bars.
            Separator::Bars { is_framed } if is_framed || column.count > 1 => {
                Some(Skip::Decoration)
            }
            _ if self.has_ended => Some(Skip::Decoration),
            _ => Some(kind),
        }
    }

    /// Whether the line is a footer such as `(3 rows),,`. It has all its cells, so only its number,
    /// which counts the rows above it, tells it from a row.
    fn is_padded_footer(&self, column: &Column, number: u64, text: &str) -> bool {
        // If any text is an id, skipping the footer's text could hide a duplicate.
        if self.options.content == Content::Texts && column.index == 0 {
            return false;
        }

        let rows_above = number.saturating_sub(self.last_header + self.skipped_lines + 1);
        padded_row_count(text) == Some(rows_above)
    }

    /// Takes note of a skipped line.
    fn count(&mut self, skip: Skip, row: &Row<'_>, text: &str) {
        if skip == Skip::Header {
            self.last_header = row.unit.lines.end - 1;
            self.skipped_lines = 0;
            self.has_ended = false;
        } else {
            self.skipped_lines += 1;
            self.has_ended |= is_only_row_count(text) || padded_row_count(text).is_some();
        }
    }

    /// Returns why a data row gives no value.
    fn fault(&self, column: &Column, row: &Row<'_>) -> Option<Fault> {
        let &Row { cell, found, filled, .. } = row;
        let expected = column.count;
        if row.fault.is_some() || filled == 0 {
            return row.fault.clone();
        }
        if self.is_other_header(column, row) {
            return Some(Fault::OtherHeader);
        }

        // In a row with too many cells, the selected column may hold some other value. For example,
        // an unquoted `Smith, John` in CSV shifts all later cells by one, and so does a label in
        // front of the row. If blanks separate the cells, too few cells shift them as well.
        let is_shifted = found < expected
            && (column.separator == Separator::Blanks || self.has_joined_cells(column, row));
        if found <= column.index || filled > expected || is_shifted {
            return Some(Fault::Cells { found, expected });
        }

        if cell.is_empty() {
            return Some(Fault::Empty);
        }
        if let Some(guessed) = self.guessed(cell.trim_ascii()) {
            return Some(Fault::LikeSkipped(guessed.number));
        }
        if self.options.content == Content::Names && !self.options.is_exact {
            return doubt_about_name(column, row).map(|doubt| fault_of_name(cell, doubt));
        }
        None
    }

    /// Whether two stray quotes have joined cells of a short row, so that its selected cell is from
    /// another column.
    fn has_joined_cells(&self, column: &Column, row: &Row<'_>) -> bool {
        if !row.unit.raw.contains(&b'"') {
            return false;
        }

        let own = column.cell(&lossy(row.unit.raw));
        own.is_some_and(|own| {
            own.as_bytes() != row.cell.trim_ascii() && self.options.may_be_value(&own)
        })
    }

    #[inline]
    fn guessed(&self, cell: &[u8]) -> Option<&Guessed> {
        self.guessed.iter().find(|guessed| guessed.cell.as_bytes() == cell)
    }
}

#[inline]
const fn length_bit(cell: &[u8]) -> u64 {
    1 << (cell.len() % 64)
}

/// Returns why the selected name may differ from the value that was exported.
fn doubt_about_name(column: &Column, row: &Row<'_>) -> Option<Doubt> {
    let Column { separator, count, .. } = column;
    let name = str::from_utf8(row.cell).ok()?;
    let raw = row.unit.raw;
    let is_padded = matches!(separator, Separator::Bars { .. });

    if column.header.as_ref().is_some_and(|header| header.cells == [name]) {
        return Some(Doubt::Header);
    }

    // SQL clients do not quote line breaks. A value with one therefore leaves a short row, or a
    // row that holds only the rest of that value.
    let is_short = row.found < *count && (is_padded || *separator == Separator::Byte(b'|'));
    let is_alone = || {
        let mut filled = 0;
        separator.split(raw, &mut |cell| filled += usize::from(!cell.is_empty()));
        *count > 1 && filled == 1
    };
    if is_short || (is_padded && is_alone()) {
        return Some(Doubt::Fragment);
    }

    // Clients align text to the left and numbers to the right, and expand tabs to spaces.
    if is_padded && name.contains(char::is_alphabetic) {
        let is_indented = memmem::find_iter(raw, name).any(|at| raw[..at].ends_with(b"  "));
        if is_indented || name.contains("  ") {
            return Some(Doubt::Padding);
        }
    }

    let is_csv = matches!(separator, Separator::Byte(b',' | b';'));
    Doubt::about(name, if is_csv { Origin::Csv } else { Origin::Table })
}
