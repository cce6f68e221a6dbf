//! Finds the value of a key in a line of a log.

use std::collections::VecDeque;

use crate::error::Fault;
use crate::json::Json;
use crate::name::is_same_name;
use crate::number::{decimal, is_digits};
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
        if !line[..at].ends_with(is_key_char) {
            push_values(&line[at + key.len()..], content, &mut values);
        }
    }

    // The services that write to one log may spell the key differently: `request_id`, `requestId`.
    if values.is_empty() {
        let initial = key.bytes().next().map(|byte| byte.to_ascii_lowercase());
        let mut end = 0;
        for piece in line.split_inclusive(|next| !is_key_char(next)) {
            let word = piece.trim_end_matches(|last| !is_key_char(last));
            if word.bytes().next().map(|byte| byte.to_ascii_lowercase()) == initial
                && is_same_name(word, key)
            {
                push_values(&line[end + word.len()..], content, &mut values);
            }
            end += piece.len();
        }
    }
    values
}

fn is_key_char(character: char) -> bool {
    is_word_char(character) || character == '.'
}

/// Adds the value that follows a key. If it begins a list, adds the second item too.
fn push_values<'a>(after_key: &'a str, content: Content, values: &mut Vec<&'a str>) {
    let Some(rest) = after_separator(after_key) else { return };
    let Some(value) = leading_value(rest, content) else { return };
    values.push(value);

    if content != Content::Times
        && let Some((_, after_value)) = rest.split_once(value)
    {
        values.extend(second_item(value.trim_start_matches('['), after_value));
    }
}

/// The item after `first` in a list such as `7,8`. After a comma and a blank, the message may
/// continue instead, as in `id=7, 3 items`, so there the item must be as long as a long id.
fn second_item<'a>(first: &str, after_first: &'a str) -> Option<&'a str> {
    const LONG_ID: usize = 8;

    let rest = after_first.strip_prefix(',')?;
    let item = rest.trim_start().split(|next| !is_word_char(next)).next()?;
    let is_key = rest.trim_start()[item.len()..].starts_with(['=', ':']);
    let is_adjacent_number = rest.starts_with(item) && is_digits(first) && is_digits(item);
    let is_alike =
        item.len() == first.len() && item.len() >= LONG_ID && item.contains(char::is_numeric);
    (!is_key && (is_adjacent_number || is_alike)).then_some(item)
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

    // A literal such as `UUID('…')` includes its quotes.
    let after_word = rest.trim_start_matches(is_key_char);
    if after_word.len() < rest.len()
        && (after_word.starts_with("('") || after_word.starts_with("(\""))
    {
        return rest.split_inclusive(')').next();
    }

    let is_end = |&(at, next): &(usize, char)| match next {
        // An apostrophe as in `o'brien` is part of the value.
        '\'' => !rest[at + 1..].starts_with(char::is_alphanumeric),
        _ => next.is_whitespace() || ",;&=)]}\"\\".contains(next),
    };
    let end = rest.char_indices().find(is_end).map_or(rest.len(), |(at, _)| at);
    Some(rest[..end].trim_end_matches(['.', ':']))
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
