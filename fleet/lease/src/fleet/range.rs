//! Gives a store that is in use another range of node ids.

use core::time::Duration;

use idgen_core::Name;

use super::nodes::Nodes;
use super::record::Fleet;
use super::records::{Records, amend};
use crate::StoreError;
use crate::node::Node;

/// What a range of node ids means for one namespace.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Effect {
    /// The namespace.
    pub namespace: Name,
    /// Why the namespace has no node id in the range, if it has none. All its ids then stop.
    pub refusal: Option<String>,
    /// How many holders the namespace has.
    pub holders: usize,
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
    let mut effects = Vec::new();
    for namespace in store.namespaces()? {
        let Some(contents) = store.contents(namespace)? else { continue };
        let layout = contents.layout().ok_or_else(|| "its layout cannot be read".to_owned());
        let range = layout.and_then(|layout| nodes.of(&layout));
        let is_inside = |node: &Node| {
            range.as_ref().is_ok_and(|it| it.contains(&node.first) && it.contains(&node.last()))
        };
        let mut outside = contents.nodes;
        outside.retain(|node| node.record.stamp != 0);
        let holders = outside.len();
        outside.retain(|node| !is_inside(node));
        let settles_in = contents.reach;
        effects.push(Effect { namespace, refusal: range.err(), holders, outside, settles_in });
    }
    Ok(effects)
}

/// Makes a store grant only these node ids, in all its namespaces. After a failure, call it again.
///
/// A holder outside the range takes another node id, or stops if it asked for that one. Programs
/// that know no ranges stop. Both can still finish their windows, so other stores may use the node
/// ids outside the range only after [`Effect::settles_in`].
///
/// # Errors
/// If the store cannot be reached, belongs to another fleet, or takes part in a move.
pub fn set_range(store: &dyn Records, nodes: Nodes) -> Result<(), StoreError> {
    let place = store.place();
    let check = |fleet: &Fleet| {
        fleet.check_id(store.pinned(), &place)?;
        fleet.check_door(&place)
    };
    check(&store.fleet()?)?;
    // Node ids that the store gains were used elsewhere until now.
    store.namespaces()?.into_iter().try_for_each(|namespace| store.skip_past(namespace))?;
    let now = u64::try_from(store.wall().as_millis() / 1_000).unwrap_or(0);
    let fleet = amend(store, |fleet| {
        let set_at = now.max(fleet.set_at + 1);
        check(fleet).map(|()| Fleet { nodes: Some(nodes), set_at, ..fleet.clone() })
    })?;
    store.namespaces()?.into_iter().try_for_each(|namespace| store.fence(namespace, &fleet))
}
