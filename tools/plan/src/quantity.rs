//! Reads numbers, rates and spans of time as people write them.

use idgen_core::duration::{self, number as scaled};

use crate::load::{LoadError, YEAR_SECONDS};

/// Reads a number that is not negative: `300`, `10,000`, `200k`, `1.5 million`, `1e9`, `25%`.
///
/// # Errors
/// If the string is not such a number. A decimal comma is refused, so that `1,5` is never read as 15.
pub fn parse_number(text: &str) -> Result<f64, LoadError> {
    let text = text.trim().trim_start_matches('$').to_lowercase();
    number(&text).ok_or_else(|| expected("a number such as 300, 10,000, 0.5 or 2M"))
}

/// Reads a whole number, in the spellings of [`parse_number`].
///
/// # Errors
/// If the text is not a whole number from 0 to 10^15.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the range is checked")]
pub fn parse_count(text: &str) -> Result<u64, LoadError> {
    check_point(text)?;
    match parse_number(text) {
        Ok(count) if count.fract() == 0.0 && count <= 1e15 => Ok(count as u64),
        _ => Err(expected("a whole number up to 1e15, such as 300, 10,000 or 2M")),
    }
}

/// Reads a rate and returns it per second: `200k/s`, `3 million a day`, `~2300/s`, `10k qps`,
/// `200M uploads/day`, `5k daily orders`. A number alone is per second.
///
/// # Errors
/// If the string is not such a rate.
pub fn parse_rate(text: &str) -> Result<f64, LoadError> {
    const ROUGHLY: [&str; 8] =
        ["~", "≈", "about ", "around ", "roughly ", "approx. ", "approximately ", "up to "];
    const ADVERBS: [(&str, &str); 5] =
        [("hourly", "h"), ("daily", "d"), ("weekly", "w"), ("monthly", "mo"), ("yearly", "y")];

    let text = text.trim().to_lowercase();
    let text = ROUGHLY.iter().find_map(|word| text.strip_prefix(word)).unwrap_or(&text);
    check_point(text)?;

    let separators = ["/", " per ", " a ", " an ", " every ", " each "];
    let parts = separators.iter().find_map(|separator| text.split_once(separator));
    let adverb = ADVERBS.iter().find(|(adverb, _)| text.split(' ').any(|word| word == *adverb));
    let (count, span) = match (parts, adverb) {
        (Some((count, span)), None) => (things(count), span),
        (None, Some((adverb, span))) => (things(&text.replacen(adverb, "", 1)), *span),
        // Any other noun needs a time unit, because `200M uploads` is unlikely to mean per second.
        _ => (number(without_suffix(text, &["qps", "rps", "tps", "ids", "id", "rows"])), "s"),
    };

    let rate = count.zip(seconds(span.trim())).map(|(count, seconds)| count / seconds);
    rate.filter(|rate| rate.is_finite())
        .ok_or_else(|| expected("a rate such as 200k/s, 50/min or '3 million uploads a day'"))
}

/// Reads a number that may be followed by what it counts, as in `200M photo uploads`.
///
/// An unknown word could be a factor, such as `lakh`. So the last word must be a plural, and other
/// words may only follow a known factor.
fn things(text: &str) -> Option<f64> {
    const SINGULARS: [&str; 7] = ["id", "row", "req", "msg", "tx", "txn", "request"];
    const UNITS: [&str; 14] = [
        "dozen", "hundred", "thousand", "lakh", "crore", "million", "billion", "trillion", "mil",
        "byte", "bit", "qp", "rp", "tp",
    ];
    let words: Vec<_> = text.split_whitespace().collect();
    let is_noun = |word: &&str| {
        word.chars().all(|letter| letter.is_alphabetic() || letter == '-')
            && !UNITS.contains(&word.trim_end_matches('s'))
    };

    (1..=words.len()).rev().find_map(|length| {
        let figure = words[..length].join(" ");
        let nouns = &words[length..];
        let figure = without_suffix(&figure, &["+", "ids", "rows"]);
        let has_factor = figure.ends_with(char::is_alphabetic);
        let fits = nouns.split_last().is_none_or(|(last, others)| {
            (SINGULARS.contains(last) || (last.len() > 3 || *last == "ids") && last.ends_with('s'))
                && (has_factor || others.iter().all(|word| *word == "new"))
        });
        if fits && nouns.iter().all(is_noun) { number(figure) } else { None }
    })
}

/// Reads a span of time and returns it in years: `15`, `15y`, `18 months`, `90d`.
///
/// # Errors
/// If the string is not such a span. The unit `m` is refused: it may mean minutes or months.
pub fn parse_years(text: &str) -> Result<f64, LoadError> {
    let text = text.trim().to_lowercase();
    let years = scaled(&text, 0).or_else(|| Some(seconds(&text)? / YEAR_SECONDS));
    years.ok_or_else(|| expected("years such as 15, or a span such as 90d or '18 months'"))
}

/// Rejects `1.000` and `2.500`, in which many countries read the point as a thousands separator. A
/// real fraction would not end in 0.
fn check_point(text: &str) -> Result<(), LoadError> {
    let figure = text.trim().split([' ', '/']).next().unwrap_or_default();
    let (whole, fraction) = figure.split_once('.').unwrap_or_default();
    match (whole.parse::<u16>(), fraction.as_bytes(), figure.parse::<f64>()) {
        (Ok(1..=999), [b'0'..=b'9', b'0'..=b'9', b'0'], Ok(small)) => {
            Err(LoadError(format!("{figure} is ambiguous; write {whole}{fraction} or {small}")))
        }
        _ => Ok(()),
    }
}

fn expected(what: &str) -> LoadError {
    LoadError(format!("expected {what}"))
}

fn without_suffix<'a>(text: &'a str, suffixes: &[&str]) -> &'a str {
    suffixes.iter().find_map(|suffix| text.trim().strip_suffix(suffix)).unwrap_or(text).trim()
}

/// Splits `1.5 million` into its digits and its word.
fn split_unit(text: &str) -> (&str, &str) {
    let digits = text.trim_end_matches(|last: char| last.is_alphabetic() || last == '%');
    (digits.trim(), &text[digits.len()..])
}

fn number(text: &str) -> Option<f64> {
    let (digits, unit) = split_unit(text);
    let exponent = match unit {
        "%" => -2,
        "" => 0,
        "k" | "thousand" => 3,
        "w" | "万" | "萬" => 4,
        "亿" | "億" => 8,
        "m" | "million" => 6,
        "b" | "bn" | "g" | "billion" => 9,
        "t" | "trillion" => 12,
        _ => return None,
    };
    scaled(digits, exponent)
}

/// Reads a span of time. A unit alone means one, as in `200/day`.
fn seconds(text: &str) -> Option<f64> {
    let (digits, unit) = split_unit(text);
    let text = if digits.is_empty() { &format!("1{unit}") } else { text };
    // Here a comma is never a decimal point, and `m` could mean months.
    let is_ambiguous = text.contains(',') || unit == "m";
    let other_form = || if is_ambiguous { None } else { duration::parse(text).ok() };
    duration::seconds(text).or_else(|| Some(other_form()?.as_secs_f64()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_rate_has_many_spellings() {
        let spellings = "200k/s|200K|200,000|200_000 ids / sec|2e5|0.2M per second|200k QPS|\
                         12 million a minute|720m an hour|17.28bn/day|200/ms|2M/10s|200 000|\
                         ~200k/s|200k+ writes/s|about 200,000 new orders each second|200k req/s|\
                         17.28B photo uploads/day|720 million hourly events|200k ids";
        for text in spellings.split('|') {
            assert_eq!(parse_rate(text), Ok(200_000.0), "{text}");
        }
    }

    #[test]
    fn ambiguous_rates_are_rejected() {
        for text in "|k|1,5M|0,500|1.000,5|-1|nan|inf|1e999|5/m|5/0s|5/|5 qps/day|５".split('|') {
            assert!(parse_rate(text).is_err(), "{text}");
        }
        for text in
            "200M uploads|5 lakh/day|5 lakhs/day|2 mio uploads/day|200 MB/s|2-3k/s".split('|')
        {
            assert!(parse_rate(text).is_err(), "{text}");
        }
    }

    #[test]
    fn counts_are_whole_and_spans_are_years() {
        assert_eq!(parse_count("1.1k"), Ok(1_100));
        assert!(parse_count("1.5").is_err());
        assert_eq!(parse_number("25%"), Ok(0.25));
        assert_eq!(parse_years("18 months"), parse_years("1.5"));
        assert_eq!(parse_years("8,766h"), Ok(1.0));
        assert_eq!(parse_years("8765h 60min"), Ok(1.0));
        assert!(parse_years("6m").is_err());
    }
}
