//! Parses timestamps that are plain numbers.

use idgen::UnixTime;

use super::written::Written;
use super::{Refusal, SECOND, refusal};

/// The years 1980 to 2286 in Unix seconds. In this range, a number can have only one unit of Unix time.
const USUAL_SECONDS: std::ops::Range<u64> = 315_532_800..10_000_000_000;

/// What a number counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Seconds since 1970.
    Seconds,
    /// Milliseconds since 1970.
    Milliseconds,
    /// Microseconds since 1970.
    Microseconds,
    /// Nanoseconds since 1970.
    Nanoseconds,
    /// .NET's ticks of 100 ns since the year 1.
    Dotnet,
    /// Windows' steps of 100 ns since 1601.
    Filetime,
    /// A spreadsheet's days since 1899-12-30.
    Excel,
}

/// A number that is not negative, with up to 18 decimals.
#[derive(Clone, Copy, Debug)]
pub(super) struct Number {
    whole: u64,
    /// The fraction, in units of 10^-18.
    fraction: u64,
    /// Whether an `@` marks it as Unix seconds.
    is_marked: bool,
}

impl Number {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let digits = text.strip_prefix('@').unwrap_or(text);
        // Nineteen digits cannot overflow, and are enough for nanoseconds.
        let leading = digits.bytes().take(19).take_while(u8::is_ascii_digit);
        let (whole, length) = leading
            .fold((0, 0), |(sum, length), digit| (10 * sum + u64::from(digit - b'0'), length + 1));

        let fraction = match digits.as_bytes()[length..] {
            [] => 0,
            // A comma may also separate thousands, or a second column. So it counts as a decimal
            // comma only after five digits, which is the length of a spreadsheet's day number.
            [b'.', ref decimals @ ..] => decimal_fraction(decimals)?,
            [b',', ref decimals @ ..] if length == 5 => decimal_fraction(decimals)?,
            _ => return None,
        };
        let is_marked = digits.len() < text.len();
        (length > 0).then_some(Self { whole, fraction, is_marked })
    }

    pub(super) fn is_whole(self) -> bool {
        self.fraction == 0
    }

    /// Interprets the number as Unix time, in the only unit that gives a year from 1980 to 2286.
    pub(super) fn as_unix_time(self) -> Option<UnixTime> {
        let fits = |per_second: u64| USUAL_SECONDS.contains(&(self.whole / per_second));
        self.in_unit(match self.whole {
            0 => Unit::Seconds,
            whole if self.is_marked && whole < USUAL_SECONDS.end => Unit::Seconds,
            _ if fits(1) => Unit::Seconds,
            _ if fits(1_000) => Unit::Milliseconds,
            _ if fits(1_000_000) => Unit::Microseconds,
            _ if fits(1_000_000_000) => Unit::Nanoseconds,
            _ => return None,
        })
    }

    /// Interprets the number in this unit. Returns `None` if the time is after the year 9999.
    #[inline]
    pub(super) fn in_unit(self, unit: Unit) -> Option<UnixTime> {
        const END: i128 = 253_402_300_800 * SECOND;
        let (step, epoch_seconds) = match unit {
            Unit::Seconds => (SECOND, 0),
            Unit::Milliseconds => (1_000_000, 0),
            Unit::Microseconds => (1_000, 0),
            Unit::Nanoseconds => (1, 0),
            Unit::Dotnet => (100, -62_135_596_800),
            Unit::Filetime => (100, -11_644_473_600),
            Unit::Excel => (86_400 * SECOND, -2_209_161_600),
        };

        let mut nanos = i128::from(self.whole) * step;
        if self.fraction > 0 {
            nanos += i128::from(self.fraction) * step / (SECOND * SECOND);
        }
        if unit == Unit::Excel {
            // A spreadsheet keeps milliseconds, and prints 09:30 as 0.395833333333333.
            nanos = (nanos + 500_000) / 1_000_000 * 1_000_000;
        }
        let nanos = nanos + epoch_seconds * SECOND;
        (nanos < END).then(|| UnixTime::from_nanos(nanos))
    }

    /// Returns the error for a number that gives `time` as Unix time, but more likely means another.
    pub(super) fn ambiguity(self, text: &str, time: UnixTime) -> Option<Refusal> {
        self.ambiguity_of_hour(text, time).or_else(|| self.ambiguity_of_ticks(time))
    }

    /// A date and an hour from the years 1970 to 2100 look like Unix seconds from 2032 to 2036.
    fn ambiguity_of_hour(self, text: &str, time: UnixTime) -> Option<Refusal> {
        if text.len() != 10 || !(1970..=2100).contains(&(self.whole / 1_000_000)) {
            return None;
        }

        let hour = super::civil(Written::compact(&format!("{text}00"))?.seconds);
        Some(refusal(
            &format!(
                "is ambiguous: as Unix seconds it is {time}, and as a date and an hour {hour}"
            ),
            "pass --time-unit s for seconds, or append 00 for the minutes of a date",
        ))
    }

    /// .NET ticks from the years 1970 to 2100 look like Unix nanoseconds from around 1990.
    fn ambiguity_of_ticks(self, time: UnixTime) -> Option<Refusal> {
        let ticks =
            Some(self).filter(|number| number.whole >= 10_u64.pow(17))?.recent(Unit::Dotnet)?;
        Some(refusal(
            &format!("is ambiguous: as Unix nanoseconds it is {time}, and as .NET ticks {ticks}"),
            "choose with --time-unit dotnet or --time-unit ns",
        ))
    }

    /// Returns the error for a number that is not a plausible Unix time.
    pub(super) fn refusal(self) -> Refusal {
        let others = [
            (Unit::Excel, "a spreadsheet's days", "if that is right, pass --time-unit excel"),
            (Unit::Filetime, "Windows' FILETIME", "if that is right, pass --time-unit filetime"),
        ];
        let why = "is not a Unix time between 1980 and 2286";
        let likely = others.into_iter().find_map(|(unit, name, advice)| {
            Some(refusal(&format!("{why}; as {name} it is {}", self.recent(unit)?), advice))
        });
        likely.unwrap_or_else(|| refusal(why, "pass its unit with --time-unit"))
    }

    /// Interprets the number in this unit, if that gives a year from 1970 to 2100.
    fn recent(self, unit: Unit) -> Option<UnixTime> {
        self.in_unit(unit).filter(|time| (0..4_133_980_800 * SECOND).contains(&time.as_nanos()))
    }
}

/// Parses the digits after a decimal point, in units of 10^-18.
pub(super) fn decimal_fraction(digits: &[u8]) -> Option<u64> {
    let missing = 18_u32.checked_sub(u32::try_from(digits.len()).ok()?)?;
    let add =
        |sum: u64, digit: &u8| digit.is_ascii_digit().then(|| 10 * sum + u64::from(digit - b'0'));
    Some(digits.iter().try_fold(0, add)? * 10_u64.pow(missing))
}
