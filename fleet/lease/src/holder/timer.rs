//! Sleeps for tasks of any async runtime.
//!
//! One thread per process wakes all sleeping tasks. It starts with the first sleep, and ends when
//! no task has slept for a second. A forked child has its own thread and its own list of tasks.

use core::time::Duration;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::ptr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Condvar, Mutex};
use std::task::{Context, Poll, Waker};

use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::{IgnorePoison, generation};

use crate::process::{PerProcess, lock};

/// How long the timer thread stays without a sleeping task.
const LINGER: Duration = Duration::from_secs(1);

static TIMER: PerProcess<Timer> = PerProcess::new();

/// Sleeps for `duration` without blocking the thread. It works in any async runtime.
///
/// The time counts from this call. All sleeps of a process share one thread, which exists only
/// while it is needed. If the process forks during a sleep, the child has to poll the future again.
///
/// # Example
/// ```
/// async fn retry_later() {
///     idgen_lease::pause(std::time::Duration::from_millis(5)).await;
/// }
/// ```
pub fn pause(duration: Duration) -> impl Future<Output = ()> + Send {
    Pause::new(duration, None)
}

/// Ends sleeps early, when the thing that they wait for has happened.
#[derive(Default)]
pub(crate) struct Signal {
    /// How often the signal was raised. `raise` adds to it before it locks the timer, and a sleep
    /// reads it under that lock before it registers. So the sleep either sees the new count or is
    /// woken. Release and acquire ordering let a reader of the count see what happened before it.
    count: AtomicU64,
}

impl Signal {
    /// Read this before checking the condition, and pass it to [`pause`](Self::pause).
    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Acquire)
    }

    /// Sleeps for `at_most`, or until the count differs from `seen`.
    pub(crate) fn pause(&self, seen: u64, at_most: Duration) -> Pause<'_> {
        Pause::new(at_most, Some((self, seen)))
    }

    pub(crate) fn raise(&self) {
        self.count.fetch_add(1, Ordering::Release);

        let mut woken = Vec::new();
        lock(&TIMER.here().state).sleepers.retain(|_, sleeper| {
            let is_woken = sleeper.signal == Some(self.address());
            if is_woken {
                woken.push(sleeper.waker.clone());
            }
            !is_woken
        });
        woken.into_iter().for_each(Waker::wake);
    }

    fn address(&self) -> usize {
        ptr::from_ref(self).addr()
    }
}

/// The future of a sleep.
pub(crate) struct Pause<'a> {
    /// The end of the sleep, in monotonic time.
    until: Duration,
    /// The signal that ends the sleep early, and its count before the sleep.
    signal: Option<(&'a Signal, u64)>,
    registered: Option<Registration>,
}

/// A sleep's entry in the timer of one process.
#[derive(Clone, Copy)]
struct Registration {
    fork_generation: u64,
    key: Key,
}

impl<'a> Pause<'a> {
    fn new(duration: Duration, signal: Option<(&'a Signal, u64)>) -> Self {
        Self { until: SystemClock.monotonic().saturating_add(duration), signal, registered: None }
    }

    /// The key of this sleep in the timer of this process, if it has registered there.
    fn key(&self) -> Option<Key> {
        let Registration { fork_generation, key } = self.registered?;
        if fork_generation == generation() { Some(key) } else { None }
    }
}

impl Future for Pause<'_> {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if SystemClock.monotonic() >= self.until {
            return Poll::Ready(());
        }

        let signal = self.signal.map(|(signal, _)| signal.address());
        let timer = TIMER.here();
        let sleeper = Sleeper { waker: context.waker().clone(), signal };
        let mut state = lock(&timer.state);
        if self.signal.is_some_and(|(signal, seen)| signal.count() != seen) {
            return Poll::Ready(());
        }

        let key = self.key().unwrap_or_else(|| {
            state.last_number += 1;
            Key { until: self.until, number: state.last_number }
        });
        self.registered = Some(Registration { fork_generation: generation(), key });
        let replaced = state.sleepers.insert(key, sleeper);

        // Start the timer thread, or wake it if this sleep ends before the one that it waits for.
        if !state.is_running {
            state.is_running = idgen_fork::spawn("idgen-pause", || timer.run()).is_ok();
        } else if state.sleepers.first_key_value().is_some_and(|(first, _)| *first == key) {
            timer.changed.notify_one();
        }
        let is_running = state.is_running;

        // A waker must not be dropped under the lock.
        drop(state);
        drop(replaced);

        if !is_running {
            // The operating system has no thread to spare, so the task has to poll.
            context.waker().wake_by_ref();
        }
        Poll::Pending
    }
}

impl Drop for Pause<'_> {
    fn drop(&mut self) {
        if let Some(key) = self.key() {
            // Binding the sleeper releases the lock first. Its waker must not be dropped under it.
            let removed = lock(&TIMER.here().state).sleepers.remove(&key);
            drop(removed);
        }
    }
}

/// Orders sleeps by their end.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    until: Duration,
    /// Tells sleeps with the same end apart.
    number: u64,
}

struct Sleeper {
    /// Waking it, or dropping its last clone, can poll or drop a task that sleeps. So neither is
    /// done under the timer's lock.
    waker: Waker,
    /// The address of the [`Signal`] that ends the sleep early.
    signal: Option<usize>,
}

#[derive(Default)]
struct Timer {
    state: Mutex<Alarms>,
    /// Notified when a sleep becomes the first to end.
    changed: Condvar,
}

#[derive(Default)]
struct Alarms {
    sleepers: BTreeMap<Key, Sleeper>,
    last_number: u64,
    is_running: bool,
}

impl Timer {
    fn run(&self) {
        while let Some(waker) = self.next_due() {
            // A waker that panics must not leave the other tasks asleep.
            let _ = std::panic::catch_unwind(|| waker.wake());
        }
    }

    /// Blocks until a sleep ends, and returns its waker. Returns `None` if the thread should end.
    fn next_due(&self) -> Option<Waker> {
        let mut state = lock(&self.state);
        let mut has_lingered = false;
        loop {
            let now = SystemClock.monotonic();
            let wait = match state.sleepers.first_entry() {
                Some(first) if first.key().until <= now => return Some(first.remove().waker),
                Some(first) => (first.key().until - now).min(LINGER),
                None if has_lingered => {
                    state.is_running = false;
                    return None;
                }
                None => LINGER,
            };

            has_lingered = state.sleepers.is_empty();
            let waited = self.changed.wait_timeout(state, wait);
            state = waited.ignore_poison().0;
        }
    }
}
