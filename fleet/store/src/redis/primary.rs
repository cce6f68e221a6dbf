//! Decides which server is the primary, from the answers of Sentinels. It does no I/O, and
//! `testing/models/src/sentinels.rs` compiles this very file.
//!
//! A process remembers one server, with the highest epoch at which a Sentinel has named it. It ignores
//! a Sentinel with a lower epoch as stale. But an epoch begins at 0 again after `SENTINEL REMOVE`, and
//! in a new Sentinel. So if most Sentinels have a lower epoch, the process chooses as a new one would.

/// The primary as one Sentinel names it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Named<Server> {
    pub(super) server: Server,
    /// The `config-epoch`, which rises with each failover. `None` if the Sentinel hides it.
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

    /// What to remember in place of `self`, after its server has granted a window of ids and the
    /// Sentinels were asked again. `rivals` are among the `answers`. If the server changes, the grant
    /// does not count.
    pub(super) fn after_grant(&self, answers: &[Self], rivals: &[Self]) -> Self {
        let confirmations = answers.iter().filter(|answer| answer.server == self.server);
        let epoch = confirmations.map(|answer| answer.epoch).fold(self.epoch, Ord::max);

        let current_rivals = rivals.iter().filter(|rival| !rival.is_older_than(epoch));
        match current_rivals.max_by_key(|rival| rival.epoch) {
            Some(rival) => rival.clone(),
            None => Self { server: self.server.clone(), epoch },
        }
    }

    /// Whether a new connection tries this remembered server before those of the answers.
    pub(super) fn outranks(&self, answers: &[Self]) -> bool {
        answers.iter().all(|answer| answer.epoch < self.epoch)
    }

    /// Whether more than half of the `listed` Sentinels have answered, and each with a lower epoch.
    pub(super) fn suggests_reset(&self, answers: &[Self], listed: usize) -> bool {
        let is_majority = answers.len() > listed / 2;
        is_majority && answers.iter().all(|answer| answer.is_older_than(self.epoch))
    }

    /// What to remember in place of `self`, if the answers [suggest a reset](Self::suggests_reset).
    /// Returns `None` if the Sentinels may be stale instead. `replication` returns `None` for a server
    /// that has not answered.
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

    fn is_older_than(&self, epoch: Option<u64>) -> bool {
        self.epoch.is_some() && self.epoch < epoch
    }
}

/// The answers with the highest epoch. A new process takes the first of them that names a primary.
pub(super) fn newest<Server>(answers: &[Named<Server>]) -> impl Iterator<Item = &Named<Server>> {
    let highest = answers.iter().map(|answer| answer.epoch).max();
    answers.iter().filter(move |answer| Some(answer.epoch) == highest)
}
