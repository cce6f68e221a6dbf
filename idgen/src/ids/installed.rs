//! The handles that a process has installed, one of each type.

use std::any::Any;

use once_cell::race::OnceBox;

/// A handle that can be installed.
pub(super) trait Installable: Any + Send + Sync {
    /// Returns whether the handle comes from `for_test`.
    fn is_for_test(&self) -> bool;

    /// Releases the node id.
    fn close_at_exit(&self);
}

/// A list that only grows. It has no lock, so a forked child can use it at once.
struct Link {
    handle: Box<dyn Installable>,
    is_for_test: bool,
    next: OnceBox<Self>,
}

static FIRST: OnceBox<Link> = OnceBox::new();

fn links() -> impl Iterator<Item = &'static Link> {
    std::iter::successors(FIRST.get(), |link| link.next.get())
}

impl Link {
    fn handle<H: Installable>(&self) -> Option<&H> {
        (&*self.handle as &dyn Any).downcast_ref()
    }
}

/// Returns the real handle of this type, or else the test handle.
#[inline]
pub(super) fn get<H: Installable>() -> Option<&'static H> {
    let real = links().filter(|link| !link.is_for_test).find_map(Link::handle);
    real.or_else(|| links().find_map(Link::handle))
}

/// Installs the handle, unless one of the same type is installed already. A real handle replaces a
/// test handle, whose ids are the same in every run. Returns the handle that is installed then.
pub(super) fn install<H: Installable + Clone>(handle: &H) -> &'static H {
    let mut slot = &FIRST;
    loop {
        let link = match slot.get() {
            Some(link) => link,
            None => append(slot, handle),
        };
        let is_replaced = link.is_for_test && !handle.is_for_test();
        match link.handle::<H>() {
            Some(found) if !is_replaced => return get().unwrap_or(found),
            _ => slot = &link.next,
        }
    }
}

fn append<H: Installable + Clone>(slot: &'static OnceBox<Link>, handle: &H) -> &'static Link {
    // If registering the hook fails, the node id stays reserved until it expires, as after a crash.
    idgen_fork::at_exit(close_all);
    slot.get_or_init(|| {
        let is_for_test = handle.is_for_test();
        Box::new(Link { handle: Box::new(handle.clone()), is_for_test, next: OnceBox::new() })
    })
}

extern "C" fn close_all() {
    links().for_each(|link| link.handle.close_at_exit());
    #[cfg(feature = "store-mysql")]
    idgen_store::quit_idle_connections();
}
