//! Resets cells when the process learns that it was restored from a snapshot.

use std::sync::atomic::{Ordering, fence};

use crate::{Restore, handler, slot};

/// Begins a new [`era`](crate::era), and sets to 0 the cells that
/// [asked for it](crate::ForkCell::reset_on). Other threads may be using those cells.
///
/// The era changes both before and after the cells are reset. So a thread can refill a cell safely:
/// it reads the era, stores to the cell, makes a `SeqCst` fence, and reads the era again.
///
/// - If the store came after the reset, the second reading shows the first change.
/// - If the reset wiped the store, the second change tells the thread to refill the cell again.
pub fn restored(restore: Restore) {
    handler::count_restore();
    fence(Ordering::SeqCst);
    slot::clear_restored(restore);
    handler::count_restore();
}
