//! A time as it was written, before its zone is looked up. jiff parses patterns and the rarer forms of
//! ISO 8601.

use std::borrow::Cow;

use jiff::civil::{Date, Time};
use jiff::fmt::strtime::BrokenDownTime;
use jiff::fmt::temporal::{Pieces, PiecesOffset, TimeZoneAnnotationKind};

use super::{Refusal, SECOND, refusal};

pub(super) const DAY_SECONDS: u32 = 86_400;

/// A date and time as a clock showed it, with what the text says about the zone.
#[derive(Debug, Default)]
pub(super) struct Written<'a> {
    /// The local date and time, as seconds since 1970-01-01 00:00 on the same clock.
    pub(super) seconds: i64,
    pub(super) nanos: u32,
    /// See [`Reading::step_seconds`](super::Reading::step_seconds).
    pub(super) step_seconds: u32,
    /// Seconds ahead of UTC.
    pub(super) offset: Option<i32>,
    /// Whether the offset is written as `Z` or `UTC`. A zone beside it only says how to show the time.
    pub(super) is_utc: bool,
    pub(super) zone: Option<Cow<'a, str>>,
    pub(super) abbreviation: Option<&'a str>,
}

impl Written<'_> {
    /// Reads digits such as `20240102` and `20240102093000`.
    pub(super) fn compact(text: &str) -> Option<Self> {
        let part = |at: usize, length: usize| text.get(at..at + length)?.parse::<u32>().ok();
        let (second, milli, step_seconds) = match text.len() {
            8 => (0, 0, DAY_SECONDS),
            12 => (0, 0, 60),
            14 => (part(12, 2)?, 0, 1),
            17 => (part(12, 2)?, part(14, 3)?, 1),
            _ => return None,
        };

        let (hour, minute) = if text.len() == 8 { (0, 0) } else { (part(8, 2)?, part(10, 2)?) };
        let seconds = seconds_of(date([part(0, 4)?, part(4, 2)?, part(6, 2)?])?)
            + of_day(hour, minute, second)?;
        Some(Self { seconds, nanos: milli * 1_000_000, step_seconds, ..Self::default() })
    }

    pub(super) fn by_pattern(text: &str, pattern: &str) -> Result<Self, Refusal> {
        let unfit = |error| {
            refusal(&format!("does not match the time format: {error}"), "check --time-format")
        };
        let parts = BrokenDownTime::parse(pattern, text).map_err(unfit)?;
        if let Some(time) = parts.timestamp() {
            return Ok(Self { offset: Some(0), ..Self::local(time.as_nanosecond(), 1) });
        }

        let time = parts.hour().map(|_| parts.to_time()).transpose().map_err(unfit)?;
        Ok(Self {
            offset: parts.offset().map(|offset| offset.seconds()),
            zone: parts.iana_time_zone().map(|name| name.to_owned().into()),
            ..Self::of(parts.to_date().map_err(unfit)?, time)
        })
    }

    /// Creates a local time from its nanoseconds since 1970.
    pub(super) fn local(nanos: i128, step_seconds: u32) -> Self {
        Self {
            seconds: nanos.div_euclid(SECOND).try_into().unwrap_or(i64::MAX),
            nanos: nanos.rem_euclid(SECOND).try_into().unwrap_or_default(),
            step_seconds,
            ..Self::default()
        }
    }

    pub(super) fn is_date(&self) -> bool {
        self.step_seconds == DAY_SECONDS
    }

    pub(super) fn iso(text: &str) -> Option<Self> {
        // SQL clients put a space before the zone.
        let text = match text.rsplit_once(' ') {
            Some((time, "UTC" | "GMT" | "Z")) => format!("{}[+00:00]", time.replace(" +", "+")),
            Some((time, offset)) if offset.starts_with(['+', '-', '[']) => {
                format!("{time}{offset}")
            }
            Some((time, zone)) if zone.contains('/') && !zone.contains('[') => {
                format!("{time}[{zone}]")
            }
            _ => text.to_owned(),
        };

        let pieces = Pieces::parse(&text).ok()?;
        let zone = pieces.time_zone_annotation().map(|annotation| match annotation.kind() {
            TimeZoneAnnotationKind::Named(name) => name.as_str().to_owned(),
            TimeZoneAnnotationKind::Offset(offset) => offset.to_string(),
            _ => String::new(),
        });
        Some(Self {
            offset: pieces.to_numeric_offset().map(|offset| offset.seconds()),
            is_utc: matches!(pieces.offset(), Some(PiecesOffset::Zulu)),
            zone: zone.map(Into::into),
            ..Self::of(pieces.date(), pieces.time())
        })
    }

    fn of(date: Date, time: Option<Time>) -> Self {
        let step_seconds = time.map_or(DAY_SECONDS, |_| 1);
        let in_day = time.unwrap_or_default().duration_since(Time::midnight());
        let nanos = in_day.subsec_nanos().unsigned_abs();
        Self {
            seconds: seconds_of(date) + in_day.as_secs(),
            nanos,
            step_seconds,
            ..Self::default()
        }
    }
}

pub(super) fn date([year, month, day]: [u32; 3]) -> Option<Date> {
    Date::new(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?).ok()
}

/// Returns the seconds from 1970 to the start of a day.
pub(super) fn seconds_of(date: Date) -> i64 {
    date.duration_since(Date::constant(1970, 1, 1)).as_secs()
}

/// Returns the seconds since midnight. A leap second counts as the second before it.
pub(super) fn of_day(hour: u32, minute: u32, second: u32) -> Option<i64> {
    (hour < 24 && minute < 60 && second <= 60)
        .then(|| (3_600 * hour + 60 * minute + second.min(59)).into())
}
