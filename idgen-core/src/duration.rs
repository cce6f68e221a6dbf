//! Parses durations in flags, files and addresses. This module is internal to idgen.
//!
//! jiff reads `10ms`, `1h 30m` and `PT1S`. It gives days and longer units no fixed length, so this
//! module adds them, together with numbers as people write them: `90d`, `1.5 years`, `10_000 s`.
//! In jiff's units a comma is a decimal point, as in ISO 8601.

use alloc::format;
use alloc::string::String;
use core::time::Duration;

/// The length of a year of 365.25 days, in seconds.
pub const YEAR_SECONDS: f64 = 31_557_600.0;

/// Parses a duration with a unit. A duration in days or longer units may be at most 1,000 years.
///
/// # Errors
/// Returns an error that quotes the input if it is not a duration or is negative.
pub fn parse(text: &str) -> Result<Duration, String> {
    if let Ok(signed) = text.parse::<jiff::SignedDuration>() {
        return Duration::try_from(signed)
            .map_err(|_| format!("'{text}' is negative; use a positive duration"));
    }

    seconds(text)
        .filter(|&seconds| seconds <= 1e3 * YEAR_SECONDS)
        .and_then(|seconds| Duration::try_from_secs_f64(seconds).ok())
        .ok_or_else(|| {
            let advice = match number(text, 0) {
                Some(_) => "add a unit, such as ms, s or h",
                None => "use a number and a unit, such as 10ms or 1s",
            };
            format!("'{text}' is not a duration; {advice}")
        })
}

/// Parses one number and one unit into seconds. Here a comma separates groups of digits, and `m` is
/// not accepted as a unit, because it could mean months.
#[must_use]
pub fn seconds(text: &str) -> Option<f64> {
    let text = text.trim().to_lowercase();
    let digits = text.trim_end_matches(char::is_alphabetic);
    let unit = match &text[digits.len()..] {
        "ms" | "millisecond" | "milliseconds" => 0.001,
        "s" | "sec" | "second" | "seconds" => 1.0,
        "min" | "minute" | "minutes" => 60.0,
        "h" | "hr" | "hour" | "hours" => 3_600.0,
        "d" | "day" | "days" => 86_400.0,
        "w" | "week" | "weeks" => 604_800.0,
        "mo" | "month" | "months" => YEAR_SECONDS / 12.0,
        "y" | "yr" | "year" | "years" => YEAR_SECONDS,
        _ => return None,
    };
    Some(unit * number(digits.trim(), 0)?)
}

/// Parses a number that is not negative, and scales it by 10^`exponent`. Its digits may be in groups
/// of three. The exponent is appended to the text, because a multiplication would round `1.1k`.
#[must_use]
pub fn number(digits: &str, exponent: i32) -> Option<f64> {
    const SEPARATORS: [char; 3] = [',', '_', ' '];
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let is_grouped_by_three = whole.split(SEPARATORS).skip(1).all(|group| group.len() == 3);
    if !is_grouped_by_three || whole.starts_with("0,") || fraction.contains(',') {
        return None;
    }

    let digits = digits.replace(SEPARATORS, "");
    let text = if exponent == 0 { digits } else { format!("{digits}e{exponent}") };
    text.parse().ok().filter(|number: &f64| number.is_finite() && number.is_sign_positive())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_has_many_spellings() {
        let spellings = "36h|+36h|036h|2160m|129600s|1.5d|1.5 Days|36 HR|35h 60m|PT36H|\
                         2 160 min|129_600s|1.296e8ms| 36 hours ";
        for text in spellings.split('|') {
            assert_eq!(parse(text), Ok(Duration::from_secs(36 * 3_600)), "{text}");
        }
        assert_eq!(parse("1,5h"), parse("90min"));
        assert_eq!(parse("18 months"), Ok(Duration::from_secs(47_336_400)));
        assert_eq!(parse("100ns"), Ok(Duration::from_nanos(100)));
    }

    #[test]
    fn an_ambiguous_or_invalid_duration_is_rejected() {
        for text in "|10|s|-1s|-1d|1,5d|nan s|inf d|1e999s|1001y|5 fortnights|５s".split('|') {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
