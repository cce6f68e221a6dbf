//! The votes of a drill, and what the operator does between a commit and its fence.

use core::time::Duration;

use idgen_core::UnixTime;
use idgen_lease::Realm;
use idgen_lease::change::{self, Configuration, Proposal, Stage, Vote};
use idgen_lease::fleet::{Nodes, Records};

use super::numbers::Mishap;
use super::steps::OUTAGE;
use super::{Drill, Outcome, STEP, ensure, realm};
use crate::fault::pick;

/// The windows that a vote can propose, in seconds. A server begins with 10 s, and a folder with 2 s.
const WINDOWS: [u64; 4] = [4, 30, 40, 75];

impl Drill {
    pub(super) fn vote(&mut self) -> Outcome<Mishap> {
        let space = pick(&mut self.random, 2);
        self.vote_in(space)
    }

    pub(super) fn vote_in(&mut self, space: usize) -> Outcome<Mishap> {
        let store = self.store()?;
        let named = self.files[space].map_or(realm(space), |it| Realm::of(*it.successor()));
        let proposal = self.proposal(&named)?;
        if space == 0 && proposal.layout.is_some() {
            // Borrowers cannot follow. They start again with the next deployment.
            self.lenders.borrowers.clear();
            self.has_borrowers = false;
        }
        let Some(new) = self.hold_vote(store.records(), &named, &proposal)? else {
            self.has_borrowers = true;
            return self.start_borrowers().map(|()| Mishap::None);
        };
        self.change_address(store.address_to_deploy()?);
        let mut mishap = Mishap::None;
        match self.random.below(8) {
            0 => drop(self.change_terms()?),
            1 => drop(self.relocate()?),
            2 => {
                self.log("aborts the change");
                change::abort(store.records(), &named)?;
            }
            _ => mishap = self.cross_the_fence(space, new.at)?,
        }
        self.pass(self.time_until(new.at))?;
        self.settle()?;
        if let Some(both) = change::status(self.store()?.records(), &named)?.succession {
            self.files[space] = Some(change::for_file(both, named.scheme(), self.files[space]));
        }
        self.has_borrowers = true;
        self.deploy().map(|()| mishap)
    }

    pub(super) fn any_window(&mut self) -> Duration {
        Duration::from_secs(WINDOWS[pick(&mut self.random, WINDOWS.len())])
    }

    /// A range of the 32 node ids, with borders at multiples of four.
    pub(super) fn any_range(&mut self) -> Nodes {
        if self.lends {
            // A lender's processes need more room.
            return Nodes::Range(self.random.below(3), 31 - self.random.below(3));
        }
        let [one, other] = [(); 2].map(|()| 4 * self.random.below(8));
        Nodes::Range(one.min(other), one.max(other) + 3)
    }

    fn proposal(&mut self, named: &Realm) -> Outcome<Proposal> {
        let mut proposal = Proposal::default();
        let sequence_bits = named.scheme().layout.sequence_bits();
        match self.random.below(3) {
            0 => proposal.window = Some(self.any_window()),
            1 => proposal.nodes = Some(self.any_range()),
            _ => proposal.layout = Some(format!("41:5:{}", sequence_bits + 1).parse()?),
        }
        if proposal.layout.is_some() && self.range != Nodes::All {
            let lead = (OUTAGE + 2 * self.patience()).as_nanos().cast_signed();
            proposal.at = Some(UnixTime::from_nanos(self.clock().wall().as_nanos() + lead));
        }
        if self.lends && proposal.at.is_none() && self.chance(2) {
            // The command refuses a notice that is too short.
            let notice = i128::from(12 + self.random.below(50)) * 1_000_000_000;
            proposal.at = Some(UnixTime::from_nanos(self.clock().wall().as_nanos() + notice));
        }
        Ok(proposal)
    }

    /// Returns the configuration if it is committed.
    pub(super) fn hold_vote(
        &mut self,
        store: &dyn Records,
        named: &Realm,
        proposal: &Proposal,
    ) -> Outcome<Option<Configuration>> {
        let Ok(mut vote) = Vote::open(store, named, proposal).inspect_err(|it| self.log(it)) else {
            return Ok(None);
        };
        while !vote.count(store)? {
            self.tick()?;
        }
        match vote.decide(store, false) {
            Ok(Stage::Committed) => {}
            Err(error) if !vote.is_late(store) => return Err(error.into()),
            _ => return Ok(None),
        }
        let new @ Configuration { namespace, window, nodes, .. } = vote.configuration();
        self.log(format!("commits {namespace} with windows of {window:?}, node ids {nodes:?}"));
        self.window = self.window.max(*window);
        self.shortest_window = self.shortest_window.min(*window);
        if new.ids.is_some() {
            // An older backup would need the new layout in the settings of all processes.
            self.backups.clear();
        }
        self.has_voted_range |= nodes.is_some();
        Ok(Some(new.clone()))
    }

    pub(super) fn time_until(&self, time: UnixTime) -> Duration {
        let millis = time.as_millis() - self.clock().wall().as_millis();
        Duration::from_millis(millis.try_into().unwrap_or(0))
    }

    /// A process with a reserve generates ids without a pause, even if the store restarts now.
    fn cross_the_fence(&mut self, space: usize, fence: UnixTime) -> Outcome<Mishap> {
        self.pass(self.time_until(fence).saturating_sub(9 * STEP))?;
        let Some(app) = self.apps.get(space) else { return Ok(Mishap::None) };
        let reserve = app.ids().and_then(|ids| ids.reserve()?.block);
        let is_restarted = reserve.is_some() && self.chance(2);
        if is_restarted {
            self.log("the store restarts before the fence");
            self.home().replace(0);
            self.expect_a_loss();
        }
        for _ in 0..20 {
            self.tick()?;
            ensure(self.apps[space].served + STEP >= self.true_time.now(), || {
                "ids pause at the fence".into()
            })?;
        }
        Ok(if is_restarted { Mishap::Restart } else { Mishap::None })
    }
}
