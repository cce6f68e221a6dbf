//! The checks must pass the correct generator of each layout that can keep its promise.

use core::time::Duration;

use idgen_core::blueprint::Blueprint;
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Name, Scheme, Timebase, UnixTime};
use idgen_testkit::{Promise, any_layout, any_scheme, generator};
use proptest::prelude::*;
use proptest::sample::select;

/// A scheme without a sequence, whose tick has this many bits and microseconds.
enum Sparse<const BITS: u8, const MICROS: u64> {}

impl<const BITS: u8, const MICROS: u64> IdScheme for Sparse<BITS, MICROS> {
    type Word = u64;
    const NAME: &'static str = "sparse";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 54 - BITS),
            Field::new(Kind::Tick, BITS),
            Field::new(Kind::Node, 10),
        ],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_micros(MICROS)));
    const TEXT: Form = Form::Decimal;
}

/// Layouts of up to 128 bits. Each kind is absent or has one or two fields, and they are in any order.
fn layouts(most_sequence_bits: u32) -> impl Strategy<Value = Layout> {
    let maybe = |most: u32| prop_oneof![Just(0), 1..=most].boxed();
    let seldom = |most: u32| prop_oneof![3 => Just(0), 1 => 1..=most].boxed();
    let tick = prop_oneof![1 => Just(0), 12 => 12..=64_u32].boxed();
    let random = prop_oneof![4 => Just(0), 1 => 1..=128_u32, 1 => Just(128)].boxed();
    let sums = [tick, maybe(16), maybe(most_sequence_bits), seldom(16), seldom(4), random];
    let counts = prop::array::uniform6(select(&[1, 1, 1, 2][..]));
    let fields = (select(&[64, 128][..]), sums, counts).prop_map(|(mut room, sums, counts)| {
        let kinds = ["tick", "node", "sequence", "data", "=1", "random"];
        let mut fields = Vec::new();
        for ((kind, sum), count) in kinds.into_iter().zip(sums).zip(counts) {
            let mut left = sum.min(room);
            let widest = left.div_ceil(count).min(64);
            room -= left;
            while left > 0 {
                fields.push(format!("f{}({kind})={}", fields.len(), widest.min(left)));
                left -= widest.min(left);
            }
        }
        fields
    });
    let in_order = fields.clone().boxed();
    let fields = prop_oneof![in_order, fields.prop_shuffle()];
    fields.prop_filter_map("1 to 12 fields", |it| it.join(":").parse().ok())
}

/// Schemes that open, and can keep their promise. Without a lease, a warning says that they cannot.
fn schemes(most_sequence_bits: u32) -> impl Strategy<Value = Scheme> {
    let nanos = select(&[1, 1_000, 1_000_000, 10_000_000, 1_000_000_000, 86_400_000_000_000][..]);
    let parts = (layouts(most_sequence_bits), prop::option::weighted(0.9, nanos));
    parts.prop_filter_map("keeps its promise", |(layout, nanos)| {
        let tick = if layout.tick_bits() > 0 { nanos.map(Duration::from_nanos) } else { None };
        let timebase = tick.map(|tick| Timebase::new(UnixTime::from_seconds(1_600_000_000), tick));
        let scheme = Scheme { name: Name::new("own"), layout, timebase, text: Form::Hex };
        let keeps_promise = |it: Blueprint| it.method().needs_lease() || it.warnings().is_empty();
        Blueprint::new(scheme).is_ok_and(keeps_promise).then_some(scheme)
    })
}

fn cases(cases: u32) -> ProptestConfig {
    ProptestConfig { cases, max_shrink_iters: 0, ..ProptestConfig::default() }
}

proptest! {
    #![proptest_config(cases(4))]

    /// Ticks with few ids are quick to fill.
    #[test]
    fn prop_a_correct_generator_passes(scheme in schemes(6)) {
        any_layout(scheme);
    }
}

proptest! {
    #![proptest_config(cases(60))]

    #[test]
    #[ignore = "is slow: scripts/test --thorough lease"]
    fn thorough_prop_a_correct_generator_passes(scheme in schemes(32)) {
        any_layout(scheme);
    }
}

/// Such a batch uses up many ticks. After a step back, the generator is far ahead of the clock.
#[test]
fn the_ids_of_a_failed_batch_count_from_the_tick_of_that_batch() {
    generator(Promise::STRICT, |setup| setup.builder::<Sparse<53, 1>>().shared());
}

#[test]
#[ignore = "is slow: scripts/test --thorough lease"]
fn thorough_types_without_a_sequence_pass() {
    any_scheme::<Sparse<53, 1>>();
    any_scheme::<Sparse<41, 1_000>>();
}
