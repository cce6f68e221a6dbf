//! A reference into shared data that can be moved without a lock.

use std::sync::Arc;
use std::sync::atomic::{AtomicPtr, Ordering};
use std::{fmt, ptr};

/// An `Arc` together with a reference to one part of its contents. Any thread can move the
/// reference to another part.
///
/// A forked child uses it to switch from its parent's state to its own. Reading the part takes one
/// load, as reading through the `Arc` does, so parent and child are equally fast.
///
/// # Example
/// ```
/// use idgen_fork::Cursor;
/// use std::sync::Arc;
///
/// let cursor = Cursor::new(Arc::new(["parent", "child"]), |names| &names[0]);
/// assert_eq!(*cursor.get(), "parent");
/// cursor.move_to(|names| &names[1]);
/// assert_eq!(*cursor.get(), "child");
/// ```
pub struct Cursor<O, T> {
    owner: Arc<O>,
    /// Always comes from a reference that is valid for as long as `owner` is borrowed. `move_to`
    /// stores it with release ordering, which pairs with the acquire load in `get`. So a reader
    /// sees a part that another thread has just added to the owner.
    part: AtomicPtr<T>,
}

impl<O: 'static, T: Sync + 'static> Cursor<O, T> {
    /// Creates a cursor at the part of `owner` that `part` returns.
    pub fn new(owner: Arc<O>, part: impl FnOnce(&O) -> &T) -> Self {
        let part = AtomicPtr::new(ptr::from_ref(part(&owner)).cast_mut());
        Self { owner, part }
    }

    /// The shared data.
    #[inline]
    pub const fn owner(&self) -> &Arc<O> {
        &self.owner
    }

    /// The current part.
    #[inline(always)]
    #[expect(unsafe_code, reason = "a shared reference from a pointer that threads exchange")]
    pub fn get(&self) -> &T {
        // SAFETY: the pointer comes from a function that turns a `&O` of any lifetime into a `&T`
        // of that lifetime. `self.owner` keeps the `O` alive and in place, and rules out a `&mut O`,
        // for as long as `self` is borrowed. `T` is `Sync`, so any thread may have the reference.
        unsafe { &*self.part.load(Ordering::Acquire) }
    }

    /// Moves the cursor to the part that `part` returns.
    pub fn move_to(&self, part: impl FnOnce(&O) -> &T) {
        self.part.store(ptr::from_ref(part(&self.owner)).cast_mut(), Ordering::Release);
    }
}

impl<O, T> fmt::Debug for Cursor<O, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cursor").finish_non_exhaustive()
    }
}
