//! Tests that `drawn` detects generators whose bits are not random.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use idgen_core::generator::{BuildError, Drawn};
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::random::RandomSource;
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase};
use idgen_testkit::{Order, SplitMix64, drawn};

enum Token {}

impl IdScheme for Token {
    type Word = u64;
    const NAME: &'static str = "token";
    const LAYOUT: Layout = Layout::new(64, &[Field::new(Kind::Random, 64)]);
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Hex;
}

/// A source with predictable bits, which depend only on the seed.
struct Seeded(Mutex<SplitMix64>);

impl Seeded {
    fn new(seed: u64) -> Self {
        Self(Mutex::new(SplitMix64::new(seed)))
    }
}

impl RandomSource for Seeded {
    fn fill(&self, words: &mut [u128]) {
        let mut random = self.0.lock().unwrap();
        words.fill_with(|| random.next_u64().into());
    }
}

fn verdict_of_independent(order: Option<Order>, seed: impl Fn() -> u64) -> Option<String> {
    let run = std::panic::AssertUnwindSafe(|| {
        drawn(order, |_| Ok::<_, BuildError>(Drawn::<Token, _>::from(Seeded::new(seed()))));
    });
    std::panic::catch_unwind(run).err()?.downcast::<String>().ok().map(|message| *message)
}

#[test]
fn independent_generators_with_the_same_seed_are_detected() {
    let seeds = AtomicU64::new(0);
    let distinct = || SplitMix64::new(seeds.fetch_add(1, Ordering::Relaxed)).next_u64();
    assert_eq!(verdict_of_independent(None, distinct), None);
    let same = verdict_of_independent(None, || 7).unwrap();
    assert!(same.contains("was issued twice"), "{same}");
    let order = verdict_of_independent(Some(Order::Strict), distinct).unwrap();
    assert!(order.contains("out of order"), "{order}");
}
