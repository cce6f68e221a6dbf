//! The handles that a process has installed, one of each type.

use std::any::Any;

use once_cell::race::OnceBox;

use crate::warning::warn;

/// A handle that can be installed.
pub(super) trait Handle: Any + Send + Sync {
    /// Returns whether the handle comes from `for_test`.
    fn is_for_test(&self) -> bool;

    /// Releases the node id.
    fn close_at_exit(&self);
}

/// A list that only grows. It has no lock, so a forked child can use it at once.
struct Link {
    handle: Box<dyn Handle>,
    next: OnceBox<Self>,
}

static FIRST: OnceBox<Link> = OnceBox::new();

fn handles() -> impl Iterator<Item = &'static dyn Handle> {
    std::iter::successors(FIRST.get(), |link| link.next.get()).map(|link| &*link.handle)
}

#[inline]
pub(super) fn get<H: Handle>() -> Option<&'static H> {
    handles().find_map(|handle| (handle as &dyn Any).downcast_ref())
}

/// Installs the handle and returns it. If one of the same type is already installed, returns that
/// one.
pub(super) fn install<H: Handle + Clone>(handle: &H) -> &'static H {
    let mut slot = &FIRST;
    loop {
        let link = match slot.get() {
            Some(link) => link,
            None => append(slot, handle),
        };
        match (&*link.handle as &dyn Any).downcast_ref::<H>() {
            Some(installed) => {
                if installed.is_for_test() && !handle.is_for_test() {
                    warn(
                        "install() returns the test handle that was installed earlier, which \
                         generates the same ids in every run; install for_test() only in tests",
                    );
                }
                return installed;
            }
            None => slot = &link.next,
        }
    }
}

fn append<H: Handle + Clone>(slot: &'static OnceBox<Link>, handle: &H) -> &'static Link {
    // If registering the hook fails, the node id stays reserved until it expires, as after a crash.
    idgen_fork::at_exit(close_all);
    slot.get_or_init(|| Box::new(Link { handle: Box::new(handle.clone()), next: OnceBox::new() }))
}

extern "C" fn close_all() {
    handles().for_each(Handle::close_at_exit);
    #[cfg(feature = "store-mysql")]
    idgen_store::quit_idle_connections();
}
