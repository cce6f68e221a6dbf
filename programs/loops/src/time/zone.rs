//! Looks up the UTC offsets of local times, and caches them.
//!
//! `cargo idgen` builds jiff unoptimised, so one lookup takes as long as dozens of rows. Each
//! period between two clock changes is therefore looked up only once.

use std::ops::Range;

use jiff::Timestamp;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::{AmbiguousOffset, TimeZone};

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
pub(super) struct Zones(Vec<(String, Option<Zone>)>);

#[derive(Debug)]
struct Zone {
    rules: TimeZone,
    /// The periods that have been looked up so far, sorted by time.
    stretches: Vec<Stretch>,
}

/// A period of local time between two clock changes. It excludes skipped and repeated times, so
/// each of its seconds occurs once, and all have the same UTC offset.
#[derive(Debug)]
struct Stretch {
    seconds: Range<i64>,
    offset: i32,
    abbreviation: String,
}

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
        Some(
            self.get(name)?
                .stretch(seconds)
                .map_or_else(|offsets| offsets, |stretch| Offsets::One(stretch.offset)),
        )
    }

    /// Returns the offset for an abbreviation such as `CST`. If the user's zone uses that
    /// abbreviation, it decides.
    pub(super) fn of_abbreviation(
        &mut self,
        short: &str,
        zone: Option<&str>,
        seconds: i64,
    ) -> Result<i32, Refusal> {
        if let Some(offset) = zone.and_then(|name| self.get(name)?.offset_called(short, seconds)) {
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
        let why = match zone.stretch(seconds) {
            Ok(Stretch { abbreviation, .. }) if abbreviation != name => {
                format!("{why}, but {name} has {abbreviation} on that date")
            }
            _ => format!("{why}, which does not match {name}"),
        };
        Err(refusal(&why, "remove the abbreviation, or replace it with an offset such as -08:00"))
    }

    fn get(&mut self, name: &str) -> Option<&mut Zone> {
        let at = self.0.iter().position(|(known, _)| known == name).unwrap_or_else(|| {
            self.0.truncate(MAX_ZONES - 1);
            let zone = find(name).map(|rules| Zone { rules, stretches: Vec::new() });
            self.0.push((name.into(), zone));
            self.0.len() - 1
        });
        self.0[at].1.as_mut()
    }
}

impl Zone {
    /// Returns the stretch that contains this local time. If the time is skipped or repeated,
    /// returns its offsets as the error.
    fn stretch(&mut self, seconds: i64) -> Result<&Stretch, Offsets> {
        let at = self.stretches.partition_point(|stretch| stretch.seconds.end <= seconds);
        if !self.stretches.get(at).is_some_and(|stretch| stretch.seconds.contains(&seconds)) {
            let offset = match self.rules.to_ambiguous_timestamp(civil(seconds)).offset() {
                AmbiguousOffset::Unambiguous { offset } => offset.seconds(),
                AmbiguousOffset::Gap { before, after } => {
                    return Err(Offsets::Skipped(before.seconds(), after.seconds()));
                }
                AmbiguousOffset::Fold { before, after } => {
                    return Err(Offsets::Repeated(before.seconds(), after.seconds()));
                }
            };
            let stretch = self.stretch_around(seconds, offset).ok_or(Offsets::One(offset))?;
            self.stretches.insert(at, stretch);
        }
        Ok(&self.stretches[at])
    }

    /// Finds the period around a local time that has this UTC offset, from the clock changes before
    /// and after it.
    fn stretch_around(&self, seconds: i64, offset: i32) -> Option<Stretch> {
        let time = |seconds| Timestamp::from_second(seconds).ok();
        let utc = seconds - i64::from(offset);

        let start = match self.rules.preceding(time(utc + 1)?).next() {
            Some(change) => {
                let at = change.timestamp().as_second();
                at + i64::from(offset.max(self.rules.to_offset(time(at - 1)?).seconds()))
            }
            None => i64::MIN,
        };
        let end = self.rules.following(time(utc)?).next().map_or(i64::MAX, |change| {
            change.timestamp().as_second() + i64::from(offset.min(change.offset().seconds()))
        });

        let abbreviation = self.rules.to_offset_info(time(utc)?).abbreviation().into();
        (start..end).contains(&seconds).then_some(Stretch {
            seconds: start..end,
            offset,
            abbreviation,
        })
    }

    /// Returns the offset at this local time, if the zone uses this abbreviation at that time.
    fn offset_called(&mut self, short: &str, seconds: i64) -> Option<i32> {
        let offsets = match self.stretch(seconds) {
            Ok(stretch) => return (stretch.abbreviation == short).then_some(stretch.offset),
            Err(Offsets::Repeated(before, after)) => [before, after],
            Err(_) => return None,
        };
        offsets.into_iter().find(|&offset| {
            Timestamp::from_second(seconds - i64::from(offset))
                .is_ok_and(|time| self.rules.to_offset_info(time).abbreviation() == short)
        })
    }
}
