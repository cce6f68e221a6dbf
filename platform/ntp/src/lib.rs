//! Asks the kernel whether its clock is synchronised: one read-only call with a safe interface.
//! Users do not need this crate: it is internal to `idgen-core`.
//!
//! A time service (chrony, ntpd, systemd-timesyncd) tells the kernel whether the clock is
//! synchronised. Some services also report the remaining offset; chrony does not.
//! [`kernel_state`] reads both values. The call needs no privileges and changes nothing.
//!
//! | system | call | result |
//! |---|---|---|
//! | Linux | `adjtimex` | the kernel's state, unless a seccomp filter is in place |
//! | FreeBSD, DragonFly | `ntp_adjtime` | the kernel's state |
//! | macOS | `ntp_adjtime` | the kernel's state if the clock is synchronised, otherwise none |
//! | others, such as NetBSD and Windows | | none |
//!
//! A system call filter (seccomp), such as systemd's `@system-service`, may kill the process for
//! making this call. If any filter is active, the crate therefore queries the kernel only when the
//! `IDGEN_ASK_TIME_SERVICE` environment variable is `1`.
//!
//! On macOS the system's own time service does not always inform the kernel. The kernel may then
//! report "not synchronised" for a correct clock, so that answer is ignored.
//!
//! [`wall_nanos`] and [`coarse_wall_millis`] read wall time more cheaply than the standard library.
//! [`Counter`] is cheaper still, but shows only whether time has passed. `since_boot` reads the
//! monotonic clock that keeps counting while the machine sleeps.
//!
//! The tests run on Linux. For the other systems the crate is only compiled.
//!
//! ```
//! match idgen_ntp::kernel_state() {
//!     Some(state) if !state.synchronised => println!("no time service synchronises this clock"),
//!     Some(state) if state.knows_offset => println!("{} ns to correct", state.offset_nanos),
//!     Some(_) => println!("synchronised; only the time service knows the offset"),
//!     None => println!("this system does not report it"),
//! }
//! ```
//!
//! # Source
//! - The kernel's interface: Linux's `adjtimex(2)`, FreeBSD's `ntp_adjtime(2)`, and RFC 5905,
//!   appendix A.5.6.
//! - What chrony tells the kernel: chrony's `sys_timex.c`.

/// The crate's README, with its example as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

#[cfg(target_os = "linux")]
mod sandbox;

/// The kernel's state of its clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KernelState {
    /// Whether a time service has reported, recently enough, that the clock is synchronised.
    /// Without new reports the kernel resets this flag after some hours.
    pub synchronised: bool,
    /// The correction that the kernel is still making, in nanoseconds. It is positive if the clock
    /// is behind.
    pub offset_nanos: i64,
    /// Whether the kernel makes the corrections. If the time service makes them itself,
    /// `offset_nanos` is 0 however wrong the clock is.
    pub knows_offset: bool,
}

/// Reads the state of the kernel's clock. `None` if the system does not report its state.
#[cfg(any(
    target_os = "linux",
    target_os = "freebsd",
    target_os = "dragonfly",
    target_os = "macos"
))]
#[must_use]
pub fn kernel_state() -> Option<KernelState> {
    #[cfg(target_os = "linux")]
    if !sandbox::may_ask() {
        return None;
    }
    let (code, timex) = read()?;
    state_of(code, &timex)
}

#[cfg(any(
    target_os = "linux",
    target_os = "freebsd",
    target_os = "dragonfly",
    target_os = "macos"
))]
fn state_of(code: libc::c_int, timex: &libc::timex) -> Option<KernelState> {
    /// The maximum clock error that Linux reports when no time service is running.
    const UNBOUNDED_MICROS: i32 = 16_000_000;

    let unit_nanos = if timex.status & libc::STA_NANO == 0 { 1_000 } else { 1 };
    #[allow(clippy::useless_conversion, reason = "C's long has 32 bits on some targets")]
    let offset = i64::from(timex.offset);
    let knows_offset = timex.status & libc::STA_PLL != 0;
    let is_flagged = code != libc::TIME_ERROR && timex.status & libc::STA_UNSYNC == 0;
    // On Linux, `STA_UNSYNC` alone can mislead. Without the option `rtcsync`, chrony leaves this
    // flag set even for a synchronised clock. But chrony always reports a maximum error, so the
    // clock also counts as synchronised if that error is below `UNBOUNDED_MICROS`.
    let is_bounded = timex.maxerror < UNBOUNDED_MICROS.into();
    let synchronised = is_flagged || (cfg!(target_os = "linux") && is_bounded && !knows_offset);
    if cfg!(target_os = "macos") && !synchronised {
        return None;
    }
    let offset_nanos = offset.saturating_mul(unit_nanos);
    Some(KernelState { synchronised, offset_nanos, knows_offset })
}

/// Reads the state of the kernel's clock. `None` if the system does not report its state.
#[cfg(not(any(
    target_os = "linux",
    target_os = "freebsd",
    target_os = "dragonfly",
    target_os = "macos"
)))]
#[must_use]
pub fn kernel_state() -> Option<KernelState> {
    None
}

/// Wall time in milliseconds since 1970, as of the kernel's last timer interrupt: up to 10 ms ago.
/// It is several times as cheap to read as the exact time, and shows a step of the clock at once.
/// `None` if the system has no such clock; only Linux has one.
#[inline]
#[must_use]
pub fn coarse_wall_millis() -> Option<u64> {
    #[cfg(target_os = "linux")]
    {
        let time = read_clock(libc::CLOCK_REALTIME_COARSE)?;
        let seconds = u64::try_from(time.tv_sec).ok()?;
        Some(seconds.wrapping_mul(1_000) + u64::try_from(time.tv_nsec).ok()? / 1_000_000)
    }
    #[cfg(not(target_os = "linux"))]
    None
}

/// Wall time in nanoseconds since 1970. It is the time of `SystemTime::now`, without the 60
/// instructions that the standard library needs to convert it. `None` except on 64-bit Linux: with
/// 32 bits, the C function can fail after 2038.
#[inline]
#[must_use]
pub fn wall_nanos() -> Option<i128> {
    #[cfg(all(target_os = "linux", target_pointer_width = "64"))]
    return read_clock(libc::CLOCK_REALTIME)
        .map(|time| i128::from(time.tv_sec) * 1_000_000_000 + i128::from(time.tv_nsec));
    #[cfg(not(all(target_os = "linux", target_pointer_width = "64")))]
    None
}

/// The time since the machine booted, including the time that it slept. This is `CLOCK_BOOTTIME` on
/// Linux and `CLOCK_MONOTONIC` on macOS.
///
/// # Panics
/// If the system refuses to read the clock, as `Instant::now` does.
#[cfg(any(target_os = "linux", target_os = "macos"))]
#[inline]
#[must_use]
pub fn since_boot() -> std::time::Duration {
    #[cfg(target_os = "linux")]
    const CLOCK: libc::clockid_t = libc::CLOCK_BOOTTIME;
    #[cfg(target_os = "macos")]
    const CLOCK: libc::clockid_t = libc::CLOCK_MONOTONIC;

    let Some(time) = read_clock(CLOCK) else { panic!("cannot read the monotonic clock") };
    // Neither the seconds nor the nanoseconds are negative, because the time counts from boot.
    let seconds = time.tv_sec.try_into().unwrap_or(0);
    std::time::Duration::new(seconds, time.tv_nsec.try_into().unwrap_or(0))
}

/// The processor's time-stamp counter. It counts between about one and five times a nanosecond.
#[derive(Clone, Copy, Debug)]
pub struct Counter(());

impl Counter {
    /// The counter, if the kernel bases its own clock on it. `None` except on Linux on x86-64.
    #[must_use]
    pub fn if_trusted() -> Option<Self> {
        const SOURCE: &str = "/sys/devices/system/clocksource/clocksource0/current_clocksource";
        let exists = cfg!(all(target_os = "linux", target_arch = "x86_64", not(miri)));
        (exists && std::fs::read(SOURCE).is_ok_and(|name| name == b"tsc\n")).then_some(Self(()))
    }

    /// The present count. The reading is not ordered with the instructions around it.
    #[inline(always)]
    #[must_use]
    pub fn read(self) -> u64 {
        #[cfg(target_arch = "x86_64")]
        #[expect(unsafe_code, reason = "an instruction of the processor")]
        // SAFETY: every x86-64 processor has the instruction, and it touches no memory.
        return unsafe { core::arch::x86_64::_rdtsc() };
        #[cfg(not(target_arch = "x86_64"))]
        0
    }
}

#[cfg(any(target_os = "linux", target_os = "macos"))]
#[inline]
fn read_clock(clock: libc::clockid_t) -> Option<libc::timespec> {
    #[expect(unsafe_code, reason = "a C function")]
    // SAFETY: the structure holds only integers, so all zeros is a valid value. The call writes
    // only to the structure, and does not keep the pointer.
    let (code, time) = unsafe {
        let mut time: libc::timespec = std::mem::zeroed();
        (libc::clock_gettime(clock, &raw mut time), time)
    };
    (code == 0).then_some(time)
}

#[cfg(target_os = "linux")]
use libc::adjtimex as ask;
#[cfg(any(target_os = "freebsd", target_os = "dragonfly", target_os = "macos"))]
use libc::ntp_adjtime as ask;

#[cfg(any(
    target_os = "linux",
    target_os = "freebsd",
    target_os = "dragonfly",
    target_os = "macos"
))]
fn empty_request() -> libc::timex {
    #[expect(
        unsafe_code,
        reason = "on Linux the structure has private padding, and has no constructor"
    )]
    // SAFETY: the structure holds only integers, so all zeros is a valid value. A `modes` field of
    // 0 asks the kernel to change nothing.
    unsafe {
        std::mem::zeroed()
    }
}

#[cfg(any(
    target_os = "linux",
    target_os = "freebsd",
    target_os = "dragonfly",
    target_os = "macos"
))]
fn read() -> Option<(libc::c_int, libc::timex)> {
    let mut timex = empty_request();
    #[expect(unsafe_code, reason = "a C function")]
    // SAFETY: the pointer is to a structure of the library's own type. Nothing else uses the
    // structure during the call, and the call does not keep the pointer.
    let code = unsafe { ask(&raw mut timex) };
    (code >= 0).then_some((code, timex))
}

#[cfg(test)]
mod tests {
    #[test]
    #[cfg(target_os = "linux")]
    fn the_time_since_boot_covers_the_uptime() {
        let before = super::since_boot().as_secs_f64();
        let uptime = std::fs::read_to_string("/proc/uptime").ok();
        let after = super::since_boot().as_secs_f64();
        let uptime = uptime.and_then(|text| text.split(' ').next()?.parse::<f64>().ok());
        // A container can show its own, shorter uptime.
        assert!(uptime.is_some_and(|uptime| uptime <= after + 1.0), "{uptime:?} {after}");
        assert!(before <= after && after < 1e9, "{before} {after}");
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn the_report_of_each_time_service_is_understood() {
        use libc::{STA_PLL, STA_UNSYNC, TIME_ERROR, TIME_OK};

        for (service, code, status, error_micros, expected) in [
            ("none", TIME_ERROR, STA_UNSYNC, 16_000_000, (false, false)),
            ("chrony", TIME_ERROR, STA_UNSYNC, 12_000, (true, false)),
            ("chrony with rtcsync", TIME_OK, 0, 12_000, (true, false)),
            ("ntpd", TIME_OK, STA_PLL, 12_000, (true, true)),
        ] {
            let mut timex = super::empty_request();
            (timex.status, timex.maxerror) = (status, error_micros);
            let state = super::state_of(code, &timex);
            let found = state.map(|state| (state.synchronised, state.knows_offset));
            assert_eq!(found, Some(expected), "{service}");
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn the_kernels_answer_is_plausible() {
        // A sandbox may forbid the call. Then there is no answer.
        if let Some(state) = super::kernel_state() {
            assert!(
                state.offset_nanos.unsigned_abs() <= 500_000_000,
                "the kernel corrects at most half a second: {state:?}"
            );
        }
    }
}
