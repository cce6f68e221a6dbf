//! `idgen bench`: measures the schemes on this machine. Shows the results as text, JSON or HTML.

mod chart;
mod json;
mod measure;
mod page;
mod table;

use std::fs::OpenOptions;
use std::path::PathBuf;

use clap::Args;
use idgen_bench::{Machine, digits};
use indicatif::{ProgressBar, ProgressFinish};

use crate::exit::Failure;
use crate::output::file::{self, cannot_write};
use crate::output::stdout;
use crate::scheme::arguments::{Custom, SchemeNames, makes_ids, names_that};
use crate::scheme::choice::{self, entry};
use measure::Subject;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen bench
  idgen bench --quick
  idgen bench --scheme snowflake --scheme uuid-v7
  idgen bench --json figures.json --html figures.html

This takes less than two minutes, or about ten seconds with --quick. The ids are thrown away, and \
no node id is locked. Other work on the machine slows all schemes down equally, because they take \
turns. For comparison, the command also measures an atomic addition and filling memory.

A custom scheme is measured with default settings, alongside any schemes you list. Data fields, \
such as a shard, get different values in each round.

Exit codes:
  0  success
  1  data: a bad id or file, or a timeout
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Run a shorter, less accurate benchmark
    #[arg(long)]
    pub(crate) quick: bool,
    /// Measure only this scheme. Repeat the flag for several schemes
    #[arg(long, value_name = "NAME", value_parser = SchemeNames(|| names_that(makes_ids)))]
    pub(crate) scheme: Vec<String>,
    #[command(flatten)]
    pub(crate) custom: Custom,
    /// Print JSON instead of the table. With a file, write the JSON there, and print the table
    #[arg(long, value_name = "FILE")]
    pub(crate) json: Option<Option<PathBuf>>,
    /// Also write the results to this file, as an HTML page with charts
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
}

/// All results.
struct Report {
    machine: Machine,
    /// When the measurement began.
    at: idgen::UnixTime,
    quick: bool,
    schemes: Vec<measure::SchemeResult>,
    /// One message for each scheme that was skipped, explaining why it cannot generate ids today.
    left_out: Vec<String>,
    limits: measure::Limits,
    forms: Vec<measure::FormResult>,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    use idgen::clock::{Clock, SystemClock};

    let subjects = subjects(arguments)?;

    // Open the output files first, so that an unwritable file is reported before the long
    // measurement. Append mode leaves an existing file intact until the results replace it.
    let json_file = arguments.json.clone().flatten();
    for file in [&json_file, &arguments.html].into_iter().flatten() {
        OpenOptions::new().append(true).create(true).open(file).map_err(cannot_write(file))?;
    }

    let length = measure::turns(subjects.len(), arguments.quick);
    // `AndClear` removes the bar even if we return early with an error.
    let progress = ProgressBar::new(length).with_finish(ProgressFinish::AndClear);
    let style = crate::output::progress::style("{bar:30} {msg}, {eta} left");
    progress.set_style(style);

    let at = SystemClock.wall();
    let named = !arguments.scheme.is_empty()
        || arguments.custom.has_scheme()
        || arguments.custom.sets_time();
    let measure::Schemes { schemes, left_out, limits } =
        measure::schemes(&subjects, named, arguments.quick, &progress)?;
    let forms = measure::forms(arguments.quick, &progress);
    progress.finish_and_clear();

    let report = Report {
        machine: Machine::here(),
        at,
        quick: arguments.quick,
        schemes,
        left_out,
        limits,
        forms,
    };

    if let Some(file) = &json_file {
        file::write(file, &format!("{:#}\n", json::object(&report)))?;
    }
    if let Some(file) = &arguments.html {
        file::HTML.check_replaceable(file)?;
        file::write(file, &page::html(&report))?;
    }

    let text = match arguments.json {
        Some(None) => format!("{:#}\n", json::object(&report)),
        _ => table::text(&report),
    };
    stdout::print_styled(&text)
}

/// Returns the schemes to measure.
fn subjects(Arguments { scheme: names, custom, .. }: &Arguments) -> Result<Vec<Subject>, Failure> {
    let own = |name: &str| Subject::own(choice::recipe(name, custom)?.0.scheme);
    let built_in = |name: &String| Subject::of(entry(name)?);
    if custom.has_scheme() {
        return [own("")].into_iter().chain(names.iter().map(built_in)).collect();
    }

    match (names.is_empty(), custom.sets_time()) {
        (true, true) => Ok(vec![own("snowflake")?]),
        (false, true) => names.iter().map(|name| own(name)).collect(),
        (true, false) => {
            idgen::catalog().iter().filter(|entry| entry.makes_ids()).map(Subject::of).collect()
        }
        (false, false) => names.iter().map(built_in).collect(),
    }
}

/// Formats a rate with a metric prefix, such as `4.10 M`.
fn rate(per_second: f64) -> String {
    match per_second {
        ..1e3 => digits(per_second),
        ..1e6 => format!("{} k", digits(per_second / 1e3)),
        ..1e9 => format!("{} M", digits(per_second / 1e6)),
        ..1e12 => format!("{} G", digits(per_second / 1e9)),
        _ => format!("{} T", digits(per_second / 1e12)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_three_significant_digits() {
        assert_eq!([0.1234, 1.234, 12.34, 1234.4].map(digits), ["0.123", "1.23", "12.3", "1234"]);
        assert_eq!([512.0, 4_096_000.0, 2e9].map(rate), ["512", "4.10 M", "2.00 G"]);
    }
}
