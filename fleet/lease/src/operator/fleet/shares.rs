//! Compares the ranges that votes have given to namespaces with a store's range and reserve.
//!
//! A store grants a range of node ids, and may set a part aside as a *reserve* for outages. The
//! rest are its *usual* node ids. A vote can narrow one namespace to a *share* of the range.

use core::ops::RangeInclusive;

use idgen_core::layout::Layout;

use crate::StoreError;
use crate::rules::configuration::{Change, Configuration, Stage};
use crate::rules::nodes::Nodes;
use crate::rules::records::{Records, flag};
use crate::rules::reserve::Reserve;
use crate::stores::notes::{configuration, stored};

/// A voted range that has none of a store's usual node ids, or none of its reserve.
#[doc(hidden)]
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Shortfall {
    /// Whether all ids of the namespace stop. Otherwise they stop only in an outage.
    pub stops_ids: bool,
    /// The namespace, and the two ranges.
    pub fact: String,
}

/// Returns what the voted ranges of a store lack. Writes nothing.
///
/// # Errors
/// If the store cannot be reached.
#[doc(hidden)]
pub fn shortfalls(store: &dyn Records) -> Result<Vec<Shortfall>, StoreError> {
    let fleet = store.fleet()?;
    let shares = shares(store)?.into_iter();
    Ok(shares.filter_map(|share| share.shortfall(fleet.nodes, fleet.reserve())).collect())
}

/// Fails if this range and reserve would take the last usual node id from a namespace of the store.
pub(crate) fn check_shares(
    store: &dyn Records,
    nodes: Option<Nodes>,
    reserve: Option<Reserve>,
) -> Result<(), StoreError> {
    let fleet = store.fleet()?;
    for share in shares(store)? {
        let stop = |nodes, reserve| share.shortfall(nodes, reserve).filter(|it| it.stops_ids);
        let is_stopped_already = stop(fleet.nodes, fleet.reserve()).is_some();
        if !is_stopped_already && let Some(Shortfall { fact, .. }) = stop(nodes, reserve) {
            let why = format!(
                "would stop ids, so nothing has changed: {fact}; first widen the voted range, with \
                 `idgen fleet propose --nodes all {}` and the flags of its scheme",
                flag(store)
            );
            return Err(StoreError::fleet(&store.place(), why));
        }
    }
    Ok(())
}

/// A configuration with a range of its own.
struct Share {
    configuration: Configuration,
    layout: Layout,
}

impl Share {
    fn shortfall(&self, nodes: Option<Nodes>, reserve: Option<Reserve>) -> Option<Shortfall> {
        let Configuration { namespace, nodes: voted, .. } = &self.configuration;
        let all = nodes.unwrap_or(Nodes::All).of(&self.layout).ok()?;
        let voted = voted.as_ref()?;
        // Returns the fact if the voted range has no node id of `part`.
        let lacks = |part: RangeInclusive<u64>, name: &str| {
            self.configuration.share(&part).is_empty().then(|| format!(
                "a vote has given {namespace} the node ids {voted:?}, and so none of {name}, {part:?}"
            ))
        };
        let stops_now = |fact| Shortfall { stops_ids: true, fact };
        let stops_in_outage = |fact| Shortfall { stops_ids: false, fact };
        match reserve.and_then(|reserve| reserve.split(&all)) {
            None => lacks(all, "the store's range").map(stops_now),
            Some((usual, reserved)) => lacks(usual, "those outside the reserve")
                .map(stops_now)
                .or_else(|| lacks(reserved, "the reserve").map(stops_in_outage)),
        }
    }
}

/// The voted ranges that are in force, or may come into force.
fn shares(store: &dyn Records) -> Result<Vec<Share>, StoreError> {
    let mut shares = Vec::<Share>::new();
    let pending = |name| stored(store, name).map(|it| it.filter(|it| it.stage != Stage::Aborted));
    for name in store.likely_namespaces()?.into_iter().filter(|&it| !Reserve::is_namespace(it)) {
        // Follow the chain of changes from each namespace that has records. Begin with the change
        // that created the namespace, if one did. No single start is enough: a new configuration
        // may have no records yet, and after a loss its predecessor may have none.
        let mut change = match configuration(store, name)? {
            Some(own) => pending(own.replaces)?.filter(|it| it.configuration.namespace == name),
            None => pending(name)?,
        };
        if change.is_none() {
            continue;
        }
        let Some(mut layout) = store.contents(name)?.and_then(|it| it.layout()) else { continue };
        while let Some(Change { configuration, .. }) = change {
            layout = configuration.ids.map_or(layout, |ids| ids.layout);
            change = pending(configuration.namespace)?;
            let has_taken_effect =
                |it: &Change| it.is_binding() && store.wall() >= it.configuration.at;
            let is_replaced = change.as_ref().is_some_and(has_taken_effect);
            let is_listed = shares.iter().any(|it| it.configuration == configuration);
            if configuration.nodes.is_some() && !is_replaced && !is_listed {
                shares.push(Share { configuration, layout });
            }
        }
    }
    Ok(shares)
}
