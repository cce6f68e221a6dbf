//! Runs a blocking task of a simulated process as a coroutine. While the coroutine
//! waits, the rest of the simulated world keeps running.
//!
//! Architecture invariant: each coroutine has its own thread, but only one thread of a simulation runs
//! at a time. The simulator's main thread blocks until the coroutine yields or ends. Thread scheduling
//! therefore has no effect, and the same seed always gives the same result.

use core::time::Duration;
use std::cell::RefCell;
use std::panic::resume_unwind;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, JoinHandle};

use crate::time::TrueTime;

thread_local! {
    /// How [`TrueTime::wait`] behaves on this thread.
    static WAIT: RefCell<Wait> = const { RefCell::new(Wait::PassesTime) };
}

/// The ways in which a simulated wait can behave.
enum Wait {
    /// The wait advances the time of the whole simulation.
    PassesTime,
    /// The wait returns at once, and no time passes.
    IsSkipped,
    /// The wait suspends the coroutine, and lets the rest of the world run.
    Yields(Turns),
}

/// The channels through which a coroutine and the simulator's thread take turns.
struct Turns {
    /// Receives the signal to resume. If the simulator has closed this channel, the coroutine skips
    /// all further waits.
    go: Receiver<()>,
    /// Tells the simulator the time at which the coroutine wants to resume.
    waits: Sender<Duration>,
}

impl TrueTime {
    /// Waits for `time`, as this thread's `WAIT` mode prescribes.
    pub(crate) fn wait(&self, time: Duration) {
        let wait = match WAIT.replace(Wait::IsSkipped) {
            Wait::PassesTime => {
                self.pass(time);
                Wait::PassesTime
            }
            Wait::Yields(turns) if turns.waits.send(self.now() + time).is_ok() => {
                if turns.go.recv().is_ok() { Wait::Yields(turns) } else { Wait::IsSkipped }
            }
            Wait::IsSkipped | Wait::Yields(_) => Wait::IsSkipped,
        };
        WAIT.set(wait);
    }
}

/// Runs a task, and skips its waits.
pub(crate) fn at_once<R>(task: impl FnOnce() -> R) -> R {
    run_with(Wait::IsSkipped, task)
}

/// Runs a task without yielding: each of its waits just advances the simulated time, and nothing
/// else runs meanwhile. This holds even if the task is called from inside a coroutine.
pub(crate) fn while_all_wait<R>(task: impl FnOnce() -> R) -> R {
    run_with(Wait::PassesTime, task)
}

fn run_with<R>(wait: Wait, task: impl FnOnce() -> R) -> R {
    let before = WAIT.replace(wait);
    let result = task();
    WAIT.set(before);
    result
}

/// A task in progress. If the coroutine is dropped, the task first runs to its end without waits.
#[derive(Debug)]
pub(crate) struct Coroutine<T> {
    go: Option<Sender<()>>,
    waits: Receiver<Duration>,
    thread: Option<JoinHandle<T>>,
    /// The simulated time at which the coroutine wants to resume.
    due: Duration,
}

impl<T: Send + 'static> Coroutine<T> {
    /// Creates a coroutine that is due at once. The task starts at the first call of
    /// [`resume`](Self::resume).
    pub(crate) fn new(task: impl FnOnce() -> T + Send + 'static) -> Self {
        let ((go, turn), (waits, until)) = (channel(), channel());
        let thread = thread::spawn(move || {
            let turns = Turns { go: turn, waits };
            let wait = if turns.go.recv().is_ok() { Wait::Yields(turns) } else { Wait::IsSkipped };
            run_with(wait, task)
        });
        Self { go: Some(go), waits: until, thread: Some(thread), due: Duration::ZERO }
    }

    pub(crate) fn is_due(&self, now: Duration) -> bool {
        self.due <= now
    }

    /// Runs until the coroutine waits again. If the coroutine ends instead, returns its result.
    pub(crate) fn resume(&mut self) -> Option<T> {
        if let Some(go) = &self.go {
            let _ = go.send(());
        }
        if let Ok(due) = self.waits.recv() {
            self.due = due;
            return None;
        }
        let result = self.thread.take()?.join();
        Some(result.unwrap_or_else(|panic| resume_unwind(panic)))
    }
}

impl<T> Drop for Coroutine<T> {
    fn drop(&mut self) {
        self.finish();
    }
}

impl<T> Coroutine<T> {
    /// Runs the task to its end without waits.
    pub(crate) fn finish(&mut self) {
        self.go = None;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn the_world_goes_on_while_a_coroutine_waits() {
        let true_time = Arc::new(TrueTime::default());
        let second = Duration::from_secs(1);
        let shared_time = Arc::clone(&true_time);
        let mut coroutine = Coroutine::new(move || {
            shared_time.wait(second);
            let then = shared_time.now();
            at_once(|| shared_time.wait(second));
            while_all_wait(|| shared_time.wait(second));
            shared_time.wait(second);
            (then, shared_time.now())
        });
        assert!(coroutine.is_due(true_time.now()) && coroutine.resume().is_none());
        assert_eq!(true_time.now(), Duration::ZERO);
        assert!(!coroutine.is_due(true_time.now()));
        true_time.wait(second * 5); // not a coroutine
        assert!(coroutine.is_due(true_time.now()) && coroutine.resume().is_none());
        assert!(coroutine.is_due(second * 7) && !coroutine.is_due(second * 6));
        assert_eq!(coroutine.resume(), Some((second * 5, second * 6)));
    }

    #[test]
    fn a_dropped_coroutine_ends_without_waits() {
        let true_time = Arc::new(TrueTime::default());
        let (done, shared_time) = (Arc::new(std::sync::Mutex::new(0)), Arc::clone(&true_time));
        let counter = Arc::clone(&done);
        let mut coroutine = Coroutine::new(move || {
            for _ in 0..100 {
                shared_time.wait(Duration::from_secs(1));
                *counter.lock().unwrap() += 1;
            }
        });
        assert!(coroutine.resume().is_none());
        drop(coroutine);
        assert_eq!((*done.lock().unwrap(), true_time.now()), (100, Duration::ZERO));
    }
}
