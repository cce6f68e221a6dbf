//! Examines the target of a move, before the source is sealed.
//!
//! **Invariant:** nothing here writes to the target. If the target is a replica, such a write could
//! collide with one from the source, and halt the replication of the app's own tables.

use core::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_lease::fleet::{Door, Records};
use idgen_lease::{Remedy, StoreError};
use idgen_range::moving::survey;

use super::Source;
use crate::RemoteStore;
use crate::check::{Finding, Level, report};
use crate::client::{Replication, StoreClient};

/// How long to wait for a write to the source to appear in the target, and how often to poll.
const PROBE_FOR: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_millis(200);

const DETACH: &str = "stop replicating idgen's tables for good";

/// Fails if a move to `target` would do harm, and passes lesser findings to `warn`.
pub(super) fn check(
    from: &Source,
    target: &RemoteStore,
    warn: &mut dyn FnMut(&str),
) -> Result<(), StoreError> {
    target.require_primary_keys()?;
    if let Source::Server(source) = from {
        // With two records for one key, the move could copy the outdated one.
        source.require_primary_keys()?;
        // Sealing a copy would leave the real store granting the same node ids as the target.
        source.client.check_is_original()?;
    }

    check_server(target, warn)?;
    check_replication(from, target)
}

/// Runs the usual server checks on the target, and decides for each finding whether it stops the
/// move, is passed on as a warning, or is dropped.
fn check_server(target: &RemoteStore, warn: &mut dyn FnMut(&str)) -> Result<(), StoreError> {
    let mut findings = target.check_server().findings;
    // A target that was filled from a backup reports a loss, and advises a recovery. Drop that
    // advice, because the move replaces those records.
    let advises_recovery =
        |finding: &Finding| finding.topic == "losses" && finding.command.is_some();
    findings.retain(|finding| !advises_recovery(finding));

    for Finding { topic, level, fact, remedy, .. } in report(findings, &target.store_flag()) {
        let is_refused = match (level, topic) {
            // The server accepts writes despite these faults.
            (Level::Fault, "clock" | "eviction" | "tables") => false,
            (Level::Fault, "durability") => target.client.terms.is_durable,
            (Level::Fault, _) => true,
            (Level::Warning, _) | (Level::Unknown, "compaction" | "losses") => false,
            // Do not pass these on. One of them advises dropping the new tables to create them in
            // another schema. An operator who did that after the move would destroy the records.
            (Level::Ok | Level::Unknown, _) => continue,
        };

        let text = format!("{fact}; {}", remedy.unwrap_or_default());
        if is_refused {
            return Err(refusal(target, &text));
        }
        warn(&text);
    }
    Ok(())
}

/// Fails if the target replicates the source. It would then receive the source's seal, and neither
/// store would grant anything.
fn check_replication(from: &Source, target: &RemoteStore) -> Result<(), StoreError> {
    let Replication { is_replica, receives, applied, .. } = replication(target)?;
    let mut may_be_copy = false;

    if let Source::Server(source) = from {
        let place = from.place();
        let is_fed_by_source = !receives.is_empty()
            && replication(source)?.sends.iter().any(|stream| receives.contains(stream));
        let is_filtered = is_fed_by_source && !applied.is_empty() && skips_probe(source, target)?;
        if is_fed_by_source && !is_filtered {
            let why = format!("it replicates {place}, and would receive its seal; first {DETACH}");
            return Err(refusal(target, &why));
        }

        may_be_copy = may_hold_copy(source, target)?;
        if may_be_copy && !is_filtered && write_probe_and_watch(source, target)? {
            let why = format!(
                "it is the same store as {place}, or replicates it; choose a different target, or \
                 {DETACH}"
            );
            return Err(refusal(target, &why));
        }
    }

    let fact = match is_replica {
        _ if target.declared.is_detached => return Ok(()),
        Some(true) => "it is set up as a replica",
        None if may_be_copy && !is_former_store(target)? => {
            "it does not show whether it is a replica"
        }
        _ => return Ok(()),
    };
    let why = format!(
        "{fact}, and replicated rows could seal it or overwrite its records; {DETACH}; only once that \
         is done, add --detached"
    );
    Err(refusal(target, &why))
}

/// Whether a move has sealed this store, which explains why it has the fleet's records.
fn is_former_store(store: &RemoteStore) -> Result<bool, StoreError> {
    Ok(matches!(store.client.fleet()?.door, Door::Sealed { .. }))
}

fn replication(store: &RemoteStore) -> Result<Replication, StoreError> {
    store.connection.query("ask about replication", StoreClient::replication)
}

/// Whether the target's records may be a copy of the source's: both have the same fleet id, or
/// neither has one and the target is not empty.
fn may_hold_copy(source: &RemoteStore, target: &RemoteStore) -> Result<bool, StoreError> {
    let id = target.client.fleet()?.id;
    if id != source.client.fleet()?.id {
        return Ok(false);
    }
    if id.is_some() || !target.client.likely_namespaces()?.is_empty() {
        return Ok(true);
    }

    let sequences = survey(&*target.stored_sequences());
    Ok(!sequences.map_err(|error| target.failed("read sequences", error.into()))?.is_blank)
}

/// Writes a note to the source, and returns whether it shows in the target.
fn write_probe_and_watch(source: &RemoteStore, target: &RemoteStore) -> Result<bool, StoreError> {
    let key = write_probe(source)?;
    happens_soon(|| Ok(target.client.note(&key)?.is_some()))
}

/// Writes a note to the source, and returns whether the target catches up without receiving it.
/// That proves that a replication filter excludes idgen's tables, even if this user cannot see the
/// filter, such as the source's `binlog_ignore_db`.
fn skips_probe(source: &RemoteStore, target: &RemoteStore) -> Result<bool, StoreError> {
    let key = write_probe(source)?;
    let logged = replication(source)?.logged;
    if logged.is_empty() {
        return Ok(false);
    }

    let has_caught_up = happens_soon(|| {
        let applied = replication(target)?.applied;
        // An origin that the target has never applied yields `None`, which is less than `Some`.
        Ok(logged.iter().all(|(origin, number)| applied.get(origin) >= Some(number)))
    })?;
    Ok(has_caught_up && target.client.note(&key)?.is_none())
}

/// Writes a probe note to the source, and returns its key.
fn write_probe(source: &RemoteStore) -> Result<String, StoreError> {
    // The key is random, because the target may have been the source of an earlier move.
    let key = format!("probe-{:016x}", crate::random()?);
    idgen_lease::fleet::put_note(&source.client, &key, "1")?;
    Ok(key)
}

/// Polls `condition` for up to `PROBE_FOR`, and returns whether it became true.
fn happens_soon(condition: impl Fn() -> Result<bool, StoreError>) -> Result<bool, StoreError> {
    let end = SystemClock.monotonic() + PROBE_FOR;
    while !condition()? {
        if SystemClock.monotonic() + LOOK_EVERY > end {
            return Ok(false);
        }
        SystemClock.wait(LOOK_EVERY);
    }
    Ok(true)
}

fn refusal(target: &RemoteStore, why: &str) -> StoreError {
    let why = format!("cannot be the target of this move, so nothing was sealed: {why}");
    Remedy::Redeploy.error(&target.client.place(), why)
}
