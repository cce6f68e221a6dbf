//! The lock of `SharedMonotonic`, which the ids of `Ulid::generator` pass.

use idgen_core::generator::{Generator, Monotonic};
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::random::RandomSource;
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase};
use loom::sync::Arc;
use loom::sync::atomic::{AtomicU64, Ordering};
use loom::thread;

use super::{SetTicks, explore};

enum Event {}

impl IdScheme for Event {
    type Word = u128;
    const NAME: &'static str = "event";
    const LAYOUT: Layout = Layout::new(
        128,
        &[
            Field::new(Kind::Tick, 48),
            Field::new(Kind::Random, 16).named("high"),
            Field::new(Kind::Random, 64).named("low"),
        ],
    );
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Hex;
}

/// Always draws these bits.
struct Fixed(u128);

impl RandomSource for Fixed {
    fn fill(&self, words: &mut [u128]) {
        words.fill(self.0);
    }
}

/// One thread adds 1 while the other begins a new tick. The second id carries into the high half.
#[test]
fn loom_monotonic_ids_are_distinct_and_whole() {
    const FIRST: u128 = u64::MAX as u128 - 1;
    explore(|| {
        let ticks = std::sync::Arc::new(SetTicks(AtomicU64::new(1)));
        let ids = Arc::new(Monotonic::<Event, _, _>::from(ticks.clone(), Fixed(FIRST)).shared());
        let first = ids.try_generate().unwrap();
        let other = Arc::clone(&ids);
        let thread = thread::spawn(move || [(); 2].map(|()| other.try_generate().unwrap()));
        let before_tick = ids.try_generate().unwrap();
        ticks.0.store(2, Ordering::Relaxed);
        let here = [before_tick, ids.try_generate().unwrap()];
        let there = thread.join().unwrap();
        assert!(here.is_sorted() && there.is_sorted() && here[1].tick() == 2);

        let mut all = [&[first][..], &here, &there].concat();
        all.sort_unstable();
        for tick in all.chunk_by(|one, other| one.tick() == other.tick()) {
            let counts = tick.iter().map(|id| id.parts().payload);
            assert!(counts.eq((FIRST..).take(tick.len())), "{all:?}");
        }
    });
}
