//! The keeper's part in a [change of configuration](crate::change): it votes, starts a lease in the
//! new namespace shortly before the fence, and hands over to it.
//!
//! Nothing here keeps ids unique. The store's fence does that, also for a process that never follows.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering, fence};

use idgen_core::Scheme;
use idgen_core::generator::{BuildError, ErasedGenerator};
use idgen_fork::generation;
use once_cell::race::OnceBox;

use super::Tenancy;
use crate::holder::granting::{Maker, build, line_of};
use crate::holder::link::{Link, intervals};
use crate::rules::configuration::{Ballot, Change, Changes, Configuration, Stage};
use crate::rules::grant::Reach;
use crate::rules::margins::before;
use crate::{Block, Event, Health, Lease, LeaseError, StoreError};

/// What a lease has done about changes.
pub(super) struct Succeeding<G> {
    successor: OnceBox<Successor<G>>,
    /// Whether callers use the successor. It is set before the old lease ends, so a thread that sees
    /// that end with `Acquire` also sees this flag.
    is_replaced: AtomicBool,
    /// Fingerprints of the last ballot, and of the last preparation of the new namespace. Only `keep`
    /// uses them, so relaxed ordering is enough.
    cast: AtomicU64,
    prepared: AtomicU64,
}

struct Successor<G> {
    tenancy: Arc<Tenancy<G>>,
    /// The first tick that the old lease cannot have.
    fence: u64,
    /// The least id of a new layout, and its scheme. Ids refer to the scheme, so it is never freed.
    ids: Option<(u128, &'static Scheme)>,
}

impl<G> Succeeding<G> {
    pub(super) const fn new() -> Self {
        Self {
            successor: OnceBox::new(),
            is_replaced: AtomicBool::new(false),
            cast: AtomicU64::new(0),
            prepared: AtomicU64::new(0),
        }
    }
}

impl<G: ErasedGenerator + 'static> Tenancy<G> {
    /// Starts the lease, in the configuration that is in force. Another thread can cancel the start
    /// by setting `is_cancelled`.
    pub(crate) fn begin(
        lease: Lease,
        maker: Maker<G>,
        is_cancelled: &AtomicBool,
    ) -> Result<Arc<Self>, LeaseError> {
        Self::begin_latest(lease, maker, is_cancelled, false).inspect(|it| it.announce(false))
    }

    /// Starts in the lease's namespace, or in a later one if that has ended.
    fn begin_latest(
        mut lease: Lease,
        mut maker: Maker<G>,
        is_cancelled: &AtomicBool,
        is_quiet: bool,
    ) -> Result<Arc<Self>, LeaseError> {
        loop {
            let begun = Self::begin_here(lease.clone(), maker.clone(), is_cancelled, is_quiet);
            let is_replaced =
                matches!(&begun, Err(LeaseError::Store(error)) if error.is_replaced());
            let next = lease.change().filter(|_| is_replaced);
            match next.and_then(|it| following(&lease, &maker, &it.configuration).ok()) {
                Some(next) => (lease, maker) = next,
                None => return begun,
            }
        }
    }

    /// The lease that has started in the next configuration, even if it is not in use yet.
    pub(crate) fn successor(&self) -> Option<&Arc<Self>> {
        self.succeeding.successor.get().map(|it| &it.tenancy)
    }

    /// The lease that callers use instead of this one.
    pub(crate) fn replacement(&self) -> Option<&Arc<Self>> {
        self.successor().filter(|_| self.succeeding.is_replaced.load(Ordering::Acquire))
    }

    /// The scheme of an id that a successor has made, if its layout differs from this lease's.
    #[inline]
    pub(crate) fn later_scheme(&self, word: u128) -> Option<&'static Scheme> {
        let (mut next, mut scheme) = (self.succeeding.successor.get(), None);
        while let Some(Successor { tenancy, ids, .. }) = next {
            scheme = ids.filter(|(least, _)| word >= *least).map(|(_, it)| it).or(scheme);
            next = tenancy.succeeding.successor.get();
        }
        scheme
    }

    /// Turns callers to the successor if the fence has come. The call never waits.
    pub(crate) fn hand_over(&self) {
        if let Some(successor) = self.succeeding.successor.get()
            && self.last().line().now() >= successor.fence
            && !self.succeeding.is_replaced.swap(true, Ordering::AcqRel)
        {
            self.own().for_each(|link| link.line().revoke());
            self.wake();
        }
    }

    /// Ends this lease if its successor has taken over, and returns whether it has.
    pub(super) fn retire(&self) -> bool {
        self.hand_over();
        let Some(successor) = self.replacement() else { return false };
        if self.end() {
            self.lease.set_quiet(true);
            successor.lease.set_quiet(false);
            successor.announce(true);
            self.release();
        }
        true
    }

    /// Whether the lease has a reason to expect ids although its namespace ends at a fence.
    pub(super) fn expects_ids(&self) -> bool {
        self.lease.change().is_some_and(|Change { configuration, .. }| {
            self.last().line().now() < configuration.fence(&self.lease.realm)
                || following(&self.lease, &self.maker, &configuration).is_ok()
        })
    }

    /// Votes on the change that the store has shown, and follows it when it is due.
    pub(super) fn attend_to_change(&self) {
        let Some(store) = self.lease.store.changes() else { return };
        let change = self.lease.change().filter(|it| it.stage != Stage::Aborted);
        if self.health().is_good() {
            // After a failure, the next round tries again.
            let _ = self.vote(store, change.as_ref());
        }
        if let Some(change) = change.filter(Change::is_binding)
            && self.successor().is_none()
            && let Ok(next) = following(&self.lease, &self.maker, &change.configuration)
        {
            self.follow(store, &change, next);
        }
        self.retire();
    }

    /// Casts a ballot about `change`. Without one, says whether the settings name the present
    /// configuration. Does nothing if that is recorded.
    fn vote(&self, store: &dyn Changes, change: Option<&Change>) -> Result<(), StoreError> {
        let (link, origin) = (self.last(), self.lease.origin());
        let held = link.held().filter(|_| link.born == generation());
        let (Some((block, term)), Some(about)) = (held, change.or(origin.as_ref())) else {
            return Ok(());
        };
        let mark = fingerprint((about.serial, about.restored, block, term));
        if self.succeeding.cast.load(Ordering::Relaxed) == mark {
            return Ok(());
        }
        let verdict = match change {
            Some(change) => self.check(store, &change.configuration)?,
            None => self.lease.check_settings(),
        };
        let (is_yes, reason) = (verdict.is_ok(), verdict.unwrap_or_else(|why| why));
        let ballot = Ballot { is_yes, reason, about: (about.serial, term) };
        store.cast(self.lease.realm.namespace(), block, &ballot)?;
        self.succeeding.cast.store(mark, Ordering::Relaxed);
        if let Some(Change { configuration, .. }) = change {
            let (number, reason) = (configuration.number, ballot.reason);
            self.lease.report(&Event::Voted { number, is_yes, reason });
        }
        Ok(())
    }

    /// Whether the lease can follow to this configuration, with the reason in either case.
    fn check(
        &self,
        store: &dyn Changes,
        new: &Configuration,
    ) -> Result<Result<String, String>, StoreError> {
        let (lease, maker) = match following(&self.lease, &self.maker, new) {
            Ok(next) => next,
            Err(why) => return Ok(Err(why)),
        };
        let nodes = new.share(&store.usual_nodes(&lease.realm)?);
        let (fixed, bits) = (lease.settings.node, lease.settings.block_bits);
        let size = 1_u64.checked_shl(bits).unwrap_or(1);
        let first = fixed.or(nodes.start().checked_next_multiple_of(size)).unwrap_or(u64::MAX);
        let fits = |block: &Block| nodes.contains(&block.first()) && nodes.contains(&block.last());
        let Some(block) = lease.realm.block(first, bits).ok().filter(fits) else {
            return Ok(Err(match fixed {
                Some(node) => format!("its fixed node id {node} is not in {nodes:?}"),
                None => format!("its block of {size} node ids does not fit into {nodes:?}"),
            }));
        };
        let reach = Reach::of(lease.realm.scheme().timebase, new.window);
        let tried = match build(&maker.make, lease.settings, block) {
            Ok(generator) => intervals(&lease, line_of(&generator), reach).map(drop),
            // The new epoch may still lie in the future.
            Err(BuildError::Time(_)) => Ok(()),
            Err(error) => Err(error.into()),
        };
        Ok(tried.map_err(|error| error.to_string()).map(|()| match fixed {
            Some(node) => format!("its settings fit, and it keeps the node id {node}"),
            None => "its settings fit, and it takes a free node id".into(),
        }))
    }

    fn follow(&self, store: &dyn Changes, change: &Change, (mut lease, maker): (Lease, Maker<G>)) {
        let (new, link, realm) = (&change.configuration, self.last(), &self.lease.realm);
        let is_due = |lead| Some(link.line().now()) >= realm.tick_at(before(new.at, lead));
        // By then the old window has reached the fence, and the store can grant the first new one.
        lease.early = self.lease.longest_window().min(new.window) / 3;
        if !is_due(lease.early) {
            // Close to the fence, each renewal checks again that the store has lost nothing.
            let end = is_due(3 * new.window).then(|| link.end());
            let mark = fingerprint((change.serial, change.restored, end));
            if self.health().is_good()
                && self.succeeding.prepared.swap(mark, Ordering::Relaxed) != mark
            {
                // If this fails, the first window comes later.
                let _ = store.prepare(&lease.realm);
            }
            return;
        }
        let old_fence = new.fence(realm);
        let is_over = link.line().now() >= old_fence;
        if is_over {
            // A paused process may have got a window past the fence, for which others would wait.
            self.own().filter(|it| !Link::is_abandoned(it)).for_each(|it| it.release(&self.lease));
        }
        match Self::begin_latest(lease, maker, &self.ended, true) {
            Ok(tenancy) => self.adopt(tenancy, old_fence),
            Err(_) if !is_over => {}
            Err(_) if self.check(store, new).is_ok_and(|verdict| verdict.is_err()) => {
                let error = Arc::new(change.replaced());
                if self.set_health(Health::Homeless { error: Arc::clone(&error) }).is_good() {
                    self.lease.report(&Event::Failed { error });
                }
            }
            Err(error) => self.report_homeless(error),
        }
    }

    fn adopt(&self, tenancy: Arc<Self>, old_fence: u64) {
        let both = tenancy.lease.succession.filter(|&it| Some(it) != self.lease.succession);
        let ids =
            both.map(|it| (*it.successor_ids().start(), &*Box::leak(Box::new(*it.successor()))));
        let successor = Successor { tenancy: Arc::clone(&tenancy), fence: old_fence, ids };
        let is_first = self.succeeding.successor.set(Box::new(successor)).is_ok();
        // As for a new link: either this thread sees the end, or the closing one sees the successor.
        fence(Ordering::SeqCst);
        if !is_first || self.has_ended() {
            tenancy.close();
        }
        self.set_health(Health::Good);
    }

    /// Reports the configuration in which the lease runs, unless it is the first.
    fn announce(&self, was_quiet: bool) {
        let (Some(origin), link) = (self.lease.origin(), self.last()) else { return };
        self.lease.report(&Event::Configured {
            number: origin.configuration.number,
            namespace: origin.configuration.namespace,
            scheme: Box::new(*self.lease.realm.scheme()),
            unsettled: self.lease.check_settings().err(),
        });
        if let Some((block, term)) = link.held().filter(|_| was_quiet) {
            self.lease.report(&Event::Acquired { block, term });
        }
        let start = origin.configuration.fence(&self.lease.realm);
        self.lease.report(&Event::Granted { start: start.max(link.first()), end: link.end() });
    }
}

/// The lease and the maker for a new configuration, or why the process cannot have them.
fn following<G: 'static>(
    old: &Lease,
    maker: &Maker<G>,
    new: &Configuration,
) -> Result<(Lease, Maker<G>), String> {
    let mut lease = Lease { realm: new.realm(&old.realm), ..old.clone() };
    let Some(both) = new.succession(old.realm.scheme()).map_err(|it| it.to_string())? else {
        return Ok((lease, maker.clone()));
    };
    (lease.succession, lease.since) = (Some(both.after(old.since)), Some(both.change()));
    Ok((lease, maker.of(*both.successor()).ok_or("its layout is compiled in")?))
}

fn fingerprint(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
