//! Restores snapshots of real processes, and tests that the copies never repeat each other's ids.
//!
//! This program replaces three functions of the C library. Two of them hide every fork from idgen,
//! so a child is an exact copy of its parent's memory, like a restored snapshot. The third moves
//! the wall clock. A copy has only one thread, so the tests renew its leases themselves.
//!
//! The replacements apply to the whole process, so these tests have their own binary.
#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![expect(unsafe_code, reason = "the tests replace C functions")]
#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

#[path = "snapshots/sleep.rs"]
mod sleep;

use std::collections::HashSet;
use std::path::Path;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Barrier};
use std::time::Duration;

use idgen::clock::{Clock, ProcessClock, SystemClock, Ticker, Ticks};
use idgen::generator::{Builder, ErasedGenerator, Generator, Shared};
use idgen::lamport::{Hlc, Lamport};
use idgen::lease::{Event, FileStore, Idle, Lease, Leased};
use idgen::sequence::{FileSequences, Options, Sequences};
use idgen::snowflake::Snowflake;
use idgen::ulid::Ulid;
use idgen::uuid::{UuidV1, UuidV4, UuidV7};
use idgen::{IdScheme, Ids, after_restore};
use idgen_testkit::{eventually, in_child};
use libc::{c_int, c_void, clockid_t, timespec};

/// How many seconds the wall clock of this process is ahead.
static AHEAD: AtomicI64 = AtomicI64::new(0);

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    // SAFETY: the caller passes a valid pointer, as the C library's function requires.
    unsafe {
        let code = libc::syscall(libc::SYS_clock_gettime, clock, time);
        if matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE) {
            (*time).tv_sec += AHEAD.load(Ordering::Relaxed) as libc::time_t;
        }
        code as c_int
    }
}

/// Ignores all advice, including `MADV_WIPEONFORK`.
#[unsafe(no_mangle)]
extern "C" fn madvise(_: *mut c_void, _: usize, _: c_int) -> c_int {
    0
}

/// Registers no fork handler.
#[unsafe(no_mangle)]
extern "C" fn pthread_atfork(_: *mut c_void, _: *mut c_void, _: *mut c_void) -> c_int {
    0
}

const COUNT: usize = 300;

/// The two signs of a restore.
const SIGNS: [fn(); 2] = [after_restore, jump];

/// A jump that a disciplined clock does not follow, so the copy keeps the snapshot's time.
fn jump() {
    AHEAD.fetch_add(3_600, Ordering::Relaxed);
}

/// Runs a test in its own process, because a restore affects all threads.
fn alone(test: impl FnOnce()) {
    in_child(|| {
        test();
        Vec::new()
    });
}

/// Restores this process twice, one copy after the other, and then lets the original continue.
/// Returns how many of their ids are repeated.
fn repeated(sign: fn(), take: impl Fn() -> Vec<u128>) -> usize {
    let restored = || {
        sign();
        take()
    };
    let all = [in_child(restored), in_child(restored), take()].concat();
    assert!(all.len() >= 3 * COUNT, "only {} ids", all.len());
    all.len() - all.iter().collect::<HashSet<_>>().len()
}

fn many<I: Into<u128>>(next: impl FnMut() -> I) -> Vec<u128> {
    std::iter::repeat_with(next).take(COUNT).map(Into::into).collect()
}

/// Waits until the ticker thread sleeps, as it does in an idle process.
fn become_idle<S: IdScheme>() {
    let ticks = Ticker::global().ticks(S::TIMEBASE.unwrap());
    eventually(|| ticks.peek() == u64::MAX);
    // Let the thread finish its last round, so that it holds no lock in the snapshot.
    SystemClock.wait(Duration::from_millis(50));
}

fn store(folder: &Path, window_millis: u64) -> FileStore {
    FileStore::new(folder).first_node(0).longest_window(Duration::from_millis(window_millis))
}

fn snowflakes(lease: Lease) -> Leased<Shared<Snowflake>> {
    lease.start(|settings| Builder::new().settings(settings).shared()).unwrap()
}

/// Takes ids from a lease without a keeper, and renews it only if it stalls.
fn take_kept<G: Generator + ErasedGenerator>(ids: &Leased<G>) -> Vec<u128> {
    many(|| {
        for _ in 0..20_000 {
            match ids.try_generate() {
                Ok(id) => return id,
                Err(_) => ids.keep(),
            }
            SystemClock.wait(Duration::from_millis(1));
        }
        panic!("no id: {}", ids.health())
    })
}

#[test]
fn copies_draw_different_random_bits() {
    alone(|| {
        let v4 = Ids::<UuidV4>::from_env().unwrap();
        let v7 = Ids::<UuidV7>::from_env().unwrap();
        let ulid = Ids::<Ulid>::from_env().unwrap();
        let generators: [&dyn Fn() -> u128; 7] = [
            &|| UuidV4::generate().into(),
            &|| v4.generate().unwrap().into(),
            // Omit the time, which could tell the copies apart.
            &|| u128::from(UuidV7::generate()) % (1 << 48),
            &|| u128::from(v7.generate().unwrap()) % (1 << 48),
            &|| u128::from(UuidV1::generate()) % (1 << 48),
            &|| u128::from(Ulid::generate()) % (1 << 80),
            &|| u128::from(ulid.generate().unwrap()) % (1 << 80),
        ];
        for next in generators {
            for sign in SIGNS {
                many(next);
                become_idle::<Ulid>();
                assert_eq!(repeated(sign, || many(next)), 0);
            }
        }
        // This shows that the copies are exact.
        assert_eq!(repeated(|| (), || many(UuidV4::generate)), 2 * COUNT);
    });
}

#[test]
fn a_busy_thread_repeats_less_than_one_buffer_after_a_jump_and_nothing_after_the_hook() {
    alone(|| {
        for (sign, most) in SIGNS.into_iter().zip([0, 2 * 255]) {
            (0..100_000).for_each(|_| _ = UuidV4::generate());
            assert!(repeated(sign, || many(UuidV4::generate)) <= most);
        }
    });
}

#[test]
fn a_monotonic_generator_does_not_count_on_within_the_tick_of_the_snapshot() {
    alone(|| {
        let clock = idgen::clock::ScriptedClock::at(SystemClock.wall());
        let ids =
            idgen::generator::Monotonic::<Ulid, _, _>::on(&clock, idgen::random::SystemRandom);
        let ids = ids.unwrap().shared();
        ids.generate().unwrap();
        assert_eq!(repeated(after_restore, || many(|| ids.generate().unwrap())), 0);
    });
}

#[test]
fn copies_of_a_lease_use_different_windows() {
    for sign in SIGNS {
        alone(|| {
            let folder = tempfile::tempdir().unwrap();
            let lease = Lease::of::<Snowflake>(store(folder.path(), 1_000)).without_keeper();
            let ids = snowflakes(lease);
            let node = ids.generate().unwrap().node();
            become_idle::<Snowflake>();
            ids.keep();
            let nodes = in_child(|| {
                sign();
                assert!(ids.try_generate().is_err(), "the copy used the snapshot's window");
                take_kept(&ids);
                vec![ids.held().unwrap().0.first().into()]
            });
            assert_ne!(nodes, [node.into()]);
            let thief = Lease::of::<Snowflake>(store(folder.path(), 1_000)).node(node);
            let stolen =
                thief.start(|settings| Builder::<Snowflake>::new().settings(settings).shared());
            assert!(stolen.is_err(), "the copy unlocked the original's node id");
        });
    }
}

/// Lamport clocks have no time, so the copies would repeat every id of the window.
#[test]
fn copies_of_a_resting_lamport_clock_repeat_nothing() {
    for sign in SIGNS {
        alone(|| {
            let folder = tempfile::tempdir().unwrap();
            let lease = Lease::of::<Lamport>(store(folder.path(), 50)).without_keeper();
            let lease = lease.when_idle(Idle::Rest).rest_after(Duration::ZERO);
            let ids =
                lease.start(|settings| Lamport::builder().settings(settings).shared()).unwrap();
            take_kept(&ids);
            eventually(|| {
                ids.keep();
                ids.is_resting()
            });
            assert_eq!(repeated(sign, || take_kept(&ids)), 0);
        });
    }
}

#[test]
fn with_a_fixed_node_id_one_copy_continues_after_the_window_and_none_gives_it_back() {
    for sign in SIGNS {
        alone(|| {
            let folder = tempfile::tempdir().unwrap();
            let lease = Lease::of::<Lamport>(store(folder.path(), 50)).without_keeper().node(7);
            let ids =
                lease.start(|settings| Lamport::builder().settings(settings).shared()).unwrap();
            let (end, mut ids) = (ids.window_end(), Some(ids));
            in_child(|| {
                sign();
                drop(ids.take());
                Vec::new()
            });
            let ids = ids.unwrap();
            let first = in_child(|| {
                sign();
                ids.keep();
                vec![ids.try_generate().unwrap().tick().into()]
            });
            assert_eq!(first, [end.into()], "the first copy changed the record");
            in_child(|| {
                sign();
                ids.keep();
                assert!(ids.try_generate().is_err(), "two copies have the node id");
                Vec::new()
            });
        });
    }
}

#[test]
fn copies_take_different_numbers_and_give_back_none_of_the_snapshot() {
    for sign in SIGNS {
        alone(|| {
            let folder = tempfile::tempdir().unwrap();
            let open = || Sequences::new(Arc::new(FileSequences::new(&folder)), Options::new());
            let sequences = open();
            let tickets = sequences.open_or_create("tickets").unwrap();
            tickets.take(1).unwrap();
            in_child(|| {
                sign();
                sequences.close().unwrap();
                Vec::new()
            });
            let stranger = open().take_unbuffered("tickets", 1).unwrap().first;
            assert!(stranger > 1 + tickets.status().buffered, "{stranger} was given back");
            assert_eq!(repeated(sign, || many(|| tickets.take(1).unwrap().first)), 0);
        });
    }
}

/// The original ends normally, so the store shows less than the snapshot was granted.
#[test]
fn a_copy_does_not_mistake_what_the_original_gave_back_for_a_loss() {
    alone(|| {
        let folder = tempfile::tempdir().unwrap();
        let sequences = Sequences::new(Arc::new(FileSequences::new(&folder)), Options::new());
        let tickets = sequences.open_or_create("tickets").unwrap();
        tickets.take(1).unwrap();
        let lease = Lease::of::<Lamport>(store(folder.path(), 50)).without_keeper().node(7);
        let mut ids = lease.start(|settings| Lamport::builder().settings(settings).shared()).ok();
        in_child(|| {
            sequences.close().unwrap();
            drop(ids.take());
            Vec::new()
        });
        let record = || std::fs::read(folder.path().join("lamport/namespace.json")).unwrap();
        let before = record();
        after_restore();
        assert_eq!(tickets.take(1).unwrap().first, 2);
        take_kept(&ids.unwrap());
        assert!(record() == before, "the copy recorded a loss");
    });
}

#[test]
fn the_hook_stops_generators_without_a_lease_on_all_threads_and_moves_the_clock() {
    alone(|| {
        let fixed = Builder::<Snowflake>::new().node(7).laned().unwrap();
        let (hybrid, turn) = (Hlc::clock().unwrap(), Barrier::new(2));
        std::thread::scope(|scope| {
            scope.spawn(|| {
                fixed.generate().unwrap();
                turn.wait();
                turn.wait();
                let stall = fixed.try_generate().unwrap_err().to_string();
                assert!(stall.contains("restored snapshot"), "{stall}");
                assert!(hybrid.try_generate().is_err());
            });
            turn.wait();
            jump();
            after_restore();
            turn.wait();
        });
        // If the ticker thread was updating the clock during the hook, the next update follows.
        SystemClock.wait(Duration::from_millis(20));
        let behind = SystemClock.wall().as_nanos() - ProcessClock::global().wall().as_nanos();
        assert!(behind < 60_000_000_000, "the clock kept the time of the snapshot");
    });
}

/// The clock steps forward while threads generate ids, and no copy exists.
#[test]
fn false_alarms_fail_no_call() {
    static RESTORES: AtomicU64 = AtomicU64::new(0);
    alone(|| {
        let folder = tempfile::tempdir().unwrap();
        let count = |event: &Event| {
            RESTORES.fetch_add(matches!(event, Event::Restored).into(), Ordering::Relaxed);
        };
        // The rest of a dropped window is longer than the usual wait of one second.
        let lease = Lease::of::<Snowflake>(store(folder.path(), 3_000)).node(7).watch(count);
        let (leased, fixed) = (snowflakes(lease), Builder::<Snowflake>::new().node(8).shared());
        let (fixed, before) = (fixed.unwrap(), leased.generate().unwrap());
        let end = leased.window_end();
        jump();
        idgen::restore::era();
        let after = leased.generate_batch(COUNT).unwrap();
        assert!(after[0] > before && after[0].tick() >= end && after[0].node() == 7);
        assert_eq!(RESTORES.load(Ordering::Relaxed), 1);
        fixed.generate().unwrap();
    });
}

#[test]
fn a_clock_that_keeps_jumping_uses_up_few_node_ids() {
    alone(|| {
        let folder = tempfile::tempdir().unwrap();
        let lease = Lease::of::<Lamport>(store(folder.path(), 50)).without_keeper();
        let ids = lease.start(|settings| Lamport::builder().settings(settings).shared()).unwrap();
        let (mut all, mut nodes) = (Vec::new(), HashSet::new());
        for _ in 0..20 {
            jump();
            ids.keep();
            all.extend(take_kept(&ids));
            nodes.insert(ids.held().unwrap().0.first());
        }
        assert!(all.is_sorted_by(|a, b| a < b));
        assert!(nodes.len() <= 8, "{nodes:?}");
    });
}
