//! A sequence that is open in a store, with its metrics.

#[cfg(feature = "metrics")]
use std::sync::Mutex;
use std::time::Duration;

#[cfg(feature = "metrics")]
use idgen_fork::IgnorePoison;
use idgen_fork::Wakeup;
#[cfg(feature = "metrics")]
use idgen_metrics::{Metrics, WatchedSequence};
use idgen_range::{OpenSequence, Options, Sequences};

use crate::{OpenError, Place};

/// How long closing may block while the unused numbers are given back to the store.
const RELEASE_WAIT: Duration = Duration::from_secs(1);

pub(super) struct Stored {
    pub(super) sequence: OpenSequence,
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
pub(super) struct Unopened {
    place: Place,
    sequences: Sequences,
}

impl Unopened {
    /// Reads the environment, so it must run on the caller's thread.
    pub(super) fn at(place: Place, options: Options) -> Result<Self, OpenError> {
        let place = place.following()?;
        Ok(Self { sequences: place.sequences(options), place })
    }

    pub(super) fn open(self, name: &str, create_at: Option<u64>) -> Result<Stored, OpenError> {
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
    pub(super) fn report_to(&self, metrics: &Metrics) {
        let MetricsSource { sequences, place, .. } = &self.source;
        self.source.replace(Some(metrics.watch_sequence(place, self.sequence.name(), sequences)));
    }

    /// Gives the unused numbers back on another thread, so that a hanging store cannot block the
    /// caller for long. If that fails, they become a gap, as in a crash.
    pub(super) fn close(&self) {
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
