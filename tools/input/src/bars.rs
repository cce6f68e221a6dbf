//! Finds the cell borders in tables that SQL clients print with vertical bars.
//!
//! A cell may itself contain a bar or a line break, so splitting each line at every bar would shift
//! the columns. But clients pad each cell, so the real borders line up with those of the header.
//! Any other bar belongs to a cell.

use std::borrow::Cow;

use unicode_width::UnicodeWidthChar;

/// Replaces a bar inside a cell while a row is split. It is the ASCII unit separator.
pub(crate) const INNER_BAR: u8 = 0x1F;

/// How clients measure a character: in columns of a terminal, in characters, or in bytes.
const WIDTHS: [fn(char) -> usize; 3] = [columns, |_| 1, char::len_utf8];

/// The borders of a table's columns.
#[derive(Debug)]
pub(crate) struct Borders {
    /// Their offsets in the header, for each way to measure them.
    offsets: [Vec<usize>; 3],
    /// Whether each row begins and ends with a bar.
    is_boxed: bool,
}

impl Borders {
    pub(crate) fn of(header: &str) -> Self {
        let offsets = WIDTHS.map(|width| bars(header, width).map(|(offset, _)| offset).collect());
        Self { offsets, is_boxed: header.trim().starts_with(is_bar) && ends_with_bar(header) }
    }

    /// Returns the row with `INNER_BAR` in place of each bar that is not a border. If the row does
    /// not line up with the header, only Markdown's `\|` counts as such a bar.
    pub(crate) fn masked<'a>(&self, row: &'a str) -> Cow<'a, str> {
        if row.matches(is_bar).count() <= self.offsets[0].len() {
            return row.into();
        }

        let inner = char::from(INNER_BAR).to_string();
        for (width, offsets) in WIDTHS.into_iter().zip(&self.offsets) {
            let is_border = |(offset, _): &(usize, usize)| offsets.binary_search(offset).is_ok();
            let (borders, others): (Vec<_>, Vec<_>) = bars(row, width).partition(is_border);
            if borders.len() == offsets.len() {
                let is_inner = |at| others.binary_search_by_key(&at, |&(_, at)| at).is_ok();
                let mask = |(at, part)| if is_inner(at) { INNER_BAR.into() } else { part };
                return row.char_indices().map(mask).collect::<String>().into();
            }
        }

        row.replace("\\|", &inner).into()
    }

    /// Whether a row of a boxed table lacks its last borders. MySQL prints a line break as it is, so
    /// the row then continues in the next line.
    pub(crate) fn is_open(&self, row: &str) -> bool {
        self.is_boxed && row.trim_start().starts_with(is_bar) && !self.is_whole(row)
    }

    /// Whether the text is a complete row of a boxed table.
    pub(crate) fn is_whole(&self, row: &str) -> bool {
        row.trim_start().starts_with(is_bar) && self.is_complete(row.matches(is_bar).count(), row)
    }

    /// Whether a row of a boxed table ends with this line, if it has this many bars by then.
    pub(crate) fn is_complete(&self, bars: usize, line: &str) -> bool {
        ends_with_bar(line) && bars >= self.offsets[0].len()
    }
}

/// Whether the row may have psql's mark for a cell that continues in the next line.
pub(crate) fn is_continued(row: &str) -> bool {
    let has_sign = row.contains('+') || row.contains('↵');
    has_sign
        && (["+|", "↵│", "+│"].iter().any(|mark| row.contains(mark)) || row.ends_with(['+', '↵']))
}

/// Whether a border begins a box, and so does not underline the title or the prompt above it.
pub(crate) fn is_top_of_box(border: &str, above: &str) -> bool {
    border.trim_start().starts_with(['+', '┌']) && !above.trim_start().starts_with(is_bar)
}

/// Returns the position of each bar twice: as measured by `width`, and as a byte offset.
fn bars(row: &str, width: fn(char) -> usize) -> impl Iterator<Item = (usize, usize)> {
    let mut offset = 0;
    row.char_indices().filter_map(move |(at, part)| {
        offset += width(part);
        is_bar(part).then_some((offset, at))
    })
}

pub(crate) fn is_bar(character: char) -> bool {
    matches!(character, '|' | '│')
}

fn ends_with_bar(row: &str) -> bool {
    row.trim_end().ends_with(is_bar)
}

/// The width of a text in a terminal.
pub(crate) fn width(text: &str) -> usize {
    text.chars().map(columns).sum()
}

/// The width of a character in a terminal. Clients add these up, and do not join an emoji's parts.
fn columns(character: char) -> usize {
    character.width().unwrap_or(1)
}
