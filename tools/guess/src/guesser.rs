//! Ranks the formats that fit an id, by Bayes' rule.
//!
//! Checking whether an id is valid is not enough, because almost every number is valid in almost
//! every 64-bit layout. Instead, each format gets a score: how common the format is, multiplied by
//! the probability that it produces exactly this text.

use std::{mem, ptr};

use idgen_core::UnixTime;
use idgen_core::text::Form;

use crate::dominant::{CertainTime, Dominant};
use crate::format::Format;
use crate::java::JAVA;
use crate::known::{find, formats};
use crate::matcher::Matcher;
use crate::member::Member;
use crate::reading::{Candidate, Reading};
use crate::set::{self, Origins};
use crate::spelling::{Spelling, Text};
use crate::verdict::{Certainty, LIKELY, Verdict};

/// The threshold for dropping unlikely guesses, as a fraction of the best guess's probability. It
/// does not apply if the id is written in the guessed scheme's own text form.
const NEGLIGIBLE: f64 = 1e-6;

/// An unknown system may copy a format's layout with another epoch, and its ids would look the
/// same. This share of such a format's probability is set aside for that case. It keeps the guess
/// at 80 % or less, which is reported as "uncertain".
const COPY_SHARE: f64 = 0.2;

/// [`Guesser::guess_each_time`] skips the origins that are less probable than this. An origin is
/// a format and spelling that all ids of the set may share; see the `set` module.
const MINOR: f64 = 1e-3;

/// If the skipped origins add up to this probability, all formats are tried anyway.
const MAX_REST: f64 = 0.05;

/// Guesses the formats of ids.
#[derive(Clone, Debug)]
pub struct Guesser {
    now: UnixTime,
    matchers: Vec<Matcher<'static>>,
}

/// The guess for one id of a set.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub enum Guess {
    /// The set leaves no doubt about the id's time, so its formats were not ranked.
    Certain(CertainTime),
    /// The id's readings, with the most probable first.
    Ranked(Vec<Reading<'static>>),
}

impl Guess {
    /// Returns the readings, which a certain guess lacks.
    pub fn readings_mut(&mut self) -> &mut [Reading<'static>] {
        match self {
            Self::Certain(_) => &mut [],
            Self::Ranked(readings) => readings,
        }
    }
}

impl Guesser {
    /// Creates a guesser that considers all formats. It treats a time after `now` as implausible.
    #[must_use]
    pub fn at(now: UnixTime) -> Self {
        Self { now, matchers: formats().map(Matcher::new).collect() }
    }

    /// Considers only some formats, for example [`Format::is_uuid`].
    #[must_use]
    pub fn only(mut self, wanted: fn(&Format) -> bool) -> Self {
        self.matchers.retain(|matcher| wanted(matcher.format));
        self
    }

    /// Decodes one id in each format that fits, and returns the results with the most probable
    /// first. The probabilities may add up to less than 1. The remainder is the chance that the id
    /// has an unknown format.
    #[must_use]
    pub fn rank(&self, text: Text<'_>) -> Vec<Reading<'static>> {
        ranked(Member::new(text, &self.matchers, self.now).into_readings(), self.now)
    }

    /// Like [`rank`](Self::rank) for each id, but uses the other ids as evidence too. The order of
    /// the ids does not matter. The call takes about 8 KB of memory per id, so pass a sample of a
    /// large set.
    #[must_use]
    pub fn rank_each(&self, texts: &[Text<'_>]) -> Vec<Vec<Reading<'static>>> {
        let ids = self.members(texts);
        let origins = Origins::of(&ids);

        let mut rankings = Vec::with_capacity(ids.len());
        for (at, id) in ids.into_iter().enumerate() {
            rankings.push(rank_in_set(id, &origins.by_group[origins.group_of(at)], self.now));
        }
        allow_for_product_codes(texts, &mut rankings, Vec::as_mut_slice);
        rankings
    }

    /// Like [`rank_each`](Self::rank_each), for a caller that wants only each id's time. It is
    /// several times faster, because it leaves out the formats that the set makes improbable.
    ///
    /// Both functions agree on whether a guess [is likely](Certainty::is_likely), and then on its
    /// time. The probabilities may be a little lower here. An id is not ranked at all if its first
    /// reading would be likely, and have a time but no rival and no note about that time.
    #[doc(hidden)]
    #[must_use]
    pub fn guess_each_time(&self, texts: &[Text<'_>]) -> Vec<Guess> {
        let ids = self.members(texts);
        let origins = Origins::of(&ids);
        let groups = origins.by_group.each_ref().map(|group| {
            (Dominant::among(group, &self.matchers, self.now), TimeRanker::new(self, group))
        });

        let mut guesses = Vec::with_capacity(ids.len());
        for (at, id) in ids.into_iter().enumerate() {
            let (dominant, ranker) = &groups[origins.group_of(at)];
            let certain = dominant.as_ref().and_then(|dominant| dominant.time_of(&id.text));
            guesses.push(certain.map_or_else(|| Guess::Ranked(ranker.rank(id)), Guess::Certain));
        }
        allow_for_product_codes(texts, &mut guesses, Guess::readings_mut);
        guesses
    }

    /// Returns the times of ids that continue a set whose format was [certain](Guess::Certain), without
    /// weighing the formats again.
    ///
    /// That is safe for UUIDv7, whose version and a plausible time identify it. Returns `None` for any
    /// other format, and if some id has another version, an implausible time or a rival.
    #[doc(hidden)]
    #[must_use]
    pub fn continued_times(&self, format: &Format, texts: &[Text<'_>]) -> Option<Vec<UnixTime>> {
        if format.name() != "uuid-v7" {
            return None;
        }

        let dominant = Dominant::new(format, Form::Uuid, &self.matchers, self.now)?;
        texts.iter().map(|text| Some(dominant.time_of(&Candidate::new(*text))?.time)).collect()
    }

    /// The most probable format of a set; `None` if no format fits any of its ids.
    #[must_use]
    pub fn verdict(&self, texts: &[Text<'_>]) -> Option<Verdict> {
        let mut ids = self.rank_each(texts);
        ids.retain(|readings| !readings.is_empty());
        join_uuid_versions(&mut ids);
        let Reading { format, spelling, .. } = *average(&ids).first()?;

        let fits =
            |id: &Vec<Reading<'_>>| id.iter().any(|reading| reading.format.name() == format.name());
        let (fitting, outliers): (Vec<_>, Vec<_>) = ids.into_iter().partition(fits);
        let mut names: Vec<_> = outliers.iter().map(|id| id[0].format.name()).collect();
        names.sort_unstable();
        let others = names.chunk_by(|a, b| a == b).map(|run| (run[0], run.len())).collect();
        let certainty = Certainty::of_set(&average(&fitting));
        Some(Verdict { format, spelling, certainty, others })
    }

    fn members<'a>(&'a self, texts: &[Text<'a>]) -> Vec<Member<'a>> {
        texts.iter().map(|text| Member::new(*text, &self.matchers, self.now)).collect()
    }
}

/// Ranks the ids of one set in only those formats that can change their times.
struct TimeRanker<'g> {
    origins: &'g [Reading<'static>],
    /// The origins that are more probable than [`MINOR`].
    leading: Vec<Reading<'static>>,
    /// The formats of the leading origins, which are tried on every id.
    for_all: Vec<&'g Matcher<'static>>,
    /// idgen's other schemes, which are tried only if they would date an id to the recent past.
    ours: Vec<&'g Matcher<'static>>,
    now: UnixTime,
}

impl<'g> TimeRanker<'g> {
    fn new(guesser: &'g Guesser, origins: &'g [Reading<'static>]) -> Self {
        let leading: Vec<_> =
            origins.iter().filter(|origin| origin.probability > MINOR).cloned().collect();

        let mut for_all = Vec::new();
        let mut ours = Vec::new();
        for matcher in &guesser.matchers {
            if leading.iter().any(|origin| ptr::eq(origin.format, matcher.format)) {
                for_all.push(matcher);
            } else if matcher.format.habits.is_ours {
                ours.push(matcher);
            }
        }
        Self { origins, leading, for_all, ours, now: guesser.now }
    }

    fn rank(&self, id: Member<'_>) -> Vec<Reading<'static>> {
        self.rank_among_few(&id).unwrap_or_else(|| rank_in_set(id, self.origins, self.now))
    }

    /// Ranks only the readings in the chosen formats. Returns `None` if another reading could change
    /// the first time, or whether it is likely.
    fn rank_among_few(&self, id: &Member<'_>) -> Option<Vec<Reading<'static>>> {
        let recent = self.ours.iter().filter(|matcher| id.text.may_be_recent(matcher, self.now));
        let mut readings = id.readings_in(self.for_all.iter().chain(recent).copied());
        readings.iter_mut().for_each(|reading| reading.probability = 0.0);
        // Each probability is now too low by at most this much.
        let rest = set::weigh(&mut readings, &self.leading);
        let ranked = ranked(readings, self.now);

        let first_time = Certainty::of(&ranked).probability;
        // A reading above this share leaves too little for another time to be likely.
        let leads = ranked.first()?.probability > 1.0 - LIKELY;
        let is_close = (LIKELY - rest..LIKELY).contains(&first_time);
        (leads && rest < MAX_REST && !is_close).then_some(ranked)
    }
}

/// If the most probable reading is of a library that copies Twitter's layout and epoch, moves the
/// reading of `twitter` before it. Both give the same fields, and `twitter` is the scheme's name.
/// [`Certainty`] then lists the library as alike.
pub fn put_layout_first(ranked: &mut [Reading<'_>]) {
    let Some(best) = ranked.first() else { return };
    let is_original =
        |reading: &Reading<'_>| reading.format.name() == "twitter" && reading.time == best.time;
    if JAVA.iter().any(|library| library.name() == best.format.name())
        && let Some(at) = ranked.iter().position(is_original)
    {
        ranked[..=at].rotate_right(1);
    }
}

/// Ranks all readings of an id, in the light of its set's origins.
fn rank_in_set(
    id: Member<'_>,
    origins: &[Reading<'static>],
    now: UnixTime,
) -> Vec<Reading<'static>> {
    let mut readings = id.into_readings();
    set::weigh(&mut readings, origins);
    ranked(readings, now)
}

/// Ranks the interpretations (`readings`) of one id by probability. Keeps one for each format, and
/// drops the negligible ones.
fn ranked(mut readings: Vec<Reading<'static>>, now: UnixTime) -> Vec<Reading<'static>> {
    for reading in readings.iter_mut().filter(|reading| reading.may_be_of_copy()) {
        reading.probability *= 1.0 - COPY_SHARE;
    }

    let mut ranked = merged(readings);
    let best = ranked.first().map_or(0.0, |best| best.probability);
    let counts = |reading: &Reading<'_>| {
        reading.evidence.is_recent || reading.probability >= best * NEGLIGIBLE
    };
    ranked.retain(|reading| match reading.spelling.form() {
        Some(_) => reading.is_native() || (best >= 0.001 && counts(reading)),
        // The id was read as base 64, or as a format without a bit layout. Many ordinary words
        // would pass as such an id, so require a higher probability.
        None => best >= 0.02 && reading.probability >= best * NEGLIGIBLE,
    });

    if let Some(best) = ranked.first_mut() {
        best.note_far_future(now);
    }
    ranked
}

/// Makes Instagram's shortcodes uncertain if all texts have only capitals and digits, as product codes
/// such as B056FBS9Q7 do. About one real shortcode in 300 looks like that, so a single one proves nothing.
fn allow_for_product_codes<T>(
    texts: &[Text<'_>],
    rankings: &mut [T],
    readings_of: fn(&mut T) -> &mut [Reading<'static>],
) {
    let mut bytes = texts.iter().flat_map(|text| text.id.bytes());
    if !bytes.all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit()) {
        return;
    }

    let mut codes = Vec::new();
    for (text, ranking) in texts.iter().zip(rankings) {
        let readings = readings_of(ranking);
        if readings.first().is_some_and(|best| best.spelling == Spelling::Base64) {
            codes.push((text.id, readings));
        }
    }

    let has_several = codes.iter().any(|(id, _)| *id != codes[0].0);
    if has_several {
        for reading in codes.into_iter().flat_map(|(_, readings)| readings) {
            reading.probability /= 2.0;
        }
    }
}

/// Keeps only the most probable reading of each format, and adds to it the probabilities of that
/// format's other readings. Returns the readings with the most probable first.
fn merged(mut readings: Vec<Reading<'static>>) -> Vec<Reading<'static>> {
    // A reading is large, so sort references to them.
    let mut order: Vec<_> = readings.iter().map(|reading| reading.probability).zip(0..).collect();
    let descending = |a: &(f64, usize), b: &(f64, usize)| b.0.total_cmp(&a.0);
    order.sort_by(descending);

    let mut sums: Vec<(f64, usize)> = Vec::with_capacity(order.len());
    for (probability, at) in order {
        let format = readings[at].format;
        match sums.iter_mut().find(|(_, first)| ptr::eq(readings[*first].format, format)) {
            Some((sum, _)) => *sum += probability,
            None => sums.push((probability, at)),
        }
    }
    sums.sort_by(descending);

    let reading = |(sum, at): (f64, usize)| Reading {
        probability: sum.min(1.0),
        fields: mem::take(&mut readings[at].fields),
        note: readings[at].note.take(),
        ..readings[at]
    };
    sums.into_iter().map(reading).collect()
}

/// A reading for each format, with its average probability over these ids. It counts as recent if
/// it is so for one id, and dates no id to the future.
fn average(ids: &[Vec<Reading<'static>>]) -> Vec<Reading<'static>> {
    let mut sums: Vec<Reading<'static>> = Vec::new();
    for reading in ids.iter().flatten() {
        let probability = reading.probability / ids.len() as f64;
        match sums.iter_mut().find(|sum| sum.is_like(reading)) {
            Some(sum) => {
                sum.probability += probability;
                sum.evidence.is_recent |= reading.evidence.is_recent;
            }
            None => sums.push(Reading { probability, ..reading.clone() }),
        }
    }

    for sum in sums.iter_mut().filter(|sum| sum.evidence.is_recent) {
        let is_possible = |reading: &Reading<'_>| reading.is_like(sum) && !reading.is_in_future();
        sum.evidence.is_recent = ids.iter().all(|id| id.iter().any(is_possible));
    }
    merged(sums)
}

/// If the ids are UUIDs of several versions, relabels all of them with the general format `uuid`.
fn join_uuid_versions(ids: &mut [Vec<Reading<'static>>]) {
    let mut versions = ids.iter().map(|id| id[0].format).filter(|format| format.is_uuid());
    let first = versions.next().map(Format::name);
    let has_several_versions = versions.any(|format| Some(format.name()) != first);

    if has_several_versions && let Some(any) = find("uuid") {
        for reading in ids.iter_mut().flatten().filter(|reading| reading.format.is_uuid()) {
            reading.format = any;
        }
    }
}
