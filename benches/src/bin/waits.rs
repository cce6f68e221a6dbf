//! Measures how long a call waits if many threads ask for more ids than the layout has.
//!
//!     cargo run --release --manifest-path benches/Cargo.toml --bin waits -- [--quick]
//!
//! Each thread asks for single ids of the usual layout, 41/10/12, in a loop, and times each call.
//! The peer is rs-snowflake behind a mutex. The program fails if an id repeats, or if the ids of a
//! thread do not increase.

use std::ops::Range;
use std::sync::{Barrier, Mutex};
use std::time::Duration;

use idgen::Ids;
use idgen::clock::{Clock, SystemClock};
use idgen::lease::{FileStore, Idle, Lease};
use idgen::snowflake::Snowflake;
use idgen_bench::{Machine, median};

const THREADS: [usize; 3] = [8, 32, 200];

/// Both generators have their tick above this many bits.
const BELOW_TICK: u32 = 22;
const IDS_A_TICK: u64 = 4_096;

/// What one thread has seen.
#[derive(Default)]
struct Calls {
    /// The ids, as ranges of neighbours.
    runs: Vec<Range<u64>>,
    longest: Duration,
    failed: u64,
}

/// What all threads have seen in one round.
struct Round {
    longest_millis: f64,
    failed: u64,
    /// The part of the layout's ids that were issued.
    full: f64,
    /// The ids of the thread that got the fewest, as a part of an equal share.
    least_share: f64,
}

fn main() {
    let quick = std::env::args().any(|argument| argument == "--quick");
    let (rounds, length) = if quick { (1, 300) } else { (3, 1_500) };
    let folder = tempfile::tempdir().expect("a folder");
    let lease = Lease::of::<Snowflake>(FileStore::new(folder.path())).when_idle(Idle::Renew);
    let ids = Ids::<Snowflake>::start(lease).expect("a lease");
    let peer = Mutex::new(snowflake::SnowflakeIdGenerator::new(1, 1));
    let ours = || ids.generate().ok().map(u64::from);
    let theirs = || Some(peer.lock().ok()?.real_time_generate().cast_unsigned());

    println!("{}. Medians of {rounds} rounds of {length} ms.\n", Machine::here());
    println!("| threads | generator | longest wait | failed calls | layout full | least share |");
    println!("|---:|---|---:|---:|---:|---:|");
    let length = Duration::from_millis(length);
    for threads in THREADS {
        let both = |_| (round(threads, length, &ours), round(threads, length, &theirs));
        let (own, other): (Vec<_>, Vec<_>) = (0..rounds).map(both).unzip();
        print_row(threads, "idgen, `Ids`", &own);
        print_row(threads, "rs-snowflake behind a mutex", &other);
    }
}

/// Prints medians, except for the failed calls, which are those of all rounds.
fn print_row(threads: usize, name: &str, rounds: &[Round]) {
    let middle = |figure: fn(&Round) -> f64| median(rounds.iter().map(figure).collect());
    println!(
        "| {threads} | {name} | {:.1} ms | {} | {:.1} % | {:.0} % |",
        middle(|round| round.longest_millis),
        rounds.iter().map(|round| round.failed).sum::<u64>(),
        middle(|round| round.full) * 100.,
        middle(|round| round.least_share) * 100.,
    );
}

fn round(threads: usize, length: Duration, make: &(impl Fn() -> Option<u64> + Sync)) -> Round {
    let start = Barrier::new(threads);
    let end = SystemClock.monotonic() + length;
    let all: Vec<Calls> = std::thread::scope(|scope| {
        let work = || {
            start.wait();
            call_until(end, make)
        };
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        workers.into_iter().map(|worker| worker.join().expect("a thread")).collect()
    });
    let mut runs: Vec<_> = all.iter().flat_map(|calls| calls.runs.clone()).collect();
    runs.sort_unstable_by_key(|run| run.start);
    assert!(runs.is_sorted_by(|run, next| run.end <= next.start), "an id has repeated");
    let made = count(&runs) as f64;
    let [first, last] =
        [runs.first(), runs.last()].map(|run| run.expect("ids").start >> BELOW_TICK);
    let fewest = all.iter().map(|calls| count(&calls.runs)).min().unwrap_or(0);
    let longest = all.iter().map(|calls| calls.longest).max().unwrap_or_default();
    Round {
        longest_millis: longest.as_secs_f64() * 1e3,
        failed: all.iter().map(|calls| calls.failed).sum(),
        full: made / ((last - first + 1) * IDS_A_TICK) as f64,
        least_share: fewest as f64 * threads as f64 / made,
    }
}

fn call_until(end: Duration, make: impl Fn() -> Option<u64>) -> Calls {
    let mut calls = Calls::default();
    let mut before = SystemClock.monotonic();
    while before < end {
        match (make(), calls.runs.last_mut()) {
            (None, _) => calls.failed += 1,
            (Some(id), Some(run)) if id == run.end => run.end += 1,
            (Some(id), last) => {
                assert!(last.is_none_or(|run| run.end < id), "a thread's ids do not increase");
                calls.runs.push(id..id + 1);
            }
        }
        let after = SystemClock.monotonic();
        calls.longest = calls.longest.max(after - before);
        before = after;
    }
    calls
}

fn count(runs: &[Range<u64>]) -> u64 {
    runs.iter().map(|run| run.end - run.start).sum()
}
