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
        (self.epoch > present.epoch).then_some(true)
    }

    /// What to remember in place of `self` after a grant. `rivals` are among the `answers`. If the
    /// server changes, the grant does not count.
    pub(super) fn after_grant(&self, answers: &[Self], rivals: &[Self]) -> Self {
        let same = answers.iter().filter(|it| it.server == self.server);
        let epoch = same.map(|it| it.epoch).fold(self.epoch, Ord::max);
        let rivals = rivals.iter().filter(|it| !it.is_older_than(epoch));
        let rival = rivals.max_by_key(|it| it.epoch).cloned();
        rival.unwrap_or_else(|| Self { server: self.server.clone(), epoch })
    }

    /// Whether a new connection tries this remembered server before those of the answers.
    pub(super) fn outranks(&self, answers: &[Self]) -> bool {
        answers.iter().all(|it| it.epoch < self.epoch)
    }

    /// Whether more than half of the `listed` Sentinels have answered, and each with a lower epoch.
    pub(super) fn suggests_reset(&self, answers: &[Self], listed: usize) -> bool {
        answers.len() > listed / 2 && answers.iter().all(|it| it.is_older_than(self.epoch))
    }

    /// What to remember in place of `self`, if the answers [suggest a reset](Self::suggests_reset).
    /// Returns `None` if the Sentinels may be stale instead. `replication` returns `None` for a server
    /// that has not answered.
    pub(super) fn after_reset<Id: PartialEq>(
        &self,
        answers: &[Self],
        replication: impl Fn(&Server) -> Option<Replication<Id>>,
    ) -> Option<Self> {
        let is_primary = |it: &&Self| replication(&it.server).is_some_and(|it| it.is_primary);
        // If the Sentinels disagree at one epoch, a new process may have taken the other server.
        let chosen =
            newest(answers).filter(is_primary).min_by_key(|it| it.server == self.server)?;
        // After a failover, the old primary accepts writes for a while, and stale Sentinels name it.
        let is_predecessor = chosen.server != self.server
            && replication(&self.server)?.former_id? == replication(&chosen.server)?.id?;
        (!is_predecessor).then(|| chosen.clone())
    }

    fn is_older_than(&self, epoch: Option<u64>) -> bool {
        self.epoch.is_some() && self.epoch < epoch
    }
}

/// The answers with the highest epoch. A new process takes the first of them that names a primary.
pub(super) fn newest<Server>(answers: &[Named<Server>]) -> impl Iterator<Item = &Named<Server>> {
    let highest = answers.iter().map(|it| it.epoch).max();
    answers.iter().filter(move |it| Some(it.epoch) == highest)
}
