//! The operator of a simulated fleet changes its layout, range and windows by vote, and aborts.

use core::time::Duration;

use idgen_lease::StoreError;
use idgen_lease::change::{Proposal, Stage, Vote, abort, status};
use idgen_lease::fleet::{Nodes, Records};

use super::World;
use crate::fault::pick;

/// No simulation lasts this long, so old ids never pass the gap.
const GAP: Duration = Duration::from_secs(365 * 86_400);

impl World {
    /// Counts the ballots of an open vote. Without one, proposes a change or aborts the last.
    pub(super) fn vote(&mut self, store: &dyn Records) -> Result<(), StoreError> {
        if let Some(mut vote) = self.ballot.take() {
            // The operator does not always wait for silent holders.
            if !vote.count(store)? && self.random.below(4) != 0 {
                self.ballot = Some(vote);
                return Ok(());
            }
            let stage = vote.decide(store, true)?;
            self.log(format_args!("the vote on {:?} ends: {stage:?}", vote.configuration()));
            return Ok(());
        }
        let status = status(store, &self.env.realm())?;
        match status.change.map(|change| change.stage) {
            Some(Stage::Committed | Stage::Final) if self.random.below(4) != 0 => {}
            Some(Stage::Voting | Stage::Committed | Stage::Final) => {
                abort(store, &self.env.realm())?;
                self.log("an operator aborts the change");
            }
            _ => {
                let proposal = self.proposal(status.realm.scheme().layout.sequence_bits());
                self.ballot = Some(Vote::open(store, &self.env.realm(), &proposal)?);
                self.log(format_args!("an operator proposes {proposal:?}"));
            }
        }
        Ok(())
    }

    /// Windows only get shorter. A longer one is safe only while the store keeps the commit.
    fn proposal(&mut self, sequence_bits: u32) -> Proposal {
        let mut proposal = Proposal::default();
        (proposal.gap, proposal.wait) = (GAP, self.env.longest);
        // Without a reserve, one range omits a fixed node id.
        let first = u64::from(!self.env.names_reserve);
        let ranges = [Nodes::All, Nodes::Range(0, 13), Nodes::Range(first, 15)];
        match self.random.below(4) {
            0 => proposal.layout = format!("41:4:{}", sequence_bits + 1).parse().ok(),
            1 => proposal.window = Some(self.env.longest / 2),
            _ => proposal.nodes = Some(ranges[pick(&mut self.random, ranges.len())]),
        }
        proposal
    }
}
