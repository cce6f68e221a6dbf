//! Detects a jump of wall time, which is a sign of a [restored snapshot](crate::restore).

use core::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use idgen_fork::Restore;

use super::{Clock, SystemClock, coarse_wall_millis, wall_nanos};

/// A jump of wall time by more than this many milliseconds counts as a restore.
const JUMP_MILLIS: i64 = 500;

/// The clocks are compared when wall time has moved by this many milliseconds. The period is
/// shorter than a jump, so every jump causes a comparison at once.
const PERIOD_MILLIS: u64 = 250;

/// The wall time of the last comparison, in milliseconds.
///
/// A thread stores it with release ordering after it has handled a jump. So a thread that acquires
/// a recent time, and skips the comparison, also sees the new era and the revoked windows.
static COMPARED_AT: AtomicU64 = AtomicU64::new(0);

/// Wall time minus monotonic time at the last comparison, in milliseconds. It is synchronised like
/// `COMPARED_AT`. The initial value makes the first comparison find no jump.
static OFFSET: AtomicI64 = AtomicI64::new(i64::MAX);

/// Returns the current *era*, a number that changes in a forked child and after a snapshot is
/// restored.
///
/// Each call checks for a jump of wall time, which takes a few nanoseconds on Linux.
///
/// Use this to invalidate your own buffer of ids or numbers: read the era before filling the
/// buffer, and discard the buffer when the era changes.
#[inline]
pub fn era() -> u64 {
    let now = coarse_wall_millis();
    if now.wrapping_sub(COMPARED_AT.load(Ordering::Acquire)) >= PERIOD_MILLIS {
        compare_clocks(now);
    }
    idgen_fork::era()
}

/// Discards state that a snapshot could share if wall time has jumped. Several threads may handle
/// the same jump. That wastes a little work, but needs no lock, and no thread continues with the
/// old state.
#[cold]
#[inline(never)]
fn compare_clocks(now: u64) {
    let offset = read_offset();
    if offset.saturating_sub(OFFSET.load(Ordering::Acquire)) > JUMP_MILLIS {
        idgen_fork::restored(Restore::Suspected);
    }
    OFFSET.store(offset, Ordering::Release);
    COMPARED_AT.store(now, Ordering::Release);
}

/// Returns wall time minus monotonic time, in milliseconds. If the thread is paused between the two
/// readings, the result would look like a jump, so it reads them again.
fn read_offset() -> i64 {
    let monotonic = || i64::try_from(SystemClock.monotonic().as_millis()).unwrap_or(i64::MAX);
    loop {
        let before = monotonic();
        let wall = i64::try_from(wall_nanos() / 1_000_000).unwrap_or(0);
        if monotonic() - before < JUMP_MILLIS / 10 {
            return wall.saturating_sub(before);
        }
    }
}
