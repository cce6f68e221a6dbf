//! `idgen store recover`: reports what a store has lost, asks for what it cannot know, and resumes
//! safely.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use idgen::sequence::{Error, Status};
use idgen::store::recovery::{Answers, Issued, Recovery, Role};

use super::answers::{issued, issued_in_file, issued_of};
use super::plan::{
    findings, note_holders, outcome, savings, warn, warn_of_ignored_skips, warn_of_lowered_skips,
    warn_of_original, without_skip,
};
use super::{deployed, deployment, print};
use crate::commands::sequence::flags::Location;
use crate::commands::sequence::show::has_record;
use crate::commands::sequence::site::{Purpose, Site};
use crate::exit::{Failure, note};
use crate::output::terminal::{agrees, ask, has_terminal};

pub(super) const EXAMPLES: &str = "\
Examples:
  idgen store recover
  idgen store recover --issued orders=48213 --none-missing --yes
  idgen store recover --issued 'orders=48213 --plain --stride odd' --all-stopped
  idgen store recover --issued 'bills=17 --format B-{date}-{n:04} --zone UTC'
  idgen store recover --nothing-was-lost --yes";

const MISSING: &str = "  any sequence that is not listed here would begin at 1 again; a backup \
    lacks newer sequences, and a restore with errors can lose any of them\n";

const KIND: &str = "--plain or the flags of its kind, and any --stride and --limit";

/// The note for a Redis server that was a replica. Redis changes its replication id when it frees
/// its replication backlog. On a former replica, that looks like another failover, so the sequences
/// would stop again.
const BACKLOG: &str = "if this server has no replica for the length of its repl-backlog-ttl (an \
    hour by default), sequences stop again; connect a replica, or run CONFIG SET repl-backlog-ttl \
    0";

/// The maximum number of sequences that an error names.
const MOST_NAMES: usize = 20;

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// The greatest number that a sequence has issued; for a dated one, the count in the current
    /// period. If the store has lost its record, add --plain or the flags of its kind, and any
    /// --stride and --limit, within the same value. A --skip there applies only to this sequence
    #[arg(long, value_name = "NAME=N")]
    issued: Vec<String>,
    /// Read values for --issued from this file, one per line
    #[arg(long, value_name = "FILE")]
    issued_file: Option<PathBuf>,
    /// Declare that no other sequence is missing, so that programs can create new ones. A restore
    /// with errors can lose any sequence
    #[arg(long)]
    none_missing: bool,
    /// Declare that no running process or client holds numbers, so that none are skipped. This
    /// is refused while a process renews a node id
    #[arg(long)]
    all_stopped: bool,
    /// How many numbers of each sequence running processes may hold [default: 8 times its greatest
    /// number, plus 2000000]
    #[arg(long, value_name = "N", conflicts_with = "all_stopped")]
    skip: Option<u64>,
    /// Make ids wait for windows of this length, if the fleet voted for it and the address lacks it
    #[arg(long, value_name = "DURATION", value_parser = idgen::config::parse_window)]
    window: Option<Duration>,
    /// Declare that the store has every write, as after a clean restart. If it does not, numbers repeat
    #[arg(long, conflicts_with_all = ["issued", "issued_file", "skip", "window"])]
    nothing_was_lost: bool,
    /// The server is a copy whose ids never mix with the fleet's, as in staging. Give it its own
    /// identity
    #[arg(long, conflicts_with = "moved_here")]
    new_fleet: bool,
    /// The server has replaced the one that the fleet has used. If that one still grants node ids,
    /// ids repeat
    #[arg(long)]
    moved_here: bool,
    /// Proceed without prompting
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    location: Location,
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let place = arguments.location.place(false)?;
    let mut answers = arguments.answers()?;
    let place = place.real_store().map_err(|error| crate::leases::state::failure(&error))?;
    let site = Site::new(&place, Purpose::Repair);
    let server = place.remote();
    let role = match (arguments.new_fleet, arguments.moved_here) {
        (false, false) => Role::Same,
        (true, _) if server.is_some() => Role::NewFleet,
        _ if server.is_some() => Role::MovedHere,
        _ => {
            let flag = if arguments.new_fleet { "--new-fleet" } else { "--moved-here" };
            return Err(Failure::usage(format!("{flag} needs the fleet's server address"))
                .tip("pass --store with the deployed address"));
        }
    };

    // Find out what the store may have lost, and report it.
    let mut recovery = site.checked(Recovery::examine(&place.present(), role))?;
    if let Some(window) = arguments.window {
        if server.is_none() {
            return Err(Failure::usage("--window works only with a server")
                .tip("name the server with --store"));
        }
        recovery = recovery.assume_window(window);
    }

    print(&format!("{place}:\n{}", findings(&recovery)))?;
    answers.nothing_was_lost |=
        role == Role::NewFleet && answers.issued.is_empty() && recovery.found.may_be_intact();
    if !answers.nothing_was_lost {
        print(MISSING)?;
    }
    let may_ask = has_terminal() && !arguments.yes;
    if may_ask {
        interview(&recovery, &mut answers)?;
    }

    // Check the plan, and warn about it, before anything is written.
    let planned = rehearse(&site, &recovery, &answers)?;
    answers.issued.iter().for_each(|issued| warn(issued, &recovery.found.sequences, &planned));
    warn_of_lowered_skips(&recovery, &answers, &planned);
    warn_of_ignored_skips(&answers, &planned);
    if answers.all_stopped && !answers.issued.is_empty() {
        note_holders(&site.checked(recovery.holders())?);
    }
    if role == Role::NewFleet && !site.checked(recovery.is_known_copy())? {
        warn_of_original(&site.checked(recovery.holders())?);
    }

    if !arguments.yes {
        let plan = outcome(&recovery, &planned, &answers, server.is_some());
        print(&format!("after the recovery:\n{plan}{}", savings(&recovery, &planned, &answers)))?;
        if !may_ask {
            return Err(Failure::usage(
                "nothing has changed, because the recovery needs confirmation",
            )
            .tip("to go ahead, add --yes"));
        } else if !agrees("Go ahead?")? {
            return Err(Failure::Data("nothing has changed".into()));
        }
    }

    let done = site.checked(recovery.run(&answers))?;
    print(&format!("recovered:\n{}", outcome(&recovery, &done, &answers, server.is_some())))?;
    if recovery.found.was_replica {
        note(BACKLOG);
    }
    match server {
        Some(server) if role != Role::Same => print(&deployment(server, &deployed(server)?)),
        _ => Ok(()),
    }
}

impl Arguments {
    fn answers(&self) -> Result<Answers, Failure> {
        let mut answers = Answers::default();
        answers.issued = self.issued.iter().map(|text| issued(text)).collect::<Result<_, _>>()?;
        if let Some(path) = &self.issued_file {
            answers.issued.extend(issued_in_file(path)?);
        }

        answers.skip = self.skip;
        answers.all_stopped = self.all_stopped;
        answers.nothing_was_lost = self.nothing_was_lost;
        answers.none_missing = self.none_missing;
        Ok(answers)
    }
}

/// Prompts for the answers that were not passed as flags.
fn interview(recovery: &Recovery, answers: &mut Answers) -> Result<(), Failure> {
    let found = &recovery.found;
    if !answers.nothing_was_lost && answers.issued.is_empty() && found.may_be_intact() {
        answers.nothing_was_lost = agrees("Are you certain that the store has lost no writes?")?;
    }
    if answers.nothing_was_lost {
        return Ok(());
    }

    for Status { name, kind, .. } in
        found.unanswered(answers).into_iter().filter(|status| has_record(status))
    {
        let what = if kind.reuses_numbers() { "count in the current period" } else { "number" };
        let question = format!("Greatest {what} that '{name}' has issued:");
        answers.issued.push(until_valid(|| issued_of(name, &ask(&question)?))?);
    }

    while !answers.none_missing {
        let name = ask("Name of a sequence that is missing above, or Enter if none is:")?;
        answers.none_missing = name.is_empty();
        if !name.is_empty() {
            let question = format!("Its greatest issued number, then {KIND}:");
            answers
                .issued
                .push(until_valid(|| with_kind(recovery, issued_of(&name, &ask(&question)?)?))?);
        }
    }

    if answers.skip.is_none() && !answers.all_stopped && !answers.issued.is_empty() {
        answers.all_stopped = agrees("Are all processes of the fleet stopped?")?;
    }
    Ok(())
}

/// Repeats a prompt until its answer can be parsed.
fn until_valid(ask: impl Fn() -> Result<Issued, Failure>) -> Result<Issued, Failure> {
    loop {
        match ask() {
            Err(Failure::Usage(why)) => note(&why),
            answer => return answer,
        }
    }
}

/// Fails if the answer lacks the sequence's kind, and the store has no record that tells it.
fn with_kind(recovery: &Recovery, issued: Issued) -> Result<Issued, Failure> {
    let Issued { name, kind, .. } = &issued;
    if kind.is_some()
        || recovery.found.sequences.binary_search_by(|status| status.name.cmp(name)).is_ok()
    {
        return Ok(issued);
    }
    Err(Failure::Usage(format!(
        "the store has no record of '{name}'; after its number, in the same value, add {KIND}"
    )))
}

/// Simulates the recovery without writing. If it would fail, the error names the flags to add.
fn rehearse(site: &Site, recovery: &Recovery, answers: &Answers) -> Result<Vec<Status>, Failure> {
    let found = &recovery.found;
    answers.issued.iter().try_for_each(|issued| with_kind(recovery, issued.clone()).map(drop))?;

    let names = Vec::from_iter(found.unanswered(answers).iter().map(|status| status.name.as_str()));
    if !names.is_empty() {
        let mut listed = names[..names.len().min(MOST_NAMES)].join(", ");
        let mut tip =
            String::from("pass --issued NAME=N for each, with the greatest number in your data");
        if names.len() > MOST_NAMES {
            listed += &format!(" and {} more", names.len() - MOST_NAMES);
            tip += ", or put the answers in a file for --issued-file";
        }
        if found.may_be_intact() {
            tip += ". Only if the store has lost no writes, pass --nothing-was-lost instead";
        }
        tip += ". If your data was restored too, also check logs and other systems, or later \
                numbers can repeat";
        let problem = "nothing has changed, because the greatest issued number is missing";
        return Err(Failure::usage(format!("{problem} for: {listed}")).tip(tip));
    }

    let planned = found.rehearse(answers);
    let Err(error @ Error::Exhausted { name, limit }) = &planned else {
        return site.checked(planned);
    };
    let higher_limit = "add a higher --limit after the sequence's number";
    let tip = match answers.issued.iter().find(|issued| issued.name == *name) {
        Some(issued) if issued.greatest <= *limit && !answers.all_stopped => format!(
            "{higher_limit}; or {}; or stop all processes and add --all-stopped",
            without_skip(issued)
        ),
        _ => format!("correct the answer, or {higher_limit}"),
    };
    Err(Failure::data(error).tip(tip))
}
