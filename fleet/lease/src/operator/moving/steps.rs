//! The steps of a move, in their order.
//!
//! [The parent module](super) lists them. Each store records its state in the move, a [`Door`]. Two
//! random numbers keep moves apart: `seal` identifies the move, and `arrival` its target.
//!
//! The source is *sealed* when it grants nothing more, and the target is *arriving* until it opens.
//! Once the copy is complete, the source *names* its target by recording that target's `arrival`.

use super::copy::{Copied, CopiedNamespace, begin_other};
use super::votes::check_votes;
use crate::operator::fleet;
use crate::rules::fleet_record::{Door, Fleet};
use crate::rules::nodes::Nodes;
use crate::rules::records::{Records, check_id, error_with_remedy, put_note, update_fleet};
use crate::rules::reserve::Reserve;
use crate::rules::terms::{FleetTerms, Term};
use crate::stores::following::{key_of_move, key_of_source};
use crate::stores::remote::{Client, Margins};
use crate::text::shell::{flag_for, quoted};
use crate::{Remedy, StoreError};

/// The key of a note that shows whether two addresses lead to one store.
const PROBE: &str = "probe";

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

/// Moves all node ids from one store to another. After a failure or a crash, call it again.
///
/// `copy_more` runs while neither store grants anything. It seals and copies what else the stores
/// keep, such as sequences, and must be safe to repeat.
///
/// The target takes over the source's identity and range, unless it has its own. It also takes over
/// the source's reserve, and must then have the source's range.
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
    if let id @ Some(_) = target.id.or(source.id) {
        check_id(to, &Fleet { id, ..Fleet::default() })?;
    }
    check_seal_was_not_replicated(from, &source, to, &target)?;
    // The operator may be trying to move back.
    check_seal_was_not_replicated(to, &target, from, &source)?;
    let Some(seal) = seal_to_use(from, &source, to, &target)? else {
        return Ok(Moved { source, fleet: target, was_complete: true, namespaces: Vec::new() });
    };
    let terms = merged(from, &source, to, &target)?;
    check_copyable(from, to)?;
    if source.door == Door::Open {
        check_votes(from, to, &terms)?;
    }
    let servers = || Ok::<_, StoreError>((from.identity()?, to.identity()?));
    let before = servers()?;

    let sealed = seal_source(from, to, seal)?;
    let arrival = close_target(from, &sealed, to, seal)?;
    let mut copies = Vec::new();
    for namespace in from.namespaces()? {
        copies.extend(CopiedNamespace::copy(from, &sealed, to, namespace)?);
    }
    copy_more()?;
    // Once the source names this target, no other can open. So the target must still be arriving.
    let fleet = opened(to, &to.fleet()?, arrival)?;
    name_target(from, to, seal, arrival)?;
    let namespaces = begin_target(from, to, &fleet, (seal, arrival), &copies)?;
    // A server that failed over may have kept a later write of the move and lost an earlier one.
    if servers()? != before {
        let why = format!("or {} may have lost writes during the move; run it again", to.place());
        return Err(Remedy::FinishMove.error(&from.place(), why).into());
    }
    let fleet = update_fleet(to, |fleet| opened(to, fleet, arrival))?;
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
    let Door::Sealed { seal, to, arrival } = &sealed.door else { return Ok(()) };
    let has_same_seal = matches!(&replicated.door, Door::Sealed { seal: own, .. } if own == seal);
    let is_target =
        |store: &dyn Records| store.labels().iter().any(|label| *to == address_in(sealed, label));
    if !has_same_seal || !is_target(replica) || is_target(original) {
        return Ok(());
    }

    let last_step = if arrival.is_none() {
        let [from, to] = [original, replica].map(|store| quoted(&store.advised_address()));
        format!("run `idgen store move {from} {to}`")
    } else {
        let recorded = fleet::terms(original)?.window;
        let longer = recorded.filter(|&window| window > Margins::default().longest_window);
        let terms =
            FleetTerms { window: longer.max(original.named_terms().window), ..sealed.into() };
        let recover = if sealed.id.is_some() { Remedy::MovedHere } else { Remedy::Recover };
        let command = recover.text(&flag_for(&replica.address_with(terms)));
        format!("run {command} with the issued numbers of all sequences")
    };
    let why = format!(
        "has received the seal of {} by replication, so both are sealed; stop replicating idgen's \
         tables for good, empty them in {} only, and {last_step}",
        original.place(),
        replica.place()
    );
    Err(Remedy::Redeploy.error(&replica.place(), why))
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
        (Door::Arriving { .. }, _) => return source.check_not_moving(&from.place()).map(|()| None),
        (Door::Sealed { seal, arrival: Some(named), to: first }, door) => {
            // The source has named a target. Only that one may open, or two stores would grant the
            // same node ids.
            let is_named = matches!(door, Door::Arriving { arrival, .. } if arrival == named);
            if is_named || named_attempt(source, to, door).is_some() {
                return Ok(Some(*seal));
            }
            let has_opened = to.note(&key_of_move(*seal))? == Some(named.to_string());
            if has_opened {
                return Ok(None);
            }
            let why = format!(
                "has moved to {first} already, so its records are outdated; use that store, or \
                 move the fleet on from there"
            );
            return Err(Remedy::Redeploy.error(&from.place(), why));
        }
        // An earlier attempt was interrupted before it named a target, so any target may go on.
        (Door::Sealed { seal, .. }, _) => *seal,
        // The source has lost the seal of this very move, as in a failover. The target still has
        // it.
        (Door::Open, Door::Arriving { seal, source, .. })
            if from.labels().iter().any(|label| *source == key_of_source(label)) =>
        {
            *seal
        }
        (Door::Open, _) => to.server().random()?,
    };
    check_target(from, to, target, seal).map(|()| Some(seal))
}

/// Returns the state that the target must have for the attempt that the source has named.
///
/// A failover can take the target back to an earlier attempt of this move, with another `arrival`.
/// The move could then never finish. So the target's address counts too. The result is `None` if
/// the source has named another address, or none.
fn named_attempt(source: &Fleet, to: &Client, door: &Door) -> Option<Door> {
    match (&source.door, door) {
        (
            Door::Sealed { seal: ours, to: named, arrival: Some(arrival) },
            Door::Arriving { seal, source: key, .. },
        ) if seal == ours && to.labels().iter().any(|it| *named == address_in(source, it)) => {
            Some(Door::Arriving { seal: *seal, arrival: *arrival, source: key.clone() })
        }
        _ => None,
    }
}

/// The target's address for the source's record. One that does not fit is cut, and ends in its hash.
fn address_in(source: &Fleet, label: &str) -> String {
    let is_plain = |letter: &char| letter.is_ascii_graphic() && !"\"\\".contains(*letter);
    let address: String = label.chars().filter(is_plain).collect();
    let room = source.room_for_address();
    let end = format!("...{:08x}", crc32fast::hash(address.as_bytes()));
    if address.len() <= room { address } else { address[..room - end.len()].to_owned() + &end }
}

/// Fails if the target takes part in another move, unless this move reverses that one.
fn check_target(
    from: &dyn Records,
    to: &Client,
    target: &Fleet,
    ours: u64,
) -> Result<(), StoreError> {
    match &target.door {
        Door::Arriving { seal, .. } if *seal == ours => Ok(()),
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
fn merged(
    from: &dyn Records,
    source: &Fleet,
    to: &Client,
    target: &Fleet,
) -> Result<Fleet, StoreError> {
    // If the source has lost its terms, its address still has them.
    let ours = from.named_terms();
    let theirs = to.named_terms();
    let source = Fleet { id: source.id.or(ours.id), ..source.or_named(ours.nodes, ours.reserve) };
    let mut new = target.or_named(theirs.nodes, theirs.reserve);
    if matches!(target.door, Door::Sealed { .. }) {
        // The fleet comes back, so the terms that it has left here are outdated.
        new.nodes = source.nodes.or(new.nodes);
        new.reserve = source.reserve;
    }
    // A target with a reserve records the range `all` even if its address names none. If it kept
    // that, it would grant the node ids that the source has left to other stores.
    let is_all_implied =
        new.reserve.is_some() && new.nodes == Some(Nodes::All) && theirs.nodes.is_none();
    let is_source_narrower = source.nodes.is_some_and(|it| it != Nodes::All);
    if new.nodes.is_none() || (is_all_implied && is_source_narrower) {
        new.nodes = source.nodes;
        // The reserve is a percentage of the range. With the source's range, node ids would change
        // sides between the reserve and usual use while their windows are still valid.
        let reserved =
            to.namespaces()?.into_iter().filter(|&it| is_all_implied && Reserve::is_namespace(it));
        for name in reserved {
            if to.contents(name)?.is_some_and(|it| !it.nodes.is_empty()) {
                let why = "has used its reserve, so it cannot take the source's range; use a new \
                    store, or add nodes=all if no other store makes these ids";
                return Err(Remedy::Redeploy.error(&to.place(), why));
            }
        }
    }
    // Windows of the source's reserve last far longer than the target's wait. So the target must
    // set exactly the same node ids aside.
    let kept = FleetTerms {
        reserve: new.reserve().or(theirs.reserve).or(source.reserve()),
        ..(&new).into()
    };
    let differences = kept.differences(&(&source).into(), "");
    if source.reserve.is_some() && differences.iter().any(|it| it.term != Term::Id) {
        let why = format!(
            "has a reserve, so {} needs the same range and the same reserve; use a new store, or end \
             the reserve first with",
            to.place()
        );
        return Err(error_with_remedy(from, &why, Remedy::Reserve(None)));
    }
    // Processes that remember the target's earlier range must take this record for the newer one.
    let set_at = new.set_at + u64::from(target.nodes.is_some());
    Ok(Fleet {
        id: target.id.or(source.id),
        reserve: source.reserve.or(new.reserve),
        set_at,
        ..new
    })
}

/// Finds what would fail later, while the source still grants.
fn check_copyable(from: &dyn Records, to: &Client) -> Result<(), StoreError> {
    // Two addresses can lead to one store, which the move would seal for good.
    let probe = to.server().random()?.to_string();
    put_note(to, PROBE, &probe)?;
    if from.note(PROBE)? == Some(probe) {
        let why = format!("is the same store as {}; name another target", to.place());
        return Err(StoreError::fleet(&from.place(), why));
    }
    from.namespaces()?
        .into_iter()
        .try_for_each(|namespace| CopiedNamespace::check(from, to, namespace))
}

/// Step 1: makes the source stop granting.
fn seal_source(from: &dyn Records, to: &Client, ours: u64) -> Result<Fleet, StoreError> {
    update_fleet(from, |fleet| match fleet.door {
        // An earlier attempt has named its target. That must never be undone.
        Door::Sealed { seal, arrival: Some(_), .. } if seal == ours => Ok(fleet.clone()),
        Door::Sealed { seal, .. } if seal != ours => Err(changed_during_move(from)),
        Door::Arriving { .. } => Err(changed_during_move(from)),
        _ => {
            let door =
                Door::Sealed { seal: ours, to: address_in(fleet, &to.label()), arrival: None };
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
    let source = key_of_source(&from.label());
    let fleet = update_fleet(to, |fleet| {
        check_target(from, to, fleet, seal)?;
        if matches!(fleet.door, Door::Arriving { .. }) {
            let door = named_attempt(sealed, to, &fleet.door).unwrap_or_else(|| fleet.door.clone());
            return Ok(Fleet { door, ..fleet.clone() });
        }
        // Another run of this move may have completed it since this run began. The target is then
        // in use, and must not be closed again.
        if matches!(from.fleet()?.door, Door::Sealed { arrival: Some(_), .. }) {
            return Err(changed_during_move(from));
        }
        let door = Door::Arriving { seal, arrival, source: source.clone() };
        Ok(Fleet { door, ..merged(from, sealed, to, fleet)? })
    })?;
    Ok(if let Door::Arriving { arrival, .. } = fleet.door { arrival } else { arrival })
}

/// Step 4: records in the source that only this target may open.
fn name_target(from: &dyn Records, to: &Client, ours: u64, target: u64) -> Result<(), StoreError> {
    let named = update_fleet(from, |fleet| match &fleet.door {
        Door::Sealed { seal, arrival, .. }
            if *seal == ours && arrival.is_none_or(|it| it == target) =>
        {
            // A move to another target may have left its address since step 1.
            let door = Door::Sealed {
                seal: ours,
                to: address_in(fleet, &to.label()),
                arrival: Some(target),
            };
            Ok(Fleet { door, ..fleet.clone() })
        }
        _ => Err(changed_during_move(from)),
    });
    named.map(drop)
}

/// Step 5, up to the write that opens the target. `fleet` is the record that this write will leave.
fn begin_target(
    from: &dyn Records,
    to: &Client,
    fleet: &Fleet,
    (seal, ours): (u64, u64),
    copies: &[CopiedNamespace],
) -> Result<Vec<Copied>, StoreError> {
    let namespaces = copies.iter().map(|copy| copy.begin(to, fleet));
    let namespaces: Vec<_> = namespaces.collect::<Result<_, _>>()?;
    for other in to.namespaces()? {
        if namespaces.iter().all(|copied| copied.namespace != other) {
            begin_other(to, fleet, other)?;
        }
    }
    // These notes show later that the move is complete, and where the fleet came from.
    for key in [key_of_move(seal), key_of_source(&from.label())] {
        put_note(to, &key, &ours.to_string())?;
    }
    to.adopt_server()?;
    Ok(namespaces)
}

/// Returns the target's record in the state `Open`. Fails unless the target awaits this arrival.
fn opened(to: &Client, fleet: &Fleet, ours: u64) -> Result<Fleet, StoreError> {
    match fleet.door {
        Door::Arriving { arrival, .. } if arrival == ours => {
            Ok(Fleet { door: Door::Open, ..fleet.clone() })
        }
        _ => Err(changed_during_move(to)),
    }
}

fn changed_during_move(store: &dyn Records) -> StoreError {
    Remedy::FinishMove.error(&store.place(), "has changed during the move; run it again")
}
