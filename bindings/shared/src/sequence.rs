//! `SequenceHandle`: a named sequence that can be closed.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen::lease::PerProcess;
use idgen::metrics::WatchedSequence;
use idgen::sequence::{self, Options, Sequences};
use idgen::{ErrorKind, OpenError, Place};
use idgen_fork::IgnorePoison;

use crate::advice::Advice;
use crate::exit::{Close, Listed};
use crate::origin::{self, Home};
use crate::sharers::Sharers;
use crate::{Error, Kind, Pending, Run, guard, metrics};

/// The most recent failure to close a sequence: the store, the monotonic time and the error. A
/// runtime that shuts down closes its handles one after another, and each would otherwise wait for
/// the same store again.
static LAST_FAILURE: PerProcess<Mutex<Option<(String, Duration, sequence::Error)>>> =
    PerProcess::new();
const FAILURE_LASTS: Duration = Duration::from_secs(2);

/// Issues the numbers of one named sequence, of any kind. Numbers are below 2^63.
///
/// A call that waits for the store takes up to 10 s.
#[derive(Clone)]
pub struct SequenceHandle(
    Arc<Shared>,
    /// Whether this handle was closed, though [others](SequenceHandle::share) may be open.
    Arc<AtomicBool>,
);

struct Shared {
    sequence: sequence::OpenSequence,
    all: Sequences,
    watched: WatchedSequence,
    place: String,
    /// It guards no other memory: a number that is taken during `close` is still unique.
    is_closed: AtomicBool,
    listed: Listed,
    home: Home,
    sharers: Sharers,
}

impl SequenceHandle {
    /// Opens a sequence in this store, which is given as in [`Options::store`](crate::Options).
    ///
    /// With `create_at`, a missing sequence is created, and begins at that number.
    pub fn open(name: String, store: Option<String>, create_at: Option<u64>) -> Pending<Self> {
        Pending::blocking(move || Self::opened(&name, store.as_deref(), create_at))
    }

    /// Opens a sequence in the fleet of another process's handle, given its [origin](Self::origin).
    pub fn open_copy(name: String, origin: String) -> Pending<Self> {
        Pending::blocking(move || {
            let found = origin::store_of(&origin, Home::new(None));
            if matches!(&found, Err(error) if error.kind == Kind::Unavailable) {
                metrics::of_process().sequence_open_failed(&name);
            }

            let destination = found?;
            Self::opened(&name, destination.store.as_deref(), None)
                .map_err(|error| destination.explain(error))
        })
    }

    fn opened(name: &str, store: Option<&str>, create_at: Option<u64>) -> Result<Self, Error> {
        let home = Home::new(store)?;
        let place = store.map_or_else(Place::from_env, Place::at)?;
        let place = place.following().map_err(OpenError::from)?;
        let all = place.sequences(Options::new());

        let sequence = match create_at {
            Some(first) => all.open_or_create_at(name, first),
            None => all.open(name),
        };
        if sequence.as_ref().is_err_and(|error| error.kind() != ErrorKind::Invalid) {
            metrics::of_process().sequence_open_failed(name);
        }
        let sequence = sequence.map_err(|error| {
            // A missing IDGEN_STORE is likelier than a missing sequence, so name the place.
            if matches!(error, sequence::Error::Unknown { .. }) {
                return Error::invalid(place.explain(&error));
            }

            let is_disk =
                place.folder().is_some() && matches!(error, sequence::Error::Unavailable(_));
            Error::from(error).of_folder(is_disk.then_some("make it writable"))
        })?;

        let shared = Arc::new(Shared {
            watched: metrics::of_process().watch_sequence(&home.label(), name, &all),
            sequence,
            all,
            place: place.to_string(),
            is_closed: false.into(),
            listed: Listed::default(),
            home,
            sharers: Sharers::one(),
        });
        shared.listed.ensure(&shared);
        Ok(Self(shared, Arc::default()))
    }

    /// As [`Ids::origin`](crate::Ids::origin).
    pub fn origin(&self, with_password: bool) -> Pending<String> {
        let this = self.clone();
        Pending::blocking(move || this.0.home.origin(with_password))
    }

    /// Another handle on the same numbers in memory, as [`Ids::share`](crate::Ids::share) returns.
    #[must_use]
    pub fn share(&self) -> Option<Self> {
        self.0.sharers.join().then(|| Self(Arc::clone(&self.0), Arc::default()))
    }

    /// The name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.0.sequence.name()
    }

    /// Takes `count` consecutive numbers if they are in memory. After `None`, call
    /// [`take`](Self::take).
    #[must_use]
    #[inline]
    pub fn try_take(&self, count: u64) -> Option<Run> {
        self.if_open()?.try_take_numbers(count)
    }

    /// Puts back the last `unused` numbers from this method's previous result, and takes up to
    /// `count` from memory. A restored snapshot would repeat numbers that are out, so put them back
    /// within a millisecond.
    #[must_use]
    pub fn exchange(&self, unused: u64, count: u64) -> Option<Run> {
        if self.is_closed() { None } else { self.0.sequence.exchange(unused, count) }
    }

    /// The metrics in the OpenMetrics text format.
    #[must_use]
    pub fn metrics(&self) -> String {
        metrics::of_process().encode_sequence(&self.0.all)
    }

    /// Takes `count` consecutive numbers. `count` must be at least 1.
    pub fn take(&self, count: u64) -> Pending<Run> {
        self.asking(move |sequence| {
            sequence.take(count).map_err(|error| match (&error, sequence.kind()) {
                (sequence::Error::BadValue { .. }, sequence::Kind::Dated { period, .. }) => {
                    Error::invalid(format_args!(
                        "the numbers of the sequence '{}' restart each {period}, so only its \
                         formatted strings are unique",
                        sequence.name()
                    ))
                    .advising(Advice::TakeTexts)
                }
                _ => error.into(),
            })
        })
    }

    /// Takes `count` numbers as strings if they are in memory. After `None`, call
    /// [`take_texts`](Self::take_texts).
    #[must_use]
    pub fn try_take_texts(&self, count: usize) -> Option<Vec<String>> {
        Some(self.if_open()?.try_take_texts(count as u64)?.iter().collect())
    }

    /// Takes `count` numbers as strings. A dated sequence has only strings, such as
    /// `INV-2026-00001`. Get `count` from [`batch_size`](crate::batch_size).
    pub fn take_texts(&self, count: usize) -> Pending<Vec<String>> {
        self.asking(move |sequence| Ok(sequence.take_texts(count as u64)?.iter().collect()))
    }

    /// Returns the unused numbers to the store if possible, and waits for it. Closing twice does
    /// nothing. To close without blocking, wrap this in [`Pending::blocking`].
    ///
    /// # Errors
    /// Returns an error if the store is unreachable. The handle is still closed, and its numbers
    /// become a gap.
    pub fn close(&self) -> Result<(), Error> {
        let is_last = !self.1.swap(true, Ordering::Relaxed) && self.0.sharers.leave();
        if is_last { guard(|| self.0.close()) } else { Ok(()) }
    }

    /// Whether the handle was closed.
    #[must_use]
    #[inline]
    pub fn is_closed(&self) -> bool {
        self.1.load(Ordering::Relaxed) || self.0.is_closed.load(Ordering::Relaxed)
    }

    /// Whether this is the only clone, so that dropping it would close the handle.
    #[must_use]
    pub fn is_last(&self) -> bool {
        Arc::strong_count(&self.0) == 1
    }

    #[inline]
    fn if_open(&self) -> Option<&sequence::OpenSequence> {
        if self.is_closed() {
            return None;
        }
        // In a forked child, the caller can reserve numbers in the background.
        self.0.listed.ensure(&self.0);
        Some(&self.0.sequence)
    }

    fn asking<T: Send + 'static>(
        &self,
        ask: impl FnOnce(&sequence::OpenSequence) -> Result<T, Error> + Send + 'static,
    ) -> Pending<T> {
        let this = self.clone();
        Pending::blocking(move || ask(this.if_open().ok_or_else(Error::closed)?))
    }
}

impl Close for Shared {
    fn close(&self) -> Result<(), Error> {
        self.sharers.end();
        if self.is_closed.swap(true, Ordering::Relaxed) {
            return Ok(());
        }
        metrics::close_sequence(&self.watched);

        // A forked child that has not used the handle has nothing to give back.
        if !self.listed.is_here() {
            return Ok(());
        }

        // If this store has just failed, do not wait for it again.
        let last = || LAST_FAILURE.here().lock().ignore_poison();
        if let Some((place, time, error)) = &*last()
            && *place == self.place
            && SystemClock.monotonic() < *time + FAILURE_LASTS
        {
            return Err(error.clone().into());
        }

        Ok(self.sequence.close().inspect_err(|error| {
            *last() = Some((self.place.clone(), SystemClock.monotonic(), error.clone()));
        })?)
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        // Numbers that are not given back become a gap.
        let _ = guard(|| self.close());
    }
}

impl fmt::Debug for SequenceHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SequenceHandle").field("name", &self.name()).finish_non_exhaustive()
    }
}
