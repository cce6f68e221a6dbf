//! The output of `idgen store recover`: its findings, its plan, and the plan's side effects.

use std::collections::BTreeSet;

use idgen::input::escaped;
use idgen::lease::shell::quoted;
use idgen::sequence::{Kind, Loss, MAX_NUMBER, Status, Stride};
use idgen::store::recovery::{Answers, Issued, Recovery};

use super::answers::flags_of;
use crate::commands::sequence::show::has_record;
use crate::exit::note;

const MAX_INT_32: u64 = (1 << 31) - 1;

pub(super) fn findings(Recovery { lost_terms, found, .. }: &Recovery) -> String {
    let terms = lost_terms
        .iter()
        .map(|term| format!("  the store {}; the address restores that\n", term.fact));

    let loss = match found.loss {
        _ if found.was_replica => {
            "a replica may have taken over, and even a planned failover loses writes"
        }
        None => "there is no sign of data loss, but some restores leave no trace",
        Some(Loss::NewIncarnation) => {
            "the server was restarted or replaced, and may have lost writes"
        }
        Some(Loss::Restored) => "the store was restored or copied, and may lack its latest writes",
        Some(Loss::UnsafeSettings) => {
            "the server restarted, and has run with settings that can lose writes; see `idgen store check`"
        }
        Some(Loss::Unconfirmed) => "the store has no sequences, so it is new or was emptied",
        Some(Loss::Damaged) => "a record is damaged",
        Some(_) => "the store has lost writes, and whole sequences may be missing",
    };

    let sequences = found.sequences.iter().map(|status| match has_record(status) {
        true => format!("  {} is {} ({})\n", escaped(&status.name), status.state, shape(status)),
        false => {
            format!("  the record {} cannot be read, so its sequence is missing\n", status.name)
        }
    });
    terms.chain([format!("  {loss}\n")]).chain(sequences).collect()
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

/// Explains why a recovery with `--all-stopped` takes time.
pub(super) fn note_holders(holders: &[String]) {
    let Some(first) = holders.first() else { return };
    let more = if holders.len() > 1 { " and others" } else { "" };
    note(&format!(
        "the store shows node ids held by {}{more}; the recovery watches for up to 25 s to see \
         whether such a process is running, and rejects --all-stopped if one is",
        escaped(first)
    ));
}

/// Warns before `--new-fleet` changes the identity of a store that may be the fleet's own.
pub(super) fn warn_of_original(holders: &[String]) {
    note(
        "nothing proves that this store is a copy; it may be the original under a second name, and \
         --new-fleet would then lock its fleet out",
    );

    let holders: BTreeSet<_> = holders.iter().map(|holder| escaped(holder).to_string()).collect();
    if !holders.is_empty() {
        note(&format!(
            "these processes have current leases here: {}",
            Vec::from_iter(holders).join("; ")
        ));
    }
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
    let mut text: String = lines.collect();
    if answers.nothing_was_lost {
        return text;
    }

    if is_server {
        text += match recovery.found.noticed {
            Some(_) => {
                "  id generation waits once for this loss; if the store was restored again since, \
                 run the recovery again\n"
            }
            None => "  new windows start after any that the store may have lost\n",
        };
    }
    if let Some(window) = recovery.window() {
        let seconds = window.as_secs_f64();
        text +=
            &format!("  each namespace waits for a window of at least {seconds} s; see --window\n");
    }
    if !answers.none_missing {
        text += "  new sequences cannot be created until you recover with --none-missing; first bring \
                 back each lost one, as in --issued 'NAME=N --plain'\n";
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
