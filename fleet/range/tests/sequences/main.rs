//! Tests sequences that are stored in a real folder. Some tests wrap the folder to simulate the
//! faults of a remote server.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

mod advice;
mod asynchronous;
mod cycles;
#[cfg(feature = "zones")]
mod dates;
mod faulty;
mod folder;
mod losses;
mod moves;
mod numbers;
mod ordered;
mod refills;
mod scripted;
mod witnesses;

use core::time::Duration;

use idgen_range::{Error, Loss, Options, Sequences};

/// Options with ranges of ten numbers, and a timeout that is long enough even on a busy machine.
fn tens() -> Options {
    Options::new().sizes(10, 10).unwrap().timeout(Duration::from_secs(600))
}

/// Takes `count` numbers from the sequence `orders`, and returns the first one. If the sequence has
/// stopped because its store may have lost data, returns the evidence as a `Loss`.
#[track_caller]
fn take(sequences: &Sequences, count: u64) -> Result<u64, Loss> {
    match sequences.open_or_create("orders").and_then(|orders| orders.take(count)) {
        Ok(run) => Ok(run.first),
        Err(Error::Stopped { loss, .. }) => Err(loss),
        Err(error) => panic!("{error}"),
    }
}
