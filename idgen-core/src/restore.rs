//! Detects that the process was restored from a snapshot, as happens on serverless platforms.
//!
//! A snapshot can be restored many times, and every copy has the same windows, buffered numbers and
//! random state. Each copy must discard them to avoid duplicate ids. idgen detects a restore in two
//! ways:
//!
//! - The platform calls a restore hook, in which you call [`after_restore`].
//! - Wall time jumps ahead of monotonic time, which stands still in a snapshot. [`era`] checks for
//!   this. A clock correction looks the same, so idgen then only discards state that it can replace
//!   automatically.
//!
//! The guide `docs/guides/snapshots.md` explains how soon each generator detects a jump, and which
//! risks remain.

use idgen_fork::Restore;

use crate::clock::{Clock, ProcessClock, SystemClock};

pub use crate::clock::jump::era;

/// Tells idgen that this process was restored from a snapshot. Call it from the platform's restore
/// hook, before the program generates ids again.
///
/// Once this function returns, no new call on any thread uses ids, numbers or random bits from the
/// snapshot. The function does not wait for a store.
///
/// | state in the snapshot | afterwards |
/// |---|---|
/// | random bits | each thread takes a new seed |
/// | the window of a lease | the next id waits for a new window, usually of another node id |
/// | buffered numbers, and ids from a server | the next call fetches new ones |
/// | a generator with a static node id, or with a window that you granted | it stops, as in a forked child; build a new one |
/// | the process clock | it moves forward to wall time |
///
/// # Example
/// ```
/// let before = idgen_core::restore::era();
/// idgen_core::after_restore();
/// assert_ne!(idgen_core::restore::era(), before);
/// ```
pub fn after_restore() {
    // Handle any pending clock jump now. If it were detected later, it would revoke the windows
    // that were granted after this call.
    era();
    if let Some(clock) = ProcessClock::if_started() {
        clock.go_on_from(SystemClock.wall());
    }
    idgen_fork::restored(Restore::Reported);
}
