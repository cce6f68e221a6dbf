//! Finds the value of a key in a line of a log.

use std::collections::VecDeque;

use crate::error::Fault;
use crate::json::Json;
use crate::number::decimal;
use crate::options::Content;
use crate::record::{Record, Sink, deliver};
use crate::time::leading_time;
use crate::words::is_word_char;

const QUOTES: [char; 3] = ['"', '\'', '\\'];

/// Passes the key's value to the sink, and returns whether the line has such a value.
///
/// If the line ends with a JSON object, that part is parsed as JSON. A plain text search for the
/// key `id` would wrongly match the nested key in `{"user": {"id": 7}}`.
pub(crate) fn read(
    number: u64,
    line: &str,
    key: &str,
    content: Content,
    json: &mut Json,
    sink: &mut dyn Sink,
) -> bool {
    let mut pairs = line;
    let mut records = VecDeque::new();
    if let Some(at) = line.find("{\"")
        && line.trim_end().ends_with('}')
    {
        json.feed(&line.as_bytes()[at..], &mut records);
        let is_object = json.is_complete();
        json.end(&mut records);
        records.retain(|record| is_object && !lacks_key(record));
        pairs = if is_object { &line[..at] } else { line };
    }

    let mut values = values_of(key, pairs, content);
    values.dedup();
    match (&*values, records.is_empty()) {
        ([], true) => return false,
        ([], false) => {
            records.into_iter().for_each(|record| sink.record(Record { number, ..record }))
        }
        ([value], true) => deliver(number, value.as_bytes(), content, sink),
        _ => sink.record(Record::invalid(number, line.as_bytes(), Fault::Several)),
    }
    true
}

fn lacks_key(record: &Record) -> bool {
    matches!(&record.value, Err(invalid) if matches!(invalid.fault, Fault::NoKey(_)))
}

/// The values of a key in a line: `key=value`, `key: value`, `"key": "value"` or `key | value`.
pub(crate) fn values_of<'a>(key: &str, line: &'a str, content: Content) -> Vec<&'a str> {
    let mut values = Vec::new();
    for (at, _) in line.to_ascii_lowercase().match_indices(&key.to_ascii_lowercase()) {
        let is_end_of_other_key = line[..at].ends_with(|last| is_word_char(last) || last == '.');
        if !is_end_of_other_key
            && let Some(rest) = after_separator(&line[at + key.len()..])
            && let Some(value) = leading_value(rest, content)
        {
            values.push(value);
        }
    }
    values
}

/// Skips the `=`, `:` or `|` that follows a key. Returns `None` if there is none.
fn after_separator(after_key: &str) -> Option<&str> {
    let rest = after_key.trim_start_matches(QUOTES).trim_start();
    match rest.strip_prefix('=') {
        // In `id= next=1`, the id is empty.
        Some(value) if !after_key.starts_with(' ') => Some(value),
        _ => rest.strip_prefix([':', '=', '|']).map(str::trim_start),
    }
}

/// The value with which the rest of a line begins.
fn leading_value(rest: &str, content: Content) -> Option<&str> {
    let is_quoted = rest.starts_with(QUOTES);
    let rest = rest.trim_start_matches(QUOTES).trim_start_matches('{');

    // A time has blanks in it. If it were cut at one, the date alone would be read as midnight.
    if content == Content::Times && is_quoted {
        return rest.split(QUOTES).next();
    }
    if content == Content::Times
        && let Some(time) = unquoted_time(rest)
    {
        return Some(time);
    }

    // In a number such as 1,234,567 the commas do not end the value.
    let grouped = rest.split(|next: char| !is_word_char(next) && next != ',').next()?;
    if grouped.trim_end_matches(',').contains(',')
        && decimal(grouped.trim_end_matches(',')) != Ok(None)
    {
        return Some(grouped);
    }

    let ends = |next: char| next.is_whitespace() || ",;&=)]}\"'\\".contains(next);
    rest.split(ends).next().map(|value| value.trim_end_matches(['.', ':']))
}

/// Whether a pair such as `level=info` follows the first word of the text.
pub(crate) fn has_further_pair(text: &str) -> bool {
    let is_pair = |word: &str| word.split_once('=').is_some_and(|(key, _)| !key.is_empty());
    text.split(' ').skip(1).any(is_pair)
}

/// The time with which the rest of a line begins.
fn unquoted_time(rest: &str) -> Option<&str> {
    // A closing bracket ends the value, unless it closes a zone name, as in `[Europe/Paris]`.
    let has_zone = rest.find(['[', ']']).is_some_and(|at| rest[at..].starts_with('['));
    let ends = |next: char| ";&)}\"|".contains(next) || (next == ']' && !has_zone);
    let time = leading_time(rest.split(ends).next()?);

    // The last word may touch the next pair, as in `ts=2024-01-02 09:30,user=7`.
    let touching = rest.split_once(',').map_or("", |(part, _)| leading_time(part));
    let time = if touching.len() > time.len() { touching } else { time };

    // If a time of day follows that was not understood, let the caller refuse all of it.
    let next = rest[time.len()..].split_whitespace().next().unwrap_or_default();
    let is_date = !time.contains(':') && time.contains(['-', '/', ' ']);
    let is_cut = next.starts_with(char::is_numeric) && (next.contains(':') || is_date);
    let time = if is_cut { rest } else { time.trim_end_matches(['.', ':']) };
    (!time.is_empty() && !rest.starts_with(' ')).then_some(time)
}
