//! The operating system's clocks.

#![expect(clippy::disallowed_methods, reason = "this is the module that reads time")]

use core::time::Duration;
use std::time::SystemTime;

use super::{Clock, NtpState};
use crate::UnixTime;

/// The operating system's clocks.
///
/// On Linux, monotonic time is `CLOCK_BOOTTIME`, which keeps counting while the machine is
/// suspended. Elsewhere it is the standard library's `Instant`, which counts suspended time on
/// Windows but not on macOS.
///
/// [`Clock::ntp`] reports whether the clock is synchronised. This works on Linux and FreeBSD. On
/// macOS it works only if a time service passes its state to the kernel.
///
/// # Example
/// ```
/// use idgen_core::clock::{Clock, SystemClock};
///
/// let before = SystemClock.monotonic();
/// assert!(SystemClock.wall() > idgen_core::UnixTime::from_millis(1_700_000_000_000));
/// assert!(SystemClock.monotonic() >= before);
/// ```
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    #[inline]
    fn wall(&self) -> UnixTime {
        SystemTime::now().into()
    }

    fn monotonic(&self) -> Duration {
        since_boot()
    }

    fn wait(&self, duration: Duration) {
        std::thread::sleep(duration);
    }

    fn ntp(&self) -> NtpState {
        match idgen_ntp::kernel_state() {
            None => NtpState::Unknown,
            Some(kernel) if !kernel.synchronised => NtpState::Unsynchronised,
            Some(kernel) if !kernel.knows_offset => NtpState::OffsetUnknown,
            Some(kernel) => NtpState::Synchronised { offset_nanos: kernel.offset_nanos },
        }
    }
}

/// Whether the target has a clock. Reading the time panics if it has none.
const HAS_CLOCK: bool = !cfg!(all(target_family = "wasm", target_os = "unknown"));

/// Wall time in nanoseconds, or 0 if the target has no clock.
pub(crate) fn wall_nanos() -> i128 {
    if HAS_CLOCK { SystemClock.wall().as_nanos() } else { 0 }
}

/// Wall time in milliseconds, from the cheapest source. It may be 10 ms old.
#[inline]
pub(crate) fn coarse_wall_millis() -> u64 {
    let exact = || u64::try_from(wall_nanos() / 1_000_000).unwrap_or(0);
    idgen_ntp::coarse_wall_millis().unwrap_or_else(exact)
}

#[cfg(target_os = "linux")]
fn since_boot() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
    // Neither the seconds nor the nanoseconds are negative, because the time counts from boot.
    Duration::new(time.tv_sec.try_into().unwrap_or(0), time.tv_nsec.try_into().unwrap_or(0))
}

#[cfg(not(target_os = "linux"))]
fn since_boot() -> Duration {
    use once_cell::race::OnceBox;
    use std::time::Instant;

    static START: OnceBox<Instant> = OnceBox::new();
    START.get_or_init(|| Box::new(Instant::now())).elapsed()
}
