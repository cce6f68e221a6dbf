//! The steps of a move, in their order.
//!
//! [The parent module](super) lists them. Each store records its state in the move, a [`Door`]. Two
//! random numbers keep moves apart: `seal` identifies the move, and `arrival` its target.
//!
//! The source is *sealed* when it grants nothing more, and the target is *arriving* until it opens.
//! Once the copy is complete, the source *commits* to its target by recording that target's `arrival`.
//!
//! Throughout this file, `from` and `to` are the two stores, and `source` and `target` are their
//! [`Fleet`] records. A fleet's *terms* are its identity, its range of node ids, and its *reserve*:
//! the node ids that are set aside for outages.

use core::time::Duration;

use idgen_address::{Nodes, Reserve};
use idgen_core::Name;

use super::copy::{Copied, CopiedNamespace, prepare_target_only_namespace};
use super::votes::check_votes;
use crate::operator::fleet;
use crate::rules::fleet_record::{Door, Fleet, LONGEST_NOTE, unfinished_move};
use crate::rules::records::{Records, check_id, error_with_remedy, put_note, update_fleet};
use crate::rules::terms::FleetTerms;
use crate::stores::pair::{key_of_move, key_of_source};
use crate::stores::remote::{Client, Margins};
use crate::text::shell::{flag_for, quoted};
use crate::{Remedy, StoreError};

/// The key of a note that shows whether two addresses lead to one store.
const PROBE: &str = "probe";

/// The key of the target's note with the source's address, for the command that finishes a move.
const SOURCE: &str = "source";

/// The result of a move.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Moved {
    /// The target's record of the fleet.
    pub fleet: Fleet,
    /// The source's record, from before this call.
    pub source: Fleet,
    /// Whether an earlier call had completed the move, so that this call changed nothing.
    pub was_complete: bool,
    /// The namespaces that were copied.
    pub namespaces: Vec<Copied>,
}

/// How far a move has come, whose sealed source names a store as its target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// The move was interrupted, or is under way.
    Pending,
    /// The target has opened.
    Complete,
    /// The source has committed to the target, which has since forgotten the move.
    Lost,
}

/// Returns how far the move from the store with the record `source` has come in the open store `to`.
/// Returns `None` unless a seal names the address of `to`: a copy of the target has the same notes.
///
/// # Errors
/// If `to` cannot be reached.
pub fn arrival(source: &Fleet, to: &Client) -> Result<Option<Arrival>, StoreError> {
    let Door::Sealed { seal, to: target_address, arrival } = &source.door else { return Ok(None) };
    if to.labels().iter().all(|label| *target_address != shortened_address(source, label)) {
        return Ok(None);
    }

    let Some(arrival) = arrival else { return Ok(Some(Arrival::Pending)) };
    let has_opened = to.note(&key_of_move(*seal))? == Some(arrival.to_string());
    Ok(Some(if has_opened { Arrival::Complete } else { Arrival::Lost }))
}

/// Returns the source of the last move to `target`, if it was recorded: a folder's path, or an address
/// without its password.
///
/// # Errors
/// If the store cannot be reached.
pub fn source_of(target: &dyn Records) -> Result<Option<String>, StoreError> {
    Ok(target.note(SOURCE)?.filter(|source| source != "-"))
}

/// Moves all node ids from one store to another. After a failure or a crash, call it again.
///
/// `copy_more` runs while neither store grants anything. It seals and copies what else the stores
/// keep, such as sequences, and must be safe to repeat.
///
/// The target takes over the source's identity and range, unless it has its own. It also takes over
/// the source's reserve, and must then have the source's range. If the fleet moves back to a store
/// that it has left, the source's range replaces the outdated one there.
///
/// # Errors
/// If a store cannot be reached, takes part in another move, or belongs to another fleet than its
/// address says. Also if a namespace has different schemes or votes in the two stores, or
/// would have no node id in the target.
pub fn run<E: From<StoreError>>(
    from: &dyn Records,
    to: &Client,
    copy_more: impl FnOnce() -> Result<(), E>,
) -> Result<Moved, E> {
    let source = from.fleet()?;
    let target = to.fleet()?;

    check_id(from, &source)?;
    let id_after_move = target.id.or(source.id);
    if id_after_move.is_some() {
        check_id(to, &Fleet { id: id_after_move, ..Fleet::default() })?;
    }
    check_seal_was_not_replicated(from, &source, to, &target)?;

    // An operator who finds both stores sealed may try to move back. So check with the roles
    // swapped too.
    check_seal_was_not_replicated(to, &target, from, &source)?;

    let Some(seal) = seal_to_use(from, &source, to, &target)? else {
        return Ok(Moved { source, fleet: target, was_complete: true, namespaces: Vec::new() });
    };

    let terms = merged_terms(from, &source, to, &target)?;
    check_copyable(from, to)?;

    // If the source is sealed, an earlier attempt has passed this check.
    if source.door == Door::Open {
        check_votes(from, to, &terms)?;
    }

    record_source(from, to)?;

    let server_identities = || Ok::<_, StoreError>((from.identity()?, to.identity()?));
    let identities_before = server_identities()?;

    // Steps 1 and 2: stop both stores from granting.
    let sealed = seal_source(from, to, seal)?;
    let arrival = close_target(from, &sealed, to, seal)?;

    // Step 3: copy the records, while neither store grants anything.
    let mut copies = Vec::new();
    for namespace in from.namespaces()? {
        copies.extend(CopiedNamespace::copy(from, &sealed, to, namespace)?);
    }
    copy_more()?;

    // Steps 4 and 5. Once the source commits to this target, no other can open. So first check that
    // the target is still arriving. The open record is only computed here, and written last.
    let fleet = opened_record(to, &to.fleet()?, arrival)?;
    commit_to_target(from, to, seal, arrival)?;
    let namespaces = prepare_target(to, &fleet, &copies)?;
    record_arrival(from, to, seal, arrival)?;

    // A server that failed over may have kept a later write of the move and lost an earlier one.
    if server_identities()? != identities_before {
        let why = format!("or {} may have lost writes during the move; run it again", to.place());
        return Err(Remedy::FinishMove.error(&from.place(), why).into());
    }

    let fleet = update_fleet(to, |fleet| opened_record(to, fleet, arrival))?;
    Ok(Moved { source, fleet, was_complete: false, namespaces })
}

/// Fails if `replica` was the target of a move from `original`, and has received that move's seal.
///
/// The original must stay sealed, because the replica may have granted before the seal arrived.
fn check_seal_was_not_replicated(
    original: &dyn Records,
    sealed: &Fleet,
    replica: &dyn Records,
    replicated: &Fleet,
) -> Result<(), StoreError> {
    let Door::Sealed { seal, to: target_address, arrival } = &sealed.door else { return Ok(()) };
    let has_same_seal =
        matches!(&replicated.door, Door::Sealed { seal: replica_seal, .. } if replica_seal == seal);
    let is_target = |store: &dyn Records| {
        store.labels().iter().any(|label| *target_address == shortened_address(sealed, label))
    };
    if !has_same_seal || !is_target(replica) || is_target(original) {
        return Ok(());
    }

    let last_step = if arrival.is_none() {
        let from = quoted(&original.advised_address());
        let to = quoted(&replica.advised_address());
        format!("run `idgen store move {from} {to}`")
    } else {
        // The original has committed to its target, so the move cannot be repeated.
        let command = recovery_command(original, sealed, replica)?;
        format!("run {command} with the issued numbers of all sequences")
    };
    let why = format!(
        "has received the seal of {original} by replication, so both are sealed; stop replicating \
         idgen's tables for good, empty them in {replica} only, and {last_step}",
        original = original.place(),
        replica = replica.place()
    );
    Err(Remedy::Redeploy.error(&replica.place(), why))
}

/// The command that makes the emptied `replica` the store of the fleet. `sealed` is the record of
/// `original`.
fn recovery_command(
    original: &dyn Records,
    sealed: &Fleet,
    replica: &dyn Records,
) -> Result<String, StoreError> {
    let terms = FleetTerms { window: window_for_address(original)?, ..sealed.into() };
    Ok(Remedy::Recover.text(&flag_for(&replica.address_with(terms))))
}

/// The `window=` option for the address of a store that replaces this one, if it needs the option.
///
/// An emptied store learns only from its address how long it must wait for forgotten windows. So the
/// option must cover both the recorded windows and the one in the old address.
fn window_for_address(store: &dyn Records) -> Result<Option<Duration>, StoreError> {
    let recorded = fleet::terms(store)?.window;
    let in_old_address = store.named_terms().window;

    let exceeds_default = recorded.is_some_and(|window| window > Margins::default().longest_window);
    Ok(if exceeds_default { recorded.max(in_old_address) } else { in_old_address })
}

/// Returns the seal of an interrupted move, or a new one. Returns `None` if the move is complete.
fn seal_to_use(
    from: &dyn Records,
    source: &Fleet,
    to: &Client,
    target: &Fleet,
) -> Result<Option<u64>, StoreError> {
    let seal = match (&source.door, &target.door) {
        // The source is itself the target of an unfinished move, which is an error.
        (Door::Arriving { .. }, _) => return Err(unfinished_move(&from.place())),
        (Door::Sealed { seal, arrival: Some(committed_arrival), to: target_address }, door) => {
            // The source has committed to a target. Only that one may open, or two stores would
            // grant the same node ids.
            let has_committed_arrival =
                matches!(door, Door::Arriving { arrival, .. } if arrival == committed_arrival);
            if has_committed_arrival || committed_door(source, to, door).is_some() {
                return Ok(Some(*seal));
            }

            let has_opened = to.note(&key_of_move(*seal))? == Some(committed_arrival.to_string());
            if has_opened {
                return Ok(None);
            }

            let why = format!(
                "has moved to {target_address} already, so its records are outdated; use that store, or \
                 move the fleet on from there"
            );
            return Err(Remedy::Redeploy.error(&from.place(), why));
        }
        // An earlier attempt was interrupted before it committed, so any target may continue it.
        (Door::Sealed { seal, .. }, _) => *seal,
        // The source has lost the seal of this very move, as in a failover. The target still has
        // it.
        (Door::Open, Door::Arriving { seal, source: source_key, .. })
            if from.labels().iter().any(|label| *source_key == key_of_source(label)) =>
        {
            *seal
        }
        (Door::Open, _) => to.server().random()?,
    };

    check_target(from, to, target, seal)?;
    Ok(Some(seal))
}

/// If the source has committed to the address of `to`, returns the state that `to` must have.
///
/// A failover can take the target back to an earlier attempt of this move, with another `arrival`.
/// The move could then never finish. So the target is also recognised by its address, and gets the
/// right `arrival` back.
fn committed_door(source: &Fleet, to: &Client, door: &Door) -> Option<Door> {
    let Door::Sealed { seal, to: committed_address, arrival: Some(arrival) } = &source.door else {
        return None;
    };
    let Door::Arriving { seal: target_seal, source: source_key, .. } = door else { return None };

    let is_committed_target = target_seal == seal
        && to.labels().iter().any(|label| *committed_address == shortened_address(source, label));
    if !is_committed_target {
        return None;
    }
    Some(Door::Arriving { seal: *seal, arrival: *arrival, source: source_key.clone() })
}

/// The target's address for the source's record. One that does not fit is cut, and ends in its hash.
fn shortened_address(source: &Fleet, label: &str) -> String {
    // Omit characters that JSON would escape, so that the length in the record is known.
    let is_plain = |letter: &char| letter.is_ascii_graphic() && !"\"\\".contains(*letter);
    let address: String = label.chars().filter(is_plain).collect();
    let room = source.room_for_address();
    if address.len() <= room {
        return address;
    }

    let end = format!("...{:08x}", crc32fast::hash(address.as_bytes()));
    address[..room - end.len()].to_owned() + &end
}

/// Fails if the target takes part in another move, unless this move reverses that one.
fn check_target(
    from: &dyn Records,
    to: &Client,
    target: &Fleet,
    our_seal: u64,
) -> Result<(), StoreError> {
    match &target.door {
        Door::Arriving { seal, .. } if *seal == our_seal => Ok(()),
        // The fleet once moved from the target to the source, and now comes back.
        Door::Sealed { seal, arrival: Some(arrival), .. }
            if from.note(&key_of_move(*seal))? == Some(arrival.to_string()) =>
        {
            Ok(())
        }
        _ => target.check_not_moving(&to.place()),
    }
}

/// The target's record with the terms that it has after the move. Fails if they would let ids repeat.
fn merged_terms(
    from: &dyn Records,
    source: &Fleet,
    to: &Client,
    target: &Fleet,
) -> Result<Fleet, StoreError> {
    let incoming = source_terms(from, source);
    let mut merged = target_with_final_range(to, target, &incoming)?;
    check_reserve_is_kept(from, &incoming, to, &merged)?;

    merged.id = target.id.or(incoming.id);
    merged.reserve = incoming.reserve.or(merged.reserve);

    // Running processes may remember an earlier range of the target. Of two records, they trust the
    // one with the greater `set_at`.
    if target.nodes.is_some() {
        merged.set_at += 1;
    }
    Ok(merged)
}

/// The source's record. Terms that the source has lost are filled in from its address.
fn source_terms(from: &dyn Records, source: &Fleet) -> Fleet {
    let address = from.named_terms();
    Fleet { id: source.id.or(address.id), ..source.or_from_address(address.nodes, address.reserve) }
}

/// The target's record with its range after the move: the one that the operator has chosen for the
/// target, or else the source's. A fleet that moves back always brings its range and its reserve.
fn target_with_final_range(
    to: &Client,
    target: &Fleet,
    source: &Fleet,
) -> Result<Fleet, StoreError> {
    let address = to.named_terms();
    let mut merged = target.or_from_address(address.nodes, address.reserve);

    // If the fleet once moved away from the target, the terms that it left there are outdated.
    let is_moving_back = matches!(target.door, Door::Sealed { .. });
    if is_moving_back {
        merged.nodes = source.nodes.or(merged.nodes);
        merged.reserve = source.reserve;
    }

    // A target with a reserve records the range `all` even if the operator chose none. If it kept
    // that, it would grant the node ids that the source has left to other stores.
    let is_all_implied =
        merged.reserve.is_some() && merged.nodes == Some(Nodes::All) && address.nodes.is_none();
    let is_source_narrower = source.nodes.is_some_and(|nodes| nodes != Nodes::All);
    if merged.nodes.is_none() || (is_all_implied && is_source_narrower) {
        merged.nodes = source.nodes;
        let namespaces = to.namespaces()?;
        if is_all_implied {
            check_reserve_is_unused(to, &namespaces)?;
        }
    }
    Ok(merged)
}

/// Fails if the source has a reserve, and the target would not set exactly the same node ids aside.
///
/// Windows of a reserve last far longer than the target's wait after the move. So the target would
/// grant node ids that running processes can still use.
fn check_reserve_is_kept(
    from: &dyn Records,
    source: &Fleet,
    to: &Client,
    target: &Fleet,
) -> Result<(), StoreError> {
    let Some(source_reserve) = source.reserve() else { return Ok(()) };

    // A target without a reserve of its own inherits the source's.
    let target_reserve = target.reserve().or(to.named_terms().reserve).unwrap_or(source_reserve);
    let has_same_range = target.nodes.unwrap_or(Nodes::All) == source.nodes.unwrap_or(Nodes::All);
    if has_same_range && target_reserve == source_reserve {
        return Ok(());
    }

    let why = format!(
        "has a reserve, so {} needs the same range and the same reserve; use a new store, or end \
         the reserve first with",
        to.place()
    );
    Err(error_with_remedy(from, &why, Remedy::Reserve(None)))
}

/// Fails if the target's reserve has granted a node id, so that its range must not change.
///
/// The reserve is a percentage of the range. With the source's range, node ids would change sides
/// between the reserve and usual use while their windows are still valid.
fn check_reserve_is_unused(to: &Client, namespaces: &[Name]) -> Result<(), StoreError> {
    for &name in namespaces.iter().filter(|&&name| Reserve::is_namespace(name)) {
        if to.contents(name)?.is_some_and(|contents| !contents.nodes.is_empty()) {
            let why = "has used its reserve, so it cannot take the source's range; use a new \
                store, or add nodes=all only if no other store generates these ids, because \
                otherwise they can repeat";
            return Err(Remedy::Redeploy.error(&to.place(), why));
        }
    }
    Ok(())
}

/// Detects problems that would make the copy fail. This runs before the source is sealed, so that a
/// failure does not stop id generation.
fn check_copyable(from: &dyn Records, to: &Client) -> Result<(), StoreError> {
    // Two addresses can lead to one store, which the move would seal for good.
    let probe = to.server().random()?.to_string();
    put_note(to, PROBE, &probe)?;
    if from.note(PROBE)? == Some(probe) {
        let why = format!("is the same store as {}; choose a different target", to.place());
        return Err(StoreError::fleet(&from.place(), why));
    }

    for namespace in from.namespaces()? {
        CopiedNamespace::check(from, to, namespace)?;
    }
    Ok(())
}

/// Writes the note for [`source_of`]. A dash stands for an address that no note can hold.
fn record_source(from: &dyn Records, to: &Client) -> Result<(), StoreError> {
    let address = from.advised_address();
    let fits = address.len() <= LONGEST_NOTE && address.bytes().all(|byte| byte.is_ascii_graphic());
    put_note(to, SOURCE, if fits { &address } else { "-" })
}

/// Step 1: makes the source stop granting.
fn seal_source(from: &dyn Records, to: &Client, our_seal: u64) -> Result<Fleet, StoreError> {
    update_fleet(from, |fleet| match fleet.door {
        // An earlier attempt has committed to its target. That must never be undone.
        Door::Sealed { seal, arrival: Some(_), .. } if seal == our_seal => Ok(fleet.clone()),
        Door::Sealed { seal, .. } if seal != our_seal => Err(changed_during_move(from)),
        Door::Arriving { .. } => Err(changed_during_move(from)),
        _ => {
            let door = Door::Sealed {
                seal: our_seal,
                to: shortened_address(fleet, &to.label()),
                arrival: None,
            };
            Ok(Fleet { door, ..fleet.clone() })
        }
    })
}

/// Step 2: keeps the target from granting during the copy. Returns the number that identifies the
/// target.
fn close_target(
    from: &dyn Records,
    sealed: &Fleet,
    to: &Client,
    seal: u64,
) -> Result<u64, StoreError> {
    let arrival = to.server().random()?;
    let source_key = key_of_source(&from.label());

    let fleet = update_fleet(to, |fleet| {
        check_target(from, to, fleet, seal)?;

        // An earlier attempt has closed the target, and has merged the terms already.
        if matches!(fleet.door, Door::Arriving { .. }) {
            let door =
                committed_door(sealed, to, &fleet.door).unwrap_or_else(|| fleet.door.clone());
            return Ok(Fleet { door, ..fleet.clone() });
        }

        // Another run of this move may have completed it since this run began. The target is then
        // in use, and must not be closed again.
        if matches!(from.fleet()?.door, Door::Sealed { arrival: Some(_), .. }) {
            return Err(changed_during_move(from));
        }
        let door = Door::Arriving { seal, arrival, source: source_key.clone() };
        Ok(Fleet { door, ..merged_terms(from, sealed, to, fleet)? })
    })?;

    // If an earlier attempt has closed the target, its number stays.
    match fleet.door {
        Door::Arriving { arrival: recorded, .. } => Ok(recorded),
        _ => Ok(arrival),
    }
}

/// Step 4: records in the source that only this target may open.
fn commit_to_target(
    from: &dyn Records,
    to: &Client,
    our_seal: u64,
    our_arrival: u64,
) -> Result<(), StoreError> {
    update_fleet(from, |fleet| {
        let Door::Sealed { seal, arrival, .. } = fleet.door else {
            return Err(changed_during_move(from));
        };
        let has_other_target =
            arrival.is_some_and(|committed_arrival| committed_arrival != our_arrival);
        if seal != our_seal || has_other_target {
            return Err(changed_during_move(from));
        }

        // A move to another target may have left its address since step 1.
        let address = shortened_address(fleet, &to.label());
        let door = Door::Sealed { seal, to: address, arrival: Some(our_arrival) };
        Ok(Fleet { door, ..fleet.clone() })
    })?;
    Ok(())
}

/// Step 5: makes the target's namespaces ready to grant. `fleet` is the record that will open it.
fn prepare_target(
    to: &Client,
    fleet: &Fleet,
    copies: &[CopiedNamespace],
) -> Result<Vec<Copied>, StoreError> {
    let namespaces = copies.iter().map(|copy| copy.prepare_to_open(to, fleet));
    let namespaces: Vec<_> = namespaces.collect::<Result<_, _>>()?;

    for other in to.namespaces()? {
        if namespaces.iter().all(|copied| copied.namespace != other) {
            prepare_target_only_namespace(to, fleet, other)?;
        }
    }

    Ok(namespaces)
}

/// Leaves the notes that later show that the move is complete, and where the fleet came from.
fn record_arrival(
    from: &dyn Records,
    to: &Client,
    seal: u64,
    arrival: u64,
) -> Result<(), StoreError> {
    for key in [key_of_move(seal), key_of_source(&from.label())] {
        put_note(to, &key, &arrival.to_string())?;
    }
    to.adopt_server()?;
    to.record_home(None)
}

/// Returns the target's record in the state `Open`. Fails unless the target awaits this arrival.
fn opened_record(to: &Client, fleet: &Fleet, our_arrival: u64) -> Result<Fleet, StoreError> {
    match fleet.door {
        Door::Arriving { arrival, .. } if arrival == our_arrival => {
            Ok(Fleet { door: Door::Open, ..fleet.clone() })
        }
        _ => Err(changed_during_move(to)),
    }
}

fn changed_during_move(store: &dyn Records) -> StoreError {
    Remedy::FinishMove.error(&store.place(), "has changed during the move; run it again")
}
