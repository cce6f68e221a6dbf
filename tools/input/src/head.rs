//! Previews the first lines of an input.

use crate::bars::is_top_of_box;
use crate::cells::Separator;
use crate::duckdb::is_row_of_types;
use crate::error::{Error, MAX_LINE_BYTES};
use crate::options::Content;
use crate::text::{Text, colourless, unmarked};
use crate::time::looks_like_time;
use crate::words::{is_comment, is_decoration, is_rule, is_single};
use crate::wrapper::bare;

/// A line's separator is compared with at most this many other lines.
const COMPARED_LINES: usize = 20;

/// A preview of an input's first lines, without table borders, empty rows and other decoration. The
/// lines are not consumed, so the parser can read them again afterwards.
pub(crate) struct Head<'t, 'a> {
    pub(crate) text: &'t mut Text<'a>,
    pub(crate) lines: Vec<Line>,
    /// `offset` is the byte offset of the next line to read. `number` counts the lines read so far.
    offset: usize,
    number: u64,
    /// The number of the last line that was the upper border of a box.
    box_top: Option<u64>,
    has_ended: bool,
    content: Content,
}

/// One of the first lines of an input.
#[derive(Clone, Debug)]
pub(crate) struct Line {
    pub(crate) number: u64,
    pub(crate) text: String,
    /// The next line, if that is an underline or a table border such as `----`.
    pub(crate) rule: Option<String>,
    /// What the caller reads from the input.
    pub(crate) content: Content,
}

impl<'t, 'a> Head<'t, 'a> {
    pub(crate) fn new(text: &'t mut Text<'a>, content: Content) -> Self {
        Self {
            text,
            lines: Vec::new(),
            offset: 0,
            number: 0,
            box_top: None,
            has_ended: false,
            content,
        }
    }

    /// Reads ahead until it has `count` lines, and returns all lines read so far. There may be
    /// fewer, because it stops at the end of the input or after the first megabyte.
    pub(crate) fn first(&mut self, count: usize) -> Result<&[Line], Error> {
        while self.lines.len() < count && self.offset <= MAX_LINE_BYTES {
            let Some(bytes) = self.text.line_at(self.offset)? else {
                self.has_ended = true;
                break;
            };
            self.offset += bytes.len() + 1;
            self.number += 1;

            // Later code recognises a truncated line by its length. Removing byte-order marks may
            // have shortened the line, so pad it to its original length.
            let mut text = String::from_utf8_lossy(unmarked(bytes)).into_owned();
            if self.content != Content::Names && text.contains('\x1b') {
                text = colourless(&text);
            }
            if bytes.len() > MAX_LINE_BYTES {
                text += &" ".repeat(bytes.len().saturating_sub(text.len()));
            }
            self.add(text);
        }
        Ok(&self.lines)
    }

    /// Whether the preview has stopped before it saw the end of the input.
    pub(crate) fn is_partial(&self) -> bool {
        !self.has_ended
    }

    fn add(&mut self, text: String) {
        let number = self.number;
        if text.starts_with('┌') {
            self.box_top = Some(number);
        }
        // DuckDB's types mark the line above as a header, just as an underline does.
        let has_types = self.box_top.is_some_and(|top| top + 2 == number) && is_row_of_types(&text);

        if !is_decoration(&text) && !is_comment(&text) && !has_types {
            self.lines.push(Line { number, text, rule: None, content: self.content });
        } else if let Some(above) = self.lines.last_mut()
            && above.number + 1 == number
            && (has_types || (is_rule(&text) && !is_top_of_box(&text, &above.text)))
        {
            above.rule = Some(text);
        }
    }
}

impl Line {
    /// Whether the whole line is one value, although it may have separators in it.
    pub(crate) fn is_single(&self) -> bool {
        is_single(bare(&self.text).text)
            || (self.content == Content::Times && looks_like_time(self.content.bare(&self.text)))
    }

    /// Returns the candidates for this line's cell separator. The most likely one comes last,
    /// because `separator` picks the last of several equally good candidates.
    pub(crate) fn separators(&self) -> Vec<Separator> {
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
    pub(crate) fn separator(&self, rows: &[Self]) -> Separator {
        let rows = &rows[..rows.len().min(COMPARED_LINES)];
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
}
