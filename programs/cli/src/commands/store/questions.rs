//! The questions of `idgen store recover`: as prompts on a terminal, or as a list of flags.

use idgen::input::escaped;
use idgen::sequence::{Loss, Status};
use idgen::store::recovery::{Answers, Diagnosis, Event, Issued, Question, Recovery};

use super::answers::issued_of;
use crate::commands::sequence::show::has_record;
use crate::exit::{Failure, note};
use crate::output::terminal::{agrees, ask};

/// The value of `--from` for an original whose address nobody knows.
pub(super) const UNKNOWN: &str = "unknown";

const KIND: &str = "--plain or the flags of its kind, and any --stride and --limit";

/// The maximum number of sequences that a question names.
const MOST_NAMES: usize = 20;

const OLD_SERVER_GONE: &str = "the old server never accepts this fleet's writes again";
const FOR_OTHER_IDS: &str = "its ids never mix with the fleet's, as in staging";
const SAME_SERVER: &str = "the fleet's address has always led to this very server";
const NOT_ORIGINAL: &str = "this is not the original under a second name";

/// The operator's answer to a [`Question`].
pub(super) enum Reply {
    /// The original's address, or [`UNKNOWN`].
    From(String),
    SameServer,
    MovedHere,
    NewFleet,
    NotOriginal,
}

/// Questions that a command without a terminal cannot ask.
#[derive(Default)]
pub(super) struct OpenQuestions(String);

impl OpenQuestions {
    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds a question about the server's role.
    pub(super) fn add_role(&mut self, question: Question) {
        let original = format!("the address that the fleet has used so far, or '{UNKNOWN}'");
        let new_fleet = format!("only if {FOR_OTHER_IDS}");
        let moved_here = format!("only if {OLD_SERVER_GONE}; otherwise ids repeat");
        let same_server = format!("only if {SAME_SERVER}");

        match question {
            Question::Purpose => self.add(
                "Is this the fleet's store now, or a copy for other ids?",
                &[
                    ("--from ADDRESS", &format!("if it is the fleet's store; pass {original}")),
                    ("--new-fleet", &new_fleet),
                ],
            ),
            Question::Refreshed => self.add(
                "Was this store overwritten with a copy of another fleet's store?",
                &[("--new-fleet", &new_fleet)],
            ),
            Question::OriginalAddress => {
                self.add("Where is the original?", &[("--from ADDRESS", &original)]);
            }
            Question::SameServer => self.add(
                "Did the fleet's address lead to another server before?",
                &[
                    ("--same-server", &same_server),
                    ("--from ADDRESS", "if it did; pass the direct address of that server"),
                    ("--moved-here", &moved_here),
                ],
            ),
            Question::OldServerGone => self.add(
                "The original cannot be reached, or cannot grant node ids now. Can it come back?",
                &[
                    ("--moved-here", &moved_here),
                    ("--same-server", "only if this is that very server under a new address"),
                ],
            ),
            Question::NotOriginal => self.add(
                "Nothing proves that this store is a copy. Where is the original?",
                &[
                    ("--from ADDRESS", "the address of the original's primary server"),
                    (
                        "--not-original",
                        &format!("only if {NOT_ORIGINAL}; otherwise its fleet is locked out"),
                    ),
                ],
            ),
        }
    }

    /// Adds the confirmation of a move.
    pub(super) fn add_move(&mut self) {
        self.add(
            "Should the fleet move here now?",
            &[("--move", "seal the original, and copy its current records here")],
        );
    }

    /// Adds the question for the issued numbers, if a sequence lacks its answer.
    pub(super) fn add_issued(&mut self, diagnosis: &Diagnosis, answers: &Answers) {
        let unanswered = diagnosis.found.unanswered(answers);
        if unanswered.is_empty() {
            return;
        }

        let names = unanswered.iter().take(MOST_NAMES).map(|status| status.name.as_str());
        let mut listed = Vec::from_iter(names).join(", ");
        let mut issued = String::from(
            "for each, with the greatest number in your data; if that was restored too, also check \
             logs and other systems, or later numbers can repeat",
        );
        if unanswered.len() > MOST_NAMES {
            listed += &format!(" and {} more", unanswered.len() - MOST_NAMES);
            issued += "; or put the answers in a file for --issued-file";
        }

        let intact = format!("instead, only if {}; otherwise numbers repeat", intact(diagnosis));
        let mut flags = vec![("--issued NAME=N", issued.as_str())];
        if diagnosis.offers_nothing_lost() && answers.issued.is_empty() {
            flags.push(("--nothing-was-lost", &intact));
        }
        self.add(&format!("What is the greatest issued number of: {}?", escaped(&listed)), &flags);
    }

    /// Adds the question whether whole sequences are missing.
    pub(super) fn add_missing(&mut self, diagnosis: &Diagnosis) {
        self.add(
            &format!("Is a sequence missing? {}.", why_missing(diagnosis)),
            &[
                ("--issued 'NAME=N FLAGS'", &format!("for each missing one, with {KIND}")),
                ("--none-missing", "only if no other is missing; it would begin at 1 again"),
            ],
        );
    }

    /// Returns the refusal of a command that has changed nothing. `lacks_yes` adds that flag to the tip.
    pub(super) fn refusal(self, lacks_yes: bool) -> Failure {
        let confirmation = if lacks_yes { ", and add --yes" } else { "" };
        Failure::usage(format!("nothing has changed, because these questions are open:{}", self.0))
            .tip(format!("run the command on a terminal, or answer with these flags{confirmation}"))
    }

    /// Returns the failure of a recovery that has done all but allow new sequences. `recover` and
    /// `confirm` are commands.
    pub(super) fn remainder(self, recover: &str, confirm: &str) -> Failure {
        Failure::data(format!(
            "programs cannot create sequences yet, because this question is open:{}",
            self.0
        ))
        .tip(format!(
            "answer it in another run of {recover}, which pauses ids again; if no sequence is \
             missing, {confirm} needs no pause"
        ))
    }

    fn add(&mut self, question: &str, flags: &[(&str, &str)]) {
        self.0 += &format!("\n  {question}");
        for (flag, condition) in flags {
            self.0 += &format!("\n    {flag}: {condition}");
        }
    }
}

/// Asks a question about the server's role on the terminal.
pub(super) fn ask_for_role(question: Question) -> Result<Reply, Failure> {
    match question {
        Question::Purpose => {
            if agrees("Is this the fleet's store now?")? {
                ask_for_role(Question::OriginalAddress)
            } else {
                ask_for_role(Question::Refreshed)
            }
        }
        Question::Refreshed => {
            require(&format!("this is a copy, and that {FOR_OTHER_IDS}"), Reply::NewFleet)
        }
        Question::OriginalAddress => {
            let address =
                ask("Address that the fleet has used so far, or Enter if it is unknown:")?;
            Ok(Reply::From(if address.is_empty() { UNKNOWN.into() } else { address }))
        }
        Question::SameServer => {
            if agrees(&format!("Are you certain that {SAME_SERVER}?"))? {
                return Ok(Reply::SameServer);
            }
            let address = ask("Direct address of the old server, or Enter if it is unknown:")?;
            Ok(Reply::From(if address.is_empty() { UNKNOWN.into() } else { address }))
        }
        Question::OldServerGone => require(
            &format!("this is the same server under a new address, or that {OLD_SERVER_GONE}"),
            Reply::MovedHere,
        ),
        Question::NotOriginal => {
            let address =
                ask("Address of the original's primary server, or Enter if it is unknown:")?;
            if address.is_empty() {
                require(NOT_ORIGINAL, Reply::NotOriginal)
            } else {
                Ok(Reply::From(address))
            }
        }
    }
}

/// Prompts for the answers about sequences that were not passed as flags.
pub(super) fn interview(
    diagnosis: &Diagnosis,
    recovery: &Recovery,
    answers: &mut Answers,
) -> Result<(), Failure> {
    let found = &recovery.found;
    if !answers.nothing_was_lost && answers.issued.is_empty() && diagnosis.offers_nothing_lost() {
        answers.nothing_was_lost = agrees(&format!("Are you certain that {}?", intact(diagnosis)))?;
    }

    for Status { name, kind, .. } in
        found.unanswered(answers).into_iter().filter(|status| has_record(status))
    {
        let what = if kind.reuses_numbers() { "count in the current period" } else { "number" };
        let question = format!("Greatest {what} that '{name}' has issued:");
        answers.issued.push(until_valid(|| issued_of(name, &ask(&question)?))?);
    }

    if !found.allows_new_sequences(answers) {
        note(&format!("a missing sequence would begin at 1 again. {}", why_missing(diagnosis)));
    }
    while !found.allows_new_sequences(answers) {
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

/// The condition under which the store has every write after this event.
const fn intact(diagnosis: &Diagnosis) -> &'static str {
    match diagnosis.event {
        Event::Restore => "no process has used the store since the backup was made",
        Event::Promotion => "the standby had received every write",
        _ => "the store has every write, and was not restored from a backup",
    }
}

fn why_missing(diagnosis: &Diagnosis) -> &'static str {
    if diagnosis.found.loss == Some(Loss::Unconfirmed) {
        "If another store has the fleet's sequences, use `idgen store move` instead"
    } else {
        "A backup lacks newer sequences, and a restore with errors can lose any of them"
    }
}

/// Returns `reply` if the operator confirms the fact.
fn require(fact: &str, reply: Reply) -> Result<Reply, Failure> {
    if agrees(&format!("Are you certain that {fact}?"))? {
        Ok(reply)
    } else {
        Err(Failure::Data("nothing has changed".into()))
    }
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
pub(super) fn with_kind(recovery: &Recovery, issued: Issued) -> Result<Issued, Failure> {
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
