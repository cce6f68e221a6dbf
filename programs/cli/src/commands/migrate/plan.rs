//! `idgen migrate plan` and `start`: print a plan, and begin the migration.

use std::path::PathBuf;

use clap::Args;
use clap::builder::PossibleValuesParser;
use idgen::clock::SystemClock;
use idgen_migrate::plan::{Estimate, Finding, Plan, Settings, Timeline, survey_with};
use idgen_migrate::rollout::{Prepare, Standing};
use idgen_migrate::session::Session;
use idgen_migrate::{AnswerKind, Migration, Obstacle, Options};
use idgen_support::prose::counted;
use serde_json::json;

use super::answers::{AnswerFile, is_question};
use super::node_ids::{self, Report};
use super::request::Flags;
use super::{failure, overview, rollout, show, with_operator};
use crate::exit::{self, Failure};
use crate::output::file::{self, FileKind};

#[derive(Args, Debug)]
pub(super) struct PlanArguments {
    /// The tables whose keys change in one deployment, such as customers or app.customers
    #[arg(required = true, value_name = "TABLE", value_parser = super::not_an_address)]
    tables: Vec<String>,
    /// Draft this file of answers for `prepare` and `finish`, or add new questions to it. It also
    /// records the declarations of the other flags
    #[arg(long, value_name = "FILE")]
    answers: Option<PathBuf>,
    #[command(flatten)]
    common: Arguments,
}

#[derive(Args, Debug)]
pub(super) struct StartArguments {
    /// The table whose key changes, such as customers or app.customers
    table: String,
    #[command(flatten)]
    common: Arguments,
}

#[derive(Args, Debug)]
struct Arguments {
    #[command(flatten)]
    flags: Flags,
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

async fn plan(address: &str, table: &str, arguments: &Arguments) -> Result<Plan, Failure> {
    let wish = arguments.flags.wish(table)?;
    let links = arguments.flags.links()?;

    let mut session = Session::connect(address).await.map_err(failure)?;
    let mut plan = survey_with(&mut session, &wish, &links, &SystemClock).await.map_err(failure)?;
    if arguments.early_primary_key {
        plan.move_primary_key_early();
    }
    node_ids::refuse_function(&mut session, &plan).await?;
    Ok(plan)
}

pub(super) async fn show(address: &str, arguments: &PlanArguments) -> Result<(), Failure> {
    let PlanArguments { tables, answers, common } = arguments;
    if let Some(path) = &common.svg {
        if tables.len() > 1 {
            return Err(Failure::usage("--svg draws one migration, but there are several tables"));
        }
        SVG.check_replaceable(path)?;
    }

    match (&tables[..], answers) {
        ([table], None) => {
            print_plan(&plan(address, table, common).await?, &common.accept, common, false)
        }
        _ => show_rollout(address, arguments).await,
    }
}

/// Prints the plans of a whole deployment, and drafts its file of answers.
async fn show_rollout(address: &str, arguments: &PlanArguments) -> Result<(), Failure> {
    let PlanArguments { tables, answers, common } = arguments;
    let mut file = AnswerFile::read_or_begin(answers.as_deref())?;
    let (mut requests, views) = common.flags.requests(address, tables, &mut file).await?;
    for request in &mut requests {
        request.early_primary_key = common.early_primary_key;
    }

    // The file records for which objects `--accept` was passed, so the survey must still report them.
    let prepare = Prepare::survey(address, &requests, &views, Options::default()).await;
    let prepare = prepare.map_err(failure)?;
    rollout::refuse_functions(address, &prepare).await?;
    file.ask(prepare.obstacles(), &common.accept);
    file.save()?;

    let is_accepted = |obstacle: &Obstacle| {
        obstacle.answer != Some(AnswerKind::Column) && common.accept.contains(&obstacle.check)
    };
    let open = Vec::from_iter(prepare.obstacles().iter().filter(|obstacle| !is_accepted(obstacle)));
    let mut unprinted = open.clone();
    for (name, standing) in prepare.migrations() {
        let Standing::New(plan) = standing else {
            exit::note(&rollout::describe(name, standing));
            continue;
        };

        let is_about = |obstacle: &Obstacle, finding: &Finding| {
            obstacle.migration.as_deref() == Some(name) && obstacle.check == finding.name
        };
        let findings = plan.findings.iter();
        let answered = findings.filter(|found| !open.iter().any(|open| is_about(open, found)));
        let answered = Vec::from_iter(answered.map(|finding| finding.name.clone()));

        print_plan(plan, &answered, common, false)?;
        if !common.json {
            show::print("\n")?;
        }
        unprinted.retain(|obstacle| !plan.findings.iter().any(|found| is_about(obstacle, found)));
    }

    if !unprinted.is_empty() && !common.json {
        show::prose(&format!("This also stops `prepare`:\n{}", rollout::listed(&unprinted)))?;
    }
    if let Some(path) = answers {
        let count = open.iter().filter(|obstacle| is_question(obstacle)).count();
        let next = match (count, open.len()) {
            (0, 0) => "Next, run `idgen migrate prepare` with the same arguments",
            (0, _) => "Remove what stops the migration, and run this command again",
            (count, all) if count < all => {
                "Replace each \"?\", remove what else stops the migration, and run this command again"
            }
            _ => "Replace each \"?\", and run `idgen migrate prepare` with the same arguments",
        };
        exit::note(&format!("{} has {}. {next}", path.display(), counted(count, "open question")));
    }
    Ok(())
}

pub(super) async fn start(address: &str, arguments: &StartArguments) -> Result<(), Failure> {
    let StartArguments { table, common } = arguments;
    if let Some(path) = &common.svg {
        SVG.check_replaceable(path)?;
    }

    let plan = plan(address, table, common).await?;
    let options = with_operator(Options { accepted: common.accept.clone(), ..Options::default() });
    Migration::begin(address, &plan, options).await.map_err(failure)?;

    print_plan(&plan, &common.accept, common, true)?;
    if !common.json {
        show::started(&plan.name, "advance");
    }
    Ok(())
}

fn print_plan(
    plan: &Plan,
    accepted: &[String],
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

    let node_ids = Report::of(plan);
    if !arguments.json {
        let node_ids = node_ids.as_ref().map(Report::text).unwrap_or_default();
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
