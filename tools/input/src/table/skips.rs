//! Decides which lines of a table are not rows: titles, headers and decoration.

use super::Table;
use crate::cells::Separator;
use crate::column::{Column, HeaderEvidence};
use crate::encoding::lenient;
use crate::header::is_single;
use crate::options::Content;
use crate::record::Sink;
use crate::skip::Skip;
use crate::words::{is_decoration, is_row_count, is_rule, kind_of_decoration, padded_row_count};

impl Table {
    /// A quick test that the line is not a title, a header or decoration. The only decoration that
    /// begins with a letter or digit is a count of rows.
    pub(super) fn is_surely_row(&self, number: u64, line: &[u8]) -> bool {
        let Column { start, header, .. } = &self.column;
        number > *start
            && line.first().is_some_and(u8::is_ascii_alphanumeric)
            && line.iter().find(|byte| !byte.is_ascii_digit()) != Some(&b' ')
            && header.as_ref().is_none_or(|(_, header)| header.as_bytes().first() != line.first())
    }

    /// Reports the line as skipped if it is not a data row. Returns whether it was skipped.
    pub(super) fn skips(&mut self, number: u64, line: &[u8], sink: &mut dyn Sink) -> bool {
        if self.is_surely_row(number, line) {
            return false;
        }

        let text = lenient(line);
        let Some(skip) = self.skip(number, &text) else {
            if number < self.column.start && self.may_seek_duplicates {
                self.cells_above.extend(self.column.any_cell(&text));
            }
            return false;
        };

        let is_wide = || self.column.cell(&text).is_some();
        if let Some(cell) = self.guessed_cell(number, &text, skip) {
            match self.guessed_line(cell.as_bytes()) {
                None if self.cells_above.contains(&cell) => return false,
                None => self.guessed.push((number, cell)),
                Some(_) if is_wide() && !self.may_repeat_title(number) => return false,
                Some(_) => {} // a short title may begin with the same word as another, or as the header
            }
        }

        if skip == Skip::Header {
            self.last_header = number;
            self.skipped_lines = 0;
        } else {
            self.skipped_lines += 1;
        }
        if skip == Skip::Title && self.wide_title.is_none() && self.column.count > 1 {
            let is_like_row = is_wide() && !self.is_decoration(number, &text);
            self.wide_title = is_like_row.then(|| (number, text.to_string()));
        }
        self.has_ended = skip != Skip::Header && (self.has_ended || is_row_count(&text));
        let is_delimited = matches!(self.column.separator, Separator::Byte(_));
        match skip {
            Skip::Header | Skip::Empty => self.pass_on(line, sink),
            _ if self.has_rows && is_delimited => sink.row_start(line),
            _ => {}
        }
        sink.skipped(number, skip);
        true
    }

    /// Returns the selected cell of a skipped line, if no row may repeat it.
    fn guessed_cell(&self, number: u64, line: &str, skip: Skip) -> Option<String> {
        let Column { header, header_evidence, .. } = &self.column;
        let is_first_header = header.as_ref().is_some_and(|(at, _)| *at == number);
        let is_guess = match (skip, header_evidence) {
            (Skip::Title, _) | (Skip::Header, HeaderEvidence::Weak) => true,
            (Skip::Header, HeaderEvidence::Strong) => is_first_header && self.may_seek_duplicates,
            _ => false,
        };
        if !is_guess || self.content == Content::Names || self.is_decoration(number, line) {
            return None;
        }

        // Any string can be a duplicate. Other callers lose nothing unless the cell may be an id.
        let has_known_header = header.is_some() && *header_evidence == HeaderEvidence::Known;
        let cell = match self.may_seek_duplicates {
            true if has_known_header => self.column.cell(line),
            true => self.column.any_cell(line),
            false => self.column.cell(line).filter(|cell| is_single(cell)),
        };
        cell.filter(|cell| !cell.is_empty())
    }

    /// Whether this line is a clear header, or a title above one, that may share its cell with a title.
    /// If any text is an id, a title with as many cells as a row could be a duplicate of it.
    fn may_repeat_title(&self, number: u64) -> bool {
        let Column { header, header_evidence, count, .. } = &self.column;
        let Some((at, _)) = header else { return false };
        let is_below_short_titles = number == *at && *count > 1 && self.wide_title.is_none();
        let is_harmless = is_below_short_titles || self.content == Content::Ids;
        number <= *at && *header_evidence != HeaderEvidence::Weak && is_harmless
    }

    pub(super) fn is_below_header(&self, number: u64) -> bool {
        self.last_header > 0 && number == self.last_header + 1
    }

    /// Whether the line is decoration, and not a row that begins like it.
    fn is_decoration(&self, number: u64, line: &str) -> bool {
        is_decoration(line)
            && (!self.column.is_disguised_row(line, self.is_below_header(number))
                || self.is_padded_footer(number, line))
    }

    /// Whether the line is a footer such as `(3 rows),,`. It has all its cells, so only its number,
    /// which counts the rows above it, tells it from a row.
    fn is_padded_footer(&self, number: u64, line: &str) -> bool {
        // If any text is an id, skipping the footer's text could hide a duplicate.
        if self.content == Content::Texts && self.column.index == 0 {
            return false;
        }

        let rows_above = number.saturating_sub(self.last_header + self.skipped_lines + 1);
        padded_row_count(line) == Some(rows_above)
    }

    /// Returns why the line is not a data row, or `None` if it is one.
    fn skip(&self, number: u64, line: &str) -> Option<Skip> {
        let Column { separator, count, header, start, .. } = &self.column;
        let is_names = self.content == Content::Names;
        match header {
            _ if number < *start && is_rule(line) => Some(Skip::Decoration),
            _ if number < *start => {
                let is_row =
                    self.column.is_row(line, self.content) && !self.is_decoration(number, line);
                (!is_row).then_some(Skip::Title)
            }
            // Skip repeats of the header, which occur where files were concatenated. The exception
            // is a table with a single column of names: there, a later line that equals the header
            // may be a real name.
            Some((at, header)) if line == header => {
                (number == *at || *count > 1 || !is_names).then_some(Skip::Header)
            }
            _ if !is_decoration(line) => None,
            // A row such as `--,--` has only missing values, and is counted as empty below.
            _ if !self.is_decoration(number, line) && kind_of_decoration(line) != Skip::Empty => {
                None
            }
            // In a CSV file of names, a line such as `----` may be a real name. Keep it, although
            // it looks like a table border.
            _ if is_names && matches!(separator, Separator::Byte(_)) && is_rule(line) => None,
            _ if self.is_below_header(number)
                && is_rule(line)
                && self.is_decoration(number, line) =>
            {
                Some(Skip::Decoration)
            }
            // An empty row of such a table has bars.
            _ if matches!(separator, Separator::Bars { is_framed } if *is_framed || *count > 1) => {
                Some(Skip::Decoration)
            }
            _ if self.has_ended => Some(Skip::Decoration),
            _ => Some(kind_of_decoration(line)),
        }
    }

    /// The number of the skipped line that has this cell.
    pub(super) fn guessed_line(&self, cell: &[u8]) -> Option<u64> {
        let found = self.guessed.iter().find(|(_, other)| other.as_bytes() == cell.trim_ascii());
        found.map(|(number, _)| *number)
    }
}
