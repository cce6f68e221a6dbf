//! Schemes of your own, as types and as files.

use std::collections::HashSet;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen::config::validate_config;
use idgen::layout::{Field, Kind, Layout};
use idgen::prelude::*;
use idgen::text::Form;
use idgen::{AnyId, ErrorKind, Recipe, Scheme, Stall, Timebase, UnixTime};
use idgen_testkit::any_scheme;
use tempfile::tempdir;

use super::program::{is_program, output_of, program};
use super::{block_on, quick_lease, scheme};

macro_rules! own {
    ($name:ident, $word:ty, $time:expr; $($field:ident: $kind:ident $bits:literal),*) => {
        enum $name {}

        impl IdScheme for $name {
            type Word = $word;
            const NAME: &'static str = "own";
            const LAYOUT: Layout = Layout::new(
                0 $(+ $bits)*,
                &[$(Field::new(Kind::$kind, $bits).named(stringify!($field))),*],
            );
            const TIMEBASE: Option<Timebase> = $time;
            const TEXT: Form = Form::Decimal;
        }
    };
}

const TIME: Option<Timebase> = Snowflake::TIMEBASE;

own!(Order, u64, TIME; tick: Tick 44, node: Node 12, sequence: Sequence 8);
own!(Revision, u64, None; counter: Tick 56, node: Node 8);
own!(Ticket, u64, TIME; sign: Unused 1, tick: Tick 41, node: Node 6, count: Sequence 8, tail: Random 8);
own!(Trace, u128, TIME; tick: Tick 60, noise: Random 50, count: Sequence 8, node: Node 10);
own!(Pin, u64, TIME; tick: Tick 42, node: Node 6, count: Sequence 6, kind: Data 2, shard: Data 8);
own!(Line, u128, None; counter: Tick 60, count: Sequence 20, node: Node 48);
own!(Row, u128, TIME; tick: Tick 60, count: Sequence 20, node: Node 16, shard: Data 32);
own!(Event, u128, TIME; tick: Tick 48, high: Random 16, low: Random 64);
own!(Short, u64, TIME; tick: Tick 42, tail: Random 22);
own!(Token, u128, None; sign: Unused 1, high: Random 63, low: Random 64);
own!(NoNode, u64, TIME; sign: Unused 1, tick: Tick 41, shard: Data 12, sequence: Sequence 10);

fn file_of<S: IdScheme>() -> String {
    let time = match S::TIMEBASE {
        Some(base) => format!("epoch = '{}'\ntick = '1ms'", base.epoch()),
        None if S::LAYOUT.tick_bits() > 0 => "like = 'lamport'".into(),
        None => String::new(),
    };
    format!("[scheme]\nname = 'own'\nlayout = '{}'\n{time}", S::LAYOUT)
}

fn recipe_of<S: IdScheme>() -> Recipe {
    validate_config(&file_of::<S>()).unwrap()
}

/// Opens the type and its file on one folder, and takes ids from both, here and in a forked child.
#[cfg(unix)]
fn assert_alike<S: IdScheme>(is_leased: bool) {
    let layout = S::LAYOUT;
    let folder = tempdir().unwrap();
    let lease = quick_lease(Scheme::of::<S>(), &folder);
    let mut typed = Ids::<S>::start(lease.clone()).unwrap();
    let mut any = AnyIds::start(recipe_of::<S>(), lease).unwrap();
    assert_eq!(any.scheme(), typed.scheme());
    assert_eq!([typed.node().is_some(), any.node().is_some()], [is_leased; 2]);
    for field in layout.data_fields() {
        assert_eq!(typed.generate().unwrap_err(), any.generate().unwrap_err());
        typed = typed.with_field(field.name().as_str(), 3).unwrap();
        any = any.with_field(field.name().as_str(), 3).unwrap();
    }
    let both = || {
        let mut words: Vec<u128> = (0..100).map(|_| typed.generate().unwrap().into()).collect();
        words.extend(typed.generate_batch(100).unwrap().into_iter().map(Into::<u128>::into));
        words.extend((0..100).map(|_| any.generate().unwrap().word()));
        words.extend(any.generate_batch(100).unwrap().into_iter().map(AnyId::word));
        words
    };
    let words = [both(), idgen_testkit::in_child(both), both()].concat();
    assert_eq!(words.iter().collect::<HashSet<_>>().len(), 1_200, "{layout}");
    let nodes: HashSet<_> = words.iter().map(|&word| layout.unpack(word).node).collect();
    assert_eq!(nodes.len(), if is_leased { 4 } else { 1 }, "{layout}");
    for part in words.chunks(100) {
        assert!(part.iter().all(|&word| layout.data_fields().all(|field| field.of(word) == 3)));
        let varying = part.iter().fold(0, |bits, word| bits | word ^ part[0]);
        let tail = layout.fields().iter().rfind(|field| field.kind() == Kind::Random);
        assert!(tail.is_none_or(|field| field.of(varying) == field.max()), "{layout}");
    }
}

#[test]
#[cfg(unix)]
fn a_type_and_a_file_behave_alike_also_in_a_forked_child() {
    idgen_testkit::alone(|| {
        assert_alike::<Order>(true);
        assert_alike::<Revision>(true);
        assert_alike::<Ticket>(true);
        assert_alike::<Trace>(true);
        assert_alike::<Pin>(true);
        assert_alike::<Line>(true);
        assert_alike::<Row>(true);
        assert_alike::<Event>(false);
        assert_alike::<Token>(false);
    });
}

#[test]
#[cfg(unix)]
fn random_bits_do_not_lift_the_limits_of_a_static_node_id() {
    let mut recipe = recipe_of::<Ticket>();
    recipe.settings.node = Some(7);
    recipe.settings.spread = true;
    let before = SystemClock.wall().as_millis();
    let ids = AnyIds::without_lease(recipe).unwrap();
    let batch = ids.generate_batch(50_000).unwrap();
    let [first, last] = [batch[0], batch[49_999]].map(|id| id.time().unwrap().as_millis());
    assert!(first >= before + 10 && last <= SystemClock.wall().as_millis() + 11);
    assert_eq!(
        idgen_testkit::in_child(|| ids.try_generate().iter().map(|id| id.word()).collect()),
        []
    );
}

#[test]
fn time_with_random_bits_stays_near_the_clock() {
    let batch = Ids::<Event>::from_env().unwrap().generate_batch(100_000).unwrap();
    assert!(batch.is_sorted());
    assert!(batch[99_999].time().unwrap().as_millis() <= SystemClock.wall().as_millis() + 3);
}

#[test]
fn a_type_with_a_node_id_can_count_in_its_random_bits() {
    own!(Coarse, u64, TIME; sign: Unused 1, tick: Tick 41, node: Node 6, tail: Random 16);
    scheme!(Counting, u64, Coarse::LAYOUT, Ticket::LAYOUT);
    let folder = tempdir().unwrap();
    let ids = Ids::<Counting>::start(quick_lease(Scheme::of::<Counting>(), &folder)).unwrap();
    let batch = ids.generate_batch(256).unwrap();
    assert!(batch.is_sorted() && batch.windows(2).any(|pair| pair[0].tick() == pair[1].tick()));
}

#[test]
fn each_data_field_needs_a_value_that_fits() {
    let folder = tempdir().unwrap();
    let ids = Ids::<Pin>::start(quick_lease(Scheme::of::<Pin>(), &folder)).unwrap();
    let boards = ids.with_field("kind", 1).unwrap().with_field("kind", 2).unwrap();
    let made = [
        boards.generate_for(9),
        block_on(boards.generate_for_async(9)),
        boards.for_shard(6).unwrap().generate_for(9),
        boards.for_shard(6).unwrap().for_shard(9).unwrap().generate(),
        boards.for_shard(9).unwrap().with_field("kind", 2).unwrap().generate(),
        boards.with_field("shard", 9).unwrap().generate(),
    ];
    let made = made.map(Result::unwrap);
    assert!(made.is_sorted_by(|earlier, later| earlier < later));
    assert!(made.iter().all(|id| (id.field("kind"), id.field("shard")) == (Some(2), Some(9))));

    for (error, part) in [
        (ids.generate().err(), "the field 'kind'; in Rust, call with_field"),
        (ids.generate_for(9).err(), "the field 'kind'"),
        (block_on(ids.generate_for_async(9)).err(), "the field 'kind'"),
        (ids.for_shard(9).unwrap().generate_batch(2).err().map(|it| it.error), "the field 'kind'"),
        (boards.generate().err(), "generate_for"),
        (boards.generate_for(256).err(), "shard 256 is not in 0..=255"),
        (ids.with_field("kind", 4).err(), "kind 4 is not in 0..=3 for the own layout"),
        (ids.with_field("node", 1).err(), "no value for a field 'node'"),
        (ids.with_field("Kind", 1).err(), "no value for a field 'Kind'; a name must"),
        (ids.with_field(&"€".repeat(100), 1).err(), "a field '€€€€€€€...'"),
    ] {
        let error = error.unwrap();
        assert!(error.kind() == ErrorKind::Invalid && error.to_string().contains(part), "{error}");
    }
    assert_eq!(ids.try_generate(), Err(Stall::NoData));
    let recipe = recipe_of::<Pin>();
    assert!(recipe.check().is_err() && recipe.generator().is_err());
}

#[test]
fn a_handle_takes_no_other_layout_if_either_has_random_bits_or_data() {
    let plain = recipe_of::<Order>();
    for other in [recipe_of::<Ticket>(), recipe_of::<Pin>()] {
        for (from, to) in [(plain, other), (other, plain)] {
            let folder = tempdir().unwrap();
            let error = AnyIds::start(from, quick_lease(to.scheme, &folder)).unwrap_err();
            assert!(error.to_string().contains("has another layout"), "{error}");
        }
    }
}

/// The numbers come from version 0.1.2.
#[test]
fn handles_for_tests_keep_their_released_ids() {
    fn first<S: IdScheme>() -> u128 {
        Ids::<S>::for_test(7).generate().unwrap().into()
    }
    assert_eq!(first::<Ticket>(), 794_354_201_395_659_006);
    assert_eq!(first::<Pin>(), 794_354_201_395_659_006);
    assert_eq!(first::<Event>(), 228_957_010_266_805_174_148_334_876_514_765_054);
    assert_eq!(first::<NoNode>(), 794_354_201_396_168_704);

    let boards = Ids::<Pin>::for_test(7).with_field("kind", 2).unwrap();
    assert!((0..20).all(|_| boards.generate_for(9).unwrap().word() % 1_024 == 2 << 8 | 9));
    assert!(boards.generate().is_err());
}

#[test]
fn opening_warns_once_of_each_risk() {
    if is_program() {
        for _ in 0..2 {
            Ids::<NoNode>::from_env().unwrap().generate().unwrap();
            Ids::<Short>::from_env().unwrap();
            AnyIds::without_lease(recipe_of::<Short>()).unwrap();
            Ids::<Event>::from_env().unwrap();
            Ids::<Token>::from_env().unwrap();
        }
        return;
    }
    let output = output_of(program().env("IDGEN_STORE", "this-machine"));
    assert_eq!(output.matches("idgen: ").count(), 4, "{output}");
    for part in ["Kind::Random", "Kind::Shard", "likely among 2412 ids", "more than 1 in 1ms"] {
        assert!(output.contains(part), "{output}");
    }
    assert!(validate_config(&file_of::<NoNode>()).unwrap_err().to_string().contains("'shard'"));
}

#[test]
fn one_call_tests_a_scheme_with_random_bits() {
    any_scheme::<Ticket>();
    any_scheme::<Token>();
}

/// The crates of the other schemes make the same call.
#[test]
#[ignore = "is slow: scripts/test --thorough lease"]
fn thorough_one_call_tests_each_kind_of_scheme() {
    any_scheme::<Trace>();
    any_scheme::<Event>();
    any_scheme::<UuidV6>();
    any_scheme::<UuidV7>();
    any_scheme::<Lamport>();
}

#[test]
fn the_test_of_a_function_takes_ids_of_any_scheme() {
    let ids = AnyIds::without_lease(recipe_of::<Event>()).unwrap();
    idgen_testkit::unique(|| ids.generate().unwrap());
}
