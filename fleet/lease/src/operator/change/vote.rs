//! The operator's part of a change: proposes it, counts the votes, and commits or aborts.
//!
//! The *fence* is the time at which a voted [change](crate::change) takes effect. A *holder* is a
//! process with a node id. A *loss* means that the server may have forgotten writes, as after a
//! failover or a restore.

use core::time::Duration;

use idgen_core::{Name, UnixTime};

use super::proposal::{CurrentState, Proposal};
use super::status::{Voter, holders, latest_time, present};
use crate::rules::configuration::{Change, Configuration, Stage};
use crate::rules::margins::after;
use crate::rules::records::{Records, check_open, flag};
use crate::rules::stored_scheme::is_same_space;
use crate::stores::notes::{
    advance_stage, configuration, marked_as_forgotten, replace_change, stored_change, sync_change,
};
use crate::{Realm, Remedy, StoreError};

/// A vote that is under way. If it is dropped undecided, the fleet goes on as it is.
#[derive(Clone, Debug)]
pub struct Vote {
    change: Change,
    /// The realm that the change replaces.
    realm: Realm,
    /// How long before the fence the change must be committed.
    commit_lead: Duration,
    /// When the vote stops waiting for silent holders.
    deadline: UnixTime,
    voters: Vec<Voter>,
}

impl Vote {
    /// Records a proposal for the configuration that is in force. Holders vote at their next renewal.
    ///
    /// # Errors
    /// If the store cannot be reached or takes part in a move, if another change is under way, or if
    /// the proposal cannot work.
    pub fn open(
        store: &dyn Records,
        realm: &Realm,
        proposal: &Proposal,
    ) -> Result<Self, StoreError> {
        let fleet = check_open(store)?;
        let requested_realm = realm;
        let realm = present(store, realm)?;
        let namespace = realm.namespace();
        let refuse = |why: &str| refusal(store, "change", namespace, why);

        let contents = store.contents(namespace)?.ok_or_else(|| {
            refuse("it has no records; check the scheme and the store, or start a process first")
        })?;
        if !is_same_space(&contents.realm, &realm.describe()) {
            return Err(refuse(&format!("it has {}; pass that scheme", contents.realm)));
        }

        // A namespace has one change at a time. Only an aborted one may be replaced.
        let old = stored_change(store, namespace)?;
        if old.as_ref().is_some_and(|old| old.stage != Stage::Aborted) {
            let abort =
                Remedy::Abort.text(&format!("{} {}", requested_realm.arguments(), flag(store)));
            let why = format!("another change is under way; wait for it, or end it with {abort}");
            return Err(
                Remedy::Abort.error(&store.place(), format!("cannot change {namespace}: {why}"))
            );
        }

        let origin = configuration(store, namespace)?;
        let now = latest_time(store, Some(&contents));
        let keeps_id_format = proposal.layout.is_none() && proposal.tick.is_none();
        let inherited_wait =
            if keeps_id_format { forgotten_wait(store, namespace)? } else { Duration::ZERO };
        let current = CurrentState {
            realm: &realm,
            requested_scheme: requested_realm.scheme(),
            origin: origin.as_ref(),
            contents: &contents,
            fleet: &fleet,
            now,
            inherited_wait,
        };
        let configuration = proposal.configuration(&current).map_err(|why| refuse(&why))?;
        store.check_successor(namespace)?;
        let commit_lead = current.commit_lead(configuration.window);

        let millis = u64::try_from(now.as_millis()).unwrap_or(0);
        // The serial number is a time, so that it also grows if the store has lost earlier
        // proposals.
        let serial = millis.max(old.as_ref().map_or(0, |old| old.serial + 1));
        let change = Change { configuration, stage: Stage::Voting, serial, restored: 0 };
        if !replace_change(store, old.as_ref(), &change)? {
            return Err(refuse("another process has just proposed a change"));
        }

        let deadline = after(now, proposal.wait);
        let voters = Vec::new();
        Ok(Self { change, realm, commit_lead, deadline, voters })
    }

    /// What the vote is about.
    #[must_use]
    pub const fn configuration(&self) -> &Configuration {
        &self.change.configuration
    }

    /// The realm that the change replaces.
    #[must_use]
    pub const fn realm(&self) -> &Realm {
        &self.realm
    }

    /// The live holders at the last [count](Self::count).
    #[must_use]
    pub fn voters(&self) -> &[Voter] {
        &self.voters
    }

    /// Whether it is too late to commit, by this machine's clock.
    #[must_use]
    pub fn is_late(&self, store: &dyn Records) -> bool {
        after(store.wall(), self.commit_lead) > self.configuration().at
    }

    /// Reads the ballots. Returns whether the vote is over, because every holder has voted or the
    /// time is up. If the store has forgotten the proposal, the call records it again.
    ///
    /// # Errors
    /// If the store cannot be reached; call it again then. Also if the change was aborted.
    pub fn count(&mut self, store: &dyn Records) -> Result<bool, StoreError> {
        let namespace = self.realm.namespace();
        let stored = sync_change(store, namespace)?;
        let is_forgotten = stored.as_ref().is_none_or(|stored| stored.rank() < self.change.rank());
        if is_forgotten {
            check_open(store)?;

            // If another process writes first, the next count sees its state.
            replace_change(
                store,
                stored.as_ref(),
                &marked_as_forgotten(store, self.change.clone()),
            )?;
            return Ok(false);
        }
        self.check_is_open(store, stored.as_ref())?;

        let contents = store.contents(namespace)?;
        self.voters = holders(store, namespace, contents.as_ref(), Some(&self.change))?;
        let now = latest_time(store, contents.as_ref());

        // A loss counts as happening now until a process records it. If no process runs, the wait
        // below would never end, so record it here.
        let has_unrecorded_loss =
            contents.as_ref().is_some_and(|contents| contents.last_loss >= Some(contents.now));
        if has_unrecorded_loss {
            // If this fails, the next count tries again.
            let _ = store.prepare(&self.realm);
        }

        // After a loss, running holders are missing from the records until the store's wait is
        // over. A vote that ended before then would pass without them.
        let lists_all_holders = contents.is_some_and(|contents| {
            let wait = contents.reach + Duration::from_secs(1);
            contents.last_loss.is_none_or(|loss| now >= after(loss, wait))
        });
        let have_all_voted = self.voters.iter().all(|voter| voter.ballot.is_some());
        let is_over = lists_all_holders && (have_all_voted || now >= self.deadline);
        Ok(is_over || self.is_late(store))
    }

    /// How many holders can follow.
    #[must_use]
    pub fn in_favour(&self) -> usize {
        let ballots = self.voters.iter().filter_map(|voter| voter.ballot.as_ref());
        ballots.filter(|ballot| ballot.is_yes).count()
    }

    /// Commits the change if every holder of the last count can follow, and otherwise aborts it.
    /// With `may_leave_behind`, more than half of the holders suffice. Returns the new stage.
    ///
    /// # Errors
    /// If the store cannot be reached or has forgotten the proposal; count again then. Also if the
    /// change was aborted, or if it is too late for its time.
    pub fn decide(&self, store: &dyn Records, may_leave_behind: bool) -> Result<Stage, StoreError> {
        let namespace = self.realm.namespace();
        let yes = self.in_favour();
        let all = self.voters.len();
        let has_enough_votes = yes == all || (may_leave_behind && 2 * yes > all);

        check_open(store)?;
        if has_enough_votes && !self.is_late(store) {
            // A new namespace waits as after a loss. Begun now, that wait is over by the fence, even
            // if no process runs until then. If this fails, the first process begins it.
            let _ = store.prepare(&self.configuration().realm(&self.realm));
        }

        let commits = has_enough_votes && !self.is_late_by_either_clock(store)?;
        let stage = if commits { Stage::Committed } else { Stage::Aborted };
        advance_stage(store, namespace, |stored| {
            self.check_is_open(store, stored)?;
            Ok(stage)
        })?;
        if !has_enough_votes {
            return Ok(stage);
        }

        let too_late = || {
            let why =
                "the vote has ended too close to the change, so it is aborted; choose a later time";
            refusal(store, "change", namespace, why)
        };
        if !commits {
            return Err(too_late());
        }

        // Check the time again, because this process may have been paused before its write. Holders
        // may then have got old windows that reach past the fence, so the commit must be undone.
        if self.is_late_by_either_clock(store)? {
            abort(store, &self.realm)?;
            return Err(too_late());
        }

        // Keep out releases that know no votes, which would go on past the fence. Then make each
        // holder read the commit.
        let is_fenced = true;
        store.set_fenced(namespace, is_fenced)?;
        store.interrupt(namespace)?;
        Ok(stage)
    }

    /// Like [`is_late`](Self::is_late), but also asks for the store's time.
    fn is_late_by_either_clock(&self, store: &dyn Records) -> Result<bool, StoreError> {
        let contents = store.contents(self.realm.namespace())?;
        let now = latest_time(store, contents.as_ref());
        Ok(after(now, self.commit_lead) > self.configuration().at)
    }

    /// Fails unless the store has this change, undecided or committed by an earlier attempt.
    fn check_is_open(
        &self,
        store: &dyn Records,
        stored: Option<&Change>,
    ) -> Result<(), StoreError> {
        let stored = match stored {
            Some(stored) if stored.serial >= self.change.serial => stored,
            _ => {
                let place = store.place();
                let source = "it has forgotten the proposal".into();
                return Err(StoreError::Server { doing: "decide the vote", place, source });
            }
        };

        let is_ours = stored.serial == self.change.serial;
        if is_ours && matches!(stored.stage, Stage::Voting | Stage::Committed) {
            return Ok(());
        }
        let why = "the proposal was aborted or replaced meanwhile";
        Err(refusal(store, "change", self.realm.namespace(), why))
    }
}

/// The extra wait for a new namespace that keeps the ids of `namespace`.
///
/// If the store has once forgotten an earlier change, a process may have got windows in the
/// namespace before that change. The store may forget it again. So every later namespace with the
/// same ids begins only after the longest wait of such a namespace.
fn forgotten_wait(store: &dyn Records, mut namespace: Name) -> Result<Duration, StoreError> {
    let mut longest = Duration::ZERO;
    while let Some(origin) = configuration(store, namespace)?
        && origin.keeps_id_format()
    {
        namespace = origin.replaces;
        if stored_change(store, namespace)?.is_some_and(|change| change.was_forgotten()) {
            longest = longest.max(origin.old_wait);
        }
    }
    Ok(longest)
}

/// Aborts the latest change of a realm, and returns it.
///
/// # Errors
/// If the store cannot be reached, if there is no change, or if a process has begun to follow it.
pub fn abort(store: &dyn Records, realm: &Realm) -> Result<Change, StoreError> {
    let fleet = check_open(store)?;
    let mut namespace = realm.namespace();

    // Follow the chain of changes to the latest one. If that is aborted already, and the one before
    // it is committed but no process has followed it yet, abort that earlier one.
    while let Some(binding) = stored_change(store, namespace)?.filter(Change::is_binding) {
        let is_latest = match stored_change(store, binding.configuration.namespace)? {
            None => true,
            Some(later) => later.stage == Stage::Aborted && binding.stage != Stage::Final,
        };
        if is_latest {
            break;
        }
        namespace = binding.configuration.namespace;
    }

    let aborted =
        advance_stage(store, namespace, |stored| match stored.map(|change| change.stage) {
            None => Err(refusal(store, "abort a change of", namespace, "none was proposed")),
            Some(Stage::Final) => Err(refusal(
                store,
                "abort the change of",
                namespace,
                "the new configuration is already in use; propose another change instead",
            )),
            Some(_) => Ok(Stage::Aborted),
        })?;

    // Without the change, only the fleet's range or reserve is a reason to stay fenced.
    store.set_fenced(namespace, fleet.restricts())?;
    Ok(aborted)
}

fn refusal(store: &dyn Records, verb: &str, namespace: Name, why: &str) -> StoreError {
    StoreError::fleet(&store.place(), format!("cannot {verb} {namespace}: {why}"))
}
