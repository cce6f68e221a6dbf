//! Looks for signs that the ids of an input were rounded or have swapped bytes.
//!
//! **Invariant:** it sees the decoded bits of every id, so neither the notation of an id nor its place
//! in the input matters.

use std::cell::RefCell;

use idgen::UnixTime;
use idgen::layout::Layout;
use idgen_guess::{Swap, SwapEvidence};
use idgen_verify::Rounded;

/// Each run of this many ids is judged on its own, so that intact ids cannot dilute a rounded part.
const RUN: usize = 100;

/// Up to this many ids are also judged together, which finds rounded ids that are far apart.
const STRETCH: usize = 1 << 16;

/// Why the ids may not be what the user takes them for.
#[derive(Debug)]
pub enum Doubt {
    /// They have lost their last digits.
    Rounded(Rounded),
    /// They are UUIDs with their bytes in this order.
    Swapped(Swap),
    /// Some are UUIDs as they are written, and undoing the given byte order spoils them.
    Unswapped,
}

/// The evidence from the ids so far. By default, it looks for nothing.
#[derive(Debug, Default)]
pub struct Doubts {
    rounding: Option<RefCell<RoundingEvidence>>,
    byte_order: Option<RefCell<SwapEvidence>>,
    given_order: Option<RefCell<OrderEvidence>>,
}

/// What undoing a byte order does to the ids.
#[derive(Debug)]
struct OrderEvidence {
    order: Swap,
    judge: SwapEvidence,
    /// The number of ids that are not plausible afterwards.
    implausible: u64,
    /// The number of those that were plausible before.
    spoiled: u64,
}

#[derive(Debug)]
struct RoundingEvidence {
    layout: Layout,
    /// The ids of the current stretch that can show rounding.
    words: Vec<u64>,
    /// The number of those that have been judged.
    judged: usize,
}

impl Doubts {
    /// Also looks for rounded ids of this layout.
    #[must_use]
    pub fn about_rounding(self, layout: Layout) -> Self {
        let evidence = RoundingEvidence { layout, words: Vec::new(), judged: 0 };
        Self { rounding: Some(evidence.into()), ..self }
    }

    /// Also looks for UUIDs with swapped bytes.
    #[must_use]
    pub fn about_byte_order(self, now: UnixTime) -> Self {
        Self { byte_order: Some(SwapEvidence::at(now).into()), ..self }
    }

    /// Also looks for UUIDs that are not in the byte order that the user has given.
    #[must_use]
    pub fn about_given_order(self, order: Swap, now: UnixTime) -> Self {
        let evidence =
            OrderEvidence { order, judge: SwapEvidence::at(now), implausible: 0, spoiled: 0 };
        Self { given_order: Some(evidence.into()), ..self }
    }

    /// Adds an id.
    #[inline(never)]
    pub fn see(&self, word: u128) {
        self.see_inline(word);
    }

    #[inline(always)]
    pub(crate) fn see_inline(&self, word: u128) {
        // Rounding changes no id of under 16 digits, and the first id of a tick ends in zero bits anyway.
        if let Ok(narrow @ 1_000_000_000_000_000..) = u64::try_from(word) {
            if narrow.trailing_zeros() < 12
                && let Some(rounding) = &self.rounding
            {
                rounding.borrow_mut().words.push(narrow);
            }
        } else if let Some(byte_order) = &self.byte_order {
            byte_order.borrow_mut().see(word);
        } else if let Some(given_order) = &self.given_order {
            given_order.borrow_mut().see(word);
        }
    }

    /// Returns a doubt about the ids so far. `has_ended` says that no more will follow.
    #[must_use]
    #[inline(never)]
    pub fn find(&self, has_ended: bool) -> Option<Doubt> {
        if self.given_order.as_ref().is_some_and(|evidence| evidence.borrow().spoils_uuids()) {
            return Some(Doubt::Unswapped);
        }

        let rounded = || self.rounding.as_ref()?.borrow_mut().rounded(has_ended);
        let swap = || self.byte_order.as_ref()?.borrow().swap();
        rounded().map(Doubt::Rounded).or_else(|| swap().map(Doubt::Swapped))
    }
}

impl OrderEvidence {
    fn see(&mut self, word: u128) {
        if !self.judge.is_plausible(self.order.undo(word)) {
            self.implausible += 1;
            self.spoiled += u64::from(self.judge.is_plausible(word));
        }
    }

    /// Of ids with random bits, about one in sixteen is plausible before, which shows nothing.
    fn spoils_uuids(&self) -> bool {
        self.spoiled >= 3 && 2 * self.spoiled > self.implausible
    }
}

impl RoundingEvidence {
    fn rounded(&mut self, has_ended: bool) -> Option<Rounded> {
        let count = self.words.len();
        let is_first = self.judged == 0;
        let starts = (self.judged..count).step_by(RUN);
        self.judged = count;

        // The last run reaches back, so that it is complete.
        let mut runs = starts.map(|start| start.min(count.saturating_sub(RUN)));
        let in_run = runs.find_map(|start| self.among(&self.words[start..count.min(start + RUN)]));
        let is_full = count >= STRETCH;
        if in_run.is_some() || !(is_first || is_full || has_ended) {
            return in_run;
        }

        let in_stretch = self.among(&self.words);
        if is_full {
            self.words.clear();
            self.judged = 0;
        }
        in_stretch
    }

    fn among(&self, words: &[u64]) -> Option<Rounded> {
        if words.len() >= RUN && !has_many_zeros(words) {
            return None;
        }
        Rounded::among(&self.layout, words.iter().map(|&word| word.into()).collect())
    }
}

/// Whether more ids end in decimal zeros than [`Rounded::among`] puts down to chance. This test is far
/// quicker.
fn has_many_zeros(words: &[u64]) -> bool {
    // The numbers of ids that end in at least one, two, three and four zeros.
    let mut counts = [0; 4];
    for &word in words.iter().filter(|word| word.is_multiple_of(10)) {
        counts[0] += 1;
        if word.is_multiple_of(100) {
            counts[1] += 1;
            counts[2] += usize::from(word.is_multiple_of(1_000));
            counts[3] += usize::from(word.is_multiple_of(10_000));
        }
    }
    counts
        .into_iter()
        .zip([5, 25, 125, 625])
        .any(|(count, odds)| count >= 3 + 2 * words.len() / odds)
}
