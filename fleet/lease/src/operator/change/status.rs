//! Reads the configuration of a namespace, the votes, and which holders have applied it.
//!
//! A *holder* is a process with a node id. A [`Realm`] is a namespace with its scheme. Each voted
//! change replaces a namespace with a new one, so they form a chain. A change is *binding* once it is
//! committed, and *in force* once its time has come.

use core::ops::RangeInclusive;

use idgen_core::succession::Succession;
use idgen_core::{Name, Scheme, UnixTime};

use crate::rules::configuration::{Ballot, Change, Configuration, Stage};
use crate::rules::node::Node;
use crate::rules::records::{Contents, Records};
use crate::stores::notes::{ballot, configuration, stored_change, usual_nodes};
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
pub(super) fn latest_time(store: &dyn Records, contents: Option<&Contents>) -> UnixTime {
    contents.map_or(UnixTime::EPOCH, |contents| contents.now).max(store.wall())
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
    match stored_change(store, realm.namespace())?.filter(|change| is_in_force(store, change)) {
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
    while let Some(change) = stored_change(store, realm.namespace())?
        && is_in_force(store, &change)
    {
        realm = change.configuration.realm(&realm);
        last = Some(change.configuration);
    }

    let usual = usual_nodes(store, &realm)?;
    Ok(match last {
        Some(configuration) => configuration.kept_nodes(&usual),
        None => usual,
    })
}

/// Reads the state of the realm's configurations. Writes nothing.
///
/// # Errors
/// If the store cannot be reached.
pub fn status(store: &dyn Records, realm: &Realm) -> Result<Status, StoreError> {
    let mut realm = *realm;
    let mut succession: Option<Succession> = None;

    // Follow the changes that have taken effect, up to the namespace that is in force. `change` is
    // the latest proposal to replace that one.
    let change = loop {
        let change = stored_change(store, realm.namespace())?;
        let binding = match &change {
            Some(binding) if binding.is_binding() => binding,
            _ => break change,
        };

        // The vote has checked the two layouts. An error here means that the caller has named
        // another scheme, for which there is no succession to show.
        if let Ok(Some(latest)) = binding.configuration.succession(realm.scheme()) {
            // `after` records when the old layout itself began, if an earlier vote brought it.
            let previous_change = succession.map(|previous| previous.change());
            succession = Some(latest.after(previous_change));
        }

        if !is_in_force(store, binding) {
            break change;
        }
        realm = binding.configuration.realm(&realm);
    };

    let namespace = realm.namespace();
    let contents = store.contents(realm.namespace())?;
    let configuration = configuration(store, namespace)?;
    let origin = match &configuration {
        Some(configuration) => stored_change(store, configuration.replaces)?,
        None => None,
    };

    // The ballots are about the latest proposal. If that was aborted, they are again about the
    // change that began this namespace: they tell whether each holder's own settings name it.
    let subject = match &change {
        Some(change) if change.stage != Stage::Aborted => Some(change),
        aborted_or_none => origin.as_ref().or(aborted_or_none.as_ref()),
    };
    let holders = holders(store, namespace, contents.as_ref(), subject)?;
    let left_behind = match &origin {
        Some(origin) => left_behind(store, origin)?,
        None => Vec::new(),
    };

    Ok(Status { realm, configuration, succession, contents, change, holders, left_behind })
}

/// Prepares a status's [succession](Status::succession) for a configuration file, by filling in the
/// old scheme's start time and full name.
///
/// `given` is the scheme for which the status was read. If that is itself a successor, `earlier` is
/// the change that introduced it.
#[must_use]
pub fn for_file(succession: Succession, given: &Scheme, earlier: Option<Succession>) -> Succession {
    let mut old = *succession.predecessor();
    old.since = old.since.or(earlier.map(|earlier| earlier.change()));

    // `idgen serve` names its generator after the predecessor. An earlier vote may have truncated that
    // name, so take the whole one from before the votes.
    let original_name = match earlier {
        Some(earlier) if Configuration::is_namespace(given.name) => {
            earlier.predecessor().scheme.name
        }
        _ => given.name,
    };
    if Configuration::stem(original_name.as_str()).len() >= Configuration::LONGEST_STEM {
        old.scheme.name = original_name;
    }

    // Only a name and a date have changed. If they are refused, the original is still valid.
    Succession::new(old, *succession.successor(), succession.change()).unwrap_or(succession)
}

/// See [`Status::left_behind`].
fn left_behind(store: &dyn Records, change: &Change) -> Result<Vec<Voter>, StoreError> {
    let old = change.configuration.replaces;
    let mut voters = Vec::new();
    for node in store.contents(old)?.into_iter().flat_map(|contents| contents.nodes) {
        let ballot = ballot(store, old, &node, change)?;
        let has_objected = ballot.as_ref().is_some_and(|ballot| !ballot.is_yes);
        if node.record.has_holder() || has_objected {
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
    let Some(contents) = contents else { return Ok(Vec::new()) };

    let mut voters = Vec::new();
    for node in contents.nodes.iter().filter(|node| node.record.has_holder()) {
        let ballot = match change {
            Some(change) => ballot(store, namespace, node, change)?,
            None => None,
        };
        voters.push(Voter { node: node.clone(), ballot });
    }

    voters.sort_by_key(|voter| voter.node.first);
    Ok(voters)
}
