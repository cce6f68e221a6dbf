//! Schemes with a computed field: `Ids` fills it last, and every way to read an id verifies it.

use std::collections::HashSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use idgen::generator::{Builder, ErasedGenerator, Shared};
use idgen::layout::{Field, Kind, Layout, LayoutError, Parts, WordError};
use idgen::prelude::*;
use idgen::text::Form;
use idgen::{Name, ParseIdError, Recipe, Scheme, TimeRangeError, Timebase, UnixTime};
use idgen_bench::{Contender, Plan, compare};
use idgen_testkit::{Fault, Machine, any_scheme, create_test_generator};
use tempfile::tempdir;

use super::{block_on, quick_lease};

const NOON: UnixTime = UnixTime::from_seconds(1_767_268_800);
const CHECK: Field = Field::new(Kind::Computed, 4).named("check");
const WRONG_CHECK: WordError = WordError::Computed { field: Name::new("check") };

const FLAKE: Layout = Layout::new(
    64,
    &[
        Field::new(Kind::Unused, 1),
        Field::new(Kind::Tick, 41),
        Field::new(Kind::Node, 8),
        Field::new(Kind::Sequence, 10),
        CHECK,
    ],
);

/// Defines a scheme with the snowflake's epoch and tick.
macro_rules! computed {
    ($Scheme:ident, $Word:ty, $layout:expr, $compute:expr) => {
        enum $Scheme {}

        impl IdScheme for $Scheme {
            type Word = $Word;
            const NAME: &'static str = "checked";
            const LAYOUT: Layout = $layout;
            const TIMEBASE: Option<Timebase> = Snowflake::TIMEBASE;
            const TEXT: Form = Form::Decimal;

            fn compute(word: $Word) -> $Word {
                $compute(word)
            }
        }
    };
}

computed!(Checked, u64, FLAKE, |word| word % 13);

// It tries to overwrite the whole id, and never gives the same result twice in a row.
computed!(Hostile, u64, FLAKE, |_| {
    static CALLS: AtomicU64 = AtomicU64::new(0);
    u64::MAX - CALLS.fetch_add(1, Ordering::Relaxed) % 7
});

computed!(
    Photo,
    u64,
    Layout::new(
        64,
        &[
            Field::new(Kind::Tick, 41),
            Field::new(Kind::Node, 2),
            Field::new(Kind::Sequence, 8),
            Field::new(Kind::Data, 4).named("shard"),
            Field::new(Kind::Random, 5),
            CHECK,
        ],
    ),
    |word| word % 13
);

computed!(
    Event,
    u128,
    Layout::new(
        128,
        &[
            Field::new(Kind::Tick, 44),
            Field::new(Kind::Sequence, 16),
            Field::new(Kind::Random, 64),
            CHECK,
        ],
    ),
    |word| word % 13
);

fn assert_valid(words: impl IntoIterator<Item: Into<u128>>) {
    for word in words {
        let word = word.into();
        assert_eq!(word & 15, (word & !15) % 13, "{word}");
    }
}

/// Takes ids in every way, and more than one tick has.
fn by_every_call<S: IdScheme>(ids: &Ids<S>) -> Vec<Id<S>> {
    let mut all: Vec<_> = (0..1_500).map(|_| ids.generate().unwrap()).collect();
    all.extend(ids.try_generate());
    all.push(block_on(ids.generate_async()).unwrap());
    all.extend(ids.generate_batch(3_000).unwrap());
    all.extend(block_on(ids.generate_batch_async(3_000)).unwrap());
    all
}

fn leased<S: IdScheme>(folder: &tempfile::TempDir) -> Ids<S> {
    Ids::start(quick_lease(Scheme::of::<S>(), folder)).unwrap()
}

#[test]
fn every_call_fills_the_field_under_a_lease() {
    let folder = tempdir().unwrap();
    let one = leased::<Checked>(&folder);
    let other = leased::<Checked>(&folder);
    assert_ne!(one.node().unwrap(), other.node().unwrap());

    for ids in [one, other, Ids::for_test(7)] {
        let all = by_every_call(&ids);
        assert!(all.is_sorted_by(|earlier, later| earlier < later));
        assert_valid(all);
    }
}

#[test]
fn the_field_covers_data_and_random_bits() {
    let folder = tempdir().unwrap();
    for photos in [leased::<Photo>(&folder), Ids::for_test(7)] {
        let mut all = by_every_call(&photos.for_shard(9).unwrap());
        all.push(photos.generate_for(9).unwrap());
        all.push(block_on(photos.generate_for_async(9)).unwrap());

        assert!(all.iter().all(|id| id.field("shard") == Some(9)));
        assert_valid(all);
    }
}

#[test]
fn ids_without_a_lease_have_the_field_too() {
    assert_valid(by_every_call(&Ids::<Event>::from_env().unwrap()));
    assert_valid((0..100).map(|_| Id::<Event>::at(NOON).unwrap()));
}

#[test]
fn the_low_level_generators_fill_the_field_for_waiting_threads() {
    let ids = Shared::<Checked>::builder().node(1).shared().unwrap();

    thread::scope(|scope| {
        scope.spawn(|| assert_valid((0..20_000).filter_map(|_| ids.generate().ok())));
        scope.spawn(|| assert_valid((0..20_000).filter_map(|_| ids.generate_word().ok())));
        scope.spawn(|| {
            let mut words = vec![0; 20_000];
            let filled = ids.fill_words(&mut words).err().map_or(20_000, |failed| failed.filled);
            assert_valid(words[..filled].iter().copied());
        });
    });
    assert_valid(create_test_generator::<Checked>(7, NOON).generate_batch(100).unwrap());
}

#[test]
fn no_compute_repeats_or_reorders_ids() {
    let folder = tempdir().unwrap();
    let all = by_every_call(&leased::<Hostile>(&folder));
    assert!(all.is_sorted_by(|earlier, later| earlier.word() >> 4 < later.word() >> 4));

    let mut machine = Machine::<Ids<Hostile>>::new();
    let mut seen = HashSet::new();
    for _ in 0..3 {
        let batch = machine.ids().generate_batch(2_000).unwrap();
        assert!(batch.iter().all(|id| seen.insert(id.word() >> 4)));
        machine.apply(Fault::CrashAndRewind);
    }
}

#[test]
fn a_finer_layout_cannot_count_in_the_field() {
    let finer = "unused=1:tick=41:node=8:sequence=14".parse().unwrap();
    let refused = Builder::<Hostile>::new().node(1).refined(finer).shared().unwrap_err();
    assert!(refused.to_string().contains("does not refine"), "{refused}");
}

#[test]
fn every_way_to_read_an_id_rejects_a_wrong_field() {
    let ids = Ids::<Checked>::for_test(7);
    let id = ids.generate().unwrap();
    assert_eq!(id.to_string().parse(), Ok(id));
    assert_eq!(Id::stamped(id.word() ^ 5), id);

    for wrong in (1..16).map(|change| id.word() ^ change) {
        let wrong_text = Err(ParseIdError::Word(WRONG_CHECK));
        assert_eq!(ids.parse(&wrong.to_string()), wrong_text);
        assert_eq!(Id::parse_as(&Form::Base62.encode(wrong), Form::Base62), wrong_text);

        assert_eq!(ids.id_of(wrong), Err(WRONG_CHECK));
        assert_eq!(Id::<Checked>::from_bytes(wrong.to_be_bytes()), Err(WRONG_CHECK));
        assert_eq!(Id::<Checked>::try_from(wrong.cast_signed()), Err(WRONG_CHECK.into()));
    }
}

#[cfg(feature = "serde")]
#[test]
fn json_rejects_a_wrong_field() {
    let id = Ids::<Checked>::for_test(7).generate().unwrap();
    assert_eq!(serde_json::from_str::<Id<Checked>>(&format!("\"{id}\"")).unwrap(), id);

    let wrong = format!("\"{}\"", id.word() ^ 1);
    let error = serde_json::from_str::<Id<Checked>>(&wrong).unwrap_err();
    assert!(error.to_string().contains("field 'check' does not match"), "{error}");
}

#[test]
fn a_range_covers_every_id_of_its_time() {
    let tick = Id::<Checked>::first_at(NOON).unwrap().tick();
    let least = Id::<Checked>::from_parts(Parts { tick, ..Parts::default() }).unwrap();
    let greatest = Id::from_parts(Parts { tick, node: 255, sequence: 1_023, payload: 0 }).unwrap();
    assert_valid([least, greatest]);

    let next_tick = UnixTime::from_millis(1_767_268_800_001);
    assert_eq!(Id::between(NOON, next_tick), Ok(Some(least..=greatest)));

    let words = Scheme::of::<Checked>().words_at(NOON).unwrap();
    assert_eq!(words, u128::from(least) & !15..=u128::from(greatest) | 15);
}

#[test]
fn code_that_does_not_know_the_type_refuses_the_scheme() {
    let checked = Scheme::of::<Checked>();
    let event = Scheme::of::<Event>();
    let refusals = [
        Builder::of(checked).node(1).any().unwrap_err().to_string(),
        Recipe::of(checked).check().unwrap_err().to_string(),
        AnyIds::without_lease(Recipe::of(event)).unwrap_err().to_string(),
    ];
    for refusal in refusals {
        assert!(refusal.contains("'check' of the checked layout is computed"), "{refusal}");
    }

    assert_eq!(checked.parse("16"), Err(ParseIdError::NeedsType));
    assert_eq!(event.at(NOON), Err(TimeRangeError::NeedsType { scheme: event.name }));
    assert_eq!(FLAKE.to_string().parse::<Layout>(), Err(LayoutError::ComputedInText));
}

#[test]
fn the_field_must_be_last() {
    let layout = Layout::try_new(64, &[CHECK, Field::new(Kind::Tick, 60)]);
    assert_eq!(layout, Err(LayoutError::ComputedNotLast { name: CHECK.name() }));
}

#[test]
fn the_testkit_and_the_harness_take_the_scheme() {
    any_scheme::<Checked>();

    let ids = Shared::<Checked>::builder().node(1).shared().unwrap();
    let figures = compare(&mut [Contender::generating(&ids)], &Plan::QUICK, || ());
    assert_eq!(figures[0].layout_limit(), Some(1_024_000.0));
}

#[test]
#[should_panic = "it must depend only on its argument"]
fn the_testkit_fails_a_compute_with_two_results() {
    idgen_testkit::scheme::<Hostile>();
}

#[test]
#[ignore = "is slow: scripts/test --thorough lease"]
fn thorough_the_testkit_takes_the_field_beside_random_bits() {
    any_scheme::<Photo>();
    any_scheme::<Event>();
}
