//! Async waiting for generators without a lease, and the explanation of their errors.

use std::convert::identity;
use std::time::Duration;

use idgen_core::clock::SystemClock;
use idgen_core::generator::ErasedGenerator;
use idgen_core::generator::queue::{Queue, Wants};
use idgen_core::generator::wait::{Call, Timer, default_max_wait};
use idgen_core::{ErrorKind, FillError, GenerateError, Scheme, Stall};

const NO_LEASE: &str = "this handle has no lease, so it cannot generate ids in a forked child or \
    a restored snapshot; open it with a store";

/// The queue and the time limit of the tasks that wait for an id.
pub(super) struct AsyncWaits {
    /// For a generator that has no queue of its own.
    queue: Queue,
    max_wait: Duration,
    /// Whether the generator reads a scripted clock.
    pub(super) is_scripted: bool,
}

impl AsyncWaits {
    pub(super) fn new(scheme: &Scheme, max_wait: Option<Duration>) -> Self {
        Self {
            queue: Queue::new(),
            max_wait: max_wait.unwrap_or(default_max_wait(scheme.timebase)),
            is_scripted: false,
        }
    }

    pub(super) async fn fill(
        &self,
        ids: &impl ErasedGenerator,
        out: &mut [u128],
    ) -> Result<(), FillError> {
        let mut filled = 0;
        let asked = out.len();
        while filled < asked {
            let part = self.fill_part(ids, &mut out[filled..], |_| self.max_wait).await;
            filled += part.map_err(|error| FillError::new(filled, asked, error))?;
        }
        Ok(())
    }

    /// Fills the start of `out`, and returns the number of ids. After a stall, waits in the queue.
    pub(super) async fn fill_part(
        &self,
        ids: &impl ErasedGenerator,
        out: &mut [u128],
        max_wait: impl Fn(Stall) -> Duration,
    ) -> Result<usize, GenerateError> {
        let stall = match ids.try_fill_words(out) {
            Ok(made) => return Ok(made),
            Err(stall) => stall,
        };

        let call = Call {
            queue: ids.waiting_callers().unwrap_or(&self.queue),
            scheme: ids.scheme().name,
            stall,
            wants: Wants::of(out.len()),
            words: |words: &mut [u128]| ids.try_fill_words(words),
            max_wait,
        };
        let timebase = ids.scheme().timebase;
        let timer = Timer { clock: SystemClock, pause: idgen_lease::pause, timebase };

        // The box keeps the future small for calls that need not wait.
        let served = Box::pin(call.wait(timer, || ids.try_fill_words(out))).await;
        Ok(served.map_err(explained)?.fill(out, identity))
    }
}

/// Explains a revoked window, and marks the error as permanent: without a lease, nothing grants a
/// new one.
#[cold]
pub(super) fn explained(error: GenerateError) -> GenerateError {
    match error {
        GenerateError::WindowEnded(ended) if ended.end == 0 => {
            ended.because(NO_LEASE).caused_by(ErrorKind::Invalid, None).into()
        }
        _ => error,
    }
}
