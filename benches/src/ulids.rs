//! Benchmarks of monotonic ULIDs. They increase within a millisecond too.

use std::sync::Arc;

use ferroid::generator::LockMonoUlidGenerator;
use ferroid::generator::thread_local::cached::Ulid as FerroidUlid;
use ferroid::id::ULID;
use ferroid::rand::ThreadRandom;
use ferroid::time::CachedClock;
use idgen::generator::Generator;
use idgen::wide::Ulid;

use crate::case::{Case, Made, millis};

pub fn cases() -> Vec<Case> {
    let ordered = Made::Ordered(millis::<Ulid>);
    let shared = Arc::new(Ulid::generator().expect("a generator"));
    let ours = "time is cached by a ticker thread and at most one tick old; ids increase only within \
        each thread; draws 80 bits from a CSPRNG for each new millisecond; a forked child gets different random bits";
    vec![
        Case::handle::<Ulid>(
            "ulid/one/monotonic",
            "like `idgen-generate`, through the handle `Ids`",
            ordered,
        ),
        Case::owned(
            "ulid/one/monotonic/idgen",
            ours,
            ordered,
            || {
                let mut ids = Ulid::monotonic().expect("a generator");
                move || ids.try_next().expect("an id")
            },
            |id| id.into(),
        ),
        Case::one(
            "ulid/one/monotonic/idgen-shared",
            "like `idgen`, but ids increase across all threads",
            ordered,
            move || shared.generate().expect("an id"),
            |id| id.into(),
        ),
        Case::one(
            "ulid/one/monotonic/idgen-generate",
            "calls `Ulid::generate()`; time is cached by a ticker thread and at most one tick old; \
             ids increase across all threads; draws 60 bits from a CSPRNG for each id; a forked \
             child gets different random bits",
            ordered,
            Ulid::generate,
            |id| id.into(),
        ),
        Case::one(
            "ulid/one/monotonic/ferroid",
            "calls cached::Ulid::new_ulid_mono; time is cached by a thread; ids increase only \
             within each thread; a forked child continues with a copy of the parent's state",
            ordered,
            || FerroidUlid::new_ulid_mono(|_| std::thread::yield_now()),
            |id| id.to_raw(),
        ),
        Case::owned(
            "ulid/one/monotonic/ferroid-lock",
            "like `ferroid`, but `LockMonoUlidGenerator` keeps ids in order across all threads",
            ordered,
            || {
                let peer = LockMonoUlidGenerator::<ULID, _, _>::new(
                    <CachedClock>::default(),
                    ThreadRandom,
                );
                move || peer.try_next_id(|_| std::thread::yield_now()).expect("an id")
            },
            |id| id.to_raw(),
        ),
        Case::one(
            "ulid/one/monotonic/ferroid-unordered",
            "calls cached::Ulid::new_ulid, which draws new bits for each id; ids have no order \
             within a millisecond",
            Made::Timed(millis::<Ulid>),
            FerroidUlid::new_ulid,
            |id| id.to_raw(),
        ),
        Case::owned(
            "ulid/one/monotonic/ulid",
            "reads the clock for each id; ids increase; a forked child continues with a copy of \
             the parent's state",
            ordered,
            || {
                let mut peer = ulid::Generator::new();
                move || peer.generate().expect("an id")
            },
            |id| id.0,
        ),
    ]
}
