//! `Slot`: lets `close` free a handle's connection and memory, while other threads may use it.
//!
//! A call takes a lock and clones the handle. That costs more than an id, so a handle that is used
//! often is *pinned*: calls borrow it without a lock, and only the garbage collector frees it. A
//! program that opens and closes many handles uses each of them too little to pin it.
//!
//! Most Spring applications are measured, and closing their context must close the connection. So a
//! busy measured handle is *striped* instead: calls borrow one of several clones, which threads
//! rarely share, and `close` frees them all.

use std::sync::{Mutex, MutexGuard};

use idgen_binding::{Error, Ids};
use idgen_fork::IgnorePoison;
use once_cell::race::OnceBox;

use crate::stripe::Stripe;

/// The number of calls after which a handle is pinned or striped.
const CALLS_TO_PIN: u32 = 100_000;

/// The number of clones of a striped handle. Further threads share them. It is a prime, so that evenly
/// spaced stacks lead to different stripes.
const STRIPES: usize = 61;

/// A thread's stack rarely has fewer bytes than this.
const SMALL_STACK: usize = 256 * 1_024;

pub(crate) struct Slot<T> {
    pinned: OnceBox<T>,
    stripes: OnceBox<[Stripe<T>; STRIPES]>,
    may_pin: bool,
    /// The handle and the number of its calls, until it is closed.
    open: Mutex<Option<(T, u32)>>,
}

impl Slot<Ids> {
    pub(crate) fn of_ids(ids: Ids) -> Self {
        Self { may_pin: !ids.is_measured(), ..Self::new(ids) }
    }
}

impl<T: Clone> Slot<T> {
    pub(crate) fn new(handle: T) -> Self {
        let open = Mutex::new(Some((handle, 0)));
        Self { pinned: OnceBox::new(), stripes: OnceBox::new(), may_pin: true, open }
    }

    /// Runs a call that does not wait, if the handle is pinned or striped. The handle may be closed.
    #[inline(always)]
    pub(crate) fn if_busy<R>(&self, call: impl FnOnce(&T) -> Option<R>) -> Option<R> {
        match self.pinned.get() {
            Some(handle) => call(handle),
            None => self.if_striped(call),
        }
    }

    pub(crate) fn get(&self) -> Result<T, Error> {
        let mut open = self.lock();
        let (handle, calls) = open.as_mut().ok_or_else(Error::closed)?;
        *calls = calls.saturating_add(1);
        if *calls == CALLS_TO_PIN {
            self.speed_up(handle);
        }
        Ok(handle.clone())
    }

    /// Runs a call that does not wait.
    #[inline(always)]
    pub(crate) fn with<R>(&self, call: impl Fn(&T) -> R) -> Result<R, Error> {
        match self.pinned.get() {
            Some(handle) => Ok(call(handle)),
            None => Ok(call(&self.get()?)),
        }
    }

    /// Takes the handle out, for the caller to close. `None` if that was done before.
    pub(crate) fn take(&self) -> Option<T> {
        let (handle, _) = self.lock().take()?;
        self.stripes.get().into_iter().flatten().for_each(Stripe::clear);
        Some(handle)
    }

    fn speed_up(&self, handle: &T) {
        if self.may_pin {
            self.pinned.get_or_init(|| Box::new(handle.clone()));
        } else {
            let stripes = std::array::from_fn(|_| Stripe::new(handle.clone()));
            self.stripes.get_or_init(|| Box::new(stripes));
        }
    }

    #[cold]
    #[inline(never)]
    fn if_striped<R>(&self, call: impl FnOnce(&T) -> Option<R>) -> Option<R> {
        // The stack's address tells threads apart. In a shared library, reading a thread-local value
        // can take as long as the id.
        let on_stack = 0_u8;
        let index = (&raw const on_stack).addr() / SMALL_STACK % STRIPES;
        self.stripes.get()?[index].try_with(call)
    }

    fn lock(&self) -> MutexGuard<'_, Option<(T, u32)>> {
        self.open.lock().ignore_poison()
    }
}
