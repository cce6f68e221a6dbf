//! Splits a row of a table into cells.
//!
//! Quoting follows the rules of CSV. A stray quote is dangerous: it makes all following rows look
//! like part of one cell, so duplicate ids in those rows would go unnoticed. This module therefore
//! reports stray quotes. A parser such as `csv-core` cannot be used, because it accepts any input.

use std::borrow::Cow;
use std::ops::Range;

use memchr::{memchr, memchr2_iter};

use crate::bars::INNER_BAR;
use crate::encoding::lossy;

/// What separates the cells of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Separator {
    /// This byte, outside quotes.
    Byte(u8),
    /// Vertical bars with padding, as in Markdown and the output of SQL clients. Quotes are
    /// ordinary characters here.
    Bars { is_framed: bool },
    /// Fixed ranges of characters, taken from the dashes under the header. A cell contains the
    /// words that overlap its range.
    Aligned(Vec<Range<usize>>),
    /// Any number of blanks.
    Blanks,
}

/// How the quotes of a row are used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quotes {
    Closed,
    /// The last cell continues in the next line.
    Open,
    /// A quoted cell has a quote inside that is not doubled.
    Stray,
}

impl Separator {
    /// The separator for a table with a single column. It uses the newline byte, which a row can
    /// contain only inside quotes. So it never splits a row.
    pub(crate) const NONE: Self = Self::Byte(b'\n');

    /// Returns the byte between the cells of CSV or TSV with several columns.
    pub(crate) fn delimiter(&self) -> Option<u8> {
        match *self {
            Self::Byte(byte) if *self != Self::NONE => Some(byte),
            _ => None,
        }
    }

    /// Calls `cell` with each cell of the row.
    pub(crate) fn split(&self, row: &[u8], cell: &mut impl FnMut(&[u8])) -> Quotes {
        match self {
            Self::Byte(separator) => return delimited(row, *separator, cell),
            Self::Bars { is_framed } => barred(row, *is_framed, cell),
            Self::Aligned(columns) => aligned(&lossy(row), columns, cell),
            Self::Blanks => {
                row.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()).for_each(cell);
            }
        }
        Quotes::Closed
    }

    /// Returns how the quotes stand after a line that begins inside a quoted cell.
    pub(crate) fn quotes_after_open(&self, line: &[u8]) -> Quotes {
        let Some(end) = closing_quote(line) else { return Quotes::Open };
        match after_spaces(&line[end + 1..]) {
            [] => Quotes::Closed,
            [next, rest @ ..] if self.delimiter() == Some(*next) => self.split(rest, &mut |_| {}),
            _ => Quotes::Stray,
        }
    }

    /// Whether the text has separators, and a space after each, as the commas of a sentence do.
    pub(crate) fn is_spaced(&self, text: &str) -> bool {
        let Some(separator) = self.delimiter().filter(|&byte| byte != b'\t') else { return false };
        let mut later = text.split(char::from(separator)).skip(1).peekable();
        later.peek().is_some() && later.all(|cell| cell.starts_with(' '))
    }

    /// The cells of a line, without blanks around them. If a quote is not closed in the line, all
    /// quotes are removed.
    pub(crate) fn cells(&self, line: &str) -> Vec<String> {
        let mut cells = Vec::new();
        let push = &mut |cell: &[u8]| cells.push(lossy(cell).trim().to_owned());
        match self.split(line.as_bytes(), push) {
            Quotes::Open => self.cells(&line.replace('"', "")),
            _ => cells,
        }
    }

    /// Returns a row with `count` cells and a final separator, so that a new cell can follow. A row
    /// of CSV or TSV keeps its text, and any other row becomes CSV.
    pub(crate) fn row_start(&self, row: &[u8], count: usize) -> Vec<u8> {
        let mut csv = Vec::with_capacity(row.len() + 1);
        let mut found = 0;
        let quotes = self.split(row, &mut |cell| {
            push_cell(cell, &mut csv);
            found += 1;
        });

        let (mut text, separator) = match self.delimiter() {
            Some(separator) => ([row, &[separator]].concat(), separator),
            None if quotes == Quotes::Open => {
                push_cell(row, &mut csv);
                (csv, b',')
            }
            None => (csv, b','),
        };

        // Pad a short row with empty cells, and drop the surplus empty cells of a long one.
        if quotes != Quotes::Open {
            text.resize(text.len() + count.saturating_sub(found), separator);
            while found > count && text.ends_with(&[separator; 2]) {
                text.pop();
                found -= 1;
            }
        }
        text
    }

    /// Derives the column ranges from a header's underline, such as `--  ----`.
    pub(crate) fn underlined(rule: &str) -> Self {
        let mut start = 0;
        let runs = rule.split(' ').map(|run| {
            let range = start..start + run.chars().count();
            start = range.end + 1;
            range
        });
        Self::Aligned(runs.filter(|run| !run.is_empty()).collect())
    }
}

/// Appends a cell of CSV and a comma.
fn push_cell(cell: &[u8], csv: &mut Vec<u8>) {
    let quote = cell.iter().any(|byte| b",\"\n".contains(byte)).then_some(b'"');
    csv.extend(quote);
    for &byte in cell {
        csv.push(if byte == INNER_BAR { b'|' } else { byte });
        csv.extend(quote.filter(|_| byte == b'"'));
    }
    csv.extend(quote);
    csv.push(b',');
}

/// Splits a row of CSV or TSV, and calls `cell` with each unquoted cell.
fn delimited(mut rest: &[u8], separator: u8, cell: &mut impl FnMut(&[u8])) -> Quotes {
    let mut quotes = Quotes::Closed;
    loop {
        let mut quoted = None;
        if let [b'"', inner @ ..] = after_spaces(rest) {
            let Some(end) = closing_quote(inner) else { return Quotes::Open };
            let after = after_spaces(&inner[end + 1..]);
            if after.first().is_none_or(|&next| next == separator) {
                quoted = Some((undoubled(&inner[..end]), after));
            } else {
                quotes = Quotes::Stray;
            }
        }

        let (text, after) = quoted.unwrap_or_else(|| {
            let (text, after) = rest.split_at(memchr(separator, rest).unwrap_or(rest.len()));
            (text.into(), after)
        });
        cell(&text);
        match after {
            [_, next @ ..] => rest = next,
            [] => return quotes,
        }
    }
}

/// Returns the cell at `index`, if the row of CSV or TSV has `count` cells and no quote.
pub(crate) fn unquoted_cell(row: &str, separator: u8, index: usize, count: usize) -> Option<&str> {
    let mut start = 0;
    let mut end = row.len();
    let mut separators = 0;
    for at in memchr2_iter(separator, b'"', row.as_bytes()) {
        if row.as_bytes()[at] == b'"' {
            return None;
        }
        if separators == index {
            end = at;
        }
        separators += 1;
        if separators == index {
            start = at + 1;
        }
    }
    if separators + 1 == count && index < count { row.get(start..end) } else { None }
}

fn after_spaces(bytes: &[u8]) -> &[u8] {
    &bytes[bytes.iter().take_while(|&&byte| byte == b' ').count()..]
}

/// The offset of the first quote that is not doubled.
fn closing_quote(bytes: &[u8]) -> Option<usize> {
    let mut at = 0;
    loop {
        at += memchr(b'"', &bytes[at..])?;
        if bytes.get(at + 1) != Some(&b'"') {
            return Some(at);
        }
        at += 2;
    }
}

/// Replaces each doubled quote with a single one.
fn undoubled(text: &[u8]) -> Cow<'_, [u8]> {
    if !text.contains(&b'"') {
        return text.into();
    }
    text.split_inclusive(|&byte| byte == b'"').step_by(2).flatten().copied().collect()
}

fn barred(row: &[u8], is_framed: bool, cell: &mut dyn FnMut(&[u8])) {
    let unboxed = str::from_utf8(row).map(|text| text.replace('│', "|"));
    let mut row = unboxed.as_ref().map_or(row, String::as_bytes).trim_ascii();
    if is_framed {
        row = row.strip_prefix(b"|").unwrap_or(row);
        row = row.strip_suffix(b"|").unwrap_or(row);
    }

    row.split(|&byte| byte == b'|').for_each(|text| cell(text.trim_ascii()));
}

fn aligned(row: &str, columns: &[Range<usize>], cell: &mut dyn FnMut(&[u8])) {
    let row: Vec<_> = row.chars().collect();
    let is_inside_word = |at: usize| at > 0 && at < row.len() && !row[at - 1..=at].contains(&' ');

    // Where the previous cell ended. The next cell must not start before this offset, or a word
    // could end up in both cells.
    let mut used = 0;
    for column in columns {
        let [mut start, mut end] = [column.start, column.end].map(|at| at.clamp(used, row.len()));
        while start > used && is_inside_word(start) {
            start -= 1;
        }
        while is_inside_word(end) {
            end += 1;
        }
        cell(String::from_iter(&row[start..end]).trim().as_bytes());
        used = end;
    }
}
