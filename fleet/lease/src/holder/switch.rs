//! The switch: decides which generator of a lease issues ids.
//!
//! A lease has one generator for each node id that it has held. A *line* is the counter of one
//! generator, and a *window* is the range of ticks that it may issue. To *seal* a line is to end
//! its window and to note its first unused tick. The *era* is a number that changes in a fork and
//! in a restored snapshot. A *position* is a tick and a sequence number, packed into one integer.
//!
//! A lease changes generators after a fork, a restored snapshot, a lost node id or a vote, and when
//! it falls back to its reserve. All these cases go through [`SwitchGuard::open`].
//!
//! **Invariant:** only the current line has a window. It is sealed before the next one opens, at a
//! tick that no line of the configuration has used. So ids stay in order.
//!
//! **Invariant:** what a logical clock has observed holds for every line that opens later. If that
//! line has a new layout, all its ids are greater anyway, and the positions begin anew.
//!
//! `idgen-core/tests/loom/switch.rs` runs this file under loom, on real lines.

use core::ops::Range;

use idgen_core::{Window, WindowError, Windowed};

use super::sync::Ordering::{Acquire, Relaxed, Release, SeqCst};
use super::sync::{AtomicBool, AtomicU64, AtomicUsize, List, Mutex, MutexGuard, PerProcess};
use super::sync::{era, fence, lock};

/// A generator, as the switch sees it.
pub(crate) trait HasLine {
    fn line(&self) -> &dyn Windowed;

    /// Grows with each configuration. Ticks of two configurations cannot be compared.
    fn order(&self) -> u32;

    /// Whether a position means the same on both lines. A vote on the layout or the tick ends that.
    fn has_positions_of(&self, _other: &Self) -> bool {
        true
    }
}

/// All writes happen under `lock`. The state is in atomics because a forked child must read it,
/// and may have inherited its parent's lock while that was held.
pub(crate) struct Switch<T> {
    /// Callers keep references to the generators, so none is freed. They are used again instead.
    slots: List<Slot<T>>,
    /// The index of the current line. Its release store follows the push of the slot, and pairs with
    /// the acquire load of a caller without the lock.
    current: AtomicUsize,
    /// The era in which the current line's window was requested, or 0 if the line is sealed.
    era: AtomicU64,
    /// No line issues a position below this one, because a logical clock has observed an id. Its release
    /// store follows the change of the current line's floor, and pairs with the acquire load of a caller
    /// that observes an older id without the lock.
    floor: AtomicU64,
    /// Whether the lease has ended. Without the lock, it only tells threads to stop waiting.
    pub(crate) is_closed: AtomicBool,
    lock: PerProcess<Mutex<()>>,
}

struct Slot<T> {
    generator: T,
    /// The end of the line's last window.
    end: AtomicU64,
    /// The line's first unused tick when it was last sealed.
    reached: AtomicU64,
}

/// The right to change the switch. It is never held during a call to the store or to a callback.
pub(crate) struct SwitchGuard<'a, T> {
    switch: &'a Switch<T>,
    _lock: MutexGuard<'a, ()>,
}

impl<T: HasLine> Switch<T> {
    /// A switch whose current line will be the first that is added.
    pub(crate) fn new() -> Self {
        Self {
            slots: List::new(),
            current: AtomicUsize::new(0),
            era: AtomicU64::new(0),
            floor: AtomicU64::new(0),
            is_closed: AtomicBool::new(false),
            lock: PerProcess::new(),
        }
    }

    /// Adds a line without a window, and returns its index.
    pub(crate) fn add(&self, generator: T) -> usize {
        self.slots.push(Slot { generator, end: AtomicU64::new(0), reached: AtomicU64::new(0) })
    }

    pub(crate) fn generators(&self) -> impl Iterator<Item = (usize, &T)> {
        self.slots.iter().map(|slot| &slot.generator).enumerate()
    }

    pub(crate) fn generator(&self, index: usize) -> &T {
        &self.slots.get(index).generator
    }

    pub(crate) fn current(&self) -> usize {
        self.current.load(Acquire)
    }

    /// The tick from which a line can take its next window.
    pub(crate) fn end(&self, index: usize) -> u64 {
        self.slots.get(index).end.load(Relaxed)
    }

    /// Whether all later ids are known to follow this position, so that the caller need not observe it.
    #[inline]
    pub(crate) fn is_past(&self, position: u64) -> bool {
        position < self.floor.load(Acquire)
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.is_closed.load(Relaxed)
    }

    pub(crate) fn lock(&self) -> SwitchGuard<'_, T> {
        SwitchGuard { switch: self, _lock: lock(self.lock.here()) }
    }
}

impl<T: HasLine> SwitchGuard<'_, T> {
    /// Makes a line the current one, and gives it the part of `ticks` that follows all earlier ids.
    /// The ticks were requested in the era `request_era`. Returns the first tick, if the line got any.
    ///
    /// It is no error if the line cannot take the ticks, for example because earlier ids have passed
    /// them all. The line then gets no window, and its callers stall.
    pub(crate) fn open(&self, index: usize, ticks: Range<u64>, request_era: u64) -> Option<u64> {
        let switch = self.switch;
        let current = self.switch.current();
        let Slot { generator, end, .. } = switch.slots.get(index);
        let is_outdated = generator.order() < switch.generator(current).order();
        if is_outdated || switch.has_ended() {
            return None;
        }

        // A logical clock may have observed a foreign id, which all later ids must exceed. The
        // floor is the position just after it. In a new layout, old positions mean nothing, so it
        // is reset.
        if !generator.has_positions_of(switch.generator(current)) {
            switch.floor.store(0, Release);
        }
        if let Some(observed) = switch.floor.load(Relaxed).checked_sub(1) {
            generator.line().observe(observed).ok()?;
        }

        if index != current {
            self.seal(current);
            switch.current.store(index, Release);
        }

        // Begin after every tick that a line of this configuration has used.
        let comparable =
            switch.slots.iter().filter(|slot| slot.generator.order() == generator.order());
        let start = comparable.map(|slot| slot.reached.load(Relaxed)).fold(ticks.start, u64::max);
        let window = Window::new(start.max(end.load(Relaxed)), ticks.end).ok()?;

        // If a snapshot was restored since the request, other copies of the process may have these
        // ticks too. Start watching before the check, so that no restore goes unnoticed.
        generator.line().watch_for_restore();
        if request_era != era() {
            return None;
        }
        generator.line().grant(window).ok()?;
        end.store(window.end(), Relaxed);
        switch.era.store(request_era, Relaxed);

        // Another thread may have noticed a restore between the check and the grant, and revoked
        // only the old window. So check again. The fence pairs with that in `idgen_fork::restored`.
        fence(SeqCst);
        if request_era != era() {
            generator.line().revoke();
        }
        Some(window.start())
    }

    /// Makes the current line, and each line that opens later, continue after this position.
    pub(crate) fn observe(&self, position: u64) -> Result<(), WindowError> {
        let current = self.switch.current();
        let line = self.switch.generator(current).line();
        line.observe(position)?;

        // Sealing moves a line's own floor to the end of its window. Copying that floor would make
        // the next line wait for ticks that were never used.
        let floor = if self.is_open(current) { line.floor() } else { 0 };
        self.switch.floor.fetch_max(floor.max(position + 1), Release);
        Ok(())
    }

    /// Stops a line, and returns the first tick that it has not used.
    pub(crate) fn seal(&self, index: usize) -> u64 {
        let Slot { generator, end, reached } = self.switch.slots.get(index);
        if self.is_open(index) {
            let first_unused = generator.line().seal().unwrap_or_else(|| end.load(Relaxed));
            reached.store(first_unused, Relaxed);
            self.switch.era.store(0, Relaxed);
        }
        reached.load(Relaxed)
    }

    /// Stops all ids for good. Returns whether this is the first call.
    pub(crate) fn close(&self) -> bool {
        let was_closed = self.switch.is_closed.swap(true, Relaxed);
        self.seal(self.switch.current());
        !was_closed
    }

    /// Whether this line is the current one, and is not sealed.
    pub(crate) fn is_open(&self, index: usize) -> bool {
        index == self.switch.current() && self.switch.era.load(Relaxed) != 0
    }

    /// Whether the current line has ticks left at the tick `now`.
    pub(crate) fn has_window(&self, now: u64) -> bool {
        let Slot { generator, end, .. } = self.switch.slots.get(self.switch.current());
        self.switch.era.load(Relaxed) == era()
            && now.max(generator.line().reached()) < end.load(Relaxed)
    }
}
