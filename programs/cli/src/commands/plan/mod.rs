//! `idgen plan`: recommends a scheme for a workload, with its cost and lifetime.
//!
//! The library computes and renders the plan. This module reads the flags, takes measurements and
//! writes the files.

#[cfg(feature = "migrate")]
mod database;
mod embedded;
mod flags;
mod server;
mod successor;
mod timing;

use std::path::{Path, PathBuf};

use clap::Args;
use idgen::catalog::Settings;
use idgen::clock::{Clock, SystemClock};
use idgen::config::{parse_instant, validate_config};
use idgen::plan::{Change, Load, Plan, Planner, Report, case_study};
use idgen::{Recipe, UnixTime};

use crate::exit::{Failure, note};
use crate::input::configuration;
use crate::output::file;
use crate::output::stdout;
use crate::scheme::arguments::Custom;
use crate::scheme::choice;
use crate::text::width;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen plan --rate 5000/day
  idgen plan --rate 200k/s --peak 5M/s --machines 300 --years 15 --javascript
  idgen plan --rate 1B/s --machines 10,000 --keep 30d --json
  idgen plan --rate 50k/s --peak 10x --layout 41:5:5:12 --epoch 2024-01-01
  idgen plan --successor-of snowflake --rate 2M/s --machines 3000
  idgen plan --successor-of 41:10:12 --epoch 2020-01-01 --new-layout 43:10:10
  idgen plan --case-study

Exit codes:
  0  a plan, even if it cannot meet every requirement
  1  data: a file or a server cannot be used
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct PlanArguments {
    #[command(flatten)]
    demand: flags::Demand,
    #[command(flatten)]
    wishes: flags::Wishes,
    #[command(flatten)]
    costs: flags::Costs,
    #[command(flatten, next_help_heading = "Check a scheme of your choice")]
    custom: Custom,
    /// A name from idgen schemes
    #[arg(long, value_name = "NAME", conflicts_with_all = ["config", "layout"])]
    #[arg(value_parser = crate::scheme::arguments::scheme_or_other)]
    scheme: Option<String>,
    #[command(flatten)]
    successor: successor::Successor,
    /// Plan a built-in example: a ticket server that issues a million ids per second
    #[arg(long, conflicts_with = "rate", help_heading = "Load")]
    case_study: bool,
    /// Use this date as today
    #[arg(long, value_name = "DATE", value_parser = parse_instant, help_heading = "Load")]
    today: Option<UnixTime>,
    /// Write the configuration file
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    write: Option<PathBuf>,
    /// Write the plan as an HTML page
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    html: Option<PathBuf>,
    /// Print the plan as JSON
    #[arg(long, help_heading = "Output")]
    json: bool,
    /// Measure speed and latencies on this machine
    #[arg(long, help_heading = "Output")]
    measure: bool,
    /// Measure this running idgen server, such as http://127.0.0.1:7474
    #[arg(long, value_name = "URL", requires = "measure", help_heading = "Output")]
    server_url: Option<String>,
    /// Measure this database, with temporary objects only
    #[arg(long, value_name = "URL", requires = "measure", help_heading = "Output")]
    database_url: Option<String>,
}

pub(crate) fn run(arguments: &PlanArguments) -> Result<(), Failure> {
    if let Some(change) = arguments.successor.change(&arguments.custom)? {
        return run_successor(arguments, &change);
    }

    let mut plan = plan(arguments)?;
    if arguments.case_study {
        plan.case_study = case_study::claims();
    }
    if arguments.measure {
        measure(&mut plan, arguments)?;
    }

    if let Some(path) = &arguments.write {
        let title = &plan.answer.title;
        let Some(text) = &plan.setup.configuration else {
            return Err(Failure::usage(format!(
                "the recommendation is {title}, which has no configuration file"
            ))
            .tip("omit --write"));
        };
        write_configuration(text, &configured(text, title)?, path)?;
    }

    show(arguments, &plan.report(), || plan.to_json())
}

fn run_successor(arguments: &PlanArguments, change: &Change) -> Result<(), Failure> {
    let plan = planner(arguments).successor(change, &load(arguments)?);
    let plan = plan.map_err(|error| Failure::Usage(error.to_string()))?;
    let recipe = configured(&plan.configuration, "the successor")?;
    if let Some(path) = &arguments.write {
        write_configuration(&plan.configuration, &recipe, path)?;
    }
    show(arguments, &plan.report(), || plan.to_json())
}

fn show(
    arguments: &PlanArguments,
    report: &Report,
    json: impl Fn() -> String,
) -> Result<(), Failure> {
    if let Some(path) = &arguments.html {
        write_page(report, path)?;
    }
    let text = if arguments.json { json() + "\n" } else { report.colored_text(width::columns()) };
    stdout::print_styled(&text)
}

fn load(arguments: &PlanArguments) -> Result<Load, Failure> {
    let mut load = match arguments.demand.rate {
        Some(rate) => Load::new(rate),
        None if arguments.case_study => case_study::load(),
        // The layout is given, so only the years and the requirements matter, and any rate will do.
        None if arguments.successor.new_layout.is_some() => Load::new(1.0),
        None => {
            return Err(Failure::usage("--rate is required").tip(
                "say how many ids you need, as in `idgen plan --rate 200k/s --machines 300`",
            ));
        }
    };

    arguments.demand.apply(&mut load);
    arguments.wishes.apply(&mut load);
    arguments.costs.apply(&mut load);
    Ok(load)
}

fn planner(arguments: &PlanArguments) -> Planner<'_> {
    let today = arguments.today.unwrap_or_else(|| SystemClock.wall());
    let mut planner = Planner::new(idgen::catalog(), today);
    let config = arguments.custom.config.as_ref();
    if let Some(path) = arguments.write.as_ref().or(config).and_then(|path| path.to_str()) {
        planner = planner.file(path);
    }
    planner
}

fn plan(arguments: &PlanArguments) -> Result<Plan, Failure> {
    check_scheme_name(arguments.scheme.as_deref())?;
    let load = load(arguments)?;
    let planner = planner(arguments);
    let planned = if arguments.custom.config.is_some() {
        let (chosen, _) = choice::recipe("", &arguments.custom)?;
        planner.check(&load, chosen.scheme, chosen.settings)
    } else if let Some(scheme) = choice::described(arguments.scheme.as_deref(), &arguments.custom)?
    {
        planner.check(&load, scheme, Settings::default())
    } else {
        planner.plan(&load)
    };
    planned.map_err(|error| Failure::Usage(error.to_string()))
}

/// Fails if `--scheme` names a format that idgen can only decode.
fn check_scheme_name(name: Option<&str>) -> Result<(), Failure> {
    if let Some(name) = name
        && idgen_guess::find(name).is_some_and(|format| format.scheme.is_none())
    {
        return Err(Failure::usage(format!(
            "cannot plan for {name}: idgen decodes this format, but does not generate it"
        ))
        .tip("omit --scheme to get a recommendation"));
    }
    Ok(())
}

fn measure(plan: &mut Plan, arguments: &PlanArguments) -> Result<(), Failure> {
    #[cfg(feature = "migrate")]
    database::measure(plan, arguments.database_url.as_deref())?;
    #[cfg(not(feature = "migrate"))]
    {
        let problem = "this build of idgen cannot measure databases";
        let tip = crate::exit::INSTALL_FULL_BUILD;
        if arguments.database_url.is_some() {
            return Err(Failure::usage(problem).tip(tip));
        }
        note(&format!("{problem}; {tip}"));
    }
    server::measure(plan, arguments.server_url.as_deref())?;
    embedded::measure(plan)
}

fn configured(text: &str, title: &str) -> Result<Recipe, Failure> {
    validate_config(text)
        .map_err(|error| Failure::Data(format!("{title} cannot be configured:\n{error}")))
}

fn write_configuration(text: &str, new: &Recipe, path: &Path) -> Result<(), Failure> {
    let shown = path.display();
    // Never overwrite a configuration. This plan may have a different layout or epoch, and its ids
    // could then collide with those that were generated from the existing file.
    if !file::has_content(path) {
        file::write(path, text)?;
        note(&format!("wrote {shown}"));
    } else if configuration(path).ok().as_ref() != Some(new) {
        return Err(Failure::data(format!(
            "{shown} already exists and differs from this plan; changing a scheme can cause \
             duplicate ids"
        ))
        .tip("choose another file, or remove this one if no id was generated with it"));
    }
    Ok(())
}

fn write_page(report: &Report, path: &Path) -> Result<(), Failure> {
    if file::has_content(path) && configuration(path).is_ok() {
        let shown = path.display();
        return Err(Failure::usage(format!(
            "--html would overwrite the configuration file {shown}"
        ))
        .tip("choose another file for --html"));
    }
    file::HTML.check_replaceable(path)?;
    file::write(path, &report.html())
}
