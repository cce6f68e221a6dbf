//! `idgen store recover`: finds out what has happened to a store, asks for what it cannot know,
//! repairs the store, and checks the result.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use idgen::lease::Remedy;
use idgen::lease::moving::{Arrival, source_of};
use idgen::lease::shell::quoted;
use idgen::sequence::moving::survey;
use idgen::sequence::{Error, Options, Status};
use idgen::store::recovery::{
    Answers, Claims, Diagnosis, Original, Question, Recovery, Role, Step, holders_in,
};
use idgen::store::{RemoteStore, Source};

use super::answers::{issued, issued_in_file};
use super::moving::{connect, is_address, move_fleet};
use super::plan::{
    findings, note_holders, original_in_use, outcome, savings, warn, warn_of_ignored_skips,
    warn_of_lowered_skips, without_skip,
};
use super::questions::{OpenQuestions, Reply, UNKNOWN, ask_for_role, interview, with_kind};
use super::{deployed, deployment, print};
use crate::commands::sequence::flags::Location;
use crate::commands::sequence::site::{Purpose, Site};
use crate::exit::{Failure, note};
use crate::leases::state;
use crate::output::terminal::{agrees, has_terminal};

pub(super) const EXAMPLES: &str = "\
Examples:
  idgen store recover
  idgen store recover --nothing-was-lost --yes
  idgen store recover --issued orders=48213 --none-missing --yes
  idgen store recover --issued 'orders=2500000 --plain' --all-stopped --none-missing
  idgen store recover --store redis://green --from redis://cache --move
  idgen store recover --store redis://staging --new-fleet --from redis://green --yes";

/// The headings of the flags in the help.
const SEQUENCES: &str = "Sequences";
const SERVER: &str = "Replacements and copies";

/// The note for a Redis server that was a replica. Redis changes its replication id when it frees
/// its replication backlog. On a former replica, that looks like another failover, so the sequences
/// would stop again.
const BACKLOG: &str = "if this server has no replica for the length of its repl-backlog-ttl (an \
    hour by default), sequences stop again; connect a replica, or run CONFIG SET repl-backlog-ttl \
    0";

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// The greatest number that a sequence has issued; for a dated one, the count in the current
    /// period. If the store has lost its record, add --plain or the flags of its kind, and any
    /// --stride and --limit, within the same value. A --skip there applies only to this sequence
    #[arg(long, value_name = "NAME=N")]
    #[arg(help_heading = SEQUENCES)]
    issued: Vec<String>,
    /// Read values for --issued from this file, one per line
    #[arg(long, value_name = "FILE")]
    #[arg(help_heading = SEQUENCES)]
    issued_file: Option<PathBuf>,
    /// Declare that no other sequence is missing, so that programs can create new ones. A restore
    /// with errors can lose any sequence
    #[arg(long)]
    #[arg(help_heading = SEQUENCES)]
    none_missing: bool,
    /// Declare that no running process or client holds numbers, so that none are skipped. This
    /// is refused while a process renews a node id
    #[arg(long)]
    #[arg(help_heading = SEQUENCES)]
    all_stopped: bool,
    /// How many numbers of each sequence running processes may hold [default: 8 times its greatest
    /// number, plus 2000000]
    #[arg(long, value_name = "N", conflicts_with = "all_stopped")]
    #[arg(help_heading = SEQUENCES)]
    skip: Option<u64>,
    /// Make ids wait for windows of this length, if the fleet voted for it and the address lacks it
    #[arg(long, value_name = "DURATION", value_parser = idgen::config::parse_window)]
    window: Option<Duration>,
    /// Declare that the store has every write, as after a clean restart. If it does not, numbers repeat
    #[arg(long, conflicts_with_all = ["issued", "issued_file", "skip", "window"])]
    #[arg(help_heading = SEQUENCES)]
    nothing_was_lost: bool,
    /// The address at which the fleet has used its store so far, or 'unknown'. The command looks there
    /// to tell a replacement, a copy and a second name apart
    #[arg(long, value_name = "ADDRESS")]
    #[arg(help_heading = SERVER)]
    from: Option<String>,
    /// If the server at --from still accepts writes, move the fleet here, as `idgen store move` does
    #[arg(long = "move", requires = "from")]
    #[arg(conflicts_with_all = ["moved_here", "same_server", "new_fleet"])]
    #[arg(help_heading = SERVER)]
    may_move: bool,
    /// For a move: declare that this server does not replicate idgen's tables
    #[arg(long, requires = "from")]
    #[arg(help_heading = SERVER)]
    detached: bool,
    /// Declare that this is the server that the fleet has always used
    #[arg(long, conflicts_with_all = ["moved_here", "new_fleet"])]
    #[arg(help_heading = SERVER)]
    same_server: bool,
    /// Declare that the old server never accepts this fleet's writes again. If it does, ids repeat
    #[arg(long)]
    #[arg(help_heading = SERVER)]
    moved_here: bool,
    /// Declare that this is a copy whose ids never mix with the fleet's, as in staging. It gets its own
    /// identity, which is the same after each refresh
    #[arg(long, conflicts_with = "moved_here")]
    #[arg(help_heading = SERVER)]
    new_fleet: bool,
    /// Declare that the copy is not the original under a second name. If it is, its fleet is locked out
    #[arg(long, requires = "new_fleet")]
    #[arg(help_heading = SERVER)]
    not_original: bool,
    /// Proceed without prompting. This does not confirm a move
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    location: Location,
}

/// One run of the command on one store.
struct Session<'a> {
    arguments: &'a Arguments,
    site: Site,
    store: Source,
    diagnosis: Diagnosis,
    /// Whether the command may prompt.
    may_ask: bool,
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let place = arguments.location.place(false)?;
    let answers = arguments.answers()?;
    let place = place.real_store().map_err(|error| state::failure(&error))?;
    if place.remote().is_none()
        && let Some(flag) = arguments.flag_for_servers()
    {
        return Err(Failure::usage(format!("{flag} works only with a server"))
            .tip("pass --store with the deployed address"));
    }

    let site = Site::new(&place, Purpose::Repair);
    let store = place.present();
    let may_ask = has_terminal() && !arguments.yes;

    let diagnosis = match (Diagnosis::of(&store), &store) {
        (Err(error), Source::Server(target)) if error.ways_out() == [Remedy::FinishMove] => {
            arguments.finish_move(target, None)?;
            let diagnosis = site.checked(Diagnosis::of(&store))?;
            return Session { arguments, site, store, diagnosis, may_ask }.check_result();
        }
        (diagnosis, _) => site.checked(diagnosis)?,
    };
    print(&format!("{place}:\n{}", findings(&diagnosis)))?;

    let session = Session { arguments, site, store, diagnosis, may_ask };
    let mut claims = session.claims()?;
    loop {
        match session.site.checked(session.diagnosis.decide(&claims))? {
            Step::Ask(question) if may_ask => session.add(ask_for_role(question)?, &mut claims)?,
            Step::Ask(question) => return Err(session.refusal(question, &claims, &answers)),
            Step::Move(original) => return session.move_here(*original),
            Step::FinishMove(source) => return session.finish_move(&source),
            Step::Recover(_) if session.is_repeated_move(&claims) => return session.report_move(),
            Step::Recover(role) => return session.recover(role, &claims, answers),
        }
    }
}

impl Session<'_> {
    const fn server(&self) -> Option<&RemoteStore> {
        match &self.store {
            Source::Server(server) => Some(server),
            Source::Folder(_) => None,
        }
    }

    /// Returns what the flags say about the server.
    fn claims(&self) -> Result<Claims, Failure> {
        let Arguments { same_server, moved_here, new_fleet, not_original, .. } = *self.arguments;
        let mut claims =
            Claims { original: None, same_server, moved_here, new_fleet, not_original };
        if let Some(address) = &self.arguments.from {
            self.add(Reply::From(address.clone()), &mut claims)?;
        }
        Ok(claims)
    }

    fn add(&self, reply: Reply, claims: &mut Claims) -> Result<(), Failure> {
        match reply {
            Reply::From(address) => claims.original = Some(self.look_at_original(&address)?),
            Reply::SameServer => claims.same_server = true,
            Reply::MovedHere => claims.moved_here = true,
            Reply::NewFleet => claims.new_fleet = true,
            Reply::NotOriginal => claims.not_original = true,
        }
        Ok(())
    }

    /// Examines the original's address, and reports the result.
    fn look_at_original(&self, address: &str) -> Result<Original, Failure> {
        let server = match self.server() {
            Some(server) if address != UNKNOWN => server,
            _ => return Ok(Original::Unknown),
        };

        let other = connect(address)?;
        let original = self.site.checked(Original::examine(server, &other))?;
        let fact = match &original {
            Original::ThisStore { .. } => "leads to this very store",
            Original::Writable(_) => "is another server that has the fleet",
            Original::Sealed(..) => "was sealed by a move to this store",
            Original::Inactive { state, .. } => state.fact(),
            Original::Unknown => "is unknown",
        };
        print(&format!("  {} {fact}\n", other.address()))?;
        Ok(original)
    }

    /// Lists a question about the server's role, and those that will follow it.
    fn refusal(&self, question: Question, claims: &Claims, answers: &Answers) -> Failure {
        let mut open = OpenQuestions::default();
        open.add_role(question);

        let is_for_copy = claims.new_fleet || question == Question::Refreshed;
        if !is_for_copy {
            open.add_issued(&self.diagnosis, answers);
            if !self.diagnosis.found.allows_new_sequences(answers) {
                open.add_missing(&self.diagnosis);
            }
        }
        open.refusal(!self.arguments.yes)
    }

    /// Moves the fleet from an original that still accepts its writes.
    fn move_here(&self, original: RemoteStore) -> Result<(), Failure> {
        let Some(server) = self.server() else { return Ok(()) };
        let original = Source::Server(original);
        let holders = self.site.checked(holders_in(&original))?;
        print(&original_in_use(&original.place(), &holders))?;

        if !self.arguments.may_move {
            if !has_terminal() {
                let mut open = OpenQuestions::default();
                open.add_move();
                return Err(open.refusal(false));
            }
            require_agreement("Move the fleet here now?")?;
        }

        move_fleet(&original, &self.arguments.target(server))?;
        self.check_result()
    }

    /// Finishes a move that has sealed its source, and has not yet closed this store.
    fn finish_move(&self, source: &RemoteStore) -> Result<(), Failure> {
        let Some(server) = self.server() else { return Ok(()) };
        self.arguments.finish_move(server, Some(source))?;
        self.check_result()
    }

    /// Returns whether the command only repeats a move that is complete, and has lost nothing since.
    fn is_repeated_move(&self, claims: &Claims) -> bool {
        let has_moved = matches!(claims.original, Some(Original::Sealed(_, Arrival::Complete)));
        let asks_for_move = self.arguments.may_move || !self.arguments.reports_loss();
        has_moved && asks_for_move && !self.diagnosis.shows_loss()
    }

    fn report_move(&self) -> Result<(), Failure> {
        let Some(server) = self.server() else { return Ok(()) };
        print("the fleet has already moved here; nothing has changed\n")?;
        print(&deployment(server, &deployed(server)?))?;
        self.check_result()
    }

    /// Records a second name of a store that shows no loss.
    fn record_place(&self, recovery: &Recovery) -> Result<(), Failure> {
        let Some(server) = self.server() else { return Ok(()) };
        print(
            "only the address is new, so nothing is recovered; if the store was restored too, also \
             pass --issued\n",
        )?;
        self.require_confirmation()?;

        self.site.checked(recovery.record_place())?;
        print(&deployment(server, &deployed(server)?))?;
        self.check_result()
    }

    /// Recovers the store in a role that is settled.
    fn recover(&self, role: Role, claims: &Claims, mut answers: Answers) -> Result<(), Failure> {
        let mut recovery = self.site.checked(Recovery::examine(&self.store, role))?;
        if let Some(window) = self.arguments.window {
            recovery = recovery.assume_window(window);
        }
        if let Some(original) = &claims.original {
            recovery = recovery.replacing(original);
        }

        let is_second_name = role == Role::MovedHere
            && !claims.same_server
            && !claims.moved_here
            && matches!(claims.original, Some(Original::ThisStore { .. }));
        let may_have_lost = self.diagnosis.shows_loss()
            || !recovery.lost_terms.is_empty()
            || self.arguments.reports_loss();
        if is_second_name && !may_have_lost {
            return self.record_place(&recovery);
        }

        // The numbers of a copy may repeat the original's.
        if role == Role::NewFleet && answers.issued.is_empty() && recovery.found.may_be_intact() {
            answers.nothing_was_lost = true;
            answers.none_missing = true;
        }
        if self.may_ask {
            interview(&self.diagnosis, &recovery, &mut answers)?;
        }
        self.check_answered(&recovery, &answers)?;

        // Check the plan, and warn about it, before anything is written.
        let planned = rehearse(&self.site, &recovery, &answers)?;
        answers.issued.iter().for_each(|issued| warn(issued, &recovery.found.sequences, &planned));
        warn_of_lowered_skips(&recovery, &answers, &planned);
        warn_of_ignored_skips(&answers, &planned);
        if role == Role::NewFleet {
            note_holders(&self.site.checked(recovery.holders())?, "--new-fleet", true);
        } else if answers.all_stopped && !answers.issued.is_empty() {
            let is_watched = !claims.moved_here || recovery.watches_original();
            note_holders(&self.site.checked(recovery.holders())?, "--all-stopped", is_watched);
        }
        self.confirm(&recovery, &planned, &answers)?;

        let done = self.site.checked(recovery.run(&answers))?;
        let is_server = self.server().is_some();
        print(&format!("recovered:\n{}", outcome(&recovery, &done, &answers, is_server)))?;
        if recovery.found.was_replica {
            note(BACKLOG);
        }

        if let Some(server) = self.server() {
            let address = deployed(server)?;
            if role != Role::Same || address != server.address_with_options() {
                print(&deployment(server, &address))?;
            }
        }
        self.check_result()
    }

    /// Fails if an answer is missing, without which nothing can be recovered.
    ///
    /// It may take long to find out whether whole sequences are missing. The known ones need not wait
    /// for that, so this question alone stops nothing.
    fn check_answered(&self, recovery: &Recovery, answers: &Answers) -> Result<(), Failure> {
        let mut open = OpenQuestions::default();
        open.add_issued(&self.diagnosis, answers);
        if open.is_empty() && self.arguments.yes {
            return Ok(());
        }

        if !recovery.found.allows_new_sequences(answers) {
            open.add_missing(&self.diagnosis);
        }
        if open.is_empty() { Ok(()) } else { Err(open.refusal(!self.arguments.yes)) }
    }

    /// Shows the plan, and fails unless the operator confirms it.
    fn confirm(
        &self,
        recovery: &Recovery,
        planned: &[Status],
        answers: &Answers,
    ) -> Result<(), Failure> {
        if self.arguments.yes {
            return Ok(());
        }

        let plan = outcome(recovery, planned, answers, self.server().is_some());
        print(&format!("after the recovery:\n{plan}{}", savings(recovery, planned, answers)))?;
        self.require_confirmation()
    }

    fn require_confirmation(&self) -> Result<(), Failure> {
        if self.arguments.yes {
            return Ok(());
        }
        if !self.may_ask {
            return Err(Failure::usage(
                "nothing has changed, because the recovery needs confirmation",
            )
            .tip("to go ahead, add --yes"));
        }
        require_agreement("Go ahead?")
    }

    /// Fails unless a process can start with the printed address, and can use and create sequences.
    /// Writes nothing.
    fn check_result(&self) -> Result<(), Failure> {
        let site = match self.server() {
            Some(server) => {
                let deployed = server.as_deployed().map_err(|error| state::failure(&error))?;
                deployed.check_start().map_err(|error| {
                    Failure::data(format!("processes are still refused: {error}"))
                })?;
                &Site::new(&deployed.into(), Purpose::Repair)
            }
            None => &self.site,
        };

        // A move carries the stops of its source along.
        let sequences = site.checked(site.sequences(Options::new(), true).list())?;
        if let Some(stop) = sequences.into_iter().find_map(|status| status.error) {
            return Err(Failure::Data(site.message(&stop)));
        }

        if site.checked(survey(&*site.store))?.loss.is_some() {
            let mut open = OpenQuestions::default();
            open.add_missing(&self.diagnosis);
            let recover = site.command(&Remedy::Recover);
            let confirm = site.command(&Remedy::Confirm);
            return Err(open.remainder(&recover, &confirm));
        }
        Ok(())
    }
}

fn require_agreement(question: &str) -> Result<(), Failure> {
    if agrees(question)? { Ok(()) } else { Err(Failure::Data("nothing has changed".into())) }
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

    /// Returns whether a flag speaks of a loss, which the store may not show.
    const fn reports_loss(&self) -> bool {
        !self.issued.is_empty() || self.issued_file.is_some() || self.window.is_some()
    }

    /// Returns the store as the target of a move.
    fn target(&self, store: &RemoteStore) -> RemoteStore {
        if self.detached { store.clone().detached() } else { store.clone() }
    }

    /// Finishes an interrupted move to `target` if the flags ask for that, and otherwise names the
    /// command that does. `sealed` is the source, if it is known.
    fn finish_move(
        &self,
        target: &RemoteStore,
        sealed: Option<&RemoteStore>,
    ) -> Result<(), Failure> {
        let from = self.from.as_deref().filter(|&from| from != UNKNOWN);
        if let Some(from) = from
            && self.may_move
        {
            return move_fleet(&Source::Server(connect(from)?), &self.target(target));
        }

        let source = match sealed {
            Some(source) => Some(source.address_with_options()),
            None => source_of(target.records()).map_err(|error| state::failure(&error))?,
        };
        let store = quoted(&target.address_with_options());
        let command = match source {
            Some(folder) if !is_address(&folder) => format!("move {} {store}", quoted(&folder)),
            Some(address) => format!("recover --store {store} --from {} --move", quoted(&address)),
            None => format!("move OLD_STORE {store}"),
        };
        Err(Failure::data(format!(
            "{} is the target of a move that is not complete; wait for it, or if it was \
             interrupted, add any passwords, and run `idgen store {command}`",
            target.address()
        )))
    }

    /// Returns a flag that was passed, and has no meaning for a folder.
    fn flag_for_servers(&self) -> Option<&'static str> {
        let flags = [
            ("--from", self.from.is_some()),
            ("--same-server", self.same_server),
            ("--moved-here", self.moved_here),
            ("--new-fleet", self.new_fleet),
            ("--window", self.window.is_some()),
        ];
        flags.into_iter().find(|(_, is_passed)| *is_passed).map(|(flag, _)| flag)
    }
}

/// Simulates the recovery without writing. If it would fail, the error names the flags to add.
fn rehearse(site: &Site, recovery: &Recovery, answers: &Answers) -> Result<Vec<Status>, Failure> {
    let found = &recovery.found;
    answers.issued.iter().try_for_each(|issued| with_kind(recovery, issued.clone()).map(drop))?;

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
