//! `idgen generate --at` and `--times`: ids for given times, as a backfill needs them.

use std::io::{self, BufWriter, Write};

use clap::Args;
use idgen::config::parse_instant;
use idgen::input::{Options, Value, escaped};
use idgen::{Scheme, TimeRangeError, UnixTime};
use idgen_loops::Line;

use crate::exit::Failure;
use crate::input::Source;
use crate::rows::{NewColumn, Rows};
use crate::stdout;

/// The flags that mean nothing to ids for a given time, which come from no generator.
const OF_A_GENERATOR: [&str; 6] = ["node", "block", "max_drift", "max_wait", "spread", "window"];

/// The flags that give the time.
#[derive(Args, Debug)]
#[command(next_help_heading = "Ids for a given time, only uuid-v7 and ulid")]
pub(crate) struct Backdated {
    /// Make ids with this time instead of the present one, such as 2024-01-01T09:30:00Z
    #[arg(long, value_name = "TIME", value_parser = crate::arguments::instant,
          conflicts_with_all = OF_A_GENERATOR)]
    at: Option<UnixTime>,
    /// Read times from standard input, and make one id for each row
    #[arg(long, conflicts_with_all = OF_A_GENERATOR, conflicts_with_all = ["at", "count"])]
    times: bool,
    /// Time zone of those times that name none, such as UTC or Europe/Berlin
    #[arg(long, value_name = "ZONE", requires = "times")]
    zone: Option<String>,
    #[command(flatten)]
    source: Source,
    #[command(flatten)]
    new_column: NewColumn,
}

impl Backdated {
    /// Writes the ids. Returns `None` if the flags give no time.
    pub(crate) fn run(
        &self,
        scheme: &Scheme,
        count: u64,
        line: &Line<'_>,
        json: bool,
    ) -> Option<Result<(), Failure>> {
        if self.times {
            return Some(self.write_each(scheme, line, json));
        }
        if self.source.selects() || self.new_column.is_given() {
            return Some(Err(Failure::Usage(
                "--column, --key and --add-column need --times".into(),
            )));
        }
        Some(write_at(scheme, self.at?, count, line))
    }

    fn write_each(&self, scheme: &Scheme, line: &Line<'_>, json: bool) -> Result<(), Failure> {
        if let Err(error @ TimeRangeError::NotRandom { .. }) = scheme.at(UnixTime::EPOCH) {
            return Err(failure(&error));
        }
        stdout::check()?;
        let answer = |cell: &Value| {
            let word = scheme.at(self.time(&cell.text)?).map_err(|error| error.to_string())?;
            let mut text = Vec::new();
            line.append_all(&[word], &mut text);
            Ok(String::from_utf8_lossy(&text).into_owned())
        };
        let rows = Rows { output: self.new_column.output(json, false)?, ..Rows::default() };
        let options = self.source.applied_to(Options::names());
        rows.each_piped(options, &mut |cells| cells.iter().map(answer).collect())
    }

    fn time(&self, text: &str) -> Result<UnixTime, String> {
        let in_zone = |zone: &str| parse_instant(&format!("{}[{zone}]", text.trim()));
        // A date alone is valid without a zone, so the zone must be tried first.
        let is_local =
            in_zone("+00:00").is_ok() && in_zone("+01:00").is_ok() && !text.contains(['Z', 'z']);
        let time = match &self.zone {
            Some(zone) if is_local => in_zone(zone),
            None if is_local => parse_instant(text).map_err(|_| {
                format!("'{text}' has no time zone; give it with --zone, such as --zone UTC")
            }),
            _ => parse_instant(text),
        };
        time.map_err(|why| escaped(&why).to_string())
    }
}

/// Writes `count` ids of one time.
fn write_at(scheme: &Scheme, time: UnixTime, count: u64, line: &Line<'_>) -> Result<(), Failure> {
    stdout::check()?;
    let mut out = BufWriter::new(io::stdout().lock());
    let mut text = Vec::new();
    for _ in 0..count {
        text.clear();
        line.append_all(&[scheme.at(time).map_err(|error| failure(&error))?], &mut text);
        out.write_all(&text)?;
    }
    Ok(out.flush()?)
}

fn failure(error: &TimeRangeError) -> Failure {
    match error {
        TimeRangeError::NotRandom { .. } => Failure::Usage(error.to_string()),
        _ => Failure::Data(error.to_string()),
    }
}
