//! Finds the header, the separator and the selected column in the first lines of a table.
//!
//! A row that is mistaken for a header is lost. So if a line may be either, the search fails with
//! [`Error::Header`], and the caller must say which it is.

use idgen_support::escape::excerpt;

use crate::cells::{Quotes, Separator};
use crate::column::{Column, Header};
use crate::error::Error;
use crate::head::Line;
use crate::name::is_same_name;
use crate::number::decimal;
use crate::options::{Content, Options};
use crate::words::{contains_id, is_id_name, may_be_null};
use crate::wrapper::bare;

/// Finds the column with this name. The first line that has the name as a cell is the header.
pub(crate) fn named_column(lines: &[Line], name: &str, options: &Options) -> Result<Column, Error> {
    let lines = &*rows_of(lines, options);
    let usual = lines.iter().enumerate().map(|(at, line)| (line, line.separator(&lines[at..])));

    // If only blanks separate the columns, any word of a sentence would pass as a name.
    let is_spaced = || {
        Search::new(lines, None, options).is_some_and(|search| search.separator == Separator::NONE)
    };
    let above_ids = lines.iter().take_while(|line| !contains_id(&line.text));
    let spaced = above_ids.map(|line| (line, Separator::Blanks));

    for (line, separator) in usual.chain(spaced) {
        let cells = separator.cells(&line.text);
        let mut found: Vec<_> = (0..cells.len()).filter(|&i| cells[i] == name).collect();
        if found.is_empty() {
            found.extend((0..cells.len()).filter(|&i| is_same_name(bare(&cells[i]).text, name)));
        }

        match *found {
            [] => {}
            _ if separator == Separator::Blanks && (has_data(&cells, options) || !is_spaced()) => {
                break;
            }
            [index] => return Ok(under(line, separator, index, lines)),
            _ => {
                let wanted = Some(name.into());
                return Err(Error::Column { wanted, found: cells, has_header: true });
            }
        }
    }
    Err(no_column(lines, Some(name), options))
}

/// Finds the column with this number, from 1 on.
pub(crate) fn numbered_column(
    lines: &[Line],
    number: usize,
    options: &Options,
) -> Result<Column, Error> {
    let lines = &*rows_of(lines, options);
    let missing = || no_column(lines, Some(&number.to_string()), options);
    let index = number.checked_sub(1).ok_or_else(missing)?;
    let search = Search::new(lines, Some(index), options).ok_or_else(missing)?;

    let column = match search.top() {
        Top::Header(at) => search.column_under(at),
        Top::Row(at) => search.column_from(at),
        Top::Unclear(at) => {
            return Err(Error::Header { line: lines[at].number, text: excerpt(&lines[at].text) });
        }
    };
    if index < column.count { Ok(column) } else { Err(missing()) }
}

/// Recognises a table with a header and a single column. `None` if the lines are not a table.
pub(crate) fn only_column(lines: &[Line], options: &Options) -> Result<Option<Column>, Error> {
    let lines = &*rows_of(lines, options);
    let Some(mut search) = Search::new(lines, None, options) else { return Ok(None) };
    let (Top::Header(top) | Top::Row(top) | Top::Unclear(top)) = search.top();

    // If most rows have several values, the caller must select a column.
    let rows = top..lines.len();
    let wide = rows.clone().filter(|&at| !lines[at].is_single() && search.filled(at).count() > 1);
    if 2 * wide.count() > rows.len() && (rows.len() > 1 || contains_id(&lines[top].text)) {
        return Err(no_column(lines, None, options));
    }

    let first_filled = search.filled(top).next();
    search.index = first_filled.unwrap_or_default();
    let (Top::Header(at) | Top::Unclear(at)) = search.top() else { return Ok(None) };
    let name = search.cell(at);

    // A column of times can have any name, and a string without a digit is not a time.
    let is_named = lines[at].rule.is_some()
        || options.content.is_column_name(bare(name).text)
        || (options.content == Content::Times && !name.contains(char::is_numeric));
    let is_repeated = (at + 1..lines.len()).any(|row| search.cell(row) == name);
    let is_header =
        is_named && search.filled(at).count() == 1 && !(options.is_any_text && is_repeated);
    Ok(is_header.then(|| search.column_under(at)))
}

/// Whether any cell of the lines is a value.
pub(crate) fn has_values(lines: &[Line], options: &Options) -> bool {
    let cells = lines.iter().flat_map(|line| line.text.split([',', ';', '\t', '|', '│']));
    cells.into_iter().any(|cell| options.is_value(cell))
}

/// The first line of a table, as an index into the previewed lines.
#[derive(Clone, Copy, Debug)]
enum Top {
    Header(usize),
    Row(usize),
    /// The line may be the header or a row.
    Unclear(usize),
}

/// The search for a table's first line, without the name of any column.
struct Search<'a> {
    lines: &'a [Line],
    options: &'a Options,
    separator: Separator,
    /// The cells of each line.
    cells: Vec<Vec<String>>,
    /// The number of cells that most rows have.
    count: usize,
    /// The index of the selected column.
    index: usize,
    /// The line that a border marks as the header.
    underlined: Option<usize>,
}

impl<'a> Search<'a> {
    /// Chooses the separator. Returns `None` if no line has a cell at `index`.
    fn new(lines: &'a [Line], index: Option<usize>, options: &'a Options) -> Option<Self> {
        let underlined = match options.has_header {
            Some(false) => None,
            _ => underlined(lines, options),
        };
        let (separator, count) = match underlined {
            Some(at) => shape_of(lines, at),
            None => usual_shape(lines, index, options)?,
        };
        let cells: Vec<_> = lines.iter().map(|line| separator.cells(&line.text)).collect();

        // Without a selection, follow the column of the first value.
        let mut rows = cells.iter().filter(|row| row.len() == count);
        let first_value =
            || rows.find_map(|row| row.iter().position(|cell| options.is_value(cell)));
        let index = index.or_else(first_value).unwrap_or_default();
        Some(Self { lines, options, separator, cells, count, index, underlined })
    }

    fn top(&self) -> Top {
        let first = self.first_of_table();
        match (self.options.has_header, self.underlined) {
            (_, Some(at)) => Top::Header(at),
            (Some(true), _) => Top::Header(first),
            (Some(false), _) => Top::Row(self.all().find(|&at| self.is_wide(at)).unwrap_or(first)),
            (None, _) if !self.options.is_any_text => {
                self.line_with_id_name().map_or_else(|| self.top_by_values(), Top::Header)
            }
            (None, _) if self.has_id_name(first) => Top::Header(first),
            (None, _) if self.cells[first].iter().any(|cell| is_long_id(cell)) => Top::Row(first),
            (None, _) => Top::Unclear(first),
        }
    }

    /// Returns the first line below the titles.
    fn first_of_table(&self) -> usize {
        let wide = || self.all().find(|&at| self.is_wide(at));
        self.all().find(|&at| !self.is_title(at)).or_else(wide).unwrap_or_default()
    }

    /// Finds the last line above the ids that has a name such as `id`.
    fn line_with_id_name(&self) -> Option<usize> {
        let long = self.all().find(|&at| is_long_id(self.cell(at)));
        let end = long.or_else(|| self.first_full_value()).map_or(self.lines.len(), |at| at + 1);

        let is_name =
            |at: usize| !self.options.is_value(self.cell(at)) || self.is_numbered_name(at);
        let named = (0..end).filter(|&at| self.is_wide(at) && self.has_id_name(at) && is_name(at));
        let filled = named.clone().rfind(|&at| !self.cell(at).is_empty());
        filled.or_else(|| named.min())
    }

    /// Takes the last line of words above the first value for the header, unless the line above it
    /// could be one just as well.
    fn top_by_values(&self) -> Top {
        // A title such as `Year,2024` has a value too, but fewer cells than the header below it.
        let full = self.words_above(self.first_full_value()).filter(|&at| self.is_full(at));
        let Some(at) = full.or_else(|| self.words_above(self.first_value())) else {
            let first_value = self.first_value();
            return match (0..first_value.unwrap_or(self.lines.len())).find(|&at| !self.is_title(at))
            {
                // The selected column may lack a name, as the index of pandas does.
                Some(first) if self.has_only_words(first) => Top::Unclear(first),
                first => Top::Row(first.or(first_value).unwrap_or_default()),
            };
        };

        let is_rival = |above: &usize| {
            self.lines[*above].number + 1 == self.lines[at].number
                && !self.is_title(*above)
                && self.filled(*above).count() >= self.filled(at).count()
        };
        match at.checked_sub(1).filter(is_rival) {
            Some(_) => Top::Unclear(self.first_of_table()),
            None => Top::Header(at),
        }
    }

    /// Finds the last line above `end` that has only words, and one in the selected column.
    fn words_above(&self, end: Option<usize>) -> Option<usize> {
        let mut above = 0..end.unwrap_or(self.lines.len());
        above
            .rfind(|&at| !self.is_title(at) && !self.cell(at).is_empty() && self.has_only_words(at))
    }

    fn has_only_words(&self, at: usize) -> bool {
        let has_null = self.cells[at].iter().any(|cell| may_be_null(bare(cell).text));
        !has_null
            && !has_data(&self.cells[at], self.options)
            && !self.options.is_value(self.cell(at))
    }

    fn first_value(&self) -> Option<usize> {
        self.all().find(|&at| self.is_wide(at) && self.options.is_value(self.cell(at)))
    }

    fn first_full_value(&self) -> Option<usize> {
        self.all().find(|&at| self.is_full(at) && self.options.is_value(self.cell(at)))
    }

    fn is_full(&self, at: usize) -> bool {
        self.cells[at].len() >= self.count
    }

    /// Whether the line has a separator, or needs none.
    fn is_wide(&self, at: usize) -> bool {
        self.cells[at].len() >= self.count.min(2)
    }

    /// Whether the line has only a first cell, which a spreadsheet may have padded with empty ones.
    /// In a single column, a title has several words.
    fn is_title(&self, at: usize) -> bool {
        let text = &self.lines[at].text;
        match self.count {
            1 if self.options.content == Content::Names => false,
            1 => text.trim().contains(' ') && !self.has_id_name(at) && !self.is_only_time_name(at),
            // Excel reads the separator from a line such as `sep=;`.
            _ => {
                self.filled(at).all(|index| index == 0)
                    || text.starts_with("sep=") && text.len() == 5
            }
        }
    }

    /// Whether the line is the name of a column of times, which may have several words.
    fn is_only_time_name(&self, at: usize) -> bool {
        self.options.content == Content::Times && self.first_value() == Some(at + 1)
    }

    fn has_id_name(&self, at: usize) -> bool {
        let cells = &self.cells[at];
        let is_name = |cell: &String| self.options.content.is_column_name(bare(cell).text);
        (cells.iter().any(is_name) || self.is_numbered_name(at)) && !has_data(cells, self.options)
    }

    /// Whether the selected cell is a name such as `id2`, rather than a value such as `id_1` above
    /// `id_2`.
    fn is_numbered_name(&self, at: usize) -> bool {
        let stem = self.cell(at).trim_end_matches(char::is_numeric);
        is_id_name(stem) && !(at + 1..self.lines.len()).any(|row| self.cell(row).starts_with(stem))
    }

    /// Returns the selected cell of a line, or an empty string if it has none.
    fn cell(&self, at: usize) -> &str {
        self.cells[at].get(self.index).map_or("", String::as_str)
    }

    /// Returns the indexes of a line's cells that are not empty.
    fn filled(&self, at: usize) -> impl Iterator<Item = usize> {
        self.cells[at]
            .iter()
            .enumerate()
            .filter(|(_, cell)| !cell.is_empty())
            .map(|(index, _)| index)
    }

    fn all(&self) -> std::ops::Range<usize> {
        0..self.lines.len()
    }

    fn column_under(&self, at: usize) -> Column {
        let mut column = under(&self.lines[at], self.separator.clone(), self.index, self.lines);
        if let Some(header) = &mut column.header {
            header.is_guess = self.options.has_header.is_none();
        }
        column
    }

    /// Returns the column of a table without a header, whose first row is at this index.
    fn column_from(&self, at: usize) -> Column {
        // Some programs omit the empty cells at the end of a row. Stray quotes can hide cells too.
        let count = self.count.max(self.cells[at].len());
        let start = if at == 0 { 0 } else { self.lines[at].number };
        Column { start, ..Column::new(self.separator.clone(), self.index, count) }
    }
}

/// Returns the column at `index` under this header.
fn under(header: &Line, separator: Separator, index: usize, lines: &[Line]) -> Column {
    let Line { number, text, .. } = header.clone();
    let cells = separator.cells(&text);
    let column = Column::new(separator, index, cells.len());

    let rows = lines.iter().filter(|line| line.number > number);
    let first = rows.filter_map(|row| column.cell(&row.text)).find(|cell| !cell.is_empty());
    let has_long_ids = first.is_some_and(|cell| header.content.is_long(header.content.bare(&cell)));

    let header = Some(Header { number, text, cells, is_guess: false });
    Column { header, start: number, has_long_ids, ..column }
}

/// Finds the line that is underlined like a header, above all ids.
fn underlined(lines: &[Line], options: &Options) -> Option<usize> {
    let at = lines.iter().position(|line| line.rule.is_some())?;
    let (separator, count) = shape_of(lines, at);
    let column = Column::new(separator, 0, count);

    // People also draw rules between rows.
    let is_row = |line: &Line| {
        let cells = column.separator.cells(&line.text);
        let is_full = cells.len() == count && count > 1 && column.separator.delimiter().is_some();
        cells.iter().any(|cell| is_long_id(cell)) || (is_full && options.is_any_text)
    };
    let is_header = !has_data(&column.separator.cells(&lines[at].text), options)
        && !column.is_disguised_row(lines[at].rule.as_ref()?, true)
        && !lines[..at].iter().any(is_row);
    is_header.then_some(at)
}

/// Returns the separator of a line, and its number of cells.
fn shape_of(lines: &[Line], at: usize) -> (Separator, usize) {
    let separator = lines[at].separator(&lines[at.saturating_sub(2)..]);
    let count = separator.cells(&lines[at].text).len();
    (separator, count)
}

/// Returns the separator and the number of cells that most lines with a value have. The first such
/// line alone does not tell, because it may be a title with a date, or have stray quotes.
fn usual_shape(
    lines: &[Line],
    index: Option<usize>,
    options: &Options,
) -> Option<(Separator, usize)> {
    let may_be_spaced = index.is_some() && matches!(options.content, Content::Ids | Content::Texts);

    let mut with_value = Vec::new();
    let mut others = Vec::new();
    for (at, line) in lines.iter().enumerate() {
        let separator = match shape_of(lines, at).0 {
            Separator::NONE if may_be_spaced => Separator::Blanks,
            separator => separator,
        };
        let cells = separator.cells(&line.text);
        let selected = index.map_or(Some(&*cells), |index| cells.get(index..=index));
        match selected {
            Some(selected) if selected.iter().any(|cell| options.may_be_value(cell)) => {
                with_value.push((separator, cells.len()));
            }
            Some(_) => others.push((separator, cells.len())),
            None => {}
        }
    }

    let shapes = if with_value.is_empty() { others } else { with_value };
    let rank = |shape: &&(Separator, usize)| {
        let is_delimited = !matches!(shape.0, Separator::NONE | Separator::Blanks);
        let alike = shapes.iter().filter(|other| other == shape).count();
        (alike, is_delimited, is_delimited.then_some(shape.1))
    };
    shapes.iter().max_by_key(rank).cloned()
}

/// Joins the lines of each row that has line breaks in a quoted cell.
fn rows_of(mut lines: &[Line], options: &Options) -> Vec<Line> {
    let mut rows = Vec::new();
    while let [first, later @ ..] = lines {
        let separators = if first.text.contains('"') { first.separators() } else { Vec::new() };
        let further = separators.iter().find_map(|by| further_lines(first, later, by, options));
        let (further, rest) = later.split_at(further.unwrap_or(0));

        let mut row = first.clone();
        further.iter().for_each(|line| row.text.extend(["\n", &line.text]));
        rows.push(row);
        lines = rest;
    }
    rows
}

/// Returns how many of the `later` lines belong to a quoted cell that begins in `first`.
fn further_lines(first: &Line, later: &[Line], by: &Separator, options: &Options) -> Option<usize> {
    if by.split(first.text.as_bytes(), &mut |_| {}) != Quotes::Open {
        return None;
    }

    let count = by.cells(&first.text).len();
    for (at, line) in later.iter().enumerate() {
        // A line like the first is the next row, so the quote is a stray one.
        let cells = by.cells(&line.text);
        let is_row = cells.len() == count && cells.iter().any(|cell| options.may_be_value(cell));
        if is_row && !by.is_spaced(&line.text) && !options.is_valid_csv {
            return None;
        }

        match by.quotes_after_open(line.text.as_bytes()) {
            Quotes::Closed => return Some(at + 1),
            Quotes::Stray => return None,
            Quotes::Open => {}
        }
    }
    None
}

/// Whether one of the cells is something that no header has: a number, a long id or a time.
fn has_data(cells: &[String], options: &Options) -> bool {
    let content = options.content;
    cells.iter().any(|cell| {
        let text = content.bare(cell);
        decimal(text) != Ok(None) || (content.is_long(text) && !is_wordy(text))
    })
}

fn is_long_id(cell: &str) -> bool {
    let text = bare(cell).text;
    Content::Ids.is_long(text) && !is_wordy(text)
}

/// Whether the cell consists of words and short numbers, as `is_over_age_21` and `AddressLine12` do.
fn is_wordy(cell: &str) -> bool {
    let runs = cell.split(|other: char| !other.is_ascii_digit()).filter(|run| !run.is_empty());
    cell.contains(char::is_alphabetic)
        && (1..=2).contains(&runs.clone().count())
        && runs.map(str::len).sum::<usize>() <= 6
}

/// Builds the error for a missing column, with the cells of the header or of the first row.
fn no_column(lines: &[Line], wanted: Option<&str>, options: &Options) -> Error {
    let search = Search::new(lines, None, options);
    let (found, has_header) = match search.as_ref().map(|search| (&search.cells, search.top())) {
        Some((cells, Top::Header(at) | Top::Unclear(at))) => (cells[at].clone(), true),
        Some((cells, Top::Row(at))) => (cells[at].clone(), false),
        None => (Vec::new(), false),
    };
    Error::Column { wanted: wanted.map(Into::into), found, has_header }
}
