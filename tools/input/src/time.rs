//! Guesses whether a piece of text is a time, or the name of a column of times.
//!
//! This module knows only the shape of times, which is enough to find headers and the end of a
//! value in a log. Parsing them is left to the caller.

/// The names of months and days, and other words within times.
const WORDS: &str = "january february march april may june july august september october november \
    december monday tuesday wednesday thursday friday saturday sunday";
const SHORT_WORDS: &str = "t z at am pm a m p st nd rd th 年 月 日";

/// Usual abbreviations of zones. A value must keep its zone, even if the caller cannot read that.
const ZONES: &str = "UT UTC GMT WET WEST CET CEST MET MEST MEZ MESZ EET EEST MSK BST IST IDT TRT GST PKT \
    ICT WIB SGT HKT PHT JST KST AWST ACST ACDT AEST AEDT NZST NZDT HST AKST AKDT PST PDT MST MDT CST \
    CDT EST EDT AST ADT NST NDT BRT ART CLT COT WAT CAT EAT SAST";

/// The areas with which the names of zones begin.
const AREAS: &str =
    "Africa America Antarctica Asia Atlantic Australia Etc Europe Indian Pacific US";

/// Whether the text is a date or a time in words or with separators. A plain number is neither.
pub(crate) fn looks_like_time(text: &str) -> bool {
    // Mail and JavaScript put the zone's name after the offset, as in `09:15:30 -0700 (PDT)`.
    let text = match text.strip_suffix(')').and_then(|rest| rest.rsplit_once(" (")) {
        Some((time, _)) if time.contains(':') => time,
        _ => text,
    };
    let numbers =
        text.split(|other: char| !other.is_ascii_digit()).filter(|digits| !digits.is_empty());
    let least = if text.contains(char::is_alphabetic) { 2 } else { 3 };
    matches!(text, "now" | "today" | "yesterday")
        || (text.starts_with(char::is_numeric) && text.ends_with(" ago"))
        || (leading_time(text) == text && (numbers.count() >= least || text.starts_with('@')))
}

/// The start of the text, as far as its words can belong to one time.
pub(crate) fn leading_time(text: &str) -> &str {
    let mut has_year = false;
    let mut end = 0;
    let mut offset = 0;

    for piece in text.split_inclusive(char::is_whitespace) {
        let word = piece.trim_end().trim_end_matches(',');
        let is_number = word.starts_with(char::is_numeric);
        // After the date, a number belongs to the time only if it is a time of day.
        if !is_part(word) || (has_year && is_number && !word.contains(':')) {
            break;
        }

        has_year = has_year
            || (is_number
                && (word.bytes().filter(|byte| b"-/.".contains(byte)).count() >= 2
                    || word.bytes().take_while(u8::is_ascii_digit).count() >= 4));
        if !word.is_empty() {
            end = offset + word.len();
        }
        offset += piece.len();
    }
    &text[..end]
}

/// Whether a word can be part of a time.
fn is_part(word: &str) -> bool {
    // Most words of a log are digits with signs, or the next pair.
    if word.bytes().all(|byte| matches!(byte, b'-'..=b':' | b'+' | b'T' | b'Z')) {
        return true;
    }
    if word.contains('=') {
        return false;
    }

    let (word, zone) = word.split_once('[').unwrap_or((word, "UTC]"));

    // A comma within a word separates cells, unless it begins the fraction of a second.
    let has_cells = word.split_once(',').is_some_and(|(clock, rest)| {
        clock.matches(':').count() < 2 || rest.bytes().take_while(u8::is_ascii_digit).count() < 3
    });
    let is_sign = |part: char| part.is_ascii_digit() || "-/.:+,@".contains(part);
    zone.strip_suffix(']').is_some_and(|zone| is_zone(zone) || zone.starts_with(['+', '-']))
        && (is_zone(word) || (!has_cells && word.split(is_sign).all(is_word_of_time)))
}

/// Whether the text between the digits and signs of a time can belong to that time.
fn is_word_of_time(name: &str) -> bool {
    let lower = name.to_lowercase();
    name.is_empty()
        || is_zone(name)
        || is_listed(SHORT_WORDS, &lower)
        || (name.len() >= 3 && WORDS.split(' ').any(|known| known.starts_with(&lower)))
}

fn is_zone(name: &str) -> bool {
    is_listed(ZONES, name) || name.split_once('/').is_some_and(|(area, _)| is_listed(AREAS, area))
}

fn is_listed(list: &str, word: &str) -> bool {
    list.split(' ').any(|entry| entry == word)
}

/// Whether the name is a usual name for a column of times: `created_at`, `OrderDate`, `ts`.
pub(crate) fn is_time_name(name: &str) -> bool {
    let lower = name.to_lowercase();
    let is_word = |word| matches!(word, "at" | "on" | "ts" | "when" | "day");
    !name.contains(char::is_numeric)
        && (["time", "date", "created", "modified"].iter().any(|part| lower.contains(part))
            || lower.split([' ', '_', '-', '.']).any(is_word)
            || name.ends_with("At"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_ends_where_the_message_begins() {
        for (time, rest) in [
            ("2024-01-02 09:30:00,123", " INFO started"),
            ("2024-01-02 09:30:00 CET", " GET /"),
            ("2024-01-02T09:30:00Z", " 200 OK"),
            ("2024-01-02 09:30 +0100", ", user=7"),
            ("Tue Jan  2 09:30:00 UTC 2024", " 200"),
            ("Tue, 02 Jan 2024 09:30:00 GMT", " next=2024-01-03"),
            ("1/2/2024, 9:30:00 AM", ""),
            ("2024-01-02 09:30 Europe/Berlin", " a/b"),
        ] {
            assert_eq!(leading_time(&format!("{time}{rest}")), time);
            assert!(looks_like_time(time), "{time}");
        }
    }

    #[test]
    fn rows_and_titles_are_not_times() {
        for text in ["1,2024-01-02", "2024-01-02,7", "Exported 2024-01-02", "May", "12.50", ""] {
            assert!(!looks_like_time(text), "{text}");
        }
    }
}
