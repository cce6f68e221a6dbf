//! The output of `idgen store recover`: its findings, its plan, and the plan's side effects.

use idgen::input::escaped;
use idgen::lease::shell::quoted;
use idgen::sequence::{Kind, Loss, MAX_NUMBER, Status, Stride};
use idgen::store::recovery::{Answers, Diagnosis, Event, Issued, Recovery, Standing};

use super::answers::flags_of;
use crate::commands::sequence::show::has_record;
use crate::exit::note;

const MAX_INT_32: u64 = (1 << 31) - 1;

/// Says what the store shows: the event, the server's settings, the address and the sequences.
pub(super) fn findings(diagnosis: &Diagnosis) -> String {
    let found = &diagnosis.found;

    let event = match diagnosis.event {
        Event::Unseen if found.loss.is_some() => None,
        Event::Unseen => Some("there is no sign of data loss, but some restores leave no trace"),
        Event::Restart => Some("the server was restarted or replaced, and may have lost writes"),
        Event::Promotion if found.was_replica => {
            Some("a replica may have taken over, and even a planned failover loses writes")
        }
        Event::Promotion => Some(
            "a standby was promoted, or a backup was recovered from its log; it may lack the latest \
             writes",
        ),
        Event::PointInTime => {
            Some("the server was recovered to a point in time, and lacks all later writes")
        }
        Event::Restore => Some("the store was restored or copied, and may lack its latest writes"),
        Event::Emptied => Some("the store has no record of the fleet, so it has lost its data"),
    };
    let loss = match found.loss {
        None | Some(Loss::NewIncarnation | Loss::Restored | Loss::Rewound) => None,
        Some(Loss::UnsafeSettings) => Some("the server has run with settings that can lose writes"),
        Some(Loss::Unconfirmed) => Some("the store has no sequences, so it is new or was emptied"),
        Some(Loss::Damaged) => Some("a record is damaged"),
        Some(_) => Some("the store has lost writes, and whole sequences may be missing"),
    };
    let settings = diagnosis.keeps_writes.map(|keeps_writes| match keeps_writes {
        true => "the server's settings keep acknowledged writes through a crash",
        false => "the server's settings can lose acknowledged writes; see `idgen store check`",
    });
    let standing = match diagnosis.standing {
        Standing::KnownPlace => None,
        Standing::FormerPlace => Some("the fleet's address has changed since it used this one"),
        Standing::NewPlace => Some("the fleet has never used this address"),
        Standing::Overwritten | Standing::OutdatedAddress => {
            Some("the store belongs to another fleet than the address")
        }
    };
    let facts = [event, loss, settings, standing].into_iter().flatten();

    let sequences = found.sequences.iter().map(|status| match has_record(status) {
        true => format!("  {} is {} ({})\n", escaped(&status.name), status.state, shape(status)),
        false => {
            format!("  the record {} cannot be read, so its sequence is missing\n", status.name)
        }
    });
    facts.map(|fact| format!("  {fact}\n")).chain(sequences).collect()
}

/// Warns about an answer that may be a typo, and about skipped numbers that an application may not
/// expect.
pub(super) fn warn(issued: &Issued, found: &[Status], planned: &[Status]) {
    let Issued { name, greatest, .. } = issued;
    let Some(new) = find(planned, name) else { return };

    // Find the last number that the store shows as reserved. It cannot be compared with the answer
    // if it is from another period, or if the sequence wraps around.
    let old = find(found, name).filter(|old| old.period == new.period);
    let old = old.filter(|old| !matches!(old.kind, Kind::Cycle { .. }));
    let reserved = old.map_or(0, |old| old.next.saturating_sub(old.stride.step()));

    let name = escaped(name);
    let next = new.next;
    if reserved > *greatest {
        note(&format!(
            "the store shows '{name}' reserved up to {reserved}, but you answered {greatest}. \
             Unused buffers can explain that, but a typo would repeat numbers: check the answer, \
             and recover again if it is wrong"
        ));
    }

    if next > new.limit {
        return; // an exhausted sequence skips nothing
    }
    if (*greatest..next).contains(&MAX_INT_32) {
        note(&format!(
            "'{name}' skips past {MAX_INT_32}, the maximum of a 32-bit column; to avoid that, {}",
            without_skip(issued)
        ));
    }
    if new.kind.is_widened_by(next) && next.ilog10() > (*greatest).max(1).ilog10() {
        note(&format!(
            "'{name}' skips to {next}, which has more digits than its format allows for, so its \
             formatted numbers get longer; to avoid that, {}",
            without_skip(issued)
        ));
    }
}

/// Warns of each sequence for which `--skip` is less than the default.
pub(super) fn warn_of_lowered_skips(recovery: &Recovery, answers: &Answers, planned: &[Status]) {
    // With this flag, the default is 0.
    if answers.all_stopped {
        return;
    }

    for issued in &answers.issued {
        if let Some(skip) = issued.skip.or(answers.skip)
            && let Some(new) = find(planned, &issued.name)
            && new.next <= new.limit
            && let Some(default) = recovery.found.default_skip(issued, new)
            && skip < default
        {
            note(&format!(
                "--skip lowers the skip of '{}' from {default} to {skip}; its numbers repeat if a \
                 running process holds more, so first stop every process that uses it",
                escaped(&issued.name)
            ));
        }
    }
}

/// Warns of a `--skip` that has no effect on a sequence.
pub(super) fn warn_of_ignored_skips(answers: &Answers, planned: &[Status]) {
    for issued in answers.issued.iter().filter(|issued| issued.skip.is_some_and(|skip| skip > 0)) {
        if find(planned, &issued.name).is_some_and(|new| matches!(new.kind, Kind::Cycle { .. })) {
            note(&format!(
                "--skip has no effect on the cycle '{}', which waits until its numbers are free",
                escaped(&issued.name)
            ));
        }
    }
}

/// Returns the advice for a sequence that cannot afford its skip. It changes no other sequence's.
pub(super) fn without_skip(issued: &Issued) -> String {
    let name = escaped(&issued.name);
    let answer = format!("{name}={}{} --skip 0", issued.greatest, flags_of(issued));
    format!(
        "stop every process that uses '{name}', and then add --skip 0 to its answer, as in \
         --issued {}",
        quoted(&answer)
    )
}

/// Looks up a sequence in a list that is sorted by name.
fn find<'a>(sorted: &'a [Status], name: &str) -> Option<&'a Status> {
    let index = sorted.binary_search_by(|status| status.name.as_str().cmp(name)).ok()?;
    sorted.get(index)
}

/// Says what the recovery can find out about the processes that hold node ids in the store.
///
/// `refused_flag` is the flag that a running process contradicts. `is_watched` is false if they
/// would renew their leases on another server, which the recovery cannot see.
pub(super) fn note_holders(holders: &[String], refused_flag: &str, is_watched: bool) {
    let Some(first) = holders.first() else { return };
    let more = if holders.len() > 1 { " and others" } else { "" };
    let consequence = if is_watched {
        format!(
            "the recovery watches for up to 25 s to see whether such a process is running, and \
             rejects {refused_flag} if one is"
        )
    } else {
        "the recovery cannot see whether such a process still runs on the old server, and numbers \
         repeat if one does"
            .into()
    };
    note(&format!("the store shows node ids held by {}{more}; {consequence}", escaped(first)));
}

/// Lists the processes that use the original, before the fleet moves away from it.
pub(super) fn original_in_use(place: &str, holders: &[String]) -> String {
    let mut holders: Vec<_> = holders.iter().map(|holder| escaped(holder).to_string()).collect();
    holders.sort_unstable();
    holders.dedup();

    let mut text = format!("{place} is another server, and still accepts this fleet's writes:\n");
    text.extend(holders.iter().map(|holder| format!("  {holder} holds a node id there\n")));
    text + "  a move seals it; processes without IDGEN_NEXT_STORE then stop until they have the new \
            address\n"
}

/// Lists the sequences that would continue at a different number with `--all-stopped`.
pub(super) fn savings(recovery: &Recovery, planned: &[Status], answers: &Answers) -> String {
    let mut stopped = answers.clone();
    stopped.skip = None;
    stopped.issued.iter_mut().for_each(|issued| issued.skip = None);
    stopped.all_stopped = true;
    let others = recovery.found.rehearse(&stopped).unwrap_or_default();

    let pairs = planned.iter().zip(&others);
    let differing =
        pairs.filter(|(status, other)| status.next != other.next && status.free_at.is_none());
    let line = |(_, Status { name, next, .. }): (_, &Status)| {
        format!("  with --all-stopped, {} would continue at {next}\n", escaped(name))
    };
    differing.map(line).collect()
}

/// Describes the state of the sequences and of id generation after the recovery.
pub(super) fn outcome(
    recovery: &Recovery,
    sequences: &[Status],
    answers: &Answers,
    is_server: bool,
) -> String {
    let lines = sequences.iter().map(|status| {
        let name = escaped(&status.name);
        if status.next > status.limit {
            let period = if status.period.is_some() { " until its next period" } else { "" };
            return format!("  {name} stays exhausted{period} ({})\n", shape(status));
        }

        let wait = status
            .free_at
            .map(|time| format!(", but issues nothing before {time}"))
            .unwrap_or_default();
        format!("  {name} continues at {}{wait} ({})\n", status.next, shape(status))
    });
    let terms = recovery
        .lost_terms
        .iter()
        .map(|term| format!("  the address restores what the store lacked: it {}\n", term.fact));
    let mut text: String = terms.chain(lines).collect();
    if !recovery.delays_ids(answers) {
        return text;
    }

    if is_server {
        text += match recovery.found.noticed {
            Some(_) => {
                "  id generation waits once for this loss; if the store was restored again since, \
                 run the recovery again\n"
            }
            None => {
                "  id generation pauses until any windows that the store may have lost have ended\n"
            }
        };
    }
    if let Some(window) = recovery.window() {
        let seconds = window.as_secs_f64();
        text +=
            &format!("  each namespace waits for a window of at least {seconds} s; see --window\n");
    }
    text
}

/// Describes a sequence's kind, and its stride and limit if they are not the defaults.
fn shape(Status { kind, stride, limit, .. }: &Status) -> String {
    let stride = (*stride != Stride::ALL).then(|| format!(", stride {stride}"));
    let has_limit = matches!(kind, Kind::Plain | Kind::Ordered) && *limit < MAX_NUMBER;
    let limit = has_limit.then(|| format!(", limit {limit}"));
    format!("{}{}", escaped(&kind.to_string()), String::from_iter(stride.into_iter().chain(limit)))
}
