//! `idgen migrate headroom`: reports how full each integer key and each reference is.

use std::fmt::Write as _;
use std::time::Duration;

use clap::Args;
use idgen::clock::{Clock, SystemClock};
use idgen::input::escaped;
use idgen_migrate::Headroom;
use serde::Serialize;

use super::{failure, show};
use crate::exit::Failure;

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// Measure each key's growth rate over this period; 0s skips the measurement
    #[arg(long, value_name = "DURATION", default_value = "10s", value_parser = idgen::config::parse_duration)]
    over: Duration,
    /// Print a list of JSON objects, the fullest column first
    #[arg(long)]
    json: bool,
}

#[derive(Serialize)]
struct Entry<'a> {
    #[serde(flatten)]
    column: &'a Headroom,
    used: Option<f64>,
    seconds_left: Option<f64>,
}

pub(super) async fn run(address: &str, arguments: &Arguments) -> Result<(), Failure> {
    let began = SystemClock.monotonic();
    let mut all = Headroom::read_at(address).await.map_err(failure)?;

    if !arguments.over.is_zero() {
        tokio::time::sleep(arguments.over).await;
        let ago = SystemClock.monotonic().saturating_sub(began);
        let earlier =
            std::mem::replace(&mut all, Headroom::read_at(address).await.map_err(failure)?);
        for column in &mut all {
            column.compare(&earlier, ago);
        }
    }

    if arguments.json {
        let entry =
            |column| Entry { column, used: column.used(), seconds_left: column.seconds_left() };
        return show::object(&all.iter().map(entry).collect::<Vec<_>>());
    }
    show::print(&table(&all))
}

fn table(all: &[Headroom]) -> String {
    let has_schemas = all.iter().any(|column| column.schema != all[0].schema);

    let mut text = format!("{:>7}  {:<12}  column\n", "used", "runs out");
    for column in all {
        let used = column.used().map_or("unknown".into(), |used| format!("{:.1}%", used * 100.0));
        let name = described(column, has_schemas);
        let _ = writeln!(text, "{used:>7}  {:<12}  {}", runs_out(column), escaped(&name));
    }
    text + "\nReferences without a foreign key are not listed; `idgen migrate plan` looks for them.\n"
}

/// Formats a column's name and type, the key that it refers to, and what is left if it is nearly
/// full.
fn described(column: &Headroom, shows_schema: bool) -> String {
    let mut text = format!("{}.{} ({})", column.table, column.column, column.sql_type);
    if shows_schema && let Some(schema) = &column.schema {
        text = format!("{schema}.{text}");
    }
    if let Some(key) = &column.refers_to {
        text += &format!(", refers to {key}");
    }

    // An unknown share is `None`, which compares as less than any `Some`.
    let is_nearly_full = column.used() >= Some(0.99);
    if is_nearly_full && let Some(left) = column.left() {
        text += &format!(", {left} left");
    }
    text
}

fn runs_out(column: &Headroom) -> String {
    const DAY: f64 = 86_400.0;
    match column.seconds_left() {
        None if column.per_second.is_some() => "no growth".into(),
        None => "unknown".into(),
        Some(..=0.0) => "has run out".into(),
        Some(left) if left < 7_200.0 => format!("in {:.0} min", left / 60.0),
        Some(left) if left < 2.0 * DAY => format!("in {:.0} hours", left / 3_600.0),
        Some(left) if left < 730.0 * DAY => format!("in {:.0} days", left / DAY),
        Some(left) if left < 36_525.0 * DAY => format!("in {:.0} years", left / DAY / 365.25),
        Some(_) => "> 100 years".into(),
    }
}
