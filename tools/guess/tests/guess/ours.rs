//! Guesses the ids of idgen's own schemes, over all node ids and ages. The thorough test prints the
//! table of contributing/accuracy.md.

use idgen_core::Scheme;
use idgen_core::layout::Parts;
use idgen_guess::{Certainty, Guesser, Reading, find};

use crate::samples::Random;
use crate::{NOW, NOW_MILLIS, texts};

const OURS: [&str; 8] =
    ["snowflake", "js53", "sonyflake", "sonyflake-v2", "instagram", "hlc", "nano128", "sharded"];

const MINUTE: u64 = 60_000;
const DAY: u64 = 24 * 60 * MINUTE;
const RECENT: [u64; 6] = [5 * MINUTE, 60 * MINUTE, 2 * DAY, 7 * DAY, 30 * DAY, 90 * DAY - 1_000];

fn scheme(name: &str) -> Scheme {
    find(name).unwrap().scheme.unwrap()
}

/// Each node id, or 1,024 scattered ones of a wider field.
fn nodes(scheme: &Scheme) -> Vec<u64> {
    let mut random = Random::new(3);
    match scheme.layout.node_bits() {
        bits @ ..=10 => (0..1 << bits).collect(),
        bits => (0..1_024).map(|_| random.bits(bits).try_into().unwrap()).collect(),
    }
}

fn id(scheme: &Scheme, age_millis: u64, node: u64, sequence: u64) -> String {
    let base = scheme.timebase.unwrap();
    let nanos = i128::from(NOW_MILLIS - age_millis) * 1_000_000 - base.epoch().as_nanos();
    let tick = u64::try_from(nanos / i128::from(base.tick_nanos())).unwrap();
    let parts = Parts { tick, node, sequence, ..Parts::default() };
    // A shard has the lowest bits.
    let shard = scheme.layout.shard_field().map_or(0, |field| age_millis % field.max());
    scheme.format(scheme.layout.pack(parts).unwrap() | u128::from(shard)).as_str().into()
}

/// Whether the first reading has the right time, whether it or a rival has, and whether the first is
/// likely but wrong.
fn judge(name: &str, id: &str, ranked: &[Reading<'_>]) -> [bool; 3] {
    let time = idgen_guess::read(find(name).unwrap(), id.into(), NOW).unwrap().time;
    let certainty = Certainty::of(ranked);
    let is_first = ranked[0].time == time;
    let is_rival =
        |it: &Reading<'_>| it.time == time && certainty.rivals.contains(&it.format.name());
    [is_first, is_first || ranked.iter().any(is_rival), !is_first && certainty.is_likely()]
}

#[test]
fn a_recent_id_is_named_for_each_node_id() {
    let guesser = Guesser::at(NOW);
    for name in OURS {
        let scheme = scheme(name);
        for (node, age) in nodes(&scheme).into_iter().zip(RECENT.into_iter().cycle()) {
            let id = id(&scheme, age, node, node % 3);
            assert!(judge(name, &id, &guesser.rank(id.as_str().into()))[1], "{name} {id}");
        }
    }
}

#[test]
fn a_recent_set_is_named_unless_one_of_its_ids_rules_that_out() {
    let (guesser, snowflake) = (Guesser::at(NOW), scheme("snowflake"));
    let mut ids: Vec<_> = (2..60).map(|days| id(&snowflake, days * DAY, 350, 0)).collect();
    let ranked = guesser.rank_each(&texts(&ids));
    assert!(ids.iter().zip(&ranked).all(|(id, ranked)| judge("snowflake", id, ranked)[1]));
    for (id, guess) in ids.iter().zip(guesser.guess_each_time(&texts(&ids))) {
        let idgen_guess::Guess::Ranked(ranked) = guess else { panic!("{id} has no rival") };
        assert!(judge("snowflake", id, &ranked)[1]);
    }

    assert!(crate::verdict(&ids).certainty.rivals.contains(&"snowflake"));
    ids.push("1541815603606036480".into());
    assert!(!crate::verdict(&ids).certainty.rivals.contains(&"snowflake"));
}

#[test]
fn sharded_ids_of_a_few_node_ids_are_not_taken_for_discords() {
    let sharded = scheme("sharded");
    for first in 0..62 {
        let ids: Vec<_> =
            (0..20).map(|n| id(&sharded, DAY + n * 3_600_007, first + n % 3, 0)).collect();
        assert_eq!(crate::verdict(&ids).format.name(), "sharded", "{first}");
    }
}

#[test]
#[ignore = "long: scripts/test --thorough test"]
fn thorough_figures_of_our_schemes() {
    let (guesser, mut random) = (Guesser::at(NOW), Random::new(1));
    let periods = [[0, DAY], [DAY, 90 * DAY], [90 * DAY, 330 * DAY]];
    for name in OURS {
        let scheme = scheme(name);
        let cells = periods.map(|[from, to]| {
            let (mut counts, mut all) = ([0; 3], 0);
            for node in nodes(&scheme).repeat(10) {
                let age = from + u64::try_from(random.below((to - from).into())).unwrap();
                let id = id(&scheme, age, node, random.bits(3).trailing_zeros().min(3).into());
                let answer = judge(name, &id, &guesser.rank(id.as_str().into()));
                assert!(answer[1] || to > 90 * DAY, "{name} {id}");
                counts.iter_mut().zip(answer).for_each(|(count, is)| *count += u32::from(is));
                all += 1;
            }
            counts
                .map(|count| format!("{:.1}", 100.0 * f64::from(count) / f64::from(all)))
                .join(" / ")
        });
        println!("| {name} | {} |", cells.join(" | "));
    }
}
