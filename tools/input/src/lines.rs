//! Reads input in which each line is independent: an id, a name, a JSON object or a log entry.

use std::collections::VecDeque;

use idgen_core::text::Form;

use crate::cells::Separator;
use crate::doubt::{Doubt, Origin};
use crate::encoding::lossy;
use crate::error::{Error, Fault, MAX_LINE_BYTES};
use crate::frame::Frame;
use crate::guard;
use crate::json::{Json, begins_object};
use crate::log;
use crate::name::{Key, is_word_char};
use crate::options::{Content, Options};
use crate::path::Choice;
use crate::record::{Record, Sink, Value, fault_of_name};
use crate::skip::Skip;
use crate::stamp;
use crate::unit::{Outcome, Unit};
use crate::words::{
    contains_id, is_comment, is_decoration, is_single, kind_of_decoration, only_id,
    padded_row_count,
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
    /// See [`Options::searching`].
    is_searching: bool,
    /// See [`Options::with_rows`].
    pub(crate) has_rows: bool,
    /// See [`Options::exact`].
    is_exact: bool,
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
    /// so far.
    Log { key: Key, is_found: bool },
    /// Log lines, of which most begin with a time.
    Stamped,
}

impl Lines {
    /// Creates a reader of lines. `choice` says where the values are in JSON objects.
    pub(crate) fn new(kind: Kind, choice: Choice, options: &Options) -> Self {
        let mut json = Json::new(choice, options.content);
        json.is_exact = options.is_exact;
        Self {
            has_rows: options.has_rows && matches!(kind, Kind::Ids | Kind::Names),
            kind,
            content: options.content,
            json,
            records: VecDeque::new(),
            frame: None,
            parsed_lines: 0,
            label: None,
            is_searching: options.is_searching,
            is_exact: options.is_exact,
        }
    }

    /// The part of the line that is probably its id.
    #[inline(always)]
    pub(crate) fn likely_id<'a>(&self, line: &'a str) -> Option<(&'a str, Option<Form>)> {
        match &self.frame {
            None if matches!(self.kind, Kind::Names) => {
                let is_name = line.as_bytes().first().is_some_and(u8::is_ascii_graphic);
                let is_certain = self.doubt(line).is_none();
                (is_name && is_certain && line.len() <= MAX_LINE_BYTES).then_some((line, None))
            }
            None => matches!(self.kind, Kind::Ids).then_some((line, None)),
            Some(frame) => Some((frame.id_in(line)?, frame.form)),
        }
    }

    /// Fails if a second path in the JSON objects so far fits the key.
    pub(crate) fn check(&self) -> Result<(), Error> {
        self.json.choice.check()
    }

    /// Fails if no line had the selected key.
    pub(crate) fn end(&self) -> Result<(), Error> {
        match &self.kind {
            Kind::Log { key, is_found: false } => {
                Err(Error::Key { wanted: key.written.clone(), found: Vec::new() })
            }
            _ => self.json.choice.check_found(),
        }
    }

    pub(crate) fn line(&mut self, number: u64, line: &[u8], sink: &mut dyn Sink) {
        let text = lossy(line);
        let outcome = self.outcome(line, &text);
        if self.has_rows {
            // A comment gets no new cell, but it needs quotes like any other text in CSV.
            let start = Separator::NONE.row_start(line, 1);
            let is_comment = outcome == Some(Outcome::Skipped(Skip::Decoration));
            sink.row_start(&start[..start.len() - usize::from(is_comment)]);
        }

        let unit = Unit::line(number, line);
        if let Some(outcome) = outcome {
            return unit.report(outcome, self.content, sink);
        }

        match &mut self.kind {
            Kind::Log { key, is_found } => {
                if log::read(number, &text, key, self.content, &mut self.json, sink) {
                    *is_found = true;
                    return;
                }

                let outcome = guard::skip_or_refuse(&text, key, Skip::WithoutKey);
                *is_found |= matches!(outcome, Outcome::Invalid(_));
                return unit.report(outcome, self.content, sink);
            }
            _ if begins_object(&text) => self.object(number, line),
            Kind::Ids if self.content == Content::Times => {
                self.records.push_back(Record { number, value: Value::read(line, self.content) });
            }
            Kind::Ids => self.id(number, line, &text),
            _ => self.refuse(number, line, Fault::Json("the line is not an object")),
        }

        // Remember the text around the id, so that `likely_id` can skip parsing on later lines.
        if self.parsed_lines.is_multiple_of(LINES_PER_FRAME) {
            self.frame = self.frame_of(&text);
        }
        self.parsed_lines += 1;
        self.records.drain(..).for_each(|record| sink.record(Record { number, ..record }));
    }

    /// Returns the outcome of a line, unless that takes a search for ids in it.
    fn outcome<'l>(&self, line: &'l [u8], text: &'l str) -> Option<Outcome<'l>> {
        let skip = match self.kind {
            Kind::Log { .. } => return None,
            Kind::Stamped => match stamp::time_of(text) {
                Some(time) => return Some(Outcome::Value(time.as_bytes())),
                None => Skip::WithoutKey,
            },
            Kind::Names if text == "\x1a" => Skip::Decoration,
            Kind::Names if text.trim().is_empty() => Skip::Empty,
            Kind::Names => {
                let fault = self.doubt(text).map(|doubt| fault_of_name(line, doubt));
                return Some(fault.map_or(Outcome::Value(line), Outcome::Invalid));
            }
            _ if is_decoration(text) => kind_of_decoration(text),
            _ if is_comment(text) || padded_row_count(text).is_some() => Skip::Decoration,
            // Parentheses open and close a list in SQL.
            _ if matches!(text.trim(), "(" | ")" | ");") => Skip::Decoration,
            _ => return None,
        };
        Some(Outcome::Skipped(skip))
    }

    #[inline]
    fn doubt(&self, name: &str) -> Option<Doubt> {
        if self.is_exact { None } else { Doubt::about(name, Origin::Line) }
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
            && !line.contains("$binary")
            // Whether a part of a link is an id depends on that part.
            && (!(before.contains('/') || id.is_from_link) || begins_object(line))
            && line.rfind(&id.text) == Some(before.len())
            && !after.starts_with(is_word_char);

        let range = before.len()..line.len() - after.len();
        is_clear.then(|| Frame::new(line, range, begins_object(line), id.form))
    }
}
