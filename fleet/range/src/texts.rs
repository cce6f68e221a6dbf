//! Writes the numbers of a dated sequence as strings.
//!
//! **Invariant:** a format has the whole date of its period and exactly one count. Every part of a
//! date has a fixed width. So the length of a string shows where the count ends, even without a
//! separator, and two strings are equal only if their dates and counts are.

use crate::buffer::Run;
use crate::calendar::Period;
use crate::error::Error;

const MAX_FORMAT_BYTES: usize = 64;

/// The fields for the parts of a date, in the order of [`Period::parts`].
const PARTS: [&str; 3] = ["{year}", "{month}", "{day}"];

/// Consecutive numbers of a sequence, as strings. Without a format, they are plain decimal numbers.
///
/// # Example
/// ```
/// # #[cfg(feature = "zones")] {
/// use idgen_range::{FileSequences, Kind, Options, Period, Sequences};
///
/// # let folder = tempfile::tempdir()?;
/// let sequences = Sequences::new(std::sync::Arc::new(FileSequences::new(&folder)), Options::new());
/// let format = "T-{date}-{n:05}".into();
/// let zone = "UTC".into();
/// let kind = Kind::Dated { format, period: Period::Day, zone, is_ordered: false };
/// let texts = sequences.create_with("tickets", &kind, None)?.take_texts(2)?;
/// assert!(texts.iter().last().is_some_and(|text| text.ends_with("-00002")));
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Texts {
    before: String,
    run: Run,
    width: usize,
    after: String,
}

impl Texts {
    /// All strings, in the order of their numbers.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = String> {
        let Self { before, run, width, after } = self;
        run.numbers().map(move |number| format!("{before}{number:0width$}{after}"))
    }

    /// Removes the first `count` strings, and returns them. If there are fewer, returns all.
    #[must_use]
    pub fn split_to(&mut self, count: u64) -> Self {
        let first = Run { count: count.min(self.run.count), ..self.run };
        self.run = Run { first: first.end(), count: self.run.count - first.count, ..self.run };
        Self { run: first, ..self.clone() }
    }

    /// The numbers, if the strings consist of nothing else.
    #[must_use]
    pub fn as_numbers(&self) -> Option<Run> {
        if self.before.is_empty() && self.after.is_empty() { Some(self.run) } else { None }
    }
}

/// The numbers in decimal.
impl From<Run> for Texts {
    #[inline]
    fn from(run: Run) -> Self {
        Self { before: String::new(), run, width: 0, after: String::new() }
    }
}

/// A format whose strings cannot repeat, split at its count.
pub(crate) struct Format<'a> {
    before: &'a str,
    width: usize,
    after: &'a str,
    period: Period,
}

impl<'a> Format<'a> {
    pub(crate) fn new(text: &'a str, period: Period) -> Result<Self, Error> {
        let refusal = |why: &str| Error::BadValue {
            why: format!("the format '{}' {why}", text.escape_debug()),
        };
        if text.len() > MAX_FORMAT_BYTES || text.contains(char::is_control) {
            let rule =
                format!("can have at most {MAX_FORMAT_BYTES} bytes, and no control characters");
            return Err(refusal(&rule));
        }

        let format = Self::split_at_count(text, period).ok_or_else(|| {
            refusal(
                "needs a counter: {n}, or {n:05} for at least five digits, up \
                 to {n:019}",
            )
        })?;

        // The fields that identify a period, such as `{year}` and `{month}` for a month. Only the
        // number of parts matters here, so any date will do.
        let needed = &PARTS[..period.parts(0).len()];
        let fields = needed.concat();
        let mut pieces = [format.before, format.after].into_iter();
        if let Some(field) = pieces.find_map(|piece| unfillable_field(piece, needed)) {
            let problem = if PARTS.contains(&field) {
                format!("has {field}, but the sequence counts per {period}")
            } else if field.starts_with("{n}") || field.starts_with("{n:") {
                "has more than one counter".into()
            } else {
                format!("has the unknown placeholder {}", field.escape_debug())
            };
            return Err(refusal(&format!("{problem}; use one {{n}}, and {{date}} or {fields}")));
        }

        let has_whole_date =
            text.contains("{date}") || needed.iter().all(|part| text.contains(part));
        if !has_whole_date {
            let longer_period = match PARTS.map(|part| text.contains(part)) {
                [true, false, false] => "count per year (--per year), or ",
                [true, true, false] => "count per month (--per month), or ",
                _ => "",
            };
            let rule = format!(
                "would repeat its strings in a later {period}; {longer_period}add \
                 {{date}} or {fields}"
            );
            return Err(refusal(&rule));
        }
        Ok(format)
    }

    /// Splits `text` at its first count. Returns `None` if that is missing or malformed.
    fn split_at_count(text: &'a str, period: Period) -> Option<Self> {
        let (before, rest) = text.split_once("{n")?;
        let (padding, after) = rest.split_once('}')?;
        let width = match padding {
            "" => 1,
            _ => padding.strip_prefix(":0")?.parse().ok()?,
        };
        // No number of a sequence has more than 19 digits.
        if (1..=19).contains(&width) { Some(Self { before, width, after, period }) } else { None }
    }

    /// The least number of digits of the count.
    pub(crate) const fn width(&self) -> usize {
        self.width
    }

    pub(crate) fn texts(&self, date: u64, run: Run) -> Texts {
        Texts {
            before: self.fill(self.before, date),
            run,
            width: self.width,
            after: self.fill(self.after, date),
        }
    }

    /// Replaces the date's fields in a piece of the format.
    fn fill(&self, piece: &str, date: u64) -> String {
        let parts = self.period.parts(date);
        let mut filled = piece.replace("{date}", &parts.concat());
        for (field, part) in PARTS.iter().zip(&parts) {
            filled = filled.replace(field, part);
        }
        filled
    }

    /// The date and the count at their places in a string, or `None` if those places have no digits.
    /// It does not check the rest of the text.
    pub(crate) fn read(&self, text: &str) -> Option<(u64, u64)> {
        // Every date has the same width, so the count has a fixed distance from both ends.
        let start = self.fill(self.before, 0).len();
        let end = text.len().checked_sub(self.fill(self.after, 0).len())?;
        let count = text.get(start..end)?.parse().ok()?;

        let without_count = [&text[..start], &text[end..]].concat();
        let mut date = 0;
        // A date such as 20261231 has eight digits, which the format may put in any order.
        for place_value in (0..8).map(|power| 10_u64.pow(power)) {
            if let Some(offset) = self.offset_of_digit(place_value) {
                let digit: u64 = without_count.get(offset..=offset)?.parse().ok()?;
                date += place_value * digit;
            }
        }
        Some((date, count))
    }

    /// Where the date's digit with this place value is, in a string without its count. Returns `None`
    /// if the period has no such digit; a month, for example, has none for the day.
    fn offset_of_digit(&self, place_value: u64) -> Option<usize> {
        // Format two dates that differ only in that digit, and see where the results differ.
        let without_count = |date| self.fill(self.before, date) + &self.fill(self.after, date);
        let with_zero = without_count(0);
        let with_one = without_count(place_value);
        with_one.bytes().zip(with_zero.bytes()).position(|(one, zero)| one != zero)
    }
}

/// Returns the first placeholder or stray brace in `text` that is neither `{date}` nor `allowed`.
fn unfillable_field<'a>(text: &'a str, allowed: &[&str]) -> Option<&'a str> {
    text.split_inclusive('}')
        .filter_map(|piece| Some(&piece[piece.find(['{', '}'])?..]))
        .find(|field| *field != "{date}" && !allowed.contains(field))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_shows_its_date_and_its_count() {
        for (format, period, date) in [
            ("INV-{date}-{n:05}", Period::Day, 20_261_231),
            ("é0{day}{n}1{month}{year}", Period::Day, 20_270_102),
            ("{n:03}{date}{year}", Period::Month, 20_261_100),
            ("{year}{n}", Period::Year, 20_260_000),
        ] {
            let format = Format::new(format, period).unwrap();
            for first in [7, 1_234_567] {
                let text: String =
                    format.texts(date, Run { first, count: 1, step: 1 }).iter().collect();
                assert_eq!(format.read(&text), Some((date, first)), "{text}");
            }
            assert_eq!([format.read(""), format.read("éééééééééééé")], [None; 2]);
        }
    }
}
