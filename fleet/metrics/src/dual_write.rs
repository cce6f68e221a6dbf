//! The metrics of a migration by dual write, which `idgen::measure_dual` supplies.

use core::fmt;
use std::sync::Arc;

/// The state of one `Dual`.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DualWriteSnapshot {
    /// The index of the phase that was last read, from 0 for `planned`.
    pub phase: u8,
    /// Whether that phase is too old to use.
    pub is_stale: bool,
    /// The shadow reads whose results were equal.
    pub agreed: u64,
    /// The shadow reads whose results differed.
    pub disagreed: u64,
    /// The shadow reads that could use only one id.
    pub unpaired: u64,
}

/// Returns the current state, or `None` after the `Dual` was dropped.
#[derive(Clone)]
pub(crate) struct DualWriteSource(
    pub(crate) Arc<dyn Fn() -> Option<DualWriteSnapshot> + Send + Sync>,
);

impl fmt::Debug for DualWriteSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DualWriteSource").finish_non_exhaustive()
    }
}
