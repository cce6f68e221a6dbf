//! Ids for a shard that the caller gives.

use std::collections::HashSet;
use std::thread;
use std::time::Duration;

use idgen::generator::ErasedGenerator;
use idgen::layout::{Field, Kind, Layout};
use idgen::prelude::*;
use idgen::text::Form;
use idgen::{ErrorKind, GenerateError, Recipe, Stall, Timebase};
use proptest::prelude::*;
use tempfile::tempdir;

use super::block_on;

/// Eight shards, between the tick and the node id.
enum Eight {}

impl IdScheme for Eight {
    type Word = u64;
    const NAME: &'static str = "eight";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Tick, 42),
            Field::new(Kind::Data, 3).named("shard"),
            Field::new(Kind::Node, 8),
            Field::new(Kind::Sequence, 11),
        ],
    );
    const TIMEBASE: Option<Timebase> = Sharded::TIMEBASE;
    const TEXT: Form = Form::Decimal;
}

/// Makes ids for a shard, in one of the ways that a handle has.
fn ids_for<S: IdScheme>(ids: &Ids<S>, shard: u64, way: u8) -> Vec<Id<S>> {
    let own = || ids.for_shard(shard).unwrap();
    match way {
        0 => vec![ids.generate_for(shard).unwrap()],
        1 => vec![block_on(ids.generate_for_async(shard)).unwrap()],
        2 => vec![own().generate().unwrap(), block_on(own().generate_async()).unwrap()],
        3 => own().generate_batch(70).unwrap(),
        _ => block_on(own().generate_batch_async(70)).unwrap(),
    }
}

/// Two threads on each of two replicas make the same calls.
#[test]
fn prop_replicas_repeat_no_id_in_any_shard() {
    let folder = tempdir().unwrap();
    let builder = Ids::<Sharded>::builder().max_wait(Duration::from_secs(60));
    let replicas = [(); 2].map(|()| builder.clone().open(folder.path().to_str().unwrap()).unwrap());
    let config = ProptestConfig { cases: 24, failure_persistence: None, ..Default::default() };
    let shards = prop_oneof![Just(0), Just(1_023), 0..Sharded::SHARDS];
    proptest!(config, |(calls in proptest::collection::vec((shards, 0..5_u8), 1..30))| {
        let work = |ids| {
            let checked = |&(shard, way)| {
                let made = ids_for::<Sharded>(ids, shard, way);
                assert!(made.iter().all(|&id| Sharded::shard_of_id(id) == shard));
                made
            };
            calls.iter().flat_map(checked).collect::<Vec<_>>()
        };
        let made = thread::scope(|scope| {
            let threads = [0, 0, 1, 1].map(|replica| {
                let ids = &replicas[replica];
                scope.spawn(move || work(ids))
            });
            threads.map(|thread| thread.join().unwrap())
        });
        prop_assert!(made.iter().all(|ids| ids.is_sorted()));
        let all = made.concat();
        prop_assert_eq!(all.iter().collect::<HashSet<_>>().len(), all.len());
    });
}

#[test]
fn a_scheme_of_your_own_can_choose_other_widths() {
    let folder = tempdir().unwrap();
    for ids in [Ids::<Eight>::open(folder.path().to_str().unwrap()).unwrap(), Ids::for_test(7)] {
        for way in 0..5 {
            assert!(ids_for(&ids, 5, way).iter().all(|id| id.field("shard") == Some(5)));
        }
        let error = ids.generate_for(8).unwrap_err();
        assert_eq!(error.to_string(), "shard 8 is not in 0..=7 for the eight layout");
    }
}

#[test]
fn a_call_without_a_shard_is_refused() {
    let folder = tempdir().unwrap();
    let typed = Ids::<Sharded>::for_test(7);
    let any = AnyIds::open("sharded", folder.path().to_str().unwrap()).unwrap();
    let errors: [GenerateError; 9] = [
        typed.generate().unwrap_err(),
        block_on(typed.generate_async()).unwrap_err(),
        typed.generate_batch(2).unwrap_err().error,
        block_on(typed.generate_batch_async(2)).unwrap_err().error,
        any.generate().unwrap_err(),
        any.generate_word().unwrap_err(),
        block_on(any.generate_async()).unwrap_err(),
        any.generate_batch(2).unwrap_err().error,
        block_on(any.fill_part_async(&mut [0], |_| Duration::ZERO)).unwrap_err(),
    ];
    for error in errors {
        assert!(error.kind() == ErrorKind::Invalid && error.to_string().contains("generate_for"));
    }
    assert_eq!(
        (typed.try_generate(), any.try_generate()),
        (Err(Stall::NoShard), Err(Stall::NoShard))
    );
    assert_eq!(any.try_fill_words(&mut [0]), Err(Stall::NoShard));
    assert_eq!(typed.generate_batch(0).unwrap(), []);
    assert_eq!(any.generate_for(42).unwrap().field("shard"), Some(42));
    assert_eq!(any.for_shard(43).unwrap().try_generate().unwrap().field("shard"), Some(43));

    assert!(Recipe::load("sharded").unwrap_err().to_string().contains("generate_for"));
    let recipe = Recipe::of(*any.scheme());
    assert!(recipe.check().is_err() && recipe.generator().is_err());
}

#[test]
fn other_schemes_take_no_shard() {
    let error = Ids::<Instagram>::for_test(7).generate_for(7).unwrap_err();
    assert!(error.kind() == ErrorKind::Invalid && error.to_string().contains("sharded scheme"));
    assert!(AnyIds::for_test("uuid-v7", 7).unwrap().for_shard(0).is_err());
}
