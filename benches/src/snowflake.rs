//! Benchmarks of 64-bit ids that consist of tick, node and sequence. They use three layouts:
//!
//! - `wide`: 42 bits of Unix milliseconds, 1 bit of node and 21 bits of sequence. Both idgen and
//!   the crate `ferroid` run with it. Two million ids fit in a millisecond, so the figures show the
//!   generator's speed and not the capacity of the layout.
//! - `roomy`: 38 bits of milliseconds since 2026, 1 bit of node and 25 bits of sequence. 34 million
//!   ids fit in a millisecond, which is enough for batches. The crate `snowflake_me` runs without
//!   the node bit.
//! - `snowflake`: the usual 41/10/12, with a block of 32 workers.

use std::hint::black_box;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ferroid::generator::{AtomicSnowflakeGenerator, BasicSnowflakeGenerator};
use ferroid::time::{CachedClock, UNIX_EPOCH};
use idgen::generator::{Builder, Generator, Lane, Shared};
use idgen::layout::{Field, Kind, Layout};
use idgen::snowflake::Snowflake;
use idgen::text::Form;
use idgen::{Id, IdScheme, Timebase, UnixTime};
use idgen_bench::{Contender, look, on_threads, on_threads_with, timed, verify};

use crate::case::{Case, Made, SAMPLE, TOGETHER, millis, sample_on};

/// 42 bits of milliseconds, 1 of node, 21 of sequence.
#[derive(Debug)]
pub enum Wide {}

impl IdScheme for Wide {
    type Word = u64;
    const NAME: &'static str = "wide";
    const LAYOUT: Layout = Layout::new(
        64,
        &[Field::new(Kind::Tick, 42), Field::new(Kind::Node, 1), Field::new(Kind::Sequence, 21)],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
    const TEXT: Form = Form::Decimal;
}

ferroid::define_snowflake_id!(
    /// The same layout, as ferroid declares it.
    FerroidWide, u64,
    reserved: 0, timestamp: 42, machine_id: 1, sequence: 21
);

/// 2026-01-01 in Unix milliseconds.
const EPOCH_2026: i64 = 1_767_225_600_000;

/// 38 bits of milliseconds since 2026, 1 of node, 25 of sequence.
#[derive(Debug)]
pub enum Roomy {}

impl IdScheme for Roomy {
    type Word = u64;
    const NAME: &'static str = "roomy";
    const LAYOUT: Layout = Layout::new(
        64,
        &[Field::new(Kind::Tick, 38), Field::new(Kind::Node, 1), Field::new(Kind::Sequence, 25)],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::from_millis(EPOCH_2026), Duration::from_millis(1)));
    const TEXT: Form = Form::Decimal;
}

const OURS: &str = "time is cached by a ticker thread and at most one tick old; ids strictly \
    increase across all threads; each id is checked against the limits on its time (horizon and \
    window); a forked child issues no ids until it has its own time window";
const OURS_LANED: &str = "like `idgen-shared`, but ids increase only within each thread";
const FERROID: &str = "time is cached by a thread that never sleeps for longer than a millisecond; \
    ids strictly increase; a forked child continues with a copy of the parent's state";
const LIMIT: &str = "baseline: a plain counter without a time, a node id or any checks";

pub fn cases() -> Vec<Case> {
    let mut cases = one();
    for threads in [2, 4, 8] {
        cases.extend(many(threads));
    }
    cases.extend(fill("8-KiB", 1 << 10));
    // Without optimisation, one such batch takes seconds, so its first ids look too old.
    if !cfg!(debug_assertions) {
        cases.extend(fill("256-MiB", 1 << 25));
    }
    cases.extend([block_of_32(), one_worker()].into_iter().flatten());
    cases
}

/// A shared generator for a layout with enough capacity.
pub fn shared<S: IdScheme>() -> Arc<Shared<S>> {
    Arc::new(Builder::<S>::new().node(0).shared().expect("a generator"))
}

fn clock() -> CachedClock<1> {
    CachedClock::with_epoch(UNIX_EPOCH)
}

fn yielding(_: Duration) {
    std::thread::yield_now();
}

fn spinning(_: Duration) {
    std::hint::spin_loop();
}

/// The generator of ferroid that threads can share, on one thread.
pub(crate) fn ferroid_atomic(name: &str) -> Case {
    let ids = Arc::new(AtomicSnowflakeGenerator::<FerroidWide, _>::new(0, clock()));
    let ordered = Made::Ordered(millis::<Wide>);
    Case::one(name, FERROID, ordered, move || ids.next_id(yielding), |id| id.to_raw().into())
}

/// One id at a time, on one thread.
fn one() -> Vec<Case> {
    let ordered = Made::Ordered(millis::<Wide>);
    let ids = shared::<Wide>();
    let laned = Arc::new(Builder::<Wide>::new().node(0).laned().expect("a generator"));
    let name = |maker| format!("wide/one/1-thread/{maker}");
    let mut cases = vec![
        Case::one(
            &name("idgen-shared"),
            OURS,
            ordered,
            move || ids.generate().expect("an id"),
            |id| id.into(),
        ),
        Case::one(
            &name("idgen-laned"),
            OURS_LANED,
            ordered,
            move || laned.generate().expect("an id"),
            |id| id.into(),
        ),
    ];
    let lanes = shared::<Wide>();
    cases.push(Case::owned(
        &name("idgen-lane"),
        OURS_LANED,
        ordered,
        || {
            let mut lane = Lane::over(Arc::clone(&lanes));
            move || lane.generate().expect("an id")
        },
        |id| id.into(),
    ));
    cases.push(ferroid_atomic(&name("ferroid-atomic")));
    cases.push(Case::owned(
        &name("ferroid-basic"),
        FERROID,
        ordered,
        || {
            let basic = BasicSnowflakeGenerator::<FerroidWide, _>::new(0, clock());
            move || basic.next_id(yielding)
        },
        |id| id.to_raw().into(),
    ));
    let counter = Arc::new(AtomicU64::new(0));
    cases.push(Case::one(
        &name("fetch_add"),
        LIMIT,
        Made::Random,
        move || counter.fetch_add(1, Ordering::Relaxed),
        u128::from,
    ));
    cases.push(Case::owned(
        &name("increment"),
        LIMIT,
        Made::Random,
        || {
            let mut local = 0_u64;
            move || {
                *black_box(&mut local) += 1;
                local
            }
        },
        u128::from,
    ));
    cases
}

/// One id in each call, on several threads at the same time.
fn many(threads: u32) -> Vec<Case> {
    fn case<R>(
        threads: u32,
        maker: &str,
        carries: &'static str,
        made: Made,
        make: impl Fn() -> R + Clone + Send + Sync + 'static,
        word: impl Fn(R) -> u128 + Sync + 'static,
    ) -> Case {
        let name = format!("wide/one/{threads}-threads/{maker}");
        let sample = make.clone();
        let run = move |calls| on_threads(threads, calls, &|| look(&make()));
        Case::of_ids(Contender::timing(name, 1, run).at_least(TOGETHER), carries, made, move || {
            sample_on(threads, &|| word(sample()))
        })
    }
    let timed = Made::Timed(millis::<Wide>);
    let ids = shared::<Wide>();
    let laned = Arc::new(Builder::<Wide>::new().node(0).laned().expect("a generator"));
    let ferroid = || Arc::new(AtomicSnowflakeGenerator::<FerroidWide, _>::new(0, clock()));
    let (atomic, spun) = (ferroid(), ferroid());
    let counter = Arc::new(AtomicU64::new(0));
    vec![
        case(
            threads,
            "idgen-shared",
            OURS,
            timed,
            move || ids.generate().expect("an id"),
            |id| id.into(),
        ),
        case(
            threads,
            "idgen-laned",
            OURS_LANED,
            timed,
            move || laned.generate().expect("an id"),
            |id| id.into(),
        ),
        case(
            threads,
            "ferroid-yielding",
            FERROID,
            timed,
            move || atomic.next_id(yielding),
            |id| id.to_raw().into(),
        ),
        case(
            threads,
            "ferroid-spinning",
            FERROID,
            timed,
            move || spun.next_id(spinning),
            |id| id.to_raw().into(),
        ),
        case(
            threads,
            "fetch_add",
            LIMIT,
            Made::Random,
            move || counter.fetch_add(1, Ordering::Relaxed),
            u128::from,
        ),
    ]
}

/// Batches, each filled from one reservation.
fn fill(variant: &str, len: usize) -> Vec<Case> {
    let name = |maker| format!("roomy/fill/{variant}/{maker}");
    let per_call = len as u64;
    let ids = shared::<Roomy>();
    let checked = Arc::clone(&ids);
    // Allocate the buffers on first use, because a filter on the command line may skip this case.
    let mut out = Vec::new();
    let ours = Contender::timing(name("idgen"), per_call, move |calls| {
        if out.is_empty() {
            out = room(len);
        }
        timed(|| (0..calls).for_each(|_| ids.fill(black_box(&mut out)).expect("ids")))
    });
    let peer = snowflake_me::Snowflake::builder()
        .start_time(EPOCH_2026)
        .bit_len_time(38)
        .bit_len_sequence(25)
        .bit_len_data_center_id(0)
        .bit_len_machine_id(0)
        .machine_id(&|| Ok(0))
        .data_center_id(&|| Ok(0))
        .finalize()
        .expect("a generator of snowflake_me");
    let checked_peer = peer.clone();
    let mut batch = Vec::new();
    let theirs = Contender::timing(name("snowflake_me"), per_call, move |calls| {
        timed(|| {
            for _ in 0..calls {
                batch.clear();
                peer.next_ids_into(len, black_box(&mut batch)).expect("ids");
            }
        })
    });
    let (mut bytes, mut value) = (Vec::new(), 0);
    let memset = Contender::timing(name("memset"), per_call, move |calls| {
        bytes.resize(len * 8, 1_u8);
        timed(|| {
            for _ in 0..calls {
                value ^= 1;
                black_box(&mut bytes).fill(value);
            }
        })
    });
    vec![
        Case::of_ids(ours, OURS, Made::Ordered(millis::<Roomy>), move || {
            let mut out = room(len.max(SAMPLE));
            out.chunks_mut(len).for_each(|batch| checked.fill(batch).expect("ids"));
            out.into_iter().map(u128::from).collect()
        }),
        Case::of_ids(
            theirs,
            "reads the wall clock for each batch; ids increase; no check for running ahead of the \
             clock; a forked child continues with a copy of the parent's state",
            // The time is above 25 bits of sequence.
            Made::Ordered(|word| {
                u64::try_from(word >> 25).expect("64 bits") + EPOCH_2026.cast_unsigned()
            }),
            move || {
                let batches = (0..SAMPLE.div_ceil(len)).map(|_| checked_peer.next_ids(len));
                let ids = batches.flat_map(|batch| batch.expect("ids"));
                ids.map(|id| id.as_u64().into()).collect()
            },
        ),
        Case::new(
            memset,
            "baseline without ids: fills the same number of bytes with one value",
            || Ok(()),
        ),
    ]
}

/// A slice of ids to fill.
pub fn room<S: IdScheme<Word = u64>>(len: usize) -> Vec<Id<S>> {
    let zero = Id::from_word(0).expect("0 is an id");
    vec![zero; len]
}

/// The usual 41/10/12 layout, with one generator that owns a block of 32 node ids (32 to 63). The
/// block allows at most 131 million ids per second.
fn block_of_32() -> [Case; 2] {
    let group = "snowflake/fill/block-of-32-on-2-threads";
    [literal(&format!("{group}/idgen"), 5), limit(group, 5)]
}

/// The usual 41/10/12 with one worker id. Its limit is 4.096 million ids per second.
fn one_worker() -> [Case; 2] {
    let group = "snowflake/fill/one-worker-on-2-threads";
    [literal(&format!("{group}/idgen"), 0), limit(group, 0)]
}

/// The least time that the layout allows. A call stands for all ids of one tick.
fn limit(group: &str, block_bits: u32) -> Case {
    let ids_a_tick = 1 << (Snowflake::LAYOUT.sequence_bits() + block_bits);
    let contender = Contender::timing(format!("{group}/limit"), ids_a_tick, Duration::from_millis);
    Case::new(contender, "baseline that is computed, not measured: every tick is full", || Ok(()))
}

fn literal(name: &str, block_bits: u32) -> Case {
    const BATCH: usize = 4_096;
    let build = move || {
        let builder = Builder::<Snowflake>::new().node(32).block(block_bits);
        Arc::new(builder.shared().expect("a generator"))
    };
    let (ids, checked) = (build(), build());
    let mut spent = room(BATCH);
    let run = move |calls| {
        // A generator may run a little ahead of the clock (the drift), which allows a short burst
        // at a higher rate. Use up that allowance first, to measure the sustained rate.
        while ids.try_fill(&mut spent).is_ok() {}
        on_threads_with(2, calls, || room(BATCH), &|out: &mut Vec<Id<Snowflake>>| {
            ids.fill(black_box(out)).expect("ids");
        })
    };
    let carries = "time runs up to the allowed 10 ms ahead of the clock, because every tick is \
        full; ids strictly increase across all threads; each batch is checked against the limits \
        on its time (horizon and window); a forked child issues no ids until it has its own time \
        window";
    Case::new(Contender::timing(name, BATCH as u64, run).at_least(200), carries, move || {
        // Make ids on two threads for about a tenth of a second, and check all of them.
        let batches = if block_bits == 0 { 50 } else { 1_600 };
        let mut words: Vec<u64> = std::thread::scope(|scope| {
            let fill = || {
                let mut all = room(BATCH * batches);
                all.chunks_mut(BATCH).for_each(|batch| checked.fill(batch).expect("ids"));
                all
            };
            let workers = [scope.spawn(fill), scope.spawn(fill)];
            let ids = workers.into_iter().flat_map(|worker| worker.join().expect("a thread"));
            ids.map(u64::from).collect()
        });
        let last = words.last().copied().ok_or("nothing was made")?;
        verify::present(millis::<Snowflake>(last.into())).map_err(|fault| fault.to_string())?;
        verify::distinct(&mut words).map_err(|fault| fault.to_string())
    })
}
