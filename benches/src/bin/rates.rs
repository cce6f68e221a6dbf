//! Measures what an id costs a whole process, at the rates that services have.
//!
//!     cargo run --release --manifest-path benches/Cargo.toml --bin rates -- [--quick]
//!
//! A tight loop hides two costs: background threads, and caches that grow cold between ids. So each
//! measurement here is a process of its own, which sleeps between its ids. Above 1,000 ids per second,
//! it wakes once a millisecond and makes that millisecond's ids.
//!
//! The cost is the CPU time of all threads, less that of the same loop without ids. Sleeping
//! and checking cost far more than an id and vary more, so the main thread's clock runs only while
//! it generates ids. The first id is made before the measurement, because it starts the generator.

use std::hint::black_box;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ferroid::generator::{AtomicSnowflakeGenerator, thread_local::cached::Ulid as FerroidUlid};
use ferroid::time::{CachedClock, UNIX_EPOCH};
use idgen::clock::{Clock, SystemClock};
use idgen::generator::{Builder, Generator};
use idgen::metrics::Metrics;
use idgen::sonyflake::Sonyflake;
use idgen::uuid::{UuidV4, UuidV6, UuidV7};
use idgen::wide::{Nano128, Ulid};
use idgen::{IdScheme, Ids};
use idgen_bench::{Machine, digits, median, verify};
use idgen_benches::case::{Made, millis};
use idgen_benches::snowflake::{FerroidWide, Wide};
use idgen_benches::uuid_row;

/// Ids a second, and the length of a measurement in milliseconds.
const RATES: [(u64, u64); 4] = [(10, 6_000), (1_000, 3_000), (100_000, 3_000), (10_000_000, 400)];

/// Our goals: a rate, our subject, its peer, and the greatest acceptable ratio of their costs.
const GOALS: [(u64, &str, &str, f64); 11] = [
    (100_000, "uuid-v7/idgen-ids", "limit/time-and-atomic", 1.3),
    (100_000, "ulid/idgen-ids", "limit/time-and-atomic", 1.3),
    (100_000, "snowflake/idgen-ids", "limit/time-and-atomic", 1.3),
    (100_000, "uuid-v7/idgen-ids", "uuid-v7/fast-uuid-v7", 1.3),
    (100_000, "uuid-v7/idgen", "uuid-v7/fast-uuid-v7", 1.3),
    (100_000, "ulid/idgen-monotonic", "uuid-v7/fast-uuid-v7", 1.3),
    (100_000, "uuid-v6/idgen-ids", uuid_row!("uuid-v6/uuid"), 1.0),
    (100_000, "nano128/idgen-ids", "nano128/nulid", 1.0),
    (1_000, "uuid-v7/idgen-ids", "uuid-v7/fast-uuid-v7", 1.2),
    (1_000, "ulid/idgen-ids", "ulid/ulid", 1.2),
    (1_000, "snowflake/idgen", "snowflake/snowflaked", 1.1),
];

/// The greatest rate of a snowflake with 12 bits of sequence.
const TWELVE_BITS: u64 = 4_096_000;

/// The greatest rate of Sonyflake.
const SONYFLAKE_RATE: u64 = 25_600;

/// Processes whose rate is below this use so little CPU time that they run side by side.
const SIDE_BY_SIDE: u64 = 1_000_000;

/// How many random ids are kept, to check that they are distinct.
const KEPT: usize = 100_000;

/// A name, the greatest rate that the layout allows, and the function that measures it.
type Subject = (&'static str, u64, fn(Pace) -> f64);

/// The first subject is the loop without ids.
const SUBJECTS: &[Subject] = &[
    ("none/counter", u64::MAX, |pace| {
        let mut count = 0;
        pace.measure(Made::Random, || {
            count += 1;
            count
        })
    }),
    // What any generator needs whose ids are fresh, and ordered across threads.
    ("limit/time-and-atomic", u64::MAX, |pace| {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        pace.measure(Made::Random, || {
            u128::from(cheapest_time()) << 64 | u128::from(NEXT.fetch_add(1, Ordering::Relaxed))
        })
    }),
    ("uuid-v4/idgen-ids", u64::MAX, |pace| pace.measure_handle::<UuidV4>(Made::Random)),
    ("uuid-v4/idgen", u64::MAX, |pace| pace.measure(Made::Random, || UuidV4::generate().into())),
    (uuid_row!("uuid-v4/uuid"), u64::MAX, |pace| {
        pace.measure(Made::Random, || uuid::Uuid::new_v4().as_u128())
    }),
    ("uuid-v6/idgen-ids", u64::MAX, |pace| pace.measure_handle::<UuidV6>(V6)),
    (uuid_row!("uuid-v6/uuid"), u64::MAX, |pace| {
        pace.measure(V6, || uuid::Uuid::now_v6(&[1; 6]).as_u128())
    }),
    ("uuid-v7/idgen-ids", u64::MAX, |pace| pace.measure_handle::<UuidV7>(V7)),
    ("uuid-v7/idgen-metered", u64::MAX, |pace| {
        let ids = Ids::<UuidV7>::from_env().expect("a handle").measured(&Metrics::new(), "orders");
        pace.measure(V7, || ids.generate().expect("an id").into())
    }),
    ("uuid-v7/idgen", u64::MAX, |pace| pace.measure(V7, || UuidV7::generate().into())),
    (uuid_row!("uuid-v7/uuid"), u64::MAX, |pace| {
        pace.measure(V7, || uuid::Uuid::now_v7().as_u128())
    }),
    ("uuid-v7/fast-uuid-v7", u64::MAX, |pace| pace.measure(V7, fast_uuid_v7::gen_id_with_count)),
    ("ulid/idgen-ids", u64::MAX, |pace| pace.measure_handle::<Ulid>(ULID)),
    ("ulid/idgen-generate", u64::MAX, |pace| pace.measure(ULID, || Ulid::generate().into())),
    ("ulid/idgen-monotonic", u64::MAX, |pace| {
        let mut ids = Ulid::monotonic().expect("a generator");
        pace.measure(ULID, || ids.try_next().expect("an id").into())
    }),
    ("ulid/ulid", u64::MAX, |pace| {
        let mut ids = ulid::Generator::new();
        pace.measure(ULID, || ids.generate().expect("an id").0)
    }),
    ("ulid/ferroid", u64::MAX, |pace| {
        pace.measure(ULID, || FerroidUlid::new_ulid_mono(|_| std::thread::yield_now()).to_raw())
    }),
    ("nano128/idgen-ids", u64::MAX, |pace| {
        pace.measure_handle::<Nano128>(Made::Ordered(millis::<Nano128>))
    }),
    ("nano128/nulid", u64::MAX, |pace| {
        let ids = nulid::Generator::new();
        pace.measure(Made::Random, || ids.generate().expect("an id").as_u128())
    }),
    ("sonyflake/idgen-ids", SONYFLAKE_RATE, |pace| {
        pace.measure_handle::<Sonyflake>(Made::Ordered(millis::<Sonyflake>))
    }),
    ("sonyflake/sonyflake", SONYFLAKE_RATE, |pace| {
        let ids = sonyflake::Sonyflake::builder().machine_id(&|| Ok(1)).finalize();
        let ids = ids.expect("a generator");
        pace.measure(Made::Random, || ids.next_id().expect("an id").to_u64().into())
    }),
    ("snowflake/idgen-ids", u64::MAX, |pace| pace.measure_handle::<Wide>(SNOWFLAKE)),
    ("snowflake/idgen", u64::MAX, |pace| {
        let ids = Builder::<Wide>::new().node(0).shared().expect("a generator");
        pace.measure(SNOWFLAKE, || ids.generate().expect("an id").into())
    }),
    ("snowflake/ferroid", u64::MAX, |pace| {
        let clock = CachedClock::<1>::with_epoch(UNIX_EPOCH);
        let ids = AtomicSnowflakeGenerator::<FerroidWide, _>::new(0, clock);
        pace.measure(SNOWFLAKE, || ids.next_id(|_| std::thread::yield_now()).to_raw().into())
    }),
    ("snowflake/snowflaked", TWELVE_BITS, |pace| {
        let ids = snowflaked::sync::Generator::new(1);
        pace.measure(SNOWFLAKE, || ids.generate::<u64>().into())
    }),
    ("snowflake/rs-snowflake", TWELVE_BITS, |pace| {
        let mut ids = snowflake::SnowflakeIdGenerator::new(1, 1);
        pace.measure(SNOWFLAKE, || ids.real_time_generate().cast_unsigned().into())
    }),
];

const V6: Made = Made::Timed(millis::<UuidV6>);
const V7: Made = Made::Ordered(millis::<UuidV7>);
const ULID: Made = Made::Ordered(millis::<Ulid>);

/// All snowflakes here have milliseconds since 1970 above their lowest 22 bits.
const SNOWFLAKE: Made = Made::Ordered(millis::<Wide>);

/// How a process spreads its ids over time.
#[derive(Clone, Copy)]
struct Pace {
    a_second: u64,
    millis: u64,
}

fn main() {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    match &arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => report(7, 1),
        ["--quick"] => report(1, 10),
        ["--measure", name, a_second, millis] => {
            let [a_second, millis] = [a_second, millis].map(|text| text.parse().expect("a number"));
            let (.., measure) = SUBJECTS.iter().find(|it| it.0 == *name).expect("a subject");
            println!("{}", measure(Pace { a_second, millis }));
        }
        _ => {
            eprintln!("usage: rates [--quick]");
            std::process::exit(2);
        }
    }
}

/// Prints the medians of `rounds` rounds. `shorten` divides the length of each measurement.
fn report(rounds: usize, shorten: u64) {
    let columns = RATES.map(|(a_second, millis)| {
        let pace = Pace { a_second, millis: millis / shorten };
        let rounds: Vec<_> = (0..rounds).map(|_| round(pace)).collect();
        let medians: Vec<_> = (0..SUBJECTS.len())
            .map(|row| rounds.iter().map(|costs| costs[row]).collect::<Option<_>>().map(median))
            .collect();
        medians.iter().map(|cost| Some((*cost)? - medians[0]?)).collect::<Vec<_>>()
    });
    println!("{}. Nanoseconds of processor time per id.\n", Machine::here());
    println!("| ids a second | 10 | 1,000 | 100,000 | 10 million |");
    println!("|---|---:|---:|---:|---:|");
    for (row, (name, ..)) in SUBJECTS.iter().enumerate().skip(1) {
        let cell = |costs: &Vec<Option<f64>>| costs[row].map_or("".into(), |ns| digits(ns.max(0.)));
        println!("| `{name}` | {} |", columns.each_ref().map(cell).join(" | "));
    }
    println!("\n| ids a second | ours | compared with | ratio | goal |\n|---:|---|---|---:|---:|");
    for (rate, ours, peer, goal) in GOALS {
        let cost = |name| {
            let column = RATES.iter().position(|&(a_second, _)| a_second == rate)?;
            columns[column][SUBJECTS.iter().position(|it| it.0 == name)?]
        };
        let ratio = cost(ours).expect("our cost") / cost(peer).expect("the peer's cost");
        println!("| {rate} | `{ours}` | `{peer}` | {ratio:.2} | {goal:.2} |");
    }
}

/// Measures each subject once, unless its layout cannot reach the rate.
fn round(pace: Pace) -> Vec<Option<f64>> {
    let children = SUBJECTS.iter().map(|&(name, most, _)| {
        (pace.a_second <= most).then(|| {
            Command::new(std::env::current_exe().expect("this program"))
                .args(["--measure", name, &pace.a_second.to_string(), &pace.millis.to_string()])
                .stdout(Stdio::piped())
                .spawn()
                .map(|child| (name, child))
                .expect("a process")
        })
    });
    let cost = |child: Option<(&str, Child)>| {
        let (name, child) = child?;
        let output = child.wait_with_output().expect("the output of a process");
        assert!(output.status.success(), "{name} failed at {} ids a second", pace.a_second);
        Some(String::from_utf8_lossy(&output.stdout).trim().parse().expect("a number"))
    };
    if pace.a_second < SIDE_BY_SIDE {
        let started: Vec<_> = children.collect();
        started.into_iter().map(cost).collect()
    } else {
        children.map(cost).collect()
    }
}

impl Pace {
    /// Measures the call that the README shows. If the scheme needs a node id, a folder leases it.
    fn measure_handle<S: IdScheme>(self, made: Made) -> f64 {
        let folder = tempfile::tempdir().expect("a folder");
        let ids = Ids::<S>::open(folder.path().to_str().expect("a name in UTF-8"));
        let ids = ids.expect("a handle");
        self.measure(made, || ids.generate().expect("an id").into())
    }

    /// Makes ids at this pace and checks them. Returns the nanoseconds of CPU time per id.
    fn measure(self, made: Made, mut make: impl FnMut() -> u128) -> f64 {
        let pause = Duration::from_millis((1_000 / self.a_second).max(1));
        let burst = usize::try_from(self.a_second.div_ceil(1_000)).expect("a small number");
        let bursts = u32::try_from(u128::from(self.millis) / pause.as_millis()).expect("a count");
        // The first element is the last id of the previous burst.
        let mut ids = vec![make(); 1 + burst];
        let mut kept = Vec::new();
        let (began, others_before) = (SystemClock.monotonic(), time_of_other_threads());
        let mut own = Duration::ZERO;
        for count in 1..=bursts {
            SystemClock.wait((began + pause * count).saturating_sub(SystemClock.monotonic()));
            ids[0] = ids[burst];
            let before = processor_time(libc::CLOCK_THREAD_CPUTIME_ID);
            black_box(&mut ids[1..]).iter_mut().for_each(|id| *id = make());
            own += processor_time(libc::CLOCK_THREAD_CPUTIME_ID) - before;
            match made {
                Made::Ordered(_) => verify::increasing(&ids).expect("ids in order"),
                _ => kept.extend(ids[1..].iter().take(KEPT - kept.len())),
            }
        }
        let others = time_of_other_threads().saturating_sub(others_before);
        verify::distinct::<u128>(&mut kept).expect("distinct ids");
        if let Made::Ordered(millis) | Made::Timed(millis) = made {
            verify::present(millis(ids[burst])).expect("an id with the present time");
        }
        (own + others).as_secs_f64() * 1e9 / (f64::from(bursts) * burst as f64)
    }
}

/// The processor's counter on x86-64, and otherwise the clock.
#[inline(always)]
fn cheapest_time() -> u64 {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: every x86-64 processor has the instruction, and it touches no memory.
    return unsafe { core::arch::x86_64::_rdtsc() };
    #[cfg(not(target_arch = "x86_64"))]
    SystemClock.monotonic().subsec_nanos().into()
}

/// The CPU time of all threads but the calling one, including threads that have ended.
fn time_of_other_threads() -> Duration {
    let all = processor_time(libc::CLOCK_PROCESS_CPUTIME_ID);
    // The second reading is later, so the difference is negative if there is no other thread.
    all.saturating_sub(processor_time(libc::CLOCK_THREAD_CPUTIME_ID))
}

fn processor_time(clock: libc::clockid_t) -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the call writes only to `time`, and does not keep the pointer.
    assert_eq!(unsafe { libc::clock_gettime(clock, &raw mut time) }, 0, "no processor time");
    Duration::new(time.tv_sec.cast_unsigned(), time.tv_nsec.try_into().expect("nanoseconds"))
}
