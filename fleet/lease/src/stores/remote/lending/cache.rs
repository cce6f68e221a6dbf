//! What a lender has read of a namespace, and the writes that it bases on that.
//!
//! Each write names the cached [incarnation](crate::remote::Incarnation), so the store refuses the
//! write if the cache is outdated. A [`Loan`] is a borrower's copy of its record. A record's *mark*
//! is the end of its last window, and its *stamp* identifies its holder, or is 0. The *fence* is
//! the time at which a voted [change](crate::change) takes effect.
//!
//! A *lender* is a server that leases node ids on behalf of other processes, its *borrowers*. The
//! *cap* is the most node ids that a group of borrowers may have.

use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_core::{UnixTime, Window};

use super::loan::{LendError, Loan};
use crate::process::lock;
use crate::rules::configuration::{Ballot, Changes, Configuration};
use crate::rules::grant::Reach;
use crate::stores::fences::Fences;
use crate::stores::remote::client::OpenNamespace;
use crate::stores::remote::{Client, Holding, Node, ServerClock, Update, after};
use crate::{Ask, Block, Realm, StoreError};

/// The latest cache of each namespace.
#[derive(Debug, Default)]
pub(super) struct Caches(Mutex<Vec<NamespaceCache>>);

#[derive(Clone, Debug)]
pub(super) struct NamespaceCache {
    pub(super) client: Arc<Client>,
    pub(super) realm: Realm,
    /// The namespace's own record. Its list of node ids is left empty.
    pub(super) opened: OpenNamespace,
    pub(super) fences: Fences,
    /// The store's reported clock. Unlike [`now`](Self::now), it follows every jump.
    clock: ServerClock,
}

impl Caches {
    /// A copy of the cache of a namespace. Its requests go through `client`.
    pub(super) fn get(&self, client: &Arc<Client>, realm: &Realm) -> Option<NamespaceCache> {
        let cache = lock(&self.0).iter().find(|cache| cache.realm == *realm).cloned()?;
        let fences = cache.fences.with_connection(Arc::clone(client) as _);
        Some(NamespaceCache { client: Arc::clone(client), fences, ..cache })
    }

    pub(super) fn put(&self, cache: NamespaceCache) {
        let mut caches = lock(&self.0);
        caches.retain(|cached| cached.realm != cache.realm);
        caches.push(cache);
    }

    /// Reads a namespace, and the records that overlap `block` (all if `None`).
    pub(super) fn open(
        &self,
        client: &Arc<Client>,
        realm: &Realm,
        block: Option<Block>,
    ) -> Result<(NamespaceCache, Vec<Node>), StoreError> {
        let cached = self.get(client, realm);
        let token = cached.as_ref().map(|cache| cache.opened.incarnation.token);

        // If the store was emptied, `open` creates the namespace again. It must get the margins
        // that running holders use, which can differ from those in this lender's address.
        let mut opener = Client::clone(client);
        if let Some(cache) = &cached {
            opener.terms.margins = cache.opened.margins;
            opener.terms.requires_window = false;
        }
        let mut fences = match cached {
            Some(cache) => cache.fences,
            None => Fences::new(Arc::clone(client) as _, realm, realm.namespace()),
        };

        // The node ids and the margins depend on the configuration, so the fences are read first.
        fences.refresh()?;
        let mut opened = opener.open(realm, block)?;

        // With a new token, the namespace's record may be newer than the fences that were just
        // read.
        if token != Some(opened.incarnation.token) {
            fences.recheck_at_next_refresh();
        }

        let clock = ServerClock::new(opened.now, client.server().clock());
        let nodes = core::mem::take(&mut opened.nodes);
        let cache =
            NamespaceCache { client: Arc::clone(client), realm: *realm, opened, fences, clock };
        self.put(cache.clone());
        Ok((cache, nodes))
    }

    /// Gives a repeated request the window that its first copy was granted. The window ends at the
    /// loan's mark, which the caller has just read, and begins at the tick `from` or later.
    ///
    /// The record does not say where the window began. If the store had lost writes by then, it began
    /// only after the forgotten windows. So this call reads the incarnation again, after the record.
    pub(super) fn answer_repeated_request(
        &self,
        cache: &NamespaceCache,
        loan: Loan,
        from: u64,
    ) -> Result<(NamespaceCache, Loan), StoreError> {
        let (mut cache, _) = self.open(&cache.client, &cache.realm, Some(loan.block()))?;
        let loan = cache.add_granted_window(loan, from)?;
        Ok((cache, loan))
    }
}

impl NamespaceCache {
    /// The store's time, as far as this process knows, and without its jumps.
    pub(super) fn now(&self) -> UnixTime {
        let steady = self.client.memory().time.map_or(self.clock, |time| time.clock());
        steady.now(self.client.server().clock())
    }

    /// Notes the store's time in an answer that has just arrived.
    fn observe(&mut self, now: UnixTime) {
        self.clock = ServerClock::new(now, self.client.server().clock());
        self.client.observe_time(now);
    }

    pub(super) fn now_tick(&self) -> u64 {
        self.realm.tick_at(self.now()).unwrap_or(0)
    }

    pub(super) fn time_of(&self, tick: u64) -> UnixTime {
        self.realm.dated(tick).time.unwrap_or(UnixTime::EPOCH)
    }

    pub(super) const fn window(&self) -> Duration {
        self.opened.margins.longest_window
    }

    /// The first tick after all windows that the store may have forgotten.
    pub(super) fn first_safe_tick(&self) -> u64 {
        self.opened.incarnation.begins(&self.realm, &self.opened.margins)
    }

    /// How long before the fence a borrower may take a node id in the next configuration.
    pub(super) fn lead_before_fence(&self, next: &Configuration) -> Duration {
        // This is less than a whole window. So the old window can already reach the fence, and the
        // first new one can extend past it.
        self.window().min(next.window) * 2 / 3
    }

    /// Whether a window that is granted now would reach a fence.
    pub(super) fn is_near_fence(&self) -> bool {
        self.fences
            .ending_change()
            .is_some_and(|end| after(self.now(), self.window()) >= end.configuration.at)
    }

    /// Whether a borrower with this mark has been silent for so long that the cap no longer counts
    /// it. A failover delays the borrowers that still run by less than that.
    pub(super) fn is_abandoned(&self, mark: u64) -> bool {
        let silence = self.realm.duration(self.now_tick().saturating_sub(mark));
        silence >= self.opened.margins.wait()
    }

    pub(super) fn fleet_id(&self) -> Option<String> {
        self.client.memory().fleet.id.map(|id| id.to_string())
    }

    pub(super) fn check_fleet(&self, loan: &Loan) -> Result<(), LendError> {
        // A loan from before the store got its identity names no fleet, and stays valid.
        let is_ours = loan.fleet.is_none() || loan.fleet == self.fleet_id();
        if is_ours { Ok(()) } else { Err(LendError::OtherFleet) }
    }

    /// Gives the record of a loan this stamp, and raises its mark to one window ahead of the clock if
    /// that is allowed. The window begins at the tick `from` or later.
    ///
    /// Returns the new loan, or `None` if the store refuses the write.
    pub(super) fn extend(
        &mut self,
        loan: &Loan,
        stamp: u64,
        from: u64,
    ) -> Result<Option<Loan>, StoreError> {
        let mut holding = self.holding(loan);
        let from = from.max(holding.begins());
        let length = self.grantable_ticks(from);

        // Without ticks to grant, the write only keeps the node id.
        let update = match length {
            0 => holding.stay(),
            _ => self.ask(&mut holding, Ask { from, length }, loan.block())?,
        };

        // Replace the stamp that `Holding` has chosen with the request's own. A repeated request
        // recognises its write by that stamp.
        let (_, mark) = update.write;
        if !self.write(Update { write: (stamp, mark), ..update })? {
            return Ok(None);
        }

        self.add_granted_window(Loan { stamp, mark, ..loan.clone() }, from).map(Some)
    }

    /// How many ticks from `from` on lie within one window of the clock, within the layout, and before
    /// the fence.
    fn grantable_ticks(&self, from: u64) -> u64 {
        let reach = Reach::of(self.realm.scheme().timebase, self.window());
        let layout_end = 1_u64.checked_shl(self.realm.scheme().layout.tick_bits());
        let until = reach.end(self.now_tick()).min(layout_end.unwrap_or(u64::MAX));

        // The error only says that no tick is left.
        let before_fence = self.fences.ticks_left(from).unwrap_or(0);
        until.saturating_sub(from).min(before_fence)
    }

    /// The write that asks for a window. The store's reported clock limits the window.
    fn ask(&mut self, holding: &mut Holding, ask: Ask, block: Block) -> Result<Update, StoreError> {
        if let Ok(update) = holding.ask(ask, self.clock.now(self.client.server().clock())) {
            return Ok(update);
        }

        // That clock may have been corrected since its last answer, so read it before refusing.
        let now = self.client.read(&self.realm, Some(block))?.reading.now;
        self.observe(now);
        holding.ask(ask, now).map_err(|refusal| StoreError::refused(&self.realm, block, refusal))
    }

    /// Adds the ticks from `from` to the loan's mark to its windows. The store has granted them.
    fn add_granted_window(&mut self, mut loan: Loan, from: u64) -> Result<Loan, StoreError> {
        self.fences.refresh()?;

        // If no usable tick remains, the loan just keeps its earlier windows.
        if let Ok(window) = Window::new(from.max(self.first_safe_tick()), loan.mark)
            && let Ok(window) = self.fences.cut(window, loan.block())
        {
            loan.add(window);
        }
        Ok(loan)
    }

    /// Frees the loan's node id, and leaves its mark. Returns `false` if the store refuses.
    pub(super) fn release(&mut self, loan: &Loan) -> Result<bool, StoreError> {
        self.write(self.holding(loan).release(u64::MAX))
    }

    /// Casts the borrower's ballot about the latest change, unless the loan shows it. If that fails,
    /// the next request tries again.
    pub(super) fn vote(&self, loan: &mut Loan) {
        let known = self.client.known();
        let namespace = self.realm.namespace();
        let pending = known.change_ending(namespace).filter(|change| !change.is_aborted());
        // Without a pending change, the ballot is about the one that has begun this namespace.
        let Some(about) = pending.clone().or_else(|| known.change_beginning(namespace)) else {
            return;
        };

        // A new ballot is needed for another proposal, after the store has lost the change, and for
        // a new holder. The loan carries a checksum of these three.
        let subject = [about.serial, about.restored, loan.term].map(u64::to_le_bytes);
        let checksum = crc32fast::hash(subject.as_flattened());
        if loan.ballot == checksum {
            return;
        }

        // A borrower can follow any change except one of the layout or the tick.
        let is_yes = pending.as_ref().is_none_or(|change| change.configuration.keeps_id_format());
        let reason = match pending {
            Some(_) if is_yes => "it borrows from a server, and takes a free node id",
            Some(_) => "it borrows from a server, and keeps its layout",
            None => "it borrows from a server, which has the settings",
        };

        let ballot = Ballot { is_yes, reason: reason.into(), about: (about.serial, loan.term) };
        if self.client.cast(namespace, loan.block(), &ballot).is_ok() {
            loan.ballot = checksum;
        }
    }

    fn holding(&self, loan: &Loan) -> Holding {
        let OpenNamespace { margins, incarnation, .. } = &self.opened;
        Holding::from_record(
            self.realm,
            *margins,
            incarnation.clone(),
            loan.block(),
            loan.stamp,
            loan.mark,
        )
    }

    fn write(&mut self, update: Update) -> Result<bool, StoreError> {
        let written = self.client.server().update(self.realm.namespace(), update)?;
        if let Some(now) = written {
            self.observe(now);
        }
        Ok(written.is_some())
    }
}
