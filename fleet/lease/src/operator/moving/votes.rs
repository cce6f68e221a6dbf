//! Checks that moving a fleet to another store does not undo a configuration change.
//!
//! A fleet changes its layout, range or window length by a vote. The store records the result as a
//! [`Change`], which ends one namespace at a set time and starts a successor. A move copies these
//! records from the source (`from`) to the target (`to`).
//!
//! The target may already have its own change for the same namespace, and the move keeps only the
//! one with the higher `Change::rank`. For example, suppose that the source's fleet has voted for
//! layout A, and the target's fleet for layout B. Keeping either change would erase one that
//! processes are already using, so the move is rejected before it writes anything.
//!
//! A change is *binding* once it is committed, and *final* once a process has begun to use its new
//! namespace. The *reserve* is a set of node ids whose windows are long enough to outlast an outage
//! of the store.

use idgen_core::{Name, UnixTime};

use crate::operator::fleet::check_voted_ranges;
use crate::rules::configuration::{Change, Stage};
use crate::rules::fleet_record::Fleet;
use crate::rules::margins::after;
use crate::rules::records::Records;
use crate::stores::notes::{RECALLED, lineage, stored_change};
use crate::stores::pair::key_of_source;
use crate::{Remedy, StoreError};

/// Fails if the move would undo a voted change, or if such a change would stop id generation after
/// the move. `terms` is the fleet record that the target will have. Writes nothing.
pub(super) fn check_votes(
    from: &dyn Records,
    to: &dyn Records,
    terms: &Fleet,
) -> Result<(), StoreError> {
    let id = from.fleet()?.id;
    let has_same_id = id.is_some() && id == to.fleet()?.id;
    // If the target is a copy of the source, or the fleet once moved here from the target, both
    // stores belong to one fleet. The target's changes are then just outdated versions of the
    // source's.
    let is_one_fleet = has_same_id || from.note(&key_of_source(&to.label()))?.is_some();

    // Compare the changes of every namespace, including those that earlier votes have replaced.
    for namespace in from.namespaces()? {
        for name in lineage(from, namespace)? {
            if let Some(why) = conflict(from, to, name, is_one_fleet)? {
                let why = format!(
                    "and {} have held different votes on {name}, and {why}, so nothing has changed; \
                     compare them with `idgen fleet status`; to join that store, stop the processes \
                     of this one, and start them with its address and settings",
                    to.place()
                );
                return Err(Remedy::Redeploy.error(&from.place(), why));
            }
        }
    }

    // A vote may have restricted a namespace to certain node ids. Some of those must remain usable
    // with the range and the reserve that apply after the move.
    check_voted_ranges(from, terms.nodes, terms.reserve())?;

    // The target's votes stay in force only if they are another fleet's.
    if is_one_fleet { Ok(()) } else { check_voted_ranges(to, terms.nodes, terms.reserve()) }
}

/// Compares the changes that end the namespace `name` in the two stores. Returns the reason why
/// they cannot be merged, for the error message, or `None` if they can.
fn conflict(
    from: &dyn Records,
    to: &dyn Records,
    name: Name,
    is_one_fleet: bool,
) -> Result<Option<String>, StoreError> {
    let in_source = stored_change(from, name)?;
    let in_target = stored_change(to, name)?;
    if let (Some(in_source), Some(in_target)) = (&in_source, &in_target)
        && is_same_vote(from, in_source, to, in_target)?
    {
        return Ok(None);
    }

    // Work out which change the move would keep. `None` is less than any rank, so a change always
    // wins against a missing one. The source wins a tie.
    let is_target_later =
        in_source.as_ref().map(Change::rank) < in_target.as_ref().map(Change::rank);
    let (kept, undone) =
        if is_target_later { (in_target, in_source) } else { (in_source, in_target) };
    let store_of_undone = if is_target_later { from } else { to };

    // A final change must never be dropped, because processes are using its new namespace. A change
    // that is only committed may be dropped within one fleet, where the kept change supersedes it.
    // Another fleet's processes would still expect it to take effect.
    let is_followed =
        |change: Change| change.stage == Stage::Final || (change.is_binding() && !is_one_fleet);
    if undone.is_some_and(is_followed) {
        return Ok(Some("a move would undo one of them".into()));
    }

    // If the kept change does not alter the id format, the old and new namespaces can generate the
    // same ids, so new windows must begin after all old ones. The other store did not know of that
    // change, and its reserve may have granted old windows that reach hours past it. Id generation
    // would stop until they end.
    if let Some(kept) = kept
        && kept.is_binding()
        && kept.configuration.keeps_id_format()
        && let Some(end) = end_of_reserve(store_of_undone, name)?
        && end > kept.configuration.at.max(to.wall())
    {
        return Ok(Some(format!("ids would wait for the windows of a reserve, until {end}")));
    }
    Ok(None)
}

/// Whether both stores have the same change, perhaps in different stages.
fn is_same_vote(
    from: &dyn Records,
    in_source: &Change,
    to: &dyn Records,
    in_target: &Change,
) -> Result<bool, StoreError> {
    // Either store may have lost the vote and got it back from a file, so check both directions.
    Ok(in_source.configuration.namespace == in_target.configuration.namespace
        || is_recalled_from(to, in_source, in_target)?
        || is_recalled_from(from, in_target, in_source)?)
}

/// Returns whether `change` is a *recalled* change that may stand for `other`, or for one of the
/// changes that come after `other` in `store`.
///
/// If a store loses a change, a process can recall it: it rebuilds the change from its
/// configuration file, and gives it the serial number `RECALLED`. If two votes led from namespace A
/// to B to C, the recalled change can lead straight from A to C. So this function follows the whole
/// chain that starts at `other`, looking for C or for another recalled change.
fn is_recalled_from(
    store: &dyn Records,
    change: &Change,
    other: &Change,
) -> Result<bool, StoreError> {
    if change.serial != RECALLED {
        return Ok(false);
    }

    let mut link = Some(other.clone());
    while let Some(Change { configuration, serial, .. }) = link.filter(Change::is_binding) {
        if serial == RECALLED || configuration.namespace == change.configuration.namespace {
            return Ok(true);
        }
        link = stored_change(store, configuration.namespace)?;
    }
    Ok(false)
}

/// Estimates when the last reserve window of a namespace ends. Ignores reserve windows that end no
/// later than the namespace's ordinary windows, and returns `None` if no others exist.
fn end_of_reserve(store: &dyn Records, name: Name) -> Result<Option<UnixTime>, StoreError> {
    let Some(reserve) = store.fleet()?.reserve() else { return Ok(None) };
    let usual = store.contents(name)?.into_iter().flat_map(|contents| contents.nodes);
    let usual_end = usual.map(|node| node.record.mark).max();

    let reserved =
        store.contents(reserve.namespace(name))?.into_iter().flat_map(|contents| contents.nodes);

    // A record's `mark` is the end of its last window. If there are no ordinary records,
    // `usual_end` is `None`, which is less than every mark.
    let longer = reserved.filter(|node| Some(node.record.mark) > usual_end);
    Ok(longer.map(|node| after(node.record.written, reserve.outage())).max())
}
