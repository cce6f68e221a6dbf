//! The queue of waiting callers, with the asynchronous driver.
//!
//! The first caller's tick begins at once, but the timer of any other caller never ends. So a caller
//! that the queue forgets sleeps for ever, and loom reports a deadlock.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use idgen_core::clock::ScriptedClock;
use idgen_core::generator::queue::{Queue, Wants};
use idgen_core::generator::wait::{Call, Timer};
use idgen_core::{Name, Stall, UnixTime};
use loom::sync::{Condvar, Mutex};
use loom::thread;

use super::assert_distinct;

const STALL: Stall = Stall::SequenceExhausted { now: 0, last: 0, retry: 1 };

/// A queue, and a generator whose atomic steps other tests cover.
#[derive(Default)]
struct World {
    queue: Queue,
    next: AtomicU64,
}

impl World {
    fn new() -> Arc<Self> {
        let world = Arc::new(Self::default());
        // The queue makes its lock at the first use.
        drop(world.queue.join(Wants::One));
        world
    }

    fn words(&self, out: &mut [u128]) -> Result<usize, Stall> {
        out.fill_with(|| self.next.fetch_add(1, Ordering::Relaxed).into());
        Ok(out.len())
    }

    /// Waits for `count` ids, and returns those that the caller gets. If `is_impatient`, the caller's
    /// timer ends wherever it is in the queue.
    fn call(&self, count: usize, is_impatient: bool) -> Vec<u64> {
        let call = Call {
            queue: &self.queue,
            scheme: Name::new("loom"),
            stall: STALL,
            wants: Wants::of(count),
            words: |out: &mut [u128]| self.words(out),
            max_wait: |_| Duration::MAX,
        };
        // Without a timebase, the first caller sleeps for 1 ms.
        let pause = |duration| {
            let ends = is_impatient || duration <= Duration::from_millis(1);
            poll_fn(move |_| if ends { Poll::Ready(()) } else { Poll::Pending })
        };
        let timer = Timer { clock: ScriptedClock::at(UnixTime::EPOCH), pause, timebase: None };
        let mut out = vec![0; count];
        let served = block_on(call.wait(timer, || self.words(&mut out))).unwrap();
        let made = served.fill(&mut out, |word| word);
        assert!(made >= count.min(16) && out[..made].is_sorted());
        out[..made].iter().map(|&word| word.try_into().unwrap()).collect()
    }

    fn spawn(self: &Arc<Self>, count: usize, is_impatient: bool) -> thread::JoinHandle<Vec<u64>> {
        let world = Arc::clone(self);
        thread::spawn(move || world.call(count, is_impatient))
    }
}

#[derive(Default)]
struct Bell(Mutex<bool>, Condvar);

impl Wake for Bell {
    fn wake(self: Arc<Self>) {
        *self.0.lock().unwrap() = true;
        self.1.notify_one();
    }
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    let bell = Arc::new(Bell::default());
    let waker = Waker::from(Arc::clone(&bell));
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(result) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return result;
        }
        let mut has_rung = bell.0.lock().unwrap();
        while !std::mem::take(&mut *has_rung) {
            has_rung = bell.1.wait(has_rung).unwrap();
        }
    }
}

/// Three threads take many steps each, so two preemptions must do.
fn explore(model: impl Fn() + Sync + Send + 'static) {
    let mut explorer = loom::model::Builder::new();
    explorer.preemption_bound = Some(2);
    explorer.check(model);
}

fn assert_all_served(own: Vec<u64>, threads: [thread::JoinHandle<Vec<u64>>; 2]) {
    assert_distinct(threads.into_iter().flat_map(|it| it.join().unwrap()).chain(own).collect());
}

#[test]
fn loom_single_ids_and_batches_are_all_served_once() {
    explore(|| {
        let world = World::new();
        let threads = [world.spawn(2, false), world.spawn(17, false)];
        assert_all_served(world.call(1, false), threads);
    });
}

#[test]
fn loom_a_first_caller_that_leaves_wakes_the_next() {
    explore(|| {
        let world = World::new();
        let cancelled = world.queue.join(Wants::One);
        let threads = [world.spawn(1, false), world.spawn(2, false)];
        drop(cancelled);
        assert_all_served(Vec::new(), threads);
    });
}

/// The first caller never runs. The impatient one serves it, and must leave no caller asleep.
#[test]
fn loom_a_caller_that_serves_those_ahead_forgets_none() {
    explore(|| {
        let world = World::new();
        let mut absent = world.queue.join(Wants::One);
        let threads = [world.spawn(1, true), world.spawn(2, false)];
        let mut all: Vec<_> = threads.into_iter().flat_map(|it| it.join().unwrap()).collect();
        let served = absent.attempt(false, |out| world.words(out), || Err(STALL));
        all.push(served.unwrap().unwrap().or_given(|word| word.try_into().unwrap()));
        assert_distinct(all);
    });
}

#[test]
fn loom_two_callers_that_serve_at_once_hand_out_no_id_twice() {
    explore(|| {
        let world = World::new();
        let threads = [world.spawn(1, true), world.spawn(2, true)];
        assert_all_served(world.call(1, false), threads);
    });
}

/// The tick has one id, which the leaving caller makes for the absent one.
#[test]
fn loom_a_caller_that_serves_only_the_first_wakes_the_next() {
    explore(|| {
        let world = World::new();
        let _absent = world.queue.join(Wants::One);
        let next = world.spawn(1, false);
        let mut leaving = world.queue.join(Wants::One);
        let has_id = Cell::new(true);
        let words = |out: &mut [u128]| if has_id.take() { world.words(out) } else { Err(STALL) };
        leaving.attempt(true, words, || Err::<(), _>(STALL));
        drop(leaving);
        assert_eq!(next.join().unwrap(), [1]);
    });
}
