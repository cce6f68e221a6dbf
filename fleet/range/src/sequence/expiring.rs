//! Takes the numbers of sequences that are not *plain*, which means that they do more than count up.
//!
//! A *cycle* reuses its numbers after a wait, and a *dated* sequence begins a new count in each
//! period. Their numbers depend on the time, so they are kept in an [`ExpiringBuffer`]. An *ordered*
//! sequence buffers nothing.

use core::time::Duration;
use std::sync::MutexGuard;

use super::{InFlight, LocalState, OpenSequence, check_count, now};
use crate::allocator::{Grant, Request, snapshot_generation};
use crate::buffer::Run;
use crate::cycle::GRANT_LASTS;
use crate::error::Error;
use crate::kind::Kind;
use crate::texts::Texts;

impl OpenSequence {
    /// The sequence's kind.
    #[must_use]
    pub fn kind(&self) -> Kind {
        self.lock().record.kind.clone()
    }

    /// Takes `count` consecutive numbers as strings. This works for every [`Kind`], and is the only
    /// way to take from a dated sequence. All strings of one call have the same date.
    ///
    /// # Errors
    /// As for [`take`](Self::take).
    pub fn take_texts(&self, count: u64) -> Result<Texts, Error> {
        check_count(count)?;
        let local = self.lock();
        if local.record.kind.is_plain() {
            drop(local);
            return self.take(count).map(Texts::from);
        }

        let (grant, local) = self.take_expiring(local, count)?;
        grant.texts(&local.record.kind)
    }

    /// Like [`take_texts`](Self::take_texts), but returns `None` instead of waiting for the store.
    #[doc(hidden)]
    #[must_use]
    pub fn try_take_texts(&self, count: u64) -> Option<Texts> {
        check_count(count).ok()?;
        let mut local = self.lock();
        if local.record.kind.is_plain() {
            drop(local);
            return self.try_take(count).map(Texts::from);
        }

        self.try_take_expiring(&mut local, count)?.texts(&local.record.kind).ok()
    }

    /// Like [`try_take`](Self::try_take), but also takes the numbers of a cycle.
    #[doc(hidden)]
    #[must_use]
    #[inline]
    pub fn try_take_numbers(&self, count: u64) -> Option<Run> {
        self.try_take(count).or_else(|| self.try_take_from_cycle(count))
    }

    #[cold]
    fn try_take_from_cycle(&self, count: u64) -> Option<Run> {
        check_count(count).ok()?;
        let mut local = self.lock();
        let Kind::Cycle { .. } = local.record.kind else { return None };
        Some(self.try_take_expiring(&mut local, count)?.run)
    }

    /// Takes numbers from the expiring buffer, if it has enough.
    fn try_take_expiring(&self, local: &mut LocalState, count: u64) -> Option<Grant> {
        let grant = local.expiring.take(count, self.0.allocator.clock.monotonic())?;
        note_issued(local, &grant);
        Some(grant)
    }

    /// Takes numbers from the expiring buffer, or else from the store. Returns with the lock held.
    #[cold]
    pub(super) fn take_expiring<'a>(
        &'a self,
        mut local: MutexGuard<'a, LocalState>,
        count: u64,
    ) -> Result<(Grant, MutexGuard<'a, LocalState>), Error> {
        let allocator = &self.0.allocator;
        let mut waiting_since = None;
        let grant = loop {
            if let Some(grant) = local.expiring.take(count, allocator.clock.monotonic()) {
                break grant;
            }

            // As in `take`, threads that waited for a failed request share its error.
            if waiting_since.is_some()
                && let Some(error @ Error::Unavailable(_)) = &local.error
            {
                return Err(error.clone());
            }
            if local.is_request_in_flight {
                local = self.wait(local, *waiting_since.get_or_insert_with(now))?;
                continue;
            }

            let extra = local.expiring.plan_extra(allocator.clock.monotonic());
            let size = count.saturating_add(extra).min(allocator.options.largest);
            let request =
                Request { needed: count, size, ..Request::loss_check(local.record.clone(), 0) };

            // The guard keeps other threads from the store, while the lock is released.
            let in_flight = InFlight::begin(self, local);
            let answer = allocator.reserve(&request);
            local = in_flight.end();

            let grant = answer.and_then(|reservation| {
                local.note_record(reservation.record);
                reservation.grant?.check_fresh(&local.record.kind, allocator.clock.monotonic())
            });
            let grant = grant.inspect_err(|error| local.note_refusal(error, count))?;

            local.note_success();
            local.none_free_until = None;
            local.usage.note_refill(now(), grant.run.count);
            break local.expiring.take_and_keep_rest(grant, count);
        };

        note_issued(&mut local, &grant);
        Ok((grant, local))
    }
}

impl LocalState {
    /// Notes a failed request for `count` numbers of a sequence that is not plain.
    fn note_refusal(&mut self, error: &Error, count: u64) {
        match error {
            Error::NoneFree { wait, .. } => {
                self.note_success();
                // After a larger request, single numbers may still be free.
                if count == 1 {
                    self.none_free_until = Some(now() + *wait);
                }
            }
            // The caller may only have asked for too many numbers. That stops no other caller.
            Error::BadValue { .. } if count > 1 => {}
            _ => self.note_failure(error),
        }
    }
}

fn note_issued(local: &mut LocalState, grant: &Grant) {
    local.usage.issued += grant.run.count;
    local.last = Some(grant.run.last());
}

/// A process reserves one number in advance for this many that it has issued recently. Numbers that
/// expire are lost for a whole lap, so a process with little traffic reserves none.
const ISSUED_PER_EXTRA: u64 = 8;

/// The buffer of a sequence that is not plain: the rest of its last grant, which it may issue only
/// for a few seconds.
#[derive(Default)]
pub(super) struct ExpiringBuffer {
    rest: Option<Grant>,
    /// How many numbers were issued recently. It is halved once in each [`GRANT_LASTS`].
    recent: u64,
    /// The monotonic time of the last request, in units of [`GRANT_LASTS`].
    interval: u64,
}

impl ExpiringBuffer {
    /// Takes `count` numbers, if the buffer has them and they are still valid.
    fn take(&mut self, count: u64, now: Duration) -> Option<Grant> {
        let rest = self.rest?;
        if self.len(now) < count {
            return None;
        }
        Some(self.take_and_keep_rest(rest, count))
    }

    /// Returns the first `count` numbers of a grant, and keeps the others.
    fn take_and_keep_rest(&mut self, grant: Grant, count: u64) -> Grant {
        self.rest = grant.run.skip(count).map(|run| Grant { run, ..grant });
        self.recent = self.recent.saturating_add(count);
        Grant { run: Run { count, ..grant.run }, ..grant }
    }

    /// Ages the count of recent numbers. Returns how many to reserve beyond those that a caller
    /// needs.
    fn plan_extra(&mut self, now: Duration) -> u64 {
        let interval = now.as_secs() / GRANT_LASTS.as_secs();
        let halvings = interval.saturating_sub(self.interval).min(63);
        self.recent >>= halvings;
        self.interval = interval;

        // Reserve less after numbers were left over.
        let unused = self.rest.map_or(0, |rest| rest.run.count);
        (self.recent / ISSUED_PER_EXTRA).saturating_sub(unused)
    }

    /// How many valid numbers are left.
    pub(super) fn len(&self, now: Duration) -> u64 {
        match self.rest {
            Some(rest) if now < rest.expires && rest.generation == snapshot_generation() => {
                rest.run.count
            }
            _ => 0,
        }
    }

    pub(super) const fn clear(&mut self) {
        self.rest = None;
    }
}
