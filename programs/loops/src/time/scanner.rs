//! Recognises a time in any common format, without a pattern.
//!
//! jiff parses only a format that the caller names, so it would have to try hundreds of patterns one by
//! one. The tests compare this scanner with jiff.

use jiff::civil::Date;

use super::order::one_of;
use super::unit::decimal_fraction;
use super::written::{DAY_SECONDS, Written, date, of_day, seconds_of};
use super::{Format, Refusal, refusal};

#[rustfmt::skip]
const MONTHS: [&str; 12] = [
    "january", "february", "march", "april", "may", "june", "july", "august", "september", "october",
    "november", "december",
];

/// The days of the week, starting with that of 1970-01-01.
const DAYS: [&str; 7] =
    ["thursday", "friday", "saturday", "sunday", "monday", "tuesday", "wednesday"];

const MONTH_KEYS: [[u8; 3]; 12] = keys(MONTHS);
const DAY_KEYS: [[u8; 3]; 7] = keys(DAYS);

/// Parses a time. Returns `None` if the string is not in a common format.
pub(super) fn scan<'a>(text: &'a str, format: &Format) -> Option<Result<Written<'a>, Refusal>> {
    let mut scanner = Scanner { text, ..Scanner::default() };
    scanner.scan().map(|()| scanner.written(format))
}

/// Expands a two-digit year, as POSIX does.
fn full_year(short: u32) -> u32 {
    short + if short < 69 { 2_000 } else { 1_900 }
}

/// Returns the index in `DAYS` of the day that starts at these seconds since 1970.
fn weekday(day: i64) -> usize {
    (day / i64::from(DAY_SECONDS)).rem_euclid(7).try_into().unwrap_or_default()
}

/// Collects the parts of a time, in any order. Its methods return `None` for an unknown format.
#[derive(Default)]
struct Scanner<'a> {
    text: &'a str,
    at: usize,
    /// The first `count` are the numbers of the date, each with its number of digits.
    numbers: [(u32, usize); 3],
    count: usize,
    /// The month, if it is a word.
    month: Option<u32>,
    /// An index of `DAYS`.
    weekday: Option<usize>,
    /// Hour, minute and second.
    clock: Option<[u32; 3]>,
    /// Where the last part of the date has ended.
    date_end: usize,
    found: Written<'a>,
}

impl<'a> Scanner<'a> {
    fn scan(&mut self) -> Option<()> {
        self.usual_start();
        while let Some(byte) = self.peek(0) {
            match byte {
                b'0'..=b'9' => self.numeric()?,
                b'Z' if self.peek(1).is_none() && self.found.offset.is_none() => {
                    self.found.offset = Some(0);
                    self.found.is_utc = true;
                    break;
                }

                b'-' if self.is_hyphen_of_date() => self.at += 1,
                b'+' | b'-' => self.offset()?,
                b' ' | b',' | b'.' | b'/' | b'_' => self.at += 1,
                b'[' => {
                    self.found.zone =
                        Some(self.enclosed(']').filter(|zone| !zone.contains(['=', '!']))?.into())
                }
                // JavaScript adds the zone's name to its offset.
                b'(' if self.found.offset.is_some() => _ = self.enclosed(')')?,
                _ if byte.is_ascii_alphabetic() => self.word()?,
                _ => self.other_separator()?,
            }
        }

        // Without a time of day, `-05:00` could be a time as well as an offset.
        let has_stray_offset =
            self.clock.is_none() && self.found.offset.is_some_and(|offset| offset != 0);
        (self.has_date() && !has_stray_offset).then_some(())
    }

    /// Consumes a start like `2024-01-02T` in one step. This is only an optimisation.
    fn usual_start(&mut self) {
        let Some(&[a, b, c, d, b'-' | b'/', e, f, b'-' | b'/', g, h, b'T' | b' ']) =
            self.text.as_bytes().first_chunk()
        else {
            return;
        };

        let digits = [a, b, c, d, e, f, g, h].map(|byte| u32::from(byte.wrapping_sub(b'0')));
        if digits.iter().all(|&digit| digit < 10) {
            let [a, b, c, d, e, f, g, h] = digits;
            self.numbers =
                [(1_000 * a + 100 * b + 10 * c + d, 4), (10 * e + f, 2), (10 * g + h, 2)];
            self.count = 3;
            self.at = 11;
        }
    }

    fn has_date(&self) -> bool {
        self.count + usize::from(self.month.is_some()) == 3
    }

    /// Whether the next hyphen separates the parts of a date, rather than being the sign of an
    /// offset.
    fn is_hyphen_of_date(&self) -> bool {
        let is_inside_date = self.at == self.date_end && self.at > 0 && !self.has_date();
        !self.has_digit(1) || is_inside_date
    }

    /// Whether the next word may be AM or PM.
    fn has_half_of_day(&self) -> bool {
        self.text[self.at..].trim_start().starts_with(['a', 'A', 'p', 'P'])
    }

    fn has_digit(&self, ahead: usize) -> bool {
        self.peek(ahead).is_some_and(|byte| byte.is_ascii_digit())
    }

    fn peek(&self, ahead: usize) -> Option<u8> {
        self.text.as_bytes().get(self.at + ahead).copied()
    }

    fn take(&mut self, is_part: impl Fn(u8) -> bool) -> &'a [u8] {
        let rest = &self.text.as_bytes()[self.at..];
        let length = rest.iter().position(|&byte| !is_part(byte)).unwrap_or(rest.len());
        self.at += length;
        &rest[..length]
    }

    /// Takes up to four digits, and returns their value and their number.
    #[inline(always)]
    fn number(&mut self) -> Option<(u32, usize)> {
        let mut value = 0;
        let mut digits = 0;
        while let Some(digit @ b'0'..=b'9') = self.peek(digits).filter(|_| digits <= 4) {
            value = 10 * value + u32::from(digit - b'0');
            digits += 1;
        }
        self.at += digits;
        matches!(digits, 1..=4).then_some((value, digits))
    }

    /// Takes the separator and two digits, if they follow.
    fn field(&mut self, separator: u8) -> Option<u32> {
        let [first, tens @ b'0'..=b'9', ones @ b'0'..=b'9', ..] = self.text.as_bytes()[self.at..]
        else {
            return None;
        };
        (first == separator).then(|| {
            self.at += 3;
            u32::from(10 * (tens - b'0') + ones - b'0')
        })
    }

    fn enclosed(&mut self, end: char) -> Option<&'a str> {
        let (inner, _) = self.text[self.at + 1..].split_once(end)?;
        self.at += inner.len() + 2;
        Some(inner)
    }

    /// Takes any kind of space, or the character for year, month or day in Chinese and Japanese.
    fn other_separator(&mut self) -> Option<()> {
        let character = self.text[self.at..].chars().next()?;
        if !character.is_whitespace() && !"年月日".contains(character) {
            return None;
        }
        self.at += character.len_utf8();
        Some(())
    }

    /// Takes a number of the date, or the time of day.
    fn numeric(&mut self) -> Option<()> {
        let (value, digits) = self.number()?;
        let next = self.peek(0);
        if self.has_date() || (digits <= 2 && next == Some(b':')) {
            return self.time_of_day((digits <= 2 && self.clock.is_none()).then_some(value)?);
        }

        self.numbers[self.count] = (value, digits);
        self.count += 1;
        // Apache's logs have a colon after the year.
        self.at += usize::from(next == Some(b':') && self.has_date());
        self.date_end = self.at;
        Some(())
    }

    fn time_of_day(&mut self, hour: u32) -> Option<()> {
        let separator = if self.peek(0) == Some(b'.') { b'.' } else { b':' };
        let minute = self.field(separator);
        let second = self.field(separator);

        if second.is_some() && matches!(self.peek(0), Some(b'.' | b',')) && self.has_digit(1) {
            self.at += 1;
            let fraction = decimal_fraction(self.take(|byte| byte.is_ascii_digit()))?;
            self.found.nanos = (fraction / 1_000_000_000).try_into().ok()?;
        }

        if (minute.is_none() && !self.has_half_of_day()) || self.has_digit(0) {
            return None;
        }
        self.clock = Some([hour, minute.unwrap_or(0), second.unwrap_or(0)]);
        self.found.step_seconds = if second.is_some() { 1 } else { 60 };
        Some(())
    }

    fn offset(&mut self) -> Option<()> {
        let sign = if self.peek(0) == Some(b'-') { -1 } else { 1 };
        self.at += 1;
        let (hours, minutes) = match self.number()? {
            (hours, 1 | 2) => (hours, self.field(b':').unwrap_or(0)),
            (both, 4) => (both / 100, both % 100),
            _ => return None,
        };

        // `GMT+0100` is one offset.
        let is_first = self.found.offset.is_none() || self.found.is_utc;
        if !is_first {
            return None;
        }

        let seconds = of_day(hours, minutes, 0)?;
        self.found.offset = Some(sign * i32::try_from(seconds).ok()?);
        self.found.is_utc = false;
        Some(())
    }

    /// Takes a word: a month, a weekday, AM or PM, a time zone, or a filler such as `at`.
    fn word(&mut self) -> Option<()> {
        let start = self.at;
        let word = Word::new(self.take(|byte| byte.is_ascii_alphabetic()));

        if word.is_one_of(&[b"t  ", b"at ", b"st ", b"nd ", b"rd ", b"th "]) {
            // These carry no value.
        } else if word.is_one_of(&[b"z  ", b"utc", b"gmt", b"ut "]) {
            self.found.is_utc = self.found.offset.is_none();
            self.found.offset = Some(self.found.offset.unwrap_or(0)).filter(|offset| *offset == 0);
            self.found.offset?;
        } else if let Some(index) = word.index_in(&MONTH_KEYS, &MONTHS) {
            if self.month.is_some() || self.has_date() {
                return None;
            }
            self.month = Some(u32::try_from(index + 1).ok()?);
            self.date_end = self.at;
        } else if let Some(index) = word.index_in(&DAY_KEYS, &DAYS) {
            self.weekday = Some(index);
        } else if word.is_one_of(&[b"am ", b"pm "])
            || (word.is_one_of(&[b"a  ", b"p  "]) && self.peek(0) == Some(b'.'))
        {
            self.take(|byte| b".mM".contains(&byte));
            let [hour, ..] = self.clock.as_mut().filter(|[hour, ..]| (1..=12).contains(hour))?;
            *hour = *hour % 12 + if word.key[0] == b'p' { 12 } else { 0 };
        } else if self.peek(0) == Some(b'/') {
            self.take(|byte| byte.is_ascii_graphic());
            self.found.zone = Some(self.text[start..self.at].into());
        } else if word.may_abbreviate_zone() {
            self.found.abbreviation = Some(&self.text[start..self.at]);
        } else {
            return None;
        }
        Some(())
    }

    fn written(self, format: &Format) -> Result<Written<'a>, Refusal> {
        let day = seconds_of(self.date(format)?);
        if self.weekday.is_some_and(|named| named != weekday(day)) {
            return Err(refusal("names a day of the week that does not match its date", ""));
        }

        let Some([hour, minute, second]) = self.clock else {
            return Ok(Written { seconds: day, step_seconds: DAY_SECONDS, ..self.found });
        };
        let in_day =
            of_day(hour, minute, second).ok_or_else(|| refusal("has no valid time of day", ""))?;
        Ok(Written { seconds: day + in_day, ..self.found })
    }

    /// Returns the date that the numbers mean. Fails if there is none, or more than one.
    fn date(&self, format: &Format) -> Result<Date, Refusal> {
        // The numbers in the order in which they were written, each as its value and its digit
        // count.
        let [a, b, c] = self.numbers;
        let only = match (self.month, format) {
            (Some(month), _) if a.1 == 4 => date_of(a, month, b.0),
            (Some(month), _) => date_of(b, month, a.0),
            _ if a.1 == 4 || (c.1 != 4 && self.text.contains('年')) => date_of(a, b.0, c.0),
            (_, Format::DayFirst) => date_of(c, b.0, a.0),
            (_, Format::MonthFirst) => date_of(c, a.0, b.0),
            _ => {
                let year_first = if c.1 <= 2 { date_of(a, b.0, c.0) } else { None };
                one_of([date_of(c, b.0, a.0), date_of(c, a.0, b.0), year_first], self.text)?
            }
        };
        only.ok_or_else(|| refusal("has no valid date", ""))
    }
}

/// A run of ASCII letters in a time.
struct Word<'a> {
    letters: &'a [u8],
    /// The first three letters in lower case, padded with spaces. They tell all known words apart.
    key: [u8; 3],
}

impl<'a> Word<'a> {
    fn new(letters: &'a [u8]) -> Self {
        let key = [0, 1, 2].map(|at| letters.get(at).map_or(b' ', u8::to_ascii_lowercase));
        Self { letters, key }
    }

    /// Whether the whole word is one of these keys.
    #[inline(always)]
    fn is_one_of(&self, keys: &[&[u8; 3]]) -> bool {
        self.letters.len() <= 3 && keys.contains(&&self.key)
    }

    /// Returns the index of the name that begins with this word. `keys` has the key of each name.
    #[inline(always)]
    fn index_in(&self, keys: &[[u8; 3]], names: &[&str]) -> Option<usize> {
        let index = keys.iter().position(|known| *known == self.key)?;
        if self.letters.len() == 3 {
            return Some(index);
        }

        let start = names[index].as_bytes().get(..self.letters.len())?;
        start.eq_ignore_ascii_case(self.letters).then_some(index)
    }

    /// Whether the word looks like `CET` or `AEDT`.
    fn may_abbreviate_zone(&self) -> bool {
        matches!(self.letters.len(), 3..=5) && self.letters.iter().all(u8::is_ascii_uppercase)
    }
}

/// Returns the date, if it exists and its year was written with two or four digits.
fn date_of((year, digits): (u32, usize), month: u32, day: u32) -> Option<Date> {
    match digits {
        4 => date([year, month, day]),
        2 => date([full_year(year), month, day]),
        _ => None,
    }
}

/// Returns the first three letters of each name.
const fn keys<const N: usize>(names: [&str; N]) -> [[u8; 3]; N] {
    let mut keys = [[0; 3]; N];
    let mut at = 0;
    while at < N {
        let name = names[at].as_bytes();
        keys[at] = [name[0], name[1], name[2]];
        at += 1;
    }
    keys
}
