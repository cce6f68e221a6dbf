//! A generator that can be kept in a `static`, and is created when it is first used.

use core::fmt;
use core::ops::Deref;
use std::boxed::Box;

use once_cell::race::OnceBox;

/// A generator that can be stored in a `static` and is created on first use.
///
/// `Lazy` dereferences to the generator, so any function of the program can ask for ids. In a
/// forked child, the generator behaves just as it would without `Lazy`.
///
/// Unlike std's `LazyLock`, `Lazy` never blocks. This matters if the process forks while another
/// thread is creating the generator: the child creates its own, where `LazyLock` would wait
/// forever.
///
/// If two threads make their first call at the same time, each creates a generator. One generator
/// is kept for both threads, and the other is dropped before it issues an id.
///
/// # Panics
/// Panics on first use if the function passed to [`new`](Self::new) panics. The next use calls the
/// function again.
///
/// # Example
/// This example uses a fixed node id. Nothing stops a second generator from using the same one and
/// issuing duplicate ids, so applications should use `idgen::Ids`, which leases its node id.
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
/// use idgen_core::generator::{Generator, Lazy, Shared};
///
/// static IDS: Lazy<Shared<Snowflake>> =
///     Lazy::new(|| Shared::builder().node(7).shared().expect("a node id in 0..=1023"));
///
/// let (first, second) = (IDS.generate()?, IDS.generate()?);
/// assert!(first < second && first.node() == 7);
/// # Ok::<(), idgen_core::GenerateError>(())
/// ```
pub struct Lazy<G> {
    /// The generator, once it exists. `OnceBox` stores it with one atomic pointer exchange, so
    /// there is no lock that a thread could wait for.
    made: OnceBox<G>,
    make: fn() -> G,
}

impl<G> Lazy<G> {
    /// Creates a `Lazy` that calls `make` on first use.
    #[must_use]
    pub const fn new(make: fn() -> G) -> Self {
        Self { made: OnceBox::new(), make }
    }

    #[cold]
    #[inline(never)]
    fn first_use(&self) -> &G {
        self.made.get_or_init(|| Box::new((self.make)()))
    }
}

impl<G> Deref for Lazy<G> {
    type Target = G;

    #[inline(always)]
    fn deref(&self) -> &G {
        match self.made.get() {
            Some(generator) => generator,
            None => self.first_use(),
        }
    }
}

impl<G: fmt::Debug> fmt::Debug for Lazy<G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Lazy").field(&self.made.get()).finish()
    }
}

#[cfg(all(test, not(loom)))]
mod tests {
    use std::panic::catch_unwind;
    use std::sync::Barrier;
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    #[test]
    fn threads_that_use_it_first_together_share_one() {
        static MADE: AtomicU32 = AtomicU32::new(0);
        static BOTH: Barrier = Barrier::new(2);
        static NUMBER: Lazy<u32> = Lazy::new(|| {
            // Neither thread continues before the other has started.
            BOTH.wait();
            MADE.fetch_add(1, Ordering::Relaxed)
        });
        let other = std::thread::spawn(|| *NUMBER);
        let here = *NUMBER;
        assert_eq!(other.join().unwrap(), here);
        assert_eq!((MADE.load(Ordering::Relaxed), *NUMBER), (2, here));
    }

    #[test]
    fn after_a_panic_the_next_use_makes_it() {
        static USES: AtomicU32 = AtomicU32::new(0);
        static SECOND: Lazy<u32> = Lazy::new(|| match USES.fetch_add(1, Ordering::Relaxed) {
            0 => panic!("the first use fails"),
            use_before => use_before + 1,
        });
        assert!(catch_unwind(|| *SECOND).is_err());
        assert_eq!(*SECOND, 2);
    }
}
