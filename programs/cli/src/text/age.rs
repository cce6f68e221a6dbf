//! Formats the age of an id, such as `3 years 2 months ago`.

use std::cmp::Ordering;
use std::fmt;
use std::time::Duration;

use idgen::UnixTime;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{Timestamp, Unit};

/// Average length of a year in days. Used for times that are outside the range of `jiff`.
const DAYS_PER_YEAR: f64 = 365.2425;

/// Displays how long before or after `now` a time is, in the two largest units of the UTC calendar.
/// For example: `3 years 2 months ago`, `in 4 seconds` or `now`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Age {
    pub(crate) time: UnixTime,
    pub(crate) now: UnixTime,
}

impl fmt::Display for Age {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { time, now } = *self;
        let distance = match (civil(time), civil(now)) {
            (Some(time), Some(now)) => in_units(time.min(now), time.max(now)),
            _ => in_years(time, now),
        };

        match time.cmp(&now) {
            Ordering::Less => write!(f, "{distance} ago"),
            // A generator may run a little ahead of the clock.
            _ if time.as_nanos() - now.as_nanos() < 1_000_000_000 => f.write_str("now"),
            _ => write!(f, "in {distance}"),
        }
    }
}

/// Formats a duration in its two largest units, such as `15 days 3 hours`. A duration of less than
/// a minute is printed exactly.
pub(crate) fn length(length: Duration) -> String {
    let seconds = i64::try_from(length.as_secs()).unwrap_or(i64::MAX);
    if seconds < 60 {
        return format!("{length:?}");
    }

    two_largest(&[
        (seconds / 86_400, "day"),
        (seconds / 3_600 % 24, "hour"),
        (seconds / 60 % 60, "minute"),
        (seconds % 60, "second"),
    ])
}

/// Returns the date and time of day in UTC, or `None` if the time is outside the range of `jiff`.
fn civil(time: UnixTime) -> Option<DateTime> {
    Timestamp::try_from(time).ok().map(|time| Offset::UTC.to_datetime(time))
}

fn in_units(early: DateTime, late: DateTime) -> String {
    // This cannot fail, because both times are within the calendar's range.
    let span = early.until((Unit::Year, late)).unwrap_or_default();
    two_largest(&[
        (i64::from(span.get_years()), "year"),
        (i64::from(span.get_months()), "month"),
        (i64::from(span.get_days()), "day"),
        (i64::from(span.get_hours()), "hour"),
        (span.get_minutes(), "minute"),
        (span.get_seconds(), "second"),
        (span.get_milliseconds(), "ms"),
        (span.get_microseconds(), "µs"),
        (span.get_nanoseconds(), "ns"),
    ])
}

fn two_largest(units: &[(i64, &str)]) -> String {
    let first = units.iter().position(|&(count, _)| count != 0).unwrap_or(units.len());
    let parts: Vec<_> =
        units.iter().skip(first).take(2).filter_map(|&unit| with_unit(unit)).collect();
    parts.join(" ")
}

/// Formats a count with its unit, or returns `None` if the count is 0. Names such as `day` get a
/// plural `s`, but symbols such as `ms` do not.
fn with_unit((count, unit): (i64, &str)) -> Option<String> {
    let is_symbol = unit.ends_with('s'); // ms, µs, ns
    let plural = if is_symbol || count == 1 { "" } else { "s" };
    (count != 0).then(|| format!("{count} {unit}{plural}"))
}

#[expect(clippy::cast_precision_loss, reason = "a rounded number is enough")]
fn in_years(time: UnixTime, now: UnixTime) -> String {
    let days = time.as_nanos().abs_diff(now.as_nanos()) as f64 / 86_400e9;
    format!("{:.0} years", days / DAYS_PER_YEAR)
}

#[cfg(test)]
mod tests {
    use super::*;
    use idgen::config::parse_epoch;

    fn age(time: &str, now: &str) -> String {
        Age { time: parse_epoch(time).unwrap(), now: parse_epoch(now).unwrap() }.to_string()
    }

    #[test]
    fn the_two_largest_units_are_shown() {
        const NOW: &str = "2026-06-01T12:00:00Z";
        for (time, expected) in [
            ("2023-04-01T12:00:00Z", "3 years 2 months ago"),
            ("2020-06-01T12:00:00Z", "6 years ago"),
            ("2025-05-31T12:00:00Z", "1 year ago"), // 1 year, 0 months, 1 day
            ("2026-05-02T11:59:59Z", "30 days ago"),
            ("2026-04-30T12:00:00Z", "1 month 2 days ago"),
            ("2026-05-31T11:00:00Z", "1 day 1 hour ago"),
            ("2026-06-01T11:58:30Z", "1 minute 30 seconds ago"),
            ("2026-06-01T11:59:58.995Z", "1 second 5 ms ago"),
            ("2026-06-01T12:00:00Z", "now"),
            ("2026-06-01T12:00:00.004Z", "now"),
            ("2026-06-01T11:59:59.999998998Z", "1 µs 2 ns ago"),
            ("2026-06-01T12:00:04Z", "in 4 seconds"),
            ("2028-08-01T12:00:00Z", "in 2 years 2 months"),
        ] {
            assert_eq!(age(time, NOW), expected, "{time}");
        }
    }

    #[test]
    fn leap_days_count_as_in_the_calendar() {
        assert_eq!(age("2024-02-29T00:00:00Z", "2025-02-28T00:00:00Z"), "11 months 30 days ago");
        assert_eq!(age("2024-02-29T00:00:00Z", "2025-02-28T23:59:59Z"), "11 months 30 days ago");
        assert_eq!(age("2024-02-29T00:00:00Z", "2025-03-01T00:00:00Z"), "1 year ago");
    }

    #[test]
    fn a_time_beyond_the_calendar_is_shown_in_years() {
        let time = UnixTime::from_nanos(86_400_000_000_000 * 365_242_500);
        assert_eq!(Age { time, now: UnixTime::EPOCH }.to_string(), "in 1000000 years");
    }
}
