//! Finds time zones by their names, and looks up the UTC offsets of local times.

use jiff::Timestamp;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::{AmbiguousOffset, TimeZone, TimeZoneOffsetInfo};

use super::{Refusal, civil, refusal, shown_offset, unknown_zone};

/// The maximum number of zones in the cache.
const MAX_ZONES: usize = 64;

/// Abbreviations, with their offsets in minutes. Some have several meanings.
#[rustfmt::skip]
const ABBREVIATIONS: [(&str, &[i32]); 30] = [
    ("WET", &[0]), ("WEST", &[60]), ("CET", &[60]), ("CEST", &[120]), ("MEZ", &[60]), ("MESZ", &[120]),
    ("EET", &[120]), ("EEST", &[180]), ("SAST", &[120]), ("HKT", &[480]), ("JST", &[540]), ("KST", &[540]),
    ("AWST", &[480]), ("AEST", &[600]), ("AEDT", &[660]), ("NZST", &[720]), ("NZDT", &[780]),
    ("HST", &[-600]), ("AKST", &[-540]), ("AKDT", &[-480]), ("PDT", &[-420]), ("MST", &[-420]),
    ("MDT", &[-360]), ("EST", &[-300]), ("EDT", &[-240]),
    ("PST", &[-480, 480]), ("CST", &[-360, 480]), ("CDT", &[-300, -240]), ("BST", &[60, 360]),
    ("IST", &[330, 60, 120]),
];

/// The seconds by which a local time is ahead of UTC.
#[derive(Clone, Copy, Debug)]
pub(super) enum Offsets {
    One(i32),
    /// The clocks never show this time. These are the offsets before and after their change.
    Skipped(i32, i32),
    /// The clocks show it twice.
    Repeated(i32, i32),
}

/// The zones that were asked for, by their names. An unknown name has no zone.
#[derive(Debug, Default)]
pub(super) struct Zones(Vec<(String, Option<TimeZone>)>);

/// Returns the zone with this name or offset.
pub(super) fn find(name: &str) -> Option<TimeZone> {
    // In a POSIX zone, which jiff would assume, `UTC+8` is eight hours *behind* UTC.
    let offset = everyday_offset(name);
    DateTimeParser::new().parse_time_zone(offset.as_deref().unwrap_or(name)).ok()
}

/// Rewrites a name such as `UTC+8` or `gmt-3:30` as an ISO 8601 offset.
fn everyday_offset(name: &str) -> Option<String> {
    let (short, offset) = with_offset(name)?;
    is_utc(short).then_some(offset)
}

/// Describes both meanings, if a name such as `JST+9` is a POSIX zone, but was probably meant with the
/// everyday sign.
pub(super) fn ambiguity_of_sign(name: &str) -> Option<String> {
    let (short, everyday) = with_offset(name)?;
    let posix = find(name)?.to_offset(Timestamp::UNIX_EPOCH).seconds();
    if is_utc(short) || posix == 0 {
        return None;
    }

    // `JST-9` is surely meant as in POSIX, because no JST is nine hours behind UTC.
    let known = ABBREVIATIONS.iter().find(|(known, _)| known.eq_ignore_ascii_case(short));
    let meanings = known.map_or(&[][..], |(_, minutes)| minutes);
    if meanings.contains(&(posix / 60)) && !meanings.contains(&(-posix / 60)) {
        return None;
    }

    let posix = shown_offset(posix);
    Some(format!(
        "the zone '{name}' is ambiguous, because POSIX zones have the opposite sign; \
         choose with --zone {everyday} or --zone {posix}"
    ))
}

/// Splits a name such as `IST+5:30` into its abbreviation and an ISO 8601 offset with the same sign.
fn with_offset(name: &str) -> Option<(&str, String)> {
    let (short, offset) = name.split_at(name.find(['+', '-'])?);
    let (sign, amount) = offset.split_at(1);
    let (hours, minutes) = amount.split_once(':').unwrap_or((amount, "00"));

    let is_word = !short.is_empty() && short.bytes().all(|byte| byte.is_ascii_alphabetic());
    let is_number =
        |text: &str| matches!(text.as_bytes(), [b'0'..=b'9'] | [b'0'..=b'9', b'0'..=b'9']);
    (is_word && is_number(hours) && is_number(minutes))
        .then(|| (short, format!("{sign}{hours:0>2}:{minutes}")))
}

fn is_utc(abbreviation: &str) -> bool {
    ["UTC", "GMT"].iter().any(|known| abbreviation.eq_ignore_ascii_case(known))
}

impl Zones {
    /// Returns the offsets of a local time, given in seconds since 1970, or `None` if the zone is
    /// unknown.
    pub(super) fn offsets(&mut self, name: &str, seconds: i64) -> Option<Offsets> {
        Some(offsets_in(self.get(name)?, seconds))
    }

    /// Returns the offset for an abbreviation such as `CST`. If the user's zone uses that
    /// abbreviation, it decides.
    pub(super) fn of_abbreviation(
        &mut self,
        short: &str,
        zone: Option<&str>,
        seconds: i64,
    ) -> Result<i32, Refusal> {
        if let Some(offset) = zone.and_then(|name| offset_called(self.get(name)?, short, seconds)) {
            return Ok(offset);
        }

        let why = match ABBREVIATIONS.iter().find(|(name, _)| *name == short) {
            Some((_, [minutes])) => return Ok(60 * minutes),
            Some(_) if zone.is_some() => format!("has the zone {short}"),
            Some((_, several)) => {
                let offsets: Vec<_> =
                    several.iter().map(|minutes| shown_offset(60 * minutes)).collect();
                format!("has the zone {short}, which may be {}", offsets.join(" or "))
            }
            None => format!("has the unknown zone {short}"),
        };

        let Some(name) = zone else {
            let advice = "pass the zone's full name with --zone, such as --zone America/Chicago";
            return Err(refusal(&why, advice));
        };
        let zone = self.get(name).ok_or_else(|| unknown_zone(name))?;
        let actual = match offsets_in(zone, seconds) {
            Offsets::One(offset) => info(zone, seconds, offset),
            _ => None,
        };
        let why = match actual.as_ref().map(TimeZoneOffsetInfo::abbreviation) {
            Some(abbreviation) if abbreviation != name => {
                format!("{why}, but {name} has {abbreviation} on that date")
            }
            _ => format!("{why}, which does not match {name}"),
        };
        Err(refusal(&why, "remove the abbreviation, or replace it with an offset such as -08:00"))
    }

    fn get(&mut self, name: &str) -> Option<&TimeZone> {
        let at = self.0.iter().position(|(known, _)| known == name).unwrap_or_else(|| {
            self.0.truncate(MAX_ZONES - 1);
            self.0.push((name.into(), find(name)));
            self.0.len() - 1
        });
        self.0[at].1.as_ref()
    }
}

fn offsets_in(zone: &TimeZone, seconds: i64) -> Offsets {
    match zone.to_ambiguous_timestamp(civil(seconds)).offset() {
        AmbiguousOffset::Unambiguous { offset } => Offsets::One(offset.seconds()),
        AmbiguousOffset::Gap { before, after } => {
            Offsets::Skipped(before.seconds(), after.seconds())
        }
        AmbiguousOffset::Fold { before, after } => {
            Offsets::Repeated(before.seconds(), after.seconds())
        }
    }
}

/// Returns the offset at this local time, if the zone uses this abbreviation at that time.
fn offset_called(zone: &TimeZone, short: &str, seconds: i64) -> Option<i32> {
    let offsets = match offsets_in(zone, seconds) {
        Offsets::One(offset) => [offset; 2],
        Offsets::Repeated(before, after) => [before, after],
        Offsets::Skipped(..) => return None,
    };
    offsets.into_iter().find(|&offset| {
        info(zone, seconds, offset).is_some_and(|info| info.abbreviation() == short)
    })
}

/// Describes the zone at a local time that has this offset.
fn info(zone: &TimeZone, seconds: i64, offset: i32) -> Option<TimeZoneOffsetInfo<'_>> {
    Some(zone.to_offset_info(Timestamp::from_second(seconds - i64::from(offset)).ok()?))
}
