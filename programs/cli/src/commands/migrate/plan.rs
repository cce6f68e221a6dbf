//! `idgen migrate plan` and `start`: print a plan, and begin the migration.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser};
use idgen::catalog::Entry;
use idgen::clock::SystemClock;
use idgen_migrate::plan::{Estimate, Finding, Links, Plan, Settings, Timeline, Wish, survey_with};
use idgen_migrate::session::Session;
use idgen_migrate::target::{Target, TargetError};
use idgen_migrate::{Migration, Options};
use serde_json::json;

use super::node_ids::{self, Report};
use super::roles::Roles;
use super::{failure, overview, show, with_operator};
use crate::exit::Failure;
use crate::leases::unleased::Unleased;
use crate::output::file::{self, FileKind};
use crate::scheme::arguments::{SchemeNames, has_ended, names_that};
use crate::scheme::choice;

#[derive(Args, Debug)]
pub(super) struct Request {
    /// The table whose key changes, such as customers or app.customers
    table: String,
    /// Scheme of the new ids, or bigint to keep the ids and widen their columns
    #[arg(long, alias = "scheme", value_name = "SCHEME", value_parser = SchemeNames(targets))]
    to: String,
    /// Scheme of the old ids. With this flag, each row's order and creation time are read from its
    /// old id
    #[arg(long, value_name = "SCHEME", value_parser = SchemeNames(|| names_that(is_source)))]
    from: Option<String>,
    /// The column that holds the old ids; the primary key by default
    #[arg(long, value_name = "COLUMN")]
    key: Option<String>,
    /// The column that holds each row's creation time. By default, common names such as created_at
    /// are tried
    #[arg(long, value_name = "COLUMN")]
    created: Option<String>,
    /// Time zone of the creation times, if their type has none: UTC, an offset such as +09:00, or a
    /// name such as Asia/Tokyo
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true, conflicts_with_all = ["key_order", "from"])]
    zone: Option<String>,
    /// Ignore creation times. The new ids of existing rows follow the order of the old keys, and
    /// contain the current time
    #[arg(long, conflicts_with_all = ["created", "from"])]
    key_order: bool,
    /// Name of the migration; the table's name by default
    #[arg(long)]
    name: Option<String>,
    /// Suffix for new column names
    #[arg(long, default_value = "_new")]
    suffix: String,
    /// Keep the old id as the primary key, and add the new id as a unique column. The migration
    /// then ends at the reading-new phase. On SQLite, this avoids copying the tables
    #[arg(long)]
    keep_key: bool,
    /// Also migrate this column, which refers to the table without a foreign key: TABLE.COLUMN, or
    /// TABLE.COLUMN:TYPE_COLUMN=VALUE if it is polymorphic. TABLE can be *, for all columns of this
    /// name that have no foreign key; can be repeated
    #[arg(long, value_name = "COLUMN")]
    reference: Vec<String>,
    #[command(flatten)]
    roles: Roles,
    #[command(flatten)]
    unleased: Unleased,
    /// Node ids for the backfill and the triggers [default: the layout's highest two, which no
    /// process leases]
    #[arg(long, value_name = "BACKFILL,TRIGGERS", value_parser = node_ids::pair)]
    node_ids: Option<(u64, u64)>,
}

#[derive(Args, Debug)]
pub(super) struct Arguments {
    #[command(flatten)]
    request: Request,
    /// On SQLite, move an INTEGER PRIMARY KEY to the new ids in the swapped phase instead of the
    /// last one. The last inserted rowid can then identify the wrong row
    #[arg(long, conflicts_with = "keep_key")]
    early_primary_key: bool,
    /// Print the whole plan: every finding, and each step with its locks, risk and rollback
    #[arg(long)]
    steps: bool,
    /// How many rows one worker fills per second; used for the estimate
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = rate)]
    rate: Option<f64>,
    /// Print a JSON object: the plan, the estimate, the timeline, the queries that will fail, the
    /// node ids, and the SQL of every step
    #[arg(long)]
    json: bool,
    /// Write the timeline to this SVG file
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    /// Let the migration start even if the plan reports problems for this check; can be repeated
    #[arg(long, value_name = "CHECK", value_parser = PossibleValuesParser::new(Finding::ACCEPTABLE))]
    accept: Vec<String>,
}

/// Parses a rate in rows per second.
fn rate(text: &str) -> Result<f64, String> {
    let rate: f64 = text.parse().map_err(|_| format!("'{text}' is not a number"))?;
    match rate.is_finite() && rate > 0.0 {
        true => Ok(rate),
        false => Err("expected a number of rows per second above 0".into()),
    }
}

const SVG: FileKind =
    FileKind { flag: "--svg", name: "an SVG file", extensions: &["svg"], beginning: "<svg " };

/// The only value of `--to` that is not a scheme.
const BIGINT: &str = "bigint";

fn targets() -> Vec<PossibleValue> {
    let schemes = names_that(is_target);
    let bigint = PossibleValue::new(BIGINT).help("The same ids in 64-bit columns");
    schemes.into_iter().chain([bigint]).collect()
}

/// Returns whether a migration can use this scheme for new ids. Its ids must not have run out.
fn is_target(entry: &Entry) -> bool {
    is_source(entry) && !has_ended(&entry.scheme)
}

/// Returns whether a migration can read the order and the time of rows from this scheme's ids.
fn is_source(entry: &Entry) -> bool {
    target_of(entry).is_ok()
}

fn target_of(entry: &Entry) -> Result<Target, TargetError> {
    match entry.scheme.name.as_str() {
        "uuid-v7" => Ok(Target::uuid()),
        _ => Target::of(&entry.scheme),
    }
}

fn target(name: &str) -> Result<Target, Failure> {
    target_of(choice::entry(name)?).map_err(|error| Failure::Usage(error.to_string()))
}

pub(super) fn wish(arguments: &Request) -> Result<Wish, Failure> {
    let widens = arguments.to == BIGINT;
    if widens && arguments.node_ids.is_some() {
        return Err(Failure::usage("--to bigint keeps the existing ids, so it uses no node ids")
            .tip("omit --node-ids"));
    }
    if !widens && has_ended(&choice::entry(&arguments.to)?.scheme) {
        return Err(Failure::usage(format!(
            "the last timestamp of {} has passed, so new rows would get no ids",
            arguments.to
        ))
        .tip("choose another scheme for --to"));
    }

    let wish = Wish {
        name: arguments.name.clone(),
        table: arguments.table.clone(),
        key: arguments.key.clone(),
        created: arguments.created.clone(),
        zone: arguments.zone.clone(),
        source: arguments.from.as_deref().map(target).transpose()?,
        target: match widens {
            true => Target::bigint(),
            false => {
                node_ids::choose(target(&arguments.to)?, arguments.node_ids, &arguments.unleased)?
            }
        },
        suffix: arguments.suffix.clone(),
        keep_key: arguments.keep_key,
    };
    Ok(if arguments.key_order { wish.in_key_order() } else { wish })
}

async fn plan(address: &str, arguments: &Arguments) -> Result<(Plan, Option<Report>), Failure> {
    if let Some(path) = &arguments.svg {
        SVG.check_replaceable(path)?;
    }
    let wish = wish(&arguments.request)?;

    let mut session = Session::connect(address).await.map_err(failure)?;
    let mut plan = survey_with(&mut session, &wish, &links(&arguments.request)?, &SystemClock)
        .await
        .map_err(failure)?;
    if arguments.early_primary_key {
        plan.move_primary_key_early();
    }
    node_ids::refuse_function(&mut session, &plan).await?;

    let node_ids = Report::of(&plan);
    Ok((plan, node_ids))
}

pub(super) fn links(arguments: &Request) -> Result<Links, Failure> {
    arguments.roles.add_to(declared(&arguments.reference))
}

/// Parses the values of `--reference`.
pub(super) fn declared(references: &[String]) -> Links {
    let declare = |links: Links, text: &String| {
        let polymorphic =
            text.split_once('=').and_then(|(left, value)| Some((left.rsplit_once(':')?, value)));
        match polymorphic {
            Some(((column, type_column), value)) => links.polymorphic(column, type_column, value),
            None => links.reference(text),
        }
    };
    references.iter().fold(Links::default(), declare)
}

pub(super) async fn show(address: &str, arguments: &Arguments) -> Result<(), Failure> {
    let (plan, node_ids) = plan(address, arguments).await?;
    print_plan(&plan, node_ids.as_ref(), arguments, false)
}

pub(super) async fn start(address: &str, arguments: &Arguments) -> Result<(), Failure> {
    let (plan, node_ids) = plan(address, arguments).await?;
    let options =
        with_operator(Options { accepted: arguments.accept.clone(), ..Options::default() });
    Migration::begin(address, &plan, options).await.map_err(failure)?;

    print_plan(&plan, node_ids.as_ref(), arguments, true)?;
    if !arguments.json {
        show::started(&plan.name, "advance");
    }
    Ok(())
}

fn print_plan(
    plan: &Plan,
    node_ids: Option<&Report>,
    arguments: &Arguments,
    is_started: bool,
) -> Result<(), Failure> {
    let basis = Settings::default();
    let basis = Settings {
        rows_per_second: arguments.rate.unwrap_or(basis.rows_per_second),
        measured: arguments.rate.is_some(),
        ..basis
    };

    let estimate = Estimate::of(plan, basis);
    let course = plan.course(basis).map_err(failure)?;
    let timeline = Timeline::of(plan, &course);
    if let Some(file) = &arguments.svg {
        file::write(file, &timeline.svg())?;
    }

    if !arguments.json {
        let node_ids = node_ids.map(Report::text).unwrap_or_default();
        let accepted = &arguments.accept;
        return show::prose(&match (arguments.steps, is_started) {
            (true, _) => overview::whole(plan, accepted, &node_ids, &estimate, &timeline, &course),
            (false, false) => overview::short(plan, accepted, &node_ids, &timeline, &course),
            (false, true) => overview::started(plan) + &node_ids,
        });
    }

    let object = json!({
        "plan": plan,
        "estimate": estimate,
        "timeline": timeline,
        "course": course,
        "breakages": plan.breakages(),
        "node_ids": node_ids,
    });
    show::print(&format!("{object:#}\n"))
}
