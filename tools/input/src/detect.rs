//! Detects the structure of an input from its first lines.
//!
//! **Invariant:** the result depends only on the text, not on how many bytes each read returns.
//!
//! If the first line is an id, or a JSON object with an id, detection ends without waiting for a
//! second line.

use std::collections::VecDeque;

use crate::bars::is_top_of_box;
use crate::cells::Separator;
use crate::column::Column;
use crate::duckdb::is_row_of_types;
use crate::encoding::{check_is_text, lenient};
use crate::error::{Error, MAX_LINE_BYTES};
use crate::escape::excerpt;
use crate::header::{Line, is_single, named_column, numbered_column, only_column};
use crate::json::{Json, begins_object};
use crate::lines::{Kind, Lines};
use crate::log::values_of;
use crate::name::is_same_name;
use crate::number::is_digits;
use crate::options::{Content, Options};
use crate::sql::{self, Dump};
use crate::stamp::begins_log;
use crate::table::Table;
use crate::text::{Text, unmarked};
use crate::time::looks_like_time;
use crate::words::{
    contains_id, is_comment, is_decoration, is_rule, looks_like_id, may_be_row, only_id,
};
use crate::wrapper::bare;

/// Number of lines in which a header is searched.
const TABLE_LINES: usize = 40;

/// Number of lines in which a key is searched.
const JSON_LINES: usize = 1_000;

/// The JSON paths to try if the caller selects no key. `id_str` comes first, because an `id` that
/// is a JSON number may have been rounded. The paths with a dot are where web services usually put
/// a list of results.
const USUAL_PATHS: [&str; 10] = [
    "id_str",
    "id",
    "ids",
    "data.id",
    "items.id",
    "results.id",
    "records.id",
    "rows.id",
    "value.id",
    "tweet.id_str",
];

/// The detected structure of an input. Each variant holds the parser for that structure.
#[derive(Debug)]
pub(crate) enum Structure {
    Lines(Box<Lines>),
    Table(Box<Table>),
    /// Input that is parsed as one stream: JSON that is not one value per line, or a one-line list.
    Document(Json),
    Dump(Box<Dump>),
}

/// Detects the structure, and rejects it if the caller wants rows but the input is not a table.
pub(crate) fn structure(text: &mut Text<'_>, options: &Options) -> Result<Structure, Error> {
    match detected(text, options)? {
        Structure::Lines(lines) if options.has_rows && !lines.has_rows => Err(Error::NoTable),
        Structure::Document(_) | Structure::Dump(_) if options.has_rows => Err(Error::NoTable),
        structure => Ok(structure),
    }
}

/// Detects the structure. Some options need no look at the lines, because each is a value.
fn detected(text: &mut Text<'_>, options: &Options) -> Result<Structure, Error> {
    let content = options.content;
    let has_selection = options.selection().is_some();

    if options.is_by_line && !has_selection {
        return Ok(plain_lines(options));
    }
    if content != Content::Names {
        text.without_colours();
    }
    check_is_text(text.line_at(0)?.unwrap_or_default())?;
    if content == Content::Names && !has_selection {
        return Ok(plain_lines(options));
    }

    let assignment = assignment_length(text.line_at(0)?.unwrap_or_default());
    text.held.drain(..assignment);
    let mut head = Head {
        text,
        lines: Vec::new(),
        offset: 0,
        number: 0,
        box_top: None,
        content,
        has_selection,
    };
    let Some(first) = head.first(1)?.first() else { return Ok(plain_lines(options)) };
    let first = first.text.clone();
    Detector { head, first, options }.structure()
}

/// Chooses the structure of an input that has at least one line.
struct Detector<'t, 'a> {
    head: Head<'t, 'a>,
    /// The first line that is not decoration.
    first: String,
    options: &'t Options,
}

impl Detector<'_, '_> {
    /// Tries the possible structures in order, and returns the first that fits: an SQL dump, a
    /// timestamped log, JSON, plain lines, and finally a table or a log of key-value pairs.
    fn structure(mut self) -> Result<Structure, Error> {
        let options = self.options;
        let content = options.content;
        let selection = options.selection();

        if self.may_begin_dump() && self.head.is_dump(selection)? {
            self.head.erase_client_messages();
            let column = selection.or((content == Content::Times).then(|| content.usual_name()));
            return Ok(Structure::Dump(Box::new(Dump::new(column, content))));
        }

        if options.key.is_none() && begins_markup(&self.first) {
            let advice = "export the ids as CSV, or select an attribute with --key";
            return Err(Error::NotText { kind: "XML or HTML", advice });
        }

        if self.begins_stamped_log() {
            return Ok(lines_of(Kind::Stamped, options));
        }

        let is_time = content == Content::Times && looks_like_time(content.bare(&self.first));
        if begins_json(&self.first) && !is_time {
            return json(&mut self.head, &self.first, options);
        }

        if selection.is_none() && (self.begins_with_value() || self.begins_with_sentence()) {
            return Ok(plain_lines(options));
        }
        self.table_or_log()
    }

    fn may_begin_dump(&self) -> bool {
        let selection = self.options.selection();

        // An SQL dump may begin with a client's messages. If a key is selected, such lines are a log.
        let is_client_message = sql::is_client_message(&self.first)
            && (selection.is_some() || !contains_id(&self.first));
        let is_above_dump = is_client_message || is_preamble(&self.first, selection);
        (self.options.key.is_none() && is_above_dump) || sql::may_begin(&self.first)
    }

    /// Whether the caller wants the times with which the lines of a log begin.
    fn begins_stamped_log(&self) -> bool {
        // In a log, column 1 means the whole timestamp, even if it contains a comma.
        let wants_start =
            self.options.key.is_none() && matches!(self.options.selection(), None | Some("1"));
        self.options.content == Content::Times && wants_start && begins_log(&self.first)
    }

    fn begins_with_value(&self) -> bool {
        let value = self.options.content.bare(&self.first);
        is_digits(value) || self.options.content.is_value(value)
    }

    /// Whether the first line is prose with one id, for which the caller wants to search.
    fn begins_with_sentence(&self) -> bool {
        // A line is prose if it has more than two words per cell on average.
        let words = self.first.split_whitespace().count();
        let cells = self.first.split([',', ';', '\t', '|']).count();
        self.options.is_searching && words > 2 * cells && only_id(&self.first).is_some()
    }

    /// Decides between a table and a log of key-value pairs.
    fn table_or_log(mut self) -> Result<Structure, Error> {
        let options = self.options;
        let content = options.content;
        let first = &*self.first;
        if content == Content::Names && options.selection().is_some() && is_record_title(first) {
            return Err(Error::NamesInListing);
        }

        // `psql -x` and MySQL's `\G` print a line for each column.
        let is_expanded = first.starts_with("-[ RECORD ") || first.contains("* 1. row *");
        let expanded = is_expanded.then(|| options.selection().unwrap_or(content.usual_name()));
        let Some(name) = options.selection().or(expanded) else {
            let structure = unselected(self.head.first(TABLE_LINES)?, options)?;
            return Ok(structure.unwrap_or_else(|| plain_lines(options)));
        };

        // Names are never read from a log.
        let log_key = match content {
            Content::Names => None,
            _ => options.key.as_deref().or(expanded),
        };
        let begins_with_pair = log_key.is_some() && has_pair(first, name, content);
        let head = self.head.first(if begins_with_pair { 2 } else { TABLE_LINES })?;

        let column = match name.parse() {
            Ok(number) => numbered_column(head, number, content),
            Err(_) => named_column(head, name),
        };
        let has_pairs =
            head.iter().any(|line| line.rule.is_none() && has_pair(&line.text, name, content));
        if let Some(key) = log_key
            && (has_pairs || column.is_err())
        {
            let rival = if is_expanded { None } else { column.ok() };
            let note = rival.and_then(|column| note_about_column(&column, head, key));
            return Ok(lines_of(Kind::Log { key: key.into(), is_found: false, note }, options));
        }

        let column = column?;
        if content == Content::Names
            && matches!(column.separator, Separator::Aligned(_) | Separator::Blanks)
        {
            return Err(Error::AlignedNames);
        }
        Ok(table(column, head, options))
    }
}

/// Creates the parser for input with one value in each line.
fn plain_lines(options: &Options) -> Structure {
    lines_of(if options.content == Content::Names { Kind::Names } else { Kind::Ids }, options)
}

fn lines_of(kind: Kind, options: &Options) -> Structure {
    let has_rows = options.has_rows && matches!(kind, Kind::Ids | Kind::Names);
    let path = options.selection().unwrap_or(options.content.usual_name());

    let mut lines = Lines::new(kind, path, options.content);
    lines.is_searching = options.is_searching;
    lines.has_rows = has_rows;
    Structure::Lines(Box::new(lines))
}

/// Whether the line has this key with a value, as in `order_id=42`.
fn has_pair(line: &str, key: &str, content: Content) -> bool {
    !values_of(key, line, content).is_empty()
}

/// Returns whether the line may be a statement above the rows of an SQL script, which is skipped.
///
/// A line that the caller wants to read is not: one with an id, such as `DELETE /users/ID` in a log,
/// or a header with the selected column, such as `Update Type,id`.
fn is_preamble(line: &str, selection: Option<&str>) -> bool {
    if !sql::is_preamble(line) {
        return false;
    }

    let mut cells = line.split([',', ';', '\t', '|']);
    match selection {
        Some(name) => !cells.any(|cell| is_same_name(bare(cell).text, name)),
        None => !contains_id(line),
    }
}

fn table(column: Column, head: &[Line], options: &Options) -> Structure {
    Structure::Table(Box::new(Table::new(column, options, head)))
}

/// Returns a note if input that is read as a log is also a table with the key in its header.
fn note_about_column(column: &Column, head: &[Line], key: &str) -> Option<String> {
    let (number, _) = column.header.as_ref()?;
    let header = head.iter().find(|line| line.number == *number)?;

    // In a log, the key may be a word of a sentence, or stand before a bar as in `id | 7`.
    let is_table =
        column.separator.delimiter().is_some() || header.rule.is_some() || column.count == 1;
    let key = excerpt(key);
    is_table.then(|| {
        format!(
            "the values were read from pairs such as {key}=…, but line {number} also names a \
             column '{key}'; to read that column, pass --column instead of --key"
        )
    })
}

/// Detects a list or a table when no column is selected. Returns `None` if each line should be read
/// on its own.
fn unselected(head: &[Line], options: &Options) -> Result<Option<Structure>, Error> {
    if let [only] = head
        && is_list(&only.text)
    {
        let mut json = Json::new("id", options.content);
        json.counts_items = true;
        json.is_list = true;
        return Ok(Some(Structure::Document(json)));
    }
    if head.iter().any(|line| begins_object(&line.text) || line.text.len() > MAX_LINE_BYTES) {
        return Ok(None);
    }
    Ok(only_column(head)?.map(|column| table(column, head, options)))
}

/// Whether the line is a list of ids of about the same length, as from SQL's `IN (…)` or `echo`.
fn is_list(line: &str) -> bool {
    let words = line.split([' ', '\t', ',', ';', '(', ')', '{', '}', '"', '\'']);
    let words: Vec<_> = words.filter(|word| !word.is_empty()).take(100).collect();
    let is_alike = |word: &&str| looks_like_id(word) && word.len().abs_diff(words[0].len()) <= 2;
    words.len() > 1 && words.iter().all(is_alike)
}

/// Returns the length of a prefix such as `window.YTD.tweets.part0 =`, or 0 if there is none. Some
/// archives wrap their JSON in such a JavaScript assignment.
fn assignment_length(line: &[u8]) -> usize {
    let starts = ["window.", "var ", "let ", "const ", "export ", "module.exports"];
    let is_script = starts.iter().any(|start| unmarked(line).starts_with(start.as_bytes()));
    if !is_script {
        return 0;
    }

    let length = memchr::memchr(b'=', line).map(|at| at + 1);
    length.filter(|&at| matches!(line[at..].trim_ascii_start(), [b'[' | b'{', ..])).unwrap_or(0)
}

/// Returns whether the whole line is a record heading from `psql -x` or MySQL's `\G`, and not a row
/// that merely contains such text.
fn is_record_title(line: &str) -> bool {
    let title = line.trim();
    match title.strip_prefix("-[ RECORD ").and_then(|rest| rest.split_once(" ]")) {
        Some((_, rule)) => rule.trim_matches(['-', '+']).is_empty(),
        None => title.trim_matches('*') == " 1. row ",
    }
}

fn begins_markup(line: &str) -> bool {
    let start = line.trim_start().chars().take(9).collect::<String>().to_ascii_lowercase();
    ["<?xml", "<!doctype", "<html", "<table"].iter().any(|tag| start.starts_with(tag))
}

fn begins_json(line: &str) -> bool {
    let start = line.trim_start();
    let Some(inner) = start.strip_prefix('[') else {
        // A line that begins with a UUID in braces is a row of a table, not JSON.
        return begins_object(line) && !start.split_once('}').is_some_and(|(id, _)| is_braced(id));
    };
    // Lines of logs begin with brackets too: `[INFO] …`, `[2024-03-01 09:15] …`.
    let after = inner.split_once(']').map_or("", |(_, after)| after.trim());
    inner.trim_start().starts_with(['{', '[', '(', '"', '\'']) || matches!(after, "" | "," | ";")
}

fn is_braced(start: &str) -> bool {
    !start.contains(':') && is_single(&start[1..])
}

/// Chooses the path of the values, and decides between JSON lines and a single JSON stream.
fn json(head: &mut Head<'_, '_>, first: &str, options: &Options) -> Result<Structure, Error> {
    let wanted = options.selection().unwrap_or(options.content.usual_name());
    // `USUAL_PATHS` applies only to ids, so times always use `wanted`.
    let selection = options.selection().or((options.content == Content::Times).then_some(wanted));

    let mut survey = Survey::from_lines([first], wanted);
    let mut is_by_line = begins_object(first) && survey.is_complete;
    if begins_object(first) && !survey.is_complete && !first.trim_end().ends_with(['[', ':']) {
        // Check the second line too: the input may be JSON lines whose first object is damaged.
        is_by_line = !first.contains('[') && head.first(2)?.get(1).is_some_and(is_whole_object);
    }

    let is_default = selection.is_none();
    if !survey.has_path(wanted) || (is_default && survey.has_list()) {
        let lines = head.first(JSON_LINES)?.iter().map(|line| &*line.text);
        survey =
            Survey::from_lines(lines.skip(usize::from(is_by_line && !survey.is_complete)), wanted);
    }

    // A single object may be a page of results, such as `{"id": 1, "items": [{"id": 2}]}`. The
    // caller could mean the page's id or the items' ids, so return an error that lists the keys.
    if is_default && begins_object(first) && survey.values == 1 && survey.has_list() {
        return Err(Error::Key { wanted: wanted.into(), found: survey.paths });
    }

    // If the trial parse saw only part of the input, a key that it did not find may still come
    // later.
    let is_cut = first.len() > MAX_LINE_BYTES || (!is_by_line && !survey.is_complete);
    let path = match survey.selected_path(selection) {
        Some(path) => path,
        None if survey.has_failed || (is_cut && options.selection().is_some()) => wanted,
        None => return Err(Error::Key { wanted: wanted.into(), found: survey.paths }),
    };

    let has_several = Survey::from_lines([first], path).values > 1;
    if is_by_line && !has_several {
        let kind = if options.selection().is_some() { Kind::Objects } else { Kind::Ids };
        return Ok(Structure::Lines(Box::new(Lines::new(kind, path, options.content))));
    }
    let mut json = Json::new(path, options.content);
    json.counts_items = has_several;
    Ok(Structure::Document(json))
}

fn is_whole_object(line: &Line) -> bool {
    line.text.starts_with('{') && Survey::from_lines([&*line.text], "").is_complete
}

/// The result of a trial parse of the first lines as JSON. It is used to choose the path of the
/// ids.
struct Survey {
    paths: Vec<String>,
    /// Number of values at the wanted path.
    values: usize,
    is_complete: bool,
    has_failed: bool,
}

impl Survey {
    fn from_lines<'a>(lines: impl IntoIterator<Item = &'a str>, wanted: &str) -> Self {
        let mut json = Json::new(wanted, Content::Names);
        json.paths = Some(Vec::new());

        let mut records = VecDeque::new();
        let mut values = 0;
        for line in lines {
            let end: &[u8] = if line.len() > MAX_LINE_BYTES { b"" } else { b"\n" };
            for piece in line.as_bytes().chunks(1 << 14).chain([end]) {
                json.feed(piece, &mut records);
                values += records.drain(..).filter(|record| record.value.is_ok()).count();
            }
        }

        let is_complete = json.is_complete();
        let has_failed = json.has_failed;
        Self { paths: json.paths.unwrap_or_default(), values, is_complete, has_failed }
    }

    fn has_path(&self, wanted: &str) -> bool {
        self.paths.iter().any(|path| path == wanted)
    }

    /// Whether there are ids where web services usually put a list of results.
    fn has_list(&self) -> bool {
        self.paths.iter().any(|path| path.contains('.') && USUAL_PATHS.contains(&&**path))
    }

    /// Finds the JSON path that the caller's selection means.
    fn selected_path<'a>(&'a self, selection: Option<&'a str>) -> Option<&'a str> {
        if self.paths.iter().all(String::is_empty) {
            return selection.or(Some("id"));
        }
        let Some(name) = selection else {
            return USUAL_PATHS.into_iter().find_map(|usual| self.path_named(usual));
        };

        let whole = name.replace("[]", "");
        self.path_named(whole.trim_start_matches(['$', '.'])).or_else(|| self.path_ending_in(name))
    }

    /// Finds the path with exactly this name, or else the only one that differs from it just in
    /// case, spaces, `-` and `_`.
    fn path_named(&self, name: &str) -> Option<&str> {
        self.only_path(|path| path == name).or(self.only_path(|path| is_same_name(path, name)))
    }

    /// Finds the only path whose last segment has this name, so that `id` finds `data.id`.
    fn path_ending_in(&self, name: &str) -> Option<&str> {
        self.only_path(|path| path.rsplit('.').next().is_some_and(|last| is_same_name(last, name)))
    }

    /// Returns the path that fits, if there is exactly one.
    fn only_path(&self, fits: impl Fn(&str) -> bool) -> Option<&str> {
        let mut found = self.paths.iter().map(String::as_str).filter(|path| fits(path));
        let first = found.next()?;
        found.next().is_none().then_some(first)
    }
}

/// A preview of an input's first lines, without table borders, empty rows and other decoration. The
/// lines are not consumed, so the parser can read them again afterwards.
struct Head<'t, 'a> {
    text: &'t mut Text<'a>,
    lines: Vec<Line>,
    /// `offset` is the byte offset of the next line to read. `number` counts the lines read so far.
    offset: usize,
    number: u64,
    /// The number of the last line that was the upper border of a box.
    box_top: Option<u64>,
    content: Content,
    /// Whether the caller has selected a column or a key.
    has_selection: bool,
}

impl Head<'_, '_> {
    /// Whether an SQL statement begins in the first lines, before any line that is just an id.
    fn is_dump(&mut self, selection: Option<&str>) -> Result<bool, Error> {
        let mut index = 0;
        let mut other_lines = 0;
        while other_lines < TABLE_LINES {
            match self.first(index + 1)?.get(index) {
                Some(line) if sql::is_statement(&line.text) => return Ok(true),
                // A script may empty hundreds of tables first.
                Some(line) if is_preamble(&line.text, selection) => {}
                Some(line) if !looks_like_id(bare(&line.text).text) => other_lines += 1,
                _ => break,
            }
            index += 1;
        }
        Ok(false)
    }

    /// Erases a client's messages above the first statement. A quote in them would hide rows.
    fn erase_client_messages(&mut self) {
        let above = self.lines.last().map_or(0, |statement| statement.number);
        let lines = self.text.held.split_mut(|&byte| byte == b'\n').zip(1..above);
        for (line, _) in lines.filter(|(line, _)| sql::is_client_message(&lenient(unmarked(line))))
        {
            line.fill(b' ');
        }
    }

    /// Reads ahead until it has `count` lines, and returns all lines read so far. There may be
    /// fewer, because it stops at the end of the input or after the first megabyte.
    fn first(&mut self, count: usize) -> Result<&[Line], Error> {
        while self.lines.len() < count && self.offset <= MAX_LINE_BYTES {
            let Some(bytes) = self.text.line_at(self.offset)? else { break };
            self.offset += bytes.len() + 1;
            self.number += 1;

            let mut text = lenient(unmarked(bytes)).into_owned();
            if bytes.len() > MAX_LINE_BYTES {
                // This line was too long and has been truncated, perhaps in the middle of a
                // character. `lenient` would then mistake the whole line for Latin-1, so force
                // UTF-8.
                text = String::from_utf8_lossy(unmarked(bytes)).into_owned();
                // Later code recognises a truncated line by its length. Removing byte-order marks
                // may have shortened the line, so pad it to its original length.
                text += &" ".repeat(bytes.len().saturating_sub(text.len()));
            }

            if text.starts_with('┌') {
                self.box_top = Some(self.number);
            }
            // DuckDB's types mark the line above as a header, just as an underline does.
            let has_types =
                self.box_top.is_some_and(|top| top + 2 == self.number) && is_row_of_types(&text);

            let is_marker = is_decoration(&text) && !(self.has_selection && may_be_row(&text));
            if !is_marker && !is_comment(&text) && !has_types {
                self.lines.push(Line {
                    number: self.number,
                    text,
                    rule: None,
                    content: self.content,
                });
            } else if let Some(above) = self.lines.last_mut()
                && above.number + 1 == self.number
                && (has_types || (is_rule(&text) && !is_top_of_box(&text, &above.text)))
            {
                above.rule = Some(text);
            }
        }
        Ok(&self.lines)
    }
}
