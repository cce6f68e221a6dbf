//! Finds the header, the separator and the selected column in the first lines of a table.

use crate::cells::Separator;
use crate::error::Error;
use crate::number::decimal;
use crate::options::Content;
use crate::table::Column;
use crate::words::{contains_id, is_id_name, is_same_name, is_word_char, looks_like_id};
use crate::wrapper::bare;

/// One of the first lines of an input.
#[derive(Debug)]
pub(crate) struct Line {
    pub(crate) number: u64,
    pub(crate) text: String,
    /// The next line, if that is an underline or a table border such as `----`.
    pub(crate) rule: Option<String>,
}

impl Line {
    /// Returns the candidates for this line's cell separator. The most likely one comes last,
    /// because `separator` picks the last of several equally good candidates.
    fn separators(&self) -> Vec<Separator> {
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
        let merit = |separator: &Separator| {
            let count = separator.cells(&self.text).len();
            let alike = rows.iter().filter(|row| separator.cells(&row.text).len() == count);
            (count > 1, alike.count(), count)
        };
        self.separators().into_iter().max_by_key(merit).unwrap_or(Separator::NONE)
    }

    fn as_header(&self, separator: Separator, index: usize) -> Column {
        let count = separator.cells(&self.text).len();
        Column { separator, index, count, header: Some((self.number, self.text.clone())) }
    }
}

/// Whether the text is one word or one number.
pub(crate) fn is_single(text: &str) -> bool {
    let text = bare(text).text;
    text.chars().all(is_word_char) || decimal(text) != Ok(None)
}

/// Recognises a table with a header and a single column. `None` if the lines are not a table.
pub(crate) fn only_column(lines: &[Line]) -> Result<Option<Column>, Error> {
    let Some(Outline { header, separator, rows }) = Outline::from_lines(lines) else {
        return Ok(None);
    };
    let filled = |line: &Line| {
        let cells = separator.cells(&line.text).into_iter().enumerate();
        cells.filter(|(_, cell)| !cell.is_empty()).collect::<Vec<_>>()
    };
    let wide = rows.iter().filter(|row| !is_single(&row.text) && filled(row).len() > 1).count();
    if 2 * wide > rows.len() {
        return Err(no_column(lines, None));
    }
    Ok(header.and_then(|header| match &*filled(header) {
        [(index, name)] if header.rule.is_some() || is_id_name(bare(name).text) => {
            Some(header.as_header(separator.clone(), *index))
        }
        _ => None,
    }))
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
            [index] => return Ok(line.as_header(separator, index)),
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
    let Outline { header, mut separator, rows } = Outline::from_lines(lines).ok_or_else(missing)?;
    if separator == Separator::NONE && content == Content::Ids {
        separator = Separator::Blanks;
    }
    let cells = separator.cells(&header.or(rows.first()).ok_or_else(missing)?.text);
    let index = number.checked_sub(1).filter(|&index| index < cells.len()).ok_or_else(missing)?;
    // Decide whether the first line is a header. It is one if it is underlined. In a column of ids,
    // it is also a header if its cell has no digits. That test would not work for a column of
    // names, which often have no digits.
    let is_title = content == Content::Ids
        && (!cells[index].contains(char::is_numeric)
            || (cells.len() > 1 && is_numbered_title(&cells[index], rows)));
    Ok(match header.filter(|header| header.rule.is_some() || is_title) {
        Some(header) => header.as_header(separator, index),
        None => Column { separator, index, count: cells.len(), header: None },
    })
}

/// Whether the cell is a title such as `id2`, and no value such as `id_1` above `id_2`.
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

fn no_column(lines: &[Line], wanted: Option<&str>) -> Error {
    let (mut found, mut has_header) = (Vec::new(), false);
    if let Some(Outline { header, separator, rows }) = Outline::from_lines(lines) {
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
}

impl<'a> Outline<'a> {
    fn from_lines(lines: &'a [Line]) -> Option<Self> {
        let first_id = lines.iter().position(|line| contains_id(&line.text));
        let above = &lines[..first_id.unwrap_or(lines.len())];
        let cells = |line: &Line| line.separator(&[]).cells(&line.text);
        let names_ids = |line: &Line| cells(line).iter().any(|cell| is_id_name(bare(cell).text));
        let is_value = |cell: &String| looks_like_id(cell) || decimal(cell) != Ok(None);
        let has_no_values = |at: &usize| !cells(&lines[*at]).iter().any(is_value);
        // Some titles look like ids. An id's title beside them shows that they are none.
        let titles = cells(lines.first()?);
        let is_titled = first_id == Some(0)
            && titles.iter().all(|cell| is_wordy(cell))
            && titles.iter().any(|cell| {
                is_id_name(cell) && lines[1..].iter().all(|row| !cells(row).contains(cell))
            });
        let at = (above.iter().position(|line| line.rule.is_some()).filter(has_no_values))
            .or_else(|| above.iter().rposition(names_ids).filter(has_no_values))
            .or_else(|| first_id.unwrap_or(1).checked_sub(1).filter(has_no_values))
            .or(is_titled.then_some(0));
        let rows = &lines[at.map_or(0, |at| at + 1)..];
        let separator = lines[at.unwrap_or(0)].separator(rows);
        Some(Self { header: at.map(|at| &lines[at]), separator, rows })
    }
}
