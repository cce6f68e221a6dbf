//! Adapts a borrowed node id to the `Hold` trait, through which a lease gets its windows.
//!
//! The lender decides when windows arrive, and the lease decides when it wants them. So the hold
//! collects windows, and hands them out on demand.
//!
//! A generator drops its current window if it gets one that does not continue it, or that has
//! another node id. Suppose that it is at tick 90 of the window 0..100, and the lender has sent
//! 150..250. Handing that out now would waste the ticks 90..100. So the hold keeps such a window
//! back until it has begun.

use core::fmt;
use core::time::Duration;
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_core::{Timebase, Window, restore};
use idgen_fork::IgnorePoison;
use idgen_lease::grant::{Reach, Refusal};
use idgen_lease::{Ask, Block, ClockOffset, Hold, PerProcess, Realm, StoreError};

use super::answer::LentWindow;
use super::loan::Loan;

/// After this time, a call from a running lease tries no further replica, and returns. The lease
/// can then collect the windows that have already arrived, before it waits for the next replica
/// that hangs.
const PATIENCE: Duration = Duration::from_secs(1);

/// A shorter wait for the next window is no failure, because a call outlasts it.
const SHORT_GAP: Duration = Duration::from_millis(500);

/// The loans that currently have no hold. The next start in the same realm continues with such a
/// loan: it repeats the unanswered request, keeps the pause, or uses the next node id without asking.
#[derive(Default)]
pub(super) struct Spare(PerProcess<Mutex<Vec<Loan>>>);

impl Spare {
    pub(super) fn put(&self, loan: Loan) {
        self.loans().push(loan);
    }

    pub(super) fn take(&self, realm: &Realm) -> Option<Loan> {
        let mut loans = self.loans();
        let index = loans.iter().rposition(|loan| loan.realm == *realm)?;
        Some(loans.remove(index))
    }

    fn loans(&self) -> MutexGuard<'_, Vec<Loan>> {
        self.0.here().lock().ignore_poison()
    }
}

pub(super) struct LentHold {
    /// It is `None` only while the hold is being dropped.
    loan: Option<Loan>,
    spare: Arc<Spare>,
    block: Block,
    /// The first tick that the lender has granted to this hold.
    first: u64,
    /// The window that the lease got last.
    last: Option<Window>,
    /// The start of the unbroken run of ticks that the lease has received. It ends where `last`
    /// ends.
    since: u64,
    longest_window: Duration,
    /// The era in which the node id was borrowed. The era changes in a forked child and in a
    /// restored snapshot, which must not use this node id.
    era: u64,
    /// Whether the loan continues with another node id.
    is_reassigned: bool,
}

impl LentHold {
    /// A hold for a window that the loan had in this era.
    pub(super) fn new(loan: Loan, spare: Arc<Spare>, block: Block, first: u64, era: u64) -> Self {
        let longest_window = loan.borrower.longest_window().unwrap_or_default();
        let loan = Some(loan);
        Self {
            loan,
            spare,
            block,
            first,
            last: None,
            since: first,
            longest_window,
            era,
            is_reassigned: false,
        }
    }

    fn loan(&mut self) -> &mut Loan {
        self.loan.as_mut().unwrap_or_else(|| unreachable!("only `drop` takes the loan"))
    }

    /// Estimates the generator's current tick from its request, as a lower bound.
    ///
    /// If the request starts after the last window, that window has ended, and the request starts
    /// at the current tick. Otherwise, use the fact that a lease never asks for ticks further ahead
    /// of its clock than the longest window (its reach).
    fn clock_of(&mut self, ask: Ask) -> u64 {
        let reach = Reach::of(Some(self.loan().timebase), self.longest_window);
        let least = reach.shown(ask.from.saturating_add(ask.length));
        if ask.from > self.begins() { ask.from } else { least }
    }

    /// The ticks that the generator can take now, out of those that have been gathered.
    fn hand_out(&mut self, ask: Ask, now: u64) -> Result<Option<Window>, StoreError> {
        let next = self.loan().next_window(now);
        let end = self.begins();
        if self.era != restore::era() {
            return Err(self.reassigned());
        }
        self.check_is_listed()?;

        let Some(LentWindow { node, from, until }) = next else { return Ok(None) };
        let is_own = node == self.block.first();

        // A future window that does not continue the current one would make the generator drop the
        // ticks that it still has.
        let continues_last = is_own && from == end;
        if from > now && self.last.is_some() && !continues_last {
            return Ok(None);
        }
        if !is_own {
            self.loan().skip_to(from);
            return Err(self.reassigned());
        }

        let start = from.max(ask.from);
        let window = Window::new(start, until.min(start.saturating_add(ask.length))).ok();
        if let Some(window) = window {
            self.loan().spend(node, window.end());
            if self.last.is_none() || window.start() != end {
                self.since = window.start();
            }
            self.last = Some(window);
        }
        Ok(window)
    }

    /// Fails if the latest answer no longer lists ticks that the generator has already received.
    /// Each answer replaces all earlier windows, so the lease must then stop that generator, and
    /// start again with the answer's windows.
    fn check_is_listed(&mut self) -> Result<(), StoreError> {
        let node = self.block.first();
        let since = self.since;
        let Some(last) = self.last else { return Ok(()) };
        let loan = self.loan();
        // A loan that has stopped has no answer, and its own error says more.
        let has_answer = loan.store_tick().is_some();
        if has_answer && !loan.lists(node, since, last.end()) {
            return Err(self.reassigned());
        }
        Ok(())
    }

    /// Returns the error that makes the lease acquire a node id again, and marks the loan for
    /// reuse.
    fn reassigned(&mut self) -> StoreError {
        self.is_reassigned = true;
        StoreError::Reassigned { what: self.block.to_string() }
    }

    /// Explains why the generator has no window at its tick `now`, although the lender answers.
    fn starved(&mut self, now: u64) -> Option<StoreError> {
        let what = self.block.to_string();
        let is_starting = self.last.is_none();
        let loan = self.loan();
        let base = loan.timebase;
        let store = loan.store_tick().unwrap_or(now);
        let seconds = |ticks| duration(ticks, base).as_secs_f64();
        let is_far = |ticks| ticks > base.ticks_in(SHORT_GAP).max(1);
        let lead = now.saturating_sub(store);

        let why = match loan.next_window(now) {
            Some(next) if !is_starting && !is_far(next.from.saturating_sub(now)) => return None,
            Some(next) => {
                format!("its next window begins in {:.1} s", seconds(next.from.saturating_sub(now)))
            }
            // After this error, the lease can correct its clock.
            None if is_far(lead) && is_starting => {
                let refusal = Refusal::TooFarAhead { start: now, now: store };
                let times = Some((base.time_of(now), base.time_of(store)));
                return Some(StoreError::Refused { what, refusal, times });
            }
            None if is_far(lead) => format!(
                "this process's clock is {:.1} s ahead of the store's; check the clock (date -u)",
                seconds(lead)
            ),
            None => "it has no window for this process at the moment".into(),
        };
        Some(loan.unavailable(why))
    }
}

impl Hold for LentHold {
    fn block(&self) -> Block {
        self.block
    }

    /// Returns a number that increases with each new holder of the node id. The protocol has no
    /// such counter, but each holder's first tick is later than that of the one before.
    fn term(&self) -> u64 {
        self.first
    }

    fn begins(&self) -> u64 {
        self.last.map_or(self.first, |window| window.end())
    }

    fn shown(&self, _from: u64) -> Result<Option<u64>, StoreError> {
        Ok(self.loan.as_ref().and_then(Loan::store_tick))
    }

    fn clock_offset(&self) -> Option<ClockOffset> {
        self.loan.as_ref()?.clock_offset
    }

    fn grant(&mut self, ask: Ask) -> Result<Window, StoreError> {
        let now = self.clock_of(ask);
        if let Some(window) = self.hand_out(ask, now)? {
            return Ok(window);
        }

        let is_starting = self.last.is_none();
        let loan = self.loan();
        let lead = loan.store_tick().map_or(0, |store| now.saturating_sub(store));

        // No window can be handed out yet, so ask the lender if a request is due, and try again.
        loan.borrower.expedite(duration(lead, loan.timebase));
        loan.ask(if is_starting { Duration::MAX } else { PATIENCE });
        if let Some(window) = self.hand_out(ask, now)? {
            return Ok(window);
        }

        // There is still no new window. Report a failed request first. Otherwise return the last
        // window again, if it has not ended or the next one begins shortly.
        self.loan().check()?;
        match self.last {
            Some(last) if now < last.end() => Ok(last),
            Some(last) => self.starved(now).map_or(Ok(last), Err),
            None => Err(self.starved(now).unwrap_or_else(|| self.reassigned())),
        }
    }

    fn keep(&mut self) -> Result<(), StoreError> {
        // After a restore, send no request here, but only when the lease wants a window. A clock
        // jump counts as a restore, and each fresh request takes a new node id. A clock that keeps
        // jumping would otherwise use them all up.
        if self.era == restore::era() {
            self.loan().ask(PATIENCE);
            self.check_is_listed()?;
        }
        self.loan().check()
    }

    fn keep_period(&self) -> Duration {
        (self.longest_window / 10).min(Duration::from_secs(1))
    }

    /// Releases the node id. `_reached` is ignored, because a lender does not take unused ticks
    /// back.
    fn release(mut self: Box<Self>, _reached: u64) -> Result<(), StoreError> {
        let loan = self.loan();
        let released = match loan.release() {
            true => Ok(()),
            false => Err(loan.unavailable("it has not confirmed the release".into())),
        };
        self.loan = None;
        released
    }
}

impl Drop for LentHold {
    fn drop(&mut self) {
        // A lease that fails before its first window tries again at once. With a new loan each time,
        // it would use up the node ids. A spare loan is released when the `Lender` is dropped.
        let is_reusable = self.is_reassigned || self.last.is_none();
        match self.loan.take() {
            Some(loan) if is_reusable => self.spare.put(loan),
            _ => {}
        }
    }
}

impl fmt::Debug for LentHold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LentHold").field("block", &self.block).finish_non_exhaustive()
    }
}

fn duration(ticks: u64, timebase: Timebase) -> Duration {
    Duration::from_nanos(ticks.saturating_mul(timebase.tick_nanos()))
}

#[cfg(test)]
mod tests;
