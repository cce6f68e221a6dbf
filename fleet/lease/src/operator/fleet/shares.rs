//! Compares the ranges that votes have given to namespaces with a store's range and reserve.
//!
//! A store grants a range of node ids, and may set a part aside as a *reserve* for outages. The
//! rest are its *usual* node ids. A vote can narrow one namespace to a *share* of the range.

use core::ops::RangeInclusive;

use idgen_address::{Nodes, Reserve};
use idgen_core::Name;
use idgen_core::layout::Layout;

use crate::StoreError;
use crate::rules::configuration::{Change, Configuration};
use crate::rules::records::{Records, flag};
use crate::stores::notes::{configuration, stored_change};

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
    let voted_ranges = voted_ranges(store)?.into_iter();
    Ok(voted_ranges
        .filter_map(|voted_range| voted_range.shortfall(fleet.nodes, fleet.reserve()))
        .collect())
}

/// Fails if this range and reserve would take the last usual node id from a namespace of the store.
pub(crate) fn check_voted_ranges(
    store: &dyn Records,
    nodes: Option<Nodes>,
    reserve: Option<Reserve>,
) -> Result<(), StoreError> {
    let fleet = store.fleet()?;
    for voted_range in voted_ranges(store)? {
        let fatal_shortfall = |nodes, reserve| {
            voted_range.shortfall(nodes, reserve).filter(|shortfall| shortfall.stops_ids)
        };

        // If the namespace has no usable node id today, the new settings are not the cause.
        let is_stopped_already = fatal_shortfall(fleet.nodes, fleet.reserve()).is_some();
        if !is_stopped_already && let Some(Shortfall { fact, .. }) = fatal_shortfall(nodes, reserve)
        {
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
struct VotedRange {
    configuration: Configuration,
    layout: Layout,
}

impl VotedRange {
    /// What the voted range would lack in a store with this range and reserve.
    fn shortfall(&self, nodes: Option<Nodes>, reserve: Option<Reserve>) -> Option<Shortfall> {
        let Configuration { namespace, nodes: voted, .. } = &self.configuration;
        // If the store's range does not fit the layout at all, the vote is not the cause.
        let all = nodes.unwrap_or(Nodes::All).of(&self.layout).ok()?;
        let voted = voted.as_ref()?;

        let lacks = |part: &RangeInclusive<u64>| self.configuration.kept_nodes(part).is_empty();
        let fact = |part: RangeInclusive<u64>, name: &str| {
            format!(
                "a vote has given {namespace} the node ids {voted:?}, and so none of {name}, {part:?}"
            )
        };

        match reserve.and_then(|reserve| reserve.split(&all)) {
            None if lacks(&all) => {
                Some(Shortfall { stops_ids: true, fact: fact(all, "the store's range") })
            }
            Some((usual, _)) if lacks(&usual) => {
                Some(Shortfall { stops_ids: true, fact: fact(usual, "those outside the reserve") })
            }
            Some((_, reserved)) if lacks(&reserved) => {
                Some(Shortfall { stops_ids: false, fact: fact(reserved, "the reserve") })
            }
            _ => None,
        }
    }
}

/// The voted ranges that are in force, or may come into force.
fn voted_ranges(store: &dyn Records) -> Result<Vec<VotedRange>, StoreError> {
    let mut voted_ranges = Vec::<VotedRange>::new();
    for name in store.likely_namespaces()?.into_iter().filter(|&name| !Reserve::is_namespace(name))
    {
        // Follow the chain of changes from each namespace that has records. Begin with the change
        // that created the namespace, if one did. No single start is enough: a new configuration
        // may have no records yet, and after a loss its predecessor may have none.
        let mut change = match configuration(store, name)? {
            Some(origin) => live_change(store, origin.replaces)?
                .filter(|change| change.configuration.namespace == name),
            None => live_change(store, name)?,
        };
        if change.is_none() {
            continue;
        }
        let Some(mut layout) = store.contents(name)?.and_then(|contents| contents.layout()) else {
            continue;
        };

        while let Some(Change { configuration, .. }) = change {
            if let Some(ids) = configuration.ids {
                layout = ids.layout;
            }
            change = live_change(store, configuration.namespace)?;

            let is_replaced = change
                .as_ref()
                .is_some_and(|next| next.is_binding() && store.wall() >= next.configuration.at);
            let is_listed =
                voted_ranges.iter().any(|voted_range| voted_range.configuration == configuration);
            if configuration.nodes.is_some() && !is_replaced && !is_listed {
                voted_ranges.push(VotedRange { configuration, layout });
            }
        }
    }
    Ok(voted_ranges)
}

/// The change that ends this namespace, unless it was aborted.
fn live_change(store: &dyn Records, namespace: Name) -> Result<Option<Change>, StoreError> {
    Ok(stored_change(store, namespace)?.filter(|change| !change.is_aborted()))
}
