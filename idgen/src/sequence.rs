//! Named sequences of plain numbers: 1, 2, 3, like an auto-increment column.
//!
//! A service needs only [`Sequence`], which opens a sequence in the store that its replicas share.
//! Each process reserves a range of numbers there, and issues them from memory. So numbers are
//! unique and increase within a process, but can have gaps, and are not ordered across processes.
//!
//! To create, set and list sequences, use [`Sequences`]:
//!
//! ```
//! use idgen::sequence::{FileSequences, Options, Sequences};
//! use std::sync::Arc;
//!
//! # let folder = tempfile::tempdir()?;
//! let sequences = Sequences::new(Arc::new(FileSequences::new(folder.path())), Options::new());
//! let tickets = sequences.create("tickets", 1_000)?;
//! assert!(tickets.take(3)?.numbers().eq([1_000, 1_001, 1_002]));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Other [`Kind`]s of sequences are ordered across processes, reuse their numbers after a wait, or
//! begin a new count each day, month or year.
//!
//! A store that has lost writes could hand out the same numbers again. If a sequence detects a sign
//! of such a [`Loss`], it stops until an operator runs a [`recovery`].

// The crate `idgen-range` does the work, in its `OpenSequence`. This file adds what `Ids` has too:
// opening from the environment, closing on drop, metrics, and a handle for tests.

use std::fmt;
use std::sync::Arc;
#[cfg(feature = "metrics")]
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use idgen_core::layout::{self, Field, Layout};
use idgen_core::text::Form;
use idgen_core::{Id, IdScheme, Timebase};
#[cfg(feature = "metrics")]
use idgen_fork::IgnorePoison;
use idgen_fork::Wakeup;
use idgen_lease::{LeaseError, on_thread};
#[cfg(feature = "metrics")]
use idgen_metrics::{Metrics, WatchedSequence};
#[doc(inline)]
pub use idgen_range::*;

use crate::{OpenError, Place};

/// The name of every test handle.
const TEST_NAME: &str = "test";

/// A thread-safe handle on a named sequence, which issues 1, 2, 3 like an auto-increment column.
///
/// It reserves ranges of numbers in the store that your processes share, and issues them from memory.
/// Numbers are unique, but can have gaps, and are not ordered across processes.
///
/// Open one handle at startup, and clone it. Clones share their numbers, and dropping the last clone
/// gives the unused ones back. To administer sequences, use [`Sequences`].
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
    pub fn measured(self, metrics: &Metrics) -> Self {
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
    check_count(count)?;

    let end_of_run = |first: u64| first.checked_add(count).filter(|&end| end <= MAX_NUMBER + 1);
    match next.try_update(Ordering::Relaxed, Ordering::Relaxed, end_of_run) {
        Ok(first) => Ok(Run { first, count, step: 1 }),
        Err(_) => Err(Error::Exhausted { name: TEST_NAME.into(), limit: MAX_NUMBER }),
    }
}

/// The scheme of the numbers that a [`Sequence`] generates. An `Id<Serial>` is a
/// decimal number below 2^63, and a `BIGINT` in a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Serial {}

impl IdScheme for Serial {
    type Word = u64;
    const NAME: &'static str = "serial";
    const LAYOUT: Layout = Layout::new(
        64,
        &[Field::new(layout::Kind::Unused, 1), Field::new(layout::Kind::Data, 63).named("number")],
    );
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Decimal;
}

impl Serial {
    fn first_of(run: Run) -> Id<Self> {
        Id::from_word(run.first).unwrap_or_else(|_| unreachable!("a sequence ends below 2^63"))
    }
}

/// A builder for a [`Sequence`] with custom settings. Create one with [`Sequence::builder`], and
/// finish with `from_env` or `open`.
///
/// # Example
/// ```
/// # let folder = tempfile::tempdir()?;
/// # let store = folder.path().to_str().unwrap();
/// let tickets = idgen::Sequence::builder("tickets").create_at(1_000).open(store)?;
/// assert_eq!(tickets.generate()?.to_string(), "1000");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
#[must_use = "a builder does nothing until you call `from_env` or `open`"]
pub struct SequenceBuilder {
    name: String,
    create_at: Option<u64>,
    options: Options,
}

impl SequenceBuilder {
    fn new(name: &str) -> Self {
        Self { name: name.into(), create_at: None, options: Options::new() }
    }

    /// Creates the sequence if the store does not have it, with `first` as its first number.
    ///
    /// An emptied store looks like a new one, so opening still fails unless the store is known to lack
    /// no sequence, as after `idgen store setup`.
    pub fn create_at(self, first: u64) -> Self {
        Self { create_at: Some(first), ..self }
    }

    /// Sets the size of ranges, the stride, the limit and the timeout.
    pub fn options(self, options: Options) -> Self {
        Self { options, ..self }
    }

    /// Opens the sequence like [`Sequence::from_env`], with these settings.
    ///
    /// # Errors
    /// Returns the same errors as `Sequence::from_env`, or an error if the sequence may not be created.
    pub fn from_env(self) -> Result<Sequence, OpenError> {
        let unopened = Unopened::at(Place::from_env()?, self.options)?;
        self.finish(unopened)
    }

    /// Opens the sequence like [`from_env`](Self::from_env), but without blocking the thread.
    ///
    /// # Errors
    /// Returns the same errors as `from_env`.
    pub async fn from_env_async(self) -> Result<Sequence, OpenError> {
        self.finish_async(Place::from_env()?).await
    }

    /// Opens the sequence in the given store, which is an address or [a folder](Place::at).
    /// `IDGEN_STORE` is ignored.
    ///
    /// # Errors
    /// Returns an error if the address is invalid, and otherwise the same errors as
    /// [`from_env`](Self::from_env).
    pub fn open(self, store: &str) -> Result<Sequence, OpenError> {
        let unopened = Unopened::at(Place::at(store)?, self.options)?;
        self.finish(unopened)
    }

    /// Opens the sequence like [`open`](Self::open), but without blocking the thread.
    ///
    /// # Errors
    /// Returns the same errors as `open`.
    pub async fn open_async(self, store: &str) -> Result<Sequence, OpenError> {
        self.finish_async(Place::at(store)?).await
    }

    fn finish(self, unopened: Unopened) -> Result<Sequence, OpenError> {
        Ok(Sequence::new(Supply::Stored(unopened.open(&self.name, self.create_at)?)))
    }

    async fn finish_async(self, place: Place) -> Result<Sequence, OpenError> {
        let unopened = Unopened::at(place, self.options)?;
        on_thread(move |_| self.finish(unopened)).map_err(LeaseError::Keeper)?.await
    }
}

/// How long closing may block while the unused numbers are given back to the store.
const RELEASE_WAIT: Duration = Duration::from_secs(1);

/// A sequence that is open in a store, with its metrics.
struct Stored {
    sequence: OpenSequence,
    #[cfg(feature = "metrics")]
    source: MetricsSource,
}

#[cfg(feature = "metrics")]
struct MetricsSource {
    /// Only this sequence is open in them.
    sequences: Sequences,
    place: String,
    watched: Mutex<Option<WatchedSequence>>,
}

/// A sequence whose store is chosen, but has not been contacted.
struct Unopened {
    place: Place,
    sequences: Sequences,
}

impl Unopened {
    /// Reads the environment, so it must run on the caller's thread.
    fn at(place: Place, options: Options) -> Result<Self, OpenError> {
        let place = place.following()?;
        Ok(Self { sequences: place.sequences(options), place })
    }

    fn open(self, name: &str, create_at: Option<u64>) -> Result<Stored, OpenError> {
        let Self { place, sequences } = self;
        let opened = match create_at {
            Some(first) => sequences.open_or_create_at(name, first),
            None => sequences.open(name),
        };
        let sequence = opened.map_err(|error| {
            let message = place.explain(&error);
            OpenError::Sequence { error: error.into(), message }
        })?;

        Ok(Stored {
            sequence,
            #[cfg(feature = "metrics")]
            source: MetricsSource { sequences, place: place.to_string(), watched: None.into() },
        })
    }
}

impl Stored {
    #[cfg(feature = "metrics")]
    fn report_to(&self, metrics: &Metrics) {
        let MetricsSource { sequences, place, .. } = &self.source;
        self.source.replace(Some(metrics.watch_sequence(place, self.sequence.name(), sequences)));
    }

    /// Gives the unused numbers back on another thread, so that a hanging store cannot block the
    /// caller for long. If that fails, they become a gap, as in a crash.
    fn close(&self) {
        #[cfg(feature = "metrics")]
        self.source.replace(None);

        let sequence = self.sequence.clone();
        let released = Wakeup::new();
        let releasing = released.wake_on_drop();
        let release = move || {
            let _ = sequence.close();
            drop(releasing);
        };
        if idgen_fork::spawn("idgen-release", release).is_ok() {
            released.wait_timeout(RELEASE_WAIT);
        }
    }
}

#[cfg(feature = "metrics")]
impl MetricsSource {
    fn replace(&self, next: Option<WatchedSequence>) {
        let mut watched = self.watched.lock().ignore_poison();
        if let Some(earlier) = std::mem::replace(&mut *watched, next) {
            earlier.close();
        }
    }
}
