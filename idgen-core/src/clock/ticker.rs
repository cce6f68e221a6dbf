//! Caches the current tick in memory, so that a busy generator need not read the clock for each id.
//!
//! A background *ticker* thread keeps the cached tick up to date, and reading it takes one load.
//!
//! - *While no ticker thread is awake, the cached tick is `u64::MAX`.* This value matches no real
//!   tick, so each call takes the slow path and reads the clock itself. The slow path also counts
//!   these readings, and starts or wakes the ticker. The usual path therefore needs no code to tell
//!   the ticker that ids are being generated.
//! - *The thread goes to sleep after 16 ticks*, to find out whether it is still needed. Each time
//!   that it is woken again at once, it doubles that span, up to 256 ticks. Waking a thread for
//!   each tick costs as much as several hundred readings of the clock.
//! - *One ticker serves all generators of a process*, so that their times agree. It follows the
//!   disciplined clock. To use a different clock, pass it to `Builder::clock`, `Ticker::on` or the
//!   like.

mod alarm;
pub(super) mod countdown;
mod shortcut;
mod word;

use core::hint::cold_path;
use core::time::Duration;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};

use idgen_fork::ForkCell;
use idgen_ntp::Counter;
use once_cell::race::OnceBox;

use self::alarm::Alarm;
use self::countdown::Countdown;
use self::shortcut::Shortcut;
use super::following::ProcessClockView;
use super::ticks::wait_for;
use super::{Clock, OnJump, ProcessClock, SystemClock, Ticks, jump};
use crate::{Timebase, UnixTime};

/// A ticker thread that was woken writes this many ticks, and then falls asleep again. That costs
/// about as much as the clock readings that woke it, so a single burst of ids wastes little.
const FEWEST_TICKS_AWAKE: u32 = 16;

/// If readers wake the thread again within `SOON`, it stays awake twice as long as before, up to
/// this many ticks.
const MOST_TICKS_AWAKE: u32 = 256;

/// Two of the alarm's counting periods, about 34 ms. If ids are still generated at a high rate,
/// readers wake the thread again within this time.
const SOON: Duration = Duration::from_nanos(2 << alarm::PERIOD_BITS);

/// The longest time that a ticker thread pauses between two updates. Even with long ticks, the
/// thread then notices a step of wall time within this time.
const LONGEST_PAUSE: Duration = Duration::from_millis(10);

/// Returns the shortest time that a ticker thread pauses between two updates, for ticks of this
/// length. If ticks are shorter than a millisecond, the thread skips some on purpose. Writing each
/// one would keep a whole core busy.
const fn shortest_pause(tick: Duration) -> Duration {
    Duration::from_micros(if tick.as_millis() < 1 { 500 } else { 50 })
}

/// Caches the current tick of each timebase, so that generators need not read the clock for each
/// id.
///
/// A background thread updates the cached tick just after each tick begins, or twice per
/// millisecond if ticks are shorter than a millisecond.
///
/// The thread only runs when it saves CPU time. At ordinary rates there is no thread, and callers
/// read the clock themselves. The thread starts at about 500,000 calls per second, or at 1 to 2
/// million if the global ticker can use the CPU's timestamp counter. When the rate drops, the
/// thread goes back to sleep after at most 256 updates. If the thread cannot be started, callers
/// keep reading the clock.
///
/// Each timebase has its own thread, which ends when the last [`CachedTicks`] is dropped. It
/// publishes whatever its clock shows, even if the clock jumps. The global ticker uses the
/// disciplined clock, which has already smoothed out large jumps of wall time.
///
/// If the thread gets no CPU time or has died, new ids carry an old time, but they are still
/// unique. [`CachedTicks::lag`] shows how old the time is. To limit this lag, a generator reads the
/// clock itself after every 1,024 ids (16,384 in batches), and whenever it has no ids left for the
/// cached tick.
///
/// A forked child has no ticker thread at first, and starts its own at the same rate.
///
/// # Example
/// ```
/// use idgen_core::clock::{Ticker, Ticks};
/// use idgen_core::{Timebase, UnixTime};
///
/// let seconds = Timebase::new(UnixTime::EPOCH, core::time::Duration::from_secs(1));
/// let ticks = Ticker::global().ticks(seconds);
/// assert!(ticks.now() > 1_700_000_000);
/// ```
pub struct Ticker {
    clock: Arc<dyn Clock>,
    /// Whether `clock` is the clock of the process, which usually shows the system's wall time.
    is_global: bool,
    /// The CPU's timestamp counter, if this is a global ticker and the counter is reliable.
    counter: Option<Counter>,
    /// The cells in use, so that equal timebases share a cell. Only `try_lock` is used on this
    /// mutex, because in the child of a fork it may stay locked forever.
    cells: Mutex<Vec<Weak<Cell>>>,
}

/// The shared state for one timebase: its cached tick, and the fallbacks for when no thread runs.
///
/// A reader gets the tick from the cheapest source that is valid:
///
/// - `tick`, while the ticker thread is awake;
/// - `countdown`, while the CPU's timestamp counter shows that the tick cannot have changed;
/// - `shortcut`, which reads the system's wall time directly;
/// - `clock`, which is always valid but slowest.
///
/// The fields that each reading needs come first.
#[repr(C, align(128))]
struct Cell {
    timebase: Timebase,
    /// The CPU's timestamp counter, for `countdown`. Only a global ticker with ticks of at least a
    /// millisecond uses it.
    counter: Option<Counter>,
    /// Bypasses `clock` while it agrees with the system's wall time. Only a global ticker has this.
    shortcut: Option<Shortcut>,
    /// The last tick that was read from the clock, and until which counter value it stays current.
    countdown: Countdown,
    /// Counts the readings while the thread is asleep, and wakes the thread if they are frequent.
    alarm: Alarm,
    /// The current tick. The ticker thread writes it, and so does any thread that reads the clock
    /// itself. They all use the functions of the module [`word`] to do so. In the child of a fork
    /// the tick is [`word::FORKED`] until the child has read the clock.
    tick: ForkCell,
    /// The ticker's clock. For a global ticker, this is the disciplined process clock.
    clock: Arc<dyn Clock>,
}

impl Ticker {
    /// Creates a separate ticker that reads the given clock.
    pub fn on(clock: impl Clock + 'static) -> Self {
        Self { clock: Arc::new(clock), is_global: false, counter: None, cells: Mutex::default() }
    }

    /// Returns the process-wide ticker, which reads the [process clock](ProcessClock).
    pub fn global() -> &'static Self {
        Self::of(OnJump::Hold)
    }

    /// Returns the global ticker for generators that handle a forward jump of wall time in this
    /// way. Each policy has its own ticker, because they can disagree about the time after a jump.
    fn of(kind: OnJump) -> &'static Self {
        // Unlike `OnceLock`, a `OnceBox` has no lock that a fork could leave locked in the child.
        static GLOBAL: [OnceBox<Ticker>; 4] = [const { OnceBox::new() }; 4];
        GLOBAL[kind as usize].get_or_init(|| {
            let counter = Counter::if_trusted();
            Box::new(Self { is_global: true, counter, ..Self::on(ProcessClockView(kind)) })
        })
    }

    /// Returns the cached ticks of this timebase. Calls with equal timebases share one cached tick
    /// and one thread. If two calls happen at the same moment, each may get its own.
    /// The thread starts later, and the ticks work without it.
    #[must_use]
    pub fn ticks(&self, timebase: Timebase) -> CachedTicks {
        let cell = self.cell(timebase);
        // Read the clock now, so that the next reading can detect a snapshot restored in between.
        cell.refresh();
        CachedTicks { tick: cell.tick.word(), cell }
    }

    /// Returns the existing cell for this timebase, or creates one.
    fn cell(&self, timebase: Timebase) -> Arc<Cell> {
        let ticks_are_long = timebase.tick_nanos() >= countdown::LONGEST_NANOS;
        let make = || {
            Arc::new(Cell {
                tick: ForkCell::new(word::ASLEEP),
                alarm: Alarm::default(),
                counter: if ticks_are_long { self.counter } else { None },
                countdown: Countdown::default(),
                shortcut: self.is_global.then(Shortcut::default),
                timebase,
                clock: Arc::clone(&self.clock),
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
    /// The slowest way to read the time: checks for a restored snapshot, reads `clock`, and updates
    /// the shortcut.
    #[cold]
    #[inline(never)]
    fn read_fully(&self) -> UnixTime {
        let read = || {
            jump::era(); // revokes leased windows if wall time has jumped
            self.clock.wall_or_estimate()
        };
        let Some(shortcut) = &self.shortcut else { return read() };
        shortcut.renew(&SystemClock, &*self.clock, ProcessClock::global().skew(), read)
    }

    /// Reads the clock, and returns the current tick. Also publishes it if the ticker thread is
    /// awake.
    fn refresh(&self) -> u64 {
        let tick = self.timebase.nearest_tick(self.read_fully());
        self.countdown.stop();
        word::publish(&self.tick, tick);
        tick
    }

    /// Reads the tick while the thread is asleep, and wakes the thread if such calls are frequent.
    #[inline(always)]
    #[expect(clippy::cast_possible_truncation, reason = "only the low bits of these times matter")]
    fn read_asleep(self: &Arc<Self>) -> u64 {
        // `at` is a timestamp for the alarm: the counter's value if there is one, else nanoseconds.
        let count = self.counter.map(Counter::read);
        let (tick, at) = match count.and_then(|reading| self.countdown.tick_at(reading).zip(count))
        {
            Some(known) => known,
            None => {
                let now = self.wall();
                let tick = self.timebase.nearest_tick(now);
                if let Some(count) = count {
                    let end = self.timebase.time_of(tick.wrapping_add(1));
                    let left = (end.as_nanos() - now.as_nanos()).cast_unsigned();
                    self.countdown.start(count, tick, left as u64);
                }
                (tick, count.unwrap_or(now.as_nanos().cast_unsigned() as u64))
            }
        };

        if self.alarm.count(at) {
            self.wake(tick);
        }
        tick
    }

    /// Wakes the ticker thread, or starts it if this process has none for this cell.
    #[cold]
    fn wake(self: &Arc<Self>, tick: u64) {
        // Only one caller wins `word::wake`, and none wins again before the thread has registered
        // with the alarm. So no second thread can start.
        if !word::wake(&self.tick, tick) || self.alarm.ring() {
            return;
        }

        let cell = Arc::downgrade(self);
        let clock = Arc::clone(&self.clock);
        if idgen_fork::spawn("idgen-ticker", move || run(&cell, &*clock)).is_err() {
            word::fall_asleep(&self.tick);
        }
    }

    /// Returns how long the ticker thread should pause, so that it wakes when `tick` ends.
    fn until_next(&self, tick: u64) -> Duration {
        let next = self.timebase.time_of(tick.saturating_add(1));
        let nanos = next.as_nanos() - self.wall().as_nanos();
        let shortest = shortest_pause(self.timebase.tick());
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(0)).clamp(shortest, LONGEST_PAUSE)
    }
}

/// Reads the cell's clock, through the shortcut while that is valid.
impl Clock for Cell {
    #[inline(always)]
    fn wall(&self) -> UnixTime {
        if let Some(shortcut) = &self.shortcut
            && let Some(wall) = shortcut.take(&SystemClock)
        {
            return wall;
        }
        self.read_fully()
    }

    fn monotonic(&self) -> Duration {
        self.clock.monotonic()
    }

    fn wait(&self, duration: Duration) {
        self.clock.wait(duration);
    }
}

/// Writes ticks until no reader is left.
///
/// This thread cannot see whether the tick is being read. To find out, it falls asleep at
/// intervals. If ids are still being generated quickly, readers soon wake it again.
fn run(cell: &Weak<Cell>, clock: &dyn Clock) {
    let mut ticks_awake = FEWEST_TICKS_AWAKE;
    loop {
        for _ in 0..ticks_awake {
            let Some(pause) = cell.upgrade().map(|cell| cell.until_next(cell.refresh())) else {
                return;
            };
            clock.wait(pause);
        }

        let asleep_since = clock.monotonic();
        if let Some(cell) = cell.upgrade() {
            cell.alarm.register();
            word::fall_asleep(&cell.tick);
        }
        while cell.upgrade().is_some_and(|cell| word::is_asleep(&cell.tick)) {
            #[allow(clippy::disallowed_methods, reason = "this is our own thread")]
            std::thread::park();
        }

        let is_soon = clock.monotonic().saturating_sub(asleep_since) <= SOON;
        ticks_awake =
            if is_soon { MOST_TICKS_AWAKE.min(2 * ticks_awake) } else { FEWEST_TICKS_AWAKE };
    }
}

/// A tick source that a [`Ticker`] keeps up to date. While its thread runs, reading the tick is a
/// single load.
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
    /// The lag is normally 0 or 1, and always 0 while no ticker thread runs. For ticks shorter than
    /// a millisecond, a lag of up to half a millisecond is normal, because they are written only
    /// twice a millisecond. Any greater lag means that the thread gets no CPU time or has died.
    #[must_use]
    pub fn lag(&self) -> u64 {
        match self.peek() {
            word::FORKED => 0,
            cached => self.cell.timebase.nearest_tick(self.cell.wall()).saturating_sub(cached),
        }
    }
}

impl Ticks for CachedTicks {
    #[inline(always)]
    fn now(&self) -> u64 {
        match self.peek() {
            word::ASLEEP => self.cell.read_asleep(),
            word::FORKED => {
                cold_path();
                self.cell.refresh()
            }
            tick => tick,
        }
    }

    #[inline]
    fn peek(&self) -> u64 {
        self.tick.load(Ordering::Relaxed)
    }

    #[inline(always)]
    fn unchanged_tick(&self) -> Option<u64> {
        let Cell { counter, countdown, alarm, .. } = &*self.cell;
        let counter = counter.filter(|_| self.peek() == word::ASLEEP)?;
        countdown.tick_at(counter.read()).filter(|_| alarm.count_unless_due())
    }

    #[inline]
    fn is_kept(&self) -> bool {
        true
    }

    fn read(&self) -> u64 {
        // Unlike `now`, this never wakes a sleeping ticker thread. The caller wants the tick from
        // the clock, so a cached tick would not help it.
        self.cell.refresh()
    }

    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
        let waited = wait_for(&*self.cell, &self.cell.timebase, tick, at_most);
        self.read();
        waited
    }

    fn go_on_from(&self, tick: u64) {
        self.cell.clock.go_on_from(self.cell.timebase.time_of(tick));
        self.read();
    }

    #[inline(always)]
    fn looks_for_restore(&self) -> bool {
        true
    }

    fn set_on_jump(&mut self, kind: OnJump) {
        // Only a global ticker has a shortcut. A ticker with its own clock ignores the policy.
        if self.cell.shortcut.is_some() {
            let ticks = Ticker::of(kind).ticks(self.cell.timebase);
            ProcessClockView(kind).register();
            *self = ticks;
        }
    }

    fn fall_back_to(&self, tick: u64) {
        self.cell.clock.fall_back_to(self.cell.timebase.time_of(tick));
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
