//! The counter behind a generator, called a *line*. It issues positions (tick and sequence as one
//! number) between a lower bound, the *floor*, and an upper bound, the *horizon*.
//!
//! The floor is the first position of the tick that the clock shows. The horizon is the smallest of
//! three limits: the floor plus the allowed drift, the end of the granted window, and the end of
//! the layout.
//!
//! Comparing with the horizon handles every case in which no id may be issued: the sequence is
//! exhausted, the clock has stepped back, the window ended while the process was paused, the
//! process has forked, or the layout's last tick is over.
//!
//! # Design
//!
//! - *A call claims its position first, and checks it afterwards.* A check before the atomic
//!   addition would delay the addition. If the position may not be issued, the call undoes its
//!   addition with a compare-exchange, and marks the line as stalled. While the line is marked,
//!   calls do check before they claim, so polling a stalled line does not use up positions. If
//!   several threads reach the horizon at the same instant, each may waste one position.
//! - *The usual path returns early and shares no variables with the slow path.* If both paths
//!   return through one result variable, the compiler may write it with instructions of one width
//!   and read it back with another. The CPU then loses as much time as it needs for ten ids.
//! - *Each comparison has its own branch.* An id then takes 1.0 to 1.2 times as long as a bare
//!   atomic addition. With one condition, it takes 1.4 to 1.6 times as long.
//! - *The window's end and the drift limit are two separate comparisons.* Storing only the smaller
//!   of the two values would save a comparison. But the stored value would have to be recomputed
//!   whenever a window is revoked, or lost in a fork. Worse, a slow thread could store an outdated
//!   value afterwards, and so make the revoked window usable again.
//! - *Positions have 64 bits.* Threads may push the counter past the horizon before they notice,
//!   and the counter must not wrap when they do. So if a layout's tick and sequence need all 64
//!   bits, its last 2^32 positions are not used.
//! - *If a window starts in the future, the line waits.* Moving the clock forward to the start of
//!   the window would avoid the wait. But usually the clock is right: the previous holder of the
//!   node id has crashed, and left most of its own window unused. Skipping those ticks would make
//!   the clock wrong for the whole process. A caller that knows the real time of the last id can
//!   move the clock there with `Disciplined::go_on_from`.

use crate::clock::Ticks;
use crate::current_window::CurrentWindow;
use crate::hint::{likely, unlikely};
use crate::layout::Axis;
use crate::observer::{Observer, Silent};
use crate::sequencer::{Run, Sequencer};
use crate::spread::Spread;
use crate::sync::{AtomicU64, Ordering, Padded};
use crate::{Stall, Timebase, Window, WindowError, contention};

/// How often a generator reads the clock itself: once in this many positions. A reading takes about
/// 100 ns.
///
/// Between readings, the generator uses a cached tick, which the ticker thread updates. A busy
/// generator can keep that thread from running, and the cached tick would then grow old. Reading
/// the clock every 1,024 ids prevents this, because a busy generator makes them in a few
/// microseconds.
pub(crate) const IDS_PER_CLOCK_READ: u64 = 1_024;

/// A reservation of at least this many positions counts as a batch.
const BATCH: u64 = 64;

/// Generating an id with a clock reading takes about this long, so shorter ticks rarely get two ids.
const SHORT_TICK_NANOS: u64 = 100;

/// The counter behind a generator. It issues each position (tick and sequence as one number) at
/// most once, to any number of threads.
///
/// | event | what the line does |
/// |---|---|
/// | the sequence of a tick is exhausted | continues in the next tick, up to the allowed drift |
/// | the clock steps back | continues from its last position, up to the allowed drift |
/// | the window begins further ahead than the drift | stalls until the clock catches up: [`Stall::ClockRegressed`] |
/// | the window ends, or is revoked | stalls: [`Stall::WindowEnded`] |
/// | the process forks | stalls in the child, until the child is granted its own window |
/// | the program calls `after_restore` | stalls until it is granted a new window |
/// | the layout's last tick is exhausted | stalls permanently: [`Stall::LayoutEnded`] |
/// | a thread retries while the line is stalled | stays at its position, so retries waste no ids |
///
/// If the next position would exceed the allowed drift, the `Line` also stalls, with
/// [`Stall::SequenceExhausted`] or [`Stall::ClockRegressed`].
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::clock::{ClockTicks, ScriptedClock};
/// use idgen_core::layout::{Dressing, Layout};
/// use idgen_core::{Line, Stall, Timebase, UnixTime, Window};
///
/// let layout: Layout = "41:10:12".parse()?;
/// let base = Timebase::new(UnixTime::EPOCH, Duration::from_millis(1));
/// let clock = ScriptedClock::at(UnixTime::from_millis(1_000));
/// let axis = Dressing::<u64>::new(&layout, 7, 0)?.axis();
///
/// let line = Line::new(axis, ClockTicks::new(&clock, base), 10);
/// assert_eq!(line.take(), Err(Stall::WindowEnded { now: 1_000, end: 0 }));
/// line.grant(Window::new(1_000, 2_000)?)?;
/// assert_eq!(line.take(), Ok(1_000 * 4_096));
/// assert_eq!(line.take(), Ok(1_000 * 4_096 + 1));
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct Line<T, O = Silent> {
    sequencer: Sequencer,
    current_window: CurrentWindow,
    /// The highest tick that the slow path has seen on the clock. It is used only to choose the
    /// error for a stall. A clock that is below this tick gives `ClockRegressed` instead of
    /// `SequenceExhausted`. Relaxed ordering is enough for this choice.
    ///
    /// With very short ticks, every id writes this field. It has its own cache line, so that these
    /// writes do not slow down reads of the other fields.
    latest: Padded<AtomicU64>,
    /// The tick for which `fast_limit` was computed. The fast path is taken only while this is
    /// still the current tick.
    ///
    /// The slow path raises the floor in `current_window`, and then stores the tick with release
    /// ordering. So a thread that acquires the tick refuses a position that it claimed before the
    /// tick began.
    seen: AtomicU64,
    /// The first position that the fast path may not issue. It is the end of the allowed drift from
    /// the tick `seen`, or the position at which the clock is next due to be read, whichever is
    /// lower.
    ///
    /// This field and `seen` are written one after the other. If two threads write at once, this
    /// field may keep one thread's value and `seen` the other's. That is harmless. Either limit was
    /// computed from a real reading of the clock, so ids stay within the drift. Uniqueness does not
    /// depend on these fields, because the window is checked separately.
    fast_limit: AtomicU64,
    /// The tick that the clock showed last, for reporting regressions to the observer. It is not
    /// updated if there is no observer.
    shown: AtomicU64,
    axis: Axis,
    /// The allowed drift in ticks, plus one for the clock's current tick.
    reach: u64,
    pub(crate) spread: Spread,
    ticks: T,
    observer: O,
}

/// The positions that one attempt may issue: `floor..horizon`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    now: u64,
    /// The first position that is neither older than the clock's tick nor before the window.
    pub(crate) floor: u64,
    pub(crate) horizon: u64,
    /// The end of the window at the time when these bounds were computed. No two windows have the
    /// same end, so this also identifies the window.
    end: u64,
}

/// The current tick and the end of the window. `Bounds` are computed from these two values, and
/// stay valid until either of them changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LineState {
    pub(crate) now: u64,
    /// End of the window.
    pub(crate) end: u64,
}

impl<T: Ticks> Line<T> {
    /// Creates a `Line` without a window. It issues no positions until you call
    /// [`grant`](Self::grant).
    ///
    /// `max_drift` is the maximum number of ticks by which issued positions may be ahead of the
    /// clock. If it is 0, only positions of the clock's current tick are issued.
    pub fn new(axis: Axis, ticks: T, max_drift: u64) -> Self {
        Self::observed(axis, ticks, max_drift, Silent)
    }
}

impl<T: Ticks, O: Observer> Line<T, O> {
    /// Creates a `Line` without a window, with an observer that receives the `Line`'s events.
    pub fn observed(axis: Axis, ticks: T, max_drift: u64, observer: O) -> Self {
        Self {
            sequencer: Sequencer::new(),
            current_window: CurrentWindow::none(),
            latest: Padded(AtomicU64::new(0)),
            seen: AtomicU64::new(0),
            fast_limit: AtomicU64::new(0),
            shown: AtomicU64::new(0),
            axis,
            reach: max_drift.saturating_add(1),
            spread: Spread::default(),
            ticks,
            observer,
        }
    }

    /// Grants a window: a range of ticks that may be issued. It must start at or after the end of
    /// the previous one.
    ///
    /// If the new window starts where the current window ends, the current window is extended.
    /// Otherwise the `Line` continues at the start of the new window, and skips the rest of the old
    /// one.
    ///
    /// # Errors
    /// Returns an error if the window overlaps an earlier one, or lies past the layout's end.
    pub fn grant(&self, window: Window) -> Result<(), WindowError> {
        let start = window.start();
        let end = window.end();
        let first = self.axis.first_of(start);
        let past = self.axis.first_of(end);
        if first >= past {
            return Err(WindowError::PastEnd { start, end, last: self.axis.end_tick() - 1 });
        }

        self.current_window.grant(first, past, &self.sequencer).map_err(|granted| {
            let granted = self.axis.tick_of(granted);
            WindowError::Overlap { start, end, granted }
        })
    }

    /// Revokes the window. The `Line` issues nothing more from it, and the next window must start
    /// after it.
    pub fn revoke(&self) {
        self.current_window.revoke();
    }

    /// Revokes the window, and returns its first position that will never be issued.
    pub(crate) fn seal(&self) -> u64 {
        self.current_window.seal(&self.sequencer)
    }

    /// Marks all ticks before `tick` as consumed, for example by an earlier generator. The `Line`
    /// stalls until it is granted a window that starts at `tick` or later. If `tick` is 0, this
    /// does nothing.
    ///
    /// # Errors
    /// Returns an error if `tick` is not after all earlier windows, or lies past the layout's end.
    pub fn resume_at(&self, tick: u64) -> Result<(), WindowError> {
        let Some(last) = tick.checked_sub(1) else { return Ok(()) };
        // Move the counter first, so that no thread gets a position of this window.
        self.sequencer.raise(self.axis.first_of(tick));
        self.grant(Window::new(last, tick)?)
    }

    /// Keeps the `Line` from issuing any tick before this one, whatever windows it is granted. Call
    /// it before other threads have the `Line`.
    pub(crate) fn begin_at(&self, tick: u64) {
        self.current_window.begin_at(self.axis.first_of(tick), &self.sequencer);
    }

    /// Returns the first tick after the current window, or 0 if there is no window.
    pub fn window_end(&self) -> u64 {
        self.axis.tick_of(self.current_window.end())
    }

    /// See [`Windowed::watch_for_restore`](crate::Windowed::watch_for_restore).
    pub(crate) fn watch_for_restore(&self) {
        self.current_window.revoke_on_jump();
        self.fast_limit.store(0, Ordering::Relaxed);
    }

    /// Lets a forked child use its parent's window, which the fork has revoked in the child.
    ///
    /// Parent and child then issue the same positions. This is safe only if their ids also have
    /// random bits to tell them apart.
    #[cfg(feature = "random")]
    #[doc(hidden)]
    pub fn restore(&self) {
        self.current_window.restore();
    }

    /// Claims the next position.
    ///
    /// # Errors
    /// Returns a [`Stall`] if no position is available right now.
    #[inline(always)]
    pub fn take(&self) -> Result<u64, Stall> {
        match self.take_quickly() {
            Ok(position) => Ok(position),
            Err(missed) => self.take_slowly(missed),
        }
    }

    /// Claims the next position for a scheme with this timebase, which should be a constant.
    ///
    /// While no ticker thread runs, each call reads the clock. If ticks are very short, each call
    /// then also finds a new tick, and the position that `take` claims first would be wasted.
    #[inline(always)]
    pub(crate) fn take_for(&self, timebase: Option<Timebase>) -> Result<u64, Stall> {
        let has_short_ticks = timebase.is_some_and(|base| base.tick_nanos() <= SHORT_TICK_NANOS);
        if has_short_ticks && unlikely(self.ticks.is_kept() && self.ticks.peek() == u64::MAX) {
            return self.take_without_ticker();
        }
        self.take()
    }

    #[inline(never)]
    fn take_without_ticker(&self) -> Result<u64, Stall> {
        self.take_of_new_tick()
    }

    /// The fast path of `take`. The caller must pass an error to `take_slowly`.
    #[inline(always)]
    pub(crate) fn take_quickly(&self) -> Result<u64, Option<u64>> {
        // Claim first and check afterwards. This order is faster: an atomic addition waits for all
        // earlier instructions, so loads placed before it would delay it.
        match self.sequencer.claim() {
            Some(position) if self.permits(position, || self.ticks.peek()) => {
                if O::ACTIVE {
                    let run = Run { start: position, end: position + 1 };
                    self.notify_issued(self.seen.load(Ordering::Relaxed), run);
                }
                Ok(position)
            }
            missed => Err(missed),
        }
    }

    /// Like `take`, but optimised for very short ticks, such as nanoseconds. Making one id then
    /// takes longer than a tick, so nearly every id is the first of a new tick.
    ///
    /// # Errors
    /// Returns a [`Stall`] if no position is available right now.
    #[inline(always)]
    pub(crate) fn take_of_new_tick(&self) -> Result<u64, Stall> {
        let now = self.ticks.now();
        let Bounds { floor, horizon, .. } = self.bounds(now);
        match self.sequencer.reserve_with(floor, horizon, 1, contention::back_off) {
            Some(run) => {
                self.record_latest_tick(now);
                self.notify_issued(now, run);
                Ok(run.start)
            }
            None => self.reserve_slowly(now, 1).map(|run| run.start),
        }
    }

    /// Whether a claimed position may be issued: it is in the window, within the allowed drift, and
    /// not older than the current tick.
    ///
    /// Keep the four comparisons joined by `&&`, which makes each one a separate branch on a
    /// precomputed value. The CPU predicts these branches and continues without waiting for their
    /// results. If the comparisons were merged into one computed value, they would have to wait for
    /// each other.
    #[inline(always)]
    fn permits(&self, position: u64, now: impl FnOnce() -> u64) -> bool {
        likely(position < self.current_window.end())
            && likely(position < self.fast_limit.load(Ordering::Relaxed))
            && likely(now() == self.seen.load(Ordering::Acquire))
            && likely(position >= self.current_window.floor())
    }

    /// The slow path of `take`, used for example for the first id of a tick. `claimed` is the
    /// position that the fast path claimed but could not issue, if any.
    ///
    /// This function recomputes the bounds instead of taking them as an argument. Otherwise the
    /// fast path would have to store them in memory, and its atomic addition would wait for those
    /// stores.
    #[cold]
    #[inline(never)]
    pub(crate) fn take_slowly(&self, claimed: Option<u64>) -> Result<u64, Stall> {
        // While no ticker thread runs, every id gets here. The rest is a function of its own,
        // so that this part need not save the registers that the rest uses.
        if let Some(position) = claimed
            && let Some(now) = self.ticks.unchanged_tick()
            && self.permits(position, || now)
        {
            self.notify_issued(now, Run { start: position, end: position + 1 });
            return Ok(position);
        }
        self.take_by_clock(claimed)
    }

    /// The rest of `take_slowly`, which may read the clock.
    #[cold]
    #[inline(never)]
    fn take_by_clock(&self, claimed: Option<u64>) -> Result<u64, Stall> {
        let is_clock_read_due =
            claimed.is_some_and(|position| position.is_multiple_of(IDS_PER_CLOCK_READ));
        if unlikely(is_clock_read_due) {
            self.read_clock();
        }
        let now = self.ticks.now();

        // Without the CPU's counter, only the clock can show that the tick has not changed.
        if let Some(position) = claimed
            && !is_clock_read_due
            && self.permits(position, || now)
        {
            self.notify_issued(now, Run { start: position, end: position + 1 });
            return Ok(position);
        }

        let bounds = self.bounds(now);
        match self.sequencer.settle(claimed, bounds.floor, bounds.horizon) {
            Some(position) => {
                self.record_latest_tick(now);
                self.update_fast_limit(now, position);
                self.notify_issued(now, Run { start: position, end: position + 1 });
                #[cfg(all(feature = "std", not(loom)))]
                if unlikely(is_clock_read_due) {
                    contention::give_way(&crate::clock::SystemClock, position, || self.next());
                }
                Ok(position)
            }
            None => self.reserve_slowly(now, 1).map(|run| run.start),
        }
    }

    /// Updates `fast_limit` after `position` was issued in the tick `now`. The fast path must stop
    /// at the end of the allowed drift, or earlier if a clock reading is due.
    #[inline(always)]
    fn update_fast_limit(&self, now: u64, position: u64) {
        let drift_end = self.axis.first_of(now.saturating_add(self.reach));
        let next_read = position - position % IDS_PER_CLOCK_READ + IDS_PER_CLOCK_READ;
        self.fast_limit.store(drift_end.min(next_read), Ordering::Relaxed);
        self.current_window.raise_floor(self.axis.first_of(now));
        self.seen.store(now, Ordering::Release);
    }

    /// Claims up to `want` consecutive positions. On success, the returned range is never empty.
    ///
    /// # Errors
    /// Returns a [`Stall`] if no position is available right now.
    #[inline]
    pub fn reserve(&self, want: u64) -> Result<Run, Stall> {
        // A batch generates ids about sixteen times as fast as single calls do. Allow it sixteen times
        // as many ids between clock readings, so that the readings are about as frequent.
        let every = if want < BATCH { IDS_PER_CLOCK_READ } else { 16 * IDS_PER_CLOCK_READ };
        if self.is_clock_read_due(want, every) {
            self.read_clock();
        }
        self.reserve_slowly(self.ticks.now(), want)
    }

    /// Whether to read the clock before claiming `want` positions. That is the case if one of those
    /// positions is a multiple of `every`.
    fn is_clock_read_due(&self, want: u64, every: u64) -> bool {
        self.sequencer.next().wrapping_neg() % every < want
    }

    /// Reads the clock if one of the next `want` positions is a multiple of `IDS_PER_CLOCK_READ`.
    pub(crate) fn read_clock_if_due(&self, want: u64) {
        if self.is_clock_read_due(want, IDS_PER_CLOCK_READ) {
            self.read_clock();
        }
    }

    /// Claims positions within the bounds. If there are none, it reads the clock and tries again,
    /// because the cached tick may be old.
    pub(crate) fn reserve_slowly(&self, now: u64, want: u64) -> Result<Run, Stall> {
        self.record_latest_tick(now);
        let bounds = self.bounds(now);
        if let Some(run) = self.sequencer.reserve(bounds.floor, bounds.horizon, want) {
            self.notify_issued(now, run);
            return Ok(run);
        }

        // If there is no window, as in the child of a fork, reading the clock cannot help. Return
        // at once and save that cost.
        if bounds.end == 0 {
            return Err(self.stalled(&bounds));
        }

        let now = self.ticks.read();
        self.record_latest_tick(now);
        let bounds = self.bounds(now);
        if let Some(run) = self.sequencer.reserve(bounds.floor, bounds.horizon, want) {
            self.notify_issued(now, run);
            return Ok(run);
        }
        Err(self.stalled(&bounds))
    }

    fn stalled(&self, bounds: &Bounds) -> Stall {
        let stall = self.why_stalled(bounds);
        if O::ACTIVE {
            self.observer.stalled(&stall);
        }
        stall
    }

    /// Advances the counter past `position`, which another generator has reached. A logical clock
    /// calls this when it observes a later time.
    ///
    /// The counter jumps forward, and the positions that it skips are never issued. The drift and
    /// the window still apply. If the jump takes the counter beyond either of them, the `Line`
    /// stalls until the clock catches up or a later window is granted.
    ///
    /// # Errors
    /// Returns an error if the position is past the layout's end.
    pub fn observe(&self, position: u64) -> Result<(), WindowError> {
        if position >= self.axis.end() {
            let start = self.axis.tick_of(position);
            let last = self.axis.end_tick() - 1;
            return Err(WindowError::PastEnd { start, end: start.saturating_add(1), last });
        }

        if position >= self.floor() {
            // Raising the counter is not enough, because a stalled thread may take its claim back.
            // A floor at the counter lets later calls with older positions return without a write.
            self.current_window.begin_at(self.next().max(position + 1), &self.sequencer);
        }
        Ok(())
    }

    /// Returns a lower bound for the positions that this thread's later calls will get.
    #[inline]
    pub(crate) fn floor(&self) -> u64 {
        self.current_window.start().min(self.current_window.floor())
    }

    /// Returns the counter's next position. Neither it nor any later position has been issued. If
    /// other threads are using the `Line`, the result may already be out of date.
    pub fn next(&self) -> u64 {
        self.sequencer.next()
    }

    /// Returns the maximum number of ticks by which issued positions may be ahead of the clock.
    pub const fn max_drift(&self) -> u64 {
        self.reach - 1
    }

    /// Returns the mapping from ticks and sequence numbers to positions.
    pub const fn axis(&self) -> Axis {
        self.axis
    }

    /// Returns the source of the `Line`'s ticks.
    pub const fn ticks(&self) -> &T {
        &self.ticks
    }

    /// Returns the observer of the `Line`.
    pub const fn observer(&self) -> &O {
        &self.observer
    }

    /// The values that the current bounds are computed from.
    #[inline(always)]
    pub(crate) fn seen(&self) -> LineState {
        LineState { now: self.ticks.now(), end: self.current_window.end() }
    }

    /// A cheaper form of `seen`, for checking that nothing has changed. Use the result only in a
    /// comparison: if the tick is not cached, [`Ticks::peek`] may return `u64::MAX` instead.
    #[inline(always)]
    pub(crate) fn peek(&self) -> LineState {
        LineState { now: self.ticks.peek(), end: self.current_window.end() }
    }

    #[inline(always)]
    fn bounds(&self, now: u64) -> Bounds {
        let end = self.current_window.end();
        self.bounds_of(LineState { now, end })
    }

    #[inline(always)]
    pub(crate) fn bounds_of(&self, LineState { now, end }: LineState) -> Bounds {
        // The caller has already loaded the window's end, with acquire ordering. Loading the start
        // afterwards ensures that it does not come from an older window. So every position in
        // `start..end` has really been granted.
        let start = self.current_window.start();
        let mut floor = self.axis.first_of(now).saturating_add(self.ticks.skip(now));
        if unlikely(self.spread.mask != 0) {
            floor = floor.max(self.spread.floor(self.axis, now, start, self.next()));
        }
        let horizon = end.min(self.axis.first_of(now.saturating_add(self.reach)));
        Bounds { now, floor: floor.max(start), horizon, end }
    }

    fn why_stalled(&self, bounds: &Bounds) -> Stall {
        let now = bounds.now;
        let latest = self.latest.0.load(Ordering::Relaxed);
        let next = self.sequencer.next().max(bounds.floor);

        if next >= self.axis.end() {
            return Stall::LayoutEnded { now, last: self.axis.end_tick() - 1 };
        }
        if next >= bounds.end {
            return Stall::WindowEnded { now, end: self.axis.tick_of(bounds.end) };
        }

        // The earliest tick of the clock at which `next` is within the allowed drift.
        let retry = self.axis.tick_of(next).saturating_sub(self.max_drift());
        // If the window's previous holder used up its drift, its clock showed this tick. A clock
        // that is earlier still cannot be explained by load.
        let implied = self.axis.tick_of(self.current_window.start()).saturating_sub(self.reach);

        if now < latest {
            Stall::ClockRegressed { now, last: latest, retry }
        } else if now < implied {
            Stall::ClockRegressed { now, last: implied, retry }
        } else {
            let last = self.axis.tick_of(next.saturating_sub(1));
            Stall::SequenceExhausted { now, last, retry }
        }
    }

    /// Reads the clock itself. This keeps ids fresh if the ticker thread gets no CPU time, as on an
    /// overloaded machine.
    #[cold]
    #[inline(never)]
    fn read_clock(&self) {
        self.record_latest_tick(self.ticks.read());
    }

    /// Remembers the latest tick that the clock has shown. If two threads store at once, either
    /// value may remain; they are nearly the same.
    #[inline]
    fn record_latest_tick(&self, now: u64) {
        if self.latest.0.load(Ordering::Relaxed) < now {
            self.latest.0.store(now, Ordering::Relaxed);
        }
    }

    /// Reports to the observer what was issued. Without an observer the compiler removes this.
    #[inline]
    fn notify_issued(&self, now: u64, run: Run) {
        if O::ACTIVE {
            let last = self.shown.swap(now, Ordering::Relaxed);
            if now < last {
                self.observer.regressed(now, last);
            }
            let ahead = self.axis.tick_of(run.end - 1).saturating_sub(now);
            if ahead > 0 {
                self.observer.borrowed(ahead);
            }
            self.observer.issued(run.len());
        }
    }
}

#[cfg(test)]
#[cfg(not(loom))]
mod tests;
