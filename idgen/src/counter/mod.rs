//! `Sequence`: the handle for a named counter, which opens and behaves like `Ids`.

mod builder;
mod serial;
mod stored;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use idgen_core::Id;
use idgen_range::{Error, MAX_NUMBER, Run, State, Texts};

pub use self::builder::SequenceBuilder;
pub use self::serial::Serial;
use self::stored::Stored;
use crate::OpenError;

/// The name of every test handle.
const TEST_NAME: &str = "test";

/// A thread-safe handle on a named sequence, which issues 1, 2, 3 like an auto-increment column.
///
/// It reserves ranges of numbers in the store that your processes share, and issues them from memory.
/// Numbers are unique, but can have gaps, and are not ordered across processes.
///
/// Open one handle at startup, and clone it. Clones share their numbers, and dropping the last clone
/// gives the unused ones back. To administer sequences, see the [`sequence`](crate::sequence) module.
///
/// # Example
/// ```no_run
/// use idgen::prelude::*;
///
/// let tickets = Sequence::from_env("tickets")?; // after `idgen sequence create tickets`
/// println!("ticket {}", tickets.generate()?);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct Sequence(Arc<Shared>);

struct Shared {
    supply: Supply,
    /// It guards no other memory: a number that is taken during `close` is still unique.
    is_closed: AtomicBool,
}

enum Supply {
    Stored(Stored),
    /// The next number of a test handle. It guards no other memory.
    Test(AtomicU64),
}

impl Sequence {
    /// Returns a builder, which can also create the sequence on first use.
    pub fn builder(name: &str) -> SequenceBuilder {
        SequenceBuilder::new(name)
    }

    /// Opens an existing sequence in the store that `IDGEN_STORE` names, as
    /// [`Ids::from_env`](crate::Ids::from_env) does.
    ///
    /// # Errors
    /// Returns an error if no store is set, the store is unreachable, or it has no such sequence.
    pub fn from_env(name: &str) -> Result<Self, OpenError> {
        Self::builder(name).from_env()
    }

    /// Opens a sequence like [`from_env`](Self::from_env), but without blocking the thread. It works
    /// with any async runtime.
    ///
    /// # Errors
    /// Returns the same errors as `from_env`.
    pub async fn from_env_async(name: &str) -> Result<Self, OpenError> {
        Self::builder(name).from_env_async().await
    }

    /// Creates a handle for tests, which counts from `first` and uses neither a store nor a thread.
    ///
    /// # Example
    /// ```
    /// let tickets = idgen::Sequence::for_test(1_000);
    /// assert_eq!(tickets.generate()?.to_string(), "1000");
    /// assert!(tickets.take(2)?.numbers().eq([1_001, 1_002]));
    /// # Ok::<(), idgen::sequence::Error>(())
    /// ```
    #[must_use]
    pub fn for_test(first: u64) -> Self {
        Self::new(Supply::Test(first.into()))
    }

    /// Returns the next number. If none is in memory, blocks until the store sends a range.
    ///
    /// The number is an [`Id`], so it works with serde and the database libraries, and in a
    /// `TypedId`. `u64::from` converts it.
    ///
    /// # Errors
    /// Returns an error if the store is unreachable, the sequence is stopped or exhausted, or the
    /// handle is closed. A dated sequence has [only strings](Self::take_texts).
    #[doc(alias = "next")]
    pub fn generate(&self) -> Result<Id<Serial>, Error> {
        self.take(1).map(Serial::first_of)
    }

    /// Returns the next number like [`generate`](Self::generate), but waits without blocking the
    /// thread. It works with any async runtime, and the future can be dropped at any time.
    ///
    /// # Errors
    /// Returns the same errors as `generate`.
    pub async fn generate_async(&self) -> Result<Id<Serial>, Error> {
        self.take_async(1).await.map(Serial::first_of)
    }

    /// Takes `count` consecutive numbers.
    ///
    /// # Errors
    /// Returns an error if `count` is 0, and otherwise the same errors as [`generate`](Self::generate).
    #[doc(alias = "generate_batch")]
    pub fn take(&self, count: u64) -> Result<Run, Error> {
        match self.supply()? {
            Supply::Stored(stored) => stored.sequence.take(count),
            Supply::Test(next) => take_for_test(next, count),
        }
    }

    /// Takes numbers like [`take`](Self::take), but waits without blocking the thread.
    ///
    /// # Errors
    /// Returns the same errors as `take`.
    pub async fn take_async(&self, count: u64) -> Result<Run, Error> {
        match self.supply()? {
            Supply::Stored(stored) => stored.sequence.take_async(count).await,
            Supply::Test(next) => take_for_test(next, count),
        }
    }

    /// Takes `count` consecutive numbers as strings. This works for a dated sequence too.
    ///
    /// # Errors
    /// Returns the same errors as [`take`](Self::take).
    pub fn take_texts(&self, count: u64) -> Result<Texts, Error> {
        match self.supply()? {
            Supply::Stored(stored) => stored.sequence.take_texts(count),
            Supply::Test(next) => take_for_test(next, count).map(Texts::from),
        }
    }

    /// Takes strings like [`take_texts`](Self::take_texts), but waits without blocking the thread.
    ///
    /// # Errors
    /// Returns the same errors as [`take`](Self::take).
    pub async fn take_texts_async(&self, count: u64) -> Result<Texts, Error> {
        match self.supply()? {
            Supply::Stored(stored) => stored.sequence.take_texts_async(count).await,
            Supply::Test(next) => take_for_test(next, count).map(Texts::from),
        }
    }

    /// Returns whether a call would get a number, for a readiness probe. It never waits.
    #[must_use]
    pub fn can_generate(&self) -> bool {
        match self.supply() {
            Ok(Supply::Stored(stored)) => {
                let status = stored.sequence.status();
                status.buffered > 0 || status.state == State::Ready
            }
            Ok(Supply::Test(next)) => next.load(Ordering::Relaxed) <= MAX_NUMBER,
            Err(_) => false,
        }
    }

    /// Reports this handle and its clones in `metrics`, instead of in any earlier ones, until it is
    /// closed. A test handle reports nothing.
    #[cfg(feature = "metrics")]
    #[must_use]
    pub fn measured(self, metrics: &idgen_metrics::Metrics) -> Self {
        if let Ok(Supply::Stored(stored)) = self.supply() {
            stored.report_to(metrics);
        }
        self
    }

    /// Closes the handle and its clones, as dropping the last clone does.
    ///
    /// It gives the unused numbers back, and waits at most a second for the store. If that fails,
    /// they become a gap.
    pub fn close(&self) {
        self.0.close();
    }

    fn new(supply: Supply) -> Self {
        Self(Arc::new(Shared { supply, is_closed: false.into() }))
    }

    fn supply(&self) -> Result<&Supply, Error> {
        if self.0.is_closed.load(Ordering::Relaxed) {
            let why = "the sequence's handle was closed; open a new one to take more numbers";
            return Err(Error::BadValue { why: why.into() });
        }
        Ok(&self.0.supply)
    }
}

impl Shared {
    fn close(&self) {
        let was_closed = self.is_closed.swap(true, Ordering::Relaxed);
        if !was_closed && let Supply::Stored(stored) = &self.supply {
            stored.close();
        }
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        self.close();
    }
}

impl fmt::Debug for Sequence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = match &self.0.supply {
            Supply::Stored(stored) => stored.sequence.name(),
            Supply::Test(_) => TEST_NAME,
        };
        f.debug_tuple("Sequence").field(&name).finish()
    }
}

fn take_for_test(next: &AtomicU64, count: u64) -> Result<Run, Error> {
    idgen_range::check_count(count)?;

    let end_of_run = |first: u64| first.checked_add(count).filter(|&end| end <= MAX_NUMBER + 1);
    match next.try_update(Ordering::Relaxed, Ordering::Relaxed, end_of_run) {
        Ok(first) => Ok(Run { first, count, step: 1 }),
        Err(_) => Err(Error::Exhausted { name: TEST_NAME.into(), limit: MAX_NUMBER }),
    }
}
