//! `idgen migrate segments`: lets apps reserve a table's auto-increment keys a range at a time.

use std::fmt::Write as _;
use std::time::Duration;

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use idgen::input::escaped;
use idgen_migrate::segment::{Change, CountedKey, Counter, Found, Stage, find};
use idgen_migrate::session::Session;
use idgen_migrate::{Check, Options, Step};
use idgen_support::prose::counted;

use super::{failure, show, with_operator};
use crate::exit::{self, Failure};

#[derive(Debug, Subcommand)]
pub(super) enum Action {
    /// Show the sequence or counter that numbers the rows of a table
    Find(Table),
    /// Begin switching a table to segments. This only records the table's sequence or counter
    Start {
        #[command(flatten)]
        table: Table,
        /// Segment size; a process that exits loses the rest of its segment
        #[arg(long, value_name = "N", default_value = "1000", allow_negative_numbers = true,
              value_parser = clap::value_parser!(i64).range(1..=1_000_000))]
        size: i64,
        /// A name by which later commands refer to this change; the table's name by default
        #[arg(long)]
        name: Option<String>,
    },
    /// Move to the next stage. In "granted", apps can take segments. In "guarded", all apps must
    /// use segments, and the database stops numbering new rows if it can
    Advance {
        #[command(flatten)]
        movement: Move,
        /// How long to watch the table's counter before entering "guarded". The check fails if a
        /// client takes a single number instead of a segment in that time
        #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = idgen::config::parse_duration)]
        quiet: Duration,
    },
    /// Go back to the previous stage
    Rollback(Move),
    /// Show the stage, and how many segments were taken
    Status {
        /// Name of the change
        name: String,
        /// Print a JSON object
        #[arg(long)]
        json: bool,
    },
    /// Forget a change that has only been planned
    Forget {
        /// Name of the change
        name: String,
    },
}

#[derive(Args, Debug)]
pub(super) struct Table {
    /// The table, such as customers or app.customers
    table: String,
    /// The auto-increment column; the primary key by default
    #[arg(long, value_name = "COLUMN")]
    key: Option<String>,
}

#[derive(Args, Debug)]
pub(super) struct Move {
    /// Name of the change
    name: String,
    /// Print the SQL without running it
    #[arg(long)]
    dry_run: bool,
    /// Print a JSON object
    #[arg(long)]
    json: bool,
    /// Continue even if this check fails; can be repeated
    #[arg(long, value_name = "CHECK", value_parser = PossibleValuesParser::new(Check::OF_SEGMENTS))]
    accept: Vec<String>,
}

async fn source(address: &str, table: &Table) -> Result<CountedKey, Failure> {
    let mut session = Session::connect(address).await.map_err(failure)?;
    find(&mut session, &table.table, table.key.as_deref()).await.map_err(failure)
}

async fn open(address: &str, movement: &Move, options: Options) -> Result<Change, Failure> {
    let options = with_operator(Options { accepted: movement.accept.clone(), ..options });
    Change::open(address, &movement.name, options).await.map_err(failure)
}

pub(super) async fn act(address: &str, action: &Action) -> Result<(), Failure> {
    match action {
        Action::Find(table) => show::prose(&described(&source(address, table).await?)),
        Action::Start { table, size, name } => {
            let source = source(address, table).await?;
            let name = name.as_ref().unwrap_or(&source.name);
            let options = with_operator(Options::default());
            Change::begin(address, name, &source, *size, options).await.map_err(failure)?;

            show::prose(&described(&source))?;
            show::started(name, "segments advance");
            Ok(())
        }
        Action::Advance { movement, quiet } => {
            let options = Options { quiet: *quiet, ..Options::default() };
            let mut change = open(address, movement, options).await?;
            let (to, steps) = change.steps_on().map_err(failure)?;
            if movement.dry_run {
                return print_dry_run(&change, (to, steps));
            }

            if to == Stage::Guarded {
                exit::note(&format!("checking for {quiet:?} that no client takes single numbers"));
            }
            print_state(&change.advance().await.map_err(failure)?, movement.json)
        }
        Action::Rollback(movement) => {
            let mut change = open(address, movement, Options::default()).await?;
            if movement.dry_run {
                return print_dry_run(&change, change.steps_back().map_err(failure)?);
            }
            print_state(&change.roll_back().await.map_err(failure)?, movement.json)
        }
        Action::Status { name, json } => {
            let options = with_operator(Options::default());
            let mut change = Change::open(address, name, options).await.map_err(failure)?;
            print_state(&change.status().await.map_err(failure)?, *json)
        }
        Action::Forget { name } => {
            let options = with_operator(Options::default());
            let change = Change::open(address, name, options).await.map_err(failure)?;
            change.forget().await.map_err(failure)
        }
    }
}

fn described(source: &CountedKey) -> String {
    let counter = match &source.counter {
        Counter::Sequence { name, .. } => format!("the sequence {name}, in its default"),
        Counter::Identity { name, .. } => format!("the sequence {name} of an identity column"),
        Counter::AutoIncrement => "AUTO_INCREMENT; a segment locks the table for a moment".into(),
        Counter::Rowid => "AUTOINCREMENT, in sqlite_sequence".into(),
    };
    escaped(&format!("{}.{} is counted by {counter}", source.table, source.key)).into_owned()
}

fn print_dry_run(change: &Change, (to, steps): (Stage, Vec<Step>)) -> Result<(), Failure> {
    show::steps(&change.stage().to_string(), &to.to_string(), &steps)
}

fn print_state(found: &Found, json: bool) -> Result<(), Failure> {
    if json {
        return show::object(found);
    }
    let bold = anstyle::Style::new().bold();
    let mut text = format!(
        "{bold}{}{bold:#}: apps took {} of {}\n",
        found.stage,
        counted(found.claims, "segment"),
        counted(found.size, "number")
    );

    show::checks(&mut text, &found.checks);
    for step in &found.steps {
        let _ = writeln!(text, "  {} ({} ms)", escaped(&step.title), step.millis);
    }
    show::prose(&text)
}
