//! Decoding and ranking.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

mod accuracy;
mod byte_orders;
mod codecs;
mod fitting;
mod formats;
mod ours;
mod ranking;
mod samples;
mod shortcuts;
mod strays;

use idgen_core::UnixTime;
use idgen_guess::{Certainty, Guess, Guesser, Reading, Text, Verdict};

/// 2026-12-01.
const NOW_MILLIS: u64 = 1_796_083_200_000;
const NOW: UnixTime = UnixTime::from_millis(NOW_MILLIS.cast_signed());

#[track_caller]
fn best(id: &str) -> Reading<'static> {
    Guesser::at(NOW).rank(id.into()).into_iter().next().unwrap_or_else(|| panic!("{id} is no id"))
}

fn texts(ids: &[String]) -> Vec<Text<'_>> {
    ids.iter().map(|id| id.as_str().into()).collect()
}

/// Returns the time of an id, if its guess is likely.
fn likely_time(ranked: &[Reading<'_>]) -> Option<UnixTime> {
    if Certainty::of(ranked).is_likely() { ranked[0].time } else { None }
}

/// Returns the time of each id whose quick guess is likely.
fn guessed_times(ids: &[String]) -> Vec<Option<UnixTime>> {
    let time = |guess| match guess {
        Guess::Certain(certain) => Some(certain.time),
        Guess::Ranked(ranked) => likely_time(&ranked),
    };
    Guesser::at(NOW).guess_each_time(&texts(ids)).into_iter().map(time).collect()
}

fn verdict(ids: &[String]) -> Verdict {
    Guesser::at(NOW).verdict(&texts(ids)).unwrap()
}
