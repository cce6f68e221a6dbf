//! Allocates memory that the kernel zeroes in a forked child, on systems that offer this.
//!
//! # Source
//! Linux, `madvise(2)`: `MADV_WIPEONFORK`, since version 4.14.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// An atomic integer on cache lines of its own. Generators read it for every id, so writes to
/// neighbouring data must not evict it from the cache.
#[derive(Default)]
#[repr(C, align(128))]
pub(crate) struct Word {
    /// Padding that avoids a slowdown on Intel's processors, known as 4K aliasing.
    ///
    /// These processors delay a read that follows a write if both addresses have the same offset
    /// within their 4 KiB pages. A generator increments its counter just before it reads `value`,
    /// and the delay would make each id take 50 % longer. The counter is always at a multiple of
    /// 128 bytes. The padding puts `value` 64 bytes past a multiple of 128, so the offsets never
    /// match.
    _gap: [u64; 8],
    pub(crate) value: AtomicU64,
    /// Tells our fork handler whether the kernel has wiped (zeroed) the page. The flag is normally
    /// true. A wipe makes it false, until the handler sets it again. The handler cannot simply
    /// assume a wipe, because some emulators accept `MADV_WIPEONFORK` and then ignore it.
    is_intact: AtomicBool,
}

impl Word {
    /// Sets `value` to 0 in a forked child, if it is still the parent's value.
    ///
    /// If the kernel has wiped the page, `value` is left alone. The parent's value is already gone,
    /// and another fork handler that ran before ours may have stored a new value for the child.
    #[cfg(unix)]
    pub(crate) fn clear_if_inherited(&self) {
        if self.is_intact.swap(true, Ordering::Relaxed) {
            self.value.store(0, Ordering::Relaxed);
        }
    }
}

/// The `Word`s that fill one memory page of 4 KiB.
type Page = [Word; 32];

/// Allocates a page of `Word`s with the value 0. The page is never freed.
///
/// A forked child can call this after the kernel's wipe, but before our fork handler has run. The
/// new page then holds the child's own values, and the handler must not clear them.
///
/// To detect this case, pass any `Word` of an earlier page as `older`. The new `Word`s copy its
/// `is_intact` flag. After a wipe the flag is false, so the handler leaves their values alone.
pub(crate) fn allocate(older: Option<&Word>) -> &'static Page {
    let (page, is_intact) = match wiped_on_fork() {
        Some(page) => (page, older.is_none_or(|word| word.is_intact.load(Ordering::Relaxed))),
        None => (&*Box::leak(Box::default()), true),
    };
    page.iter().for_each(|word| word.is_intact.store(is_intact, Ordering::Relaxed));
    page
}

#[cfg(target_os = "linux")]
fn wiped_on_fork() -> Option<&'static Page> {
    let (access, kind) =
        (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
    #[expect(unsafe_code, reason = "the kernel wipes only whole pages of an anonymous mapping")]
    // SAFETY: the mapping is new, aligned to a page, as large as a `Page`, and never removed once a
    // reference exists. It holds only atomics, for which zero bits are valid, also after a wipe.
    unsafe {
        let start = libc::mmap(std::ptr::null_mut(), size_of::<Page>(), access, kind, -1, 0);
        if start == libc::MAP_FAILED {
            return None;
        }
        if libc::madvise(start, size_of::<Page>(), libc::MADV_WIPEONFORK) != 0 {
            libc::munmap(start, size_of::<Page>());
            return None;
        }
        start.cast::<Page>().as_ref()
    }
}

#[cfg(not(target_os = "linux"))]
fn wiped_on_fork() -> Option<&'static Page> {
    None
}
