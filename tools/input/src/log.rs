//! Finds the value of a key in a line of a log.

use std::collections::VecDeque;

use crate::error::{Fault, MAX_ID_BYTES};
use crate::json::Json;
use crate::name::{Key, Mention, is_word_char, mentions};
use crate::number::{decimal, is_digits};
use crate::options::Content;
use crate::record::{Record, Sink, Value, deliver};
use crate::time::leading_time;

const QUOTES: [char; 3] = ['"', '\'', '\\'];

/// Only this much text after a separator is examined. It is ample for an id or a time, and keeps the
/// work proportional to the length of a line that has the key many times.
const ID_WINDOW_BYTES: usize = 2 * MAX_ID_BYTES;
const TIME_WINDOW_BYTES: usize = 128;

/// Passes the key's value to the sink, and returns whether the line has such a value.
///
/// The objects in the line are parsed as JSON. A plain text search for the key `id` would wrongly match
/// the nested key in `{"user": {"id": 7}}`.
pub(crate) fn read(
    number: u64,
    line: &str,
    key: &Key,
    content: Content,
    json: &mut Json,
    sink: &mut dyn Sink,
) -> bool {
    let mut pairs = Pairs::new(key, content);
    let mut records = VecDeque::new();
    let mut objects_with_key = 0;

    let mut rest = line;
    while let Some(at) = start_of_object(rest) {
        let mut found = VecDeque::new();
        let Some(length) = json.feed_object(&rest.as_bytes()[at..], &mut found) else { break };
        found.retain(|record| !lacks_key(record));
        objects_with_key += usize::from(!found.is_empty());
        records.append(&mut found);

        pairs.add_all(&rest[..at]);
        rest = &rest[at + length..];
    }
    pairs.add_all(rest);

    // A string of an object may have pairs too, as in `{"message": "paid id=7"}`.
    if rest.len() < line.len() && records.is_empty() && pairs.values().is_empty() {
        let in_strings =
            mentions(line, &key.path).filter(|key| !key.after.starts_with(['"', '\'']));
        in_strings.for_each(|mention| pairs.add(mention));
    }

    match (pairs.values(), objects_with_key) {
        ([], 0) => return false,
        ([value], 0) => deliver(number, value.as_bytes(), content, sink),
        ([], 1) => records.into_iter().for_each(|record| sink.record(Record { number, ..record })),
        (values, _) => {
            let of_pairs = values.iter().map(|value| Value::read(value.as_bytes(), content));
            let mut all = of_pairs.chain(records.into_iter().map(|record| record.value));
            match all.next().filter(|first| all.all(|other| other == *first)) {
                Some(value) => sink.record(Record { number, value }),
                None => sink.record(Record::invalid(number, line.as_bytes(), Fault::Several)),
            }
        }
    }
    true
}

/// Whether the line has the key with a value, as in `order_id=42`.
pub(crate) fn has_pair(line: &str, key: &Key, content: Content) -> bool {
    let mut pairs = Pairs::new(key, content);
    pairs.add_all(line);
    !pairs.values().is_empty()
}

/// Collects the values of a key in a line: `key=value`, `key: value`, `"key": "value"` or `key | value`.
struct Pairs<'a> {
    key: &'a Key,
    content: Content,
    /// The first different values of the key as the caller spells it, in any letter case.
    exact: Vec<&'a str>,
    /// The same for other spellings. The services that write to one log may disagree about them.
    respelled: Vec<&'a str>,
}

impl<'a> Pairs<'a> {
    fn new(key: &'a Key, content: Content) -> Self {
        Self { key, content, exact: Vec::new(), respelled: Vec::new() }
    }

    fn values(&self) -> &[&'a str] {
        if self.exact.is_empty() { &self.respelled } else { &self.exact }
    }

    fn add_all(&mut self, text: &'a str) {
        mentions(text, &self.key.path).for_each(|mention| self.add(mention));
    }

    fn add(&mut self, mention: Mention<'a>) {
        let is_exact = mention.word.eq_ignore_ascii_case(&self.key.path);
        let values = if is_exact { &mut self.exact } else { &mut self.respelled };

        let is_invalid = values.len() > 1 || values.iter().any(|value| value.len() > MAX_ID_BYTES);
        if !is_invalid && !mention.is_nested() {
            push_values(mention.after, self.content, values);
            values.dedup();
        }
    }
}

/// Returns the offset of the first brace that a quoted key follows.
fn start_of_object(text: &str) -> Option<usize> {
    let has_key = |&at: &usize| text[at + 1..].trim_start().starts_with(['"', '\'']);
    memchr::memchr_iter(b'{', text.as_bytes()).find(has_key)
}

fn lacks_key(record: &Record) -> bool {
    matches!(&record.value, Err(invalid) if matches!(invalid.fault, Fault::NoKey(_)))
}

fn is_key_char(character: char) -> bool {
    is_word_char(character) || character == '.'
}

/// Adds the value that follows a key. If it begins a list, adds the second item too.
fn push_values<'a>(after_key: &'a str, content: Content, values: &mut Vec<&'a str>) {
    let Some(rest) = after_separator(after_key) else { return };
    let window = if content == Content::Times { TIME_WINDOW_BYTES } else { ID_WINDOW_BYTES };
    let rest = &rest[..rest.floor_char_boundary(window)];

    let Some(value) = leading_value(rest, content) else { return };
    values.push(value);

    if content != Content::Times
        && let Some(range) = rest.substr_range(value)
    {
        values.extend(second_item(value.trim_start_matches('['), &rest[range.end..]));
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

/// Skips the `=`, `=>`, `:` or `|` that follows a key. Returns `None` if there is none.
fn after_separator(after_key: &str) -> Option<&str> {
    let rest = after_key.trim_start_matches(QUOTES).trim_start();
    match rest.strip_prefix('=') {
        Some(value) if value.starts_with('>') => Some(value[1..].trim_start()),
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

    // Most values are one word, which the rules below would only confirm.
    let length = rest.bytes().take_while(|&byte| is_word_char(byte.into())).count();
    if let None | Some(b' ' | b'"') = rest.as_bytes().get(length) {
        return Some(&rest[..length]);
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
