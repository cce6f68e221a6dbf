//! Forks real processes, and tests that parent and child never repeat each other's ids.

use std::collections::HashMap;
use std::io::{Read, Write, pipe};
use std::sync::Barrier;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::task::Waker;

use fork::{Fork, fork, waitpid};
use idgen::clock::ScriptedClock;
use idgen::generator::queue::{Queue, Served, Wants};
use idgen::generator::{
    Builder, ErasedGenerator, Generator, Lane, Lazy, Monotonic, Shared, Tailed,
};
use idgen::lamport::{Hlc, LogicalClock};
use idgen::random::{RandomSource, SystemRandom};
use idgen::snowflake::Snowflake;
use idgen::ulid::Ulid;
use idgen::uuid::{UuidV1, UuidV4, UuidV6, UuidV7};
use idgen::{Id, IdScheme, Ids, Scheme, Stall, UnixTime, Window};
use idgen_testkit::in_child;

use crate::every_scheme::generator;

/// Number of ids that the parent and the child take from each generator.
const COUNT: usize = 500;

/// Takes up to `COUNT` ids. Stops early if the generator has no window left.
fn take_words(ids: &dyn ErasedGenerator) -> Vec<u128> {
    let mut words = [0; COUNT];
    let mut made = Vec::new();
    while made.len() < COUNT {
        match ids.try_fill_words(&mut words[made.len()..]) {
            Ok(len) => made.extend_from_slice(&words[made.len()..][..len]),
            Err(Stall::WindowEnded { .. }) => break,
            // Other stalls end as time passes, so wait for one id.
            Err(_) => match ids.generate_word() {
                Ok(word) => made.push(word),
                Err(_) => break,
            },
        }
    }
    made
}

/// For each scheme, takes ids in the parent before a fork, in the child, and in the parent after
/// the fork. All of them must differ.
///
/// A generator that needs a window (a reserved range of time) loses it in the child, and must issue
/// nothing there. The other generators must continue in the child.
#[test]
fn no_scheme_repeats_an_id_in_a_child() {
    let mut schemes = 0;
    for entry in idgen::catalog().iter().filter(|entry| entry.generates()) {
        let name = entry.scheme.name.as_str();
        let ids = generator(entry);
        let before = take_words(&*ids);
        let from_child = in_child(|| take_words(&*ids));
        let after = take_words(&*ids);
        assert_eq!(
            (before.len(), after.len()),
            (COUNT, COUNT),
            "{name}: the parent lost its window"
        );
        let continues = !entry.needs_node() && name != "hlc";
        assert_eq!(from_child.len(), if continues { COUNT } else { 0 }, "{name}: ids in the child");
        assert_distinct(name, [before, from_child, after]);
        schemes += 1;
    }
    assert!(schemes > idgen::catalog().len() / 2, "only {schemes} schemes have a generator");
}

/// The parent forks while its thread may count calls without timing them.
#[cfg(feature = "metrics")]
#[test]
fn a_child_counts_only_its_own_ids() {
    let ids =
        Ids::<UuidV4>::from_env().unwrap().measured(&idgen::metrics::Metrics::new(), "orders");
    let count_after = |calls: usize| {
        assert!((0..calls).all(|_| ids.generate().is_ok()));
        u128::from(ids.meter().unwrap().snapshot().history.total().count)
    };

    assert!((0..10_000).all(|_| ids.generate().is_ok()));
    assert_eq!(in_child(|| vec![count_after(0), count_after(5_000)]), [0, 5_000]);
    assert_eq!(in_child(|| vec![count_after(1), count_after(5_000)]), [1, 5_001]);
    assert_eq!(count_after(0), 10_000);
}

#[track_caller]
fn assert_distinct<const N: usize>(name: &str, makers: [Vec<u128>; N]) {
    let mut seen = HashMap::new();
    for (maker, words) in makers.into_iter().enumerate() {
        for word in words {
            let first = seen.insert(word, maker);
            assert_eq!(first, None, "{name}: {word:#x} was repeated by {maker}");
        }
    }
}

/// No id repeats among several children of the same parent and their own children.
#[test]
fn generations_of_children_repeat_nothing() {
    for name in ["uuid-v1", "uuid-v4", "uuid-v6", "uuid-v7", "ulid"] {
        let ids = generator(idgen::find(name).unwrap());
        take_words(&*ids);
        let family = || {
            let mut words = in_child(|| take_words(&*ids));
            words.extend(take_words(&*ids));
            words
        };
        let (first, second) = (in_child(family), in_child(family));
        assert_eq!((first.len(), second.len()), (2 * COUNT, 2 * COUNT), "{name}");
        assert_distinct(name, [first, second, take_words(&*ids)]);
    }
}

/// Functions such as `UuidV7::generate()` use a hidden generator. They too must return different
/// ids in parent and child.
#[test]
fn ids_in_one_call_differ_in_a_child() {
    fn check_parent_and_children<S: IdScheme>(generate: fn() -> Id<S>) {
        let take = || (0..COUNT).map(|_| generate().into()).collect::<Vec<u128>>();
        assert_distinct(S::NAME, [take(), in_child(take), in_child(take), take()]);
    }
    check_parent_and_children(UuidV1::generate);
    check_parent_and_children(UuidV4::generate);
    check_parent_and_children(UuidV6::generate);
    check_parent_and_children(UuidV7::generate);
    check_parent_and_children(Ulid::generate);
}

#[test]
fn a_handle_without_a_lease_repeats_no_id_in_a_child() {
    fn check<S: IdScheme>() {
        let ids = Ids::<S>::from_env().unwrap();
        let take = || {
            let single = (0..COUNT).map(|_| ids.generate().unwrap());
            single.chain(ids.generate_batch(COUNT).unwrap()).map(Into::into).collect::<Vec<u128>>()
        };
        assert_distinct(S::NAME, [take(), in_child(take), in_child(take), take()]);
    }
    idgen::each_scheme!(wide S => {
        if idgen::find(S::NAME).is_some_and(|it| it.generates() && !it.needs_node()) {
            check::<S>();
        }
    });
}

/// The parent's waiting callers do not exist in the child, so a caller there must not queue behind
/// them. That holds also for a waiting future that the child has inherited.
#[test]
fn a_child_waits_for_no_caller_of_its_parent() {
    let queue = Queue::new();
    let _of_another_thread = queue.join(Wants::One);
    let mut inherited = queue.join(Wants::One);
    let are_first = in_child(|| {
        let is_new_one_first = queue.join(Wants::One).is_first();
        let is_woken = inherited.has_news(Waker::noop());
        let served = inherited.attempt(false, |_| Ok(0), || Ok(7));
        assert_eq!((is_woken, served), (true, Some(Ok(Served::Own(7)))));
        vec![is_new_one_first.into(), inherited.is_first().into()]
    });
    assert_eq!(are_first, [1, 1]);
    assert!(!inherited.is_first() && !inherited.has_news(Waker::noop()));
}

/// A process forks while one of its threads is initialising a `Lazy` static. That thread does not
/// exist in the child, so the child must initialise the static itself instead of waiting.
#[test]
fn a_child_does_not_wait_for_a_static_that_is_being_made() {
    static PARENT: AtomicU32 = AtomicU32::new(0);
    static BEGUN: Barrier = Barrier::new(2);
    static FORKED: Barrier = Barrier::new(2);
    static IDS: Lazy<Tailed<UuidV7>> = Lazy::new(|| {
        if std::process::id() == PARENT.load(Ordering::Relaxed) {
            BEGUN.wait();
            FORKED.wait();
        }
        UuidV7::generator().unwrap()
    });
    PARENT.store(std::process::id(), Ordering::Relaxed);
    let take = || (0..COUNT).map(|_| IDS.generate().unwrap().into()).collect::<Vec<u128>>();
    let maker = std::thread::spawn(take);
    BEGUN.wait();
    let from_child = in_child(take);
    FORKED.wait();
    assert_eq!(from_child.len(), COUNT);
    assert_distinct("uuid-v7", [from_child, maker.join().unwrap()]);
}

/// A callback receives random numbers in chunks, and forks between two chunks. From then on, parent
/// and child must receive different numbers.
#[test]
fn a_fork_between_two_pieces_gives_the_child_other_words() {
    let (mut reader, mut writer) = pipe().unwrap();
    let mut words = Vec::new();
    let mut made = None;
    SystemRandom.pieces(2_000, &mut |piece| match made {
        None => made = Some(fork().unwrap()),
        Some(_) => words.extend_from_slice(piece),
    });
    match made.unwrap() {
        Fork::Child => {
            let bytes: Vec<u8> = words.into_iter().flat_map(u128::to_ne_bytes).collect();
            idgen_testkit::end_child(writer.write_all(&bytes).is_ok());
        }
        Fork::Parent(pid) => {
            drop(writer);
            let mut bytes = Vec::new();
            reader.read_to_end(&mut bytes).unwrap();
            assert_eq!(waitpid(pid).unwrap(), 0);
            let from_child: Vec<_> =
                bytes.as_chunks().0.iter().map(|&word| u128::from_ne_bytes(word)).collect();
            assert!(
                !words.is_empty() && words.len() == from_child.len(),
                "{} words",
                from_child.len()
            );
            assert_distinct("random words", [words, from_child]);
        }
    }
}

/// A child that is granted its own window can issue ids again. It must not use the ids that the
/// parent's `Lane` had reserved before the fork.
#[test]
fn a_child_continues_in_its_own_window() {
    let clock = ScriptedClock::at(UnixTime::from_seconds(1_600_000_000));
    let now = 22_163_200_000; // milliseconds from 2020 to then
    let start = Window::new(now, now + 10).unwrap();
    let ids = Builder::<Snowflake>::on(&clock).node(3).window(start).shared().unwrap();
    let mut lane = Lane::over(&ids);
    let before = vec![u128::from(lane.try_generate().unwrap().word())];
    let from_child = in_child(|| {
        let mut lane = lane;
        assert!(matches!(lane.try_generate(), Err(Stall::WindowEnded { end: 0, .. })));
        assert!(matches!(ids.try_generate(), Err(Stall::WindowEnded { end: 0, .. })));
        assert!(ids.line().grant(start).is_err(), "the parent's window is not for the child");
        ids.line().grant(Window::new(now + 10, now + 20).unwrap()).unwrap();
        clock.advance(core::time::Duration::from_millis(10));
        (0..200).map(|_| lane.try_generate().unwrap().word().into()).collect()
    });
    let tick = |word| Scheme::of::<Snowflake>().layout.unpack(word).tick;
    assert!(from_child.len() == 200 && from_child.iter().all(|&word| tick(word) >= now + 10));
    let mut lane = Lane::over(&ids);
    let after = (0..200).map(|_| lane.try_generate().unwrap().word().into()).collect();
    assert_distinct("snowflake", [before, from_child, after]);
}

/// A `Laned` generator reserves a range of ids for each thread. A child must not use its copies of
/// these ranges.
#[test]
fn reserved_runs_end_with_the_window() {
    let ids = Shared::<Snowflake>::builder().node(5).laned().unwrap();
    let word = || ids.try_generate().map(|id| u128::from(id.word()));
    let before = vec![word().unwrap()];
    assert!(in_child(|| word().into_iter().collect()).is_empty());
    assert_distinct("snowflake", [before, vec![word().unwrap()]]);
}

/// After a fork, the parent's monotonic generator continues to count. The child's copy starts again
/// with new random bits.
#[test]
fn a_copy_of_a_monotonic_generator_starts_again() {
    // The clock stands still, so the parent continues in the same millisecond.
    let clock = ScriptedClock::at(UnixTime::from_seconds(1_600_000_000));
    let mut ids = Monotonic::<Ulid, _, _>::on(&clock, SystemRandom).unwrap();
    let mut take = || (0..COUNT).map(|_| ids.try_next().unwrap().word()).collect::<Vec<_>>();
    let before = take();
    let from_child = in_child(&mut take);
    assert!(before.last() < from_child.first(), "the child's ids do not increase");
    assert_distinct("ulid", [before, from_child, take()]);
}

#[test]
fn a_copy_of_a_monotonic_generator_starts_again_when_it_becomes_shared() {
    let clock = ScriptedClock::at(UnixTime::from_seconds(1_600_000_000));
    let mut ids = Monotonic::<Ulid, _, _>::on(&clock, SystemRandom).unwrap();
    let before = vec![ids.try_next().unwrap().word()];
    let mut ids = Some(ids);
    let mut take = || take_words(&ids.take().unwrap().shared());
    assert_distinct("ulid", [before, in_child(&mut take), take()]);
}

/// A child cannot use its parent's hybrid clock, and makes a new clock with a different node id.
/// Once the new clock has observed an id from the parent, it must issue a greater id.
#[test]
fn a_child_makes_its_own_clock() {
    let clock = Hlc::clock().unwrap();
    let sent = clock.tick().unwrap();
    let from_child = in_child(|| {
        assert!(clock.try_generate().is_err());
        let own = Hlc::clock().unwrap();
        own.observe(sent).unwrap();
        vec![own.tick().unwrap().word()]
    });
    assert!(from_child[0] > sent.word());
    assert_distinct("hlc", [vec![sent.word()], from_child, vec![clock.tick().unwrap().word()]]);
}

/// A process forks while other threads are generating ids. Any lock that they hold stays locked in
/// the child forever, so the child must not wait for it.
#[test]
fn a_child_does_not_wait_for_threads_of_its_parent() {
    for name in ["ulid", "uuid-v7", "uuid-v4"] {
        let ids = generator(idgen::find(name).unwrap());
        let begun = Barrier::new(3);
        let over = AtomicBool::new(false);
        let deadline = idgen_testkit::Deadline::start();
        std::thread::scope(|scope| {
            for _ in 0..2 {
                scope.spawn(|| {
                    begun.wait();
                    while !over.load(Ordering::Relaxed) {
                        deadline.check();
                        take_words(&*ids);
                    }
                });
            }
            begun.wait();
            for _ in 0..50 {
                assert_eq!(in_child(|| take_words(&*ids)).len(), COUNT, "{name}");
            }
            over.store(true, Ordering::Relaxed);
        });
    }
}
