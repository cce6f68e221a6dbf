//! Parses timestamps as people and programs write them, in flags and in the rows of a file.
//!
//! **Invariant:** a string that can mean two times is rejected, and the message names both. No row
//! changes how another row is parsed.

mod order;
mod scanner;
mod unit;
mod written;
mod zone;

use std::cell::{Cell, OnceCell, RefCell};

use idgen::UnixTime;
use idgen_input::excerpt;
use jiff::Timestamp;
use jiff::civil::{Date, DateTime};
use jiff::tz::Offset;

pub use self::unit::Unit;
use self::written::Written;
use self::zone::{Offsets, Zones};

const SECOND: i128 = 1_000_000_000;

/// The user's settings for parsing times.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    /// The time zone for times that have none: a name such as `Europe/Berlin`, or an offset.
    pub zone: Option<String>,
    /// How dates are written.
    pub format: Format,
    /// The unit of plain numbers. Without it, a number is Unix time, and its size decides the unit.
    pub unit: Option<Unit>,
    /// Which time is meant if a local time occurs twice, because daylight saving time ends.
    pub repeated_hour: Option<RepeatedHour>,
}

impl Rules {
    /// Describes both meanings of the zone, if its sign is ambiguous, as in `JST+9`.
    #[must_use]
    pub fn ambiguity_of_zone(&self) -> Option<String> {
        zone::ambiguity_of_sign(self.zone.as_deref()?)
    }
}

/// How dates are written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Format {
    /// In any way that has only one meaning.
    #[default]
    Any,
    /// `01/02/2024` is in February.
    DayFirst,
    /// `01/02/2024` is in January.
    MonthFirst,
    /// In this pattern of `strftime`.
    Pattern(String),
}

/// One of the two passes through the hour that is repeated when clocks are set back.
#[derive(Clone, Copy, Debug)]
pub enum RepeatedHour {
    /// Before the clocks change.
    Earlier,
    /// After they have changed.
    Later,
}

/// Why a value was rejected.
#[derive(Clone, Debug)]
pub struct Refusal {
    /// What is wrong with this value.
    pub message: String,
    /// How to fix it, or an empty string. Values with the same problem have the same advice.
    pub advice: &'static str,
}

impl From<String> for Refusal {
    fn from(message: String) -> Self {
        Self { message, advice: "" }
    }
}

/// A parsed time, and its precision.
#[derive(Clone, Copy, Debug)]
pub struct Reading {
    /// The time. If it [is local](Self::is_local), it is read as UTC.
    pub time: UnixTime,
    /// Whether it has a time of day, but no known zone.
    pub is_local: bool,
    /// The seconds in its smallest field: 86,400 for a date, 60 without seconds, and otherwise 1.
    pub step_seconds: u32,
}

impl Reading {
    const fn exact(time: UnixTime) -> Self {
        Self { time, is_local: false, step_seconds: 1 }
    }
}

/// A parser for timestamps.
#[derive(Debug)]
pub struct Times {
    rules: Rules,
    now: UnixTime,
    zones: RefCell<Zones>,
    /// The last local time that was in a repeated hour, as seconds and nanoseconds.
    last_repeated: Cell<Option<(i64, u32)>>,
    /// The local seconds before and after the first step back within a repeated hour.
    step_back: OnceCell<[i64; 2]>,
}

impl Times {
    /// Creates a parser. Relative times such as `yesterday` and `7 days ago` count from `now`.
    #[must_use]
    pub fn new(rules: Rules, now: UnixTime) -> Self {
        Self {
            rules,
            now,
            zones: RefCell::default(),
            last_repeated: Cell::new(None),
            step_back: OnceCell::new(),
        }
    }

    /// Parses a time whose zone must be known. A date alone is in UTC, unless the rules have a
    /// zone.
    ///
    /// # Errors
    /// Returns an error if the string is not a time, or is ambiguous.
    pub fn parse(&self, text: &str) -> Result<UnixTime, Refusal> {
        let reading = self.read(text)?;
        if reading.is_local {
            let why = refusal("has no time zone", "pass one with --zone, such as --zone UTC");
            return Err(quoting(text, why));
        }
        Ok(reading.time)
    }

    /// Like [`parse`](Self::parse), but accepts a time without a zone.
    ///
    /// # Errors
    /// Returns an error if the string is not a time, or is ambiguous.
    pub fn read(&self, text: &str) -> Result<Reading, Refusal> {
        // Skip the trimming if neither end can be a space or a quote.
        let is_bare = matches!(text.as_bytes(), [b'0'..=b'z', .., b'0'..=b'z']);
        let bare = if is_bare { text } else { text.trim().trim_matches(['"', '\'']) };
        self.reading(bare).map_err(|why| quoting(text, why))
    }

    /// Returns the start of the day after the one that has this time, in the zone of the rules.
    #[must_use]
    pub fn next_day(&self, time: UnixTime) -> Option<UnixTime> {
        let zone = zone::find(self.rules.zone.as_deref().unwrap_or("UTC"))?;
        let day = Timestamp::from_nanosecond(time.as_nanos()).ok()?.to_zoned_datetime(zone);
        let next = day.tomorrow().ok()?.start_of_day().ok()?;
        Some(UnixTime::from_nanos(next.timestamp().as_nanosecond()))
    }

    /// Describes the first step back within a repeated hour. In sorted rows, the second pass through
    /// that hour begins there.
    pub fn step_back(&self) -> Option<String> {
        let [from, to] = self.step_back.get()?.map(civil);
        Some(format!("the times go back from {from} to {to}, in the hour that repeats"))
    }

    fn reading(&self, text: &str) -> Result<Reading, Refusal> {
        if let Format::Pattern(pattern) = &self.rules.format {
            return self.placed(&Written::by_pattern(text, pattern)?);
        }

        if let Some(number) = unit::Number::parse(text) {
            if let Some(unit) = self.rules.unit {
                return self.in_unit(number, unit);
            }
            if let Some(time) = number.as_unix_time() {
                return number.ambiguity(text, time).map_or(Ok(Reading::exact(time)), Err);
            }
            let why = || partial_date(text).unwrap_or_else(|| number.refusal());
            let written = Written::compact(text).ok_or_else(why)?;
            // `240301091530` is more likely from 2024 than from 2403.
            if text.len() == 12 && !text.starts_with("19") && !text.starts_with("20") {
                return Err(refusal(
                    "is ambiguous, because its year may have two digits or four",
                    "pass --time-format %y%m%d%H%M%S or --time-format %Y%m%d%H%M",
                ));
            }
            return self.placed(&written);
        }

        if let Some(written) = scanner::scan(text, &self.rules.format) {
            return self.placed(&written?);
        }
        match Written::iso(text) {
            Some(written) => self.placed(&written),
            None => self.relative(text).map(Reading::exact),
        }
    }

    fn in_unit(&self, number: unit::Number, unit: Unit) -> Result<Reading, Refusal> {
        let out_of_range = || refusal("is out of range for this time unit", "check --time-unit");
        let time = number.in_unit(unit).ok_or_else(out_of_range)?;
        // A spreadsheet's days are usually in local time, so they need a zone. .NET ticks are often
        // in UTC, so they count as local time only if the user passed a zone.
        if unit == Unit::Excel || (unit == Unit::Dotnet && self.rules.zone.is_some()) {
            let is_date = unit == Unit::Excel && number.is_whole();
            return self.placed(&Written::local(time.as_nanos(), if is_date { 86_400 } else { 1 }));
        }
        Ok(Reading::exact(time))
    }

    /// Converts a date and time to UTC.
    fn placed(&self, written: &Written<'_>) -> Result<Reading, Refusal> {
        let &Written { seconds, nanos, step_seconds, .. } = written;
        let offset = self.offset(written)?;
        let time =
            i128::from(seconds - i64::from(offset.unwrap_or(0))) * SECOND + i128::from(nanos);
        let is_local = offset.is_none() && !written.is_date();
        Ok(Reading { time: UnixTime::from_nanos(time), is_local, step_seconds })
    }

    /// Returns the time's offset from UTC in seconds, or `None` if its zone is unknown.
    fn offset(&self, written: &Written<'_>) -> Result<Option<i32>, Refusal> {
        let mut zones = self.zones.borrow_mut();
        let default = self.rules.zone.as_deref();

        // In order of precedence: an offset in the text, a zone name in the text, an abbreviation
        // in the text, and last the user's `--zone`.
        let offsets = match (written.offset, written.zone.as_deref(), written.abbreviation) {
            (Some(offset), Some(zone), _) if !written.is_utc => {
                return match zones.offsets(zone, written.seconds) {
                    Some(Offsets::One(other)) if other != offset => {
                        let [offset, other] = [offset, other].map(shown_offset);
                        let why = format!("has the offset {offset}, but its zone has {other}");
                        Err(refusal(&why, "remove either the offset or the zone"))
                    }
                    _ => Ok(Some(offset)),
                };
            }
            (Some(offset), ..) => return Ok(Some(offset)),
            (None, Some(zone), _) => zones.offsets(zone, written.seconds).ok_or_else(|| {
                refusal("names a time zone unknown to this system", "use an offset, such as +01:00")
            })?,
            (None, None, Some(short)) => {
                return zones.of_abbreviation(short, default, written.seconds).map(Some);
            }
            (None, None, None) => {
                let Some(zone) = default else { return Ok(None) };
                zones.offsets(zone, written.seconds).ok_or_else(|| unknown_zone(zone))?
            }
        };

        match (offsets, self.rules.repeated_hour) {
            (Offsets::One(offset), _) => Ok(Some(offset)),
            // A date alone means the start of that day. Even if the clocks change at midnight, it
            // is not rejected as ambiguous.
            (Offsets::Skipped(before, _) | Offsets::Repeated(before, _), _)
                if written.is_date() =>
            {
                Ok(Some(before))
            }
            (Offsets::Repeated(before, after), Some(pass)) => {
                self.watch_order(written, before - after);
                Ok(Some(if matches!(pass, RepeatedHour::Earlier) { before } else { after }))
            }
            (Offsets::Repeated(before, after), None) => Err(refusal(
                &ambiguity(written, "repeated", before, after),
                "choose with --repeated-hour earlier or --repeated-hour later",
            )),
            (Offsets::Skipped(before, after), _) => {
                let advice = "check the zone, or pass one of these offsets to --zone";
                Err(refusal(&ambiguity(written, "skipped", before, after), advice))
            }
        }
    }

    /// Records a time in a repeated period of `length` seconds, to detect when the rows step back
    /// within it.
    fn watch_order(&self, written: &Written<'_>, length: i32) {
        let time = (written.seconds, written.nanos);
        if let Some(last) = self.last_repeated.replace(Some(time))
            && time < last
            && last.0 - time.0 < length.into()
        {
            _ = self.step_back.set([last.0, time.0]);
        }
    }

    /// Explains why a string is not in a known time format. It may be a whole log line.
    #[cold]
    fn unknown_spelling(&self, text: &str) -> Refusal {
        if let Some(why) = partial_date(text).or_else(|| negative_span(text)) {
            return why;
        }

        let is_time = |part: &str| scanner::scan(part, &self.rules.format).is_some();
        let mut starts = text.match_indices(' ').map(|(at, _)| &text[..at]);
        if starts.any(|start| start.contains(':') && is_time(start.trim_matches(['[', ']']))) {
            let advice = "cut off the rest first; if it is part of the time, pass the pattern \
                with --time-format";
            return refusal("is not a time, but begins with one", advice);
        }

        let pairs = || text.split(' ').filter_map(|word| word.split_once('='));
        let advice = "select the time with --key NAME";
        match pairs().find(|(_, value)| is_time(value.trim_matches(['"', '\'']))) {
            Some((key, _)) => {
                refusal(&format!("is not a time, but its key '{}' has one", excerpt(key)), advice)
            }
            None if pairs().next().is_some() => {
                refusal("is not a time, but contains key=value pairs", advice)
            }
            None => refusal(
                "is not a time",
                "use a time such as 2024-01-02T09:30:00Z, or pass its pattern with --time-format",
            ),
        }
    }

    /// Reads `now`, `today`, `yesterday`, or a span with `ago`.
    fn relative(&self, text: &str) -> Result<UnixTime, Refusal> {
        let words = &*text.to_lowercase();
        if !matches!(words, "now" | "today" | "yesterday") && !words.ends_with("ago") {
            return Err(self.unknown_spelling(text));
        }

        let name = self.rules.zone.as_deref().unwrap_or("UTC");
        let zone = zone::find(name).ok_or_else(|| unknown_zone(name))?;
        let now =
            Timestamp::from_nanosecond(self.now.as_nanos()).map(|now| now.to_zoned_datetime(zone));
        let time = now.and_then(|now| match words {
            "now" => Ok(now),
            "today" => now.start_of_day(),
            "yesterday" => now.yesterday()?.start_of_day(),
            _ => now.checked_add(words.parse::<jiff::Span>()?),
        });

        let advice = "use a number and a unit, such as '7 days ago'";
        let time = time.map_err(|_| refusal("is not a time", advice))?;
        Ok(UnixTime::from_nanos(time.timestamp().as_nanosecond()))
    }
}

#[cold]
fn refusal(why: &str, advice: &'static str) -> Refusal {
    Refusal { message: why.into(), advice }
}

/// Returns the error for a year or a month without a day, such as `2024` or `2024-01`.
#[cold]
fn partial_date(text: &str) -> Option<Refusal> {
    let (year, rest) = text.split_at_checked(4)?;
    let year = year.parse::<u32>().ok().filter(|year| (1970..=2100).contains(year))?;
    let (period, month) = match rest.strip_prefix(['-', '/']).unwrap_or(rest) {
        "" => ("year", 1),
        month if rest.len() > 1 && month.len() <= 2 => ("month", month.parse().ok()?),
        _ => return None,
    };

    let first_day = written::date([year, month, 1])?;
    let why = format!("is not a time; as a {period}, it begins on {first_day}");
    Some(refusal(&why, "write a full date, with the month and the day"))
}

/// Returns the error for a time in the past as other tools write it, such as `-1h`.
#[cold]
fn negative_span(text: &str) -> Option<Refusal> {
    let span = text.strip_prefix('-').filter(|span| span.starts_with(char::is_numeric))?;
    format!("{span} ago").parse::<jiff::Span>().ok()?;
    let why = format!("is not a time, but '{} ago' is", excerpt(span));
    Some(refusal(&why, "replace the minus sign with 'ago' after the span"))
}

fn unknown_zone(name: &str) -> Refusal {
    let why = format!("needs the time zone '{}', which this system does not know", excerpt(name));
    refusal(&why, "--zone and --tz take a name such as Europe/Berlin, or an offset such as +01:00")
}

#[cold]
fn quoting(text: &str, why: Refusal) -> Refusal {
    Refusal { message: format!("'{}' {}", excerpt(text), why.message), ..why }
}

/// Names both meanings of a local time that is `what` (repeated or skipped) when the clocks change.
fn ambiguity(written: &Written<'_>, what: &str, before: i32, after: i32) -> String {
    let local = civil(written.seconds);
    let [before, after] = [before, after].map(shown_offset);
    format!("is {what} when the clocks change, so it may be {local}{before} or {local}{after}")
}

fn shown_offset(seconds: i32) -> String {
    let sign = if seconds < 0 { '-' } else { '+' };
    let minutes = seconds.abs() / 60;
    format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60)
}

/// Converts local seconds since 1970 to a date and time.
fn civil(seconds: i64) -> DateTime {
    let beyond = if seconds < 0 { Date::MIN } else { Date::MAX };
    Timestamp::from_second(seconds).map_or(beyond.into(), |time| Offset::UTC.to_datetime(time))
}

#[cfg(test)]
mod tests;
