//! Gives a store that is in use another range of node ids.
//!
//! A *holder* is a process with a node id. The *reserve* is the highest part of the range, which is
//! set aside for windows that outlast an outage.

use core::ops::RangeInclusive;
use core::time::Duration;

use idgen_address::{Nodes, Reserve};
use idgen_core::{Name, UnixTime};

use super::shares::check_voted_ranges;
use crate::rules::fleet_record::Fleet;
use crate::rules::node::Node;
use crate::rules::records::{
    Contents, Records, check_id, check_terms, error_with_remedy, update_fleet,
};
use crate::rules::reserve::Stage;
use crate::rules::terms::Term;
use crate::{Remedy, StoreError};

/// What a range of node ids means for one namespace.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Effect {
    /// The namespace.
    pub namespace: Name,
    /// Why the namespace has no node id in the range, if it has none. All its ids then stop.
    pub refusal: Option<String>,
    /// The holders whose node ids lie outside the range.
    pub outside: Vec<Node>,
    /// How long the windows that were granted before the change can still last.
    pub settles_in: Duration,
}

/// Returns what [`set_range`] would do to each namespace. Writes nothing.
///
/// # Errors
/// If the store cannot be reached.
pub fn effects(store: &dyn Records, nodes: Nodes) -> Result<Vec<Effect>, StoreError> {
    effects_of(store, nodes, None)
}

/// Returns what a new reserve would do to each namespace. Writes nothing.
///
/// # Errors
/// If the store cannot be reached.
pub fn effects_of_reserve(
    store: &dyn Records,
    reserve: Reserve,
) -> Result<Vec<Effect>, StoreError> {
    effects_of(store, store.fleet()?.nodes.unwrap_or(Nodes::All), Some(reserve))
}

fn effects_of(
    store: &dyn Records,
    nodes: Nodes,
    reserve: Option<Reserve>,
) -> Result<Vec<Effect>, StoreError> {
    let mut effects = Vec::new();
    let mut unused = Vec::new();
    for namespace in store.namespaces()?.into_iter().filter(|&name| !Reserve::is_namespace(name)) {
        let Some(contents) = store.contents(namespace)? else { continue };
        let range = kept_nodes(&contents, nodes, reserve);
        let is_inside = |node: &Node| match &range {
            Ok(range) => range.contains(&node.first) && range.contains(&node.last()),
            Err(_refusal) => false,
        };
        let is_unused_and_refused = range.is_err() && contents.nodes.is_empty();

        let held = contents.nodes.into_iter().filter(|node| node.record.has_holder());
        let outside = held.filter(|node| !is_inside(node)).collect();
        let settles_in = contents.reach;
        let effect = Effect { namespace, refusal: range.err(), outside, settles_in };

        if is_unused_and_refused {
            unused.push(effect);
        } else {
            effects.push(effect);
        }
    }

    // `idgen store setup` creates namespaces that may never be used. If the range does not suit
    // such a namespace, report that only if there is no other namespace to report on.
    Ok(if effects.is_empty() { unused } else { effects })
}

/// The node ids outside the reserve that a namespace keeps, or why it keeps none.
fn kept_nodes(
    contents: &Contents,
    nodes: Nodes,
    reserve: Option<Reserve>,
) -> Result<RangeInclusive<u64>, String> {
    let layout = contents.layout().ok_or("its layout cannot be read")?;
    let all = nodes.of(&layout)?;

    Ok(match reserve.and_then(|reserve| reserve.split(&all)) {
        // A scheme without time has no reserve.
        Some((usual, _)) if contents.has_time() => usual,
        _ => all,
    })
}

/// Makes a store grant only these node ids, in all its namespaces. After a failure, call it again.
///
/// A holder outside the range takes another node id, or stops if it asked for that one. Programs
/// that know no ranges stop. Both can still finish their windows, so other stores may use the node
/// ids outside the range only after [`Effect::settles_in`].
///
/// # Errors
/// If the store cannot be reached, belongs to another fleet, has a reserve, or takes part in a move.
/// Also if a vote has given a namespace only other node ids.
pub fn set_range(store: &dyn Records, nodes: Nodes) -> Result<(), StoreError> {
    check_voted_ranges(store, Some(nodes), None)?;
    record_range(store, nodes)
}

/// Like [`set_range`], but also if a vote has left a namespace no node id in the new range.
pub(crate) fn record_range(store: &dyn Records, nodes: Nodes) -> Result<(), StoreError> {
    check_range_may_change(store, &store.fleet()?, nodes)?;

    // Another store may have granted the new node ids until now. A holder whose clock is behind
    // must not get their past ticks again.
    for namespace in store.namespaces()? {
        store.skip_past(namespace)?;
    }

    let fleet = update_fleet(store, |fleet| {
        let set_at = fleet.next_set_at(store.wall());
        check_range_may_change(store, fleet, nodes)?;
        Ok(Fleet { nodes: Some(nodes), set_at, ..fleet.clone() })
    })?;

    // Renewals do not read the record. Fail the next one of each holder, so that it reads the
    // range.
    for namespace in store.namespaces()? {
        store.fence(namespace, &fleet)?;
    }
    Ok(())
}

/// Fails unless a store with the record `fleet` can safely get this range.
fn check_range_may_change(
    store: &dyn Records,
    fleet: &Fleet,
    nodes: Nodes,
) -> Result<(), StoreError> {
    check_id(store, fleet)?;
    fleet.check_not_moving(&store.place())?;

    // The address may name a reserve that the store has lost. A new range would make the record
    // newer than the one that running processes remember, so they would drop the reserve too.
    check_terms(store, fleet.into(), &[Term::Reserve])?;
    if fleet.nodes == Some(nodes) {
        return Ok(());
    }

    // The reserve is a percentage of the range. With another range, node ids would change sides
    // between the reserve and usual use while their windows are still valid. Two processes
    // could then issue ids with the same node id and tick.
    let why = match fleet.reserve.map(|reserve| reserve.stage) {
        None => return Ok(()),
        Some(Stage::Ended(over)) => {
            let over = UnixTime::from_seconds(over.cast_signed());
            format!("has a reserve whose windows last until {over}; after that time, repeat")
        }
        Some(_) => "has a reserve, and loses its protection against outages as soon as that ends; \
            only if the range must change, end it first with"
            .into(),
    };
    Err(error_with_remedy(store, &why, Remedy::Reserve(None)))
}
