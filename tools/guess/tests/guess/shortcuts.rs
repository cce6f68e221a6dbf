//! The functions that skip work give the same times as those that do all of it.

use idgen_core::UnixTime;
use idgen_core::layout::Parts;
use idgen_core::text::Form;
use idgen_guess::{
    Certainty, Format, Guess, Guesser, Reading, Text, TimeReader, find, formats, read,
};

use crate::samples::{PRIVATE, PUBLIC, Random, UNKNOWN};
use crate::{NOW, guessed_times, texts};

/// In 2022, many of the simulated ids are from the future.
const EARLIER: UnixTime = UnixTime::from_seconds(1_650_000_000);

/// Compares each certain guess with the full ranking, and returns the number of certain guesses.
#[track_caller]
fn certain_guesses(guesser: &Guesser, ids: &[String]) -> usize {
    let texts = texts(ids);
    let rankings = guesser.rank_each(&texts);

    let mut count = 0;
    for (at, guess) in guesser.guess_each_time(&texts).into_iter().enumerate() {
        let id = &ids[at];
        let Guess::Certain(certain) = guess else { continue };

        count += 1;
        let best = &rankings[at][0];
        assert_eq!(best.format.name(), certain.format.name(), "{id}");
        assert_eq!((best.spelling.form(), best.word), (Some(certain.form), Some(certain.word)));
        assert_eq!(time_without_note(best), Some(certain.time), "{id}");

        let certainty = Certainty::of(&rankings[at]);
        assert!(certainty.is_likely() && certainty.rivals.is_empty(), "{id}: {certainty}");
    }
    count
}

fn time_without_note(reading: &Reading<'_>) -> Option<UnixTime> {
    if reading.note.is_none() || reading.looks_rounded() { reading.time } else { None }
}

#[test]
fn a_skipped_ranking_would_give_the_same_time() {
    let guessers = [Guesser::at(NOW), Guesser::at(EARLIER), Guesser::at(NOW).only(Format::is_uuid)];
    let systems: Vec<_> = PUBLIC.iter().chain(PRIVATE).chain(UNKNOWN).collect();
    let mut random = Random::new(165);

    let mut skipped = Vec::new();
    for (system, other) in systems.iter().zip(systems.iter().cycle().skip(7)) {
        for [own, strays] in [[2, 0], [5, 1], [40, 0], [40, 3]] {
            let mut ids = [random.set(system, own), random.set(other, strays)].concat();
            ids.push("no id".into());
            for guesser in &guessers {
                if certain_guesses(guesser, &ids) > 0 {
                    skipped.push(system.0);
                }
            }
        }
    }
    assert!(skipped.contains(&"uuid-v7") && skipped.contains(&"twitter"), "{skipped:?}");
}

#[test]
fn a_set_of_uuids_is_continued_only_by_ids_that_a_guess_would_date_alike() {
    let guesser = Guesser::at(NOW);
    let mut random = Random::new(211);

    let mut continued = Vec::new();
    for system in PUBLIC.iter().chain(PRIVATE).chain(UNKNOWN) {
        let ids = random.set(system, 40);
        for format in formats() {
            if let Some(times) = guesser.continued_times(format, &texts(&ids)) {
                assert_eq!(guessed_times(&ids), Vec::from_iter(times.into_iter().map(Some)));
                continued.push((system.0, format.name()));
            }
        }
    }
    assert_eq!(continued, [("uuid-v7", "uuid-v7")]);
}

#[test]
fn an_id_is_still_ranked_if_one_of_our_schemes_makes_it_recent() {
    let snowflake = find("snowflake").unwrap().scheme.unwrap();
    let yesterday = snowflake.timebase.unwrap().tick_at(NOW).unwrap() - 86_400_000;

    // These are tweets from 2017 on. As snowflakes, all but the first would be from the future.
    let mut ids = Vec::new();
    for step in 0..=40 {
        let tick = yesterday + step * 3_000_000_007;
        let parts = Parts { tick, node: 320 + step, sequence: step % 3, payload: 0 };
        ids.push(snowflake.pack(parts).unwrap().to_string());
    }

    assert_eq!(certain_guesses(&Guesser::at(NOW), &ids), 40);
}

#[test]
fn a_time_reader_agrees_with_a_whole_reading() {
    let mut random = Random::new(165);
    let mut ids = ["0", "20", "0123456789012345", "065f1c2a-1234-7abc-8123-4567890abcde"]
        .map(String::from)
        .to_vec();
    for system in PUBLIC.iter().chain(PRIVATE) {
        ids.extend(random.set(system, 2));
    }

    for format in formats() {
        for (now, form) in [(NOW, None), (EARLIER, None), (NOW, Some(Form::Hex))] {
            let reader = TimeReader::new(format, now);
            for id in &ids {
                let text = Text { id, form };
                let reading = read(format, text, now);
                let expected = reading.as_ref().and_then(time_without_note);

                // The reader may leave a rounded id to the caller.
                let is_rounded = reading.is_some_and(|reading| reading.looks_rounded());
                let found = reader.time(text);
                assert!(found == expected || (is_rounded && found.is_none()), "{id} {format:?}");
            }
        }
    }
}
