//! The operating system's clocks.

use core::time::Duration;

use super::{Clock, NtpState};
use crate::UnixTime;

/// The operating system's clocks.
///
/// Monotonic time keeps counting while the machine sleeps. It is `CLOCK_BOOTTIME` on Linux,
/// `CLOCK_MONOTONIC` on macOS, and the standard library's `Instant` on Windows. Other systems also
/// use `Instant`, which may stop during sleep. In WebAssembly with the `js` feature, the clocks are
/// JavaScript's `Date.now` and `performance.now`.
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
        host::wall()
    }

    #[inline]
    fn monotonic(&self) -> Duration {
        host::monotonic()
    }

    fn wait(&self, duration: Duration) {
        host::wait(duration);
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
const HAS_CLOCK: bool =
    cfg!(feature = "js") || !cfg!(all(target_family = "wasm", target_os = "unknown"));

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

#[cfg(not(all(feature = "js", target_family = "wasm", target_os = "unknown")))]
#[expect(clippy::disallowed_methods, reason = "this is the module that reads time")]
mod host {
    use super::{Duration, UnixTime};

    #[inline]
    pub(super) fn wall() -> UnixTime {
        idgen_ntp::wall_nanos().map_or_else(portable_wall, UnixTime::from_nanos)
    }

    #[cfg_attr(target_os = "linux", cold, inline(never))]
    fn portable_wall() -> UnixTime {
        std::time::SystemTime::now().into()
    }

    #[cfg(any(target_os = "linux", target_os = "macos"))]
    #[inline]
    pub(super) fn monotonic() -> Duration {
        idgen_ntp::since_boot()
    }

    #[cfg(not(any(target_os = "linux", target_os = "macos")))]
    pub(super) fn monotonic() -> Duration {
        use once_cell::race::OnceBox;
        use std::time::Instant;

        static START: OnceBox<Instant> = OnceBox::new();
        START.get_or_init(|| Box::new(Instant::now())).elapsed()
    }

    pub(super) fn wait(duration: Duration) {
        std::thread::sleep(duration);
    }
}

#[cfg(all(feature = "js", target_family = "wasm", target_os = "unknown"))]
mod host {
    use idgen_js::{date_now, performance_now};

    use super::{Duration, UnixTime};

    #[expect(clippy::cast_possible_truncation, reason = "a date is a whole number below 2^53")]
    pub(super) fn wall() -> UnixTime {
        UnixTime::from_millis(date_now() as i64)
    }

    pub(super) fn monotonic() -> Duration {
        Duration::try_from_secs_f64(performance_now() / 1e3).unwrap_or_default()
    }

    /// Polls the clock, because a browser's main thread must not sleep.
    pub(super) fn wait(duration: Duration) {
        let end = monotonic().saturating_add(duration);
        while monotonic() < end {
            core::hint::spin_loop();
        }
    }
}
