//! Benchmarks of UUIDs of versions 1, 4, 6 and 7.
//!
//! Versions 4 and 7 rely on random bits to be unique. idgen draws these bits from a
//! cryptographically secure source. After a fork, parent and child draw different bits.

use std::hint::black_box;
use std::sync::Arc;

use aes::cipher::{KeyIvInit, StreamCipher};
use idgen::generator::{Builder, Generator, Shared, Tailed};
use idgen::layout::{Field, Kind, Layout};
use idgen::metrics::Metrics;
use idgen::text::Form;
use idgen::uuid::{UuidV1, UuidV4, UuidV6, UuidV7};
use idgen::{AnyIds, Id, IdScheme, Ids, Recipe, Scheme, Timebase};
use idgen_bench::{Contender, look, on_threads, timed};
use uuid::Uuid;

use crate::case::{Case, Made, TOGETHER, millis, sample_on};
use crate::uuid_row;

const HANDLE: &str = "like `idgen`, through the handle `Ids`";
const METERED: &str =
    "like `idgen-ids`; each call is counted, and a sample is timed and checked for collisions";
const BATCH: usize = 1_024;
const NODE: [u8; 6] = [0x9f, 0x6b, 0xde, 0xce, 0xd8, 0x46];

/// Where the `uuid` crate gets its random bits.
const UUID_BITS: &str = if cfg!(feature = "fast-rng") {
    "random bits come from a CSPRNG in each thread; a forked child repeats the parent's bits"
} else {
    "asks the operating system for the random bits of each id; a forked child gets different bits"
};

/// A user's scheme that works like version 7.
enum Event {}

impl IdScheme for Event {
    type Word = u128;
    const NAME: &'static str = "own-type";
    const LAYOUT: Layout = Layout::new(
        128,
        &[Field::new(Kind::Tick, 44), Field::new(Kind::Sequence, 20), Field::new(Kind::Random, 64)],
    );
    const TIMEBASE: Option<Timebase> = UuidV7::TIMEBASE;
    const TEXT: Form = Form::Base32;
}

pub fn cases() -> Vec<Case> {
    let v4_handle = Case::handle::<UuidV4>("uuid-v4/one/1-thread", HANDLE, Made::Random);
    let mut cases = vec![v4_handle, v4(), v4_in_one_call(), v4_with_metrics(), uuid_v4()];
    cases.extend(v4_bulk());
    cases.extend(v7());
    cases.extend(v7_and_own_scheme());
    cases.extend([1, 2, 8].into_iter().flat_map(v7_with_metrics));
    let v1 = UuidV1::with_node(NODE);
    // Version 1 begins with the lowest bits of the time, so its ids are not in the order of time.
    let made = Made::Timed(millis::<UuidV1>);
    cases.extend(timed_versions("uuid-v1", v1, UuidV1::builder(), made, || Uuid::now_v1(&NODE)));
    let v6 = UuidV6::with_node(NODE);
    let made = Made::Ordered(millis::<UuidV6>);
    cases.extend(timed_versions("uuid-v6", v6, UuidV6::builder(), made, || Uuid::now_v6(&NODE)));
    cases
}

fn v4() -> Case {
    Case::one(
        "uuid-v4/one/1-thread/idgen",
        "122 bits from a CSPRNG that the operating system seeds; a forked child gets different \
         random bits",
        Made::Random,
        || UuidV4::generator().generate().expect("an id"),
        |id| id.into(),
    )
}

fn v4_in_one_call() -> Case {
    Case::one(
        "uuid-v4/one/1-thread/idgen-generate",
        "like `idgen`, but calls `UuidV4::generate()`",
        Made::Random,
        UuidV4::generate,
        |id| id.into(),
    )
}

fn v4_with_metrics() -> Case {
    let ids = Ids::<UuidV4>::from_env().expect("a handle").measured(&Metrics::new(), "orders");
    let make = move || ids.generate().expect("an id");
    Case::one("uuid-v4/one/1-thread/idgen-metered", METERED, Made::Random, make, Into::into)
}

fn uuid_v4() -> Case {
    Case::one(uuid_row!("uuid-v4/one/1-thread/uuid"), UUID_BITS, Made::Random, Uuid::new_v4, |id| {
        id.as_u128()
    })
}

fn v4_fill(maker: &str, ids: impl Generator<Scheme = UuidV4> + 'static) -> Case {
    let ids = Arc::new(ids);
    let measured = Arc::clone(&ids);
    let mut out = ids.generate_batch(BATCH).expect("ids");
    let name = format!("uuid-v4/fill/1024/{maker}");
    let contender = Contender::timing(name, BATCH as u64, move |calls| {
        timed(|| (0..calls).for_each(|_| measured.fill(black_box(&mut out)).expect("ids")))
    });
    Case::of_ids(contender, "same as in `uuid-v4/one`", Made::Random, move || {
        ids.generate_batch(1_000_000).expect("ids").into_iter().map(u128::from).collect()
    })
}

fn v4_bulk() -> [Case; 4] {
    let mut peers = vec![Uuid::nil(); BATCH];
    let theirs =
        Contender::timing(uuid_row!("uuid-v4/fill/1024/uuid"), BATCH as u64, move |calls| {
            timed(|| {
                for _ in 0..calls {
                    black_box(&mut peers).iter_mut().for_each(|slot| *slot = Uuid::new_v4());
                }
            })
        });
    [
        v4_fill("idgen", UuidV4::generator()),
        v4_fill("idgen-ids", Ids::from_env().expect("a handle")),
        Case::of_ids(theirs, "same as in `uuid-v4/one`", Made::Random, || {
            (0..1_000_000).map(|_| Uuid::new_v4().as_u128()).collect()
        }),
        keystream(),
    ]
}

/// Measures the cipher's keystream alone, as a baseline. A real batch also has to manage keys and
/// seeds, and to set the fixed bits of each UUID.
fn keystream() -> Case {
    let mut out = vec![0_u8; BATCH * size_of::<u128>()];
    let contender =
        Contender::timing("uuid-v4/fill/1024/aes-128-ctr", BATCH as u64, move |calls| {
            let mut cipher = ctr::Ctr64LE::<aes::Aes128>::new(&[7; 16].into(), &[0; 16].into());
            timed(|| (0..calls).for_each(|_| cipher.apply_keystream(black_box(&mut out))))
        });
    let carries = "baseline without ids: fills the same number of bytes with a cipher's keystream";
    Case::new(contender, carries, || Ok(()))
}

fn v7() -> Vec<Case> {
    let ordered = Made::Ordered(millis::<UuidV7>);
    let ids = Arc::new(UuidV7::generator().expect("a generator"));
    vec![
        Case::one(
            "uuid-v7/one/1-thread/idgen",
            "time is cached by a ticker thread and at most one tick old; ids strictly increase \
             across all threads; draws 54 bits from a CSPRNG for each id; a forked child gets \
             different random bits",
            ordered,
            move || ids.generate().expect("an id"),
            |id| id.into(),
        ),
        Case::one(
            "uuid-v7/one/1-thread/idgen-generate",
            "like `idgen`, but calls `UuidV7::generate()`",
            ordered,
            UuidV7::generate,
            |id| id.into(),
        ),
        Case::one(
            uuid_row!("uuid-v7/one/1-thread/uuid"),
            "reads the clock for each id; a lock keeps ids in order across all threads; random \
             bits as in `uuid-v4/one`",
            ordered,
            Uuid::now_v7,
            |id| id.as_u128(),
        ),
        Case::one(
            "uuid-v7/one/1-thread/fast-uuid-v7",
            "time comes from the processor's time-stamp counter; ids increase only within each \
             thread; 56 random bits that are not cryptographically secure",
            ordered,
            fast_uuid_v7::gen_id_with_count,
            |id| id,
        ),
    ]
}

fn v7_and_own_scheme() -> [Case; 3] {
    let typed = Ids::<Event>::from_env().expect("a handle");
    let any = AnyIds::without_lease(Recipe::of(Scheme::of::<Event>())).expect("a handle");
    [
        Case::handle::<UuidV7>("uuid-v7/one/1-thread", HANDLE, Made::Ordered(millis::<UuidV7>)),
        Case::one(
            "uuid-v7/one/1-thread/idgen-own-type",
            "like `idgen-ids`, for a type with the layout `tick=44:sequence=20:random=64`",
            Made::Ordered(millis::<Event>),
            move || typed.generate().expect("an id"),
            |id| id.into(),
        ),
        Case::one(
            "uuid-v7/one/1-thread/idgen-own-file",
            "like `idgen-own-type`, but the layout is known only at run time, as from a file",
            Made::Ordered(millis::<Event>),
            move || any.generate().expect("an id").word(),
            |id| id,
        ),
    ]
}

/// A handle with and without metrics, shared by this many threads.
fn v7_with_metrics(threads: u32) -> [Case; 2] {
    let bare = Ids::<UuidV7>::from_env().expect("a handle");
    let measured = bare.clone().measured(&Metrics::new(), "orders");
    [
        v7_shared(threads, "idgen-ids", "the handle `Ids`, without metrics", move || {
            bare.generate().expect("an id").into()
        }),
        v7_shared(threads, "idgen-metered", METERED, move || {
            measured.generate().expect("an id").into()
        }),
    ]
}

fn v7_shared(
    threads: u32,
    maker: &str,
    carries: &'static str,
    make: impl Fn() -> u128 + Clone + Send + Sync + 'static,
) -> Case {
    let group = if threads == 1 { "1-thread".into() } else { format!("{threads}-threads") };
    let sample = make.clone();
    let run = move |calls| on_threads(threads, calls, &|| look(&make()));
    let contender = Contender::timing(format!("uuid-v7/metrics/{group}/{maker}"), 1, run);

    let made = Made::Timed(millis::<UuidV7>);
    Case::of_ids(contender.at_least(TOGETHER), carries, made, move || sample_on(threads, &sample))
}

/// Versions 1 and 6, with a given node and with random nodes.
fn timed_versions<S: IdScheme<Word = u128>>(
    scheme: &str,
    with_node: Builder<S>,
    random: Builder<S>,
    made: Made,
    peer: fn() -> Uuid,
) -> Vec<Case> {
    let ids: Arc<Shared<S>> = Arc::new(with_node.shared().expect("a generator"));
    let tailed: Arc<Tailed<S>> = Arc::new(random.tailed().expect("a generator"));
    let name = |maker| format!("{scheme}/one/1-thread/{maker}");
    let timed = Made::Timed(millis::<S>);
    vec![
        Case::one(
            &name("idgen"),
            "time is cached by a ticker thread and at most 1 ms old; timestamps strictly increase; \
             ids cannot run far ahead of the clock; the caller chooses the node; a forked child \
             issues no ids until it has its own time window",
            made,
            move || ids.generate().expect("an id"),
            |id: Id<S>| id.into(),
        ),
        Case::one(
            &name("idgen-random"),
            "like `idgen`, but each id has a random node; a forked child gets different random \
             bits",
            made,
            move || tailed.generate().expect("an id"),
            |id: Id<S>| id.into(),
        ),
        Case::handle::<S>(
            &format!("{scheme}/one/1-thread"),
            "like `idgen-random`, through the handle `Ids`",
            made,
        ),
        // The `uuid` crate does not always return version 6 ids in order. So this case uses
        // `timed`, which requires distinct ids but not increasing ones.
        Case::one(
            &name(uuid_row!("uuid")),
            "reads the clock for each id; the caller chooses the node; all threads share one \
             counter",
            timed,
            peer,
            |id| id.as_u128(),
        ),
    ]
}
