//! `idgen torture`: runs several generator processes on one state folder, and kills, pauses and
//! forks them at random. Some get a wrong clock. At the end, it checks all their ids for
//! duplicates.

mod check;
mod faults;
mod report;
mod skew;
mod worker;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use idgen::catalog::Entry;
use idgen::clock::{Clock, SystemClock};
use idgen::{Recipe, Scheme};
use indicatif::{ProgressBar, ProgressFinish};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::exit::Failure;
use crate::input::{configuration_text, parsed_configuration};
use crate::scheme::arguments::{Custom, SchemeNames, has_ended, makes_ids, names_that};
use crate::scheme::choice;
use faults::Workers;
use report::Report;

pub(crate) use worker::Arguments as WorkerArguments;
pub(crate) use worker::run as run_worker;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen torture --minutes 1
  idgen torture twitter --minutes 10 --processes 8 --json
  idgen torture --seconds 20 --keep /tmp/tortured
  idgen torture --processes 50 --window 2s --store redis://127.0.0.1

The processes are killed at random times, paused until after their reserved time has run out, and \
restarted with the same and with other node ids. They fork children that continue to generate. If \
libfaketime is installed (Debian's package libfaketime), some clocks are wrong by up to an hour.

The command uses its own state folder, not yours. With --store it keeps its records under the name \
idgen_torture, and leaves them on the server. The command keeps all ids until the end, which takes \
about 30 MB per second for 64-bit ids on two cores. Only the scheme is read from a configuration file.

If the ids need data, such as a shard, the processes vary it. They check it in each id, and then \
set it to 0, so that other data cannot hide a duplicate.

Exit codes:
  0  no duplicates or ordering errors
  1  duplicates, ordering errors or no ids
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Scheme of the ids
    #[arg(value_parser = SchemeNames(|| names_that(has_node_ids)), default_value = "snowflake")]
    scheme: String,
    /// Duration in minutes
    #[arg(long, value_name = "N", default_value_t = 1,
          value_parser = clap::value_parser!(u64).range(1..))]
    minutes: u64,
    /// Duration in seconds
    #[arg(long, value_name = "N", conflicts_with = "minutes",
          value_parser = clap::value_parser!(u64).range(1..))]
    seconds: Option<u64>,
    /// Number of concurrent processes
    #[arg(long, value_name = "N", default_value_t = 6,
          value_parser = clap::value_parser!(u16).range(1..=256))]
    processes: u16,
    /// Longest span of time that a process reserves for its ids at once
    #[arg(long, value_name = "DURATION", default_value = "200ms",
          value_parser = idgen::config::parse_duration)]
    window: Duration,
    /// Seed of the random faults [default: a random one, which the report shows]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Server to take node ids from, instead of a state folder. The test puts the server under
    /// heavy load [default: $IDGEN_STORE]
    #[arg(long, value_name = "URL")]
    store: Option<String>,
    /// Write the test's state folder and ids to DIR, and keep them after the test
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    custom: Custom,
}

impl Arguments {
    fn server(&self) -> Option<String> {
        match &self.store {
            Some(address) => (address != idgen::THIS_MACHINE).then(|| address.clone()),
            None => crate::leases::state::default_server(),
        }
    }
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if let Some(address) = &arguments.server() {
        crate::leases::state::real_server(address)?;
    }

    let temporary;
    let folder = match &arguments.keep {
        Some(folder) => {
            std::fs::create_dir_all(folder)?;
            folder.as_path()
        }
        None => {
            temporary = tempfile::Builder::new().prefix("idgen-torture-").tempdir()?;
            temporary.path()
        }
    };

    let custom = with_copied_file(&arguments.custom, folder)?;
    let seed = arguments.seed.unwrap_or_else(rand::random);
    let time = Duration::from_secs(arguments.seconds.unwrap_or(arguments.minutes * 60));
    let report = torture(arguments, &custom, folder, time, seed)?;
    report.print(arguments.json)?;
    report.verdict()
}

/// Copies the configuration file into the test's folder. Each worker reads it again, and the
/// original may be a pipe, or may change.
fn with_copied_file(custom: &Custom, folder: &Path) -> Result<Custom, Failure> {
    let Some(file) = &custom.config else { return Ok(custom.clone()) };
    let text = configuration_text(file)?;
    parsed_configuration(file, &text)?;

    let copy = folder.join("tortured.toml");
    std::fs::write(&copy, text)?;
    Ok(Custom { config: Some(copy), ..custom.clone() })
}

/// Returns the scheme to test. It must have node ids, and must not have ended.
fn scheme(name: &str, custom: &Custom) -> Result<Scheme, Failure> {
    let scheme = choice::recipe(name, custom)?.0.scheme;
    let name = scheme.name;
    if has_ended(&scheme) {
        return Err(Failure::usage(format!(
            "{name} ids have come to an end: the scheme's last timestamp has passed"
        ))
        .tip(choice::LIST_SCHEMES));
    }
    if !Recipe::of(scheme).needs_node() {
        return Err(Failure::usage(format!(
            "{name} generators use no node ids, so there are no leases to test"
        ))
        .tip(choice::LIST_SCHEMES));
    }
    Ok(scheme)
}

/// Returns whether the scheme's generators use node ids.
fn has_node_ids(entry: &Entry) -> bool {
    makes_ids(entry) && entry.needs_node()
}

fn torture(
    arguments: &Arguments,
    custom: &Custom,
    folder: &Path,
    time: Duration,
    seed: u64,
) -> Result<Report, Failure> {
    let scheme = scheme(&arguments.scheme, custom)?;
    let clock = SystemClock;
    let mut random = SmallRng::seed_from_u64(seed);
    let mut workers = Workers::start(arguments, custom, folder, &mut random)?;

    let bar = progress(time);
    let began = clock.monotonic();
    loop {
        let passed = clock.monotonic().saturating_sub(began);
        bar.set_position(
            u64::try_from(passed.as_millis().min(time.as_millis())).unwrap_or(u64::MAX),
        );
        bar.set_message(workers.counts.to_string());
        if passed >= time {
            break;
        }
        workers.disturb(&mut random)?;
        clock.wait(Duration::from_millis(random.random_range(5..60)));
    }

    bar.set_message("waiting for forked children");
    let counts = workers.end()?;
    bar.set_message("looking for duplicates");
    let found = check::check(&scheme, folder)?;
    bar.finish_and_clear();
    Ok(Report { scheme: scheme.name.to_string(), seed, seconds: time.as_secs(), counts, found })
}

fn progress(time: Duration) -> ProgressBar {
    use std::io::IsTerminal;
    if !std::io::stderr().is_terminal() {
        return ProgressBar::hidden();
    }

    let style = crate::output::progress::style("{bar:15} {elapsed} {wide_msg}");
    let length = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    // `AndClear` removes the bar even if we return early with an error.
    let bar = ProgressBar::new(length).with_finish(ProgressFinish::AndClear);
    bar.with_style(style)
}
