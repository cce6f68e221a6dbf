//! Measures how often the first answer is right, and whether its confidence means what it says. The
//! thorough test prints the tables of the crate's README.

use idgen_guess::{Certainty, Guesser, Reading, find, read};

use crate::samples::{PRIVATE, PUBLIC, Random, System, UNKNOWN};
use crate::{NOW, texts};

/// The first answer for an id.
#[derive(Clone, Copy)]
struct Answer {
    claimed: f64,
    /// Whether it has the right day. For an id without a time, whether it has the right format.
    /// For an unknown system, `snowflake-like` is right too.
    is_right: bool,
    /// Whether it or one of its rivals is right.
    is_shown: bool,
}

/// The answers for single ids, and for the first id of each set of 20.
fn measure(system: &System, singles: u32, sets: u32) -> [Vec<Answer>; 2] {
    let (label, since, make) = system;
    let name = label.split(' ').next().unwrap();
    let (guesser, mut random) = (Guesser::at(NOW), Random::new(1));
    let judge = |id: &str, millis: u128, ranked: &[Reading<'_>]| {
        let time = match find(name) {
            Some(format) => {
                read(format, id.into(), NOW).and_then(|it| it.time).map(|it| it.as_millis())
            }
            None => Some(millis.cast_signed()),
        };
        let day = |millis: i128| millis / 86_400_000;
        let is_right = |reading: &Reading<'_>| {
            reading.format.name() == find(name).map_or("snowflake-like", |_| name)
                || time.zip(reading.time).is_some_and(|(a, b)| day(a) == day(b.as_millis()))
        };
        let certainty = Certainty::of(ranked);
        let mut rivals = ranked.iter().filter(|it| certainty.rivals.contains(&it.format.name()));
        let is_first = ranked.first().is_some_and(is_right);
        let is_shown = is_first || rivals.any(is_right);
        Answer { claimed: certainty.probability, is_right: is_first, is_shown }
    };
    let single = |_| {
        let millis = random.time(*since);
        let id = make(&mut random, millis);
        judge(&id, millis, &guesser.rank(id.as_str().into()))
    };
    let singles = (0..singles).map(single).collect();
    let set = |_| {
        let (ids, times): (Vec<_>, Vec<_>) = random.dated_set(system, 20).into_iter().unzip();
        judge(&ids[0], times[0], &guesser.rank_each(&texts(&ids))[0])
    };
    [singles, (0..sets).map(set).collect()]
}

fn percent(answers: &[Answer], counts: impl Fn(&Answer) -> bool) -> f64 {
    100.0 * answers.iter().filter(|it| counts(it)).count() as f64 / answers.len() as f64
}

fn claiming(answers: &[Answer], range: std::ops::Range<f64>) -> Vec<Answer> {
    answers.iter().copied().filter(|it| range.contains(&it.claimed)).collect()
}

/// The percentage of correct guesses that the test requires when each id is guessed on its own. It
/// is lower for formats that are easily confused with another system's ids.
fn required_accuracy(label: &str) -> f64 {
    match label {
        "uuid-v4 from .NET" => 78.0,
        "twitter 2011 to 2014" => 84.0,
        "youtube" => 93.0,
        "discord" | "instagram" => 95.0,
        "base64url" | "tiktok" => 96.0,
        _ => 99.0,
    }
}

#[test]
fn public_ids_are_recognized() {
    for system @ (label, ..) in PUBLIC {
        let [singles, sets] = measure(system, 200, 5).map(|all| percent(&all, |it| it.is_right));
        // A small sample has some noise.
        assert!(
            singles >= required_accuracy(label) - 3.0 && sets > 99.0,
            "{label}: {singles} {sets}"
        );
    }
}

/// Only decimal ids count here. The other formats are easy, and would hide a fault.
#[test]
fn nine_in_ten_confident_answers_have_the_right_day() {
    let all = PUBLIC.iter().chain(PRIVATE).chain(UNKNOWN).filter(|system| is_decimal(system));
    let (singles, sets): (Vec<_>, Vec<_>) = all.map(|it| measure(it, 200, 10).into()).unzip();
    for answers in [singles.concat(), sets.concat()] {
        let right = percent(&claiming(&answers, 0.9..1.1), |it| it.is_right);
        assert!(right >= 93.0, "{right}");
    }
}

#[test]
fn private_and_unknown_systems_rarely_get_a_confident_wrong_day() {
    for system @ (label, ..) in PRIVATE.iter().chain(UNKNOWN) {
        let answers = measure(system, 300, 20).concat();
        let wrong = percent(&answers, |it| it.claimed >= 0.9 && !it.is_right);
        assert!(wrong < 10.0, "{label}: {wrong}");
    }
}

#[test]
fn the_quick_ranking_gives_each_id_the_same_time() {
    let (guesser, mut random) = (Guesser::at(NOW), Random::new(2));
    let systems: Vec<_> = PUBLIC.iter().chain(PRIVATE).chain(UNKNOWN).collect();
    for (system, other) in systems.iter().zip(systems.iter().cycle().skip(7)) {
        for [own, strays] in [[2, 0], [5, 1], [60, 0], [60, 3]] {
            let mut ids = [random.set(system, own), random.set(other, strays)].concat();
            ids.push("no id".into());
            let rankings = guesser.rank_each(&texts(&ids));
            let full: Vec<_> = rankings.iter().map(|ranked| crate::likely_time(ranked)).collect();
            assert_eq!(full, crate::guessed_times(&ids), "{ids:?}");
        }
    }
}

fn is_decimal((_, since, make): &System) -> bool {
    let time = Random::new(1).time(*since);
    make(&mut Random::new(1), time).parse::<u64>().is_ok()
}

#[test]
#[ignore = "long: scripts/test --thorough test"]
fn thorough_figures() {
    let (mut missed, mut decimal) = (Vec::new(), [Vec::new(), Vec::new()]);
    for (i, system @ (label, ..)) in PUBLIC.iter().chain(PRIVATE).chain(UNKNOWN).enumerate() {
        let [singles, sets] = measure(system, 5_000, 250);
        let [first, of_sets] = [&singles, &sets].map(|all| percent(all, |it| it.is_right));
        let shown = percent(&singles, |it| it.is_shown);
        let sure = percent(&singles, |it| it.claimed >= 0.9);
        let wrong = percent(&singles, |it| it.claimed >= 0.9 && !it.is_right);
        println!("| {label} | {first:.1} | {shown:.1} | {sure:.1} | {wrong:.1} | {of_sets:.1} |");
        if i < PUBLIC.len() && (first < required_accuracy(label) || of_sets < 99.0) {
            missed.push(label);
        }
        if is_decimal(system) {
            decimal[0].extend(singles);
            decimal[1].extend(sets);
        }
    }
    for (from, to) in [(99, 101), (90, 99), (70, 90), (40, 70), (0, 40)] {
        let cells = decimal.each_ref().map(|all| {
            let answers = claiming(all, f64::from(from) / 100.0..f64::from(to) / 100.0);
            format!("{} | {:.1}", answers.len(), percent(&answers, |it| it.is_right))
        });
        println!("| {from} to {} % | {} |", to.min(100), cells.join(" | "));
    }
    assert!(missed.is_empty(), "{missed:?}");
}
