//! Measures how often the first answer is right. The thorough test prints docs/inspect.md's table.

use idgen_guess::{Certainty, Guesser};

use crate::samples::{PRIVATE, PUBLIC, Random, System};
use crate::{NOW, verdict};

/// The accuracy of the guesses for one system, in percent.
#[derive(Debug)]
struct Figures {
    first: f64,
    /// The right format came first, or was listed as a plausible alternative.
    named: f64,
    /// The first answer was wrong, although it was called almost certain.
    overconfident: f64,
    sets: f64,
}

fn measure(system: &System, singles: u32, sets: u32) -> Figures {
    let (label, since, make) = system;
    let name = label.split(' ').next().unwrap();
    let (guesser, mut random) = (Guesser::at(NOW), Random(1));
    let (mut first, mut named, mut overconfident) = (0, 0, 0);
    for _ in 0..singles {
        let time = random.time(*since);
        let ranked = guesser.rank(make(&mut random, time).as_str().into());
        let certainty = Certainty::of(&ranked);
        let is_right = ranked.first().is_some_and(|best| best.format.name() == name);
        first += u32::from(is_right);
        named += u32::from(is_right || certainty.rivals.contains(&name));
        overconfident += u32::from(!is_right && certainty.probability >= 0.99);
    }
    let right_sets = (0..sets).map(|_| verdict(&random.set(system, 20)).format.name() == name);
    let percent = |count: u32, total: u32| 100.0 * f64::from(count) / f64::from(total);
    Figures {
        first: percent(first, singles),
        named: percent(named, singles),
        overconfident: percent(overconfident, singles),
        sets: percent(right_sets.map(u32::from).sum(), sets),
    }
}

/// The percentage of correct guesses that the test requires when each id is guessed on its own. It
/// is lower for formats that are easily confused with another system's ids.
fn required_accuracy(label: &str) -> f64 {
    match label {
        "uuid-v4 from .NET" => 78.0,
        "youtube" => 93.0,
        "twitter 2011 to 2014" => 84.0,
        "instagram" => 95.0,
        "discord" => 97.0,
        _ => 99.0,
    }
}

#[test]
fn public_ids_are_recognized() {
    for system @ (label, ..) in PUBLIC {
        let figures = measure(system, 200, 5);
        // A small sample has some noise.
        assert!(
            figures.first >= required_accuracy(label) - 3.0 && figures.sets > 99.0,
            "{label}: {figures:?}"
        );
    }
}

#[test]
fn thorough_figures() {
    let mut missed = Vec::new();
    for (i, system @ (label, ..)) in PUBLIC.iter().chain(PRIVATE).enumerate() {
        let Figures { first, named, overconfident, sets } = measure(system, 5_000, 250);
        println!("| {label} | {first:.2} | {named:.2} | {overconfident:.2} | {sets:.1} |");
        if i < PUBLIC.len() && (first < required_accuracy(label) || sets < 99.5) {
            missed.push(label);
        }
    }
    assert!(missed.is_empty(), "{missed:?}");
}
