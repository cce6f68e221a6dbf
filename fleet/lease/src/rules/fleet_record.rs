//! The record that a store keeps about its fleet.
//!
//! A *fleet* is the set of processes that take their node ids from one store. The record has the
//! fleet's identity, the range of node ids that the store grants, the part of them that is set
//! aside for outages (the *reserve*), and the store's state in a move to another server. It is one
//! of the store's *notes*, which are short strings under a key.
//!
//! A move first *seals* its source, which then grants nothing more. The target is *arriving* until
//! the copy is complete. Two random numbers keep overlapping attempts apart: `seal` identifies the
//! move, and `arrival` its target. The type that holds this state is called [`Door`].
//!
//! A *window* is a span of time in which a holder may issue ids with its node id. The reserve has
//! windows that outlast an outage. All other node ids have short ones, the *usual* windows.

use idgen_address::{FleetId, Nodes, Reserve};
use idgen_core::UnixTime;
use serde::{Deserialize, Serialize};

use super::reserve::{Recorded, Stage};
use crate::{Remedy, StoreError};

/// The format number of a namespace without a range of node ids, a move or a vote.
pub(crate) const PLAIN: u64 = 1;

/// The format number of a namespace whose users must obey the [`Fleet`] record. If a store loses that
/// record, this number reveals the loss, and so no process takes node ids outside the range.
pub(crate) const FENCED: u64 = 2;

/// The most bytes of the target's address that the source of a move records.
const LONGEST_ADDRESS: usize = 56;

/// The most bytes that a [note](crate::fleet::Records) can have.
pub(crate) const LONGEST_NOTE: usize = 255;

/// What a store records about its fleet. A store without the record has the default value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Fleet {
    /// The identity, if `idgen store setup` has created one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<FleetId>,
    /// The node ids that the store grants. `None`, if no range was ever set, means all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nodes: Option<Nodes>,
    /// The reserve and its stage. A record with a reserve also has a range.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reserve: Option<Recorded>,
    /// When the range or the reserve was last set, in Unix seconds. It grows with each change, so a
    /// running process can tell a newer record from one that a restore has brought back. It starts
    /// at 0, and [taking the range from an address](Self::or_from_address) does not change it.
    pub(crate) set_at: u64,
    /// The store's state in a move, which decides whether it grants anything.
    pub door: Door,
}

/// A store's state in a [move](crate::moving) of its fleet. Only an `Open` store grants anything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Door {
    /// The store is in use.
    #[default]
    Open,
    /// The store is the source of a move.
    Sealed {
        /// A random number that identifies the move.
        seal: u64,
        /// The target's address, without login and options.
        to: String,
        /// The `arrival` of the only target that may open. It is `None` until the copy is complete.
        arrival: Option<u64>,
    },
    /// The store is the target of a move that is not complete.
    Arriving {
        /// The source's `seal`.
        seal: u64,
        /// A random number that identifies this target.
        arrival: u64,
        /// A fingerprint of the source's address.
        source: String,
    },
}

impl Fleet {
    /// Whether a program that does not read this record must be kept out of the store.
    #[must_use]
    pub fn restricts(&self) -> bool {
        self.door != Door::Open
            || self.nodes.is_some_and(|nodes| nodes != Nodes::All)
            || self.reserve.is_some()
    }

    /// The reserve whose node ids are set aside, even if it has ended.
    #[must_use]
    pub fn reserve(&self) -> Option<Reserve> {
        self.reserve.map(|recorded| recorded.reserve)
    }

    /// The reserve if it grants windows, and the time from which they may be used.
    #[must_use]
    pub fn open_reserve(&self) -> Option<(Reserve, UnixTime)> {
        let Recorded { reserve, stage: Stage::Open(from) } = self.reserve? else { return None };
        Some((reserve, UnixTime::from_seconds(from.cast_signed())))
    }

    /// If the reserve has ended, the time at which its last window ends.
    #[must_use]
    pub fn end_of_reserve(&self) -> Option<UnixTime> {
        let Stage::Ended(ends_at) = self.reserve?.stage else { return None };
        Some(UnixTime::from_seconds(ends_at.cast_signed()))
    }

    /// Returns this record with the range and the reserve that an address names, unless it has a
    /// range already. The reserve is open at once. If the store has granted node ids before, their
    /// usual windows may still cover the reserve. A caller that stores the result must then delay
    /// the reserve: see [`with_reserve_after`](Self::with_reserve_after).
    pub(crate) fn or_from_address(&self, nodes: Option<Nodes>, reserve: Option<Reserve>) -> Self {
        if self.nodes.is_some() {
            return self.clone();
        }

        // A record with a reserve always has a range.
        let nodes = if reserve.is_some() { nodes.or(Some(Nodes::All)) } else { nodes };
        let reserve = reserve.map(|reserve| Recorded { reserve, stage: Stage::Open(0) });
        Self { nodes, reserve, ..self.clone() }
    }

    /// Returns this record with an open reserve delayed until after `time`. Changes nothing if the
    /// reserve is not open, or begins late enough already.
    ///
    /// While a store lacks this record after a loss, it can grant the reserve's node ids with usual
    /// windows. The process that writes the record back passes the time at which those are over.
    pub(crate) fn with_reserve_after(mut self, time: Option<UnixTime>) -> Self {
        let Some(time) = time else { return self };
        // A time before 1970 delays nothing.
        let second = u64::try_from(time.as_millis() / 1_000 + 1).unwrap_or(0);

        if let Some(Recorded { stage: Stage::Open(from), .. }) = &mut self.reserve
            && second > *from
        {
            *from = second;
            // Other processes must prefer this record to the one that they remember.
            self.set_at += 1;
        }
        self
    }

    /// The value of `set_at` for a change at this time.
    pub(crate) fn next_set_at(&self, now: UnixTime) -> u64 {
        u64::try_from(now.as_millis() / 1_000).unwrap_or(0).max(self.set_at + 1)
    }

    /// Merges the store's record with `remembered`, the one that this process has seen before.
    ///
    /// If the store returns an older record, as after a restore from a backup, the result keeps the
    /// newer range and reserve. With the older ones, the store would grant node ids that belong to
    /// another store or to the reserve by now. The state of a move always comes from the store.
    pub(crate) fn merged_with(&self, remembered: &Self) -> Self {
        // No command removes a range, so a record without one is never the newer. `set_at` alone
        // would miss that if `remembered` has its range from an address, because both times are then 0.
        let is_outdated = self.nodes.is_none() || self.set_at < remembered.set_at;
        let newer = if is_outdated { remembered } else { self };

        let is_active = |reserve: &Recorded| !matches!(reserve.stage, Stage::Ended(_));
        let was_ended = !newer.reserve.as_ref().is_some_and(is_active);
        let reserve = match self.reserve.filter(is_active) {
            // The operator had ended the reserve, but the store has gone back to a time before
            // that. The revived reserve may have granted windows that last beyond the known end.
            // `Changing` stops further grants and keeps the node ids aside, until the operator ends
            // the reserve again.
            Some(revived) if was_ended => Some(Recorded { stage: Stage::Changing, ..revived }),
            _ => newer.reserve,
        };

        Self {
            id: self.id.or(remembered.id),
            nodes: newer.nodes,
            reserve,
            set_at: newer.set_at,
            door: self.door.clone(),
        }
    }

    /// How many bytes of the target's address fit into this record when it is the source of a move.
    pub(crate) fn room_for_address(&self) -> usize {
        let door = Door::Sealed { seal: u64::MAX, to: String::new(), arrival: Some(u64::MAX) };
        // Serializing cannot fail: the record consists of numbers and strings.
        let text = serde_json::to_string(&Self { door, ..self.clone() }).unwrap_or_default();
        LONGEST_NOTE.saturating_sub(text.len()).min(LONGEST_ADDRESS)
    }

    /// The format that the store's namespaces need.
    pub(crate) fn format(&self) -> u64 {
        if self.restricts() { FENCED } else { PLAIN }
    }

    /// Fails if the store at `place` is the source of a move, or the target of an unfinished one.
    pub(crate) fn check_not_moving(&self, place: &str) -> Result<(), StoreError> {
        match &self.door {
            Door::Open => Ok(()),
            Door::Sealed { to, .. } => {
                Err(StoreError::Moved { place: place.into(), to: to.clone() })
            }
            Door::Arriving { .. } => Err(unfinished_move(place)),
        }
    }
}

/// The error of a store that is [arriving](Door::Arriving).
pub(crate) fn unfinished_move(place: &str) -> StoreError {
    let advice = Remedy::FinishMove.text("");
    let why = format!("is the target of a move that is not complete; {advice}");
    Remedy::FinishMove.error(place, why)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_of_a_reserve_that_a_loss_has_undone_begins_again() {
        let reserve = Reserve::new(core::time::Duration::from_secs(3_600)).unwrap();
        let record = |stage: Option<Stage>, set_at| {
            let reserve = stage.map(|stage| Recorded { reserve, stage });
            Fleet { nodes: Some(Nodes::All), reserve, set_at, ..Fleet::default() }
        };
        for remembered in [record(Some(Stage::Ended(9)), 2), record(None, 2)] {
            let restored = record(Some(Stage::Open(0)), 1).merged_with(&remembered);
            assert_eq!(restored, record(Some(Stage::Changing), 2));
            assert_eq!(restored.merged_with(&remembered), restored);
            assert_eq!(Fleet::default().merged_with(&remembered), remembered);
        }
    }

    /// The text is stored, so it must stay readable. MySQL's column holds 255 characters.
    #[test]
    fn the_longest_record_fits_every_store() {
        let reserve = Reserve::new(core::time::Duration::from_secs(604_800)).unwrap();
        let mut fleet = Fleet {
            id: Some(FleetId::new(7)),
            nodes: Some(Nodes::Range(u64::MAX, u64::MAX)),
            reserve: Some(Recorded { reserve, stage: Stage::Ended(u32::MAX.into()) }),
            set_at: u32::MAX.into(),
            door: Door::Open,
        };
        let seal = u64::MAX;
        let to = "x".repeat(fleet.room_for_address());
        assert!(to.len() >= "...01234567".len(), "no room for the hash of an address: {to}");
        fleet.door = Door::Sealed { seal, to, arrival: Some(seal) };
        let text = serde_json::to_string(&fleet).unwrap();
        assert!(text.len() <= 255, "{}: {text}", text.len());
        assert!(text.starts_with(r#"{"id":"0000000000000007","nodes":{"range":[1844"#), "{text}");
        assert_eq!(serde_json::from_str::<Fleet>(&text).unwrap(), fleet);
    }
}
