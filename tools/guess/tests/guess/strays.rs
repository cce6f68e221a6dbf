//! A few ids that lie far from the rest of their set do not change its times.

use idgen_core::UnixTime;
use idgen_guess::{Certainty, Guesser, Reading, find, read};

use crate::samples::{PRIVATE, PUBLIC, Random, System, UNKNOWN};
use crate::{NOW, texts, verdict};

/// 2020-01-01 and 2017-06-01, in Unix milliseconds.
const JANUARY_2020: u128 = 1_577_836_800_000;
const JUNE_2017: u128 = 1_496_275_200_000;

const DAY_MILLIS: u128 = 86_400_000;

/// Returns the time of each id, if its guess is likely.
fn likely_times(rankings: &[Vec<Reading<'_>>]) -> Vec<Option<UnixTime>> {
    let time = |ranked: &Vec<Reading<'_>>| match Certainty::of(ranked).is_likely() {
        true => ranked[0].time,
        false => None,
    };
    rankings.iter().map(time).collect()
}

fn guessed_times(ids: &[String]) -> Vec<Option<UnixTime>> {
    likely_times(&Guesser::at(NOW).rank_each_for_time(&texts(ids)))
}

fn true_times(name: &str, ids: &[String]) -> Vec<Option<UnixTime>> {
    ids.iter().map(|id| read(find(name)?, id.as_str().into(), NOW)?.time).collect()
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
        let times = likely_times(&rankings);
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
