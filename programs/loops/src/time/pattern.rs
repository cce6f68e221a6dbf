//! A fast parser for common `strftime` patterns.
//!
//! This is only an optimisation: jiff interprets the pattern again for each row, and `cargo idgen`
//! builds jiff unoptimised. Any pattern or string that this module declines goes to jiff, which
//! also produces the errors.
//!
//! **Invariant:** if a string is accepted here, jiff parses the same time from it.

use super::scanner::{full_year, short_month};
use super::unit::decimal_fraction;
use super::written::{DAY_SECONDS, Written, date, of_day, seconds_of};

/// Shorthand directives, each with a replacement that parses the same strings.
const SYNONYMS: [(&str, &str); 8] = [
    ("%F", "%Y-%m-%d"),
    ("%T", "%H:%M:%S"),
    ("%D", "%m/%d/%y"),
    ("%R", "%H:%M"),
    ("%-d", "%d"),
    ("%-m", "%m"),
    ("%-H", "%H"),
    ("%-I", "%I"),
];

/// A pattern, split into its steps.
#[derive(Debug)]
pub(super) struct Pattern {
    steps: Vec<Step>,
    has_clock: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Byte(u8),
    Year,
    ShortYear,
    Month,
    MonthName,
    Day,
    Hour,
    /// The hour on a 12-hour clock.
    HourOfHalf,
    /// AM or PM.
    Half,
    Minute,
    Second,
    /// The digits of a fraction of a second.
    Fraction,
    /// A point and a fraction, or nothing.
    OptionalFraction,
}

/// What the steps have read so far.
#[derive(Default)]
struct Parts {
    /// Year, month and day.
    date: [u32; 3],
    hour: u32,
    /// 12 for PM, and 0 for AM or a 24-hour clock.
    half: u32,
    minute: u32,
    second: u32,
    nanos: u32,
}

impl Pattern {
    /// Returns `None` if the pattern has a rare directive, or an unusual set of them.
    pub(super) fn new(pattern: &str) -> Option<Self> {
        use Step::*;

        let pattern = SYNONYMS
            .iter()
            .fold(pattern.to_owned(), |pattern, (short, long)| pattern.replace(short, long));
        let mut bytes = pattern.bytes();
        let mut steps = Vec::new();
        while let Some(byte) = bytes.next() {
            if byte != b'%' {
                steps.push(Byte(byte));
                continue;
            }
            steps.push(match bytes.next()? {
                b'Y' => Year,
                b'y' => ShortYear,
                b'm' => Month,
                b'b' => MonthName,
                b'd' | b'e' => Day,
                b'H' => Hour,
                b'I' => HourOfHalf,
                b'p' => Half,
                b'M' => Minute,
                b'S' => Second,
                b'f' => Fraction,
                b'.' if bytes.next()? == b'f' => OptionalFraction,
                _ => return None,
            });
        }

        let count = |kinds: &[Step]| steps.iter().filter(|step| kinds.contains(step)).count();
        let has_date = [&[Year, ShortYear][..], &[Month, MonthName], &[Day]].map(count) == [1; 3];
        let clock = [&[Hour, HourOfHalf][..], &[Minute], &[Second], &[Fraction, OptionalFraction]];
        let clock = clock.map(count);
        // Each field of the time of day requires all larger fields.
        let is_whole = clock[0] <= 1 && clock.is_sorted_by(|larger, smaller| larger >= smaller);
        (has_date && is_whole && count(&[HourOfHalf]) == count(&[Half]))
            .then_some(Self { has_clock: clock[0] == 1, steps })
    }

    pub(super) fn read(&self, text: &str) -> Option<Written<'static>> {
        let mut rest = text.as_bytes();
        let mut parts = Parts::default();
        for &step in &self.steps {
            parts.take(step, &mut rest)?;
        }
        if !rest.is_empty() {
            return None;
        }

        let day = seconds_of(date(parts.date)?);
        Some(Written {
            seconds: day + of_day(parts.hour + parts.half, parts.minute, parts.second)?,
            nanos: parts.nanos,
            step_seconds: if self.has_clock { 1 } else { DAY_SECONDS },
            ..Written::default()
        })
    }
}

impl Parts {
    /// Parses one step from the start of `rest`, and advances past it.
    #[inline(always)]
    fn take(&mut self, step: Step, rest: &mut &[u8]) -> Option<()> {
        match step {
            Step::Byte(byte) => *rest = rest.strip_prefix(&[byte])?,
            Step::Year => self.date[0] = number::<4>(rest)?,
            Step::ShortYear => self.date[0] = full_year(number::<2>(rest)?),
            Step::Month => self.date[1] = number::<2>(rest)?,
            Step::MonthName => self.date[1] = short_month(letters(rest)?)?,
            Step::Day => self.date[2] = number::<2>(rest)?,
            Step::Hour => self.hour = number::<2>(rest)?,
            Step::HourOfHalf => {
                self.hour = number::<2>(rest).filter(|hour| (1..=12).contains(hour))? % 12;
            }
            Step::Half => match &letters(rest)? {
                b"am" => self.half = 0,
                b"pm" => self.half = 12,
                _ => return None,
            },
            Step::Minute => self.minute = number::<2>(rest)?,
            Step::Second => self.second = number::<2>(rest)?,
            Step::Fraction => self.nanos = nanos(rest)?,
            Step::OptionalFraction => {
                if let [b'.', digits @ ..] = rest {
                    *rest = digits;
                    self.nanos = nanos(rest)?;
                }
            }
        }
        Some(())
    }
}

/// Takes from one to `MOST` digits.
#[inline(always)]
fn number<const MOST: usize>(rest: &mut &[u8]) -> Option<u32> {
    let mut value = 0;
    let mut length = 0;
    while let Some(digit @ b'0'..=b'9') = rest.get(length).filter(|_| length < MOST) {
        value = 10 * value + u32::from(digit - b'0');
        length += 1;
    }
    *rest = &rest[length..];
    (length > 0).then_some(value)
}

/// Takes `N` bytes, and returns them in lower case.
#[inline(always)]
fn letters<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    let (letters, after) = rest.split_first_chunk()?;
    *rest = after;
    Some(letters.map(|letter| letter.to_ascii_lowercase()))
}

/// Takes from one to nine decimals of a second.
fn nanos(rest: &mut &[u8]) -> Option<u32> {
    let length = rest.iter().take(9).take_while(|byte| byte.is_ascii_digit()).count();
    let digits = rest.split_off(..length).filter(|digits| !digits.is_empty())?;
    (decimal_fraction(digits)? / 1_000_000_000).try_into().ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

    use super::*;

    #[test]
    fn model_jiff_reads_the_same_from_each_accepted_text() {
        for pattern in [
            "%d/%m/%y %H:%M",
            "%e-%b-%Y %I:%M:%S %p",
            "%-m/%-d/%Y %p %-I",
            "%Y%m%d%H%M%S%f",
            "%FT%T%.f",
            "%R, %D",
            "%Y年%m月%d日",
        ] {
            let own = Pattern::new(pattern).unwrap();
            let is_accepted = |text: &str| {
                let Some(read) = own.read(text) else { return false };
                let expected =
                    Written::by_pattern(text, pattern).unwrap_or_else(|_| panic!("{text}"));
                assert_eq!(format!("{read:?}"), format!("{expected:?}"), "{text}");
                true
            };

            for i in 0..24_u8 {
                // Each hour of the day, in years on both sides of the turn of `%y`.
                let day = 1_571 * i64::from(i) - 600;
                let seconds = 86_400 * day + 3_661 * i64::from(i);
                let time = jiff::Timestamp::new(seconds, [0, 120_000_000, 1][usize::from(i % 3)]);
                let text = time.unwrap().strftime(pattern).to_string();
                assert!(is_accepted(&text) || text.starts_with(' '), "{text}");
                for (at, old) in text.char_indices() {
                    for new in ["", "0", "3", "6", "9", "10", " ", ".", "a"] {
                        is_accepted(&[&text[..at], new, &text[at + old.len_utf8()..]].concat());
                    }
                }
            }
        }
    }

    #[test]
    fn unusual_patterns_are_left_to_jiff() {
        for pattern in ["%s", "%m-%d", "%F %I:%M", "%F %H %p", "%F %H:%S", "%F %z", "%%F", "%F %"] {
            assert!(Pattern::new(pattern).is_none(), "{pattern}");
        }
    }
}
