//! `idgen migrate prepare` and `finish`: all steps before the deployment, and all steps after it.

use std::fmt::Write as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use clap::builder::PossibleValuesParser;
use idgen::input::escaped;
use idgen::lease::shell::quoted;
use idgen_migrate::plan::Finding;
use idgen_migrate::rollout::{Finish, Milestone, Prepare, Standing};
use idgen_migrate::session::Session;
use idgen_migrate::{AnswerKind, Check, Error, Obstacle, Options};

use super::answers::{AnswerFile, is_question};
use super::request::{Flags, answers_of_running};
use super::roles::Roles;
use super::watch::Progress;
use super::{Backfill, confirm, failure, node_ids, overview, show, views, with_operator};
use crate::exit::{self, Failure};

#[derive(Args, Debug)]
pub(super) struct PrepareArguments {
    /// The tables whose keys change in this deployment, such as customers or app.customers
    #[arg(required = true, value_name = "TABLE", value_parser = super::not_an_address)]
    tables: Vec<String>,
    #[command(flatten)]
    flags: Flags,
    /// On SQLite, move an INTEGER PRIMARY KEY to the new ids in the swapped phase instead of the
    /// last one. The last inserted rowid can then identify the wrong row
    #[arg(long, conflicts_with = "keep_key")]
    early_primary_key: bool,
    #[command(flatten)]
    common: Common,
    #[command(flatten)]
    backfill: Backfill,
}

#[derive(Args, Debug)]
pub(super) struct FinishArguments {
    /// The migrations that were prepared for this deployment, or their tables
    #[arg(required = true, value_name = "NAME", value_parser = super::not_an_address)]
    names: Vec<String>,
    #[command(flatten)]
    common: Common,
    /// Skip the confirmation before the old ids are dropped
    #[arg(short, long)]
    yes: bool,
    /// Require that no client has written an old id alone for this period
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = idgen::config::parse_duration)]
    quiet: Duration,
    #[command(flatten)]
    roles: Roles,
}

#[derive(Args, Debug)]
struct Common {
    /// The file of answers that `plan` has drafted. New questions are added to it
    #[arg(long, value_name = "FILE")]
    answers: Option<PathBuf>,
    /// Continue even if this check fails, for every table and object; can be repeated
    #[arg(long, value_name = "CHECK", value_parser = acceptable())]
    accept: Vec<String>,
    /// How long to wait until older transactions have ended, and until the checks of a phase pass
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = idgen::config::parse_duration)]
    patience: Duration,
}

fn acceptable() -> PossibleValuesParser {
    let mut names = [Finding::ACCEPTABLE, Check::ACCEPTABLE, Check::OF_VIEWS].concat();
    names.sort_unstable();
    names.dedup();
    PossibleValuesParser::new(names)
}

impl Common {
    fn options(&self, progress: &Arc<Progress>) -> Options {
        with_operator(Options {
            patience: self.patience,
            gate_patience: self.patience,
            accepted: self.accept.clone(),
            watch: progress.clone(),
            ..Options::default()
        })
    }

    /// Returns the arguments of `finish`, as the operator would type them.
    fn words(&self, names: &[&str]) -> String {
        let mut words = Vec::from_iter(names.iter().map(|name| quoted(name).to_string()));
        if let Some(path) = &self.answers {
            words.push(format!("--answers {}", quoted(&path.to_string_lossy())));
        }
        words.join(" ")
    }
}

pub(super) async fn prepare(address: &str, arguments: &PrepareArguments) -> Result<(), Failure> {
    let PrepareArguments { tables, flags, common, backfill, .. } = arguments;
    let mut file = AnswerFile::read(common.answers.as_deref())?;
    let (mut requests, views) = flags.requests(address, tables, &mut file).await?;
    for request in &mut requests {
        request.early_primary_key = arguments.early_primary_key;
    }

    let progress = Arc::new(Progress::without_steps());
    let options = backfill.added_to(common.options(&progress));
    let mut prepare =
        Prepare::survey(address, &requests, &views, options).await.map_err(failure)?;
    refuse_functions(address, &prepare).await?;

    loop {
        let step = prepare.step().await;
        progress.clear();
        match step.map_err(|error| refusal(error, &mut file))? {
            Some(milestone) => report(&milestone, &progress)?,
            None => break,
        }
    }

    let mut prepared = Vec::new();
    let mut before_finish =
        "deploy the next version of the app now. Once the old version has stopped";
    for (name, standing) in prepare.migrations() {
        match standing {
            Standing::Running(state) => {
                prepared.push(name);
                if state.plan.widens() {
                    before_finish = "the wide columns are ready. To replace the narrow ones";
                }
            }
            _ => exit::note(&describe(name, standing)),
        }
    }
    if !prepared.is_empty() {
        exit::note(&format!(
            "{before_finish}, run `idgen migrate finish {}`",
            common.words(&prepared)
        ));
    }
    Ok(())
}

pub(super) async fn finish(address: &str, arguments: &FinishArguments) -> Result<(), Failure> {
    let FinishArguments { names, common, roles, .. } = arguments;
    let mut file = AnswerFile::read(common.answers.as_deref())?;
    let (migrations, views) = answers_of_running(address, names, roles, &mut file).await?;

    let progress = Arc::new(Progress::without_steps());
    let options = Options { quiet: arguments.quiet, ..common.options(&progress) };
    let mut finish = Finish::open(address, &migrations, &views, options).await.map_err(failure)?;
    for name in finish.already_finished() {
        exit::note(&describe(name, &Standing::Finished));
    }
    confirm_loss(&finish, arguments.yes)?;

    let mut is_complete = true;
    loop {
        let step = finish.step().await;
        progress.clear();
        let Some(milestone) = step.map_err(|error| refusal(error, &mut file))? else { break };
        is_complete &= !matches!(milestone, Milestone::StillUsed { .. });
        report(&milestone, &progress)?;
    }

    if is_complete {
        note_views(&finish);
    }
    Ok(())
}

/// Says that the views of the deployment stay, and how to drop them.
fn note_views(finish: &Finish) {
    for schema in finish.view_schemas() {
        let flag = match schema.as_str() {
            "next" => String::new(),
            other => format!(" --schema {}", quoted(other)),
        };
        exit::note(&format!(
            "the views stay. Unless an app names their schema, as Prisma does, drop them with \
             `idgen migrate views --drop{flag}`"
        ));
    }
}

/// Asks once for all migrations, before anything changes.
fn confirm_loss(finish: &Finish, yes: bool) -> Result<(), Failure> {
    let Some(first) = finish.destructive().next() else { return Ok(()) };
    let names = Vec::from_iter(finish.destructive().map(|plan| plan.name.as_str()));

    let dropped = if first.widens() { "narrow columns" } else { "old ids" };
    let what = format!("finishing permanently drops the {dropped} of {}", names.join(" and "));
    confirm(&names.join(" "), &what, yes)
}

/// Fails if a function of `idgen sql` would generate the ids of a migration that has not begun.
pub(super) async fn refuse_functions(address: &str, prepare: &Prepare) -> Result<(), Failure> {
    let mut session = Session::connect(address).await.map_err(failure)?;
    for (_, standing) in prepare.migrations() {
        if let Standing::New(plan) = standing {
            node_ids::refuse_function(&mut session, plan).await?;
        }
    }
    Ok(())
}

/// Says how far a migration has come.
pub(super) fn describe(name: &str, standing: &Standing) -> String {
    match standing {
        Standing::New(_) => format!("{name} has not begun"),
        Standing::Running(state) => format!("{name} has begun, and is at {}", state.phase),
        Standing::Contracted => format!(
            "{name} is past its last phase; complete it with `idgen migrate finish {}`",
            quoted(name)
        ),
        Standing::Finished => format!("the migration {name} has already finished"),
    }
}

/// Prints a line to standard error. Standard output gets only the SQL for the next version's role.
fn report(milestone: &Milestone, progress: &Progress) -> Result<(), Failure> {
    match milestone {
        Milestone::Started(plan) => {
            progress.print(&format!("{}: planned\n{}", escaped(&plan.name), overview::to_do(plan)));
        }
        Milestone::Entered { migration, evidence } => {
            progress.print(&format!("{}: {}\n", escaped(migration), evidence.to));
        }
        Milestone::Views { role, warnings, .. } => {
            progress.print("the views are ready\n");
            warnings.iter().for_each(|warning| exit::note(warning));
            show::print(&views::role_script(role))?;
        }
        Milestone::Renamed(migration) => {
            progress.print(&format!("{}: renamed\n", escaped(migration)));
        }
        Milestone::Forgotten { migration, warnings } => {
            progress.print(&format!("{}: finished\n", escaped(migration)));
            warnings.iter().for_each(|warning| exit::note(&escaped(warning)));
        }
        Milestone::StillUsed { migration, reason } => exit::note(&escaped(&format!(
            "{migration} stays at contracted, because {reason}, and then run this command again"
        ))),
    }
    Ok(())
}

/// Lists the obstacles of a closed gate, and adds its questions to the file.
fn refusal(error: Error, file: &mut AnswerFile) -> Failure {
    let Error::Gate { into, obstacles, .. } = &error else { return failure(error) };
    file.ask(obstacles, &[]);

    // The message has the questions too, so a read-only file is no reason to hide it.
    if let Some(message) = file.save().err().and_then(|failure| failure.one_line()) {
        exit::note(&message);
    }

    let list = listed(&Vec::from_iter(obstacles));
    Failure::data(format!("the gate of {into} is closed\n{}", list.trim_end()))
        .tip(way_out(obstacles, file))
}

/// Formats obstacles under the names of their migrations and checks.
pub(super) fn listed(obstacles: &[&Obstacle]) -> String {
    let mut text = String::new();
    for group in obstacles.chunk_by(|a, b| (&a.migration, &a.check) == (&b.migration, &b.check)) {
        let Obstacle { migration, check, .. } = group[0];
        let of = migration.as_deref().map(|name| format!(" of {}", escaped(name)));

        let entries = Vec::from_iter(group.iter().map(ToString::to_string));
        let entries = Vec::from_iter(entries.iter().map(String::as_str));
        let _ = write!(
            text,
            "  {check}{}:\n{}",
            of.unwrap_or_default(),
            overview::listed(&entries, usize::MAX)
        );
    }
    text
}

fn way_out(obstacles: &[Obstacle], file: &AnswerFile) -> String {
    let has_questions = obstacles.iter().any(is_question);
    let mut tip = match file.path() {
        Some(path) if has_questions => format!(
            "answer each \"?\" in {}, or remove its cause, and run this command again",
            path.display()
        ),
        None if has_questions => "remove each cause, or answer these questions in a file: `idgen \
            migrate plan` with --answers FILE drafts it, and this command takes the same flag"
            .into(),
        _ => "remove each cause, and run this command again".into(),
    };

    let needs_flag = |obstacle: &&Obstacle| match obstacle.answer {
        Some(AnswerKind::HarmlessNow) => true,
        Some(AnswerKind::Harmless) => file.path().is_none(),
        _ => false,
    };
    let mut flags = Vec::from_iter(
        obstacles.iter().filter(needs_flag).map(|obstacle| format!("--accept {}", obstacle.check)),
    );
    flags.sort();
    flags.dedup();
    if !flags.is_empty() {
        let _ = write!(tip, "; to continue at your own risk, add `{}`", flags.join(" "));
    }
    tip
}
