//! Reads input in which each line is independent: an id, a name, a JSON object or a log entry.

use std::collections::VecDeque;

use idgen_core::text::Form;

use crate::cells::Separator;
use crate::encoding::lenient;
use crate::error::{Fault, MAX_LINE_BYTES};
use crate::header::is_single;
use crate::json::{Json, begins_object};
use crate::log;
use crate::options::Content;
use crate::record::{Record, Sink, Value, deliver};
use crate::skip::Skip;
use crate::stamp;
use crate::warning::{Warning, Warnings};
use crate::words::{
    contains_id, is_comment, is_decoration, is_word_char, kind_of_decoration, only_id,
};
use crate::wrapper::bare;

/// The reader updates its [`Frame`] (the text around the id) each time it has fully parsed this
/// many lines.
const LINES_PER_FRAME: u64 = 64;

/// Reads the lines of one input.
#[derive(Debug)]
pub(crate) struct Lines {
    kind: Kind,
    content: Content,
    json: Json,
    /// The records of the current line.
    records: VecDeque<Record>,
    frame: Option<Frame>,
    parsed_lines: u64,
    /// The first label that preceded an id, such as `order_id` in `order_id=42`. A later line
    /// with another label, such as `user_id=7`, is refused, because its id belongs to a different
    /// column.
    label: Option<String>,
    /// See [`Options::searching`](crate::Options::searching).
    pub(crate) is_searching: bool,
    /// See [`Options::with_rows`](crate::Options::with_rows).
    pub(crate) has_rows: bool,
    pub(crate) warnings: Warnings,
}

/// The text that surrounded the id in an earlier line, such as `{"id":` and `}`. Later lines
/// usually have the same text around their ids, and stripping it is much faster than parsing the
/// line.
#[derive(Debug)]
struct Frame {
    before: String,
    after: String,
    form: Option<Form>,
}

/// What each line of the input contains.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Ids, alone or in JSON objects.
    Ids,
    /// Names, which are passed on unchanged.
    Names,
    /// JSON objects.
    Objects,
    /// Log lines, of which some contain `key` with a value. `is_found` tells whether any line did
    /// so far. `note` warns that the input may be a table instead.
    Log { key: String, is_found: bool, note: Option<String> },
    /// Log lines, of which most begin with a time.
    Stamped,
}

impl Lines {
    /// Creates a reader of lines. `path` says where the values are in JSON objects.
    pub(crate) fn new(kind: Kind, path: &str, content: Content) -> Self {
        Self {
            kind,
            content,
            json: Json::new(path, content),
            records: VecDeque::new(),
            frame: None,
            parsed_lines: 0,
            label: None,
            is_searching: false,
            has_rows: false,
            warnings: Warnings::default(),
        }
    }

    /// The part of the line that is probably its id.
    #[inline(always)]
    pub(crate) fn likely_id<'a>(&self, line: &'a str) -> Option<(&'a str, Option<Form>)> {
        match &self.frame {
            None if matches!(self.kind, Kind::Names) => {
                let is_name = line.as_bytes().first().is_some_and(u8::is_ascii_graphic);
                let is_certain = Warning::for_name(line.as_bytes(), true).is_none();
                (is_name && is_certain && line.len() <= MAX_LINE_BYTES).then_some((line, None))
            }
            None => matches!(self.kind, Kind::Ids).then_some((line, None)),
            Some(Frame { before, after, form }) => {
                Some((line.strip_prefix(&**before)?.strip_suffix(&**after)?, *form))
            }
        }
    }

    /// The selected key, if the input is a log and none of its lines had that key.
    pub(crate) fn missing_key(&self) -> Option<&str> {
        match &self.kind {
            Kind::Log { key, is_found: false, .. } => Some(key),
            _ => None,
        }
    }

    /// Returns a note for the user if the input could also be read in another way.
    pub(crate) fn note(&self) -> Option<String> {
        match &self.kind {
            Kind::Log { note, .. } => note.clone(),
            _ => None,
        }
    }

    pub(crate) fn line(&mut self, number: u64, line: &[u8], sink: &mut dyn Sink) {
        let text = lenient(line);
        let skip = self.skip(&text);
        if self.has_rows && skip == Some(Skip::Decoration) {
            sink.row_start(line);
        } else if self.has_rows {
            sink.row_start(&Separator::NONE.row_start(line, 1));
        }
        if let Some(skip) = skip {
            return sink.skipped(number, skip);
        }

        match &mut self.kind {
            Kind::Names => {
                if let Some(warning) = Warning::for_name(line, true) {
                    self.warnings.add(number, warning);
                }
                return deliver(number, line, self.content, sink);
            }
            Kind::Log { key, is_found, .. } => {
                match log::read(number, &text, key, self.content, &mut self.json, sink) {
                    true => *is_found = true,
                    false => sink.skipped(number, Skip::WithoutKey),
                }
                return;
            }
            Kind::Stamped => {
                return match stamp::time_of(&text) {
                    Some(time) => deliver(number, time.as_bytes(), self.content, sink),
                    None => sink.skipped(number, Skip::WithoutKey),
                };
            }
            _ if begins_object(&text) => self.object(number, line),
            Kind::Objects => self.refuse(number, line, Fault::Json("the line is not an object")),
            Kind::Ids if self.content == Content::Times => {
                self.records.push_back(Record { number, value: Value::read(line, self.content) });
            }
            Kind::Ids => self.id(number, line, &text),
        }

        // Remember the text around the id, so that `likely_id` can skip parsing on later lines.
        if self.parsed_lines.is_multiple_of(LINES_PER_FRAME) {
            self.frame = self.frame_of(&text);
        }
        self.parsed_lines += 1;
        self.records.drain(..).for_each(|record| sink.record(Record { number, ..record }));
    }

    /// Returns the reason to skip the line, if that is obvious without parsing it.
    fn skip(&self, line: &str) -> Option<Skip> {
        match self.kind {
            Kind::Log { .. } | Kind::Stamped => None,
            Kind::Names if line == "\x1a" => Some(Skip::Decoration),
            Kind::Names => line.trim().is_empty().then_some(Skip::Empty),
            _ if is_decoration(line) => Some(kind_of_decoration(line)),
            // Parentheses open and close a list in SQL.
            _ => (is_comment(line) || matches!(line.trim(), "(" | ")" | ");"))
                .then_some(Skip::Decoration),
        }
    }

    /// Reads a line that should contain a single id. Refuses it if it has several values.
    fn id(&mut self, number: u64, line: &[u8], text: &str) {
        if let Some(value) = Value::of_plain(text, self.content) {
            return self.records.push_back(Record { number, value: Ok(value) });
        }

        let id = bare(text);
        let is_verbatim = self.content == Content::Texts;
        let is_other_column = !is_verbatim
            && id
                .label
                .is_some_and(|label| self.label.get_or_insert_with(|| label.into()) != label);
        let is_row = id.text.contains([' ', '\t', ',', ';', '|'])
            && contains_id(id.text)
            && !is_single(id.text);

        if is_row
            && self.is_searching
            && let Some(only) = only_id(text)
        {
            return self.records.push_back(Record { number, value: Value::id(only) });
        }
        let is_log = !is_verbatim && log::has_further_pair(id.text);
        if is_other_column || is_row || is_log {
            return self.refuse(number, line, Fault::Several);
        }

        let value = match Value::of_bare(id) {
            Ok(value) if value.text.is_ascii() && !is_verbatim => Ok(value),
            _ => Value::read(line, self.content),
        };
        self.records.push_back(Record { number, value });
    }

    /// Reads a line as a JSON object. A line with a syntax error yields no id, even if the id comes
    /// before the error.
    fn object(&mut self, number: u64, line: &[u8]) {
        self.json.feed(line, &mut self.records);
        self.json.end(&mut self.records);
        if let Some(Record { value: Err(invalid), .. }) = self.records.back()
            && (self.records.len() == 1 || matches!(invalid.fault, Fault::Json(_)))
        {
            self.refuse(number, line, invalid.fault.clone());
        }
    }

    fn refuse(&mut self, number: u64, line: &[u8], fault: Fault) {
        self.records.clear();
        self.records.push_back(Record::invalid(number, line, fault));
    }

    /// Returns the text before and after the id in this line. Returns `None` if that text is not
    /// safe to reuse for other lines, for example because the id occurs twice or the line has
    /// escapes.
    fn frame_of(&self, line: &str) -> Option<Frame> {
        let id = self.records.front()?.value.as_ref().ok()?;
        let (before, after) = line.split_once(&id.text)?;
        let is_clear = self.records.len() == 1
            && id.text.len() < line.len()
            && (self.content == Content::Times || id.text.chars().all(is_word_char))
            && !line.contains('\\')
            // Whether a part of a link is an id depends on that part.
            && (!(before.contains('/') || id.is_from_link) || begins_object(line))
            && line.rfind(&id.text) == Some(before.len())
            && !after.starts_with(is_word_char);
        is_clear.then(|| Frame { before: before.into(), after: after.into(), form: id.form })
    }
}
