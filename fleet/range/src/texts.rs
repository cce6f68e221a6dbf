//! Writes the numbers of a dated sequence as texts.
//!
//! **Invariant:** a format has the whole date of its period and exactly one count. Every part of a
//! date has a fixed width. So the length of a text shows where the count ends, even without a
//! separator, and two texts are equal only if their dates and counts are.

use crate::calendar::Period;
use crate::error::Error;
use crate::run::Run;

const MAX_FORMAT_BYTES: usize = 64;

/// The fields for the parts of a date, in the order of [`Period::parts`].
const PARTS: [&str; 3] = ["{year}", "{month}", "{day}"];

/// Neighbouring numbers of a sequence, as texts. A sequence without a format has decimal numbers.
///
/// # Example
/// ```
/// # #[cfg(feature = "zones")] {
/// use idgen_range::{FileSequences, Kind, Options, Period, Sequences};
///
/// # let folder = tempfile::tempdir()?;
/// let sequences = Sequences::new(std::sync::Arc::new(FileSequences::new(&folder)), Options::new());
/// let (format, zone) = ("INV-{date}-{n:05}".into(), "UTC".into());
/// let kind = Kind::Dated { format, period: Period::Day, zone, is_ordered: false };
/// let texts = sequences.create_with("invoices", &kind, None)?.take_texts(2)?;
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
    /// All texts, in the order of their numbers.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = String> {
        let Self { before, run, width, after } = self;
        run.numbers().map(move |number| format!("{before}{number:0width$}{after}"))
    }

    /// Removes the first `count` texts, and returns them. If there are fewer, returns all.
    #[must_use]
    pub fn split_to(&mut self, count: u64) -> Self {
        let first = Run { count: count.min(self.run.count), ..self.run };
        self.run = Run { first: first.end(), count: self.run.count - first.count, ..self.run };
        Self { run: first, ..self.clone() }
    }

    /// The numbers, if the texts consist of nothing else.
    #[must_use]
    pub fn as_numbers(&self) -> Option<Run> {
        (self.before.is_empty() && self.after.is_empty()).then_some(self.run)
    }
}

/// The numbers in decimal.
impl From<Run> for Texts {
    #[inline]
    fn from(run: Run) -> Self {
        Self { before: String::new(), run, width: 0, after: String::new() }
    }
}

/// A format whose texts cannot repeat, split at its count.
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
                format!("may have {MAX_FORMAT_BYTES} bytes at most, and no control character");
            return Err(refusal(&rule));
        }
        let (before, width, after) = split_at_count(text).ok_or_else(|| {
            refusal("needs a count: {n}, or {n:05} for at least five digits, up to {n:019}")
        })?;
        let needed = &PARTS[..period.parts(0).len()];
        let is_known = |rest: &str| {
            let mut pieces = rest.split_inclusive('}');
            pieces.all(|piece| match piece.find(['{', '}']).map(|at| &piece[at..]) {
                Some(field) => field == "{date}" || needed.contains(&field),
                None => true,
            })
        };
        let fields = needed.concat();
        if !is_known(before) || !is_known(after) {
            let rule = format!(
                "has braces that a count per {period} cannot fill; use one count, and {{date}} or \
                 {fields}"
            );
            return Err(refusal(&rule));
        }
        if !text.contains("{date}") && !needed.iter().all(|part| text.contains(part)) {
            let rule =
                format!("would repeat its texts in a later {period}; add {{date}} or {fields}");
            return Err(refusal(&rule));
        }
        Ok(Self { before, width, after, period })
    }

    /// The least number of digits of the count.
    pub(crate) const fn width(&self) -> usize {
        self.width
    }

    pub(crate) fn texts(&self, date: u64, run: Run) -> Texts {
        let parts = self.period.parts(date);
        let filled = |text: &str| {
            let text = text.replace("{date}", &parts.concat());
            PARTS.iter().zip(&parts).fold(text, |text, (field, part)| text.replace(field, part))
        };
        Texts { before: filled(self.before), run, width: self.width, after: filled(self.after) }
    }

    /// The date and the count at their places in a text. It does not check the rest of the text.
    pub(crate) fn read(&self, text: &str) -> Option<(u64, u64)> {
        // Each date has the same width, so two texts differ only in the digits of their dates.
        let run = Run { first: 0, count: 1, step: 1 };
        let around = |date| {
            let Texts { before, after, .. } = self.texts(date, run);
            (before.len(), before + &after)
        };
        let (start, blank) = around(0);
        let end = text.len().checked_sub(blank.len() - start)?;
        let count = text.get(start..end)?.parse().ok()?;
        let rest = [&text[..start], &text[end..]].concat();
        let mut date = 0;
        for place in (0..8).map(|power| 10_u64.pow(power)) {
            let marked = around(place).1;
            // A month has no digits of a day.
            if let Some(at) = marked.bytes().zip(blank.bytes()).position(|(one, zero)| one != zero)
            {
                date += place * rest.get(at..=at)?.parse::<u64>().ok()?;
            }
        }
        Some((date, count))
    }
}

/// The text before the first count, the count's least width, and the text after it.
fn split_at_count(text: &str) -> Option<(&str, usize, &str)> {
    let (before, rest) = text.split_once("{n")?;
    let (padding, after) = rest.split_once('}')?;
    let width = match padding {
        "" => 1,
        _ => padding.strip_prefix(":0")?.parse().ok().filter(|width| (1..=19).contains(width))?,
    };
    Some((before, width, after))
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
