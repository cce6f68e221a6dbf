//! How a call waits when its generator stalls. This module is internal to idgen, and may change in
//! any release.
//!
//! `machine` makes the decisions, without a clock or threads. `blocking` and `asynchronous` drive
//! it: they sleep and retry as it tells them to. Calls that need not wait never reach this module.

#[cfg(feature = "std")]
mod asynchronous;
pub(super) mod blocking;
mod machine;

#[cfg(feature = "std")]
pub use asynchronous::Timer;

use core::time::Duration;

#[cfg(feature = "std")]
use super::queue::{Queue, Wants};
use crate::{FillError, GenerateError, Stall, Timebase};

/// How long a call waits for an id, unless the program sets `max_wait`.
pub const DEFAULT_MAX_WAIT: Duration = Duration::from_secs(1);

/// [`DEFAULT_MAX_WAIT`], or two ticks if they are longer, so that a call can wait for a new tick.
#[must_use]
pub fn default_max_wait(timebase: Option<Timebase>) -> Duration {
    timebase.map_or(DEFAULT_MAX_WAIT, |base| DEFAULT_MAX_WAIT.max(base.tick() * 2))
}

/// A call that has stalled, and waits in a queue. It blocks in `block`, or awaits `wait`.
#[cfg(feature = "std")]
#[derive(Debug)]
pub struct Call<'a, W, L> {
    /// The queue of the generator.
    pub queue: &'a Queue,
    /// The name for errors.
    pub scheme: crate::Name,
    /// Why the call has found no id.
    pub stall: Stall,
    /// How many ids the call lacks.
    pub wants: Wants,
    /// Makes the ids of other waiting callers as raw 128-bit words, as `try_fill_words` does.
    pub words: W,
    /// Returns `max_wait` for the latest stall. The limit may change during the wait, and zero ends
    /// the wait at once.
    pub max_wait: L,
}

/// Fills `out` in parts. `attempt` fills the front of the remaining slice. If it stalls, `wait`
/// fills the next part instead.
///
/// # Errors
/// The error of `wait`, with the number of ids so far.
#[inline]
pub fn fill_in_parts<I>(
    out: &mut [I],
    attempt: impl Fn(&mut [I]) -> Result<usize, Stall>,
    wait: impl Fn(Stall, &mut [I]) -> Result<usize, GenerateError>,
) -> Result<(), FillError> {
    let mut filled = 0;
    while filled < out.len() {
        let rest = &mut out[filled..];
        filled += attempt(rest)
            .or_else(|stall| wait(stall, rest))
            .map_err(|error| FillError::new(filled, out.len(), error))?;
    }
    Ok(())
}

#[cfg(all(test, feature = "std", not(loom)))]
mod tests;
