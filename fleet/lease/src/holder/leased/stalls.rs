//! What a leased generator does when it stalls: it moves on to a newer generator, wakes the keeper
//! thread, waits, and explains why no id came.
//!
//! A generator *stalls* if it has no id right now, usually because its *window* (the ticks that the
//! store has granted) has ended. A lease has one generator for each node id that it has held, and its
//! *switch* says which is current. Each clone of the handle caches the one that it used last. The
//! *reserve* is a second node id for outages of the store.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::queue::{Served, Wants};
use idgen_core::generator::wait::{Call, fill_in_parts};
use idgen_core::generator::{ErasedGenerator, Generator};
use idgen_core::{ErrorKind, FillError, GenerateError, Id, IdScheme, Stall, Word, restore};

use super::Leased;
use crate::holder::state::{LeaseState, ReserveUse};
use crate::{Idle, StoreError};

/// How often a stalled generator checks whether a new generator has replaced it, as after a fork.
const POLL: Duration = Duration::from_millis(1);

/// How often one call tries the current generator. It can change, or a slice of the reserve can end,
/// before the caller has used it.
const TRIES: u32 = 4;

/// The reason given for a stall while a renewal is still waiting for the store.
const STORE_HANGS: &str =
    "the disk or server that stores the lease does not answer; id generation resumes when it does";

/// The reason given for a stall while the lease waits for the end of a dropped window.
const RESTORED: &str = "the process may be a restored snapshot, so it dropped its window; id \
    generation resumes when that window has ended";

/// The reason given for a stall after the lease has ended.
const CLOSED: &str = "the lease was closed; start a new lease to generate more ids";

impl<G: ErasedGenerator + 'static> Leased<G> {
    /// Handles a stall by trying the switch's current generator, which later calls then try first. If
    /// that has no window either, switches to the reserve or to the next configuration, and wakes
    /// the keeper thread.
    #[cold]
    fn retry_after_stall<R>(
        &self,
        stall: Stall,
        mut attempt: impl FnMut(&G) -> Result<R, Stall>,
    ) -> Result<R, Stall> {
        let has_other_generators = self.state().generators.switch.generators().nth(1).is_some();
        let may_switch_help = |stall: &Stall| match stall {
            Stall::WindowEnded { .. } => true,
            // A clone that was idle for long may still refer to a layout that has ended since.
            Stall::LayoutEnded { .. } => has_other_generators,
            _ => false,
        };
        if !may_switch_help(&stall) || self.is_closed() {
            return Err(stall);
        }

        // The reserve and the next configuration each have a generator of their own. So a lease
        // with only one has nothing to switch to.
        let mut outcome = Err(stall);
        if has_other_generators {
            let mut try_current = || {
                self.cursor.move_to(LeaseState::generator);
                attempt(self.state().generator())
            };

            // Another thread may have switched already. The keeper then has nothing to do.
            outcome = try_current();
            if !outcome.as_ref().is_err_and(may_switch_help) {
                return outcome;
            }

            for _ in 1..TRIES {
                let has_window = self.state().switch_if_due(ReserveUse::IfNoWindow);
                outcome = try_current();
                let is_worth_retry = has_window && outcome.as_ref().is_err_and(may_switch_help);
                if !is_worth_retry {
                    break;
                }
            }
        }

        #[cfg(feature = "tracing")]
        if matches!(outcome, Err(Stall::WindowEnded { .. })) {
            self.state().calls.lacks_window(&self.state().lease().realm);
        }
        self.ask_for_window();
        outcome
    }

    /// Ends the lease's rest, and wakes the keeper thread.
    pub(super) fn ask_for_window(&self) {
        self.state().rest().interrupt();
        if self.state().lease().has_keeper {
            // If the thread cannot be started, the next call tries again.
            let _ = self.state().start_keeper();
            // Wake the keeper only if renewals are working. If they are failing, making it retry
            // sooner would not help.
            if self.state().health().is_good() {
                self.state().wake();
            }
        } else if self.is_scripted() {
            self.keep();
        }
    }

    /// Like `retry_after_stall`, for calls that make only one attempt, such as `try_generate`.
    ///
    /// With [`Idle::Auto`], an idle lease stops renewing its window, but that must not make these
    /// calls fail. So if the lease has been idle, this method waits for the next window, and keeps
    /// the lease renewing from then on.
    #[cold]
    #[inline(never)]
    pub(super) fn retry_for_nonblocking_call<R>(
        &self,
        stall: Stall,
        mut attempt: impl FnMut(&G) -> Result<R, Stall>,
    ) -> Result<R, Stall> {
        let outcome = self.retry_after_stall(stall, &mut attempt);
        let lease = self.state().lease();
        let is_caused_by_rest = matches!(outcome, Err(Stall::WindowEnded { .. }))
            && lease.idle == Idle::Auto
            && !self.is_closed()
            && self.state().rest().has_rested();
        if !is_caused_by_rest {
            return outcome;
        }

        self.never_rest();
        self.state().rest().wait_until_awake(lease.max_wait());
        attempt(self.state().generator())
    }

    /// Tries this clone's cached generator and then the current one, without waiting.
    pub(super) fn try_generators<R>(
        &self,
        mut attempt: impl FnMut(&G) -> Result<R, Stall>,
    ) -> Result<R, Stall> {
        attempt(self.generator()).or_else(|stall| self.retry_after_stall(stall, attempt))
    }

    /// The slow path of a blocking call for one id. `from_word` converts the id if another caller in
    /// the queue has made it.
    #[cold]
    #[inline(never)]
    pub(super) fn generate_after_stall<R>(
        &self,
        stall: Stall,
        attempt: impl Fn(&G) -> Result<R, Stall>,
        from_word: fn(u128) -> R,
    ) -> Result<R, GenerateError> {
        let stall = match self.retry_after_stall(stall, &attempt) {
            Ok(id) => return Ok(id),
            Err(stall) => stall,
        };

        let served = self.wait(Wants::One, stall, || self.try_generators(&attempt))?;
        Ok(served.or_given(from_word))
    }

    /// Waits in the queue until the caller is served, the lease is closed, or its `max_wait` has
    /// passed.
    #[cold]
    fn wait<R>(
        &self,
        wants: Wants,
        stall: Stall,
        attempt: impl FnMut() -> Result<R, Stall>,
    ) -> Result<Served<R>, GenerateError> {
        let deadline = SystemClock.monotonic().saturating_add(self.state().lease().max_wait());
        let wait_for = |tick, at_most| self.state().line().wait_for(tick, at_most);
        let served =
            self.queued_call(wants, stall, self.wait_limit()).block(wait_for, POLL, attempt);

        served.map_err(|error| {
            // If an exit hook has closed the lease, an error could make this thread panic during a
            // normal exit. So give the process time to end first.
            self.closer.at_exit.delay_failure(deadline);
            self.report_failure(error)
        })
    }

    /// A stalled call in the lease's queue. It waits no longer once the lease is closed.
    #[expect(clippy::type_complexity, reason = "an alias cannot name closures")]
    pub(super) fn queued_call(
        &self,
        wants: Wants,
        stall: Stall,
        max_wait: impl Fn(Stall) -> Duration,
    ) -> Call<'_, impl Fn(&mut [u128]) -> Result<usize, Stall>, impl Fn(Stall) -> Duration> {
        Call {
            queue: &self.state().queue,
            scheme: self.scheme().name,
            stall,
            wants,
            words: |words: &mut [u128]| self.try_generators(|ids| ids.try_fill_words(words)),
            max_wait: move |stall| if self.is_closed() { Duration::ZERO } else { max_wait(stall) },
        }
    }

    /// Call this when a wait begins. The returned closure gives the limit of that wait.
    ///
    /// A step of the clock looks like a restored snapshot: the [era](restore::era) changes, and the
    /// lease drops its window. That must not make calls fail. So unless the program has set
    /// `max_wait`, the call also waits for the end of a dropped window. Likewise, it waits for the end
    /// of the [grace period](crate::holder::grace) after a fork or a thaw.
    pub(super) fn wait_limit(&self) -> impl Fn(Stall) -> Duration {
        let period = self.state().current_period();
        let lease = &period.lease;
        let era = period.node().map(|node| node.era());

        let process = &self.state().process;
        let stalled_at = SystemClock.monotonic();
        if lease.has_keeper && self.state().uses_parents_generator() {
            process.here().grace.note_stall_after_fork(stalled_at);
        }

        move |_| {
            let mut limit = lease.max_wait();
            if lease.settings.max_wait.is_some() {
                return limit;
            }

            let has_dropped_window = era.is_some_and(|era| era != restore::era());
            if has_dropped_window {
                // The dropped window ends within one longest window. The rest is for the store.
                limit = limit.saturating_mul(2).saturating_add(lease.longest_window());
            }
            limit.max(process.here().grace.wait_limit(stalled_at, SystemClock.monotonic()))
        }
    }

    /// Fills the rest of `out`. Its first `filled` ids are already there.
    #[cold]
    #[inline(never)]
    pub(super) fn fill_from(
        &self,
        filled: usize,
        out: &mut [Id<G::Scheme>],
    ) -> Result<(), FillError>
    where
        G: Generator,
    {
        let (_, rest) = out.split_at_mut(filled);
        self.fill_all(rest, |rest| self.try_generators(|ids| ids.try_fill(rest)), id_from_word)
            .map_err(|failed| FillError::new(filled + failed.filled, out.len(), failed.error))
    }

    /// Fills `out` in parts, and waits whenever the generator stalls.
    pub(super) fn fill_all<I>(
        &self,
        out: &mut [I],
        attempt: impl Fn(&mut [I]) -> Result<usize, Stall>,
        from_word: fn(u128) -> I,
    ) -> Result<(), FillError> {
        fill_in_parts(out, &attempt, |stall, rest| {
            let served = self.wait(Wants::of(rest.len()), stall, || attempt(rest))?;
            Ok(served.fill(rest, from_word))
        })
    }

    /// The error for a call that has stopped waiting.
    pub(super) fn report_failure(&self, error: GenerateError) -> GenerateError {
        let error = self.with_reason(error);
        #[cfg(feature = "tracing")]
        if !self.is_closed() {
            self.state().calls.failed(&self.state().lease().realm, &error);
        }
        error
    }

    /// If the error is that the window has ended, adds the reason why it was not renewed.
    pub(super) fn with_reason(&self, error: GenerateError) -> GenerateError {
        let GenerateError::WindowEnded(ended) = error else { return error };
        let node = self.state().current_period().node();
        let caused_by = |cause: &Arc<StoreError>| {
            // A running handle has no wrong argument. If the store now rejects its settings, an
            // operator has changed something.
            let kind = match cause.kind() {
                ErrorKind::Unavailable => ErrorKind::Unavailable,
                ErrorKind::Invalid | ErrorKind::Refused => ErrorKind::Refused,
            };
            ended.because(cause.in_short()).caused_by(kind, cause.as_static_source()).into()
        };

        // The first matching arm gives the reason, so a closed lease takes precedence over any
        // earlier store error.
        match self.state().health().error() {
            _ if self.is_closed() => {
                ended.because(CLOSED).caused_by(ErrorKind::Invalid, None).into()
            }
            Some(cause) => caused_by(cause),
            None if self.state().uses_parents_generator() => {
                caused_by(&Arc::new(StoreError::Forked))
            }
            None if node.as_ref().is_some_and(|node| node.is_renewing()) => {
                ended.because(STORE_HANGS).into()
            }
            None if node.is_some_and(|node| !node.is_abandoned() && node.has_dropped_window()) => {
                ended.because(RESTORED).into()
            }
            None => error,
        }
    }
}

/// Converts an id that the generator has made for a caller in the queue.
pub(super) fn id_from_word<S: IdScheme>(word: u128) -> Id<S> {
    Id::stamped(S::Word::of_halves(word.halves()))
}
