//! `idgen migrate`: changes the ids of a live database, phase by phase.

mod adopt;
mod answers;
mod ending;
mod export;
mod headroom;
mod node_ids;
mod overview;
mod plan;
mod references;
mod rehearse;
mod repair;
mod request;
mod roles;
mod rollout;
mod segments;
mod show;
mod views;
mod watch;

use std::sync::Arc;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, RangedU64ValueParser};
use clap::{Args, Subcommand};
use idgen_migrate::{Check, Error, Migration, Options, Phase};

use self::roles::Roles;
use self::watch::Progress;
use crate::exit::{self, Failure};
use crate::output::terminal::confirm_by_name;

pub(crate) const EXAMPLES: &str = "\
Examples:
  export IDGEN_DATABASE=postgres://app@db.example.org/shop
  idgen migrate plan customers orders --to snowflake --answers ids.toml
  idgen migrate prepare customers orders --to snowflake --answers ids.toml
  idgen migrate status customers
  idgen migrate finish customers orders --answers ids.toml
  idgen migrate headroom
  idgen migrate start events --to bigint
  idgen migrate advance events --dry-run
  idgen migrate advance events --to constrained
  idgen migrate rollback events --to planned
  idgen migrate segments start tickets --size 1000

A migration takes three commands: plan, prepare, and finish once you have deployed the next version \
of your app. The other commands take single steps.

The phases, in order: planned, expanded, dual-write, backfilling, backfilled, constrained, \
verified, reading-new, swapped, old-writes-stopped, contracted. The database keeps the state of \
the migration, so any operator can continue it after a crash. Every phase except for the last one \
can be rolled back. With --keep-key the migration ends with reading-new. docs/reference/migration-phases.md explains \
each phase.

Exit codes:
  0  success
  1  data: a check fails, or the database returns an error
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Database URL: postgres://user@host/name, mysql://user@host/name or sqlite:PATH
    /// [default: $IDGEN_DATABASE]
    #[arg(long, global = true, value_name = "ADDRESS")]
    database: Option<String>,
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Print whether a migration can start, its findings, and the time and space of each phase,
    /// without changing the database
    Plan(plan::PlanArguments),
    /// Give all rows their new ids, up to the point at which you deploy the next version of the app
    Prepare(rollout::PrepareArguments),
    /// Once the old version of the app has stopped, drop the old ids and end the migration
    Finish(rollout::FinishArguments),
    /// Run `prepare` and `finish` on a throwaway copy of the database, and report what differs
    /// afterwards
    Rehearse(rehearse::Arguments),
    /// List how full each integer key and each reference is, and when it will run out
    Headroom(headroom::Arguments),
    /// Begin a migration: store its plan in the database, and change nothing else
    Start(plan::StartArguments),
    /// Enter the next phase, or advance to a later one
    Advance(Advance),
    /// Go back to the previous phase, or to an earlier one
    Rollback(Move),
    /// Adopt the app's changes to foreign keys, indexes and NOT NULL on id columns, without changing
    /// the phase. Also restore missing migration triggers, and repair the affected rows
    Adopt(adopt::Arguments),
    /// Show a migration's phase, progress, history and the checks for its next phase, or list all
    /// migrations
    Status {
        /// Name of the migration; all are listed by default
        name: Option<String>,
        /// Print a JSON object. If no migration is named, print a JSON list with the name and phase
        /// of each migration
        #[arg(long)]
        json: bool,
    },
    /// Run the checks that must pass before the next phase (its gate), including those that read
    /// every table
    Check {
        /// Name of the migration
        name: String,
        /// Print a list of JSON objects: the name of each check, what it found, and whether it
        /// passed
        #[arg(long)]
        json: bool,
    },
    /// Compare the counts, order and references of old and new ids, without changing the phase
    Verify {
        /// Name of the migration
        name: String,
        /// Print the report as a JSON object
        #[arg(long)]
        json: bool,
    },
    /// Pause the backfill, even if another process is running it
    Pause {
        /// Name of the migration
        name: String,
    },
    /// Resume the backfill
    Resume {
        /// Name of the migration
        name: String,
    },
    /// Print the old and the new id of every row as CSV. After the last phase, they come from
    /// the mapping table
    Export(export::Arguments),
    /// Keep a table's auto-increment keys, but let apps reserve them in ranges (segments)
    #[command(subcommand)]
    Segments(segments::Action),
    /// On PostgreSQL, create or refresh a schema of views in which the new ids have the old column
    /// names, for the next version of an app
    Views(views::Arguments),
    /// Print the SQL that replaces the old ids in a text column, such as Django's object_id, without
    /// running it
    Repair(repair::Arguments),
    /// After the last phase, give the new columns, indexes and foreign keys the old names
    Rename(ending::Rename),
    /// Forget a migration that has ended, or has only been planned; the audit trail stays
    Forget(ending::Forget),
}

#[derive(Args, Debug)]
struct Move {
    /// Name of the migration
    name: String,
    /// Stop in this phase
    #[arg(long, value_name = "PHASE", value_parser = phase)]
    to: Option<Phase>,
    /// Print the next phase's SQL without running it. For the backfill, print the SQL of only
    /// one chunk
    #[arg(long, conflicts_with_all = Roles::FLAGS)]
    dry_run: bool,
    /// Skip the confirmation before ids are destroyed
    #[arg(short, long)]
    yes: bool,
    /// Print what was checked and done: one line of JSON per phase
    #[arg(long)]
    json: bool,
    /// How long to wait until older transactions have ended, and until the checks of the next phase
    /// pass. A check may be waiting for app instances to catch up, for the --quiet period to
    /// end, or for the time from which apps may write new ids
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = idgen::config::parse_duration)]
    patience: Duration,
    /// Continue even if this check fails; can be repeated
    #[arg(long, value_name = "CHECK", value_parser = PossibleValuesParser::new(Check::ACCEPTABLE))]
    accept: Vec<String>,
    #[command(flatten)]
    roles: Roles,
}

#[derive(Args, Debug)]
struct Advance {
    #[command(flatten)]
    movement: Move,
    #[command(flatten)]
    backfill: Backfill,
    /// Before apps stop writing old ids, every client must be writing new ids. Require that no
    /// client has written an old id alone for this period
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = idgen::config::parse_duration)]
    quiet: Duration,
    /// Before the backfill, declare the time zone of creation times whose type has none: UTC, an
    /// offset such as +09:00, or a name such as Asia/Tokyo
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true, conflicts_with = "dry_run")]
    zone: Option<String>,
}

/// The flags that set the pace of the backfill.
#[derive(Args, Debug)]
struct Backfill {
    /// Number of workers that fill rows in parallel; always 1 on SQLite
    #[arg(long, value_name = "N", default_value = "2", allow_negative_numbers = true,
          value_parser = RangedU64ValueParser::<usize>::new().range(1..=1_000))]
    workers: usize,
    /// Rows per backfill chunk (the batch size)
    #[arg(long, value_name = "N", default_value = "2000", allow_negative_numbers = true,
          value_parser = clap::value_parser!(i64).range(1..=1_000_000))]
    chunk_rows: i64,
    /// Fraction of the time that each worker is busy, from 0.01 to 1 [default: 1, or 0.5 on SQLite]
    #[arg(long, value_name = "PART", allow_negative_numbers = true, value_parser = duty)]
    duty: Option<f64>,
    /// How far replicas may lag before the backfill waits for them
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = idgen::config::parse_duration)]
    max_lag: Duration,
    /// How long the backfill waits for a lagging replica before it stops with an error
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = idgen::config::parse_duration)]
    lag_patience: Duration,
}

impl Backfill {
    fn added_to(&self, options: Options) -> Options {
        let Self { workers, chunk_rows, duty, max_lag, lag_patience } = *self;
        Options { workers, chunk_rows, duty, max_lag, lag_patience, ..options }
    }
}

/// Parses the fraction of time that a worker is busy.
fn duty(text: &str) -> Result<f64, String> {
    let duty: f64 = text.parse().map_err(|_| format!("'{text}' is not a number"))?;
    match (0.01..=1.0).contains(&duty) {
        true => Ok(duty),
        false => Err(String::from("expected a number from 0.01 to 1")),
    }
}

/// Parses one of several tables or migrations. The list would take in an address that lacks its flag.
fn not_an_address(name: &str) -> Result<String, &'static str> {
    match name.contains("://") || name.starts_with("sqlite:") {
        true => Err("put --database before the database's address"),
        false => Ok(name.to_owned()),
    }
}

fn phase(name: &str) -> Result<Phase, String> {
    name.parse().map_err(|error: idgen_migrate::UnknownPhase| error.to_string())
}

/// Classifies an error as bad usage or bad data, which have different exit codes.
fn failure(error: Error) -> Failure {
    match error {
        Error::NoWay { way: "back", from: "planned" } => {
            Failure::usage("there is nothing to roll back, because planned is the first phase")
        }
        Error::Exists { ref name, phase: Phase::Planned } => {
            let name = idgen::lease::shell::quoted(name);
            Failure::data(&error).tip(format!(
                "with the same database, run `idgen migrate advance {name}` or `idgen migrate forget {name}`"
            ))
        }
        Error::Address { .. }
        | Error::Unknown { .. }
        | Error::NoCheck { .. }
        | Error::NoWay { .. } => Failure::Usage(error.to_string()),
        error => Failure::Data(error.to_string()),
    }
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let address = match &arguments.database {
        Some(address) => address.clone(),
        None => std::env::var("IDGEN_DATABASE").map_err(|_| {
            Failure::usage("no database was specified").tip(
                "pass --database with an address such as postgres://app@db/shop, or set \
                 IDGEN_DATABASE",
            )
        })?,
    };
    idgen_migrate::session::warnings_about(&address).iter().for_each(|warning| exit::note(warning));

    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(act(&address, &arguments.action))
}

async fn act(address: &str, action: &Action) -> Result<(), Failure> {
    let open = |name: &str| {
        let name = name.to_owned();
        async move {
            Migration::open(address, &name, with_operator(Options::default()))
                .await
                .map_err(failure)
        }
    };

    match action {
        Action::Headroom(arguments) => headroom::run(address, arguments).await,
        Action::Adopt(arguments) => adopt::run(address, arguments).await,
        Action::Rename(arguments) => ending::rename(address, arguments).await,
        Action::Repair(arguments) => repair::run(address, arguments).await,
        Action::Views(arguments) => views::run(address, arguments).await,
        Action::Plan(arguments) => plan::show(address, arguments).await,
        Action::Prepare(arguments) => rollout::prepare(address, arguments).await,
        Action::Finish(arguments) => rollout::finish(address, arguments).await,
        Action::Rehearse(arguments) => rehearse::run(address, arguments).await,
        Action::Start(arguments) => plan::start(address, arguments).await,
        Action::Advance(arguments) => advance(address, arguments).await,
        Action::Rollback(arguments) => roll_back(address, arguments).await,
        Action::Status { name: None, json } => {
            show::all(&Migration::all(address).await.map_err(failure)?, *json)
        }
        Action::Status { name: Some(name), json } => {
            let mut migration = open(name).await?;
            let status = migration.status().await.map_err(failure)?;
            ending::note_mapping(&mut migration, *json).await;
            show::status(name, &status, *json)
        }
        Action::Check { name, json } => {
            let checks = open(name).await?.check().await.map_err(failure)?;
            show::gate(&checks, *json)?;
            if checks.iter().all(|check| check.open) { Ok(()) } else { Err(Failure::Reported) }
        }
        Action::Verify { name, json } => {
            let report = open(name).await?.verify().await.map_err(failure)?;
            show::report(&report, *json)?;
            if report.faults().is_empty() { Ok(()) } else { Err(Failure::Reported) }
        }
        Action::Pause { name } => open(name).await?.pause(true).await.map_err(failure),
        Action::Resume { name } => open(name).await?.pause(false).await.map_err(failure),
        Action::Export(arguments) => {
            export::run(&mut open(&arguments.name).await?, arguments).await
        }
        Action::Segments(action) => segments::act(address, action).await,
        Action::Forget(arguments) => ending::forget(address, arguments).await,
    }
}

/// Adds the operator's name to `options`, for the audit trail.
fn with_operator(options: Options) -> Options {
    let user = std::env::var("USER").unwrap_or_else(|_| "unknown user".into());
    Options { who: format!("{user}, process {}", std::process::id()), ..options }
}

fn options(arguments: &Move, progress: &Arc<Progress>) -> Options {
    with_operator(Options {
        patience: arguments.patience,
        gate_patience: arguments.patience,
        accepted: arguments.accept.clone(),
        watch: progress.clone(),
        ..Options::default()
    })
}

async fn advance(address: &str, arguments: &Advance) -> Result<(), Failure> {
    let progress = Arc::default();
    let options = Options { quiet: arguments.quiet, ..options(&arguments.movement, &progress) };
    let options = arguments.backfill.added_to(options);

    let zone = &arguments.zone;
    let arguments = &arguments.movement;
    let mut migration =
        Migration::open(address, &arguments.name, options).await.map_err(failure)?;

    if arguments.dry_run {
        let (to, mut steps) = migration.steps_on().map_err(failure)?;
        steps.extend(migration.work_on().map_err(failure)?);
        return show::steps(migration.phase().name(), to.name(), &steps);
    }

    arguments.roles.declare(&mut migration).await?;
    if let Some(zone) = zone {
        migration.declare_zone(zone).await.map_err(failure)?;
    }

    // An interrupted run may have finished its work, so repeating it is not an error.
    let is_there = arguments.to == Some(migration.phase()) && migration.under_way().is_none();
    if is_there {
        exit::note(&format!("{} is already at {}", arguments.name, migration.phase()));
        return Ok(());
    }

    let last = target_phase(&migration, arguments)?;
    if last.is_destructive() {
        let dropped = if migration.plan().widens() { "narrow columns" } else { "old ids" };
        let what =
            format!("advancing to {last} permanently drops the {dropped} of {}", arguments.name);
        confirm(&arguments.name, &what, arguments.yes)?;
    }

    while migration.phase() < last {
        let evidence = migration.advance().await.map_err(failure)?;
        progress.clear();
        show::evidence(&evidence, arguments.json)?;
    }

    ending::note_mapping(&mut migration, arguments.json).await;
    Ok(())
}

/// Returns the phase at which `advance` should stop, or an error if it cannot be reached.
fn target_phase(migration: &Migration, arguments: &Move) -> Result<Phase, Failure> {
    let name = &arguments.name;
    let phase = migration.phase();
    let end = migration.plan().phases().last().unwrap_or(phase);
    let last = arguments.to.or(migration.plan().phases().find(|next| *next > phase)).unwrap_or(end);
    check_phase(migration, last)?;

    if phase == end && end.is_destructive() {
        return Err(Failure::usage(format!("{name} is already at {phase}, the last phase"))
            .tip("once no app uses the migration, remove it with `idgen migrate forget`"));
    }
    if last > end {
        return Err(Failure::usage(format!(
            "{name} ends with {end}, because it was started with --keep-key"
        )));
    }
    if last == phase && phase == end {
        return Err(Failure::usage(format!("{name} is already at {phase}, its last phase")));
    }
    if last <= phase {
        return Err(Failure::usage(format!("{name} is already at {phase}"))
            .tip("to go back, use `idgen migrate rollback`"));
    }
    Ok(last)
}

/// Fails if the migration only widens its columns, and so has no such phase.
fn check_phase(migration: &Migration, phase: Phase) -> Result<(), Failure> {
    let phases: Vec<_> = migration.plan().phases().map(Phase::name).collect();
    if !migration.plan().widens() || phases.contains(&phase.name()) {
        return Ok(());
    }
    Err(Failure::Usage(format!(
        "a migration to bigint has no phase {phase}; choose from {}",
        phases.join(", ")
    )))
}

async fn roll_back(address: &str, arguments: &Move) -> Result<(), Failure> {
    let name = &arguments.name;
    let progress = Arc::default();
    let mut migration =
        Migration::open(address, name, options(arguments, &progress)).await.map_err(failure)?;

    if arguments.dry_run {
        let (to, steps) = migration.steps_back().map_err(failure)?;
        return show::steps(migration.phase().name(), to.name(), &steps);
    }

    let last = match arguments.to {
        Some(to) => to,
        // Without `--to`, go back by one phase. This fails if the migration cannot go back.
        None => migration.steps_back().map_err(failure)?.0,
    };
    check_phase(&migration, last)?;
    if last > migration.phase() {
        let phase = migration.phase();
        return Err(Failure::usage(format!(
            "{name} is at {phase}, and has not reached {last} yet"
        ))
        .tip("to go forward, use `idgen migrate advance`"));
    }
    if migration.phase() == last && migration.under_way().is_none() {
        return Ok(());
    }

    // If an earlier rollback was interrupted, it must be finished first. Refuse if that would go
    // back further than the requested phase, `last`.
    let (next, _) = migration.steps_back().map_err(failure)?;
    if next < last {
        return Err(Failure::usage(format!(
            "{name} has an unfinished rollback to {next}, so it cannot stop at {last}"
        ))
        .tip(format!("finish that rollback with --to {next}")));
    }

    arguments.roles.declare(&mut migration).await?;
    if last == Phase::Planned && !migration.plan().widens() {
        // Search now, because the earlier steps drop the lookup that `repair --undo` needs.
        migration.check_dropping_new_ids().await.map_err(failure)?;

        let what = format!(
            "rolling back to {last} drops the new ids of {name}, so links and other systems that \
             hold them will find no row (`idgen migrate export` lists them)"
        );
        confirm(name, &what, arguments.yes)?;
    }

    while migration.phase() > last || migration.under_way().is_some() {
        let evidence = migration.roll_back().await.map_err(failure)?;
        progress.clear();
        show::evidence(&evidence, arguments.json)?;
    }
    Ok(())
}

/// Asks the operator to confirm `what` by typing the migration's name, unless `--yes` was passed.
/// Call this before changing anything.
fn confirm(name: &str, what: &str, yes: bool) -> Result<(), Failure> {
    if yes { Ok(()) } else { confirm_by_name(name, what, "use --yes to confirm") }
}
