//! The interface through which the lease of a node id controls a generator of any type.

use core::time::Duration;

use crate::clock::Ticks;
use crate::layout::Axis;
use crate::observer::Observer;
use crate::{Line, Window, WindowError};

/// The operations that a lease needs from a generator's `Line`. The lease uses them to grant
/// windows (ranges of ticks that may be issued), and to track the generator's progress.
///
/// All numbers are ticks, unless they are called positions.
pub trait Windowed: Send + Sync {
    /// Grants a window, as [`Line::grant`] does.
    ///
    /// # Errors
    /// Returns the same errors as [`Line::grant`].
    fn grant(&self, window: Window) -> Result<(), WindowError>;

    /// Revokes the window, as [`Line::revoke`] does.
    fn revoke(&self);

    /// Reads the clock and returns the current tick, or 0 if the generator has no clock.
    fn now(&self) -> u64;

    /// Returns the first unused tick: no id with this tick or a later one has been issued. If other
    /// threads are using the generator, the result may already be out of date.
    fn reached(&self) -> u64;

    /// Revokes the window, and returns the first unused tick. Unlike [`reached`](Self::reached),
    /// the result holds even if other threads are using the generator: until the next grant, no id
    /// with this tick or a later one is issued. A second call returns the window's end or later.
    ///
    /// The default implementation only revokes the window, and returns `None`.
    fn seal(&self) -> Option<u64> {
        self.revoke();
        None
    }

    /// Returns `true` if the window has ticks left. The default implementation always returns
    /// `true`.
    fn has_window(&self) -> bool {
        true
    }

    /// Whether the ticks come from a ticker, which looks for a restored snapshot by itself.
    #[doc(hidden)]
    fn looks_for_restore(&self) -> bool {
        false
    }

    /// Continues after this position, as [`Line::observe`] does. The default revokes the window.
    #[doc(hidden)]
    fn observe(&self, position: u64) -> Result<(), WindowError> {
        let _ = position;
        self.revoke();
        Ok(())
    }

    /// Returns a lower bound for future positions. Observing a position below it has no effect.
    #[doc(hidden)]
    fn floor(&self) -> u64 {
        0
    }

    /// Returns the maximum number of ticks by which ids may run ahead of the clock.
    fn max_drift(&self) -> u64;

    /// Returns the base-2 logarithm of the number of ids in a tick.
    fn sequence_bits(&self) -> u32;

    /// Returns the layout's last tick. No later tick is ever issued.
    fn last_tick(&self) -> u64;

    /// Blocks until `tick` starts, or for at most about `at_most`. Returns the time spent waiting.
    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration;

    /// Tells the clock that an earlier process has already issued ids with this tick. If wall time
    /// is far behind, a `Disciplined` clock continues from `tick` instead of from wall time.
    fn go_on_from(&self, tick: u64);

    /// Tells the clock that the store's current time is `tick`. A `Disciplined` clock that is far
    /// ahead resets to wall time, if wall time agrees with the store.
    fn fall_back_to(&self, tick: u64) {
        let _ = tick;
    }

    /// Enables restore detection: any later jump in wall time revokes the window, because the
    /// process may have been restored from a snapshot. The caller must then grant a new window.
    ///
    /// Each call also makes the generator check for such a jump before it issues the next id. Call
    /// it again when the generator becomes idle.
    fn watch_for_restore(&self) {}
}

impl<T: Ticks, O: Observer> Windowed for Line<T, O> {
    fn grant(&self, window: Window) -> Result<(), WindowError> {
        self.grant(window)
    }

    fn revoke(&self) {
        self.revoke();
    }

    fn now(&self) -> u64 {
        self.ticks().read()
    }

    fn reached(&self) -> u64 {
        first_unused_tick(self.axis(), self.next())
    }

    fn seal(&self) -> Option<u64> {
        Some(first_unused_tick(self.axis(), self.seal()))
    }

    fn has_window(&self) -> bool {
        self.ticks().read().max(self.axis().tick_of(self.next())) < self.window_end()
    }

    fn looks_for_restore(&self) -> bool {
        self.ticks().looks_for_restore()
    }

    fn observe(&self, position: u64) -> Result<(), WindowError> {
        self.observe(position)
    }

    fn floor(&self) -> u64 {
        self.floor()
    }

    fn max_drift(&self) -> u64 {
        self.max_drift()
    }

    fn sequence_bits(&self) -> u32 {
        self.axis().sequence_bits()
    }

    fn last_tick(&self) -> u64 {
        self.axis().end_tick() - 1
    }

    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
        self.ticks().wait_for(tick, at_most)
    }

    fn go_on_from(&self, tick: u64) {
        self.ticks().go_on_from(tick);
    }

    fn fall_back_to(&self, tick: u64) {
        self.ticks().fall_back_to(tick);
    }

    fn watch_for_restore(&self) {
        self.watch_for_restore();
    }
}

/// Rounds the next position (tick and sequence) up to a whole tick, because a partly used tick
/// counts as used.
fn first_unused_tick(axis: Axis, next: u64) -> u64 {
    axis.tick_of(next.saturating_add(axis.first_of(1) - 1))
}
