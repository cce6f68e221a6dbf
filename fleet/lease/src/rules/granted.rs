//! The node ids that a store grants in one namespace.
//!
//! They are the store's range, cut to the layout. A part may be set aside as the *reserve*, whose
//! windows outlast an outage; the rest are the *usual* node ids. A vote can narrow them further.

use core::ops::RangeInclusive;

use idgen_address::{Nodes, Reserve};
use idgen_core::layout::Layout;

use super::choice::{Order, database_nodes};
use super::configuration::Configuration;
use super::records::{Records, flag};
use crate::text::shell::flag_for;
use crate::{Block, Realm, Remedy, StoreError};

/// A range of node ids. `place` is the store's path or address, for errors.
#[derive(Clone, Debug)]
pub(crate) struct GrantedNodes {
    pub(crate) nodes: RangeInclusive<u64>,
    place: String,
}

impl GrantedNodes {
    /// Applies the range of the store at `place` to a layout.
    pub(crate) fn new(
        nodes: Option<Nodes>,
        layout: &Layout,
        place: &str,
    ) -> Result<Self, StoreError> {
        Self::with_advice(nodes, layout, place, || flag_for(place))
    }

    /// Like [`new`](Self::new), for a store that a command may not reach by its place alone.
    pub(crate) fn of_store(
        nodes: Option<Nodes>,
        layout: &Layout,
        store: &dyn Records,
    ) -> Result<Self, StoreError> {
        Self::with_advice(nodes, layout, &store.place(), || flag(store))
    }

    /// `flag` returns the command-line flag that selects the store, for the advice in an error.
    fn with_advice(
        nodes: Option<Nodes>,
        layout: &Layout,
        place: &str,
        flag: impl FnOnce() -> String,
    ) -> Result<Self, StoreError> {
        let nodes = nodes.unwrap_or(Nodes::All);
        let range = nodes.of(layout).map_err(|why| {
            let change = Remedy::Range(None).text(&flag());
            let way = format!(
                "correct the scheme or the address; ids repeat if two stores grant \
                the same node id, so only if no other store does, change the range with {change}"
            );
            Remedy::Redeploy
                .error(place, format!("grants only {}, but {why}; {way}", nodes.option()))
        })?;
        Ok(Self { nodes: range, place: place.into() })
    }

    /// Divides these node ids between usual windows and a reserve. A scheme without time has no
    /// reserve, because its windows do not expire.
    pub(crate) fn split(self, realm: &Realm, reserve: Option<Reserve>) -> (Self, Option<Self>) {
        if realm.scheme().timebase.is_none() {
            return (self, None);
        }

        let part = |nodes| Self { nodes, place: self.place.clone() };
        match reserve.and_then(|reserve| reserve.split(&self.nodes)) {
            Some((usual, reserved)) => (part(usual), Some(part(reserved))),
            None => (self, None),
        }
    }

    /// The share of these node ids that a configuration keeps.
    pub(crate) fn within(self, configuration: Option<&Configuration>) -> Result<Self, StoreError> {
        let Some(configuration) = configuration else { return Ok(self) };
        let nodes = configuration.kept_nodes(&self.nodes);
        if nodes.is_empty() {
            let why = format!(
                "grants only the node ids {granted:?} here, and {namespace} has none of them; widen \
                 its range with `idgen fleet propose --nodes all`",
                granted = self.nodes,
                namespace = configuration.namespace
            );
            return Err(Remedy::Redeploy.error(&self.place, why));
        }
        Ok(Self { nodes, ..self })
    }

    /// The part of these node ids from which a lease gets any block of 2^`bits`.
    pub(crate) fn for_any(&self, realm: &Realm, bits: u32) -> Self {
        let Some(own) = database_nodes(&realm.scheme().layout) else { return self.clone() };
        let below = *self.nodes.start()..=(own.start() - 1).min(*self.nodes.end());

        let has_block = !below.is_empty() && Order::within(realm, bits, 0, &below).next().is_some();
        Self { nodes: if has_block { below } else { self.nodes.clone() }, ..self.clone() }
    }

    pub(crate) fn contains(&self, block: Block) -> bool {
        self.nodes.contains(&block.first()) && self.nodes.contains(&block.last())
    }

    /// The error for a search that found no free block of 2^`bits` node ids at `place`.
    pub(crate) fn none_free_error(
        &self,
        realm: &Realm,
        bits: u32,
        damaged: usize,
        place: &str,
    ) -> StoreError {
        let namespace = realm.namespace();
        let nodes = &self.nodes;

        if Order::within(realm, bits, 0, nodes).next().is_none() {
            let why = format!(
                "grants only the node ids {nodes:?}, which contain no block of 2^{bits}; use a \
                 smaller block"
            );
            return Remedy::Redeploy.error(&self.place, why);
        }

        let grants_all = *nodes == (0..=realm.last_node());
        let place =
            if grants_all { place.into() } else { format!("{place}, which grants only {nodes:?}") };
        StoreError::NoneFree { namespace, damaged, place }
    }

    /// Fails if a node id of the block lies outside the range.
    pub(crate) fn check(&self, block: Block) -> Result<(), StoreError> {
        if self.contains(block) {
            return Ok(());
        }

        let why = format!(
            "grants only the node ids {:?}, and not {block}; choose one of these, or leave it unset \
             to get a free one",
            self.nodes
        );
        Err(Remedy::Redeploy.error(&self.place, why))
    }
}
