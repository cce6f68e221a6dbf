//! Detects the structure of an input from its first lines.
//!
//! **Invariant:** the result depends only on the text, not on how many bytes each read returns.
//!
//! If the first line is an id, or a JSON object with an id, detection ends without waiting for a
//! second line.

use std::collections::VecDeque;

use idgen_support::escape::excerpt;

use crate::cells::Separator;
use crate::column::Column;
use crate::encoding::check_is_text;
use crate::error::{Error, HEADER_LINES, MAX_LINE_BYTES};
use crate::head::{Head, Line};
use crate::header::{has_values, named_column, numbered_column, only_column};
use crate::json::{Json, begins_object};
use crate::lines::{Kind, Lines};
use crate::log::has_pair;
use crate::name::{Key, is_same_name};
use crate::number::is_digits;
use crate::options::{Content, Options};
use crate::path::Choice;
use crate::sql::{self, Dump};
use crate::stamp::{begins_log, may_have_fraction};
use crate::table::Table;
use crate::text::{Text, unmarked};
use crate::time::looks_like_time;
use crate::words::{contains_id, is_header_of_names, is_single, looks_like_id, only_id};
use crate::wrapper::bare;

/// Number of lines that show the structure of most inputs. More are read only if these do not.
const FIRST_LINES: usize = 40;

/// Number of lines of JSON in which the best path is chosen. After them, the first that fits is.
const JSON_LINES: usize = 1_000;

/// The detected structure of an input. Each variant holds the parser for that structure.
#[derive(Debug)]
pub(crate) enum Structure {
    Lines(Box<Lines>),
    Table(Box<Table>),
    /// Input that is parsed as one stream: JSON that is not one value per line, or a one-line list.
    Document(Box<Json>),
    Dump(Box<Dump>),
}

/// Detects the structure, and rejects it if the caller wants rows but the input is not a table.
pub(crate) fn structure(text: &mut Text<'_>, options: &Options) -> Result<Structure, Error> {
    match detected(text, options)? {
        Structure::Lines(lines) if options.has_rows && !lines.has_rows => Err(Error::NoTable),
        Structure::Document(_) | Structure::Dump(_) if options.has_rows => Err(Error::NoTable),
        // The other cells of CSV and TSV are copied as they are, even with colour codes.
        Structure::Table(table) if options.has_rows && table.is_delimited() => {
            Ok(Structure::Table(table))
        }
        structure => {
            if options.has_rows && options.content != Content::Names {
                text.without_colours();
            }
            Ok(structure)
        }
    }
}

/// Detects the structure. Some options need no look at the lines, because each is a value.
fn detected(text: &mut Text<'_>, options: &Options) -> Result<Structure, Error> {
    let content = options.content;
    let has_selection = options.selection().is_some();

    if options.is_by_line && !has_selection {
        return Ok(plain_lines(options));
    }
    if content != Content::Names && !options.has_rows {
        text.without_colours();
    }
    check_is_text(text.line_at(0)?.unwrap_or_default())?;
    if content == Content::Names && !has_selection {
        check_first_name(text, options)?;
        return Ok(plain_lines(options));
    }

    let assignment = assignment_length(text.line_at(0)?.unwrap_or_default());
    text.held.drain(..assignment);
    let mut head = Head::new(text, content);
    let Some(first) = head.first(1)?.first() else { return Ok(plain_lines(options)) };
    let first = first.text.clone();
    check_is_text(first.as_bytes())?;
    Detector { head, first, options }.structure()
}

/// Fails if the first name of a list may be the header of a single column.
fn check_first_name(text: &mut Text<'_>, options: &Options) -> Result<(), Error> {
    if options.is_exact {
        return Ok(());
    }

    let mut offset = 0;
    for _ in 0..FIRST_LINES {
        let Some(line) = text.line_at(offset)? else { break };
        offset += line.len() + 1;

        let line = String::from_utf8_lossy(unmarked(line));
        match line.trim() {
            "" => {}
            // Excel reads the separator from a line such as `sep=;`.
            name if is_header_of_names(name) || name.starts_with("sep=") => {
                return Err(Error::HeaderOrName(excerpt(name)));
            }
            _ => break,
        }
    }
    Ok(())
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

        if self.may_begin_dump() && is_dump(&mut self.head, selection)? {
            erase_client_messages(&mut self.head);
            let column = selection.or((content == Content::Times).then(|| content.usual_name()));
            return Ok(Structure::Dump(Box::new(Dump::new(column, options))));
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
        is_digits(value) || self.options.content.is_long(value)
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
            let structure = unselected(self.head.first(FIRST_LINES)?, options)?;
            return Ok(structure.unwrap_or_else(|| plain_lines(options)));
        };

        // Names are never read from a log.
        let log_key = match content {
            Content::Names => None,
            _ => options.key.as_deref().or(expanded),
        };
        let log_key = log_key.map(Key::new);
        let has_key = |line: &str| log_key.as_ref().is_some_and(|key| has_pair(line, key, content));
        let first_pair = |head: &[Line]| {
            head.iter()
                .find(|line| line.rule.is_none() && has_key(&line.text))
                .map(|line| line.number)
        };

        // A live log should get its first answer soon.
        let is_live = has_key(first) && !options.may_seek_duplicates();
        let head = self.head.first(if is_live { 3 } else { FIRST_LINES })?;
        let mut column = selected_column(head, name, options);
        let is_shown = match name.parse::<usize>() {
            Ok(_) => options.is_any_text || has_values(head, options),
            Err(_) => column.is_ok() || first_pair(head).is_some(),
        };
        if !is_shown {
            column = selected_column(self.head.first(HEADER_LINES)?, name, options);
        }

        let head = &*self.head.lines;
        if let Some(key) = log_key.clone() {
            let table =
                column.as_ref().ok().filter(|column| !is_expanded && is_table(column, head));
            match (first_pair(head), table) {
                (Some(pair), Some(table)) if pair < table.start => {
                    return Err(Error::KeyOrColumn(key.written));
                }
                (Some(pair), Some(table)) if pair > table.start => {}
                (None, _) if column.is_ok() => {}
                _ => return Ok(lines_of(Kind::Log { key, is_found: false }, options)),
            }
        }

        let column = column.map_err(|error| match error {
            Error::Column { .. } if !is_shown && self.head.is_partial() => {
                Error::LateHeader(error.into())
            }
            error => error,
        })?;
        check_cells(&column, head, options)?;
        Ok(table(column, head, options))
    }
}

fn selected_column(head: &[Line], name: &str, options: &Options) -> Result<Column, Error> {
    match name.parse() {
        Ok(number) => numbered_column(head, number, options),
        Err(_) => named_column(head, name, options),
    }
}

/// Fails if it is unclear where the selected cells end.
fn check_cells(column: &Column, head: &[Line], options: &Options) -> Result<(), Error> {
    let is_spaced = matches!(column.separator, Separator::Aligned(_) | Separator::Blanks);
    if options.content == Content::Names && is_spaced {
        return Err(Error::AlignedNames);
    }

    let mut rows = head.iter().filter(|line| line.number >= column.start);
    let may_cut_times = options.content == Content::Times
        && (&column.separator, column.index) == (&Separator::Byte(b','), 0)
        && column.header.is_none()
        && rows.all(|row| may_have_fraction(&row.text));
    if may_cut_times && !options.is_valid_csv { Err(Error::Fraction) } else { Ok(()) }
}

/// Creates the parser for input with one value in each line.
fn plain_lines(options: &Options) -> Structure {
    lines_of(if options.content == Content::Names { Kind::Names } else { Kind::Ids }, options)
}

fn lines_of(kind: Kind, options: &Options) -> Structure {
    let path = options.selection().unwrap_or(options.content.usual_name());
    Structure::Lines(Box::new(Lines::new(kind, Choice::fixed(path), options)))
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

/// Whether the line that names the column is a header. In a log, the key may be a word of a sentence,
/// or stand before a bar as in `id | 7`.
fn is_table(column: &Column, head: &[Line]) -> bool {
    let mut lines = head.iter().skip_while(|line| line.number < column.start);
    let is_underlined = lines.next().is_some_and(|header| header.rule.is_some());
    let is_delimited = column.separator.delimiter().is_some() || column.count == 1;
    let has_row = lines.any(|row| column.cell(&row.text).is_some());
    column.header.is_some() && (is_underlined || (is_delimited && has_row))
}

/// Detects a list or a table when no column is selected. Returns `None` if each line should be read
/// on its own.
fn unselected(head: &[Line], options: &Options) -> Result<Option<Structure>, Error> {
    if let [only] = head
        && is_list(&only.text)
    {
        let mut json = Json::new(Choice::fixed("id"), options.content);
        json.counts_items = true;
        json.is_list = true;
        return Ok(Some(Structure::Document(json.into())));
    }
    if head.iter().any(|line| begins_object(&line.text) || line.text.len() > MAX_LINE_BYTES) {
        return Ok(None);
    }

    let column = match only_column(head, options) {
        Err(error @ Error::Column { has_header: true, .. }) => {
            let usual = named_column(head, options.content.usual_name(), options).or(Err(error))?;
            check_cells(&usual, head, options)?;
            Some(usual)
        }
        only => only?,
    };
    Ok(column.map(|column| table(column, head, options)))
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
    !start.contains(':') && is_single(bare(&start[1..]).text)
}

/// Chooses the path of the values, and decides between JSON lines and a single JSON stream.
fn json(head: &mut Head<'_, '_>, first: &str, options: &Options) -> Result<Structure, Error> {
    // The usual paths apply only to ids.
    let usual_name = (options.content == Content::Times).then(|| options.content.usual_name());
    let unmade = Choice::new(options.selection().or(usual_name));

    let mut preview = Trial::of([first], unmade.clone(), true);
    let is_whole = preview.json.is_complete();
    let mut is_by_line = begins_object(first) && is_whole;
    if begins_object(first) && !is_whole && !first.trim_end().ends_with(['[', ':']) {
        // Check the second line too: the input may be JSON lines whose first object is damaged.
        is_by_line = !first.contains('[') && head.first(2)?.get(1).is_some_and(is_whole_object);
    }

    let damaged = usize::from(is_by_line && !is_whole);
    if !preview.json.choice.is_final() {
        preview = Trial::of(texts(&head.first(JSON_LINES)?[damaged..]), unmade, true);
        let is_cut = head.is_partial() || first.len() > MAX_LINE_BYTES;
        if !preview.json.has_failed && !is_cut {
            preview.json.choice.check_found()?;
        }
    }
    let choice = preview.json.choice;

    // Find a second path now, before any value is passed on. A second object shows that the first is
    // a record, and no page of results.
    let start = Trial::of([first], choice.clone(), false);
    if start.json.choice.has_inner_list() {
        head.first(2)?;
    }
    let trial = Trial::of(texts(&head.lines[damaged..]), choice.clone(), false).json;
    trial.choice.check()?;
    if trial.documents == 1 {
        trial.choice.check_only_object()?;
    }

    if options.has_rows {
        return Err(Error::NoTable);
    }
    if is_by_line && start.values <= 1 {
        let kind = if options.selection().is_some() { Kind::Objects } else { Kind::Ids };
        return Ok(Structure::Lines(Box::new(Lines::new(kind, choice, options))));
    }
    let mut json = Json::new(choice, options.content);
    json.counts_items = start.values > 1;
    json.is_exact = options.is_exact;
    Ok(Structure::Document(json.into()))
}

fn texts(lines: &[Line]) -> impl Iterator<Item = &str> {
    lines.iter().map(|line| &*line.text)
}

fn is_whole_object(line: &Line) -> bool {
    line.text.starts_with('{')
        && Trial::of([&*line.text], Choice::fixed(""), false).json.is_complete()
}

/// A trial parse of the first lines as JSON.
struct Trial {
    json: Json,
    /// Number of values at the chosen path.
    values: usize,
}

impl Trial {
    fn of<'a>(lines: impl IntoIterator<Item = &'a str>, choice: Choice, is_preview: bool) -> Self {
        let mut json = Json::new(choice, Content::Names);
        json.is_preview = is_preview;
        json.is_exact = true;

        let mut records = VecDeque::new();
        let mut values = 0;
        for line in lines {
            let end: &[u8] = if line.len() > MAX_LINE_BYTES { b"" } else { b"\n" };
            for piece in line.as_bytes().chunks(1 << 14).chain([end]) {
                json.feed(piece, &mut records);
                values += records.drain(..).filter(|record| record.value.is_ok()).count();
            }
        }
        Self { json, values }
    }
}

/// Whether an SQL statement begins in the first lines, before any line that is just an id.
fn is_dump(head: &mut Head<'_, '_>, selection: Option<&str>) -> Result<bool, Error> {
    let mut index = 0;
    let mut other_lines = 0;
    while other_lines < FIRST_LINES {
        match head.first(index + 1)?.get(index) {
            Some(line) if sql::is_statement(&line.text) => return Ok(true),
            // A script may empty hundreds of tables first, or begin with a long comment.
            Some(line) if is_preamble(&line.text, selection) => {}
            Some(line) if line.text.trim_start().starts_with("-- ") => {}
            Some(line) if !looks_like_id(bare(&line.text).text) => other_lines += 1,
            _ => break,
        }
        index += 1;
    }
    Ok(false)
}

/// Erases a client's messages above the first statement. A quote in them would hide rows.
fn erase_client_messages(head: &mut Head<'_, '_>) {
    let above = head.lines.last().map_or(0, |statement| statement.number);
    for (line, _) in head.text.held.split_mut(|&byte| byte == b'\n').zip(1..above) {
        let text = String::from_utf8_lossy(unmarked(line));
        // A row such as `(7, '5% off')` looks like a prompt, and so does a routine's `AS $$ … $$;`.
        if sql::may_begin_rows(&text) || sql::may_begin_routine(&text) {
            break;
        }
        if sql::is_client_message(&text) {
            line.fill(b' ');
        }
    }
}
