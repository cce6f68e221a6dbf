//! `idgen inspect --at` and `--time-column`: finds the flags that decode ids whose times are known.

use std::collections::{HashMap, VecDeque};
use std::io::Read;
use std::time::Duration;

use idgen::UnixTime;
use idgen::clock::{Clock, SystemClock};
use idgen::input::{Error, Fault, Options, Reader, Record, excerpt};
use idgen_guess::{Dated, Fit, Text, fit};
use idgen_loops::time::{Reading, Times};
use serde_json::json;

use super::Arguments;
use super::text::{BOLD, percent};
use crate::exit::Failure;
use crate::input::times::in_full;
use crate::input::{self, Id, InputFlags, refusal, unreadable};
use crate::output::stdout;
use crate::scheme::arguments::form;
use crate::text::count::counted;
use crate::text::width::{columns, hanging};

/// Limits on how much of a table is read, and on how many of its rows are used.
const MAX_BYTES: u64 = 1 << 24;
const MAX_READ_ROWS: usize = 200_000;
const MAX_ROWS: usize = 300;

/// Without `--all`, at most this many results are shown.
const SHOWN: usize = 3;

/// A time as a person or a database wrote it.
#[derive(Clone, Copy, Debug)]
struct Recorded {
    time: UnixTime,
    precision: Duration,
    /// Whether it has a time of day but no time zone. `time` then treats it as UTC.
    is_local: bool,
}

impl Recorded {
    /// Parses a time. Unlike other times, it may lack a zone, as it does in most columns.
    fn parse(times: &Times, text: &str) -> Result<Self, String> {
        let Reading { time, is_local, step_seconds } =
            times.read(text).map_err(|why| in_full(&why))?;
        let seconds = if time.as_nanos() % 1_000_000_000 == 0 { step_seconds.into() } else { 0 };
        let precision = Duration::from_secs(seconds).max(Duration::from_millis(1));
        Ok(Self { time, precision, is_local })
    }
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let times = arguments.time_flags.reader()?;
    let pairs = match &arguments.time_column {
        Some(name) => of_table(&arguments.source, name, &times)?,
        None => of_arguments(arguments, &times)?,
    };
    let dated = pairs.iter().map(|&(ref id, Recorded { time, precision, is_local })| {
        let text = Text { id: &id.text, form: id.form.or(form(&arguments.form)) };
        Dated { text, time, precision, is_local }
    });
    let now = arguments.now.unwrap_or_else(|| SystemClock.wall());
    let mut fits = fit(&dated.collect::<Vec<_>>(), now);
    let Some(best) = fits.first() else {
        return Err(Failure::data(
            "no known format decodes the ids to these times, and neither does any epoch since 1970, \
             which is searched only for 64-bit ids",
        )
        .tip("the ids may contain no timestamp, or the times may not be their creation times"));
    };

    if best.known.is_none() && pairs.iter().any(|(_, time)| time.is_local) {
        return Err(Failure::usage("the epoch is ambiguous, because the times have no time zone")
            .tip("pass their zone with --zone, such as --zone UTC"));
    }

    // Without `--all`, hide results that are less than a hundredth as probable as the best one.
    let least = if arguments.all { 0.0 } else { best.probability / 100.0 };
    fits.retain(|fit| fit.probability >= least);
    fits.truncate(if arguments.all { usize::MAX } else { SHOWN });

    let shown = if arguments.json {
        fits.iter().map(|fit| record(fit, pairs.len())).collect()
    } else {
        fits.iter().map(|fit| text(fit, pairs.len())).collect::<Vec<_>>().join("\n")
    };
    stdout::print_styled(&shown)
}

fn of_arguments(arguments: &Arguments, times: &Times) -> Result<Vec<(Id, Recorded)>, Failure> {
    let at: Result<Vec<_>, _> =
        arguments.at.iter().map(|text| Recorded::parse(times, text)).collect();
    let at = at.map_err(|why| Failure::Usage(format!("--at: {why}")))?;

    let mut ids = Vec::new();
    for argument in &arguments.ids {
        for id in input::ids_in(argument, &arguments.source)? {
            ids.push(id.map_err(|invalid| Failure::Data(invalid.to_string()))?);
        }
    }

    if ids.len() != arguments.at.len() {
        return Err(Failure::usage(format!(
            "found {}, but --at was passed {}",
            counted(ids.len() as u64, "id"),
            counted(at.len() as u64, "time")
        ))
        .tip("pass --at once for each id, in the same order"));
    }
    Ok(ids.into_iter().zip(at).collect())
}

/// Reads the id column and the time column, and returns a sample of evenly spaced rows.
fn of_table(
    source: &InputFlags,
    name: &str,
    parser: &Times,
) -> Result<Vec<(Id, Recorded)>, Failure> {
    let mut inputs = source.open();
    let (Some(input), None) = (inputs.next(), inputs.next()) else {
        return Err(Failure::Usage("--time-column can read only one file".into()));
    };
    let (file, input) = input?;
    let (ids, times) = read_columns(input, source, name)
        .map_err(|error| unreadable(file.as_deref().unwrap_or("standard input"), &error))?;

    let invalid = ids.iter().find_map(|record| {
        let invalid =
            record.value.as_ref().err().filter(|invalid| invalid.fault != Fault::Empty)?;
        Some(format!("record {}: {}", record.number, in_full(&refusal(invalid, source.selects()))))
    });

    let rows = paired(ids, times);
    let step = rows.len().div_ceil(MAX_ROWS).max(1);
    let mut pairs = Vec::new();
    let mut faults = Vec::new();
    for (number, id, time) in rows.into_iter().step_by(step) {
        match Recorded::parse(parser, &time) {
            Ok(time) => pairs.push((id, time)),
            Err(error) => faults.push(format!("record {number}: {error}")),
        }
    }

    // Tolerate some unreadable times, as long as the readable ones are the majority.
    match faults.first() {
        Some(fault) if faults.len() >= pairs.len() => Err(Failure::Data(fault.clone())),
        None if pairs.is_empty() => {
            let no_row = || format!("no row has both an id and a time in '{}'", excerpt(name));
            Err(Failure::Data(invalid.unwrap_or_else(no_row)))
        }
        _ => Ok(pairs),
    }
}

/// Returns the records of the id column, and those of the time column `name`.
fn read_columns(
    input: impl Read,
    source: &InputFlags,
    name: &str,
) -> Result<(VecDeque<Record>, VecDeque<Record>), Error> {
    let mut bytes = Vec::new();
    input.take(MAX_BYTES).read_to_end(&mut bytes)?;

    let id_source = if source.selects() { source.clone() } else { source.with("id") };
    let ids = read_column(&bytes, &id_source, Options::ids())?;

    // In a dump with several tables, prefer the time column of the ids' own table.
    if let Some(table) = source.table()
        && let Ok(times) =
            read_column(&bytes, &source.with(&format!("{table}.{name}")), Options::times())
    {
        return Ok((ids, times));
    }
    Ok((ids, read_column(&bytes, &source.with(name), Options::times())?))
}

/// Reads the selected column from the first bytes of a table.
fn read_column(
    bytes: &[u8],
    source: &InputFlags,
    options: Options,
) -> Result<VecDeque<Record>, Error> {
    let is_truncated = bytes.len() as u64 == MAX_BYTES;
    let mut reader = Reader::new(bytes, &source.applied_to(options))?;

    let mut records = VecDeque::new();
    while records.len() < MAX_READ_ROWS {
        match reader.read(&mut records) {
            Ok(true) => {}
            Err(error) if !is_truncated => return Err(error),
            _ => break,
        }
    }

    // The last record of truncated input may be incomplete.
    if is_truncated {
        records.pop_back();
    }
    records.truncate(MAX_READ_ROWS);
    Ok(records)
}

/// Returns the number, the id and the time of each row that has both.
fn paired(ids: VecDeque<Record>, times: VecDeque<Record>) -> Vec<(u64, Id, String)> {
    // Tables and JSON yield one record per row in both columns. In a log, a line may lack one of
    // the two, so match the records by line number.
    let is_in_step = ids.len() == times.len();
    let key = |at: u64, record: &Record| if is_in_step { at } else { record.number };

    let mut time_of = HashMap::with_capacity(times.len());
    for (at, record) in (0..).zip(times) {
        time_of.insert(key(at, &record), record.value);
    }

    let mut rows = Vec::new();
    for (at, record) in (0..).zip(ids) {
        let key = key(at, &record);
        if let Ok(id) = record.value
            && let Some(Ok(time)) = time_of.remove(&key)
        {
            rows.push((record.number, id, time.text));
        }
    }
    rows
}

/// Returns the flags that decode the ids.
fn flags(fit: &Fit) -> String {
    let time = fit.scheme.and_then(|scheme| Some((scheme, scheme.timebase?)));
    match (fit.known, time) {
        (Some(format), Some((scheme, base))) if format.scheme != Some(scheme) => {
            format!("--scheme {} --epoch {}", format.name(), base.epoch())
        }
        (Some(format), _) => format!("--scheme {}", format.name()),
        (None, Some((scheme, base))) => {
            let layout = scheme.layout.to_string();
            let layout = layout.trim_start_matches("unused=1:");
            format!("--layout {layout} --epoch {} --tick {:?}", base.epoch(), base.tick())
        }
        (None, None) => String::new(),
    }
}

/// Returns the number of bits below the timestamp, if the ids are from an unknown system.
fn shift(fit: &Fit) -> Option<u8> {
    if fit.known.is_some() {
        return None;
    }
    Some(fit.scheme?.layout.field("tick")?.offset())
}

fn text(fit: &Fit, ids: usize) -> String {
    let all = counted(ids as u64, "time");
    let times = if fit.matches < ids { format!("{} of {all}", fit.matches) } else { all };
    let mut rows = vec![
        ("guess", percent(fit.probability)),
        ("why", fit.why.clone()),
        ("fits", format!("{times} to within {:?}", fit.max_error)),
    ];
    rows.extend(shift(fit).map(|bits| {
        ("shift", format!("{bits} bits; their split into node id and sequence is a guess"))
    }));

    let mut shown = format!("{BOLD}{}{BOLD:#}\n\n", flags(fit));
    for (label, text) in rows {
        shown += &hanging(&format!("  {label:<6} "), 9, &text, columns());
    }
    shown
}

fn record(fit: &Fit, ids: usize) -> String {
    let base = fit.scheme.and_then(|scheme| scheme.timebase);
    input::json_line(&json!({
        "flags": flags(fit),
        "scheme": fit.known.map(|format| format.name()),
        "layout": fit.scheme.map(|scheme| scheme.layout.to_string()),
        "epoch": base.map(|base| base.epoch().to_string()),
        "tick_nanos": base.map(|base| base.tick_nanos()),
        "shift": shift(fit),
        "ids": ids,
        "matches": fit.matches,
        "error_seconds": fit.error.as_secs_f64(),
        "probability": (fit.probability * 1e3).round() / 1e3,
        "why": fit.why,
    }))
}
