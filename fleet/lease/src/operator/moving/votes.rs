//! Checks that the votes of two stores can be joined by a move.
//!
//! Each store may have recorded a [`Change`] that ends a namespace. The move keeps the later of the
//! two, so it must not drop one that processes already follow.

use idgen_core::{Name, UnixTime};

use crate::operator::fleet::check_voted_ranges;
use crate::rules::configuration::{Change, Stage};
use crate::rules::fleet_record::Fleet;
use crate::rules::margins::after;
use crate::rules::records::Records;
use crate::stores::following::key_of_source;
use crate::stores::notes::{RECALLED, lineage, stored_change};
use crate::{Remedy, StoreError};

/// Fails if the move would undo a vote, or if a vote would stop ids after it. `terms` is the target's
/// record after the move. Writes nothing.
pub(super) fn check_votes(
    from: &dyn Records,
    to: &dyn Records,
    terms: &Fleet,
) -> Result<(), StoreError> {
    let id = from.fleet()?.id;
    let has_same_id = id.is_some() && id == to.fleet()?.id;
    // If the target is a copy of the source, or the fleet once came from there, its votes are only
    // an earlier state of the source's.
    let is_one_fleet = has_same_id || from.note(&key_of_source(&to.label()))?.is_some();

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

    check_voted_ranges(from, terms.nodes, terms.reserve())?;

    // The target's votes stay in force only if they are another fleet's.
    if is_one_fleet { Ok(()) } else { check_voted_ranges(to, terms.nodes, terms.reserve()) }
}

/// The harm that comes from joining the changes that end a namespace in the two stores, if any.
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

    // A missing change ranks lowest.
    let is_target_later =
        in_source.as_ref().map(Change::rank) < in_target.as_ref().map(Change::rank);
    let (kept, undone) =
        if is_target_later { (in_target, in_source) } else { (in_source, in_target) };
    let store_of_undone = if is_target_later { from } else { to };

    // Processes use the windows of a final change. A committed one matters only if it belongs to
    // another fleet; within one fleet, the kept state has replaced it.
    let is_followed =
        |change: Change| change.stage == Stage::Final || (change.is_binding() && !is_one_fleet);
    if undone.is_some_and(is_followed) {
        return Ok(Some("a move would undo one of them".into()));
    }

    // If the kept change leaves the layout as it is, its windows begin after all old ones. The
    // other store's reserve may have granted old windows for hours ahead, and ids would stop until
    // then.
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

/// Whether `change` may be the same vote as `other`, or as a change that follows `other` in
/// `store`.
///
/// A process rebuilds a lost change from its configuration file, with the serial number `RECALLED`.
/// The file lacks the steps between the first namespace and the last, so the names need not match.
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

/// When the windows of a namespace's reserve end, if they reach past all of its usual ones.
fn end_of_reserve(store: &dyn Records, name: Name) -> Result<Option<UnixTime>, StoreError> {
    let Some(reserve) = store.fleet()?.reserve() else { return Ok(None) };
    let usual = store.contents(name)?.into_iter().flat_map(|contents| contents.nodes);
    let usual_end = usual.map(|node| node.record.mark).max();

    let reserved =
        store.contents(reserve.namespace(name))?.into_iter().flat_map(|contents| contents.nodes);
    let longer = reserved.filter(|node| Some(node.record.mark) > usual_end);
    Ok(longer.map(|node| after(node.record.written, reserve.outage())).max())
}
