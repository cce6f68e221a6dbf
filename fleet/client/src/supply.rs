//! Hands out ids and numbers from a client's buffer. If the buffer runs low, this code orders a new
//! batch from the servers. If it is empty, the caller waits, or gets ids from a local fallback
//! generator.
//!
//! Ids and numbers are all `u128` here, so this code is compiled once for all schemes.

use core::convert::Infallible;
use core::ops::ControlFlow;
use core::sync::atomic::{Ordering, fence};
use core::time::Duration;
use std::sync::Arc;

use event_listener::{EventListener, Listener};
use idgen_core::Stall;
use idgen_core::clock::{Clock, SystemClock};
use idgen_lease::PerProcess;

use crate::buffer::Buffer;
use crate::error::Error;
use crate::fallback::Fallback;
use crate::lane::Stamp;
use crate::refill::{Refill, Stock};
use crate::rotation::Rotation;
use crate::settings::Settings;
use crate::source::Upstream;
use crate::status::Status;
use crate::transport::Transport;

/// How often a waiting caller tries a stalled fallback again.
const FALLBACK_POLL: Duration = Duration::from_millis(1);

/// The most values that a caller copies out of the buffer while it holds the buffer's lock. Larger
/// requests are served in several chunks.
const CHUNK: usize = 1_024;

pub(crate) struct Supply {
    pub(crate) stamp: Arc<Stamp>,
    pub(crate) source: Upstream,
    transport: Arc<Transport>,
    settings: Settings,
    fallback: Option<Arc<Fallback>>,
    /// The shared buffer and the threads that fill it. A forked child gets its own.
    refill: PerProcess<Arc<Refill>>,
}

/// Why an attempt brought no values.
enum Empty {
    /// Waiting does not help.
    Failed(Error),
    /// A batch has been ordered from the servers, but has not arrived. The caller should wait for
    /// it, and try the local fallback generator at `retry_at`. If the fallback was tried already
    /// and generated no ids, `stall` says why.
    Pending { retry_at: Duration, stall: Option<Stall> },
}

impl From<Error> for Empty {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

impl Supply {
    pub(crate) fn new(
        transport: Arc<Transport>,
        settings: Settings,
        source: Upstream,
        fallback: Option<Arc<Fallback>>,
    ) -> Self {
        let stamp = Arc::new(Stamp::new());
        let refill = PerProcess::new();
        Self { stamp, source, transport, settings, fallback, refill }
    }

    /// Takes an id without waiting. If this thread takes ids often, the call also moves more ids
    /// into its lane (the thread's private supply).
    #[cold]
    pub(crate) fn try_id(&self) -> Option<u128> {
        let refill = self.refill();
        let now = SystemClock.monotonic();

        let from_lane = self.stamp.fill_lane(now, |out| {
            let mut state = refill.lock();
            let (count, expiry) = self.attempt(&mut state, out, 1, now).ok()?;
            if count > 1 {
                refill.revoke_lanes_by(&mut state, expiry).ok()?;
            }

            let stamp = self.stamp.issue();
            // If the process was restored after these ids left the buffer, other copies have them
            // too, and the stamp that was just issued would make them look valid. So check the era
            // (which a restore changes) after issuing the stamp.
            fence(Ordering::SeqCst);
            (state.era == idgen_fork::era()).then_some((count, stamp))
        });

        // If the lane could not be filled, take a single id from the shared buffer.
        from_lane.or_else(|| {
            let mut out = [0];
            self.attempt(&mut refill.lock(), &mut out, 1, now).ok().map(|_| out[0])
        })
    }

    /// Takes a number without waiting. Unlike ids, numbers are not set aside for each thread,
    /// because any that a thread left unused would become gaps in the sequence.
    pub(crate) fn try_number(&self) -> Option<u128> {
        let mut state = self.refill().lock();
        let mut out = [0];

        // `attempt` needs the current time, to drop expired ids and to order a batch. Numbers never
        // expire. So skip `attempt`, and save a clock read, if a batch is already ordered or the
        // buffer is still full enough.
        if state.order.is_some() || state.buffer.len() > state.buffer.batch_size() {
            state.buffer.take(&mut out)?;
        } else {
            self.attempt(&mut state, &mut out, 1, SystemClock.monotonic()).ok()?;
        }
        Some(out[0])
    }

    #[cold]
    pub(crate) fn one(&self) -> Result<u128, Error> {
        let mut out = [0];
        self.wait(&mut out, 1).map(|_| out[0])
    }

    pub(crate) async fn one_async(&self) -> Result<u128, Error> {
        let mut out = [0];
        self.wait_async(&mut out, 1).await.map(|_| out[0])
    }

    pub(crate) fn many<T>(&self, count: usize, typed: impl Fn(u128) -> T) -> Result<Vec<T>, Error> {
        let mut values = self.begin_batch(count, &typed)?;
        let mut chunk = vec![0; count.min(CHUNK)];
        while let missing @ 1.. = count - values.len() {
            let taken = self.wait(&mut chunk[..missing.min(CHUNK)], missing)?;
            values.extend(chunk[..taken].iter().copied().map(&typed));
        }
        Ok(values)
    }

    pub(crate) async fn many_async<T>(
        &self,
        count: usize,
        typed: impl Fn(u128) -> T,
    ) -> Result<Vec<T>, Error> {
        let mut values = self.begin_batch(count, &typed)?;
        let mut chunk = vec![0; count.min(CHUNK)];
        while let missing @ 1.. = count - values.len() {
            let taken = self.wait_async(&mut chunk[..missing.min(CHUNK)], missing).await?;
            values.extend(chunk[..taken].iter().copied().map(&typed));
        }
        Ok(values)
    }

    pub(crate) fn ready(&self) -> Result<(), Error> {
        self.wait(&mut [], 0)?;
        self.fallback.as_deref().map_or(Ok(()), Fallback::check)
    }

    pub(crate) async fn ready_async(&self) -> Result<(), Error> {
        self.wait_async(&mut [], 0).await?;
        self.fallback.as_deref().map_or(Ok(()), Fallback::check)
    }

    pub(crate) fn status(&self) -> Status {
        let state = self.refill().lock();
        Status {
            buffered: state.buffer.len(),
            batch_size: state.buffer.batch_size(),
            batches: state.batches,
            expired: state.buffer.expired(),
            from_fallback: state.from_fallback,
            error: state.outage.as_ref().map(|outage| outage.error.clone()),
        }
    }

    /// Allocates a vector for `count` values, and moves the ids from this thread's lane (its
    /// private supply) into it. Those ids go first because they are older than the ids in the
    /// shared buffer.
    fn begin_batch<T>(&self, count: usize, typed: impl Fn(u128) -> T) -> Result<Vec<T>, Error> {
        let mut values = Vec::new();
        values
            .try_reserve_exact(count)
            .map_err(|_| Error::Setting(format!("a batch of {count} does not fit in memory")))?;
        values.extend(core::iter::from_fn(|| self.stamp.pop()).take(count).map(typed));
        Ok(values)
    }

    /// Waits for values, fills the front of `out`, and returns how many there are. The caller
    /// needs `wanted` values in all.
    fn wait(&self, out: &mut [u128], wanted: usize) -> Result<usize, Error> {
        let mut deadline = None;
        loop {
            match self.take_or_listen(out, wanted, &mut deadline)? {
                ControlFlow::Break(count) => return Ok(count),
                ControlFlow::Continue((changed, until)) => {
                    let pause = until.saturating_sub(SystemClock.monotonic());
                    // Cap the pause: `wait_timeout` returns at once if its deadline overflows.
                    changed.wait_timeout(pause.min(Duration::from_secs(3_600)));
                }
            }
        }
    }

    /// Like [`wait`](Self::wait). The buffer's timer thread wakes the task at its deadline, so this
    /// method works in any runtime.
    async fn wait_async(&self, out: &mut [u128], wanted: usize) -> Result<usize, Error> {
        let mut deadline = None;
        loop {
            match self.take_or_listen(out, wanted, &mut deadline)? {
                ControlFlow::Break(count) => return Ok(count),
                ControlFlow::Continue((changed, until)) => {
                    self.refill().wake_callers_by(until)?;
                    changed.await;
                }
            }
        }
    }

    /// Tries once to take values. Returns how many were taken, or else an event to wait for and the
    /// instant at which to stop waiting.
    fn take_or_listen(
        &self,
        out: &mut [u128],
        wanted: usize,
        deadline: &mut Option<Duration>,
    ) -> Result<ControlFlow<usize, (EventListener, Duration)>, Error> {
        let refill = self.refill();
        let mut state = refill.lock();
        let now = SystemClock.monotonic();
        let deadline = *deadline.get_or_insert(now.saturating_add(self.settings.max_wait));

        match self.attempt(&mut state, out, wanted, now) {
            Ok((count, _)) => Ok(ControlFlow::Break(count)),
            Err(Empty::Failed(error)) => Err(error),
            Err(Empty::Pending { stall, .. }) if deadline <= now => {
                Err(self.timeout_error(&state, stall))
            }
            // Start listening while we still hold the lock. Otherwise a batch could arrive between
            // our attempt and `listen`, and we would miss its notification.
            Err(Empty::Pending { retry_at, .. }) => {
                Ok(ControlFlow::Continue((refill.changed.listen(), retry_at.min(deadline))))
            }
        }
    }

    /// Fills the front of `out`, and orders a batch if one is due. Returns the number of values,
    /// and the instant at which they expire.
    fn attempt(
        &self,
        state: &mut Stock,
        out: &mut [u128],
        wanted: usize,
        now: Duration,
    ) -> Result<(usize, Duration), Empty> {
        state.buffer.drop_expired(now);
        let missing = wanted.saturating_sub(state.buffer.len());
        let taken = state.buffer.take(out);

        // Failing to order a batch matters only if the buffer had no values either.
        let needs_batch = state.buffer.needs_batch(now);
        let ordered = if needs_batch { self.refill().order(state, missing, now) } else { Ok(()) };
        if let Some(taken) = taken {
            return Ok(taken);
        }
        ordered?;

        // If the servers refuse us with a permanent error, report it. Using the fallback would hide
        // a problem that the operator has to correct.
        let refusal = state.outage.as_ref().filter(|outage| !outage.error.is_temporary());
        match (refusal, &self.fallback) {
            (Some(refusal), _) if now < refusal.retry_at => Err(refusal.error.clone().into()),
            (None, Some(fallback)) => self.fall_back(fallback, state, out, now),
            _ => Err(Empty::Pending { retry_at: Duration::MAX, stall: None }),
        }
    }

    /// Takes ids from the fallback if all servers have failed, or the ordered batch is late.
    fn fall_back(
        &self,
        fallback: &Fallback,
        state: &mut Stock,
        out: &mut [u128],
        now: Duration,
    ) -> Result<(usize, Duration), Empty> {
        // `out` is empty if we were called from `ready()`. That method must find out whether the
        // servers accept this client. So it keeps waiting for their answer, and does not switch to
        // the fallback just because the answer is late.
        let delay = if out.is_empty() { Duration::MAX } else { self.settings.fallback_after };
        let late_at = state.ordered_at.unwrap_or(now).saturating_add(delay);
        if state.outage.is_none() && now < late_at {
            return Err(Empty::Pending { retry_at: late_at, stall: None });
        }

        fallback.check()?;
        let stalled = |stall| Empty::Pending { retry_at: now + FALLBACK_POLL, stall: Some(stall) };
        let count = fallback.try_fill(out).map_err(stalled)?;
        state.from_fallback += count as u64;
        Ok((count, now.saturating_add(self.settings.max_age)))
    }

    fn timeout_error(&self, state: &Stock, stall: Option<Stall>) -> Error {
        let reasons = match state.outage.as_ref().map(|outage| &outage.error) {
            Some(Error::Unavailable(reasons)) => reasons.clone(),
            Some(refusal) => return refusal.clone(),
            None => format!("the wait limit of {:?} has passed", self.settings.max_wait),
        };
        Error::Unavailable(match stall {
            Some(stall) => format!("{reasons}; the fallback has stalled too: {stall}"),
            None => reasons,
        })
    }

    #[inline]
    fn refill(&self) -> &Arc<Refill> {
        let Ok(refill) = self.refill.try_here(|| Ok::<_, Infallible>(self.new_refill()));
        refill
    }

    #[cold]
    fn new_refill(&self) -> Arc<Refill> {
        let buffer = Buffer::new(self.settings.batch_sizes.clone(), self.settings.max_age);
        let rotation = Rotation::new(Arc::clone(&self.transport), self.source.clone());
        Arc::new(Refill::new(buffer, rotation, Arc::clone(&self.stamp)))
    }
}

impl Drop for Supply {
    fn drop(&mut self) {
        self.refill().close();
    }
}
