//! What a lease has separately in each process.

use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError, TryLockError};
use std::thread::{JoinHandle, Thread};

use crate::Health;
use crate::holder::rest::Rest;

/// The state that a lease has separately in each process: its health, whether it is idle, and the
/// background thread that renews it (the keeper).
#[derive(Default)]
pub(crate) struct Process {
    health: Mutex<Health>,
    pub(crate) rest: Rest,
    /// The keeper thread, if one was started. Starting or waking the thread takes this lock.
    keeper: Mutex<Option<JoinHandle<()>>>,
}

impl Process {
    pub(crate) fn health(&self) -> MutexGuard<'_, Health> {
        self.health.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts a keeper, unless one runs or is being started.
    pub(crate) fn start_keeper(
        &self,
        start: impl FnOnce() -> io::Result<JoinHandle<()>>,
    ) -> io::Result<()> {
        let mut keeper = match self.keeper.try_lock() {
            Ok(keeper) => keeper,
            Err(TryLockError::Poisoned(keeper)) => keeper.into_inner(),
            Err(TryLockError::WouldBlock) => return Ok(()),
        };
        // If a panic in an event callback ended the thread, another one takes its place.
        if keeper.as_ref().is_none_or(JoinHandle::is_finished) {
            *keeper = Some(start()?);
        }
        Ok(())
    }

    /// The keeper thread that was started last.
    pub(crate) fn keeper(&self) -> Option<Thread> {
        self.keeper_lock().as_ref().map(|keeper| keeper.thread().clone())
    }

    pub(crate) fn keeper_lock(&self) -> MutexGuard<'_, Option<JoinHandle<()>>> {
        self.keeper.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
