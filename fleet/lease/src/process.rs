//! Mutex helpers for a lease's state.
//!
//! Architecture invariant: all data behind these locks is stored in a [`PerProcess`]. A forked
//! child could otherwise inherit a mutex that another thread had locked, and block on it forever.

use std::sync::{Mutex, MutexGuard};

use idgen_fork::IgnorePoison;

pub use idgen_fork::PerProcess;

/// Locks a mutex whose data stays valid if a thread panics.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().ignore_poison()
}

#[cfg(all(test, unix))]
mod tests {
    use core::convert::Infallible;
    use std::sync::atomic::{AtomicU64, Ordering};

    use idgen_testkit::in_child;

    use super::*;

    #[test]
    fn a_child_makes_its_own_and_drops_nothing_of_its_parents() {
        static DROPPED: AtomicU64 = AtomicU64::new(0);
        struct Counted(u32);
        impl Drop for Counted {
            fn drop(&mut self) {
                DROPPED.fetch_add(1, Ordering::Relaxed);
            }
        }
        let own = PerProcess::new();
        let pid = || Ok::<_, Infallible>(Counted(std::process::id()));
        let Ok(Counted(parent)) = own.try_here(pid);
        let parent = *parent;
        let from_child = in_child(move || {
            let Ok(Counted(child)) = own.try_here(pid);
            let is_its_own = *child == std::process::id() && *child != parent;
            drop(own);
            vec![is_its_own.into(), DROPPED.load(Ordering::Relaxed).into()]
        });
        assert_eq!(from_child, [1, 1]);
        assert_eq!(DROPPED.load(Ordering::Relaxed), 1, "the parent drops what it made");
    }
}
