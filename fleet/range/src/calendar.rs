//! Finds the current day, month or year for a dated sequence, whose count restarts in each period.
//!
//! A *date* is a number such as 20261231. A month has the day 00, and a year also the month 00. The
//! record of a dated sequence counts *positions*, which only grow: `date * POSITIONS_PER_DATE +
//! count`.
//!
//! For example, the 7th number of 31 December 2026 has the position `20261231_0000000007`. So the
//! stored position keeps growing, although the count restarts at 1.

use core::fmt;
use core::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::error::Error;

/// The number of positions that each date has.
pub(crate) const POSITIONS_PER_DATE: u64 = 10_000_000_000;

/// The greatest count of a period. The position after it still has the same date.
pub(crate) const MAX_COUNT: u64 = 9_000_000_000;

/// How long a [dated](crate::Kind::Dated) sequence counts before it begins at 1 again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Period {
    /// From midnight to midnight.
    Day,
    /// A month of the calendar.
    Month,
    /// A year of the calendar.
    Year,
}

impl Period {
    /// The year, month and day of a date with their leading zeros, as far as the period has them.
    pub(crate) fn parts(self, date: u64) -> Vec<String> {
        let year = date / 10_000;
        let month = date / 100 % 100;
        let day = date % 100;

        let mut parts = vec![format!("{year:04}"), format!("{month:02}"), format!("{day:02}")];
        parts.truncate(match self {
            Self::Year => 1,
            Self::Month => 2,
            Self::Day => 3,
        });
        parts
    }
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Day => "day",
            Self::Month => "month",
            Self::Year => "year",
        })
    }
}

impl FromStr for Period {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let periods = [Self::Day, Self::Month, Self::Year];
        let found = periods.into_iter().find(|period| period.to_string() == text);
        found.ok_or_else(|| Error::BadValue {
            why: format!("unknown period '{}'; use day, month or year", text.escape_debug()),
        })
    }
}

/// One particular day, month or year.
pub(crate) struct CurrentPeriod {
    pub(crate) date: u64,
    /// When the next period begins, in seconds since 1970.
    pub(crate) end: u64,
}

/// The machine's time zones.
///
/// Each process has its own database. jiff's global one has locks, which can hang a forked child.
#[derive(Default)]
pub(crate) struct Zones {
    #[cfg(feature = "zones")]
    database: idgen_lease::PerProcess<jiff::tz::TimeZoneDatabase>,
}

impl Zones {
    /// The latest period that has begun by `now`, in seconds since 1970. If the date
    /// `earliest_date` is later, because the clock has stepped back, the result is the period of
    /// that date.
    #[cfg(feature = "zones")]
    pub(crate) fn period_at(
        &self,
        zone: &str,
        period: Period,
        now: u64,
        earliest_date: u64,
    ) -> Result<CurrentPeriod, Error> {
        /// A record has no room for a longer name.
        const MAX_ZONE_BYTES: usize = 64;

        let load = || Ok::<_, Error>(jiff::tz::TimeZoneDatabase::from_env());
        let database = self.database.try_here(load)?;

        let found = match zone {
            "UTC" => Some(jiff::tz::TimeZone::UTC),
            _ => match database.get(zone) {
                Ok(found) if !found.is_unknown() && zone.len() <= MAX_ZONE_BYTES => Some(found),
                // Discard jiff's error. The message below also suggests a fix.
                _ => None,
            },
        };
        let zone = found.ok_or_else(|| Error::BadValue {
            why: format!(
                "this machine has no time zone '{}'; use a name such as Europe/Berlin or UTC, and \
                 install the package tzdata if it is missing",
                zone.escape_debug()
            ),
        })?;

        period_in(&zone, period, now, earliest_date).map_err(|error| {
            Error::unavailable(format!("the store's time has no date: {error}; correct its clock"))
        })
    }

    #[cfg(not(feature = "zones"))]
    #[expect(clippy::unused_self, reason = "the same signature as with the feature")]
    pub(crate) fn period_at(
        &self,
        zone: &str,
        _: Period,
        _: u64,
        _: u64,
    ) -> Result<CurrentPeriod, Error> {
        let why = format!(
            "this program cannot look up the time zone '{}'; enable the `zones` feature of \
             idgen-range, or the `sequence-zones` feature of idgen",
            zone.escape_debug()
        );
        Err(Error::BadValue { why })
    }
}

/// Does the work of [`Zones::period_at`], once the zone is found.
#[cfg(feature = "zones")]
fn period_in(
    zone: &jiff::tz::TimeZone,
    period: Period,
    now: u64,
    earliest_date: u64,
) -> Result<CurrentPeriod, Box<dyn std::error::Error>> {
    use jiff::civil::Date;
    use jiff::{SignedDuration, Timestamp};

    const SECOND: SignedDuration = SignedDuration::from_secs(1);

    let now = Timestamp::from_second(now.try_into()?)?;
    let mut day = zone.to_datetime(now).date();

    // If the zone's clocks were just set back across midnight, the next day has already begun once.
    // Stay in that day. `preceding` omits a change at the given instant, so add a second.
    if let Some(change) = zone.preceding(now.checked_add(SECOND)?).next() {
        let before_change = change.timestamp().checked_sub(SECOND)?;
        day = day.max(zone.to_datetime(before_change).date());
    }

    if earliest_date > 0 {
        // A month or a day of 00 stands for the first.
        let year = (earliest_date / 10_000).try_into()?;
        let month = (earliest_date / 100 % 100).max(1).try_into()?;
        let day_of_month = (earliest_date % 100).max(1).try_into()?;
        day = day.max(Date::new(year, month, day_of_month)?);
    }

    let (last_day, month, day_of_month) = match period {
        Period::Day => (day, day.month(), day.day()),
        Period::Month => (day.last_of_month(), day.month(), 0),
        Period::Year => (day.last_of_year(), 0, 0),
    };
    let date = i64::from(day.year()) * 10_000 + i64::from(month) * 100 + i64::from(day_of_month);
    let end = last_day.tomorrow()?.to_zoned_datetime(zone.clone())?.timestamp().as_second();
    Ok(CurrentPeriod { date: date.try_into()?, end: end.try_into()? })
}
