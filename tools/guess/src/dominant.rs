//! Dates the ids of a set without ranking their formats, where a ranking would give the same time.
//!
//! A reading gets at least the probability of the set's origin that it fits (see `set::weigh`). If
//! that is 99 %, all other readings of the id share the remaining 1 %. So the reading comes first, it
//! is likely, and no other one has the tenth of its probability that would make it a rival.
//!
//! The ranking has two further rules, and this module leaves the ids that they concern to it. A format
//! that others copy loses a part of its probability, and a recent reading in one of idgen's schemes is
//! a rival however improbable it is.

use std::cmp::Reverse;
use std::ops::RangeInclusive;
use std::ptr;

use idgen_core::UnixTime;
use idgen_core::text::Form;

use crate::format::Format;
use crate::habits::Period;
use crate::matcher::Matcher;
use crate::reading::{Candidate, Reading};
use crate::spelling::Spelling;

/// From this probability on, an origin is dominant.
const DOMINANT: f64 = 0.99;

/// The time of an id whose format is almost certain. It has no rival, and needs no note.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct CertainTime {
    /// The format.
    pub format: &'static Format,
    /// How the id was written.
    pub form: Form,
    /// The id as an integer.
    pub word: u128,
    /// When the id was generated.
    pub time: UnixTime,
}

/// The format and the text form that almost certainly explain a whole set.
pub(crate) struct Dominant<'g> {
    matcher: &'g Matcher<'static>,
    form: Form,
    /// The formats in which a recent reading is always a rival, each with its recent ids. The formats
    /// with the greatest ids come first.
    ours: Vec<(&'g Matcher<'static>, RangeInclusive<u128>)>,
    now: UnixTime,
}

impl<'g> Dominant<'g> {
    /// Returns the dominant origin of a set, if it has one.
    pub(crate) fn among(
        origins: &[Reading<'static>],
        matchers: &'g [Matcher<'static>],
        now: UnixTime,
    ) -> Option<Self> {
        let origin = origins.iter().find(|origin| origin.probability >= DOMINANT)?;
        let Spelling::Form(form) = origin.spelling else { return None };
        if origin.format.habits.is_copied {
            return None;
        }
        Self::new(origin.format, form, matchers, now)
    }

    /// Takes a format and a text form as dominant.
    pub(crate) fn new(
        format: &Format,
        form: Form,
        matchers: &'g [Matcher<'static>],
        now: UnixTime,
    ) -> Option<Self> {
        let matcher = matchers.iter().find(|matcher| ptr::eq(matcher.format, format))?;

        let ours = matchers.iter().filter(|matcher| matcher.format.habits.is_ours);
        let mut ours: Vec<_> =
            ours.filter_map(|matcher| Some((matcher, matcher.recent_words(now)?))).collect();
        ours.sort_by_key(|(_, words)| Reverse(*words.end()));
        Some(Self { matcher, form, ours, now })
    }

    /// Returns the time of an id of the set, or `None` if its formats must be ranked.
    pub(crate) fn time_of(&self, id: &Candidate<'_>) -> Option<CertainTime> {
        let format = self.matcher.format;
        let word = id.word_in(self.matcher, Spelling::Form(self.form))?;
        let time = self.matcher.time_without_note(word)?;

        let period = format.habits.period(time, self.now);
        let is_plausible = matches!(period, Period::InUse | Period::LastDay);
        let may_have_rival = self.may_be_recent(id);
        (is_plausible && !may_have_rival).then_some(CertainTime {
            format,
            form: self.form,
            word,
            time,
        })
    }

    /// Whether one of idgen's schemes may date the id to the recent past.
    fn may_be_recent(&self, id: &Candidate<'_>) -> bool {
        for spelled in id.words.iter() {
            // Comparing integers is much quicker than computing times.
            let high = self.ours.iter().take_while(|(_, words)| spelled.word <= *words.end());
            for (matcher, words) in high {
                if spelled.word >= *words.start() && id.may_be_recent(matcher, self.now) {
                    return true;
                }
            }
        }
        false
    }
}
