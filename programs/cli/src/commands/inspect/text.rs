//! Formats the result of `idgen inspect` for a terminal.

use anstyle::Style;
use idgen::UnixTime;
use idgen::text::Form;
use idgen_guess::{Reading, Spelling};
use idgen_loops::inspect::{Answer, successor, word};

use crate::text::age::Age;
use crate::text::paint;
use crate::text::width::hanging;

pub(super) const BOLD: Style = Style::new().bold();

/// Without `--all`, at most this many alternatives are listed after the most probable format.
const OTHERS: usize = 4;

pub(super) struct View {
    pub(super) now: UnixTime,
    /// Whether to show full details for every format that fits.
    pub(super) all: bool,
    pub(super) width: usize,
}

impl View {
    pub(super) fn show(&self, answer: &Answer<'_>) -> String {
        let in_full = if self.all { answer.readings.len() } else { 1 };
        let shown: Vec<_> = (0..in_full).map(|rank| self.full(answer, rank)).collect();
        // Formats that give the same time as the first are already included in its probability.
        let others =
            answer.readings[in_full..].iter().filter(|other| !has_first_time(answer, other));
        shown.join("\n") + &self.others(&others.collect::<Vec<_>>())
    }

    /// Shows all details of the id in one of its possible formats. `rank` 0 is the most probable
    /// format.
    fn full(&self, answer: &Answer<'_>, rank: usize) -> String {
        let reading = &answer.readings[rank];
        let mut shown =
            format!("{BOLD}{} {}{BOLD:#}\n\n", reading.format.name(), answer.id(reading));

        let mut rows = Vec::new();
        if !reading.format.about.is_empty() {
            rows.push(("format", reading.format.about.to_owned()));
        }
        rows.extend(reading.note.clone().map(|note| ("note", note)));
        rows.extend(answer.given.prefix().map(|prefix| ("prefix", prefix.to_owned())));

        // Some ids are older than their system's layout. Early tweets, for example, were simply
        // numbered. Such an id has no time, and splitting it into fields would give nonsense. So
        // hide the fields if the scheme has a time but this id does not.
        let has_fields =
            |scheme: &idgen::Scheme| scheme.timebase.is_none() || reading.time.is_some();
        if let Some((scheme, word)) = word(reading).filter(|(scheme, _)| has_fields(scheme)) {
            let layout = &scheme.layout;
            shown += &format!("{}\n{}\n", paint::bits(layout, word), paint::legend(scheme, word));
            if layout.node_bits() > 0 {
                let node = layout.unpack(word).node;
                let last = scheme.capacity().nodes - 1;
                rows.push(("node id", format!("{node} of 0..={last}")));
            }
        }

        rows.extend(self.times(answer, rank).into_iter().map(|time| ("time", time)));
        rows.extend(contents(reading));
        if let Some(guess) = &answer.guess {
            if rank == 0 {
                rows.push(("guess", guess.to_string()));
                rows.extend(shares(answer).map(|shares| ("sum of", shares)));
                rows.push(("why", reading.why()));
                rows.push(("unknown", unknown(guess.unknown, reading)));
            } else {
                rows.push(("guess", percent(reading.probability)));
                rows.push(("why", reading.why()));
            }
        }

        let widest = rows.iter().map(|(label, _)| label.len()).fold(8, usize::max);
        for (label, text) in rows {
            shown += &hanging(&format!("  {label:<widest$}  "), widest + 4, &text, self.width);
        }
        shown
    }

    /// Formats the time of a reading. If other formats are about as likely as the first reading,
    /// their times are listed too, because the id alone does not tell which is right.
    fn times(&self, answer: &Answer<'_>, rank: usize) -> Vec<String> {
        let rivals = match &answer.guess {
            Some(guess) if rank == 0 => &guess.rivals[..],
            _ => &[],
        };
        let others = answer.readings.iter().filter(|other| rivals.contains(&other.format.name()));
        // Group the formats that give the same time.
        let mut times: Vec<(UnixTime, Vec<&str>)> = Vec::new();
        for reading in [&answer.readings[rank]].into_iter().chain(others) {
            let Some(time) = reading.time else { continue };
            match times.iter_mut().find(|(other, _)| *other == time) {
                Some((_, names)) => names.push(reading.format.name()),
                None => times.push((time, vec![reading.format.name()])),
            }
        }

        let row = |(time, names): (UnixTime, Vec<&str>)| {
            let age = Age { time, now: self.now };
            match rivals {
                [] => format!("{time}, {age}"),
                _ => format!("{time}, {age}, if {}", names.join(" or ")),
            }
        };
        times.into_iter().map(row).collect()
    }

    /// Renders a table of the less probable formats, with their names, probabilities, times and
    /// reasons.
    fn others(&self, readings: &[&Reading<'_>]) -> String {
        let (listed, rest) = readings.split_at(readings.len().min(OTHERS));
        let Some(widest) = listed.iter().map(|other| other.format.name().len()).max() else {
            return String::new();
        };

        let mut table = String::from("\n  it could also be\n");
        for other in listed {
            let name = other.format.name();
            let percent = percent(other.probability);
            let label = format!("    {BOLD}{name:<widest$}{BOLD:#}  {percent:>5}  ");
            let time = other.time.map(|time| format!("{time}: ")).unwrap_or_default();
            table += &hanging(&label, widest + 13, &(time + &other.why()), self.width);
        }
        if !rest.is_empty() {
            table += &format!("    and {} more; --all shows them\n", rest.len());
        }
        table
    }
}

fn has_first_time(answer: &Answer<'_>, reading: &Reading<'_>) -> bool {
    reading.time.is_some() && reading.time == answer.readings[0].time
}

/// Lists each format's share of the guess, if several formats give the same time.
fn shares(answer: &Answer<'_>) -> Option<String> {
    let alike = answer.readings.iter().filter(|reading| has_first_time(answer, reading));
    let shares: Vec<_> = alike
        .map(|reading| format!("{} {}", reading.format.name(), percent(reading.probability)))
        .collect();
    (shares.len() > 1).then(|| shares.join(", "))
}

/// Returns the rows for the id's fields, and for the id in each text form.
fn contents(reading: &Reading<'_>) -> Vec<(&'static str, String)> {
    let mut rows = Vec::new();
    rows.extend(reading.fields.iter().map(|(name, value)| (*name, value.to_string())));
    if let Some(next) = successor(reading) {
        rows.push(("next", next.unwrap_or("none in this tick: all random bits are ones".into())));
    }
    if let Some((scheme, word)) = word(reading) {
        for form in Form::ALL {
            let is_given = reading.spelling == Spelling::Form(form) && form != scheme.text;
            let note = if is_given { " (as given)" } else { "" };
            rows.push((form.name(), format!("{}{note}", scheme.format_as(word, form))));
        }
    }
    rows
}

/// Describes the probability that the id comes from a system that idgen does not know.
fn unknown(probability: f64, best: &Reading<'_>) -> String {
    let is_narrow = word(best).is_some_and(|(scheme, _)| scheme.layout.width() == 64);
    let advice =
        if is_narrow && probability >= 0.05 { "; to find its epoch, pass --at TIME" } else { "" };
    format!(
        "{} that the id comes from a system that idgen does not know{advice}",
        percent(probability)
    )
}

pub(super) fn percent(probability: f64) -> String {
    match probability * 100.0 {
        ..1.0 => "< 1 %".into(),
        percent => format!("{} %", percent.floor()),
    }
}
