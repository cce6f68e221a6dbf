//! Keeps a forked child's state separate from its parent's.
//!
//! A forked child inherits its parent's memory but not its other threads, so a lock that one of those
//! threads held is never released in the child. The child therefore creates its own data and never
//! touches the parent's.

use core::convert::Infallible;
use core::{fmt, mem};

use crate::handler::generation;
use crate::list::List;

/// A value that each process creates for itself. A forked child does not see its parent's value.
///
/// No thread waits for another. If two threads race to create the value, each makes one, and both
/// get the winner's. A child never drops its parent's value: if the value is a connection, dropping
/// it would close it for the parent too.
///
/// # Example
/// ```
/// use idgen_fork::PerProcess;
/// use std::sync::Mutex;
///
/// static CONNECTIONS: PerProcess<Mutex<Vec<u32>>> = PerProcess::new();
///
/// // No thread of the parent can hold the lock here, also in a child that was forked meanwhile.
/// CONNECTIONS.here().lock().unwrap().push(1);
/// ```
pub struct PerProcess<T>(List<Own<T>>);

/// One process's value. A forked child inherits the list, and appends its own value.
struct Own<T> {
    /// Identifies the process that made the value, by its fork generation. A forked child has a
    /// greater generation than its parent.
    born: u64,
    /// `None` only while it is dropped.
    value: Option<T>,
}

impl<T> Drop for Own<T> {
    fn drop(&mut self) {
        if self.born != generation() {
            mem::forget(self.value.take());
        }
    }
}

impl<T> PerProcess<T> {
    /// Creates an empty cell.
    #[must_use]
    pub const fn new() -> Self {
        Self(List::new())
    }

    /// Creates a cell with a value for the calling process.
    #[must_use]
    pub fn of(value: T) -> Self {
        let cell = Self::new();
        cell.0.push(Own { born: generation(), value: Some(value) });
        cell
    }

    /// Returns the value of the nearest ancestor that has one. Never wait for a lock in that value.
    #[doc(hidden)]
    #[must_use]
    pub fn of_ancestor(&self) -> Option<&T> {
        self.0.iter().filter(|own| own.born != generation()).last()?.value.as_ref()
    }

    /// Returns this process's own value. If there is none yet, `make` creates it.
    ///
    /// # Errors
    /// The error of `make`. The next call tries again.
    pub fn try_here<E>(&self, make: impl Fn() -> Result<T, E>) -> Result<&T, E> {
        let made = || make().map(|value| Own { born: generation(), value: Some(value) });
        let own = self.0.find_or_push(|own| own.born == generation(), made)?;
        Ok(own
            .value
            .as_ref()
            .unwrap_or_else(|| unreachable!("it is empty only while it is dropped")))
    }
}

impl<T: Default> PerProcess<T> {
    /// Returns this process's own value. If there is none yet, creates a default value.
    pub fn here(&self) -> &T {
        match self.try_here(|| Ok::<_, Infallible>(T::default())) {
            Ok(value) => value,
        }
    }
}

impl<T> Default for PerProcess<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> fmt::Debug for PerProcess<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PerProcess").finish_non_exhaustive()
    }
}
