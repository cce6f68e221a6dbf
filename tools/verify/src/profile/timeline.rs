//! Counts ids over time, and finds bursts.

use std::ops::Range;

use super::events::{Extent, Greatest, median, stands_out};
use super::result::EventKind;

/// The bulk of the ids (all but the earliest and latest 1 %) takes up at most this many columns of
/// the histogram. The histogram is three times as wide, to leave room for the other ids.
const BULK_COLUMNS: u64 = 120;

pub(super) const COLUMNS: usize = 360;

/// A burst has this many times the usual rate.
const BURST_FACTOR: u64 = 4;

/// A histogram of ids over time. Each column is divided into up to 60 slots, so that a short burst
/// is not averaged away.
#[derive(Debug)]
pub(super) struct Timeline {
    pub(super) first_tick: u64,
    pub(super) column_ticks: u64,
    slot_ticks: u64,
    slots_per_column: usize,
    slots: Vec<Extent>,
    /// Number of ticks with ids in each column.
    pub(super) busy_ticks: Vec<u64>,
    /// A cache of where the latest ids were counted:
    /// `(ticks of the slot, slot index, column index)`.
    current: (Range<u64>, usize, usize),
    /// The ids before the first column and after the last.
    pub(super) outliers: [Extent; 2],
}

impl Timeline {
    /// Chooses the columns from a sample of ticks. The earliest 1 % and the latest 1 % of the
    /// sample are ignored, so that an id from a wrong clock cannot squeeze all others into one
    /// column.
    pub(super) fn around(mut ticks: Vec<u64>, tick_nanos: u64) -> Option<Self> {
        ticks.sort_unstable();
        let bulk = &ticks[ticks.len() / 100..ticks.len() - ticks.len() / 100];
        let first = *bulk.first()?;
        let last = *bulk.last()?;

        let column_ticks = round_length((last - first) / BULK_COLUMNS + 1, tick_nanos);
        let parts = (1..=60_u8).rfind(|&parts| column_ticks.is_multiple_of(parts.into()))?;
        Some(Self {
            first_tick: ticks[0].max(first.saturating_sub(last - first)),
            column_ticks,
            slot_ticks: column_ticks / u64::from(parts),
            slots_per_column: parts.into(),
            slots: vec![Extent::default(); COLUMNS * usize::from(parts)],
            busy_ticks: vec![0; COLUMNS],
            current: (0..0, 0, 0),
            outliers: Default::default(),
        })
    }

    /// Adds the ids of one tick, and returns their column. Call this in ascending order of ticks.
    #[inline]
    pub(super) fn add(&mut self, ids: &Extent) -> Option<usize> {
        let tick = ids.from.tick;
        if !self.current.0.contains(&tick) && self.enter(tick).is_none() {
            self.outliers[usize::from(tick >= self.first_tick)].add(ids);
            return None;
        }
        self.slots[self.current.1].add(ids);
        Some(self.current.2)
    }

    /// Points `current` at the slot that contains `tick`. Returns `None` if the tick is outside the
    /// histogram.
    fn enter(&mut self, tick: u64) -> Option<()> {
        // Decide where the histogram starts. Until then, `first_tick` is only an estimate from the
        // sample. Skip ticks that lie far before the estimate, because they are outliers. The
        // histogram starts at the first tick that is not skipped.
        let is_near = tick.abs_diff(self.first_tick) / self.column_ticks < BULK_COLUMNS / 2;
        if self.current.0 == (0..0) && (is_near || tick > self.first_tick) {
            self.first_tick = tick;
        }

        let since = tick.checked_sub(self.first_tick)?;
        let slot = usize::try_from(since / self.slot_ticks).ok()?;
        self.slots.get(slot)?;
        let end = (tick - since % self.slot_ticks).saturating_add(self.slot_ticks);
        self.current = (tick..end, slot, slot / self.slots_per_column);
        Some(())
    }

    /// Number of ids in each column, up to the last column that has ids.
    pub(super) fn columns(&self) -> Vec<u64> {
        let sum = |slots: &[Extent]| slots.iter().map(|slot| slot.size).sum();
        self.slots.chunks(self.slots_per_column).take(self.current.2 + 1).map(sum).collect()
    }

    /// Estimates how many of the gap's ticks would normally have had ids. The estimate uses the
    /// rate of the busiest column in or next to the gap.
    pub(super) fn missing_ticks(&self, gap: &Extent) -> u128 {
        let [first, last] = [gap.from.tick, gap.to.tick].map(|tick| {
            usize::try_from((tick - self.first_tick) / self.column_ticks).unwrap_or(COLUMNS)
        });
        let around = self.busy_ticks.iter().take(last + 2).skip(first.saturating_sub(1));
        let ticks = around.max().copied().unwrap_or(0);
        u128::from(ticks) * u128::from(gap.size) / u128::from(self.column_ticks)
    }

    /// Finds the periods with an unusually high rate, and adds them to `bursts`.
    pub(super) fn bursts(&self, bursts: &mut Greatest) {
        let columns = self.columns();
        let usual_column = median(columns.iter().copied());
        let usual_slot = median(self.slots.iter().map(|slot| slot.size));
        let is_high = |slot: &Extent| stands_out(slot.size, BURST_FACTOR, usual_slot);

        // In each column, take the slots that stand out, or else the whole column if its total
        // stands out. Join ranges that are less than a column apart.
        let mut ranges: Vec<Range<usize>> = Vec::new();
        let len = self.slots_per_column;
        for (i, (slots, &ids)) in self.slots.chunks(len).zip(&columns).enumerate() {
            let high = slots.iter().position(is_high).zip(slots.iter().rposition(is_high));
            let whole = stands_out(ids, BURST_FACTOR, usual_column).then_some((0, len - 1));
            let Some((first, last)) = high.or(whole) else { continue };
            let range = i * len + first..i * len + last + 1;
            match ranges.last_mut() {
                Some(earlier) if range.start - earlier.end < len => earlier.end = range.end,
                _ => ranges.push(range),
            }
        }

        for range in ranges {
            let mut burst = Extent::default();
            self.slots[range.clone()].iter().for_each(|slot| burst.add(slot));
            let usual = (usual_column * range.len() as u64).div_ceil(len as u64);
            bursts.offer(EventKind::Burst { ids: burst.size, usual }, None, burst);
        }
    }
}

/// Rounds a number of ticks up to a convenient duration, such as 5 s or 1 h. More than 365 days of
/// ticks are not rounded.
fn round_length(ticks: u64, tick_nanos: u64) -> u64 {
    const SECOND: u64 = 1_000_000_000;
    let decimal = (0..10).flat_map(|power| [1, 2, 5].map(|step| step * 10_u64.pow(power)));
    let seconds = [10, 15, 30, 60, 120, 300, 600, 900, 1_800].map(|seconds| seconds * SECOND);
    let hours = [1, 2, 3, 6, 12].map(|hours| hours * 3_600 * SECOND);
    let days = [1, 2, 4, 7, 14, 30, 60, 120, 365].map(|days| days * 86_400 * SECOND);
    let lengths = decimal.chain(seconds).chain(hours).chain(days);
    lengths.map(|nanos| nanos / tick_nanos).find(|&round| round >= ticks).unwrap_or(ticks)
}
