//! Judges from their bits whether 128-bit ids are UUIDs with swapped bytes.
//!
//! A [`Guesser`](crate::Guesser) answers this too, but only for text, and too slowly for every id of a
//! large input. Both use the same evidence. A swap moves random bits to the place of the version, and 11
//! of 16 values are then not a plausible version. A time is stronger evidence: fewer than one random
//! word in 1,000 has the version and a plausible time of a UUIDv1 or a UUIDv7 after a swap.

use std::ops::Range;

use idgen_core::UnixTime;

use crate::radix::bits;
use crate::uuid::{Swap, has_dotnet_ticks, is_draft_v7, is_google_v6, version};

/// The first ids are examined even if they are plausible as they are written.
const FIRST_IDS: u64 = 100;

/// This many different ids that are UUIDs only after a swap are no chance, however many correct ones
/// surround them.
const ENOUGH_IDS: usize = 3;

/// After this many ids that are not UUIDs, as in a file of hashes, only a sample is examined.
const MANY_IDS: u64 = 1_000;

const DAY_MILLIS: i64 = 86_400_000;
const YEAR_MILLIS: i64 = 31_557_600_000;

/// From the start of the Gregorian calendar, which versions 1 and 6 count from, to 1970.
const GREGORIAN_MILLIS: i64 = 12_219_292_800_000;

/// The evidence about the byte order of one input.
#[derive(Debug)]
pub struct SwapEvidence {
    /// The end of the times that a real id can have, in Unix milliseconds.
    tomorrow: i64,
    ids: u64,
    /// The number of examined ids that are not plausible as they are written.
    implausible: u64,
    /// The signs of each order in [`Swap::ALL`].
    signs: [Signs; Swap::ALL.len()],
}

/// The evidence for one byte order.
#[derive(Debug, Default)]
struct Signs {
    /// The number of the first ids that are UUIDs in this order.
    fitting: u64,
    /// The number of the first ids for which this order is the best reading.
    best: u64,
    /// The number of implausible ids that are UUIDs in this order, and the first different ones.
    explained: u64,
    examples: Vec<u128>,
    /// Whether one of those has a plausible time in this order.
    has_time: bool,
}

/// How well a word passes as a UUID. The best is the greatest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Likeness {
    None,
    /// Version 8, which is rare.
    Custom,
    /// Version 3 or 5.
    Named,
    /// Version 4, or a version with a possible time.
    Usual,
    /// Version 1 or 7, with a time at which that version was common.
    Timed,
}

impl SwapEvidence {
    /// Creates the evidence of no ids. It treats a time more than a day after `now` as implausible.
    #[must_use]
    pub fn at(now: UnixTime) -> Self {
        let now = i64::try_from(now.as_millis()).unwrap_or(i64::MAX);
        let tomorrow = now.saturating_add(DAY_MILLIS);
        Self { tomorrow, ids: 0, implausible: 0, signs: Default::default() }
    }

    /// Adds an id, with its bytes as they are written.
    #[inline]
    pub fn see(&mut self, word: u128) {
        self.ids += 1;
        let is_sampled = self.implausible < MANY_IDS || self.ids.is_multiple_of(17);
        if self.ids <= FIRST_IDS || (is_sampled && !self.is_plausible(word)) {
            self.examine(word);
        }
    }

    /// Returns the order of the bytes, if all the ids so far or a part of them look swapped.
    #[must_use]
    pub fn swap(&self) -> Option<Swap> {
        let first = self.ids.min(FIRST_IDS);
        let suspects: u64 = self.signs.iter().map(|signs| signs.best).sum();

        let is_evident = |signs: &Signs| {
            let fits_first_ids = 10 * signs.fitting >= 9 * first && 3 * suspects >= first.max(1);
            let has_examples = signs.has_time || signs.examples.len() == ENOUGH_IDS;
            let explains_a_part = has_examples && 2 * signs.explained > self.implausible;
            fits_first_ids || 2 * signs.best > first || explains_a_part
        };

        // On a tie, the last wins, and the commonest order is the first.
        let orders = Swap::ALL.into_iter().zip(&self.signs).rev();
        let evident = orders.filter(|(_, signs)| is_evident(signs));
        evident.max_by_key(|(_, signs)| (signs.explained, signs.best)).map(|(swap, _)| swap)
    }

    #[inline(never)]
    fn examine(&mut self, word: u128) {
        let is_plausible = self.is_plausible(word);
        let restored = Swap::ALL.map(|swap| self.likeness(swap.undo(word)));
        let best = self.best_order(word, restored);
        self.implausible += u64::from(!is_plausible);

        for (at, (signs, likeness)) in self.signs.iter_mut().zip(restored).enumerate() {
            if likeness == Likeness::None {
                continue;
            }
            if self.ids <= FIRST_IDS {
                signs.fitting += 1;
                signs.best += u64::from(best == Some(at));
            }
            if !is_plausible {
                signs.explained += 1;
                signs.has_time |= likeness == Likeness::Timed;
                if signs.examples.len() < ENOUGH_IDS && !signs.examples.contains(&word) {
                    signs.examples.push(word);
                }
            }
        }
    }

    /// Returns the index of the order that explains one id better than the written order does.
    fn best_order(&self, word: u128, restored: [Likeness; Swap::ALL.len()]) -> Option<usize> {
        let (at, likeness) =
            restored.into_iter().enumerate().rev().max_by_key(|&(_, like)| like)?;
        if self.has_plausible_time(word) {
            return None;
        }

        let needed = if self.is_plausible(word) { Likeness::Timed } else { Likeness::Named };
        (likeness >= needed).then_some(at)
    }

    /// Returns whether the word is a UUID or a ULID as it is written.
    #[inline]
    #[must_use]
    pub fn is_plausible(&self, word: u128) -> bool {
        match version(word) {
            Some(3 | 4 | 5 | 8) => true,
            _ if self.has_plausible_time(word) => true,
            // DCE defines only the domains 0 to 2.
            Some(2) => bits(word, 48, 8) <= 2,
            _ => word == u128::MAX || (bits(word, 76, 4) == 4 && has_dotnet_ticks(word)),
        }
    }

    /// Whether the word is a ULID or a UUID with a time that a backfill may have given it.
    #[inline]
    fn has_plausible_time(&self, word: u128) -> bool {
        // Some ULIDs count seconds, and so do ids that were made up by hand.
        let as_ulid = bits(word, 80, 48).cast_signed();
        self.since(2000).contains(&as_ulid)
            || as_ulid >> 32 == 0
            || millis(word).is_some_and(|time| (0..start_of(2100)).contains(&time))
            || is_google_v6(word)
            || is_draft_v7(word)
    }

    fn likeness(&self, word: u128) -> Likeness {
        let is_since = |year| millis(word).is_some_and(|time| self.since(year).contains(&time));
        match version(word) {
            Some(1) if is_since(2000) => Likeness::Timed,
            Some(7) if is_since(2020) => Likeness::Timed,
            Some(1 | 6 | 7) if is_since(1990) => Likeness::Usual,
            Some(4) => Likeness::Usual,
            Some(3 | 5) => Likeness::Named,
            Some(8) => Likeness::Custom,
            _ => Likeness::None,
        }
    }

    fn since(&self, year: i64) -> Range<i64> {
        start_of(year)..self.tomorrow
    }
}

/// Returns the start of a year in Unix milliseconds, to within a day.
const fn start_of(year: i64) -> i64 {
    (year - 1970) * YEAR_MILLIS - DAY_MILLIS
}

/// Returns the time of a UUID of version 1, 6 or 7, in Unix milliseconds.
#[inline]
fn millis(word: u128) -> Option<i64> {
    let ticks = match version(word)? {
        1 => bits(word, 64, 12) << 48 | bits(word, 80, 16) << 32 | bits(word, 96, 32),
        6 => bits(word, 80, 48) << 12 | bits(word, 64, 12),
        7 => return Some(bits(word, 80, 48).cast_signed()),
        _ => return None,
    };
    Some((ticks / 10_000).cast_signed() - GREGORIAN_MILLIS)
}
