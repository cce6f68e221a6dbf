//! Holds a thread inside a reading of the clock, while another thread calls the generator.

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};

/// The held thread may own a lock that the passing thread needs. To avoid a deadlock, it resumes
/// once the passing thread has been running for two of these periods.
const PERIOD: Duration = Duration::from_micros(500);

/// The held thread's end of a pause.
#[derive(Debug)]
pub(crate) struct Pause {
    held: SyncSender<()>,
    passing: Arc<AtomicBool>,
    passed: Receiver<()>,
}

/// The passing thread's end of a pause.
#[derive(Debug)]
pub(crate) struct Passage {
    held: Receiver<()>,
    passing: Arc<AtomicBool>,
    /// Dropping it releases the held thread.
    _passed: SyncSender<()>,
}

/// Returns the two ends of a pause.
pub(crate) fn pause() -> (Pause, Passage) {
    let (held_sender, held_receiver) = sync_channel(1);
    let (passed_sender, passed_receiver) = sync_channel(1);
    let passing = Arc::new(AtomicBool::new(false));

    (
        Pause { held: held_sender, passing: Arc::clone(&passing), passed: passed_receiver },
        Passage { held: held_receiver, passing, _passed: passed_sender },
    )
}

impl Pause {
    /// Blocks until the other thread has passed, or seems to be blocked.
    pub(crate) fn hold(self) {
        if self.held.send(()).is_err() {
            return;
        }
        // Time counts only once the other thread runs, which can take long on a busy machine.
        let mut periods = 0;
        while periods < 2 {
            periods += u32::from(self.passing.load(Ordering::Relaxed));
            if self.passed.recv_timeout(PERIOD) != Err(RecvTimeoutError::Timeout) {
                return;
            }
        }
    }
}

impl Passage {
    /// Runs `pass` as soon as the other thread is held. Returns `None` if the [`Pause`] was dropped
    /// unused.
    pub(crate) fn pass<R>(self, pass: impl FnOnce() -> R) -> Option<R> {
        self.held.recv().ok()?;
        self.passing.store(true, Ordering::Relaxed);
        Some(pass())
    }
}
