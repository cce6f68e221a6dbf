//! Fills the column of `idgen inspect --add-column`.
//!
//! A cell has room for one timestamp, and no room for doubts. So a time that would need a note is an
//! error instead.

use std::cell::{Ref, RefCell};
use std::ptr;

use idgen::UnixTime;
use idgen::input::excerpt;
use idgen::text::Form;
use idgen_guess::{Format, Guesser, Reading, Spelling, Text};
use idgen_loops::column::{is_bare_number, time_line};
use idgen_loops::inspect::Answer;

use crate::exit::Failure;
use crate::input::Id;

/// The error for bare numbers lists this many schemes, judged by this many ids.
const LISTED_SCHEMES: usize = 6;
const JUDGED_IDS: usize = 50;

#[derive(Default)]
pub(super) struct Column {
    /// Whether the user has declared that the times are right, whatever their notes say.
    is_exact: bool,
    /// The guessed formats so far, in the order of their first ids.
    formats: RefCell<Vec<&'static Format>>,
}

impl Column {
    pub(super) fn new(is_exact: bool) -> Self {
        Self { is_exact, ..Self::default() }
    }

    /// Returns the formats that were guessed so far.
    pub(super) fn formats(&self) -> Ref<'_, Vec<&'static Format>> {
        self.formats.borrow()
    }

    /// Records the guessed format of an id. Fails if an earlier format would give it another time,
    /// because the ids of a batch tend to get the same format even where two systems meet.
    pub(super) fn see_format(
        &self,
        id: &str,
        format: &'static Format,
        form: Option<Form>,
    ) -> Result<(), String> {
        let mut formats = self.formats.borrow_mut();
        if formats.iter().any(|known| ptr::eq(*known, format)) {
            return Ok(());
        }

        // Formats in different text forms, such as UUIDs and ULIDs, cannot be confused.
        let time_in = |format: &Format| {
            let reading = idgen_guess::read(format, Text { id, form }, UnixTime::EPOCH)?;
            let own_form = format.scheme.map(|scheme| scheme.text);
            if own_form.is_none() || own_form == form { reading.time } else { None }
        };
        let time = time_in(format);
        let rival =
            formats.iter().find(|known| time_in(known).is_some_and(|other| Some(other) != time));
        if let Some(rival) = rival {
            let [first, second] = [rival, format].map(Format::name);
            return Err(format!(
                "'{}' looks like {second}, but earlier ids like {first}; split the file by system, \
                 and pass --scheme",
                excerpt(id)
            ));
        }

        formats.push(format);
        Ok(())
    }

    /// Returns the cell for an id, including its line end.
    pub(super) fn cell(&self, answer: &Answer<'_>) -> Result<String, String> {
        let best = &answer.readings[0];
        let shown = || excerpt(answer.given.id);
        if answer.guess.as_ref().is_some_and(|guess| !guess.is_likely()) {
            return Err(format!("the scheme of '{}' is uncertain; pass --scheme", shown()));
        }
        let time = best.time.ok_or_else(|| format!("'{}' has no timestamp", shown()))?;

        let rivals = answer.guess.as_ref().map_or(&[][..], |guess| &guess.rivals);
        let is_rival = |reading: &&Reading<'_>| rivals.contains(&reading.format.name());
        let mut others = answer.readings[1..].iter().filter(is_rival);
        if let Some((name, other)) =
            others.find_map(|rival| Some((rival.format.name(), rival.time?)))
        {
            return Err(format!(
                "'{}' is from {time} if {}, but from {other} if {name}; pass --scheme",
                shown(),
                best.format.name()
            ));
        }

        // Neither rounding nor a known byte order changes the time.
        let is_harmless = best.looks_rounded() || matches!(best.spelling, Spelling::Swapped(..));
        match &best.note {
            Some(note) if !is_harmless && !self.is_exact => Err(format!(
                "'{}' would give {time}, which is doubtful: {note}; if it is right, pass --exact",
                shown()
            )),
            _ => Ok(time_line(time)),
        }
    }
}

/// Fails if some ids are bare numbers. Any epoch fits those, so a guess may be years off.
pub(super) fn refuse_bare_numbers(
    ids: &[&Id],
    form: Option<Form>,
    now: UnixTime,
) -> Result<(), Failure> {
    let unnamed = ids.iter().filter(|id| id.scheme.is_none());
    let texts = unnamed.map(|id| Text { id: &id.text, form: id.form.or(form) });
    let numbers: Vec<_> = texts.filter(|text| is_bare_number(text.id, text.form)).collect();
    let Some(first) = numbers.first() else { return Ok(()) };

    let mut message =
        format!("a number such as {} does not say which epoch it counts from", excerpt(first.id));
    let formats = likeliest_formats(&numbers, now);
    if !formats.is_empty() {
        message += "; the likeliest schemes give these times:";
    }
    for format in formats {
        let time = |text: &Text<'_>| idgen_guess::read(format, *text, now)?.time;
        let times: Vec<_> = numbers.iter().filter_map(time).collect();
        if let (Some(from), Some(to)) = (times.iter().min(), times.iter().max()) {
            let until = if from == to { String::new() } else { format!(" to {to}") };
            message += &format!("\n  {:<15} {from}{until}", format.name());
        }
    }
    Err(Failure::usage(message).tip(
        "pass --scheme, --config or --layout; if none fits, find the epoch with --time-column",
    ))
}

/// Returns the formats with a time that fit best. The default scheme is among them if it is possible.
fn likeliest_formats(numbers: &[Text<'_>], now: UnixTime) -> Vec<&'static Format> {
    let rankings = Guesser::at(now).rank_each(&numbers[..numbers.len().min(JUDGED_IDS)]);

    let mut shares: Vec<(&'static Format, f64)> = Vec::new();
    for reading in rankings.iter().flatten().filter(|reading| reading.time.is_some()) {
        match shares.iter_mut().find(|(format, _)| ptr::eq(*format, reading.format)) {
            Some((_, share)) => *share += reading.probability,
            None => shares.push((reading.format, reading.probability)),
        }
    }
    shares.sort_by(|(_, one), (_, other)| other.total_cmp(one));

    // Many libraries share one epoch, and would fill the list with one time.
    let mut formats: Vec<&Format> = Vec::new();
    let first_time = |format: &Format| idgen_guess::read(format, numbers[0], now)?.time;
    for (format, _) in shares {
        let is_new = !formats.iter().any(|listed| first_time(listed) == first_time(format));
        if is_new && formats.len() < LISTED_SCHEMES {
            formats.push(format);
        }
    }

    let is_past = |format: &&Format| {
        let time = |text: &Text<'_>| idgen_guess::read(format, *text, now)?.time;
        numbers.iter().all(|text| time(text).is_some_and(|time| time <= now))
    };
    if let Some(default) = idgen_guess::find("snowflake").filter(is_past)
        && !formats.iter().any(|format| ptr::eq(*format, default))
    {
        formats.push(default);
    }
    formats
}
