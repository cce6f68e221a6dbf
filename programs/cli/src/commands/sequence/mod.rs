//! `idgen sequence`: named sequences of plain numbers.

pub(crate) mod flags;
pub(crate) mod show;
pub(crate) mod site;
mod takeover;

use std::io::{BufWriter, Write};
use std::path::Path;

use clap::{Args, Subcommand};
use idgen::lease::Remedy;
use idgen::lease::folder_name::is_address;
use idgen::sequence::recovery::Recovery;
use idgen::sequence::{Error, Kind, Loss, Options, Sequences, State, Status, moving};

use crate::exit::{Failure, note};
use crate::output::stdout;
use crate::output::terminal::{agrees, has_terminal};
use flags::{KindFlags, Location, Shape};
use show::print;
use site::{Purpose, Site};

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen sequence create codes --cycle 1..9999 --reuse-after 12h
  idgen sequence create tickets --format 'T-{date}-{n:05}' --zone UTC
  idgen sequence create orders --first 1000
  idgen sequence next orders -n 3
  idgen sequence set orders 5000
  idgen sequence list
  idgen sequence from-redis redis://cache order:id --store postgres://app@db/shop

Exit codes:
  0  success
  1  data: the sequence is unknown, stopped or exhausted, or a store or source refuses
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
    #[command(flatten)]
    location: Location,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// List all sequences
    List {
        /// Print a JSON array
        #[arg(long)]
        json: bool,
    },
    /// Show the state of a sequence
    Show {
        /// Name of the sequence
        name: String,
        /// Print a JSON object
        #[arg(long)]
        json: bool,
    },
    /// Create a sequence
    Create {
        /// Name of the sequence, of up to 200 bytes
        name: String,
        /// First number [default: 1]
        #[arg(long, value_name = "N", value_parser = crate::scheme::arguments::grouped)]
        first: Option<u64>,
        #[command(flatten)]
        shape: Shape,
        #[command(flatten)]
        kind: KindFlags,
        /// Print the sequence's state as a JSON object
        #[arg(long)]
        json: bool,
    },
    /// Print the next numbers of a sequence, one per line
    Next {
        /// Name of the sequence
        name: String,
        /// How many consecutive numbers to issue, up to 1000000000
        #[arg(short = 'n', long, default_value_t = 1)]
        #[arg(value_parser = clap::value_parser!(u64).range(1..=1_000_000_000))]
        count: u64,
        /// Print one JSON object per line: sequence and id
        #[arg(long)]
        json: bool,
    },
    /// Advance a sequence, or restart a stopped one
    ///
    /// Running processes see the change only when they next reserve numbers. Until then, they keep
    /// issuing the numbers that they already have. If the store has lost writes, use `idgen store
    /// recover`, or choose a number above every number that was issued or is still reserved.
    ///
    /// A cycle then issues nothing until its --reuse-after has passed. If the store has lost the
    /// record, repeat the flags that set the sequence's kind.
    Set {
        /// Name of the sequence
        name: String,
        /// Next number to issue
        next: u64,
        #[command(flatten)]
        shape: Shape,
        #[command(flatten)]
        kind: KindFlags,
        /// Print the sequence's state as a JSON object
        #[arg(long)]
        json: bool,
    },
    /// Confirm that no sequence is missing from a new or recovered store. Until you do, programs
    /// cannot create sequences
    ///
    /// `idgen store setup` on a new server includes this step, and so does `idgen store recover`.
    Confirm {
        /// Declare that the store is new, or that you have set every sequence that it has lost. A
        /// missing one would begin at 1 again. Without this flag, the command prompts on a terminal
        #[arg(long)]
        none_missing: bool,
    },
    /// After the store has restarted, declare that it lost no data. All sequences then continue
    ///
    /// The command refuses if the store shows that it did lose writes. `idgen store recover` handles
    /// both cases.
    Resume {
        /// Declare that the store has every write, as after a clean restart, or after restoring a
        /// backup that was made with all writers stopped. If it does not, numbers will repeat.
        /// After a mere restart, the command prompts on a terminal instead
        #[arg(long)]
        nothing_was_lost: bool,
    },
    #[command(flatten)]
    TakeOver(takeover::Action),
}

impl Action {
    const fn purpose(&self) -> Purpose {
        match self {
            Self::Create { first: None, .. } | Self::Next { .. } => Purpose::Use,
            Self::Create { .. } | Self::TakeOver(_) => Purpose::Continue,
            _ => Purpose::Repair,
        }
    }
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if matches!(arguments.action, Action::TakeOver(_)) {
        arguments.location.check_named()?;
    }

    let purpose = arguments.action.purpose();
    let place = arguments.location.place(purpose != Purpose::Repair)?;
    place.warnings().iter().for_each(|warning| note(warning));

    let site = &Site::new(&place, purpose);
    let sequences = &match &arguments.action {
        Action::Create { shape, .. } | Action::Set { shape, .. } => {
            site.sequences(shape.options(), shape.unrelated)
        }
        _ => site.sequences(Options::new(), false),
    };

    match &arguments.action {
        Action::Confirm { .. } | Action::Resume { .. } | Action::TakeOver(_)
            if site.is_lender() =>
        {
            Err(Failure::data(format!(
                "this command needs the real store, but {} is an idgen server",
                site.place
            ))
            .tip("pass --store with the address of the store that this server uses"))
        }
        Action::List { json } => list(site, &site.checked(sequences.list())?, *json),
        Action::Show { name, json } => show(site, sequences, name, *json),
        Action::Create { name, first, shape, kind, json } => {
            let status =
                create(site, sequences, name, *first, shape, &kind.kind()?.unwrap_or_default())?;
            let text = format!("{} begins at {}", idgen::input::escaped(name), status.next);
            print(&if *json { show::json(site, &status).to_string() } else { text })
        }
        Action::Next { name, count, json } => next(site, sequences, name, *count, *json),
        Action::Set { name, next, shape, kind, json } => {
            let status = set(site, sequences, name, *next, shape, kind.kind()?.as_ref())?;
            let text = show::continues(name, status.next);
            print(&if *json { show::json(site, &status).to_string() } else { text })
        }
        Action::Confirm { none_missing } => confirm(site, sequences, *none_missing),
        Action::Resume { nothing_was_lost } => resume(site, sequences, *nothing_was_lost),
        Action::TakeOver(action) => takeover::run(action, site),
    }
}

fn list(site: &Site, all: &[Status], json: bool) -> Result<(), Failure> {
    if json {
        let all = all.iter().map(|status| show::json(site, status));
        return print(&serde_json::Value::from_iter(all).to_string());
    }

    if !all.is_empty() {
        print(&show::table(all))?;
        all.iter().for_each(|status| explain(site, status));
    }

    if may_lack_sequences(site)? {
        note(&may_lack(site));
    } else if all.is_empty() {
        let place = &site.place;
        note(&format!(
            "{place} has no sequences; a second sequence repeats numbers, so only if no other \
             store has yours, create one with {}",
            site.command(&Remedy::Create("NAME".into()))
        ));
    }
    Ok(())
}

fn show(site: &Site, sequences: &Sequences, name: &str, json: bool) -> Result<(), Failure> {
    let status = match sequences.status(name) {
        Err(unknown @ Error::Unknown { .. }) => {
            site.checked(sequences.check_folder(name, None))?;
            let lost = Error::Stopped { name: name.into(), loss: Loss::PossiblyForgotten };
            Err(if may_lack_sequences(site)? { lost } else { unknown })
        }
        status => status,
    };

    let status = site.checked(status)?;
    match json {
        true => print(&show::json(site, &status).to_string()),
        false => print(&show::details(&status)).map(|()| explain(site, &status)),
    }
}

/// Prints the error of a sequence, such as the reason why it has stopped, if it has one.
fn explain(site: &Site, status: &Status) {
    if let Some(error) = &status.error {
        note(&site.message(error));
    }
}

/// Returns whether the store may have lost whole sequences. This changes nothing. For a lender,
/// returns `false`: it does not reveal this, and itself refuses to create a sequence in that case.
fn may_lack_sequences(site: &Site) -> Result<bool, Failure> {
    if site.is_lender() {
        return Ok(false);
    }

    let survey = site.checked(moving::survey(&*site.store))?;
    // An unconfirmed store shows no sign of a loss. It explains itself when it refuses a new name.
    Ok(survey.loss.is_some_and(|loss| loss != Loss::Unconfirmed) && !survey.is_sealed)
}

/// Returns the warning that the store may have lost whole sequences.
fn may_lack(site: &Site) -> String {
    format!(
        "{} may have lost whole sequences, and a restore with errors can lose any of them; run {}",
        site.place,
        site.command(&Remedy::Recover)
    )
}

fn create(
    site: &Site,
    sequences: &Sequences,
    name: &str,
    first: Option<u64>,
    shape: &Shape,
    kind: &Kind,
) -> Result<Status, Failure> {
    if shape.change_stride {
        return Err(Failure::Usage("--change-stride works only with `idgen sequence set`".into()));
    }

    check_new_name(name)?;
    let status = site.checked(sequences.create_with(name, kind, first))?.status();
    site.note_write();
    note_wait(&status);
    Ok(status)
}

/// Refuses the address of a store in the place of a name, which would store and print its password.
fn check_new_name(name: &str) -> Result<(), Failure> {
    if is_address(Path::new(name)) {
        return Err(Failure::usage("the name of the sequence is the address of a store")
            .tip("pass the address with --store"));
    }
    Ok(())
}

fn next(
    site: &Site,
    sequences: &Sequences,
    name: &str,
    count: u64,
    json: bool,
) -> Result<(), Failure> {
    stdout::check()?;
    let texts = site.checked(sequences.take_texts_unbuffered(name, count))?;
    let mut out = BufWriter::new(stdout::Lines::new());

    match texts.as_numbers() {
        _ if json => texts.iter().try_for_each(|text| {
            let record = serde_json::json!({ "sequence": name, "id": text.to_string() });
            out.write_all(crate::input::json_line(&record).as_bytes())
        })?,
        Some(run) => run.numbers().try_for_each(|number| writeln!(out, "{number}"))?,
        None => texts.iter().try_for_each(|text| writeln!(out, "{text}"))?,
    }
    Ok(out.flush()?)
}

fn set(
    site: &Site,
    sequences: &Sequences,
    name: &str,
    next: u64,
    shape: &Shape,
    kind: Option<&Kind>,
) -> Result<Status, Failure> {
    let before = sequences.status(name);
    if matches!(before, Err(Error::Unknown { .. })) {
        check_new_name(name)?;
    }

    // After `set`, a stopped cycle waits before it issues numbers, because any of them may still be
    // in use. If the store may have lost nothing, `resume` avoids that wait. Find that out before
    // the write, so that we can suggest it afterwards.
    let may_be_intact = before
        .as_ref()
        .is_ok_and(|found| found.is_stale() && found.kind.reuses_numbers())
        && Recovery::examine(site.store.clone(), false).is_ok_and(|found| found.may_be_intact());

    site.checked(match kind {
        Some(_) if shape.change_stride => {
            return Err(Failure::usage("--change-stride cannot change the kind of a sequence")
                .tip("omit the flags that choose the kind"));
        }
        Some(kind) => sequences.set_next_with(name, kind, next),
        None => shape.set(sequences, name, next),
    })?;
    site.note_write();

    let status = site.checked(sequences.status(name))?;
    let Status { next, stride, limit, .. } = status;

    if before.is_err() && kind.is_none() {
        note(&format!(
            "'{name}' is a plain sequence, because no flag chose another kind; until it issues a \
             number, you can set it again with the flags of its kind"
        ));
    }
    note_wait(&status);
    if status.kind.is_widened_by(next) {
        note(&format!(
            "{next} has more digits than the format of '{name}' allows for, so its formatted \
             numbers get longer"
        ));
    }
    if status.free_at.is_some() && may_be_intact {
        note(&format!(
            "if the store only restarted cleanly, run {} to end this wait",
            site.command(&Remedy::Resume)
        ));
    }

    // Warn about the state that this command has replaced.
    match before {
        Ok(Status { kind: Kind::Ordered, .. }) => {}
        Ok(Status { error: Some(Error::Stopped { .. }), .. }) => note(&format!(
            "a process that has not noticed that the sequence stopped still issues its buffered \
             numbers; restart that process if they may reach {next}"
        )),
        Ok(_) => {}
        Err(Error::Unknown { .. }) => note(&format!(
            "{} had no sequence '{name}', so this command created it, with the stride {stride} \
             and the limit {limit}; if you meant another store, name it with --store",
            site.place
        )),
        Err(_) => note(&format!(
            "'{name}' had no usable record; its new record has the stride {stride} and the limit \
             {limit}"
        )),
    }

    if may_lack_sequences(site)? {
        note(&may_lack(site));
    }
    Ok(status)
}

/// Says when a cycle begins to issue numbers, if it has to wait.
fn note_wait(status: &Status) {
    if let Some(time) = status.free_at {
        let name = idgen::input::escaped(&status.name);
        note(&format!(
            "'{name}' issues no numbers before {time}, because any of them may still be in use"
        ));
    }
}

fn confirm(site: &Site, sequences: &Sequences, none_missing: bool) -> Result<(), Failure> {
    let survey = site.checked(moving::survey(&*site.store))?;
    if survey.loss.is_some() && !none_missing {
        let doubt = format!(
            "a sequence that {} has lost would begin at 1 again; if it may have lost any, run {}",
            site.place,
            site.command(&Remedy::Recover)
        );
        require_answer(&doubt, "that no sequence is missing", "--none-missing")?;
    }

    site.checked(sequences.confirm())?;
    print(&format!("names that are not in {} now count as new sequences", site.place))
}

fn resume(site: &Site, sequences: &Sequences, nothing_was_lost: bool) -> Result<(), Failure> {
    if !nothing_was_lost && may_have_restarted(site, sequences)? {
        let doubt = format!(
            "a crash that lost writes looks like a clean restart, and resuming after one repeats \
             numbers; the safe way is {}",
            site.command(&Remedy::Recover)
        );
        require_answer(&doubt, "that the store has lost no writes", "--nothing-was-lost")?;
    }

    let resumed =
        if nothing_was_lost { sequences.declare_nothing_lost() } else { sequences.resume() };
    if let Err(error @ Error::Stopped { loss: Loss::Restored, .. }) = &resumed {
        return Err(Failure::data(site.message(error)).tip(
            "add --nothing-was-lost only if all writers were stopped before the backup was made",
        ));
    }

    let resumed = site.checked(resumed)?;
    for Status { name, next, .. } in resumed.iter().filter(|one| one.state != State::Exhausted) {
        print(&show::continues(name, *next))?;
    }
    if !nothing_was_lost {
        resumed.iter().for_each(note_wait);
    }

    let may_lack_any = may_lack_sequences(site)?;
    let place = &site.place;
    match (resumed.is_empty(), may_lack_any) {
        (true, true) => return Err(Failure::Data(may_lack(site))),
        (true, false) => note(&format!("no sequence in {place} was stopped")),
        (false, _) => site.note_write(),
    }

    if may_lack_any {
        note(&may_lack(site));
    }
    Ok(())
}

/// Returns whether a restart of the server has stopped a sequence, or the creation of new ones.
fn may_have_restarted(site: &Site, sequences: &Sequences) -> Result<bool, Failure> {
    let is_resumable = |status: &Status| {
        matches!(status.error, Some(Error::Stopped { loss: Loss::NewIncarnation, .. }))
    };
    Ok(site.checked(moving::survey(&*site.store))?.loss == Some(Loss::NewIncarnation)
        || site.checked(sequences.list())?.iter().any(is_resumable))
}

/// Asks the operator for the `fact` that `flag` would have declared. Fails without a terminal.
fn require_answer(doubt: &str, fact: &str, flag: &str) -> Result<(), Failure> {
    if !has_terminal() {
        return Err(Failure::data(doubt).tip(format!("only if you are certain {fact}, add {flag}")));
    }

    note(doubt);
    if agrees(&format!("Are you certain {fact}?"))? {
        Ok(())
    } else {
        Err(Failure::Data("nothing has changed".into()))
    }
}
