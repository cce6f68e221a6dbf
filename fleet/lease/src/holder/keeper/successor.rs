//! The keeper's part in a [change of configuration](crate::change): it votes, and takes node ids in
//! the new namespace shortly before the fence.
//!
//! The *fence* is the time at which the change takes effect. A [`Period`] is the lease's state in
//! one configuration.
//!
//! Nothing here keeps ids unique. The store keeps the ids of the old namespace before the fence, also
//! for a process that never switches to the new one.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use idgen_core::generator::{BuildError, ErasedGenerator};

use crate::holder::node::{LeasedNode, intervals};
use crate::holder::state::{LeaseState, Period};
use crate::holder::switch::HasLine;
use crate::rules::configuration::{Ballot, Change, Changes, Configuration, Stage};
use crate::rules::grant::Reach;
use crate::rules::margins::before;
use crate::{Block, Event, Health, Lease, LeaseError, StoreError};

impl<G: ErasedGenerator + 'static> LeaseState<G> {
    /// Returns the period that is in force. If it has just begun, reports it, and frees the node
    /// ids of earlier ones.
    pub(super) fn announce_period(&self) -> &Period {
        if self.upcoming().is_some() {
            self.switch_if_due(false);
        }
        let period @ Period { lease, is_announced, .. } = self.present();
        if is_announced.swap(true, Ordering::Relaxed) {
            return period;
        }
        // The first configuration began with no change, so there is nothing to report.
        let Some(Change { configuration, .. }) = lease.origin() else { return period };
        lease.report(&Event::Configured {
            number: configuration.number,
            namespace: configuration.namespace,
            scheme: Box::new(*lease.realm.scheme()),
            unsettled: lease.check_settings().err(),
        });
        let earlier = || self.periods.iter().filter(|it| it.lease.order < lease.order);
        if let Some(node) = period.node() {
            if let Some((block, term)) = earlier().next().and(node.held()) {
                lease.report(&Event::Acquired { block, term });
            }
            let start = configuration.fence(&lease.realm).max(node.first);
            lease.report(&Event::Granted { start, end: node.end() });
        }
        // An idle lease must renew its windows again.
        self.rest().interrupt();
        self.notify_new_window();
        earlier().for_each(|old| self.release_period(old));
        period
    }

    /// Whether more ids can come although the namespace ends at a fence. That is so if the lease can
    /// switch to the new configuration, or if the fence is still ahead.
    pub(super) fn expects_ids(&self, lease: &Lease) -> bool {
        lease.change().is_some_and(|Change { configuration, .. }| {
            lease.for_configuration(&configuration).is_ok()
                || self.line().now() < configuration.fence(&lease.realm)
        })
    }

    /// Votes on the change that the store has shown, and follows it when it is due.
    pub(super) fn vote_and_follow(&self, period: &Period) {
        let Some(store) = period.lease.store.changes() else { return };
        let change = period.lease.change().filter(|it| it.stage != Stage::Aborted);
        if self.health().is_good() {
            // After a failure, the next round tries again.
            let _ = self.vote(period, store, change.as_ref());
        }
        if let Some(change) = change.filter(Change::is_binding)
            && self.upcoming().and_then(Period::node).is_none()
            && let Ok(next) = period.lease.for_configuration(&change.configuration)
        {
            self.follow(period, store, &change, next);
        }
    }

    /// Casts a ballot about `change`. If no change is pending, the ballot tells the store whether the
    /// settings of this process match the present configuration. No ballot is cast twice.
    fn vote(
        &self,
        period: &Period,
        store: &dyn Changes,
        change: Option<&Change>,
    ) -> Result<(), StoreError> {
        let lease = &period.lease;
        let last_ballot = &self.process.here().cast;
        let held = period.node().and_then(|node| node.held());
        let origin = lease.origin();
        let (Some((block, term)), Some(about)) = (held, change.or(origin.as_ref())) else {
            return Ok(());
        };
        // If the store has lost the change and a process has written it back, `restored` differs. The
        // ballot was lost too, and is cast again.
        let hash = fingerprint((about.serial, about.restored, lease.order, block, term));
        if last_ballot.load(Ordering::Relaxed) == hash {
            return Ok(());
        }
        let verdict = match change {
            Some(change) => self.check(lease, store, &change.configuration)?,
            None => lease.check_settings(),
        };
        let is_yes = verdict.is_ok();
        let reason = verdict.unwrap_or_else(|why| why);
        let ballot = Ballot { is_yes, reason, about: (about.serial, term) };
        store.cast(lease.realm.namespace(), block, &ballot)?;
        last_ballot.store(hash, Ordering::Relaxed);
        if let Some(Change { configuration, .. }) = change {
            let number = configuration.number;
            let reason = ballot.reason;
            lease.report(&Event::Voted { number, is_yes, reason });
        }
        Ok(())
    }

    /// Whether the lease can follow to this configuration, with the reason in either case.
    fn check(
        &self,
        old: &Lease,
        store: &dyn Changes,
        new: &Configuration,
    ) -> Result<Result<String, String>, StoreError> {
        let lease = match old.for_configuration(new) {
            Ok(next) => next,
            Err(why) => return Ok(Err(why)),
        };
        // The node ids outside the reserve that the new configuration keeps.
        let nodes = new.share(&store.usual_nodes(&lease.realm)?);
        let fixed = lease.settings.node;
        let bits = lease.settings.block_bits;
        let size = 1_u64.checked_shl(bits).unwrap_or(1);
        let first = fixed.or(nodes.start().checked_next_multiple_of(size)).unwrap_or(u64::MAX);
        let fits = |block: &Block| nodes.contains(&block.first()) && nodes.contains(&block.last());
        let Some(block) = lease.realm.block(first, bits).ok().filter(fits) else {
            return Ok(Err(match fixed {
                Some(node) => format!("its fixed node id {node} is not in {nodes:?}"),
                None => format!("its block of {size} node ids does not fit into {nodes:?}"),
            }));
        };
        // Build a generator on trial, and check that its renewals fit the new length of a window.
        let reach = Reach::of(lease.realm.scheme().timebase, new.window);
        let tried = match self.generators.build(&lease, block) {
            // The new epoch may still lie in the future.
            Err(LeaseError::Build(error)) if matches!(*error, BuildError::Time(_)) => Ok(()),
            built => built.and_then(|built| intervals(&lease, built.line(), reach)).map(drop),
        };
        Ok(tried.map_err(|error| error.to_string()).map(|()| match fixed {
            Some(node) => format!("its settings fit, and it keeps the node id {node}"),
            None => "its settings fit, and it takes a free node id".into(),
        }))
    }

    /// Prepares the namespace of a committed change. Shortly before the fence, takes a node id
    /// there.
    fn follow(&self, period: &Period, store: &dyn Changes, change: &Change, next: Lease) {
        let new = &change.configuration;
        let lease = &period.lease;
        let built = self.generators.current();
        if built.order() != lease.order {
            return; // a caller has just turned to the next period
        }
        let now = built.line().now();
        let fence = new.fence(&lease.realm);
        let is_due = |lead| Some(now) >= lease.realm.tick_at(before(new.at, lead));
        // This long before the fence, the old window already extends to it. The store can then grant
        // the first new window.
        let early = lease.longest_window().min(new.window) / 3;
        if !is_due(early) {
            if !self.health().is_good() {
                return;
            }
            // Close to the fence, each renewal changes `end`. So `prepare` runs again, in case the
            // store has lost the new namespace.
            let end = period.node().filter(|_| is_due(3 * new.window)).map(|node| node.end());
            let hash = fingerprint((change.serial, change.restored, end));
            if self.process.here().prepared.swap(hash, Ordering::Relaxed) != hash {
                // If this fails, the first window comes later.
                let _ = store.prepare(&next.realm);
            }
            // The old reserve ends at the fence. Get the new one early, in case the store fails just
            // before the fence.
            if let Some(reserve) = self.reserve_health().filter(|it| it.block.is_some())
                && is_due(new.reserve_lead().min(reserve.outage / 2))
                && let Some(now) = lease.realm.dated(now).time.and_then(|it| next.realm.tick_at(it))
            {
                let next = self.period_of(next);
                next.reserve().keep(&next.lease, &self.generators, now, true);
            }
            return;
        }
        if now >= fence {
            // After a pause, the old record may extend past the fence. Other processes would wait for
            // its end, so release it.
            period.node().inspect(|node| node.release(lease, &self.generators));
        }
        let next = Lease { early, is_quiet: true, ..next };
        match LeasedNode::begin(next, &self.generators, &self.generators.switch.is_closed) {
            Ok((next, node)) => {
                self.install(self.period_of(next), node);
                self.report_healthy();
                self.notify_new_window();
            }
            Err(_) if now < fence => {}
            Err(_) if self.check(lease, store, new).is_ok_and(|verdict| verdict.is_err()) => {
                let error = Arc::new(change.replaced());
                if self.set_health(Health::Homeless { error: Arc::clone(&error) }).is_good() {
                    lease.report(&Event::Failed { error });
                }
            }
            Err(error) => self.report_homeless(error),
        }
    }
}

fn fingerprint(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(value)
}
