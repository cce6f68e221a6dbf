//! Benchmarks of 128-bit ids with a time in nanoseconds, from a generator that all threads share.

use std::sync::Arc;

use idgen::clock::CounterClock;
use idgen::generator::{Builder, Generator};
use idgen::wide::Nano128;
use idgen_bench::{Contender, look, on_threads};

use crate::case::{Case, Made, TOGETHER, millis, sample_on};
use crate::leased;

pub fn cases() -> Vec<Case> {
    let carries = "like `idgen-cached`, through the handle `Ids`, with a lease";
    let handle = leased::handle::<Nano128>("nano128/one/1-thread/idgen-ids", carries);
    [1, 2].into_iter().flat_map(on).chain([handle]).collect()
}

fn on(threads: u32) -> Vec<Case> {
    fn case(
        threads: u32,
        maker: &str,
        carries: &'static str,
        millis: fn(u128) -> u64,
        make: impl Fn() -> u128 + Clone + Send + Sync + 'static,
    ) -> Case {
        let group = if threads == 1 { "1-thread".into() } else { format!("{threads}-threads") };
        let name = format!("nano128/one/{group}/{maker}");
        let sample = make.clone();
        let contender = if threads == 1 {
            Contender::calling(name, make)
        } else {
            let run = move |calls| on_threads(threads, calls, &|| look(&make()));
            Contender::timing(name, 1, run).at_least(TOGETHER)
        };
        let made = if threads == 1 { Made::Ordered(millis) } else { Made::Timed(millis) };
        Case::of_ids(contender, carries, made, move || sample_on(threads, &sample))
    }
    let build = || Builder::<Nano128>::new().node(7);
    let clock = Arc::new(build().clock(CounterClock::new()).ticked().expect("a generator"));
    let cached = Arc::new(build().ticked().expect("a generator"));
    let nulid = Arc::new(nulid::Generator::new());
    let ours = |time| match time {
        "clock" => {
            "reads the processor's time-stamp counter for each id, and the wall clock every \
             millisecond; ids strictly increase across all threads; each id is checked against the \
             limits on its time (horizon and window); a forked child issues no ids until it has \
             its own time window"
        }
        _ => "like `idgen-clock`, but time is cached by a ticker thread and at most 1 ms old",
    };
    vec![
        case(threads, "idgen-clock", ours("clock"), millis::<Nano128>, move || {
            clock.generate().expect("an id").into()
        }),
        case(threads, "idgen-cached", ours("cached"), millis::<Nano128>, move || {
            cached.generate().expect("an id").into()
        }),
        case(
            threads,
            "nulid",
            "reads the processor's time-stamp counter for each id, and the wall clock only once; \
             ids strictly increase across all threads; draws 60 random bits for each new \
             nanosecond",
            |word| u64::try_from((word >> 60) / 1_000_000).expect("a time of this age"),
            move || nulid.generate().expect("an id").as_u128(),
        ),
    ]
}
