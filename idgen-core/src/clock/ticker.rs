//! Ticker threads. They keep the current tick in memory, so that reading it takes one load.

mod alarm;
mod word;

use core::time::Duration;
use std::fmt;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};

use idgen_fork::{ForkCell, generation};
use once_cell::race::OnceBox;

use self::alarm::Alarm;
use super::ticks::wait_for;
use super::{Clock, ProcessClock, Ticks, jump};
use crate::Timebase;

/// A ticker thread writes this many ticks, and then falls asleep until readers wake it.
const TICKS_AWAKE: u32 = 200;

/// How often a sleeping ticker thread reads the clock, so that a disciplined clock still notices
/// and reports large steps of wall time. Tests use no timeout, because a timeout would hide a
/// missing call of `unpark`.
const SLEEP_TIMEOUT: Duration = if cfg!(test) { Duration::MAX } else { Duration::from_secs(20) };

/// The longest time that a ticker thread pauses between two updates. Even with long ticks, the
/// thread then notices a step of wall time within this time.
const LONGEST_PAUSE: Duration = Duration::from_millis(10);

/// Returns the shortest time that a ticker thread pauses between two updates, for ticks of this
/// length. If ticks are shorter than a millisecond, the thread skips some on purpose. Writing each
/// one would keep a whole core busy.
const fn shortest_pause(tick: Duration) -> Duration {
    Duration::from_micros(if tick.as_millis() < 1 { 500 } else { 50 })
}

/// Keeps the current tick of each timebase in memory. A thread writes each tick just after it
/// begins; for ticks shorter than a millisecond, it writes twice a millisecond.
///
/// Each timebase has its own thread. The thread starts with the first call of
/// [`ticks`](Self::ticks), and ends when the last [`CachedTicks`] is dropped. It publishes whatever
/// its clock shows, even if the clock jumps. The global ticker uses the disciplined clock, which
/// has already smoothed out large jumps of wall time.
///
/// While few ids are made, the thread sleeps, and callers read the clock themselves. The sleeping
/// thread checks the clock only three times a minute. It starts to publish ticks again when callers
/// ask for the tick 32 times within about 17 ms.
///
/// If the thread gets no processor time or has died, new ids carry an old time, but they are still
/// unique. [`CachedTicks::lag`] shows how old the time is. To limit this lag, a generator reads the
/// clock itself after every 1,024 ids (16,384 in batches), and whenever it has no ids left for the
/// cached tick.
///
/// The child of a fork has no ticker thread at first. It starts one when it first reads the clock
/// directly.
///
/// # Example
/// ```
/// use idgen_core::clock::{Ticker, Ticks};
/// use idgen_core::{Timebase, UnixTime};
///
/// let seconds = Timebase::new(UnixTime::EPOCH, core::time::Duration::from_secs(1));
/// let ticks = Ticker::global().ticks(seconds)?;
/// assert!(ticks.now() > 1_700_000_000);
/// # Ok::<(), std::io::Error>(())
/// ```
pub struct Ticker {
    clock: Arc<dyn Clock>,
    /// The cells in use, so that equal timebases share a cell. Only `try_lock` is used on this
    /// mutex, because in the child of a fork it may stay locked forever.
    cells: Mutex<Vec<Weak<Cell>>>,
}

/// The current tick of one timebase.
struct Cell {
    /// The current tick. The ticker thread writes it, and so does any thread that reads the clock
    /// itself. They all use the functions of the module [`word`] to do so. In the child of a fork
    /// the tick is 0 until the child has read the clock.
    tick: ForkCell,
    alarm: Alarm,
    /// Identifies the process in which the ticker thread runs: its fork generation plus 1, or 0 if
    /// no thread has been started. The caller that wins the compare-exchange on this field starts
    /// the thread. The field guards no other data, so relaxed ordering is enough.
    thread_generation: AtomicU64,
    timebase: Timebase,
    clock: Arc<dyn Clock>,
}

impl Ticker {
    /// A separate ticker on this clock.
    pub fn on(clock: impl Clock + 'static) -> Self {
        Self { clock: Arc::new(clock), cells: Mutex::default() }
    }

    /// The ticker of the process, on its [disciplined clock](ProcessClock).
    pub fn global() -> &'static Self {
        // Unlike `OnceLock`, a `OnceBox` has no lock that a fork could leave locked in the child.
        static GLOBAL: OnceBox<Ticker> = OnceBox::new();
        GLOBAL.get_or_init(|| Box::new(Self::on(ProcessClock::global())))
    }

    /// Returns the cached ticks of this timebase. Calls with equal timebases share one cached tick
    /// and one thread. If two calls happen at the same moment, each may get its own.
    ///
    /// # Errors
    /// If the operating system does not start the thread.
    pub fn ticks(&self, timebase: Timebase) -> io::Result<CachedTicks> {
        let cell = self.cell(timebase);
        cell.ensure_thread()?;
        Ok(CachedTicks { tick: cell.tick.word(), cell })
    }

    fn cell(&self, timebase: Timebase) -> Arc<Cell> {
        let make = || {
            let clock = Arc::clone(&self.clock);
            let tick = ForkCell::new(timebase.nearest_tick(clock.wall_or_estimate()));
            Arc::new(Cell {
                tick,
                alarm: Alarm::default(),
                thread_generation: AtomicU64::new(0),
                timebase,
                clock,
            })
        };
        let Ok(mut cells) = self.cells.try_lock() else { return make() };
        cells.retain(|cell| cell.strong_count() > 0);
        let known = cells.iter().filter_map(Weak::upgrade).find(|cell| cell.timebase == timebase);
        known.unwrap_or_else(|| {
            let cell = make();
            cells.push(Arc::downgrade(&cell));
            cell
        })
    }
}

impl Cell {
    /// Starts the ticker thread for this cell, unless it has already been started in this process.
    fn ensure_thread(self: &Arc<Self>) -> io::Result<()> {
        let here = generation() + 1;
        let before = self.thread_generation.load(Ordering::Relaxed);
        if before == here {
            return Ok(());
        }
        let (relaxed, cell) = (Ordering::Relaxed, Arc::downgrade(self));
        if self.thread_generation.compare_exchange(before, here, relaxed, relaxed).is_err() {
            return Ok(()); // another thread starts it
        }
        let clock = Arc::clone(&self.clock);
        let thread = std::thread::Builder::new().name("idgen-ticker".into());
        let started = thread.spawn(move || run(&cell, &*clock));
        if started.is_err() {
            self.thread_generation.store(before, Ordering::Relaxed);
        }
        started.map(drop)
    }

    fn refresh(&self) -> u64 {
        jump::era(); // revokes leased windows if wall time has jumped
        let tick = self.timebase.nearest_tick(self.clock.wall_or_estimate());
        word::publish(&self.tick, tick);
        tick
    }

    /// Reads the clock in place of the sleeping thread, and wakes the thread if such readings are
    /// frequent.
    #[cold]
    #[inline(never)]
    fn read_asleep(&self) -> u64 {
        jump::era();
        let now = self.clock.wall_or_estimate();
        let tick = self.timebase.nearest_tick(now);
        if self.alarm.count(now) && word::wake(&self.tick, tick) {
            self.alarm.ring();
        }
        tick
    }

    fn until_next(&self, tick: u64) -> Duration {
        let next = self.timebase.time_of(tick.saturating_add(1));
        let nanos = next.as_nanos() - self.clock.wall().as_nanos();
        let shortest = shortest_pause(self.timebase.tick());
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(0)).clamp(shortest, LONGEST_PAUSE)
    }
}

/// Writes ticks until no reader is left.
fn run(cell: &Weak<Cell>, clock: &dyn Clock) {
    let mut written = 0;
    while let Some(cell) = cell.upgrade() {
        cell.alarm.register();
        let tick = cell.refresh();
        if word::is_asleep(&cell.tick) {
            drop(cell);
            std::thread::park_timeout(SLEEP_TIMEOUT);
            continue;
        }
        let pause = cell.until_next(tick);
        written = (written + 1) % TICKS_AWAKE;
        if written == 0 {
            // This thread cannot see whether the tick is being read. To find out, it marks itself
            // as asleep at regular intervals, and parks only if the mark is still set after the
            // pause below. If ids are being made quickly, a reader clears the mark during the
            // pause. The thread then never parks, and waking it costs no system call.
            word::fall_asleep(&cell.tick);
        }
        drop(cell);
        clock.wait(pause);
    }
}

/// Ticks that a [`Ticker`] keeps current. Reading one is a single load from memory.
#[derive(Clone)]
pub struct CachedTicks {
    /// A direct reference to the atomic in `cell.tick`. Despite the `'static`, it may only be used
    /// while `cell` is alive.
    tick: &'static AtomicU64,
    cell: Arc<Cell>,
}

impl CachedTicks {
    /// Returns how many ticks the cached tick is behind the clock.
    ///
    /// The lag is normally 0 or 1, and always 0 while the ticker thread sleeps. For ticks shorter
    /// than a millisecond, a lag of up to half a millisecond is normal, because they are written
    /// only twice a millisecond. Any greater lag means that the thread gets no processor time or
    /// has died.
    #[must_use]
    pub fn lag(&self) -> u64 {
        let cached = self.peek();
        self.cell.timebase.nearest_tick(self.cell.clock.wall()).saturating_sub(cached)
    }
}

impl Ticks for CachedTicks {
    #[inline]
    fn now(&self) -> u64 {
        match self.peek() {
            word::ASLEEP => self.cell.read_asleep(),
            tick => tick,
        }
    }

    #[inline]
    fn peek(&self) -> u64 {
        self.tick.load(Ordering::Relaxed)
    }

    #[inline]
    fn is_kept(&self) -> bool {
        true
    }

    fn read(&self) -> u64 {
        // The child of a fork starts its ticker thread here. Ignore a failure: without the thread,
        // the cached tick merely gets old.
        let _ = self.cell.ensure_thread();
        // Unlike `now`, this never wakes a sleeping ticker thread. The caller wants the tick from
        // the clock, so a cached tick would not help it.
        self.cell.refresh()
    }

    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
        let waited = wait_for(&*self.cell.clock, &self.cell.timebase, tick, at_most);
        self.read();
        waited
    }

    fn go_on_from(&self, tick: u64) {
        self.cell.clock.go_on_from(self.cell.timebase.time_of(tick));
        self.read();
    }
}

impl fmt::Debug for Ticker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ticker")
            .field("timebases", &self.cells.try_lock().map_or(0, |cells| cells.len()))
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for CachedTicks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CachedTicks")
            .field("tick", &self.now())
            .field("timebase", &self.cell.timebase)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
