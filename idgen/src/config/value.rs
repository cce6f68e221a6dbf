//! Parses instants and durations.

use std::time::Duration;

use idgen_core::UnixTime;
use jiff::civil::{DateTime, Time, date};
use jiff::fmt::temporal::{Pieces, PiecesOffset};
use jiff::tz::{AmbiguousOffset, Offset};

/// Parses an epoch, in any format that [`parse_instant`] accepts.
///
/// # Errors
/// Returns the same errors as `parse_instant`.
///
/// It also rejects a date that has a time zone but no time, such as `2020-01-01[Europe/Berlin]`,
/// unless midnight in that zone is also midnight in UTC. idgen 0.1.0 read such a date as UTC, and
/// moving an epoch during an upgrade could repeat ids.
///
/// # Example
/// ```
/// use idgen::config::parse_epoch;
///
/// assert_eq!(parse_epoch("2020-01-01[UTC]")?, parse_epoch("2020-01-01")?);
/// assert!(parse_epoch("2020-01-01[-05:00]").unwrap_err().contains("2020-01-01T05:00:00"));
/// # Ok::<(), String>(())
/// ```
pub fn parse_epoch(text: &str) -> Result<UnixTime, String> {
    let epoch = parse_instant(text)?;

    // jiff cannot parse Unix time or the formats of SQL clients. Neither is ambiguous.
    let Ok(pieces) = Pieces::parse(text) else { return Ok(epoch) };
    let date = pieces.date();
    let is_local_midnight = pieces.time().is_none() && instant(&date.into()) != Ok(epoch);
    if is_local_midnight {
        return Err(format!(
            "'{text}' is ambiguous as an epoch; write {date} if idgen 0.1.0 generated ids with it, \
             or {epoch} for midnight in that zone"
        ));
    }
    Ok(epoch)
}

/// Parses a point in time, up to the end of the year 9999.
///
/// | format | example |
/// |---|---|
/// | a date, for midnight in UTC | `2020-01-01` |
/// | a time with an offset | `2020-01-01T00:00:00Z`, `2020-01-01 01:00 +01:00` |
/// | a date or time with a zone | `2020-01-01[Europe/Berlin]`, `2020-01-01 09:15 Europe/Berlin` |
/// | Unix time | `1709284530`, `1709284530250` |
/// | Unix seconds, also before 1980 | `@86400` |
///
/// Unix time without `@` can be in s, ms, µs or ns. The unit is inferred from the number's size, so
/// the number must be 0 or mean a time between 1980 and 2286.
///
/// Time zones are looked up in the system's database. If the string has both an offset and a zone,
/// they must agree.
///
/// # Errors
/// Returns a message that quotes the string if:
///
/// - it has none of these formats;
/// - it has a time, but neither an offset nor a zone;
/// - the time is skipped or repeated in its zone when the clocks change.
///
/// # Example
/// ```
/// use idgen::config::parse_instant;
///
/// assert_eq!(parse_instant("2020-01-01"), parse_instant("2020-01-01T01:00:00+01:00"));
/// assert!(parse_instant("9999-12-31")? < parse_instant("9999-12-31T23:59:59.9Z")?);
/// assert!(parse_instant("yesterday").is_err());
/// # Ok::<(), String>(())
/// ```
pub fn parse_instant(text: &str) -> Result<UnixTime, String> {
    let standard = standardise(text.trim().trim_matches(['"', '\'']));
    let found = match Pieces::parse(&standard) {
        Ok(pieces) => instant(&pieces),
        Err(_) => unix_time(&standard).ok_or_else(|| {
            "is not a date or time; write a time like 2020-01-01T00:00:00Z (RFC 3339), a date like \
             2020-01-01, or Unix time in seconds or milliseconds"
                .to_owned()
        }),
    };
    found.map_err(|why| format!("'{text}' {why}"))
}

/// Converts the time format of SQL clients and logs to the standard form. They put a space before
/// the offset or zone: `2020-01-01 01:00 +01:00` becomes `2020-01-01 01:00+01:00`.
///
/// Abbreviations such as CST are left as they are and fail to parse, because they can mean several
/// zones.
fn standardise(text: &str) -> String {
    match text.rsplit_once(' ') {
        Some((time, "UTC" | "GMT" | "Z")) => format!("{}[+00:00]", time.replace(" +", "+")),
        Some((time, offset)) if offset.starts_with(['+', '-', '[']) => format!("{time}{offset}"),
        Some((time, zone)) if zone.contains('/') && !zone.contains('[') => {
            format!("{time}[{zone}]")
        }
        _ => text.to_owned(),
    }
}

/// Parses Unix time, inferring the unit from the number's size. A number that fits no unit is
/// rejected, because it is more likely a year or a date without hyphens.
fn unix_time(text: &str) -> Option<UnixTime> {
    const SECOND: i128 = 1_000_000_000;
    /// The years 1980 to 2286.
    const SECONDS: std::ops::Range<i128> = 315_532_800..10_000_000_000;

    let number = text.strip_prefix('@').unwrap_or(text);
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if fraction.len() > 9
        || !whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit())
    {
        return None;
    }
    let whole = i128::from(whole.parse::<u64>().ok()?);
    let fraction: i128 = format!("{fraction:0<9}").parse().ok()?;

    // Each unit is a number of nanoseconds.
    let is_seconds = whole == 0 || (text.starts_with('@') && whole < SECONDS.end);
    let fits = |unit: &i128| is_seconds || SECONDS.contains(&(whole * unit / SECOND));
    let unit = [SECOND, 1_000_000, 1_000, 1].into_iter().find(fits)?;
    Some(UnixTime::from_nanos(whole * unit + fraction * unit / SECOND))
}

/// Converts a parsed date and time to Unix time.
///
/// This does not use `jiff::Timestamp`, which cannot represent all of 9999-12-31: its range ends a
/// day early to leave room for offsets.
fn instant(pieces: &Pieces<'_>) -> Result<UnixTime, String> {
    let local = pieces.date().to_datetime(pieces.time().unwrap_or(Time::midnight()));
    let offset = match pieces.to_numeric_offset() {
        Some(offset) => offset,
        None => zone_offset(pieces, local)?,
    };

    // If the text has both an offset and a zone, they must agree. The offset `Z` is exempt:
    // `12:00Z[Europe/Berlin]` means 12:00 in UTC, and the zone only says how to display it.
    // If the zone is unknown or ambiguous at that time, the offset decides.
    if let Some(PiecesOffset::Numeric(_)) = pieces.offset()
        && pieces.time_zone_annotation().is_some()
        && let Ok(other) = zone_offset(pieces, local)
        && other != offset
    {
        return Err(format!("has the offset {offset}, but its zone has {other}; omit one of them"));
    }

    let since_1970 = local.duration_since(date(1970, 1, 1).at(0, 0, 0, 0));
    let ahead = i128::from(offset.seconds()) * 1_000_000_000;
    Ok(UnixTime::from_nanos(since_1970.as_nanos() - ahead))
}

/// Returns the offset that the text's time zone has at the time `local`.
fn zone_offset(pieces: &Pieces<'_>, local: DateTime) -> Result<Offset, String> {
    use AmbiguousOffset::{Fold, Gap, Unambiguous};

    let zone = pieces.to_time_zone().map_err(|_| {
        format!("names a time zone unknown to this system; use an offset, as in {local}+01:00")
    })?;

    let is_date = pieces.time().is_none();
    match zone.map(|zone| zone.to_ambiguous_timestamp(local).offset()) {
        None if is_date => Ok(Offset::UTC),
        None => Err(format!(
            "is a local time, and its offset is missing; write {local}Z for UTC, or add an offset \
             or a zone, such as +01:00 or [Europe/Berlin]"
        )),
        Some(Unambiguous { offset }) => Ok(offset),
        // A date without a time means the start of that day, which is unambiguous even if the
        // clocks change at midnight.
        Some(Gap { before, .. } | Fold { before, .. }) if is_date => Ok(before),
        Some(Gap { before, after } | Fold { before, after }) => Err(format!(
            "is skipped or repeated when clocks change; write {local}{before} or {local}{after}"
        )),
    }
}

/// Parses a duration with its unit: `1ms`, `10 ms`, `1s`, `100ns`, `2 minutes`, `90d`, or ISO
/// 8601's `PT1S`. A year has 365.25 days, and a month is a twelfth of that.
///
/// # Errors
/// Returns a message that quotes the string if it is not a duration, or is negative.
///
/// # Example
/// ```
/// use idgen::config::parse_duration;
/// use std::time::Duration;
///
/// assert_eq!(parse_duration("10ms"), Ok(Duration::from_millis(10)));
/// assert!(parse_duration("-1s").is_err());
/// assert!(parse_duration("10").is_err());
/// ```
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    idgen_core::duration::parse(text)
}

/// Parses the length of a namespace's longest window, such as `60s`.
///
/// # Errors
/// Returns an error unless the string is a duration from 1 s to 1 h.
#[cfg(feature = "lease")]
pub fn parse_window(text: &str) -> Result<Duration, String> {
    parse_duration(text).and_then(idgen_lease::change::Proposal::check_window)
}
