//! `Slot`: lets `close` free a handle's connection and memory, while other threads may use it.
//!
//! A call takes a lock and clones the handle. That costs more than an id, so a handle that is used
//! often is *pinned*: calls borrow it without a lock, and only the garbage collector frees it. A
//! program that opens and closes many handles uses each of them too little to pin it.

use std::sync::{Mutex, MutexGuard, PoisonError};

use idgen_binding::Error;
use once_cell::race::OnceBox;

/// The number of calls after which a handle is pinned.
const CALLS_TO_PIN: u32 = 100_000;

pub(crate) struct Slot<T> {
    pinned: OnceBox<T>,
    /// The handle and the number of its calls, until it is closed.
    open: Mutex<Option<(T, u32)>>,
}

impl<T: Clone> Slot<T> {
    pub(crate) fn new(handle: T) -> Self {
        Self { pinned: OnceBox::new(), open: Mutex::new(Some((handle, 0))) }
    }

    /// The handle, if it is pinned. It may be closed.
    #[inline(always)]
    pub(crate) fn pinned(&self) -> Option<&T> {
        self.pinned.get()
    }

    pub(crate) fn get(&self) -> Result<T, Error> {
        let mut open = self.lock();
        let (handle, calls) = open.as_mut().ok_or_else(Error::closed)?;
        *calls = calls.saturating_add(1);
        if *calls == CALLS_TO_PIN {
            self.pinned.get_or_init(|| Box::new(handle.clone()));
        }
        Ok(handle.clone())
    }

    /// Runs a call that does not wait.
    #[inline(always)]
    pub(crate) fn with<R>(&self, call: impl Fn(&T) -> R) -> Result<R, Error> {
        match self.pinned() {
            Some(handle) => Ok(call(handle)),
            None => Ok(call(&self.get()?)),
        }
    }

    /// Takes the handle out, for the caller to close. `None` if that was done before.
    pub(crate) fn take(&self) -> Option<T> {
        self.lock().take().map(|(handle, _)| handle)
    }

    fn lock(&self) -> MutexGuard<'_, Option<(T, u32)>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
