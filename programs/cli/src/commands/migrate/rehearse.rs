//! `idgen migrate rehearse`: runs a migration on a copy, and prints what differs afterwards.

use std::fmt::Write as _;
use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use clap::builder::PossibleValuesParser;
use idgen::input::escaped;
use idgen_migrate::plan::Finding;
use idgen_migrate::{Options, Rehearsal};
use idgen_support::prose::counted;

use super::answers::AnswerFile;
use super::request::Flags;
use super::watch::Progress;
use super::{failure, overview, show, with_operator};
use crate::exit::Failure;
use crate::output::terminal::confirm_by_name;

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// The tables whose keys change in one deployment, such as customers or app.customers
    #[arg(required = true, value_name = "TABLE", value_parser = super::not_an_address)]
    tables: Vec<String>,
    #[command(flatten)]
    flags: Flags,
    /// The file of answers that `plan` has drafted
    #[arg(long, value_name = "FILE")]
    answers: Option<PathBuf>,
    /// Address of a throwaway copy of the database. The rehearsal changes it permanently
    #[arg(long, value_name = "COPY")]
    on: String,
    /// Skip the confirmation, if the database of --on has this name. On SQLite, pass the name of the
    /// file
    #[arg(long, value_name = "NAME")]
    confirm: Option<String>,
    /// Also compare the results of the SQL statements in this file, which are rolled back
    #[arg(long, value_name = "FILE")]
    probe: Option<PathBuf>,
    /// Do not count the findings with this name as obstacles, as for `start`; can be repeated
    #[arg(long, value_name = "CHECK", value_parser = PossibleValuesParser::new(Finding::ACCEPTABLE))]
    accept: Vec<String>,
    /// Print the report as a JSON object
    #[arg(long)]
    json: bool,
}

pub(super) async fn run(address: &str, arguments: &Arguments) -> Result<(), Failure> {
    let mut file = AnswerFile::read(arguments.answers.as_deref())?;
    let probes = match &arguments.probe {
        Some(file) => std::fs::read_to_string(file)
            .map_err(|error| Failure::Usage(format!("cannot read {}: {error}", file.display())))?,
        None => String::new(),
    };

    // Look names up in the real database. The copy may yet turn out to be SQLite's file under a second
    // name, and opening that can damage it.
    let (requests, views) = arguments.flags.requests(address, &arguments.tables, &mut file).await?;
    confirm(arguments).await?;

    let progress = Arc::<Progress>::default();
    let options = with_operator(Options {
        accepted: arguments.accept.clone(),
        watch: progress.clone(),
        duty: Some(1.0),
        ..Options::default()
    });
    let report = Rehearsal::run(
        address,
        &arguments.on,
        &requests,
        &views,
        probes.trim_start_matches('\u{feff}'),
        options,
    )
    .await;
    progress.clear();

    let report = report.map_err(failure)?;
    if arguments.json {
        show::object(&report)?;
    } else {
        show::prose(&text(&report))?;
    }
    if report.is_clean() { Ok(()) } else { Err(Failure::Reported) }
}

/// Makes the operator name the database that is about to change. A `--yes` would also confirm two
/// exchanged addresses.
async fn confirm(arguments: &Arguments) -> Result<(), Failure> {
    let name = Rehearsal::database_name(&arguments.on).await.map_err(failure)?;
    let what = format!("a rehearsal permanently changes the database {name}, which --on names");
    match &arguments.confirm {
        Some(confirmed) if *confirmed == name => Ok(()),
        Some(confirmed) => Err(Failure::usage(escaped(&format!("{what}, and not {confirmed}")))
            .tip("--on takes the copy, and --database the real database")),
        None => confirm_by_name(&name, &what, "if that is the copy, pass its name with --confirm"),
    }
}

fn text(report: &Rehearsal) -> String {
    let (planned, others): (Vec<_>, Vec<_>) =
        report.differences.iter().partition(|difference| difference.planned);
    let mut text = format!(
        "The rehearsal found {} and {}; {} stayed the same.\n",
        counted(others.len(), "difference"),
        counted(report.obstacles.len(), "obstacle"),
        counted(report.same, "answer")
    );

    for difference in others {
        let [object, before, after] =
            [&difference.object, &difference.before, &difference.after].map(|text| escaped(text));
        let _ = write!(text, "\n  {object}\n  - before: {before}\n  - after: {after}\n");
    }

    let planned = planned
        .iter()
        .map(|change| format!("{} was {}, and is {}", change.object, change.before, change.after))
        .collect();
    for (heading, lines) in [
        ("would stop the real migration", &report.obstacles),
        ("not compared", &report.unchecked),
        ("changed as planned", &planned),
    ] {
        if !lines.is_empty() {
            let lines: Vec<_> = lines.iter().map(String::as_str).collect();
            let _ = write!(text, "\n  {heading}:\n{}", overview::listed(&lines, usize::MAX));
        }
    }
    text
}
