//! Decides whether each kind of generator ([`OnJump`]) *follows* a forward jump of wall time, that
//! is, adopts the new time.
//!
//! Such a jump nearly always means that the machine slept or its clock was corrected. But if the
//! jump is a mistake, a generator with a static node id that followed it would reuse those ticks
//! after a restart. So the process clock ignores the jump. Leased generators follow it on a
//! separate copy of that clock, and generators with random bits read wall time directly.

use core::time::Duration;
use std::boxed::Box;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

use once_cell::race::OnceBox;

use super::discipline::nanos;
use super::{Clock, Gap, OnJump, ProcessClock, SystemClock};
use crate::UnixTime;

/// How long a jump must persist before leases in a state folder follow it.
const DELAY: Duration = Duration::from_secs(5);

/// The largest jump that those leases follow. A folder rejects records that are a day ahead.
const MAX_JUMP: Duration = Duration::from_secs(23 * 3_600);

/// The monotonic time at which those leases will follow the current jump, or 0 if there is no jump.
/// It guards no other memory.
static DUE: AtomicU64 = AtomicU64::new(0);

/// Whether the process has built a generator with a static node id. It guards no other memory.
static HAS_STATIC: AtomicBool = AtomicBool::new(false);

/// The clocks for server leases and folder leases, once they have diverged from the process clock.
static SEPARATE_CLOCKS: [OnceBox<ProcessClock>; 2] = [const { OnceBox::new() }; 2];

impl ProcessClock {
    /// Returns the latest time that the process clock or a copy of it shows, or `None` if no
    /// generator has used it.
    #[doc(hidden)]
    #[must_use]
    pub fn latest_shown() -> Option<UnixTime> {
        let copies = SEPARATE_CLOCKS.iter().filter_map(OnceBox::get);
        copies.chain(Self::if_started()).map(Clock::wall_or_estimate).max()
    }
}

/// The process clock, as seen by one kind of generator.
pub(super) struct ProcessClockView(pub(super) OnJump);

impl ProcessClockView {
    /// Records that a generator of this kind exists.
    pub(super) fn register(&self) {
        HAS_STATIC.fetch_or(self.0 == OnJump::Hold, Relaxed);
    }

    /// Returns the slot for this kind's separate clock, or `None` if it never needs one.
    fn separate_slot(&self) -> Option<&'static OnceBox<ProcessClock>> {
        match self.0 {
            OnJump::Confirmed => Some(&SEPARATE_CLOCKS[0]),
            OnJump::Delayed => Some(&SEPARATE_CLOCKS[1]),
            OnJump::Hold | OnJump::AtOnce => None,
        }
    }

    fn separate_clock(&self) -> Option<&'static ProcessClock> {
        self.separate_slot()?
            .get()
            .inspect(|separate_clock| separate_clock.copy_policy(ProcessClock::global()))
    }

    /// Returns wall time if it has been far ahead of `shown` for long enough, and otherwise `shown`.
    fn follow_if_due(&self, shown: UnixTime) -> UnixTime {
        let wall = SystemClock.wall();
        let min_jump = ProcessClock::global().skew();
        let gap = Gap::of_nanos(wall.as_nanos() - shown.as_nanos());
        if !matches!(gap, Gap::Ahead(jump) if jump > min_jump && jump <= MAX_JUMP) {
            DUE.store(0, Relaxed);
            return shown;
        }

        // The first caller that sees the jump starts the delay. A caller after the delay follows
        // it.
        let now = SystemClock.monotonic();
        match DUE.compare_exchange(0, nanos(now + DELAY), Relaxed, Relaxed) {
            Err(due) if due <= nanos(now) => {
                self.go_on_from(wall);
                DUE.store(0, Relaxed);
                wall
            }
            _ => shown,
        }
    }
}

impl Clock for ProcessClockView {
    fn wall(&self) -> UnixTime {
        let process = ProcessClock::global();
        let shown = process.wall_or_estimate();
        let shown = self
            .separate_clock()
            .map_or(shown, |separate_clock| separate_clock.wall_or_estimate().max(shown));

        match self.0 {
            OnJump::AtOnce if process.lets_follow() => shown.max(SystemClock.wall()),
            OnJump::Delayed if process.lets_follow() => self.follow_if_due(shown),
            _ => shown,
        }
    }

    fn monotonic(&self) -> Duration {
        SystemClock.monotonic()
    }

    fn wait(&self, duration: Duration) {
        SystemClock.wait(duration);
    }

    fn go_on_from(&self, issued: UnixTime) {
        let process = ProcessClock::global();
        let gap = Gap::of_nanos(SystemClock.wall().as_nanos() - process.wall().as_nanos());
        let has_jumped = matches!(gap, Gap::Ahead(jump) if jump > process.skew());

        // If a server has confirmed the jump and no generator has a static node id, the process
        // clock can follow it too. Otherwise this kind of generator continues on its own copy.
        let needs_own_clock = self.0 == OnJump::Delayed || HAS_STATIC.load(Relaxed);
        if has_jumped
            && needs_own_clock
            && let Some(separate_slot) = self.separate_slot()
        {
            separate_slot.get_or_init(|| Box::new(process.separate_copy()));
        }

        if self.0 != OnJump::AtOnce {
            self.separate_clock().unwrap_or(process).go_on_from(issued);
        }
    }

    fn fall_back_to(&self, confirmed: UnixTime) {
        self.separate_clock().inspect(|separate_clock| separate_clock.fall_back_to(confirmed));
        ProcessClock::global().fall_back_to(confirmed);
    }
}
