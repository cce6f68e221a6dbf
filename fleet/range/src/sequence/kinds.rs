//! Issues the numbers of sequences that are not plain.
//!
//! The plain buffer of such a sequence stays empty. So a call comes here from the path for an empty
//! buffer, and a plain sequence with a full buffer never looks at its kind.

use std::sync::MutexGuard;

use super::{Sequence, Turn, check_count};
use crate::error::Error;
use crate::grant::Grant;
use crate::kind::Kind;
use crate::ledger::Request;
use crate::local::{Local, now};
use crate::run::Run;
use crate::texts::Texts;

impl Sequence {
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

        let (grant, local) = self.take_grant(local, count)?;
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

        self.try_grant(&mut local, count)?.texts(&local.record.kind).ok()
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
        Some(self.try_grant(&mut local, count)?.run)
    }

    /// Takes numbers from the expiring buffer, if it has enough.
    fn try_grant(&self, local: &mut Local, count: u64) -> Option<Grant> {
        let grant = local.expiring.take(count, self.0.ledger.clock.monotonic())?;
        note_issued(local, &grant);
        Some(grant)
    }

    /// Takes numbers from the expiring buffer, or else from the store. Returns with the lock held.
    #[cold]
    pub(super) fn take_grant<'a>(
        &'a self,
        mut local: MutexGuard<'a, Local>,
        count: u64,
    ) -> Result<(Grant, MutexGuard<'a, Local>), Error> {
        let ledger = &self.0.ledger;
        let mut waiting_since = None;
        let grant = loop {
            if let Some(grant) = local.expiring.take(count, ledger.clock.monotonic()) {
                break grant;
            }

            // As in `take`, threads that waited for a failed request share its error.
            if waiting_since.is_some()
                && let Some(error @ Error::Unavailable(_)) = &local.error
            {
                return Err(error.clone());
            }
            if local.is_turn_taken {
                local = self.wait(local, *waiting_since.get_or_insert_with(now))?;
                continue;
            }

            let extra = local.expiring.plan_extra(ledger.clock.monotonic());
            let size = count.saturating_add(extra).min(ledger.options.largest);
            let request =
                Request { needed: count, size, ..Request::loss_check(local.record.clone(), 0) };

            // The turn keeps other threads from the store, while the lock is released.
            let turn = Turn::begin(self, local);
            let answer = ledger.reserve(&request);
            local = turn.end();

            let grant = answer.and_then(|reservation| {
                local.note_record(reservation.record);
                reservation.grant?.check_fresh(&local.record.kind, ledger.clock.monotonic())
            });
            let grant = grant.inspect_err(|error| local.note_refusal(error, count))?;

            local.note_success();
            local.none_free_until = None;
            local.pace.note_refill(now(), grant.run.count);
            break local.expiring.take_and_keep_rest(grant, count);
        };

        note_issued(&mut local, &grant);
        Ok((grant, local))
    }
}

fn note_issued(local: &mut Local, grant: &Grant) {
    local.pace.issued += grant.run.count;
    local.last = Some(grant.run.last());
}
