//! Keeps a buffer of ids filled. Each process has two background threads for the buffer:
//!
//! - The *fetcher* requests batches. It retries only while callers keep asking, so an idle program
//!   sends nothing.
//! - The *timer* discards the ids in lanes when they get too old. (A lane is a thread's private
//!   supply of ids.) The timer also wakes callers at their deadlines. The fetcher cannot do this
//!   work, because it can hang in a request.
//!
//! Each thread starts when it is first needed, and ends after a minute without work.

use core::time::Duration;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};

use event_listener::Event;
use idgen_core::clock::{Clock, SystemClock};
use idgen_core::restore;
use idgen_fork::IgnorePoison;

use crate::buffer::Buffer;
use crate::error::Error;
use crate::lane::Stamp;
use crate::rotation::{Outage, Rotation};

const IDLE: Duration = Duration::from_secs(60);
const NEVER: Duration = Duration::MAX;

pub(crate) struct Refill {
    state: Mutex<Stock>,
    /// The servers, and which one to ask next. Only the fetcher uses this field. It is stored here
    /// so that it survives when an idle fetcher thread ends.
    rotation: Mutex<Rotation>,
    stamp: Arc<Stamp>,
    wake_fetcher: Condvar,
    wake_timer: Condvar,
    /// Tells waiting callers to look at the state again.
    pub(crate) changed: Event,
}

/// All instants are monotonic time.
pub(crate) struct Stock {
    pub(crate) buffer: Buffer,
    /// The era in which the buffered values were requested. The era is a number that changes when
    /// the process may have been restored from a snapshot. Other copies of that snapshot would have
    /// the same values, so they must then be discarded.
    pub(crate) era: u64,
    /// A pending request to the fetcher for a batch, with the number of values that a caller still
    /// needs. `None` if no caller has asked for a batch since the fetcher began its last attempt.
    pub(crate) order: Option<usize>,
    /// When a caller first asked for the batch that has not come yet.
    pub(crate) ordered_at: Option<Duration>,
    /// Why the fetcher's last attempt failed; `None` after a success.
    pub(crate) outage: Option<Outage>,
    pub(crate) batches: u64,
    pub(crate) from_fallback: u64,
    /// When the oldest id in any lane expires.
    revoke_lanes_at: Duration,
    wake_callers_at: Duration,
    fetcher_runs: bool,
    timer_runs: bool,
    closed: bool,
}

impl Refill {
    pub(crate) fn new(buffer: Buffer, rotation: Rotation, stamp: Arc<Stamp>) -> Self {
        let state = Stock {
            buffer,
            era: restore::era(),
            order: None,
            ordered_at: None,
            outage: None,
            batches: 0,
            from_fallback: 0,
            revoke_lanes_at: NEVER,
            wake_callers_at: NEVER,
            fetcher_runs: false,
            timer_runs: false,
            closed: false,
        };
        Self {
            state: Mutex::new(state),
            rotation: Mutex::new(rotation),
            stamp,
            wake_fetcher: Condvar::new(),
            wake_timer: Condvar::new(),
            changed: Event::new(),
        }
    }

    /// Locks the state, and empties the buffer if the process may be a restored snapshot.
    #[inline]
    pub(crate) fn lock(&self) -> MutexGuard<'_, Stock> {
        let mut state = self.state.lock().ignore_poison();
        let era = restore::era();
        if state.era != era {
            state.era = era;
            state.buffer.clear();
            self.stamp.revoke();
        }
        state
    }

    /// Asks the fetcher thread for a batch. `missing` is how many values the caller still needs.
    pub(crate) fn order(
        self: &Arc<Self>,
        state: &mut Stock,
        missing: usize,
        now: Duration,
    ) -> Result<(), Error> {
        self.start(&mut state.fetcher_runs, "idgen-fetcher", Self::run_fetcher)?;
        if state.order.is_none() {
            self.wake_fetcher.notify_one();
        }

        // Keep the largest order. `None` is less than any `Some`.
        state.order = state.order.max(Some(missing));
        state.ordered_at.get_or_insert(now);
        Ok(())
    }

    /// Tells the timer thread to revoke all lanes at this instant or earlier.
    pub(crate) fn revoke_lanes_by(
        self: &Arc<Self>,
        state: &mut Stock,
        instant: Duration,
    ) -> Result<(), Error> {
        self.set_alarm(&mut state.timer_runs, &mut state.revoke_lanes_at, instant)
    }

    /// Tells the timer thread to wake all waiting callers at this instant or earlier.
    pub(crate) fn wake_callers_by(self: &Arc<Self>, instant: Duration) -> Result<(), Error> {
        let state = &mut *self.lock();
        self.set_alarm(&mut state.timer_runs, &mut state.wake_callers_at, instant)
    }

    /// Tells both threads to end, and does not wait for them.
    pub(crate) fn close(&self) {
        self.lock().closed = true;
        self.wake_fetcher.notify_one();
        self.wake_timer.notify_one();
    }

    fn set_alarm(
        self: &Arc<Self>,
        timer_runs: &mut bool,
        alarm: &mut Duration,
        instant: Duration,
    ) -> Result<(), Error> {
        if instant < *alarm {
            self.start(timer_runs, "idgen-timer", Self::run_timer)?;
            *alarm = instant;
            self.wake_timer.notify_one();
        }
        Ok(())
    }

    fn start(self: &Arc<Self>, runs: &mut bool, name: &str, run: fn(&Self)) -> Result<(), Error> {
        if !*runs {
            let refill = Arc::clone(self);
            idgen_fork::spawn(name, move || run(&refill))
                .map_err(|error| Error::Unavailable(format!("cannot start a thread: {error}")))?;
            *runs = true;
        }
        Ok(())
    }

    fn run_fetcher(&self) {
        let mut rotation = self.rotation.lock().ignore_poison();
        while let Some(count) = self.next_order() {
            let era = restore::era();
            let fetched = rotation.fetch(count);

            let mut state = self.lock();
            match fetched {
                // The process was restored during the request, so other copies of the snapshot may
                // have this same batch. Discard it; the waiting callers order another.
                Ok(_) if state.era != era => {}
                Ok(batch) => {
                    state.buffer.push(batch, SystemClock.monotonic());
                    state.batches += 1;
                    state.order = None;
                    state.ordered_at = None;
                    state.outage = None;
                }
                Err(outage) => state.outage = Some(outage),
            }

            drop(state);
            self.changed.notify(usize::MAX);
        }
    }

    /// Waits until a caller has ordered a batch and, after a failure, until it is time to retry.
    /// Returns the batch's size, or `None` if the fetcher should end.
    fn next_order(&self) -> Option<usize> {
        let (mut state, due) = self.sleep_until(&self.wake_fetcher, |state| match state.order {
            Some(_) => state.outage.as_ref().map_or(Duration::ZERO, |outage| outage.retry_at),
            None => NEVER,
        });
        state.fetcher_runs = due.is_some();
        let now = due?;
        let missing = state.order.take().unwrap_or(0);
        Some(state.buffer.plan_batch(missing, now))
    }

    fn run_timer(&self) {
        loop {
            let alarm = |state: &Stock| state.revoke_lanes_at.min(state.wake_callers_at);
            let (mut state, due) = self.sleep_until(&self.wake_timer, alarm);
            state.timer_runs = due.is_some();
            let Some(now) = due else { return };

            if state.revoke_lanes_at <= now {
                state.revoke_lanes_at = NEVER;
                self.stamp.revoke();
                state.buffer.drop_expired(now);
            }
            if state.wake_callers_at <= now {
                state.wake_callers_at = NEVER;
                drop(state);
                self.changed.notify(usize::MAX);
            }
        }
    }

    /// Sleeps until the instant that `alarm` returns. Then returns the locked state and
    /// `Some(now)`.
    ///
    /// Returns the state and `None` if the thread should end: the buffer is closed, or [`IDLE`] has
    /// passed without an alarm.
    fn sleep_until(
        &self,
        wake: &Condvar,
        alarm: impl Fn(&Stock) -> Duration,
    ) -> (MutexGuard<'_, Stock>, Option<Duration>) {
        let idle_at = SystemClock.monotonic() + IDLE;
        let mut state = self.lock();

        loop {
            let now = SystemClock.monotonic();
            let alarm = alarm(&state);
            if state.closed || (alarm == NEVER && idle_at <= now) {
                return (state, None);
            }
            if alarm <= now {
                return (state, Some(now));
            }

            let woken = wake.wait_timeout(state, IDLE.min(alarm - now));
            state = woken.ignore_poison().0;
        }
    }
}
