//! Finds the few ids of a set that lie far from the rest, such as one old tweet among today's.
//!
//! Every id of a set pays for the length of the set's period (see the `set` module), so one far id
//! makes all the others expensive. A format that rejects that id as implausible would keep its short
//! period, and win for that reason alone. So the strays are found once, for all formats alike, and
//! form a set of their own.

use std::ops::RangeInclusive;
use std::ptr;

use crate::member::{Member, Single};
use crate::reading::Reading;

/// At most one in this many ids of a sample is a stray.
const IDS_PER_STRAY: usize = 3;

/// The period from which most ids of a set come.
pub(crate) struct MainPeriod<'r> {
    /// The format and spelling in which the period is measured. Any that fits most ids would do.
    scale: &'r Reading<'static>,
    ticks: RangeInclusive<u64>,
}

impl<'r> MainPeriod<'r> {
    /// Returns the period of a sample without its strays, or `None` if it has no strays. An id is a
    /// stray if it lengthens the period so much that the other ids pay more than `stray_cost` bits.
    pub(crate) fn of(
        sample: &[&Single],
        scale: &'r Reading<'static>,
        stray_cost: f64,
    ) -> Option<Self> {
        let mut ticks: Vec<_> = sample.iter().filter_map(|id| tick(&id.readings, scale)).collect();
        ticks.sort_unstable();

        let mut main = &ticks[..];
        let mut greatest_gain = 0.0;
        for strays in 1..=ticks.len() / IDS_PER_STRAY {
            for rest in ticks.windows(ticks.len() - strays) {
                let saved_bits = (rest.len() - 1) as f64 * (length(&ticks) / length(rest)).log2();
                let gain = saved_bits - strays as f64 * stray_cost;
                if gain > greatest_gain {
                    greatest_gain = gain;
                    main = rest;
                }
            }
        }
        if main.len() == ticks.len() {
            return None;
        }

        // Ids outside the sample may lie a little further out, and still be no strays.
        let stretch = (stray_cost / (main.len() - 1) as f64).exp2() - 1.0;
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
        let margin = (stretch * length(main)) as u64;
        let ticks = main.first()?.saturating_sub(margin)..=main.last()?.saturating_add(margin);
        Some(Self { scale, ticks })
    }

    /// Whether the id lies outside the period. An id that cannot be measured does not.
    pub(crate) fn excludes(&self, id: &Member<'_>) -> bool {
        let matcher =
            id.matchers.iter().filter(|matcher| ptr::eq(matcher.format, self.scale.format));
        tick(&id.readings_in(matcher), self.scale).is_some_and(|tick| !self.ticks.contains(&tick))
    }
}

/// Returns an id's tick in the format and spelling of `scale`, even if its time is implausible.
fn tick(readings: &[Reading<'_>], scale: &Reading<'_>) -> Option<u64> {
    let (tick, _) = readings.iter().find(|reading| reading.is_like(scale))?.evidence.tick?;
    Some(tick)
}

/// Returns the number of ticks that a sorted list spans. The list must not be empty.
fn length(ticks: &[u64]) -> f64 {
    (ticks[ticks.len() - 1] - ticks[0]) as f64 + 1.0
}
