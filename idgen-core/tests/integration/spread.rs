//! The setting `spread`: even remainders, order and capacity.

use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::ScriptedClock;
use idgen_core::generator::{BuildError, Builder, ErasedGenerator};
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, Timebase, UnixTime};

const TICK: Duration = Duration::from_millis(1);

fn clock() -> Arc<ScriptedClock> {
    Arc::new(ScriptedClock::at(UnixTime::from_seconds(1_000)))
}

/// Without drift, the generator cannot make up for a skipped number in the next tick.
fn spread(
    layout: &str,
    clock: &Arc<ScriptedClock>,
) -> Result<Box<dyn ErasedGenerator>, BuildError> {
    let layout = layout.parse().unwrap();
    let timebase = Some(Timebase::new(UnixTime::EPOCH, TICK));
    let scheme = Scheme { name: Name::new("mine"), layout, timebase, text: Form::Decimal };
    let builder = Builder::of(scheme).clock(Arc::clone(clock)).max_drift(Duration::ZERO);
    builder.node(3).spread(true).erased()
}

fn assert_even_and_in_order(ids: &[u128]) {
    assert!(ids.is_sorted_by(|a, b| a < b));
    for shards in 2..=64 {
        let mut counts = vec![0_usize; shards];
        ids.iter().for_each(|id| counts[usize::try_from(id % shards as u128).unwrap()] += 1);
        let mean = ids.len() / shards;
        assert!(counts.iter().all(|it| it.abs_diff(mean) < mean / 5), "{counts:?}");
    }
}

#[test]
fn remainders_are_even_at_every_rate() {
    for (pause, burst) in
        [(3_600_000, 1), (100, 1), (1, 1), (1, 3), (7, 100), (1, 3_000), (1, 5_000)]
    {
        let clock = clock();
        let ids = spread("41:10:12", &clock).unwrap();
        let mut made = Vec::new();
        while made.len() < 50_000 {
            clock.advance(TICK * pause);
            made.extend((0..burst).map(|_| ids.generate_word().unwrap()));
        }
        assert_even_and_in_order(&made);
    }
}

#[test]
fn the_first_ids_of_many_runs_are_even() {
    let clock = clock();
    let first = |_| spread("41:10:12", &clock).unwrap().generate_word().unwrap() % 64;
    assert_eq!((0..1_000).map(first).collect::<std::collections::HashSet<_>>().len(), 64);
}

#[test]
fn a_busy_generator_keeps_its_capacity() {
    let clock = clock();
    let ids = spread("41:10:12", &clock).unwrap();
    let counts = [(); 5].map(|()| {
        clock.advance(TICK);
        std::iter::from_fn(|| ids.try_generate_word().ok()).count()
    });
    assert!(counts[0] > 2_048 && counts[1..] == [4_096; 4], "{counts:?}");
}

#[test]
fn a_layout_that_cannot_be_spread_says_why() {
    for (layout, why) in [("tick=41:sequence=12:node=10", "the node id"), ("41:16:6", "7 bits")] {
        let error = spread(layout, &clock()).err().unwrap().to_string();
        assert!(error.contains(why), "{error}");
    }
}
