//! Notices that the process was restored from a snapshot, as serverless platforms make them.
//!
//! A snapshot can be restored many times, and each copy has the same windows, buffered numbers and
//! random bits. So each copy must drop them. There are two signs of a restore:
//!
//! - The platform calls a hook, and the hook calls [`after_restore`].
//! - Wall time has jumped ahead of monotonic time, which stands still in a snapshot. [`era`] looks
//!   for that. A corrected clock looks the same, so this sign drops only what idgen can replace.
//!
//! `docs/guides/snapshots.md` says how soon each kind of generator notices a jump, and what remains.

use idgen_fork::Restore;

use crate::clock::{Clock, ProcessClock, SystemClock};

pub use crate::clock::jump::era;

/// Tells idgen that this process was restored from a snapshot. Call it from the platform's restore
/// hook, before the program makes ids again.
///
/// A call for an id or a number that begins after this function has returned, on any thread, uses
/// nothing from the snapshot. The function does not wait for a store.
///
/// | state in the snapshot | afterwards |
/// |---|---|
/// | random bits | each thread takes a new seed |
/// | the window of a lease | the next id waits for a new window, usually of another node id |
/// | buffered numbers, and ids from a server | the next call fetches new ones |
/// | a generator with a static node id, or with a window that you granted | it stops, as in the child of a fork; build a new one |
/// | the clock of the process | it moves forward to wall time |
///
/// # Example
/// ```
/// let before = idgen_core::restore::era();
/// idgen_core::after_restore();
/// assert_ne!(idgen_core::restore::era(), before);
/// ```
pub fn after_restore() {
    // Handle a jump now. Otherwise it would drop the new windows a moment later.
    era();
    if let Some(clock) = ProcessClock::if_started() {
        clock.go_on_from(SystemClock.wall());
    }
    idgen_fork::restored(Restore::Reported);
}
