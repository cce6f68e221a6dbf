//! The loop that changes one record with compare-and-swap.

use core::time::Duration;

use idgen_core::clock::{Clock, SystemClock};

use crate::error::Error;
use crate::record::random;
use crate::store::{Entry, SequenceStore};

/// The longest random pause after a conflict with another writer.
const MAX_PAUSE_MICROS: u64 = 20_000;

/// The text to write, if any, and the result to return after the write has succeeded.
pub(crate) type Decision<T> = Result<(Option<String>, T), Error>;

/// Reads an entry, decides and writes. Starts again if another writer came first.
pub(crate) fn update<T>(
    store: &dyn SequenceStore,
    key: &str,
    timeout: Duration,
    decide: impl Fn(&Entry) -> Decision<T>,
) -> Result<T, Error> {
    let (begun, mut pause_micros) = (SystemClock.monotonic(), 500);
    loop {
        let entry = store.read(key)?;
        let (text, result) = decide(&entry)?;
        let Some(text) = text else { return Ok(result) };
        if store.replace(&entry, &text)? {
            return Ok(result);
        }
        if SystemClock.monotonic().saturating_sub(begun) >= timeout {
            let why = format!("other processes kept the record {key} busy for {timeout:?}");
            return Err(Error::unavailable(why));
        }
        SystemClock.wait(Duration::from_micros(random()? % pause_micros));
        pause_micros = MAX_PAUSE_MICROS.min(2 * pause_micros);
    }
}
