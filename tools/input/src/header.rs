//! Finds the header, the separator and the selected column in the first lines of a table.
//!
//! A row that is mistaken for a header could hide a duplicate. So a guessed header needs evidence,
//! and a line without any is a row.

use crate::cells::Separator;
use crate::column::{Column, HeaderEvidence};
use crate::error::Error;
use crate::name::is_same_name;
use crate::number::decimal;
use crate::options::Content;
use crate::time::looks_like_time;
use crate::words::{contains_id, is_id_name, is_word_char, may_be_null};
use crate::wrapper::bare;

/// At most this many cells of a possible header are compared with their columns.
const MAX_COMPARED_COLUMNS: usize = 20;

/// One of the first lines of an input.
#[derive(Debug)]
pub(crate) struct Line {
    pub(crate) number: u64,
    pub(crate) text: String,
    /// The next line, if that is an underline or a table border such as `----`.
    pub(crate) rule: Option<String>,
    /// What the caller reads from the input.
    pub(crate) content: Content,
}

impl Line {
    /// Whether the line has an id, or a time if the caller reads times.
    fn has_value(&self) -> bool {
        if contains_id(&self.text) {
            return true;
        }
        self.content == Content::Times
            && (self.is_time(&self.text) || self.cells().iter().any(|cell| self.is_time(cell)))
    }

    /// Whether the whole line is one value, although it may have separators in it.
    fn is_single(&self) -> bool {
        is_single(&self.text) || (self.content == Content::Times && self.is_time(&self.text))
    }

    fn is_time(&self, text: &str) -> bool {
        looks_like_time(self.content.bare(text))
    }

    /// Splits the line at the separator that it suggests by itself.
    fn cells(&self) -> Vec<String> {
        self.separator(&[]).cells(&self.text)
    }

    /// Returns the cells that are not empty, each with its index.
    fn filled_cells(&self, separator: &Separator) -> Vec<(usize, String)> {
        let cells = separator.cells(&self.text).into_iter().enumerate();
        cells.filter(|(_, cell)| !cell.is_empty()).collect()
    }

    /// Returns the number of cells, with the separator that suits these rows.
    fn width(&self, rows: &[Self]) -> usize {
        self.separator(rows).cells(&self.text).len()
    }

    /// Whether no cell is empty.
    fn is_full(&self) -> bool {
        self.cells().iter().all(|cell| !cell.is_empty())
    }

    /// Whether the line has several values, with a usual separator between them.
    fn is_wide(&self) -> bool {
        !self.is_single() && self.text.contains([',', ';', '\t', '|'])
    }

    fn has_column_name(&self) -> bool {
        self.cells().iter().any(|cell| self.is_column_name(cell))
    }

    /// Whether the line has nothing that only a row would have: no id, number or null.
    fn may_be_header(&self) -> bool {
        let cells = self.cells();
        if cells.iter().any(|cell| self.is_value(cell)) {
            return false;
        }

        // Two stray quotes can turn a whole row into one cell, so look inside such a cell too.
        let is_joined = cells.len() == 1 && self.text.starts_with('"');
        if is_joined && self.text.split([',', ';', '\t']).any(|part| self.is_value(part)) {
            return false;
        }

        // A null is the value of a row, unless the line is plainly a header.
        let is_plainly_header = self.rule.is_some() || self.has_column_name();
        is_plainly_header || !cells.iter().any(|cell| may_be_null(bare(cell).text))
    }

    /// Whether the line may be a title above a table with this separator.
    fn may_be_title(&self, separator: char) -> bool {
        // Excel reads the separator from a line such as `sep=;`.
        let is_narrow = !self.text.contains(separator) || self.text.starts_with("sep=");
        is_narrow && self.rule.is_none() && !self.has_value()
    }

    /// Returns whether the cell is a number, or the kind of value that the caller reads.
    fn is_value(&self, cell: &str) -> bool {
        self.content.is_value(cell) || decimal(cell) != Ok(None)
    }

    /// Returns whether the cell is a typical column name, such as `order_id`.
    fn is_column_name(&self, cell: &str) -> bool {
        self.content.is_column_name(bare(cell).text)
    }

    /// Returns the candidates for this line's cell separator. The most likely one comes last,
    /// because `separator` picks the last of several equally good candidates.
    fn separators(&self) -> Vec<Separator> {
        if self.content == Content::Times && self.is_single() {
            return vec![Separator::NONE];
        }
        let is_framed = self.text.trim_start().starts_with(['|', '│']);
        let has_bars = self.text.contains(['|', '│']);
        if is_framed || (has_bars && self.rule.is_some()) {
            return vec![Separator::Bars { is_framed }];
        }
        let bytes = b"|,;\t".iter().filter(|byte| self.text.as_bytes().contains(byte));
        let otherwise = match &self.rule {
            Some(rule) if rule.trim().contains(' ') => Separator::underlined(rule),
            Some(_) => Separator::Bars { is_framed },
            None if self.text.contains(" | ") => Separator::Bars { is_framed },
            None => Separator::NONE,
        };
        bytes.copied().map(Separator::Byte).chain([otherwise]).collect()
    }

    /// Picks the cell separator. A good separator splits this line and the `rows` into the same
    /// number of cells, so the one that does so for the most rows wins. In a tie, the one that
    /// gives more cells wins.
    fn separator(&self, rows: &[Self]) -> Separator {
        if self.has_empty_first_cell(rows) {
            return Separator::Byte(b'|');
        }

        let best = self.separators().into_iter().max_by_key(|separator| {
            let count = separator.cells(&self.text).len();
            let alike = rows.iter().filter(|row| separator.cells(&row.text).len() == count);
            (count > 1, alike.count(), count)
        });
        best.unwrap_or(Separator::NONE)
    }

    /// Whether the line begins with a bar that is no frame, because another row has a cell before it.
    fn has_empty_first_cell(&self, rows: &[Self]) -> bool {
        let bars = |line: &Self| line.text.matches('|').count();
        let is_unframed = |row: &Self| !row.text.trim_start().starts_with('|');
        self.text.starts_with('|')
            && self.rule.is_none()
            && rows.iter().any(|row| is_unframed(row) && bars(row) == bars(self))
    }

    /// Returns the column at `index`, assuming that this line is the header. `lines` holds all
    /// previewed lines.
    fn as_header(&self, separator: Separator, index: usize, lines: &[Self]) -> Column {
        let count = separator.cells(&self.text).len();
        let rows = lines.iter().filter(|row| row.number > self.number && row.text != self.text);
        let column = Column::new(separator, index, count, rows.map(|row| &*row.text), self.content);
        Column { header: Some((self.number, self.text.clone())), start: self.number, ..column }
    }

    /// Like `as_header`, but returns `None` if this line is more likely a row.
    fn as_guessed_header(
        &self,
        separator: &Separator,
        index: usize,
        lines: &[Self],
    ) -> Option<Column> {
        let column = self.as_header(separator.clone(), index, lines);
        if self.rule.as_ref().is_some_and(|rule| !column.is_disguised_row(rule, true)) {
            return Some(column);
        }

        // Evidence for a header: a typical column name, or a cell that is unlike the values below
        // it.
        let cells = separator.cells(&self.text);
        let has_id_name = cells.iter().any(|cell| self.is_column_name(cell));
        let is_unlike_column = stands_out(cells.get(index)?, &column);
        // The selected column may lack a name, as the index of pandas does.
        let is_unlike_rows = match cells[index].is_empty() {
            true => self.has_cell_that_stands_out(separator, lines),
            false => is_unlike_column,
        };

        // Evidence against it: there are rows above this line, or its cell occurs again below.
        let (above, below) =
            lines.split_at(lines.partition_point(|line| line.number < self.number));
        let content = if self.content == Content::Names { Content::Ids } else { self.content };
        let is_among_rows = above.iter().any(|line| column.is_row(&line.text, content));
        let is_sure =
            is_unlike_column && (column.values.exclude_words() || (has_id_name && !is_among_rows));
        let is_repeated = !cells[index].is_empty()
            && below[1..].iter().any(|row| column.cell(&row.text).as_ref() == cells.get(index));

        let is_likely = (is_unlike_rows || has_id_name) && !is_among_rows && !is_repeated;
        let header_evidence = if is_sure { HeaderEvidence::Strong } else { HeaderEvidence::Weak };
        (is_sure || is_likely).then_some(Column { header_evidence, ..column })
    }

    /// Whether one of the first cells is unlike the values below it.
    fn has_cell_that_stands_out(&self, separator: &Separator, lines: &[Self]) -> bool {
        let cells = separator.cells(&self.text);
        for (index, cell) in cells.iter().enumerate().take(MAX_COMPARED_COLUMNS) {
            if stands_out(cell, &self.as_header(separator.clone(), index, lines)) {
                return true;
            }
        }
        false
    }
}

/// Whether a cell of a possible header is unlike the values of its column.
fn stands_out(cell: &str, column: &Column) -> bool {
    !cell.is_empty() && (column.values.is_empty() || !column.values.resemble(cell))
}

/// Whether the text is one word or one number.
pub(crate) fn is_single(text: &str) -> bool {
    let text = bare(text).text;
    text.chars().all(is_word_char) || decimal(text) != Ok(None)
}

/// Recognises a table with a header and a single column. `None` if the lines are not a table.
pub(crate) fn only_column(lines: &[Line]) -> Result<Option<Column>, Error> {
    let Some(Outline { header, separator, rows, .. }) = Outline::from_lines(lines) else {
        return Ok(None);
    };

    // If most rows have several values, the caller must select a column.
    let wide = rows.iter().filter(|row| !row.is_single() && row.filled_cells(&separator).len() > 1);
    if 2 * wide.count() > rows.len() {
        return Err(no_column(lines, None));
    }

    let Some(header) = header else { return Ok(None) };
    Ok(match &*header.filled_cells(&separator) {
        [(index, name)] if header.rule.is_some() || header.is_column_name(name) => {
            header.as_guessed_header(&separator, *index, lines)
        }
        // A column of times can have any name, and a string without a digit is not a time.
        [(index, name)] if header.content == Content::Times && !name.contains(char::is_numeric) => {
            let column = header.as_guessed_header(&separator, *index, lines);
            column.map(|column| Column { header_evidence: HeaderEvidence::Weak, ..column })
        }
        _ => None,
    })
}

/// Finds the column with this name. The first line that contains the name as a cell is taken as the
/// header.
pub(crate) fn named_column(lines: &[Line], name: &str) -> Result<Column, Error> {
    let usual = lines.iter().enumerate().map(|(i, line)| (line, line.separator(&lines[i..])));
    let spaced = Outline::from_lines(lines).filter(|outline| outline.separator == Separator::NONE);
    let spaced = spaced.and_then(|outline| Some((outline.header?, Separator::Blanks)));

    for (line, separator) in usual.chain(spaced) {
        let cells = separator.cells(&line.text);
        let mut found: Vec<_> = (0..cells.len()).filter(|&i| cells[i] == name).collect();
        if found.is_empty() {
            found.extend((0..cells.len()).filter(|&i| is_same_name(bare(&cells[i]).text, name)));
        }
        match *found {
            [] => {}
            [index] => return Ok(line.as_header(separator, index, lines)),
            _ => {
                let wanted = Some(name.into());
                return Err(Error::Column { wanted, found: cells, has_header: true });
            }
        }
    }
    Err(no_column(lines, Some(name)))
}

/// The column with this number, from 1 on.
pub(crate) fn numbered_column(
    lines: &[Line],
    number: usize,
    content: Content,
) -> Result<Column, Error> {
    let missing = || no_column(lines, Some(&number.to_string()));
    let Outline { header, mut separator, rows, start } =
        Outline::from_lines(lines).ok_or_else(missing)?;
    if separator == Separator::NONE && matches!(content, Content::Ids | Content::Texts) {
        separator = Separator::Blanks;
    }
    let cells = separator.cells(&header.or(usual_row(rows)).ok_or_else(missing)?.text);
    let index = number.checked_sub(1).filter(|&index| index < cells.len()).ok_or_else(missing)?;

    // Decide whether the first line is a header. It is one if it is underlined. In a column of ids,
    // it may also be a header if its cell has no digits. That test would not work for a column of
    // names, which often have no digits.
    let is_title = content != Content::Names
        && (!cells[index].contains(char::is_numeric)
            || (cells.len() > 1 && is_numbered_title(&cells[index], rows)));
    let header = header.filter(|header| header.rule.is_some() || is_title);
    if let Some(column) = header.and_then(|line| line.as_guessed_header(&separator, index, lines)) {
        return Ok(column);
    }

    let start = if content == Content::Names { 0 } else { start };
    let rows = lines.iter().filter(|row| row.number >= start).map(|row| &*row.text);
    Ok(Column { start, ..Column::new(separator, index, cells.len(), rows, content) })
}

/// Whether the cell is a title such as `id2`, rather than a value such as `id_1` above `id_2`.
fn is_numbered_title(cell: &str, rows: &[Line]) -> bool {
    let stem = cell.trim_end_matches(char::is_numeric);
    is_id_name(stem) && !rows.iter().any(|row| row.text.contains(stem))
}

/// Whether the cell consists of words and short numbers, as `is_over_age_21` and `AddressLine12` do.
fn is_wordy(cell: &str) -> bool {
    let runs = cell.split(|other: char| !other.is_ascii_digit()).filter(|run| !run.is_empty());
    cell.contains(char::is_alphabetic)
        && runs.clone().count() <= 2
        && runs.map(str::len).sum::<usize>() <= 6
}

/// Builds the error for a missing column, with the cells of the header or of the first row.
fn no_column(lines: &[Line], wanted: Option<&str>) -> Error {
    let mut found = Vec::new();
    let mut has_header = false;
    if let Some(Outline { header, separator, rows, .. }) = Outline::from_lines(lines) {
        found.extend(header.or(rows.first()).iter().flat_map(|line| separator.cells(&line.text)));
        has_header = header.is_some();
    }
    Error::Column { wanted: wanted.map(Into::into), found, has_header }
}

/// A guess at a table's header, separator and rows, made without knowing any column name.
struct Outline<'a> {
    header: Option<&'a Line>,
    separator: Separator,
    rows: &'a [Line],
    /// The number of the first line below the titles, or 0 if there are none.
    start: u64,
}

impl<'a> Outline<'a> {
    fn from_lines(lines: &'a [Line]) -> Option<Self> {
        // A title is a line above the table, such as the name of a report.
        let titles = count_of_titles(lines);
        let start = if titles == 0 { 0 } else { lines[titles].number };
        let lines = &lines[titles..];

        let at = HeaderSearch::new(lines).position();
        let header = at.map(|at| &lines[at]);
        let rows = &lines[at.map_or(0, |at| at + 1)..];
        let separator = header.or_else(|| usual_row(rows))?.separator(rows);
        Some(Self { header, separator, rows, start })
    }
}

/// The search for a header in the lines below the titles. Rows without ids may come between the
/// header and the first id. Each `by_` method tries one sign of a header, and returns its index.
struct HeaderSearch<'a> {
    lines: &'a [Line],
    /// The index of the first line with an id.
    first_id: Option<usize>,
    /// The lines above that one, or all lines if there is none.
    above: &'a [Line],
    /// The start of `above`, up to the first line that cannot be a header.
    wordy: &'a [Line],
}

impl<'a> HeaderSearch<'a> {
    fn new(lines: &'a [Line]) -> Self {
        let first_id = lines.iter().position(Line::has_value);
        let above = &lines[..first_id.unwrap_or(lines.len())];
        let wordy = &above[..above.iter().take_while(|line| line.may_be_header()).count()];
        Self { lines, first_id, above, wordy }
    }

    /// Returns the index of the header. The strongest signs are tried first.
    fn position(&self) -> Option<usize> {
        self.by_underline()
            .or_else(|| self.by_column_name())
            .or_else(|| self.by_full_cells())
            .or_else(|| self.by_place())
            .or_else(|| self.by_names_like_ids())
    }

    fn by_underline(&self) -> Option<usize> {
        self.confirmed(self.above.iter().position(|line| line.rule.is_some())?)
    }

    /// Finds a line with a typical column name, and prefers one without empty cells.
    fn by_column_name(&self) -> Option<usize> {
        let full = self.wordy.iter().rposition(|line| line.has_column_name() && line.is_full());
        if full.is_some() {
            return full;
        }
        self.confirmed(self.above.iter().rposition(Line::has_column_name)?)
    }

    /// Finds a line without empty cells, above the first id or else above the first other row.
    fn by_full_cells(&self) -> Option<usize> {
        if self.first_id.is_some()
            && let Some(at) = self.above.iter().rposition(Line::is_full)
            && self.lines[at].may_be_header()
        {
            return Some(at);
        }

        let has_other_row = self.wordy.len() < self.above.len();
        if has_other_row { self.wordy.iter().rposition(Line::is_full) } else { None }
    }

    /// Tries the line above the first id, or the first line if there is no id.
    fn by_place(&self) -> Option<usize> {
        match self.first_id {
            Some(first_id) => self.confirmed(first_id.checked_sub(1)?),
            None => self.confirmed(0),
        }
    }

    /// Some column names look like ids. The first line is still a header if it also has a typical
    /// name for an id column, which no row repeats.
    fn by_names_like_ids(&self) -> Option<usize> {
        let (first, rows) = self.lines.split_first()?;
        let names = first.cells();
        if self.first_id != Some(0) || !names.iter().all(|name| is_wordy(name)) {
            return None;
        }

        for name in &names {
            if is_id_name(name) && !rows.iter().any(|row| row.cells().contains(name)) {
                return Some(0);
            }
        }
        None
    }

    /// Returns the index, unless that line cannot be a header.
    fn confirmed(&self, at: usize) -> Option<usize> {
        self.lines.get(at)?.may_be_header().then_some(at)
    }
}

/// Returns the row that determines the width of a table without a header. This is the first row,
/// unless a row without quotes is wider, because stray quotes can hide cells.
fn usual_row(rows: &[Line]) -> Option<&Line> {
    let first = rows.first()?;
    let unquoted = rows.iter().find(|row| !row.text.contains('"'));
    unquoted.filter(|row| row.width(rows) > first.width(rows)).or(Some(first))
}

/// Returns the number of title lines above the table: leading lines that lack its separator.
fn count_of_titles(lines: &[Line]) -> usize {
    // The last lines may be a footer.
    let (upper, lower) = lines.split_at(2 * lines.len() / 3);
    // Two stray quotes can turn a whole row into one cell, which shows no separator.
    let mut wide = lower.iter().chain(upper.iter().rev()).filter(|row| row.is_wide());
    let Some(row) = wide.find(|row| !row.text.starts_with('"') || row.cells().len() > 1) else {
        return 0;
    };
    let separator = match row.separator(lines) {
        Separator::Byte(byte) if row.text.as_bytes().contains(&byte) => char::from(byte),
        _ => return 0,
    };

    let titles = lines.iter().take_while(|line| line.may_be_title(separator)).count();
    let rows = lines.iter().filter(|line| line.text.contains(separator)).count();
    // Accept the titles only if the rest looks like a table: at least three quarters of its lines
    // have the separator, and the titles do not outnumber them.
    let rest = lines.len() - titles;
    if rest > 0 && 4 * rows >= 3 * rest && rows >= titles { titles } else { 0 }
}
