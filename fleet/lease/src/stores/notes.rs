//! Stores voted configuration changes, and writes them back if the store has lost them.
//!
//! A *note* is a short text that a store keeps under a key. A voted [change](crate::change) ends
//! one namespace, and begins another. It is *recalled* if a process has rebuilt it from its
//! configuration file, because the store had lost it. A *loss* means that the store may have
//! forgotten writes, as after a failover. A node id's *mark* is the end of its last window.
//!
//! | key | text |
//! |---|---|
//! | `next-HASH` | the [`StateNote`] of the change that ends the namespace with this hash |
//! | `configuration-HASH` | the configuration that has this namespace; written before its state |
//! | `recalled-HASH` | what a successor's file tells of the change that ends this namespace |
//! | `retired-HASH` | the namespaces whose recalled changes lead to this one, so that a move finds them |
//! | `ended-HASH` | the greatest mark of this namespace, once a change has ended it; only if it has many records |
//! | `lost-HASH` | when a server last recorded a loss in this namespace, in Unix milliseconds |
//! | `vote-HASH-NODE` | the latest ballot of a holder of this node id |
//!
//! A failover between the two writes of a change can leave its state without its configuration. Such
//! a state counts as lost too, so a process that knows the change writes it back.

use core::ops::RangeInclusive;

use idgen_core::Name;
use idgen_core::succession::Succession;
use serde::{Deserialize, Serialize};

use crate::rules::configuration::{Ballot, Change, Configuration, Stage};
use crate::rules::fleet_record::{FENCED, Fleet, PLAIN};
use crate::rules::granted::GrantedNodes;
use crate::rules::node::Node;
use crate::rules::records::{
    Contents, Records, TRIES, check_open, contention_error, flag, put_note,
};
use crate::{Block, Realm, Remedy, StoreError};

/// The most characters of a reason that a ballot's note has room for.
const LONGEST_REASON: usize = 200;

/// Reading more records than this costs more than reading a note.
const MANY_RECORDS: usize = 16;

/// The serial number of a change that was rebuilt from a file. The real one outranks it.
pub(crate) const RECALLED: u64 = 0;

/// [`Records::note`] or [`Records::confirmed_note`].
type ReadNote<'a> = fn(&(dyn Records + 'a), &str) -> Result<Option<String>, StoreError>;

/// A [`Change`] without its configuration, as its note has it.
#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct StateNote {
    /// The namespace of the new configuration.
    next: String,
    serial: u64,
    stage: Stage,
    /// When a process last wrote the change back after a loss, in Unix nanoseconds, or 0.
    restored: u64,
}

pub(crate) fn key(kind: &str, namespace: Name) -> String {
    format!("{kind}-{:08x}", crc32fast::hash(namespace.as_str().as_bytes()))
}

fn state_text(change: &Change) -> String {
    let Change { stage, serial, restored, .. } = *change;
    let next = change.configuration.namespace.to_string();
    // Serializing cannot fail: the record consists of numbers and strings.
    serde_json::to_string(&StateNote { next, serial, stage, restored }).unwrap_or_default()
}

/// Writes the notes that describe the new configuration of a change.
fn put_configuration(store: &dyn Records, change: &Change) -> Result<(), StoreError> {
    let new = &change.configuration;
    if change.serial != RECALLED {
        return put_note(store, &key("configuration", new.namespace), &new.text());
    }

    // A recalled configuration is incomplete, and can replace several namespaces. So it is stored
    // under each old namespace, and the new one gets a list of those.
    let mut names = retired_namespaces(store, new.namespace)?;
    names.retain(|&name| name != new.replaces);
    names.push(new.replaces);
    let names: Vec<_> = names.iter().map(Name::as_str).collect();

    put_note(store, &key("retired", new.namespace), &names.join(" "))?;
    put_note(store, &key("recalled", new.replaces), &new.text())
}

/// The namespaces whose recalled changes lead to this one. A word that is not a valid name cannot be a
/// namespace, and is skipped.
fn retired_namespaces(store: &dyn Records, namespace: Name) -> Result<Vec<Name>, StoreError> {
    let text = store.note(&key("retired", namespace))?.unwrap_or_default();
    Ok(text.split_whitespace().filter_map(|name| Name::try_new(name).ok()).collect())
}

/// This namespace, and all that have led to it. After a loss, those may have no records.
pub(crate) fn lineage(store: &dyn Records, namespace: Name) -> Result<Vec<Name>, StoreError> {
    let mut names = Vec::new();
    let mut unread = vec![namespace];
    while let Some(name) = unread.pop() {
        if names.contains(&name) {
            continue;
        }
        names.push(name);
        if Configuration::is_namespace(name) {
            unread.extend(configuration(store, name)?.map(|origin| origin.replaces));
            unread.extend(retired_namespaces(store, name)?);
        }
    }
    Ok(names)
}

fn unreadable_change_error(store: &dyn Records, namespace: Name) -> StoreError {
    let why = format!("has a change of {namespace} whose record cannot be read; update idgen");
    StoreError::fleet(&store.place(), why)
}

/// The configuration that has this namespace, if the store or this process knows one.
pub(crate) fn configuration(
    store: &dyn Records,
    namespace: Name,
) -> Result<Option<Configuration>, StoreError> {
    if let Some(remembered) = store.known().change_beginning(namespace) {
        return Ok(Some(remembered.configuration));
    }
    if !Configuration::is_namespace(namespace) {
        return Ok(None);
    }
    stored_configuration(store, namespace, Records::note)
}

fn stored_configuration<'a>(
    store: &'a dyn Records,
    namespace: Name,
    read_note: ReadNote<'a>,
) -> Result<Option<Configuration>, StoreError> {
    let Some(text) = read_note(store, &key("configuration", namespace))? else { return Ok(None) };
    Configuration::parse(namespace, &text)
        .map(Some)
        .ok_or_else(|| unreadable_change_error(store, namespace))
}

/// The change that ends this namespace, as the store has it. Writes nothing.
pub(crate) fn stored_change(
    store: &dyn Records,
    namespace: Name,
) -> Result<Option<Change>, StoreError> {
    match store.note(&key("next", namespace))? {
        Some(text) => change_from_state(store, namespace, &text, Records::note),
        None => Ok(None),
    }
}

/// Parses the text of a [`StateNote`], and reads its configuration. Returns `None` if the store has lost
/// that configuration.
fn change_from_state<'a>(
    store: &'a dyn Records,
    namespace: Name,
    text: &str,
    read_note: ReadNote<'a>,
) -> Result<Option<Change>, StoreError> {
    let broken = || unreadable_change_error(store, namespace);
    let StateNote { next, serial, stage, restored } =
        serde_json::from_str(text).map_err(|_| broken())?;
    let next = Name::try_new(&next).map_err(|_| broken())?;

    let found = if serial == RECALLED {
        let note = read_note(store, &key("recalled", namespace))?;
        note.and_then(|text| Configuration::read(next, &text))
    } else {
        stored_configuration(store, next, read_note)?
    };

    let Some(configuration) = found else { return Ok(None) };
    if configuration.replaces != namespace {
        return Err(broken());
    }
    Ok(Some(Change { configuration, stage, serial, restored }))
}

/// Replaces the state of a change, if it is still `old`.
pub(crate) fn replace_change(
    store: &dyn Records,
    old: Option<&Change>,
    new: &Change,
) -> Result<bool, StoreError> {
    let replaces = new.configuration.replaces;
    let state_key = key("next", replaces);
    let replace_state = |old: Option<&str>| store.replace_note(&state_key, old, &state_text(new));

    // If the caller has seen no change, the store may still have a state without its configuration.
    let unseen_state = if old.is_none() { store.note(&state_key)? } else { None };
    let is_written = match unseen_state {
        None => {
            put_configuration(store, new)?;
            replace_state(old.map(state_text).as_deref())?
        }
        // Another process has written a whole change meanwhile, or the caller has read a replica.
        Some(text)
            if change_from_state(store, replaces, &text, Records::confirmed_note)?.is_some() =>
        {
            false
        }
        Some(text) => {
            // A failover has left a state without its configuration. Writing the configuration
            // first would make that old state valid again, and readers would not learn that the
            // store had lost the change. So here the state is replaced first.
            let is_replaced = replace_state(Some(&text))?;
            if is_replaced {
                put_configuration(store, new)?;
            }
            is_replaced
        }
    };

    if is_written {
        store.known().remember(new);
    }
    Ok(is_written)
}

/// Reads the change that ends this namespace, and remembers it. If this process knows a later state
/// than the store, the call writes that state back.
pub(crate) fn sync_change(
    store: &dyn Records,
    namespace: Name,
) -> Result<Option<Change>, StoreError> {
    for _ in 0..TRIES {
        // Read this process's memory before the store. In the other order, another thread could
        // advance the change in between, and the store would seem to have lost that. An undecided
        // proposal is left out, because the operator's command writes it back itself.
        let remembered =
            store.known().change_ending(namespace).filter(|change| change.stage != Stage::Voting);
        let stored = stored_change(store, namespace)?;

        if let (Some(remembered), Some(stored)) = (&remembered, &stored)
            && are_conflicting(remembered, stored)
        {
            let why = format!(
                "has forgotten the change of {namespace} that this process follows, and has made \
                 another; restart the process, and check the ids with `idgen verify`"
            );
            return Err(Remedy::Redeploy.error(&store.place(), why));
        }

        let is_ahead_of_store = |remembered: &Change| {
            stored.as_ref().is_none_or(|stored| remembered.rank() > stored.rank())
        };
        let Some(forgotten) = remembered.filter(is_ahead_of_store) else {
            if let Some(change) = &stored {
                store.known().remember(change);
            }
            return Ok(stored);
        };

        check_open(store)?;
        if replace_change(store, stored.as_ref(), &marked_as_forgotten(store, forgotten))? {
            return Ok(store.known().change_ending(namespace));
        }
    }
    Err(contention_error(store))
}

/// Whether two different changes of one namespace have both become final. A recalled change lacks
/// some details, so it may differ from the real one without a conflict.
fn are_conflicting(one: &Change, other: &Change) -> bool {
    let is_final_vote = |change: &Change| change.stage == Stage::Final && change.serial != RECALLED;
    is_final_vote(one) && is_final_vote(other) && one.configuration != other.configuration
}

/// Reads the change that created this namespace, so that the process knows its configuration.
pub(crate) fn learn_origin(store: &dyn Records, namespace: Name) -> Result<(), StoreError> {
    if let Some(origin) = configuration(store, namespace)? {
        sync_change(store, origin.replaces)?;
    }
    Ok(())
}

/// Rebuilds a voted change of the layout from the process's configuration file, and writes it to
/// the store if that has lost the vote.
pub(crate) fn recall(store: &dyn Records, succession: &Succession) -> Result<(), StoreError> {
    for configuration in Configuration::recalled(succession, store.own_window()) {
        if !has_lost_vote(store, &configuration)? {
            continue;
        }

        let replaces = configuration.replaces;
        let change = Change { configuration, stage: Stage::Final, serial: RECALLED, restored: 0 };
        put_configuration(store, &change)?;
        // If the write is refused, another process has just written the change back.
        store.replace_note(&key("next", replaces), None, &state_text(&change))?;
    }
    Ok(())
}

/// Whether this configuration is in force, and the store seems to have forgotten the vote for it.
fn has_lost_vote(store: &dyn Records, voted: &Configuration) -> Result<bool, StoreError> {
    let Configuration { replaces, namespace, at, .. } = *voted;
    if store.wall() < at {
        return Ok(false);
    }

    let knows_vote =
        configuration(store, namespace)?.is_some() || store.note(&key("next", replaces))?.is_some();
    if knows_vote {
        return Ok(false);
    }

    // If the old namespace is in use and has had no loss since the time of the change, the store
    // cannot have forgotten the vote. It never held one.
    let is_intact =
        |old: Contents| old.last_loss.is_none_or(|loss| loss < at) && !old.nodes.is_empty();
    Ok(!store.contents(replaces)?.is_some_and(is_intact))
}

/// Makes every holder in a namespace see the change that ends it, and returns its greatest mark.
///
/// Every start in a later namespace needs that mark. So if there are many records, the first start
/// leaves a note. The note is valid until the store forgets the change.
pub(crate) fn interrupt_and_read_last_mark(
    store: &dyn Records,
    namespace: Name,
    change: &Change,
) -> Result<u64, StoreError> {
    let key = key("ended", namespace);
    let Change { serial, restored, .. } = change;
    let version_prefix = format!("{serial} {restored} ");

    // The note is only a cache, so an outdated or malformed one is ignored.
    let old = store.note(&key)?;
    if let Some(text) = &old
        && let Some(mark) = text.strip_prefix(&version_prefix)
        && let Ok(mark) = mark.parse()
    {
        return Ok(mark);
    }

    store.interrupt(namespace)?;
    let Some(contents) = store.contents(namespace)? else { return Ok(0) };
    let mark = contents.nodes.iter().map(|node| node.record.mark).max().unwrap_or(0);

    // A folder gets no note, because its two copies can lose their files separately.
    if !contents.is_from_folder() && contents.nodes.len() > MANY_RECORDS {
        store.replace_note(&key, old.as_deref(), &format!("{version_prefix}{mark}"))?;
    }
    Ok(mark)
}

/// Marks a change as one that the store had forgotten.
pub(crate) fn marked_as_forgotten(store: &dyn Records, change: Change) -> Change {
    let nanos = u64::try_from(store.wall().as_nanos()).unwrap_or(0);

    // Readers detect a new loss by a new value, so it must grow even if the clock is behind.
    Change { restored: nanos.max(change.restored + 1), ..change }
}

/// Gives the change that ends a namespace the stage that `decide` returns, by compare-and-set.
pub(crate) fn advance_stage(
    store: &dyn Records,
    namespace: Name,
    decide: impl Fn(Option<&Change>) -> Result<Stage, StoreError>,
) -> Result<Change, StoreError> {
    for _ in 0..TRIES {
        let old = sync_change(store, namespace)?;
        let stage = decide(old.as_ref())?;

        // Not reached in practice: each caller's `decide` fails if there is no change.
        let Some(old) = old else { break };

        let new = Change { stage, ..old.clone() };
        if new == old || replace_change(store, Some(&old), &new)? {
            return Ok(new);
        }
    }
    Err(contention_error(store))
}

/// The format that a namespace needs in this fleet. One that ends at a voted change is fenced.
pub(crate) fn format_of(
    store: &dyn Records,
    namespace: Name,
    fleet: &Fleet,
) -> Result<u64, StoreError> {
    let is_bound = stored_change(store, namespace)?.is_some_and(|change| change.is_binding());
    Ok(if is_bound { FENCED } else { fleet.format() })
}

/// Fails if a namespace is fenced, but the store shows no reason for that: no range, no move and no
/// change. It must then have lost that record.
pub(crate) fn check_format_has_reason(
    store: &dyn Records,
    fleet: &Fleet,
    namespace: Name,
    format: u64,
) -> Result<(), StoreError> {
    if format == PLAIN || fleet.nodes.is_some() || sync_change(store, namespace)?.is_some() {
        return Ok(());
    }
    let why = format!(
        "had a range of node ids or a seal, and has lost that record; if the fleet has moved, \
         use its new store; otherwise set the range again with {}; if it never had one, it has \
         failed over during a vote or a move, and RANGE is `all`",
        Remedy::Range(None).text(&flag(store))
    );
    Err(Remedy::Range(None).error(&store.place(), why))
}

/// Copies the changes that begin and end a namespace, and those before them. A later state of the
/// target stays.
pub(crate) fn copy(from: &dyn Records, to: &dyn Records, name: Name) -> Result<(), StoreError> {
    for name in lineage(from, name)? {
        if let Some(change) = stored_change(from, name)?
            && stored_change(to, name)?.is_none_or(|in_target| in_target.rank() <= change.rank())
        {
            put_configuration(to, &change)?;
            put_note(to, &key("next", name), &state_text(&change))?;
        }
    }
    Ok(())
}

/// The node ids that the store grants, without those that it sets aside for outages.
pub(crate) fn usual_nodes(
    store: &dyn Records,
    realm: &Realm,
) -> Result<RangeInclusive<u64>, StoreError> {
    let fleet = store.fleet()?;
    let all = GrantedNodes::of_store(fleet.nodes, &realm.scheme().layout, store)?;
    let (usual, _reserved) = all.split(realm, fleet.reserve());
    Ok(usual.nodes)
}

pub(crate) fn is_ballot(key: &str) -> bool {
    key.starts_with("vote-")
}

fn ballot_key(namespace: Name, node: u64) -> String {
    format!("{}-{node}", key("vote", namespace))
}

/// Records the ballot of the holder of this block.
pub(crate) fn cast(
    store: &dyn Records,
    namespace: Name,
    block: Block,
    Ballot { is_yes, reason, about: (serial, term) }: &Ballot,
) -> Result<(), StoreError> {
    let is_plain = |letter: &char| letter.is_ascii_graphic() || *letter == ' ';
    let reason: String = reason.chars().filter(is_plain).take(LONGEST_REASON).collect();

    let text = format!("{serial} {term} {is_yes} {reason}");
    put_note(store, &ballot_key(namespace, block.first()), &text)
}

/// What the present holder of a block has said about this change, if anything.
pub(crate) fn ballot(
    store: &dyn Records,
    namespace: Name,
    node: &Node,
    change: &Change,
) -> Result<Option<Ballot>, StoreError> {
    let note = store.note(&ballot_key(namespace, node.first))?;
    Ok(note.and_then(|text| parse_ballot(&text, change.serial, node.record.term)))
}

/// Reads what `cast` has written. A malformed note, or one about another proposal or from an earlier
/// holder, counts as no ballot.
fn parse_ballot(text: &str, serial: u64, term: u64) -> Option<Ballot> {
    let answer = text.strip_prefix(&format!("{serial} {term} "))?;
    let (is_yes, reason) = answer.split_once(' ')?;
    Some(Ballot { is_yes: is_yes.parse().ok()?, reason: reason.into(), about: (serial, term) })
}

/// The blocks whose holders have voted on the change that ends this namespace.
pub(crate) fn voters(store: &dyn Records, namespace: Name) -> Result<Vec<Block>, StoreError> {
    let change = stored_change(store, namespace)?;
    let contents = store.contents(namespace)?;
    let Some((change, contents)) = change.zip(contents) else {
        return Ok(Vec::new());
    };

    let mut blocks = Vec::new();
    for node in contents.nodes.iter().filter(|node| node.record.has_holder()) {
        if ballot(store, namespace, node, &change)?.is_some() {
            blocks.push(node.block());
        }
    }
    Ok(blocks)
}
