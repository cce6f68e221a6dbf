//! Simulates each cause of duplicates at several rates, and tests that the report names it.

use idgen_core::Scheme;
use idgen_snowflake::Twitter;
use idgen_verify::{Cause, Checker, Format, Options};

/// Mean microseconds between two calls of a generator.
const PAUSES: [u64; 4] = [200, 1_000, 5_000, 40_000];

/// The times of 3,000 calls that come at random, in microseconds.
fn calls(seed: u64, pause: u64) -> Vec<u64> {
    let (mut state, mut time) = (seed, 0);
    let mut is_call = move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33).is_multiple_of(64)
    };
    let steps = std::iter::repeat_with(|| {
        time += pause / 64;
        is_call().then_some(time)
    });
    steps.flatten().take(3_000).collect()
}

/// The ids of a generator that trusts its clock.
fn generated(node: u64, calls: &[u64]) -> Vec<u64> {
    let (mut last, mut sequence) = (u64::MAX, 0);
    let id = |micros: &u64| {
        sequence = if micros / 1_000 == last { sequence + 1 } else { 0 };
        last = micros / 1_000;
        (420_000_000_000 + last) << 22 | node << 12 | sequence
    };
    calls.iter().map(id).collect()
}

fn causes_in(files: &[String], input: idgen_input::Options) -> Vec<Cause> {
    let (scheme, mut options) = (Scheme::of::<Twitter>(), Options::default());
    options.input = input;
    let mut checker = Checker::new(scheme, options);
    for text in files {
        checker.check_reader("ids", text.as_bytes(), Format::Text(scheme.text)).unwrap();
    }
    checker.finish().unwrap().causes.iter().map(|it| it.cause).collect()
}

fn causes(files: &[&[u64]]) -> Vec<Cause> {
    let text = |ids: &&[u64]| ids.iter().map(|id| format!("{id}\n")).collect();
    causes_in(&files.iter().map(text).collect::<Vec<_>>(), idgen_input::Options::ids())
}

fn sorted(mut ids: Vec<u64>) -> Vec<u64> {
    ids.sort_unstable();
    ids
}

#[test]
fn two_generators_with_one_node_id() {
    for pause in PAUSES {
        let [one, other] = [1, 2].map(|seed| generated(7, &calls(seed, pause)));
        let both = [&*one, &other].concat();
        for files in [&[&*one, &other][..], &[&both], &[&sorted(both.clone())]] {
            assert_eq!(causes(files), [Cause::SharedNode], "{pause}");
        }
    }
}

#[test]
fn a_new_generator_for_each_call() {
    for pause in PAUSES {
        let ids: Vec<_> = calls(3, pause).iter().flat_map(|&at| generated(7, &[at])).collect();
        assert_eq!(causes(&[&ids]), [Cause::GeneratorPerCall], "{pause}");
    }
}

#[test]
fn a_clock_set_back() {
    for pause in PAUSES {
        let mut times = calls(4, pause);
        times[2_000..].iter_mut().for_each(|time| *time -= 500 * pause);
        assert_eq!(causes(&[&generated(7, &times)]), [Cause::ClockSetBack], "{pause}");
    }
}

#[test]
fn rows_exported_twice() {
    for pause in PAUSES {
        let ids = generated(7, &calls(5, pause));
        let pages = [&ids[..1_100], &ids[1_000..]];
        for files in [&pages[..], &[&pages.concat()], &[&sorted(pages.concat())], &[&ids, &ids]] {
            assert_eq!(causes(files), [Cause::ExportedTwice], "{pause}");
        }
    }
}

#[test]
fn a_few_copied_lines_blame_no_generator() {
    for pause in PAUSES {
        let ids = generated(7, &calls(8, pause));
        for copy in [&ids[..1], &ids[..4], &ids[ids.len() - 1..]] {
            for files in [&[&*ids, copy][..], &[&sorted([&*ids, copy].concat())]] {
                assert!(
                    matches!(*causes(files), [Cause::Unknown | Cause::ExportedTwice]),
                    "{pause}"
                );
            }
        }
    }
}

#[test]
fn a_line_that_is_copied_further_down_blames_no_clock() {
    for pause in PAUSES {
        let mut ids = generated(7, &calls(8, pause));
        ids.insert(2_000, ids[1_000]);
        assert!(matches!(*causes(&[&ids]), [Cause::Unknown | Cause::ExportedTwice]), "{pause}");
    }
}

#[test]
fn a_coarse_clock_is_not_rounding() {
    let times: Vec<_> = calls(7, 40_000).iter().map(|time| time - time % 25_000).collect();
    for node in 0..25 {
        let ids = generated(node, &times);
        assert_eq!(causes(&[&ids, &ids]), [Cause::ExportedTwice], "{node}");
    }
}

#[test]
fn rounding() {
    let ids = generated(7, &calls(6, 1_000));
    let text = ids.iter().map(|&id| format!("{}\n", id as f64)).collect();
    assert_eq!(causes_in(&[text], idgen_input::Options::ids()), [Cause::Rounding]);
}

#[test]
fn the_other_columns_tell_a_repeated_row_from_a_collision() {
    for (name, cause) in [("a", Cause::ExportedTwice), ("b", Cause::SharedNode)] {
        let text = format!("id,name,n\n1399697232492896256,a,1\n1399697232492896256,{name},1\n");
        assert_eq!(causes_in(&[text], idgen_input::Options::ids().column("id")), [cause]);
    }
}

#[test]
fn different_rows_were_not_exported_twice() {
    let ids = generated(7, &[0; 50]);
    let rows: String = ids.iter().map(|id| format!("{id},a,1\n")).collect();
    for (name, cause) in [("a", Cause::ExportedTwice), ("b", Cause::ReusedId)] {
        let text = format!("id,name,n\n{rows}{},{name},1\n", ids[21]);
        assert_eq!(causes_in(&[text], idgen_input::Options::ids().column("id")), [cause]);
    }
}

#[test]
fn rounding_makes_no_rows_equal() {
    for (name, cause) in [("a", Cause::ExportedTwice), ("b", Cause::Rounding)] {
        let text = format!("id,name,n\n1399697232492896512,a,1\n1399697232492896512,{name},1\n");
        assert_eq!(causes_in(&[text], idgen_input::Options::ids().column("id")), [cause]);
    }
}
