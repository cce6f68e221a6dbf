//! Finds the time at the start of a line of a log.
//!
//! Text after a time may also be a rare zone, or the next cell of CSV: `09:15:30,123 Main Street`. So
//! an input counts as a log only if its first line has a level such as `INFO`, or a time that ends
//! with `Z`.

use crate::time::{leading_time, looks_like_time};

const LEVELS: &str = "TRACE DEBUG INFO NOTICE WARN WARNING ERROR SEVERE CRITICAL FATAL LOG \
    TRC DBG INF WRN ERR FTL";

/// The level must be among this many words after the time.
const WORDS_BEFORE_LEVEL: usize = 12;

const SEPARATORS: [char; 4] = [',', ';', '\t', '|'];

/// Returns whether the line is certainly a log entry that begins with a timestamp.
pub(crate) fn begins_log(line: &str) -> bool {
    let Some((time, rest)) = split(line) else { return false };
    let message = rest.split(SEPARATORS).next().unwrap_or_default();
    let is_bracketed = message.trim_start().starts_with('[');
    let mut words = message
        .split(|other: char| !other.is_alphabetic())
        .filter(|word| !word.is_empty())
        .take(WORDS_BEFORE_LEVEL);
    let is_evidence = |word: &str| {
        time.ends_with('Z') || is_level(word) || (is_bracketed && is_level(&word.to_uppercase()))
    };
    time.contains(':') && message.contains(' ') && words.any(is_evidence)
}

/// Returns the timestamp of a log line. The continuation lines of a message have none.
pub(crate) fn time_of(line: &str) -> Option<&str> {
    let (time, rest) = split(line)?;
    // The caller must see what was not understood: a time of day, or a rare zone.
    if !time.contains(':') {
        return Some(line);
    }
    let next = rest.strip_prefix(' ').and_then(|rest| rest.split(' ').next()).unwrap_or_default();
    let has_zone = line.starts_with(time) && !time.ends_with('Z') && may_be_zone(next);
    Some(if has_zone { &line[..time.len() + 1 + next.len()] } else { time })
}

/// Returns whether the row's first comma could be a decimal comma, as in `09:15:30,123`.
pub(crate) fn may_have_fraction(row: &str) -> bool {
    row.split_once(',').is_some_and(|(time, rest)| {
        let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
        time.matches(':').count() == 2
            && time.ends_with(char::is_numeric)
            && digits == 3
            && rest[digits..].starts_with([' ', ':', ']'])
    })
}

/// The time with which the line begins, perhaps in brackets, and the rest.
fn split(line: &str) -> Option<(&str, &str)> {
    let (time, rest) = match (line.strip_prefix('['), line.split_once(' ')) {
        (Some(inner), _) => inner.split_once(']')?,
        (_, Some((word, _))) if word.ends_with('Z') => line.split_at(word.len()),
        _ => {
            let start = line.split('\t').next()?;
            line.split_at(leading_time(start).trim_end_matches([' ', '-', ':']).len())
        }
    };
    (!line.starts_with(' ') && looks_like_time(time)).then_some((time, rest))
}

fn is_level(word: &str) -> bool {
    LEVELS.split(' ').any(|level| level == word)
}

/// Whether the word is like `NPT` or `Canada/Pacific`.
fn may_be_zone(word: &str) -> bool {
    let is_short = matches!(word.len(), 3..=5)
        && word.ends_with('T')
        && word.bytes().all(|byte| byte.is_ascii_uppercase())
        && !matches!(word, "GET" | "PUT" | "POST" | "START");
    let is_name = |part: &str| {
        part.starts_with(char::is_uppercase)
            && part.chars().all(|letter| letter.is_alphabetic() || letter == '_')
    };
    is_short || (word.contains('/') && word.split('/').all(is_name))
}
