//! The numbered configurations of a namespace, and what a process knows of them.
//!
//! The *fence* is the time at which a voted [change](crate::change) takes effect. A store keeps
//! each configuration as a *note*, a short text under a key.
//!
//! A *holder* is a process with a node id. A *loss* means that the store may have forgotten writes,
//! as after a failover or a restore.

use core::fmt;
use core::ops::RangeInclusive;
use core::time::Duration;

use idgen_address::stem;
use idgen_core::layout::Layout;
use idgen_core::succession::{AfterEnd, Predecessor, Succession, SuccessionError};
use idgen_core::{Name, Scheme, Timebase, UnixTime};
use idgen_fork::List;
use serde::{Deserialize, Serialize};

use crate::{Block, Realm, StoreError};

/// What replaces a namespace at a certain time. It has a namespace of its own, and never changes.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Configuration {
    /// Its number. A namespace begins with the configuration 0, which has no record.
    pub number: u32,
    /// The namespace that holds its node ids. The name contains a fingerprint of all other fields.
    pub namespace: Name,
    /// The namespace of the previous configuration.
    pub replaces: Name,
    /// The fence, in whole seconds: old ids have an earlier time, and new ids do not.
    pub at: UnixTime,
    /// How far ahead of the clock its windows may end.
    pub window: Duration,
    /// Its share of the node ids that the store grants; `None` for all of them.
    pub nodes: Option<RangeInclusive<u64>>,
    /// The successor layout; `None` if the ids stay as they are.
    pub ids: Option<NewIds>,
    /// How long after a loss the windows of the previous configuration can last.
    pub(crate) old_wait: Duration,
}

/// The layout of a [`Configuration`] whose ids differ from the previous one's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NewIds {
    /// The layout.
    pub layout: Layout,
    /// The computed epoch, and the tick.
    pub timebase: Timebase,
    /// The new ids lie above all that the old layout can make until this time.
    pub gap_ends: UnixTime,
}

/// A configuration as its note has it. Times are Unix seconds, unless their names say otherwise.
#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Stored {
    /// The number of the configuration.
    n: u32,
    /// The namespace that it replaces.
    of: String,
    at: i64,
    window_ms: u64,
    /// `Configuration::old_wait`.
    old_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    nodes: Option<(u64, u64)>,
    /// The layout, the epoch and the tick in nanoseconds, and the end of the gap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ids: Option<(String, i128, u64, i64)>,
}

impl Configuration {
    /// Whether this can be the name of a configuration's namespace.
    pub(crate) fn is_namespace(name: Name) -> bool {
        // Such a name ends in `-c` and a fingerprint, as in `orders-c1a2b3c4d`.
        Self::stem(name.as_str()) != name.as_str()
    }

    /// The name of a namespace without the ending that a vote gives it. A vote also cuts the name, so
    /// a stem of [`LONGEST_STEM`](Self::LONGEST_STEM) characters may be only a part of the first name.
    #[must_use]
    pub fn stem(name: &str) -> &str {
        stem(name, "-c").unwrap_or(name)
    }

    /// How many characters of a name the namespace of a configuration keeps.
    pub const LONGEST_STEM: usize = 13;

    /// Whether the layout and the tick stay as they are.
    pub(crate) const fn keeps_id_format(&self) -> bool {
        self.ids.is_none()
    }

    /// Gives the configuration the namespace that its other fields call for.
    pub(crate) fn with_own_namespace(self) -> Self {
        let stem = Self::stem(self.replaces.as_str());
        let fingerprint = crc32fast::hash(self.text().as_bytes());
        let name = Name::try_new(&format!("{stem:.*}-c{fingerprint:08x}", Self::LONGEST_STEM));
        // The name is always valid: it is a short prefix of a valid one, with a plain suffix.
        Self { namespace: name.unwrap_or(self.replaces), ..self }
    }

    /// Rebuilds a configuration from a successor's file, for a store that has lost the vote.
    ///
    /// The file does not say which namespace the vote replaced. So this returns the configuration
    /// once for each namespace that it is known to retire. It returns nothing if no vote made the
    /// successor.
    pub(crate) fn recalled(succession: &Succession, window: Duration) -> Vec<Self> {
        let old = *succession.predecessor();
        let new = *succession.successor();
        if !Self::is_namespace(new.name) {
            return Vec::new();
        }

        // The file reserves old ids up to the end of the gap, so its last old id tells that time.
        let Some(gap_ends) = succession.time(old.last_id.into()) else { return Vec::new() };
        let Some(timebase) = new.timebase else { return Vec::new() };

        // The file has no number, range or window. Assume the first vote, all node ids, and this
        // process's window.
        let replacing = |replaces| Self {
            number: 1,
            namespace: new.name,
            replaces,
            at: succession.change(),
            window,
            nodes: None,
            ids: Some(NewIds { layout: new.layout, timebase, gap_ends }),
            old_wait: window,
        };
        Self::retired_namespaces(old.scheme.name, new.name).into_iter().map(replacing).collect()
    }

    /// The namespaces that the voted namespace `successor` has replaced, as far as the names tell.
    fn retired_namespaces(predecessor: Name, successor: Name) -> Vec<Name> {
        let stem = Self::stem(successor.as_str());
        let mut retired = Vec::new();

        // The stem is the name of the fleet's first namespace, unless a vote may have cut it.
        // A stem that is not a valid name never was a namespace.
        if stem.len() < Self::LONGEST_STEM
            && let Ok(first) = Name::try_new(stem)
        {
            retired.push(first);
        }

        // The predecessor's name counts only if a vote can have derived the new name from it.
        let old_stem = format!("{:.*}", Self::LONGEST_STEM, Self::stem(predecessor.as_str()));
        if old_stem == stem {
            retired.push(predecessor);
        }
        retired
    }

    /// The text of the configuration's note.
    pub(crate) fn text(&self) -> String {
        let seconds = |time: UnixTime| i64::try_from(time.as_millis() / 1_000).unwrap_or(i64::MAX);
        let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);

        let stored = Stored {
            n: self.number,
            of: self.replaces.to_string(),
            at: seconds(self.at),
            window_ms: millis(self.window),
            old_ms: millis(self.old_wait),
            nodes: self.nodes.clone().map(RangeInclusive::into_inner),
            ids: self.ids.map(|NewIds { layout, timebase, gap_ends }| {
                let epoch = timebase.epoch().as_nanos();
                let tick = timebase.tick_nanos();
                (layout.to_string(), epoch, tick, seconds(gap_ends))
            }),
        };

        // Serializing cannot fail: the record consists of numbers and strings.
        serde_json::to_string(&stored).unwrap_or_default()
    }

    /// Reads the note of this namespace. Returns `None` if the text is not the one that the name was
    /// made from.
    pub(crate) fn parse(namespace: Name, text: &str) -> Option<Self> {
        let parsed = Self::read(namespace, text)?.with_own_namespace();
        if parsed.namespace == namespace { Some(parsed) } else { None }
    }

    /// Like [`parse`](Self::parse), without checking that the name fits the text.
    /// Returns `None` for any malformed field, because the caller treats them all alike.
    pub(crate) fn read(namespace: Name, text: &str) -> Option<Self> {
        let Stored { n, of, at, window_ms, old_ms, nodes, ids } =
            serde_json::from_str(text).ok()?;

        let ids = match ids {
            None => None,
            Some((layout, epoch_nanos, tick_nanos, gap_ends)) => {
                let epoch = UnixTime::from_nanos(epoch_nanos);
                let tick = Duration::from_nanos(tick_nanos);
                Some(NewIds {
                    layout: layout.parse().ok()?,
                    timebase: Timebase::try_new(epoch, tick).ok()?,
                    gap_ends: UnixTime::from_seconds(gap_ends),
                })
            }
        };

        Some(Self {
            number: n,
            namespace,
            replaces: Name::try_new(&of).ok()?,
            at: UnixTime::from_seconds(at),
            window: Duration::from_millis(window_ms),
            nodes: nodes.map(|(first, last)| first..=last),
            ids,
            old_wait: Duration::from_millis(old_ms),
        })
    }

    /// The realm that replaces `old`. A successor layout has the name of its namespace.
    #[must_use]
    pub fn realm(&self, old: &Realm) -> Realm {
        match self.ids {
            Some(ids) => Realm::of(self.successor(ids, old.scheme())),
            None => old.named(self.namespace),
        }
    }

    /// Both layouts, or `None` if the ids stay as they are.
    ///
    /// # Errors
    /// If the new ids can equal those of `old`.
    pub fn succession(&self, old: &Scheme) -> Result<Option<Succession>, SuccessionError> {
        let Some(ids) = self.ids else { return Ok(None) };

        // The old ids run from the id 0 to the last one before the end of the gap.
        let predecessor = Predecessor::until(*old, 0, ids.gap_ends, AfterEnd::Stop)?;
        Succession::new(predecessor, self.successor(ids, old), self.at).map(Some)
    }

    /// The first tick of this realm that begins at the fence or later.
    pub(crate) fn fence_tick(&self, realm: &Realm) -> u64 {
        // Round up: take the tick after the one that contains the last nanosecond before the fence.
        let before = UnixTime::from_nanos(self.at.as_nanos() - 1);
        realm.tick_at(before).map_or(u64::MAX, |tick| tick.saturating_add(1))
    }

    /// How long before the fence a holder may take its new reserve, which makes the change final.
    /// If the store loses writes before then, the waits of both namespaces are over by the fence.
    pub(crate) fn reserve_lead(&self) -> Duration {
        4 * self.old_wait.max(self.window)
    }

    /// The node ids of `granted` that the configuration keeps. The range may be empty.
    pub(crate) fn kept_nodes(&self, granted: &RangeInclusive<u64>) -> RangeInclusive<u64> {
        let Some(voted) = &self.nodes else { return granted.clone() };
        let first = *voted.start().max(granted.start());
        let last = *voted.end().min(granted.end());
        first..=last
    }

    const fn successor(&self, ids: NewIds, old: &Scheme) -> Scheme {
        Scheme { name: self.namespace, layout: ids.layout, timebase: Some(ids.timebase), ..*old }
    }
}

/// The progress of a [`Change`].
///
/// The order of the variants matters. If two copies of a proposal differ, as after a failover, the
/// one with the later variant wins. So an abort overrides a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Stage {
    /// The holders vote. Nothing has changed.
    Voting,
    /// The old namespace grants nothing past the fence. An operator can still abort.
    Committed,
    /// The change was cancelled, and the old namespace stays in use.
    Aborted,
    /// The new namespace grants windows, so the change cannot be aborted.
    Final,
}

/// The latest proposal to replace a namespace.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change {
    /// What was proposed.
    pub configuration: Configuration,
    /// What has become of it.
    pub stage: Stage,
    /// Identifies the proposal. It grows with each proposal for the namespace.
    pub(crate) serial: u64,
    /// When a process last wrote the change back because the store had forgotten it, in Unix
    /// nanoseconds by its clock, or 0.
    pub(crate) restored: u64,
}

impl Change {
    /// Whether the old namespace ends at the fence.
    #[must_use]
    pub const fn is_binding(&self) -> bool {
        matches!(self.stage, Stage::Committed | Stage::Final)
    }

    pub(crate) const fn is_aborted(&self) -> bool {
        matches!(self.stage, Stage::Aborted)
    }

    /// Whether the store has ever lost the change, so that a process wrote it back.
    pub(crate) const fn was_forgotten(&self) -> bool {
        self.restored != 0
    }

    /// Returns a sort key that decides which of two records of a namespace's change is newer. It
    /// compares the proposals' serial numbers, and then their stages. A final change outranks all
    /// others, because its windows are in use even if a store has forgotten it.
    pub(crate) fn rank(&self) -> (bool, u64, Stage) {
        (self.stage == Stage::Final, self.serial, self.stage)
    }

    /// The error of the old namespace, from the fence on.
    pub(crate) fn replaced_error(&self) -> StoreError {
        let Configuration { replaces: namespace, number, at, .. } = self.configuration;
        StoreError::Replaced { namespace, number, at }
    }
}

/// The changes that this process has read from a store, the latest for each namespace.
///
/// A forked child must inherit them: it goes on in its parent's namespace, and only a process that
/// knows the change can write it back. So this is a list that only grows, and needs no lock.
#[derive(Debug, Default)]
pub struct Known(List<Change>);

impl Known {
    /// The change that ends this namespace, in any stage.
    pub(crate) fn change_ending(&self, namespace: Name) -> Option<Change> {
        // Of equal ranks, this takes the one that was read last.
        let states = self.states().filter(|change| change.configuration.replaces == namespace);
        states.max_by_key(|change| change.rank()).cloned()
    }

    /// The change that begins this namespace, in any stage.
    pub(crate) fn change_beginning(&self, namespace: Name) -> Option<Change> {
        let begins_namespace = |change: &Change| change.configuration.namespace == namespace;
        let last_read = self.states().filter(|change| begins_namespace(change)).last()?;

        // A later proposal for the same old namespace may have replaced that change.
        self.change_ending(last_read.configuration.replaces).filter(begins_namespace)
    }

    /// The namespace that this one has come from by changes, or else itself.
    #[must_use]
    pub fn first_namespace(&self, namespace: Name) -> Name {
        match self.change_beginning(namespace) {
            Some(origin) => self.first_namespace(origin.configuration.replaces),
            None => namespace,
        }
    }

    /// Keeps a change, unless another thread has just read a later state.
    pub(crate) fn remember(&self, change: &Change) {
        let known = self.change_ending(change.configuration.replaces);
        let is_newer = known.is_none_or(|known| known != *change && known.rank() <= change.rank());
        if is_newer {
            self.0.push(change.clone());
        }
    }

    /// Every state that was remembered, the oldest first.
    pub(crate) fn states(&self) -> impl Iterator<Item = &Change> {
        self.0.iter()
    }
}

/// What a holder says about a [`Change`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Ballot {
    /// Before the change: whether the holder can follow. Afterwards: whether its own settings name
    /// the new configuration.
    pub is_yes: bool,
    /// Why.
    pub reason: String,
    /// The change's serial number, and the holder's term.
    pub(crate) about: (u64, u64),
}

/// A store's part in [changes of configuration](crate::change). Only this crate's stores have one.
#[expect(clippy::missing_errors_doc, reason = "each method fails if the store does not answer")]
pub trait Changes: Send + Sync + fmt::Debug {
    /// What this process has read so far.
    fn known(&self) -> &Known;

    /// The longest window that this process's own settings name.
    fn own_window(&self) -> Duration;

    /// The node ids that the store grants outside its reserve, before a configuration narrows them.
    fn usual_nodes(&self, realm: &Realm) -> Result<RangeInclusive<u64>, StoreError>;

    /// Records the ballot of the holder of this block.
    fn cast(&self, namespace: Name, block: Block, ballot: &Ballot) -> Result<(), StoreError>;

    /// Writes a voted change of the layout back from the successor's file, if a server has lost it.
    /// Processes with older settings then follow, or stop.
    fn recall(&self, _: &Succession) -> Result<(), StoreError> {
        Ok(())
    }

    /// Creates a namespace, or records its loss, so that its wait is over when it is needed.
    fn prepare(&self, realm: &Realm) -> Result<(), StoreError>;

    /// Makes every holder in a namespace read the notes before it uses another window, even if the
    /// store loses them meanwhile.
    fn interrupt(&self, namespace: Name) -> Result<(), StoreError>;

    /// Keeps programs that know no changes out of a namespace, or lets them in again. Holders that
    /// have voted go on undisturbed.
    fn set_fenced(&self, namespace: Name, is_fenced: bool) -> Result<(), StoreError>;
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The text and the name are stored, so they must stay as they are.
    #[test]
    fn a_configuration_is_read_only_under_its_own_name() {
        let text = r#"{"n":1,"of":"snowflake","at":1798761600,"window_ms":10000,"old_ms":12000,"nodes":[0,511],"ids":["unused=1:tick=43:node=10:sequence=10",904694400000000000,1000000,1801353600]}"#;
        let name = Name::try_new(&format!("snowflake-c{:08x}", crc32fast::hash(text.as_bytes())));
        let read = Configuration::parse(name.unwrap(), text).unwrap();
        assert_eq!((read.text(), read.nodes.clone()), (text.into(), Some(0..=511)));
        assert_eq!(Configuration::parse(read.namespace, &text.replace("511", "512")), None);
        let next = Configuration { replaces: read.namespace, ..read }.with_own_namespace();
        assert!(
            next.namespace.as_str().starts_with("snowflake-c") && next.namespace != next.replaces
        );
        assert!(Configuration::is_namespace(next.namespace));
    }
}
