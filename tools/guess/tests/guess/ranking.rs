//! Tests which format the guesser ranks first, for single ids and for sets.

use idgen_core::layout::Parts;
use idgen_core::text::Form;
use idgen_guess::{Certainty, Guesser, find, read};
use proptest::prelude::*;

use crate::samples::{PUBLIC, Random};
use crate::{NOW, best, texts, verdict};

fn set(label: &str, count: usize) -> Vec<String> {
    Random::new(7).set(PUBLIC.iter().find(|system| system.0 == label).unwrap(), count)
}

fn names(ids: &[String]) -> Vec<&'static str> {
    Guesser::at(NOW).rank_each(&texts(ids)).iter().map(|id| id[0].format.name()).collect()
}

fn id(name: &str, ticks_ago: u64, node: u64, sequence: u64) -> String {
    let scheme = find(name).unwrap().scheme.unwrap();
    let tick = scheme.timebase.unwrap().tick_at(NOW).unwrap() - ticks_ago;
    scheme.format(scheme.pack(Parts { tick, node, sequence, payload: 0 }).unwrap()).to_string()
}

#[test]
fn a_new_snowflake_is_recognized_with_any_node_and_sequence() {
    for node in 0..1_024 {
        let id = id("snowflake", 5_000, node, node % 3);
        assert_eq!(best(&id).format.name(), "snowflake", "node {node}");
    }
}

#[test]
fn new_ids_are_recognized_under_any_load() {
    for name in ["snowflake", "twitter", "discord", "instagram", "sonyflake", "js53", "hlc"] {
        let capacity = find(name).unwrap().scheme.unwrap().capacity();
        let [nodes, per_tick] = [capacity.nodes.min(1_024), capacity.ids_per_tick];
        let [nodes, per_tick] = [nodes, per_tick].map(|count| u64::try_from(count).unwrap());
        for (node, stride) in [(0, 1), (32, 97), (330, 4_099), (731, 100_003), (33, 100_003)] {
            let at = |position| {
                id(name, 30_000 - position / per_tick % 30_000, node % nodes, position % per_tick)
            };
            let ids: Vec<_> = (0..60).map(|i| at(i * stride)).collect();
            // Several libraries have Twitter's layout and epoch.
            let time = |format| read(format, ids[0].as_str().into(), NOW).unwrap().time;
            let (found, expected) = (verdict(&ids).format, find(name).unwrap());
            assert_eq!(time(found), time(expected), "{name}, node {node}, every {stride}th id");
        }
    }
}

#[test]
fn a_new_burst_is_recognized_in_any_form_on_any_day() {
    let scheme = find("snowflake").unwrap().scheme.unwrap();
    let base = scheme.timebase.unwrap();
    for step in 0..60 {
        let tick = base.tick_at(NOW).unwrap() + step * 12_345_678_901;
        let guesser = Guesser::at(base.time_of(tick + 9_000));
        // The generator pauses once, for up to 3.5 s.
        let parts = |i: u64| Parts {
            tick: tick + i / 20 * step * step,
            node: step * 7,
            sequence: i % 20,
            payload: 0,
        };
        for form in [Form::Decimal, Form::Base32, Form::Base58, Form::Base62] {
            let id = |i| scheme.format_as(scheme.pack(parts(i)).unwrap(), form).to_string();
            let ids: Vec<_> = (0..40).map(id).collect();
            let found = guesser.verdict(&texts(&ids)).unwrap();
            assert_eq!(
                (found.format.name(), found.spelling.form()),
                ("snowflake", Some(form)),
                "{ids:?}"
            );
        }
    }
}

#[test]
fn sequences_that_are_always_zero_speak_against_discord() {
    let ids: Vec<_> = (1..40).map(|i| id("snowflake", i * 7_654_321, 33, 0)).collect();
    assert_eq!(verdict(&ids).format.name(), "snowflake");
}

#[test]
fn other_companies_use_the_epoch_of_twitter() {
    let ids: Vec<_> = (1..40).map(|i| id("twitter", i * 987_654_321, 1 + i % 7, 0)).collect();
    assert_eq!(verdict(&ids).format.name(), "hutool");
}

#[test]
fn an_epoch_that_the_bits_cannot_confirm_has_rivals() {
    let certainty = Certainty::of(&Guesser::at(NOW).rank("1399697232491446272".into()));
    assert!(certainty.probability < 0.7 && certainty.unknown > 0.1, "{certainty:?}");
    assert!(certainty.rivals.contains(&"discord"), "{certainty}");
}

#[test]
fn formats_with_the_same_time_count_together() {
    let ranked = Guesser::at(NOW).rank(id("twitter", 1 << 33, 700, 1).as_str().into());
    let certainty = Certainty::of(&ranked);
    assert_eq!((ranked[0].format.name(), certainty.alike[0]), ("mybatis-plus", "hutool"));
    assert!(certainty.probability > ranked[0].probability + 0.1, "{certainty}");
}

#[test]
fn other_forms_are_tried() {
    for text in ["1565a11f6217a000", "1ASD13XH1F800", "4aaW4SzAyQK", "1ptWyK4WgZU"] {
        assert_eq!(best(text).word, Some(1_541_815_603_606_036_480), "{text}");
        assert!(best(text).why().contains("usually written in decimal, not "), "{text}");
    }
}

#[test]
fn ordinary_words_are_not_ids() {
    for text in ["", "x", "undefined", "helloworld", "not an id", &"9".repeat(40)] {
        assert!(Guesser::at(NOW).rank(text.into()).is_empty(), "{text}");
    }
}

#[test]
fn counted_ids_have_no_time() {
    assert_eq!(read(find("twitter").unwrap(), "20".into(), NOW).unwrap().time, None);
    assert_eq!(best("20").format.name(), "number");
    for first in [1, 5_000, 80_000_000] {
        let ids: Vec<_> = (first..first + 100).map(|row| row.to_string()).collect();
        assert_eq!(verdict(&ids).format.name(), "number", "from {first}");
    }
}

#[test]
fn formats_that_look_alike_are_named() {
    let ranked = Guesser::at(NOW).rank(id("yitter", 1 << 36, 1, 5).as_str().into());
    let certainty = Certainty::of(&ranked).to_string();
    assert!(certainty.starts_with("uncertain ("), "{certainty}");
    assert!(certainty.ends_with("cannot be told apart from yitter-dotnet"), "{certainty}");
}

#[test]
fn the_rest_of_a_set_corrects_the_guess_for_a_misleading_id() {
    let mut ids: Vec<_> = (1..9).map(|i| id("discord", i * 9_876_543_211, 32 + i % 2, i)).collect();
    ids.push(id("discord", 43_210_987_654, 330, 0));
    assert_eq!(best(&ids[8]).format.name(), "twitter");
    assert_eq!(names(&ids), ["discord"; 9]);
}

#[test]
fn unrelated_ids_keep_their_own_formats() {
    let ids = ["854337132158910467", "1763493252823306247", "dQw4w9WgXcQ", "1169546440343818252"];
    assert_eq!(names(&ids.map(String::from)), ["discord", "twitter", "youtube", "discord"]);
}

#[test]
fn uuids_of_several_versions_are_uuids() {
    let found = verdict(&[set("uuid-v4", 150), set("uuid-v7", 1), set("twitter", 2)].concat());
    assert_eq!((found.format.name(), found.others), ("uuid", vec![("twitter", 2)]));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn prop_order_and_duplicates_do_not_change_a_guess(seed: u64, system in 0..PUBLIC.len()) {
        let ids = Random::new(seed).set(&PUBLIC[system], 40);
        let again: Vec<_> = ids.iter().rev().chain(&ids).cloned().collect();
        prop_assert_eq!(&names(&again)[40..], names(&ids));
    }
}
