//! `idgen generate --at` and `--times`: generates ids with given timestamps, for backfills.

use std::io::{BufWriter, Write};

use clap::Args;
use idgen::input::{Options, Value, escaped};
use idgen::{Scheme, UnixTime};
use idgen_loops::time::Times;
use idgen_loops::{Backdater, Line};

use crate::exit::Failure;
use crate::input::InputFlags;
use crate::input::rows::{NewColumn, Rows};
use crate::input::times::{TimeFlags, at_hint, in_full, of_flag};
use crate::output::stdout;

/// The flags that configure a generator. They conflict with `--at` and `--times`, which use none.
const GENERATOR_FLAGS: [&str; 6] = ["node", "block", "max_drift", "max_wait", "spread", "window"];

const HEADING: &str = "Ids for a given time, only uuid-v7 and ulid";

/// The flags that give the time.
#[derive(Args, Debug)]
pub(crate) struct Backdated {
    /// Generate ids with this timestamp, such as 2024-01-01T09:30:00Z
    #[arg(long, value_name = "TIME", conflicts_with_all = GENERATOR_FLAGS, help_heading = HEADING)]
    at: Option<String>,
    /// Generate an id for each timestamp in a file or standard input
    #[arg(long, conflicts_with_all = GENERATOR_FLAGS, conflicts_with_all = ["at", "count"])]
    #[arg(help_heading = HEADING)]
    times: bool,
    /// Preserve the order of consecutive rows within the same millisecond
    #[arg(long, help_heading = HEADING)]
    in_order: bool,
    #[command(flatten)]
    flags: TimeFlags,
    #[command(flatten)]
    source: InputFlags,
    #[command(flatten)]
    new_column: NewColumn,
}

impl Backdated {
    /// Returns whether `--at` or `--times` was passed. Fails if a flag that needs them was passed
    /// without them.
    pub(crate) fn is_wanted(&self) -> Result<bool, Failure> {
        if !self.times {
            if let Some(file) = self.source.files().first() {
                let file = file.display();
                return Err(Failure::usage(format!(
                    "`idgen generate` reads {file} only with --times"
                ))
                .tip(
                    "pass --times if the file has timestamps, or --config FILE if it defines a \
                     scheme",
                ));
            }
            let table_flag = self.new_column.is_given().then_some("--add-column");
            if let Some(flag) = self.source.selection_flag().or(table_flag) {
                return Err(Failure::usage(format!("{flag} requires --times")));
            }
        }

        let has_time = self.times || self.at.is_some();
        let time_flag = self.flags.first_given().or(self.in_order.then_some("--in-order"));
        if !has_time && let Some(flag) = time_flag {
            return Err(Failure::usage(format!("{flag} requires --at or --times")));
        }
        Ok(has_time)
    }

    /// Writes the ids.
    pub(crate) fn run(
        &self,
        scheme: &Scheme,
        count: u64,
        line: &Line<'_>,
        json: bool,
    ) -> Result<(), Failure> {
        let times = self.flags.reader()?;
        let at = self.at.as_deref().map(|text| of_flag(&times, "--at", text)).transpose()?;
        let ids = Backdater::new(scheme, &times, line, self.in_order);
        let ids = ids.map_err(|error| Failure::Usage(error.to_string()))?;

        stdout::check()?;
        let done = match at {
            Some(time) => write_at(&ids, time, count),
            None => self.write_each(&ids, &times, json),
        };

        if self.in_order
            && let Some(step) = times.step_back()
        {
            return Err(Failure::data(format!(
                "{step}; --repeated-hour gives all rows in that hour the same offset, so their \
                 ids are out of order. Export the times in UTC or with offsets"
            )));
        }
        done
    }

    fn write_each(&self, ids: &Backdater<'_>, times: &Times, json: bool) -> Result<(), Failure> {
        // In `--times 2024-01-01`, the time is taken for a file name. Point to `--at` instead.
        for file in self.source.files().iter().filter(|file| !file.exists()) {
            let name = file.to_string_lossy();
            if let Some(hint) = at_hint(&name) {
                return Err(
                    Failure::data(format!("the file {} does not exist", escaped(&name))).tip(hint)
                );
            }
        }

        // `ids` answers each row as it is read, so only the rows without an id arrive here.
        let explain = |cell: &Value| Err(ids.refusal(times.parse(&cell.text)?));
        let output = self.new_column.output(json, false)?;
        let rows = Rows { output, quick: Some(ids), ..Rows::default() };
        rows.each_row(&self.source, Options::times(), &mut |cells| {
            cells.iter().copied().map(explain).collect()
        })
    }
}

/// Writes `count` ids that all have the same timestamp.
fn write_at(ids: &Backdater<'_>, time: UnixTime, count: u64) -> Result<(), Failure> {
    let mut out = BufWriter::new(stdout::Lines::new());
    let mut text = Vec::new();

    for _ in 0..count {
        text.clear();
        if !ids.append(time, &mut text) {
            return Err(Failure::Data(in_full(&ids.refusal(time))));
        }
        out.write_all(&text)?;
    }

    Ok(out.flush()?)
}
