//! The switch of `idgen-lease`. It is tested here, because its lines must have loom's atomics too.

use idgen_core::{Line, Windowed};
use loom::sync::Arc;
use loom::sync::atomic::AtomicU64;
use loom::thread;

use self::source::{HasLine, Switch};
use super::{SetTicks, axis, explore};

#[allow(dead_code, reason = "only the lease calls some of its methods")]
#[path = "../../../fleet/lease/src/holder/switch.rs"]
mod source;

/// One process without forks or restores, with two lines.
mod sync {
    use std::sync::OnceLock;

    pub(super) use loom::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering, fence};
    pub(super) use loom::sync::{Mutex, MutexGuard};

    pub(super) struct List<T>([OnceLock<T>; 2]);

    impl<T> List<T> {
        pub(super) fn new() -> Self {
            Self(Default::default())
        }

        pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
            self.0.iter().filter_map(OnceLock::get)
        }

        pub(super) fn push(&self, item: T) -> usize {
            let index = self.iter().count();
            self.0[index].get_or_init(|| item);
            index
        }

        pub(super) fn get(&self, index: usize) -> &T {
            self.0[index].get().unwrap()
        }
    }

    pub(super) struct PerProcess<T>(T);

    impl<T: Default> PerProcess<T> {
        pub(super) fn new() -> Self {
            Self(T::default())
        }

        pub(super) fn here(&self) -> &T {
            &self.0
        }
    }

    pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
        mutex.lock().unwrap()
    }

    pub(super) fn era() -> u64 {
        1
    }
}

type Lines = Switch<(Line<SetTicks>, u32)>;

impl HasLine for (Line<SetTicks>, u32) {
    fn line(&self) -> &dyn Windowed {
        &self.0
    }

    fn order(&self) -> u32 {
        self.1
    }
}

/// Runs two threads on two lines of these configurations. The first line has the ticks 0..4.
fn race<A, B: 'static>(
    orders: [u32; 2],
    one: fn(&Lines) -> A,
    other: fn(&Lines) -> B,
) -> (Arc<Lines>, A, B) {
    let switch = Arc::new(Switch::new());
    for order in orders {
        switch.add((Line::new(axis(), SetTicks(AtomicU64::new(0)), 100), order));
    }
    switch.lock().open(0, 0..4, 1);
    let shared = Arc::clone(&switch);
    let thread = thread::spawn(move || other(&shared));
    let first = one(&switch);
    (switch, first, thread.join().unwrap())
}

/// The tick of an id from this line.
fn tick(switch: &Lines, index: usize) -> Option<u64> {
    switch.generator(index).0.take().ok().map(|position| axis().tick_of(position))
}

#[test]
fn loom_the_next_line_begins_after_every_id_of_the_last() {
    explore(|| {
        let (switch, start, old) = race([0, 0], |it| it.lock().open(1, 0..8, 1), |it| tick(it, 0));
        assert!(old < start && tick(&switch, 1) == start, "{old:?}, then {start:?}");
        assert_eq!(tick(&switch, 0), None);
    });
}

#[test]
fn loom_of_a_renewal_and_a_slice_only_the_later_has_a_window() {
    explore(|| {
        let (switch, ..) =
            race([0, 0], |it| it.lock().open(0, 4..8, 1), |it| it.lock().open(1, 4..9, 1));
        assert!(tick(&switch, switch.current()).is_some());
        assert_eq!(tick(&switch, 1 - switch.current()), None);
    });
}

#[test]
fn loom_a_late_renewal_does_not_undo_a_vote() {
    explore(|| {
        let (switch, ..) =
            race([0, 1], |it| it.lock().open(0, 4..8, 1), |it| it.lock().open(1, 2..9, 1));
        assert_eq!((tick(&switch, 0), tick(&switch, 1)), (None, Some(2)));
    });
}

#[test]
fn loom_no_tick_that_a_close_gives_back_is_issued() {
    explore(|| {
        let close = |it: &Lines| {
            let guard = it.lock();
            guard.close();
            guard.seal(1)
        };
        let issue = |it: &Lines| {
            it.lock().open(1, 4..8, 1);
            tick(it, 1)
        };
        let (switch, reached, issued) = race([0, 0], close, issue);
        assert!(issued < Some(reached), "{issued:?}, {reached}");
        assert_eq!((tick(&switch, 0), tick(&switch, 1)), (None, None));
    });
}

/// The last position of this tick.
fn last_of(tick: u64) -> u64 {
    axis().first_of(tick + 1) - 1
}

/// Observes an id of this tick, as a lease does.
fn observe(switch: &Lines, tick: u64) {
    if !switch.is_past(last_of(tick)) {
        switch.lock().observe(last_of(tick)).unwrap();
    }
}

#[test]
fn loom_another_node_id_keeps_what_was_observed() {
    explore(|| {
        let (switch, ..) = race([0, 0], |it| observe(it, 5), |it| it.lock().open(1, 0..8, 1));
        assert_eq!((tick(&switch, 0), tick(&switch, 1)), (None, Some(6)));
    });
}

/// The keeper of a forked child seals the inherited line, and opens its own when the store has answered.
#[test]
fn loom_a_forked_child_keeps_what_it_observes_while_it_takes_a_node_id() {
    explore(|| {
        let keeper = |it: &Lines| {
            it.generator(0).0.revoke();
            let from = it.lock().seal(0);
            it.lock().open(1, from..8, 1);
        };
        let (switch, ..) = race([0, 0], |it| observe(it, 1), keeper);
        assert_eq!(tick(&switch, 1), Some(2));
    });
}

#[test]
fn loom_an_id_that_another_thread_has_observed_first_still_holds() {
    explore(|| {
        let reply = |it: &Lines| {
            observe(it, 1);
            tick(it, 0)
        };
        let (_, one, other) = race([0, 0], reply, reply);
        assert!(one >= Some(2) && other >= Some(2), "{one:?}, {other:?}");
    });
}

/// A thread that finds the window used up takes its claim back. That must not undo an observation.
#[test]
fn loom_a_claim_that_is_taken_back_does_not_undo_an_observation() {
    explore(|| {
        let switch = Arc::new(Switch::new());
        switch.add((Line::new(axis(), SetTicks(AtomicU64::new(0)), 100), 0));
        switch.lock().open(0, 0..1, 1);
        let end = switch.generator(0).0.reserve(u64::MAX).unwrap().end;
        let shared = Arc::clone(&switch);
        let stalled = thread::spawn(move || tick(&shared, 0));
        switch.lock().observe(end).unwrap();
        assert_eq!(stalled.join().unwrap(), None);
        switch.lock().open(0, 1..8, 1);
        assert!(switch.generator(0).0.take().unwrap() > end);
    });
}
