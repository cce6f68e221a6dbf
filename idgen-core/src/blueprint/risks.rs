//! Warnings for a layout that is slower than it looks, or whose random bits can repeat.

use super::method::is_wide;
use super::{Blueprint, Method, RANDOM_BITS_WITH_TIME};
use crate::layout::Kind;

/// Ids without a time should have at least this many random bits, because any two of them can
/// collide.
const RANDOM_BITS_WITHOUT_TIME: u32 = 96;

/// A counter that the user did not choose should allow at least this many ids a second.
const LEAST_RATE: f64 = 1e6;

impl Blueprint {
    /// The warnings for a user who opens the scheme.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        if self.method.needs_lease() {
            return Vec::from_iter(self.whole_ticks());
        }
        [self.random_data(), self.few_random_bits(), self.low_rate()]
            .into_iter()
            .flatten()
            .collect()
    }

    /// The chance that two ids of different generators are equal. If the ids have a time, it holds for
    /// two ids of one tick. `None` if a lease keeps the ids apart.
    #[must_use]
    pub fn repeat_chance(&self) -> Option<f64> {
        (!self.method.needs_lease()).then(|| self.random_values().recip())
    }

    /// Among how many values chance decides.
    fn random_values(&self) -> f64 {
        // A sequence begins at a random value in the lower half of its range.
        f64::from(self.line.payload_bits() + self.line.sequence_bits().saturating_sub(1)).exp2()
    }

    fn whole_ticks(&self) -> Option<String> {
        let tick = self.scheme.timebase?.tick();
        let bits = self.line.tick_bits() + self.line.sequence_bits();
        let is_slow = is_wide(&self.line) && tick.as_secs_f64() * LEAST_RATE > 1.0;
        is_slow.then(|| {
            format!(
                "each {} generator makes only one single id in {tick:?}: tick and sequence have {bits} \
                 bits together, so each call takes a whole tick, and only a batch uses the sequence; \
                 give the two at most 64 bits, or shorten the tick",
                self.scheme.name
            )
        })
    }

    fn random_data(&self) -> Option<String> {
        let field = self.line.first_of(&[Kind::Data])?.name();
        Some(format!(
            "the {} layout has no node id, so its data field '{field}' gets random bits, and no lease \
             keeps its ids apart; use Kind::Random if you want that, or Kind::Shard to lease the \
             value, or add a Kind::Node to give it with with_field",
            self.scheme.name
        ))
    }

    fn few_random_bits(&self) -> Option<String> {
        let (enough, which) = match self.method {
            Method::Drawn => (RANDOM_BITS_WITHOUT_TIME, "in all"),
            _ => (RANDOM_BITS_WITH_TIME, "that many generators make in one tick"),
        };
        let bits = Some(self.line.payload_bits()).filter(|&bits| bits < enough)?;
        // By the birthday bound, a repeat among this many ids has the probability 1/2.
        let count = (2.0 * core::f64::consts::LN_2 * self.random_values()).sqrt().ceil();
        Some(format!(
            "{} ids have only {bits} random bits, so a repeat is likely among {count} ids {which}; \
             give the layout {enough} random bits, or both a time and a node id",
            self.scheme.name
        ))
    }

    fn low_rate(&self) -> Option<String> {
        let is_chosen_here = self.method == Method::Tailed && !self.has_own_sequence;
        let tick = self.scheme.timebase.filter(|_| is_chosen_here)?.tick();
        let ids_per_tick = f64::from(self.line.sequence_bits()).exp2();
        let is_low =
            self.line.sequence_bits() == 0 || ids_per_tick / tick.as_secs_f64() < LEAST_RATE;
        is_low.then(|| {
            format!(
                "the time in {} ids runs ahead of the clock if a generator makes more than \
                 {ids_per_tick} in {tick:?}; give the layout a sequence, and shorten the tick if \
                 the two have more than 64 bits",
                self.scheme.name
            )
        })
    }
}
