//! Defines a *grant*, the numbers that one request has reserved, and a buffer for grants that
//! expire.
//!
//! Cycles and dated sequences depend on the time, so a process may issue their reserved numbers only
//! for a few seconds.
//!
//! **Invariant:** a grant's time counts from before its request, on the monotonic clock. So a slow
//! answer or a paused process only shortens it.

use core::time::Duration;

use idgen_core::restore;

use crate::cycle::GRANT_LASTS;
use crate::error::Error;
use crate::kind::Kind;
use crate::run::Run;
use crate::texts::{Format, Texts};

/// A process reserves one number in advance for this many that it has issued recently. Numbers that
/// expire are lost for a whole lap, so a process with little traffic reserves none.
const ISSUED_PER_EXTRA: u64 = 8;

/// The numbers that one request has reserved.
#[derive(Clone, Copy)]
pub(crate) struct Grant {
    pub(crate) run: Run,
    /// The date of a dated sequence's numbers; otherwise 0.
    pub(crate) date: u64,
    /// The monotonic time from which no buffer may issue the numbers. Plain sequences ignore it.
    pub(crate) expires: Duration,
    /// The [era](restore::era) before the request. It changes if the process may have been restored
    /// from a snapshot.
    pub(crate) era: u64,
}

impl Grant {
    /// Fails if the grant became invalid while its request was under way.
    ///
    /// A cycle's late numbers could be reused too soon. Other kinds stay unique however late the
    /// answer is, so the caller that asked for them may still have them.
    pub(crate) fn check_fresh(self, kind: &Kind, now: Duration) -> Result<Self, Error> {
        match kind {
            Kind::Plain => Ok(self),
            _ if restore::era() != self.era => Err(Error::unavailable(
                "the process may have been restored from a snapshot during the request; try again",
            )),
            Kind::Cycle { .. } if now >= self.expires => Err(Error::unavailable(format!(
                "the numbers expired, because the request took {GRANT_LASTS:?} or more; try again"
            ))),
            _ => Ok(self),
        }
    }

    pub(crate) fn texts(self, kind: &Kind) -> Result<Texts, Error> {
        Ok(match kind {
            Kind::Dated { format, period, .. } => {
                Format::new(format, *period)?.texts(self.date, self.run)
            }
            _ => self.run.into(),
        })
    }
}

/// The buffer of a sequence that is not plain: the rest of its last grant.
#[derive(Default)]
pub(crate) struct Expiring {
    rest: Option<Grant>,
    /// How many numbers were issued recently. It is halved once in each [`GRANT_LASTS`].
    recent: u64,
    /// The monotonic time of the last request, in units of [`GRANT_LASTS`].
    interval: u64,
}

impl Expiring {
    /// Takes `count` numbers, if the buffer has them and they are still valid.
    pub(crate) fn take(&mut self, count: u64, now: Duration) -> Option<Grant> {
        let rest = self.rest?;
        if self.len(now) < count {
            return None;
        }
        Some(self.take_and_keep_rest(rest, count))
    }

    /// Returns the first `count` numbers of a grant, and keeps the others.
    pub(crate) fn take_and_keep_rest(&mut self, grant: Grant, count: u64) -> Grant {
        self.rest = grant.run.skip(count).map(|run| Grant { run, ..grant });
        self.recent = self.recent.saturating_add(count);
        Grant { run: Run { count, ..grant.run }, ..grant }
    }

    /// Ages the count of recent numbers. Returns how many to reserve beyond those that a caller
    /// needs.
    pub(crate) fn plan_extra(&mut self, now: Duration) -> u64 {
        let interval = now.as_secs() / GRANT_LASTS.as_secs();
        let halvings = interval.saturating_sub(self.interval).min(63);
        self.recent >>= halvings;
        self.interval = interval;

        // Reserve less after numbers were left over.
        let unused = self.rest.map_or(0, |rest| rest.run.count);
        (self.recent / ISSUED_PER_EXTRA).saturating_sub(unused)
    }

    /// How many valid numbers are left.
    pub(crate) fn len(&self, now: Duration) -> u64 {
        match self.rest {
            Some(rest) if now < rest.expires && rest.era == restore::era() => rest.run.count,
            _ => 0,
        }
    }

    pub(crate) const fn clear(&mut self) {
        self.rest = None;
    }
}
