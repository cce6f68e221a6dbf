//! The flags that control how timestamps are parsed, for every subcommand that reads them.

use clap::{Args, ValueEnum};
use idgen::UnixTime;
use idgen::clock::{Clock, SystemClock};
use idgen_loops::time::{Format, Refusal, RepeatedHour, Rules, Times, Unit};

use crate::exit::Failure;

/// The tip for a flag that asks to print times in another zone.
pub(crate) const ONLY_UTC: &str = "idgen prints times only in UTC; convert them with \
    `TZ=Europe/Berlin date -d TIME`";

/// What messages call the value of `--zone`.
pub(crate) const ZONE: &str = "a time zone";

#[derive(Args, Clone, Debug)]
pub(crate) struct TimeFlags {
    /// Time zone for timestamps without one, such as UTC or Europe/Berlin
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true)]
    zone: Option<String>,
    /// How dates are written: day-first, month-first, or a pattern such as '%d/%m/%y %H:%M'
    #[arg(long, value_name = "FORMAT", value_parser = format)]
    time_format: Option<Format>,
    /// Unit of numeric timestamps [default: Unix time, with the unit inferred from its size]
    #[arg(long, value_name = "UNIT")]
    time_unit: Option<UnitName>,
    /// How to resolve ambiguous times when daylight saving time ends
    #[arg(long, value_name = "WHICH")]
    repeated_hour: Option<Pass>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum UnitName {
    /// Unix seconds
    #[value(alias = "seconds")]
    S,
    /// Unix milliseconds
    #[value(alias = "milliseconds")]
    Ms,
    /// Unix microseconds
    #[value(aliases = ["microseconds", "µs"])]
    Us,
    /// Unix nanoseconds
    #[value(alias = "nanoseconds")]
    Ns,
    /// .NET ticks
    #[value(alias = "ticks")]
    Dotnet,
    /// Windows' FILETIME
    Filetime,
    /// Spreadsheet days since 1900
    Excel,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Pass {
    Earlier,
    Later,
}

impl TimeFlags {
    /// Names the first of these flags that was passed. `--zone` has synonyms such as `--tz`, so it is
    /// called [`ZONE`].
    pub(crate) fn first_given(&self) -> Option<&'static str> {
        let flags = [
            (ZONE, self.zone.is_some()),
            ("--time-format", self.time_format.is_some()),
            ("--time-unit", self.time_unit.is_some()),
            ("--repeated-hour", self.repeated_hour.is_some()),
        ];
        flags.into_iter().find_map(|(flag, is_passed)| is_passed.then_some(flag))
    }

    pub(crate) fn reader(&self) -> Result<Times, Failure> {
        let unit = self.time_unit.map(|name| match name {
            UnitName::S => Unit::Seconds,
            UnitName::Ms => Unit::Milliseconds,
            UnitName::Us => Unit::Microseconds,
            UnitName::Ns => Unit::Nanoseconds,
            UnitName::Dotnet => Unit::Dotnet,
            UnitName::Filetime => Unit::Filetime,
            UnitName::Excel => Unit::Excel,
        });
        let repeated_hour = self.repeated_hour.map(|pass| match pass {
            Pass::Earlier => RepeatedHour::Earlier,
            Pass::Later => RepeatedHour::Later,
        });

        let format = self.time_format.clone().unwrap_or_default();
        let rules = Rules { zone: self.zone.clone(), format, unit, repeated_hour };
        match rules.ambiguity_of_zone() {
            Some(ambiguity) => Err(Failure::usage(ambiguity)),
            None => Ok(Times::new(rules, SystemClock.wall())),
        }
    }
}

/// Parses the time that was passed as the value of `flag`.
pub(crate) fn of_flag(times: &Times, flag: &str, text: &str) -> Result<UnixTime, Failure> {
    times.parse(text).map_err(|Refusal { message, advice }| {
        let failure = Failure::usage(format!("{flag}: {message}"));
        if advice.is_empty() { failure } else { failure.tip(advice) }
    })
}

/// Names the right flag, if an argument after `--times` is a time instead of a file.
pub(crate) fn at_hint(argument: &str) -> Option<String> {
    is_time(argument).then(|| "--times reads a file; for a single time, use --at".into())
}

pub(crate) fn is_time(text: &str) -> bool {
    Times::new(Rules::default(), SystemClock.wall()).read(text).is_ok()
}

/// Returns whether the string is a time that needs no `--zone`.
pub(crate) fn has_zone(text: &str) -> bool {
    Times::new(Rules::default(), SystemClock.wall()).parse(text).is_ok()
}

/// Joins a message and its advice into one line.
pub(crate) fn in_full(Refusal { message, advice }: &Refusal) -> String {
    if advice.is_empty() { message.clone() } else { format!("{message}; {advice}") }
}

fn format(text: &str) -> Result<Format, &'static str> {
    match &*text.to_lowercase() {
        "day-first" | "dmy" => Ok(Format::DayFirst),
        "month-first" | "mdy" => Ok(Format::MonthFirst),
        _ if text.contains('%') => Ok(Format::Pattern(text.into())),
        _ => Err("expected day-first, month-first, or a strftime pattern such as '%d/%m/%y %H:%M'"),
    }
}
