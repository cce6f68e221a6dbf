//! The keeper's part in a [change of configuration](crate::change): it votes, and takes node ids in
//! the new namespace shortly before the fence.
//!
//! The *fence* is the time at which the change takes effect. A [`Period`] is the lease's state in
//! one configuration. The *reserve* is a second node id for outages of the store.
//!
//! Nothing here keeps ids unique. The store keeps the ids of the old namespace before the fence, also
//! for a process that never switches to the new one.

use core::ops::RangeInclusive;
use core::time::Duration;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use idgen_core::generator::{BuildError, ErasedGenerator};

use crate::holder::node::{LeasedNode, intervals};
use crate::holder::reserve::FirstAttempt;
use crate::holder::state::{LeaseState, Period, ReserveUse};
use crate::holder::switch::HasLine;
use crate::rules::configuration::{Ballot, Change, Changes, Configuration};
use crate::rules::grant::Reach;
use crate::rules::margins::before;
use crate::{Block, Event, Health, Lease, LeaseError, StoreError};

/// This process's answer in a vote. Either answer has a reason for the operator.
enum Answer {
    Yes(String),
    No(String),
}

impl<G: ErasedGenerator + 'static> LeaseState<G> {
    /// Switches to the next period if its fence has come, and returns the period that is in force.
    /// If that has just begun, reports it, and frees the node ids of earlier ones.
    pub(super) fn advance_period(&self) -> &Period {
        if self.upcoming_period().is_some() {
            self.switch_if_due(ReserveUse::Never);
        }

        let period = self.current_period();
        let lease = &period.lease;
        if period.is_announced.swap(true, Ordering::Relaxed) {
            return period;
        }

        // The first configuration began with no change, so there is nothing to report.
        let Some(Change { configuration, .. }) = lease.beginning_change() else { return period };
        lease.report(&Event::Configured {
            number: configuration.number,
            namespace: configuration.namespace,
            scheme: Box::new(*lease.realm.scheme()),
            unsettled: lease.check_settings().err(),
        });

        // Events were suppressed while the period was being prepared, so report them now.
        let earlier_periods = || {
            self.periods
                .iter()
                .filter(|other| other.lease.changes_followed < lease.changes_followed)
        };
        if let Some(node) = period.node() {
            let has_switched = earlier_periods().next().is_some();
            if has_switched && let Some((block, term)) = node.held() {
                lease.report(&Event::Acquired { block, term });
            }
            let start = configuration.fence_tick(&lease.realm).max(node.first);
            lease.report(&Event::Granted { start, end: node.end() });
        }

        // An idle lease must renew its windows again.
        self.rest().interrupt();
        self.notify_new_window();
        earlier_periods().for_each(|old| self.release_period(old));
        period
    }

    /// Returns whether id generation can continue although a voted change ends the namespace. It
    /// can if the lease is able to switch to the new configuration, or if the fence is still ahead.
    pub(super) fn can_continue_despite_change(&self, lease: &Lease) -> bool {
        lease.ending_change().is_some_and(|Change { configuration, .. }| {
            lease.for_configuration(&configuration).is_ok()
                || self.line().now() < configuration.fence_tick(&lease.realm)
        })
    }

    /// Votes on the change that the store has shown, and follows it when it is due.
    pub(super) fn vote_and_follow(&self, period: &Period) {
        let Some(store) = period.lease.store.changes() else { return };
        let change = period.lease.ending_change().filter(|change| !change.is_aborted());
        if self.health().is_good() {
            // After a failure, the next round tries again.
            let _ = self.vote(period, store, change.as_ref());
        }

        // Follow a committed change, unless the next period has its node id already. If the lease
        // cannot have the new configuration, its ballot has reported that error.
        if let Some(change) = change.filter(Change::is_binding)
            && self.upcoming_period().and_then(Period::node).is_none()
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
        let last_ballot = &self.process.here().last_ballot;
        let held = period.node().and_then(|node| node.held());
        let origin = lease.beginning_change();
        let Some((block, term)) = held else { return Ok(()) };
        let Some(subject) = change.or(origin.as_ref()) else { return Ok(()) };

        // If the store has lost the change and a process has written it back, `restored` differs. The
        // ballot was lost too, and is cast again.
        let hash =
            fingerprint((subject.serial, subject.restored, lease.changes_followed, block, term));
        if last_ballot.load(Ordering::Relaxed) == hash {
            return Ok(());
        }

        let answer = match change {
            Some(change) => self.can_follow(lease, store, &change.configuration)?,
            None => match lease.check_settings() {
                Ok(reason) => Answer::Yes(reason),
                Err(reason) => Answer::No(reason),
            },
        };
        let is_yes = matches!(answer, Answer::Yes(_));
        let (Answer::Yes(reason) | Answer::No(reason)) = answer;

        let ballot = Ballot { is_yes, reason, about: (subject.serial, term) };
        store.cast(lease.realm.namespace(), block, &ballot)?;
        last_ballot.store(hash, Ordering::Relaxed);

        if let Some(Change { configuration, .. }) = change {
            let number = configuration.number;
            let reason = ballot.reason;
            lease.report(&Event::Voted { number, is_yes, reason });
        }
        Ok(())
    }

    /// Returns whether the lease can switch to the configuration `new`, with a reason either way.
    fn can_follow(
        &self,
        old: &Lease,
        store: &dyn Changes,
        new: &Configuration,
    ) -> Result<Answer, StoreError> {
        let lease = match old.for_configuration(new) {
            Ok(next) => next,
            Err(why) => return Ok(Answer::No(why)),
        };

        // The node ids outside the reserve that the new configuration keeps.
        let nodes = new.kept_nodes(&store.usual_nodes(&lease.realm)?);
        let block = match fitting_block(&lease, &nodes) {
            Ok(block) => block,
            Err(why) => return Ok(Answer::No(why)),
        };

        // Build a generator on trial, and check that its renewals fit the new length of a window.
        let reach = Reach::of(lease.realm.scheme().timebase, new.window);
        let trial = match self.generators.build(&lease, block) {
            // The new epoch may still lie in the future. That error is gone by the time of the
            // change.
            Err(LeaseError::Build(error)) if matches!(*error, BuildError::Time(_)) => Ok(()),
            Err(error) => Err(error),
            Ok(generator) => intervals(&lease, generator.line(), reach).map(drop),
        };
        if let Err(error) = trial {
            return Ok(Answer::No(error.to_string()));
        }

        Ok(Answer::Yes(match lease.settings.node {
            Some(node) => format!("its settings fit, and it keeps the node id {node}"),
            None => "its settings fit, and it takes a free node id".into(),
        }))
    }

    /// Prepares the namespace of a committed change. Shortly before the fence, takes a node id
    /// there.
    fn follow(&self, period: &Period, store: &dyn Changes, change: &Change, next: Lease) {
        let new = &change.configuration;
        let lease = &period.lease;
        let generator = self.generators.current();
        if generator.order() != lease.changes_followed {
            return; // a caller has just turned to the next period
        }

        let now = generator.line().now();

        // Take the new node id a third of a window before the fence. A lease renews when half of
        // its window is left, so by then the old window extends to the fence, and needs no more
        // renewals.
        let request_lead = lease.longest_window().min(new.window) / 3;
        if is_fence_within(request_lead, lease, new, now) {
            let next = Lease { request_lead, is_quiet: true, ..next };
            self.take_next_node(period, store, change, next, now);
        } else if self.health().is_good() {
            self.prepare_namespace(period, store, change, &next, now);
            self.prepare_reserve(lease, new, next, now);
        }
    }

    /// Creates the new namespace ahead of time, so that its initial wait is over by the fence.
    fn prepare_namespace(
        &self,
        period: &Period,
        store: &dyn Changes,
        change: &Change,
        next: &Lease,
        now: u64,
    ) {
        let new = &change.configuration;

        // Close to the fence, the fingerprint includes the window's end. So `prepare` runs again
        // after each renewal, in case the store has lost the new namespace.
        let window_end = match period.node() {
            Some(node) if is_fence_within(3 * new.window, &period.lease, new, now) => {
                Some(node.end())
            }
            _ => None,
        };
        let hash = fingerprint((change.serial, change.restored, window_end));

        if self.process.here().last_preparation.swap(hash, Ordering::Relaxed) != hash {
            // If this fails, the first window comes later.
            let _ = store.prepare(&next.realm);
        }
    }

    /// The old reserve ends at the fence. Gets the new one early, in case the store fails just before
    /// the fence.
    fn prepare_reserve(&self, lease: &Lease, new: &Configuration, next: Lease, now: u64) {
        let Some(reserve) = self.reserve_health() else { return };

        // A process that has no reserve now needs no replacement.
        if reserve.block.is_none() {
            return;
        }
        let lead = new.reserve_lead().min(reserve.outage / 2);
        if !is_fence_within(lead, lease, new, now) {
            return;
        }

        // The new configuration may have another epoch or tick length.
        let Some(time) = lease.realm.dated(now).time else { return };
        let Some(new_tick) = next.realm.tick_at(time) else { return };

        let next = self.get_or_add_period(next);
        next.reserve().extend_if_due(
            &next.lease,
            &self.generators,
            new_tick,
            FirstAttempt::Immediate,
        );
    }

    /// Takes a node id in the new namespace. Callers switch to it at the fence.
    fn take_next_node(
        &self,
        period: &Period,
        store: &dyn Changes,
        change: &Change,
        next: Lease,
        now: u64,
    ) {
        let new = &change.configuration;
        let lease = &period.lease;
        let has_fence_passed = now >= new.fence_tick(&lease.realm);

        // If this process was suspended, it may have missed the commit, and its recorded window may
        // extend past the fence. The new namespace would wait for that window, so give it back.
        if has_fence_passed && let Some(node) = period.node() {
            node.release(lease, &self.generators);
        }

        match LeasedNode::begin(next, &self.generators, &self.generators.switch.is_closed) {
            Ok((next, node)) => {
                self.install(self.get_or_add_period(next), node);
                self.report_healthy();
                self.notify_new_window();
            }
            // The old node id still serves, and the next round tries again.
            Err(_) if !has_fence_passed => {}
            // The settings do not fit, so report the change itself: its error says what to deploy.
            Err(_) if matches!(self.can_follow(lease, store, new), Ok(Answer::No(_))) => {
                let error = Arc::new(change.replaced_error());
                let before = self.set_health(Health::Homeless { error: Arc::clone(&error) });
                if before.is_good() {
                    lease.report(&Event::Failed { error });
                }
            }
            Err(error) => self.report_homeless(error),
        }
    }
}

/// Whether the fence of `new` is at most `lead` away. `now` is a tick of the `old` lease.
fn is_fence_within(lead: Duration, old: &Lease, new: &Configuration, now: u64) -> bool {
    old.realm.tick_at(before(new.at, lead)).is_none_or(|tick| now >= tick)
}

/// A block within `nodes` that suits the lease's settings, or the reason why there is none.
fn fitting_block(lease: &Lease, nodes: &RangeInclusive<u64>) -> Result<Block, String> {
    let fixed = lease.settings.node;
    let bits = lease.settings.block_bits;
    let size = 1_u64.checked_shl(bits).unwrap_or(1);
    // Without a fixed node id, try the first aligned block of the range.
    let first = fixed.or(nodes.start().checked_next_multiple_of(size)).unwrap_or(u64::MAX);

    match lease.realm.block(first, bits) {
        Ok(block) if nodes.contains(&block.first()) && nodes.contains(&block.last()) => Ok(block),
        _ => Err(match fixed {
            Some(node) => format!("its fixed node id {node} is not in {nodes:?}"),
            None => format!("its block of {size} node ids does not fit into {nodes:?}"),
        }),
    }
}

fn fingerprint(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(value)
}
