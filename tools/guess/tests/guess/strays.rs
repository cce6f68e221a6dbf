//! A few ids that lie far from the rest of their set do not change its times.

use idgen_core::UnixTime;
use idgen_guess::{Certainty, Guesser, Reading, find, read};

use crate::samples::{PRIVATE, PUBLIC, Random, System, UNKNOWN};
use crate::{NOW, guessed_times, likely_time, texts, verdict};

/// 2020-01-01 and 2017-06-01, in Unix milliseconds.
const JANUARY_2020: u128 = 1_577_836_800_000;
const JUNE_2017: u128 = 1_496_275_200_000;

const DAY_MILLIS: u128 = 86_400_000;

fn true_times(name: &str, ids: &[String]) -> Vec<Option<UnixTime>> {
    ids.iter().map(|id| read(find(name)?, id.as_str().into(), NOW)?.time).collect()
}

/// Returns the ranking of a stray in a set with these other ids, on 2027-01-04.
fn ranking_among(others: &[&str], stray: &str) -> Vec<Reading<'static>> {
    let ids: Vec<_> = others.iter().chain([&stray]).map(|&id| id.into()).collect();
    Guesser::at(UnixTime::from_seconds(1_799_020_800)).rank_each(&ids).pop().unwrap()
}

/// Generates ids of a public system within one day.
fn of_day(name: &str, start: u128, count: usize, random: &mut Random) -> Vec<String> {
    let (.., make) = PUBLIC.iter().find(|system| system.0 == name).unwrap();
    let id = |_| {
        let millis = start + random.below(DAY_MILLIS);
        make(random, millis)
    };
    (0..count).map(id).collect()
}

/// Adds a far id to each set that is dated rightly with a confidence of 90 %. Returns the number of
/// such sets, and those whose times changed.
fn changed_sets(system: &System, size: usize, sets: usize) -> (usize, Vec<Vec<String>>) {
    let (_, since, make) = system;
    let mut random = Random::new(177);
    let mut tried = 0;
    let mut changed = Vec::new();

    for _ in 0..sets {
        let (mut ids, millis): (Vec<_>, Vec<_>) =
            random.dated_set(system, size).into_iter().unzip();
        let rankings = Guesser::at(NOW).rank_each(&texts(&ids));
        let times = Vec::from_iter(rankings.iter().map(|ranked| likely_time(ranked)));
        let is_right = times.iter().zip(&millis).all(|(time, &millis)| {
            time.is_some_and(|time| time.as_millis().abs_diff(millis.cast_signed()) < 2_000)
        });
        if !is_right || rankings.iter().any(|ranked| Certainty::of(ranked).probability < 0.9) {
            continue;
        }

        // A far id is at least ten times as far from the set as the set is long.
        let first = *millis.iter().min().unwrap();
        let last = *millis.iter().max().unwrap();
        let near = first.saturating_sub(10 * (last - first))..last + 10 * (last - first);
        let mut far = (0..20).map(|_| random.time(*since)).filter(|time| !near.contains(time));
        let Some(stray) = far.next() else { continue };

        ids.push(make(&mut random, stray));
        tried += 1;
        if guessed_times(&ids)[..size] != times {
            changed.push(ids);
        }
    }
    (tried, changed)
}

fn check_each_system(sizes: &[usize], sets: usize) {
    let mut all_tried = 0;
    let mut failures = Vec::new();
    for system in PUBLIC.iter().chain(PRIVATE).chain(UNKNOWN) {
        for &size in sizes {
            let (tried, changed) = changed_sets(system, size, sets);
            all_tried += tried;
            if let Some(example) = changed.first() {
                failures.push(format!(
                    "{}: {} of {tried}, such as {example:?}",
                    system.0,
                    changed.len()
                ));
            }
        }
    }
    println!("{all_tried} sets");
    assert!(all_tried > 10 * sets * sizes.len(), "{all_tried}");
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn one_far_id_changes_no_time_of_a_confident_set() {
    check_each_system(&[20], 12);
}

#[test]
#[ignore = "long: scripts/test --thorough test"]
fn thorough_strays() {
    check_each_system(&[20, 43, 200], 250);
}

#[test]
fn older_tweets_are_dated_with_the_others() {
    let mut random = Random::new(177);
    for [usual, older] in [[43, 1], [500, 1], [500, 9], [30, 8]] {
        let mut ids = of_day("twitter", JANUARY_2020, usual, &mut random);
        for months in 0..older as u128 {
            ids.extend(of_day("twitter", JUNE_2017 + months * 90 * DAY_MILLIS, 1, &mut random));
        }
        assert_eq!(guessed_times(&ids), true_times("twitter", &ids), "{usual} and {older}");
    }
}

#[test]
fn far_ids_of_another_system_keep_their_own_times() {
    let mut random = Random::new(177);
    let tweets = of_day("twitter", JANUARY_2020, 450, &mut random);
    let messages = of_day("discord", JANUARY_2020, 60, &mut random);

    let expected = [true_times("twitter", &tweets), true_times("discord", &messages)].concat();
    assert_eq!(guessed_times(&[tweets, messages].concat()), expected);
}

#[test]
fn a_stray_of_another_node_keeps_its_own_format() {
    // Node 350, and a Discord id of node 32.
    let tweets = [
        "1605292519733977090",
        "1605132062289158145",
        "1605255487666118657",
        "1606002122243301377",
        "1606457215296069633",
        "1605462734551769088",
        "1606088513883070464",
        "1605867729751236609",
    ];
    assert_eq!(ranking_among(&tweets, "175928847299117063")[0].format.name(), "discord");

    // Node 32, and a tweet of node 38.
    let messages = [
        "1321021094974586881",
        "1320053941744041986",
        "1319969345375436802",
        "1319684413742776321",
        "1319523101180035072",
        "1319511517636460546",
        "1320673371167522816",
        "1320312614273810434",
    ];
    assert_eq!(ranking_among(&messages, "266031293945503744")[0].format.name(), "twitter");
}

#[test]
fn a_stray_of_the_same_node_may_be_older_than_our_scheme() {
    // Node 3, in December 2026.
    let snowflakes = [
        "922342511983210498",
        "922776323204591617",
        "923393587863891970",
        "922801977480458241",
        "922796983188467714",
        "922769769042554881",
        "922929648126406656",
        "923214271859404802",
    ];
    let best = &ranking_among(&snowflakes, "134080277143105536")[0];
    assert_eq!(best.format.name(), "snowflake");
    assert_eq!(best.time, Some(UnixTime::from_millis(1_609_804_029_162)));

    // The same time on node 4.
    assert_ne!(ranking_among(&snowflakes, "134080277143109632")[0].format.name(), "snowflake");
}

#[test]
fn a_stray_needs_no_known_node_if_the_nodes_are_random() {
    let mut random = Random::new(177);
    for _ in 0..50 {
        let mut ids = of_day("instagram", JANUARY_2020, 8, &mut random);
        ids.extend(of_day("instagram", JUNE_2017, 1, &mut random));
        let rankings = Guesser::at(NOW).rank_each(&texts(&ids));
        assert_eq!(rankings[8][0].format.name(), "instagram", "{ids:?}");
    }
}

#[test]
fn uuids_from_a_wrong_clock_are_not_taken_for_swapped_ones() {
    // With swapped bytes, each of these would be a valid UUIDv3.
    for ids in [
        ["3232ab00-9414-11fc-b3c8-9f6bdeced846", "3232ab01-9414-11fc-b3c8-9f6bdeced846"],
        ["3232ab00-9414-11fc-b3c8-9f6bdeced846", "3ba7b810-9dad-11d1-80b4-00c04fd430c8"],
        ["c232ab00-9414-1234-b3c8-9f6bdeced846", "d232ab01-9414-1234-b3c8-9f6bdeced846"],
    ] {
        assert_eq!(verdict(&ids.map(String::from)).format.name(), "uuid-v1", "{ids:?}");
    }
}
