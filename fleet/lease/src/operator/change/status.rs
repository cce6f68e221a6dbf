//! Reads the configuration of a namespace, the votes, and which holders have applied it.
//!
//! A *holder* is a process with a node id; the `stamp` in its record is not 0. A [`Realm`] is a
//! namespace with its scheme.

use core::ops::RangeInclusive;

use idgen_core::succession::Succession;
use idgen_core::{Name, Scheme, UnixTime};

use crate::rules::configuration::{Ballot, Change, Configuration, Stage};
use crate::rules::node::Node;
use crate::rules::records::{Contents, Records};
use crate::stores::notes::{ballot, configuration, stored, usual_nodes};
use crate::{Realm, StoreError};

/// A live holder, and what it has said about a change.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Voter {
    /// Its node ids and its name.
    pub node: Node,
    /// `None` if it has said nothing.
    pub ballot: Option<Ballot>,
}

/// The state of a namespace's configurations, as [`status`] returns it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Status {
    /// The scheme and the namespace that are in force.
    pub realm: Realm,
    /// The configuration that is in force; `None` for the first.
    pub configuration: Option<Configuration>,
    /// The latest change of the layout, even if it is only committed so far.
    pub succession: Option<Succession>,
    /// The records of the namespace that is in force, if it has any.
    pub contents: Option<Contents>,
    /// The latest proposal to replace that namespace.
    pub change: Option<Change>,
    /// Its holders. Their ballots are about `change` if that is open, and otherwise about their own
    /// settings.
    pub holders: Vec<Voter>,
    /// The holders of the previous namespace that have not followed, also those that voted against the
    /// change and have given back their node ids.
    pub left_behind: Vec<Voter>,
}

/// The store's time, or this machine's if that is later.
pub(super) fn now(store: &dyn Records, contents: Option<&Contents>) -> UnixTime {
    contents.map_or(UnixTime::EPOCH, |it| it.now).max(store.wall())
}

/// Whether a change has taken effect, even if no process has followed yet.
fn is_in_force(store: &dyn Records, change: &Change) -> bool {
    change.is_binding() && store.wall() >= change.configuration.at
}

/// Returns the realm that is in force, after all changes that have replaced this one. Writes nothing.
///
/// # Errors
/// If the store cannot be reached.
pub fn present(store: &dyn Records, realm: &Realm) -> Result<Realm, StoreError> {
    match stored(store, realm.namespace())?.filter(|change| is_in_force(store, change)) {
        Some(change) => present(store, &change.configuration.realm(realm)),
        None => Ok(*realm),
    }
}

/// The node ids from which a starting process gets its own: those that the store's range and the
/// fleet's present configuration allow, without those of the reserve.
///
/// # Errors
/// If the store cannot be reached, or its range does not fit the layout.
pub fn starting_nodes(
    store: &dyn Records,
    realm: &Realm,
) -> Result<RangeInclusive<u64>, StoreError> {
    let mut realm = *realm;
    let mut last = None;
    while let Some(change) = stored(store, realm.namespace())?.filter(|it| is_in_force(store, it)) {
        realm = change.configuration.realm(&realm);
        last = Some(change.configuration);
    }
    let usual = usual_nodes(store, &realm)?;
    Ok(last.map_or(usual.clone(), |configuration| configuration.share(&usual)))
}

/// Reads the state of the realm's configurations. Writes nothing.
///
/// # Errors
/// If the store cannot be reached.
pub fn status(store: &dyn Records, realm: &Realm) -> Result<Status, StoreError> {
    let mut realm = *realm;
    let mut succession = None;
    // Follow the changes that have taken effect, up to the namespace that is in force. `change` is
    // the latest proposal to replace that one.
    let change = loop {
        let change = stored(store, realm.namespace())?;
        let Some(binding) = change.as_ref().filter(|it| it.is_binding()) else { break change };
        if let Ok(Some(both)) = binding.configuration.succession(realm.scheme()) {
            succession = Some(both.after(succession.map(|it: Succession| it.change())));
        }
        if !is_in_force(store, binding) {
            break change;
        }
        realm = binding.configuration.realm(&realm);
    };
    let namespace = realm.namespace();
    let contents = store.contents(realm.namespace())?;
    let configuration = configuration(store, namespace)?;
    let previous = configuration.as_ref().map(|it| it.replaces);
    let origin = previous.map(|previous| stored(store, previous)).transpose()?.flatten();
    // The ballots are about the latest proposal. If that was aborted, they are again about the
    // change that began this namespace: they tell whether each holder's own settings name it.
    let subject = match &change {
        Some(change) if change.stage != Stage::Aborted => Some(change),
        aborted_or_none => origin.as_ref().or(aborted_or_none.as_ref()),
    };
    let holders = holders(store, namespace, contents.as_ref(), subject)?;
    let left_behind = origin.map(|it| left_behind(store, &it)).transpose()?.unwrap_or_default();
    Ok(Status { realm, configuration, succession, contents, change, holders, left_behind })
}

/// A status's [succession](Status::succession) as a configuration file must have it. The status was
/// read for the scheme `given`, which has come from the change `earlier` if it is a successor.
#[must_use]
pub fn for_file(both: Succession, given: &Scheme, earlier: Option<Succession>) -> Succession {
    let mut old = *both.predecessor();
    old.since = old.since.or(earlier.map(|it| it.change()));
    // A server finds the generator's name in the predecessor's. An earlier vote may have cut that
    // name, so take the whole one from before the votes.
    let first = match earlier {
        Some(earlier) if Configuration::is_namespace(given.name) => {
            earlier.predecessor().scheme.name
        }
        _ => given.name,
    };
    if Configuration::stem(first.as_str()).len() >= Configuration::LONGEST_STEM {
        old.scheme.name = first;
    }
    Succession::new(old, *both.successor(), both.change()).unwrap_or(both)
}

/// See [`Status::left_behind`].
fn left_behind(store: &dyn Records, change: &Change) -> Result<Vec<Voter>, StoreError> {
    let old = change.configuration.replaces;
    let mut voters = Vec::new();
    for node in store.contents(old)?.into_iter().flat_map(|it| it.nodes) {
        let ballot = ballot(store, old, &node, change)?;
        if node.record.stamp != 0 || ballot.as_ref().is_some_and(|it| !it.is_yes) {
            voters.push(Voter { node, ballot });
        }
    }
    Ok(voters)
}

/// The live holders of a namespace, with their ballots about this change.
pub(super) fn holders(
    store: &dyn Records,
    namespace: Name,
    contents: Option<&Contents>,
    change: Option<&Change>,
) -> Result<Vec<Voter>, StoreError> {
    let mut voters = Vec::new();
    for node in contents.iter().flat_map(|it| &it.nodes).filter(|node| node.record.stamp != 0) {
        let ballot = change.map(|change| ballot(store, namespace, node, change)).transpose()?;
        voters.push(Voter { node: node.clone(), ballot: ballot.flatten() });
    }
    voters.sort_by_key(|voter| voter.node.first);
    Ok(voters)
}
