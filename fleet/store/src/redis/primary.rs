//! Decides which Redis server is the primary when Sentinels disagree. This module does no I/O, so
//! that the model checker in `testing/models/src/sentinels.rs` can compile the same file.
//!
//! Each Sentinel reports a primary with an *epoch*, which rises with each failover. A process
//! remembers one server, with the highest epoch reported for it, and ignores lower epochs as stale.
//!
//! But the epoch restarts at 0 after `SENTINEL REMOVE`, and in a new Sentinel. The process would
//! then ignore all Sentinels forever. So if a majority reports a lower epoch, it assumes such a
//! *reset*, and chooses again as a newly started process would.

/// The primary as one Sentinel reports it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Named<Server> {
    pub(super) server: Server,
    /// The `config-epoch`, which rises with each failover. `None` if the Sentinel hides it. In
    /// comparisons, `None` is less than any known epoch.
    pub(super) epoch: Option<u64>,
}

/// What a server says in `INFO replication`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Replication<Id> {
    pub(super) is_primary: bool,
    /// `master_replid`. A replica has its primary's, and gets a new one when it is promoted.
    pub(super) id: Option<Id>,
    /// `master_replid2`: the id before the promotion. Both are `None` if the server hides them.
    pub(super) former_id: Option<Id>,
}

impl<Server: Clone + PartialEq> Named<Server> {
    /// Whether this answer names a *rival*: a server that has replaced the present one. Returns `None`
    /// if the epochs do not decide. The server is then a rival if it is another primary.
    pub(super) fn is_rival_of(&self, present: &Self) -> Option<bool> {
        if self.server == present.server || self.is_older_than(present.epoch) {
            return Some(false);
        }
        if self.epoch > present.epoch { Some(true) } else { None }
    }

    /// Returns the primary to remember after the server of `self` has granted a window, and the
    /// Sentinels have been asked to confirm it. `rivals` is the subset of `answers` that name a
    /// replacement. If the result is another server, the caller must discard the grant.
    pub(super) fn after_grant(&self, answers: &[Self], rivals: &[Self]) -> Self {
        let confirmations = answers.iter().filter(|answer| answer.server == self.server);
        let epoch = confirmations.map(|answer| answer.epoch).fold(self.epoch, Ord::max);

        let current_rivals = rivals.iter().filter(|rival| !rival.is_older_than(epoch));
        match current_rivals.max_by_key(|rival| rival.epoch) {
            Some(rival) => rival.clone(),
            None => Self { server: self.server.clone(), epoch },
        }
    }

    /// Returns whether this remembered server has a higher epoch than all answers. A new connection
    /// then tries it first.
    pub(super) fn outranks(&self, answers: &[Self]) -> bool {
        answers.iter().all(|answer| answer.epoch < self.epoch)
    }

    /// Whether more than half of the `listed` Sentinels have answered, and each with a lower epoch.
    pub(super) fn suggests_reset(&self, answers: &[Self], listed: usize) -> bool {
        let is_majority = answers.len() > listed / 2;
        is_majority && answers.iter().all(|answer| answer.is_older_than(self.epoch))
    }

    /// Returns the primary to remember if the answers [suggest a reset](Self::suggests_reset), or
    /// `None` if the Sentinels may just be stale. `replication` returns `None` for a server that
    /// has not responded.
    pub(super) fn after_reset<Id: PartialEq>(
        &self,
        answers: &[Self],
        replication: impl Fn(&Server) -> Option<Replication<Id>>,
    ) -> Option<Self> {
        let primaries = newest(answers)
            .filter(|answer| replication(&answer.server).is_some_and(|state| state.is_primary));

        // If the Sentinels disagree at one epoch, a new process may have taken the other server. So
        // prefer that one: `false` sorts first.
        let chosen = primaries.min_by_key(|answer| answer.server == self.server)?;
        if chosen.server == self.server {
            return Some(chosen.clone());
        }

        // After a failover, the old primary accepts writes for a while, and stale Sentinels name it.
        // Switch only if both servers show that ours was not promoted from the chosen one.
        let promoted_from = replication(&self.server)?.former_id?;
        let chosen_id = replication(&chosen.server)?.id?;
        if promoted_from == chosen_id { None } else { Some(chosen.clone()) }
    }

    /// Returns whether both epochs are known, and this one is lower.
    fn is_older_than(&self, epoch: Option<u64>) -> bool {
        self.epoch.is_some() && self.epoch < epoch
    }
}

/// The answers with the highest epoch. A new process takes the first of them that names a primary.
pub(super) fn newest<Server>(answers: &[Named<Server>]) -> impl Iterator<Item = &Named<Server>> {
    let highest = answers.iter().map(|answer| answer.epoch).max();
    answers.iter().filter(move |answer| Some(answer.epoch) == highest)
}
