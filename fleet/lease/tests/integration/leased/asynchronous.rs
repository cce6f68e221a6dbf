//! Tests of the async calls, on tokio with one thread and on a bare executor.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};

use idgen_core::Id;
use idgen_core::clock::SystemClock;
use idgen_lease::pause;
use idgen_testkit::{Deadline, block_on};

use super::rest::{HOUR, Scripted, waiting};
use super::*;

fn poll<F: Future + ?Sized>(future: Pin<&mut F>) -> Poll<F::Output> {
    future.poll(&mut Context::from_waker(Waker::noop()))
}

/// Compiles only if the futures are `Send` for every generator.
#[expect(clippy::manual_async_fn, reason = "an async fn cannot declare that it is Send")]
fn sendable<'a, G: Generator + ErasedGenerator>(
    ids: &'a Leased<G>,
    (out, words): (&'a mut [Id<G::Scheme>], &'a mut [u128]),
) -> impl Future<Output = (Id<G::Scheme>, u128)> + Send + 'a {
    async {
        ids.fill_async(out).await.unwrap();
        ids.fill_words_async(words).await.unwrap();
        (ids.generate_async().await.unwrap(), ids.generate_word_async().await.unwrap())
    }
}

/// The batches need more ticks than the drift allows, and several windows.
#[test]
fn batches_wait_for_ticks_and_windows() {
    let folder = tempfile::tempdir().unwrap();
    let store =
        FileStore::new(folder.path()).first_node(0).longest_window(Duration::from_millis(40));
    let lease = Lease::of::<Snowflake>(store).settings(waiting(HOUR));
    let start = lease.start_async(|settings| Builder::new().settings(settings).shared());
    let ids: Leased<Shared<Snowflake>> = block_on(start).unwrap();
    let mut out = vec![ids.generate().unwrap(); 200_000];
    let mut words = vec![0; 200_000];
    let (id, word) = block_on(sendable(&ids, (&mut out, &mut words)));
    let all = out.into_iter().map(u128::from).chain(words).chain([id.into(), word]);
    assert!(all.is_sorted_by(|earlier, later| earlier < later));
}

#[test]
fn tasks_wait_for_a_store_that_hangs_while_their_thread_runs_others() {
    let Scripted { ids, disk, .. } = &Scripted::hanging(HOUR);
    let polls = Arc::new(AtomicU64::new(0));
    let task = || {
        let ids = ids.clone();
        let polls = Arc::clone(&polls);
        tokio::spawn(async move {
            let mut id = pin!(ids.generate_async());
            let counted = poll_fn(|context| {
                polls.fetch_add(1, Ordering::Relaxed);
                id.as_mut().poll(context)
            });
            counted.await.unwrap()
        })
    };
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
        let began = SystemClock.monotonic();
        let tasks: Vec<_> = (0..1_000).map(|_| task()).collect();
        let deadline = Deadline::start();
        while polls.load(Ordering::Relaxed) < 2_000 {
            deadline.check();
            pause(Duration::from_millis(10)).await;
        }
        assert!(tasks.iter().all(|task| !task.is_finished()));
        let rounds = (SystemClock.monotonic() - began).as_millis() / 250 + 1;
        assert!(u128::from(polls.load(Ordering::Relaxed)) <= 1_000 * rounds, "the tasks spin");
        disk.hangs.set(false);
        let mut made = HashSet::new();
        for task in tasks {
            assert!(made.insert(task.await.unwrap()));
        }
    });
}

#[test]
fn a_new_window_wakes_a_waiting_task_at_once() {
    struct Noted(mpsc::Sender<std::thread::ThreadId>);
    impl std::task::Wake for Noted {
        fn wake(self: Arc<Self>) {
            self.0.send(std::thread::current().id()).unwrap();
        }
    }
    let Scripted { ids, clock, .. } = &Scripted::new(Lease::without_keeper);
    // On a busy machine the timer can wake the task before `keep` does.
    let is_woken_by_keep = |_| {
        clock.advance(HOUR);
        let (sender, woken_by) = mpsc::channel();
        let mut id = pin!(ids.generate_async());
        let waker = Waker::from(Arc::new(Noted(sender)));
        assert!(id.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());
        ids.keep();
        let woken_by = woken_by.recv().unwrap();
        assert!(matches!(poll(id), Poll::Ready(Ok(_))));
        woken_by == std::thread::current().id()
    };
    assert!((0..20).any(is_woken_by_keep));
}

#[test]
fn the_error_comes_after_max_wait_and_says_why() {
    let max_wait = Duration::from_millis(50);
    let Scripted { ids, disk, .. } = &Scripted::hanging(max_wait);
    let began = SystemClock.monotonic();
    let error = block_on(ids.generate_async()).unwrap_err();
    assert!(SystemClock.monotonic() - began >= max_wait);
    let failed = block_on(ids.fill_words_async(&mut [0; 3])).unwrap_err();
    disk.hangs.set(false);
    assert!(error.is_window_ended() && error.to_string().contains("does not answer"), "{error}");
    assert_eq!((failed.filled, failed.asked, failed.error.is_window_ended()), (0, 3, true));
}

#[test]
fn a_call_after_a_rest_does_not_block_and_the_lease_rests_again() {
    let Scripted { ids, clock, disk, .. } = &Scripted::resting_by_default();
    disk.hangs.set(true);
    assert!(poll(pin!(ids.generate_async())).is_pending());
    disk.hangs.set(false);
    assert_eq!(block_on(ids.generate_async()).unwrap().tick(), tick(clock));
    let deadline = Deadline::start();
    while !ids.is_resting() {
        deadline.check();
        clock.advance(Duration::from_secs(1));
        SystemClock.wait(Duration::from_millis(1));
    }
}

#[test]
fn a_cancelled_start_stops_waiting_and_frees_its_node_id() {
    let folder = tempfile::tempdir().unwrap();
    let (sender, events) = mpsc::channel();
    let store =
        FileStore::new(folder.path()).first_node(0).longest_window(Duration::from_secs(100));
    let lease = Lease::of::<Snowflake>(store.clone())
        .watch(move |event: &Event| sender.send(event.clone()).unwrap());
    let make = |settings: &_| Builder::<Snowflake>::new().settings(settings).shared();
    let mut start = Box::pin(lease.start_async(make));
    assert!(poll(start.as_mut()).is_pending());
    assert!(events.iter().any(|event| matches!(event, Event::Waiting { .. })));
    let realm = Realm::of(Scheme::of::<Snowflake>());
    let is_held = || store.nodes(&realm).unwrap().iter().any(|node| node.holder.is_some());
    assert!(is_held());
    drop(start);
    // The channel closes when the thread has dropped the lease.
    let next = events.recv_timeout(Duration::from_secs(60));
    assert!(matches!(next, Err(mpsc::RecvTimeoutError::Disconnected)), "{next:?}");
    assert!(!is_held());
}

#[test]
fn a_short_pause_ends_although_a_long_one_began_before_it() {
    let mut long = pin!(pause(Duration::MAX));
    assert!(poll(long.as_mut()).is_pending());
    let began = SystemClock.monotonic();
    block_on(pause(Duration::from_millis(20)));
    assert!(SystemClock.monotonic() - began >= Duration::from_millis(20));
    assert!(poll(long).is_pending());
}

/// The parent's timer thread runs during the fork, and does not exist in the child.
#[cfg(unix)]
#[test]
fn a_forked_child_wakes_its_own_tasks() {
    let folder = tempfile::tempdir().unwrap();
    let ids = start_with_keeper(folder.path(), Default::default());
    let mut inherited = Box::pin(pause(Duration::from_millis(200)));
    let _ = poll(inherited.as_mut());
    let from_child = idgen_testkit::in_child(|| {
        block_on(inherited);
        vec![block_on(ids.generate_word_async()).unwrap()]
    });
    let node = |word| ids.scheme().layout.unpack(word).node;
    assert_ne!(node(from_child[0]), node(ids.generate_word().unwrap()));
}
