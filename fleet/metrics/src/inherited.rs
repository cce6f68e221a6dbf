//! A mutable value that a forked child inherits.
//!
//! If a process forks while another thread is changing a value, the child gets half of the change and
//! a lock that is never released. So each process keeps two copies, and changes one after the other.
//! A child starts from a copy that was not being changed.

use core::convert::Infallible;
use std::sync::{Mutex, MutexGuard, RwLock};

use idgen_fork::IgnorePoison;
use idgen_lease::PerProcess;

use crate::lock::lock;

#[derive(Debug, Default)]
pub(crate) struct Inherited<T>(PerProcess<Copies<T>>);

struct Copies<T> {
    /// Serialises all access within one process.
    turn: Mutex<()>,
    values: [RwLock<T>; 2],
}

/// Exclusive access to the value.
pub(crate) struct Guard<'a, T> {
    _turn: MutexGuard<'a, ()>,
    values: &'a [RwLock<T>; 2],
}

impl<T: Clone + Default> Inherited<T> {
    pub(crate) fn lock(&self) -> Guard<'_, T> {
        let Ok(copies) = self.0.try_here(|| Ok::<_, Infallible>(self.inherit()));
        Guard { _turn: lock(&copies.turn), values: &copies.values }
    }

    pub(crate) fn get(&self) -> T {
        self.lock().read(T::clone)
    }

    /// Creates this process's copies from its nearest ancestor's value, or from the default.
    fn inherit(&self) -> Copies<T> {
        let mut copies = self.0.of_ancestor().into_iter().flat_map(|copies| &copies.values);
        let value = copies.find_map(|copy| Some(copy.try_read().ok()?.clone())).unwrap_or_default();
        Copies { turn: Mutex::default(), values: [value.clone(), value].map(RwLock::new) }
    }
}

impl<T> Guard<'_, T> {
    pub(crate) fn read<R>(&self, read: impl FnOnce(&T) -> R) -> R {
        read(&self.values[0].read().ignore_poison())
    }

    /// Applies a change to both copies. It must have the same effect on each.
    pub(crate) fn update(&self, change: impl Fn(&mut T)) {
        for value in self.values {
            change(&mut value.write().ignore_poison());
        }
    }
}
