//! The loop that changes one record with compare-and-swap.

use core::time::Duration;

use idgen_core::clock::{Clock, SystemClock};

use crate::error::Error;
use crate::record::random;
use crate::store::{Entry, SequenceStore};

/// The longest random pause after a conflict with another writer.
const MAX_PAUSE_MICROS: u64 = 20_000;

/// What to do with a record that was just read. `T` is the result for the caller of [`update`].
pub(crate) enum Decision<T> {
    /// Leave the record as it is.
    Keep(T),
    /// Replace the record with this text. The result counts only if the write succeeds.
    Write(String, T),
}

impl<T> Decision<T> {
    pub(crate) fn write_if_some(text: Option<String>, result: T) -> Self {
        match text {
            Some(text) => Self::Write(text, result),
            None => Self::Keep(result),
        }
    }
}

/// Reads an entry, decides and writes. Starts again if another writer came first.
pub(crate) fn update<T>(
    store: &dyn SequenceStore,
    key: &str,
    timeout: Duration,
    decide: impl Fn(&Entry) -> Result<Decision<T>, Error>,
) -> Result<T, Error> {
    let begun = SystemClock.monotonic();
    let mut pause_micros = 500;
    loop {
        let entry = store.read(key)?;
        match decide(&entry)? {
            Decision::Keep(result) => return Ok(result),
            Decision::Write(text, result) => {
                if store.replace(&entry, &text)? {
                    return Ok(result);
                }
            }
        }

        if SystemClock.monotonic().saturating_sub(begun) >= timeout {
            let why = format!(
                "the record '{key}' could not be written within {timeout:?}, because the store is \
                 slow or other processes keep the record busy"
            );
            return Err(Error::unavailable(why));
        }

        // Another writer won. Retry with randomised exponential backoff.
        SystemClock.wait(Duration::from_micros(random()? % pause_micros));
        pause_micros = MAX_PAUSE_MICROS.min(2 * pause_micros);
    }
}
