//! Makes sure that a cyclic sequence does not reuse a number too soon.
//!
//! A *cycle* is a sequence that begins again after its greatest number. One pass through its numbers
//! is a *lap*. A *grant* reserves numbers for a process, and they must then wait before their reuse.
//!
//! A record counts *positions*, which only grow: `lap * size + (number - low)`. The numbers are
//! divided into [`SLICES`] slices, and the record has the store's time of each slice's last grant.
//!
//! For example, the cycle 0..1599 has slices of 100 numbers. If the slice 0..99 was last granted at
//! 12:00, and `reuse_after` is one hour, the next lap cannot begin until just after 13:00.
//!
//! **Invariant:** a lap enters a slice only after the slice's wait is over. The lap then grants
//! each number of the slice at most once, so its own grants need no further check.

use core::ops::Range;
use core::time::Duration;

use crate::buffer::MAX_NUMBER;
use crate::error::Error;

/// More slices would free numbers sooner, but a record has only 1,000 bytes.
pub(crate) const SLICES: usize = 16;

/// How long a process may issue the numbers of a grant, counted from before its request.
pub(crate) const GRANT_LASTS: Duration = Duration::from_secs(10);

/// By how many seconds two readings of the store's clock can misjudge the time between them: each
/// may be wrong by a second, and is rounded down to a second.
pub(crate) const CLOCK_ERROR_SECONDS: u64 = 3;

/// Allows for a monotonic clock that runs slow while a grant lasts.
const DRIFT_SECONDS: u64 = 1;

/// With this bound, one lap for each second since 1970 fits 63 bits until the year 2262.
const MAX_SIZE: u64 = 1_000_000_000;

const MAX_WAIT_DAYS: u64 = 3_650;

/// The validated settings of a cycle: `size` numbers, from `low` upwards.
#[derive(Clone, Copy)]
pub(crate) struct Cycle {
    pub(crate) low: u64,
    pub(crate) size: u64,
    /// The seconds on the store's clock from a grant until its numbers are free.
    wait_seconds: u64,
}

/// One slice of one lap.
struct Slice {
    /// The index into the record's grant times.
    index: usize,
    positions: Range<u64>,
}

impl Cycle {
    pub(crate) fn new(low: u64, high: u64, reuse_after: Duration) -> Result<Self, Error> {
        if high > MAX_NUMBER || high < low || high - low >= MAX_SIZE {
            let why = format!(
                "the cycle {low}..{high} must have 1 to {MAX_SIZE} numbers, all from 0 to {MAX_NUMBER}"
            );
            return Err(Error::BadValue { why });
        }

        let seconds = reuse_after.as_secs();
        if !(1..=MAX_WAIT_DAYS * 86_400).contains(&seconds) || reuse_after.subsec_nanos() > 0 {
            let why = format!(
                "the time until a number is reused, {reuse_after:?}, must be whole seconds from 1 s \
                 to {MAX_WAIT_DAYS} days"
            );
            return Err(Error::BadValue { why });
        }

        let margin = GRANT_LASTS.as_secs() + DRIFT_SECONDS + CLOCK_ERROR_SECONDS;
        Ok(Self { low, size: high - low + 1, wait_seconds: seconds + margin })
    }

    pub(crate) const fn number(self, position: u64) -> u64 {
        self.low + position % self.size
    }

    /// The position of `number` in a lap after that of `after`.
    ///
    /// The lap's number is at least `now`, the time in seconds since 1970. A lap takes more than a
    /// second, so that is also later than any lap that the store has lost. Processes that remember
    /// such a lap therefore accept the position.
    pub(crate) fn position(self, number: u64, after: u64, now: u64) -> u64 {
        let lap = now.max(after / self.size + 1);
        lap.saturating_mul(self.size).saturating_add(number - self.low)
    }

    /// Returns the first position from `next` on at which `count` consecutive numbers fit into one
    /// lap.
    pub(crate) const fn start(self, next: u64, count: u64) -> u64 {
        let fits_in_lap = next % self.size + count <= self.size;
        if fits_in_lap { next } else { next.next_multiple_of(self.size) }
    }

    /// The time from which all `positions` are free, or 0 if they need no wait. They must be in one
    /// lap. `first` is the position at which the sequence was last set, perhaps within a slice.
    pub(crate) fn free_at(self, positions: Range<u64>, first: u64, granted: &[u64]) -> u64 {
        // An operator can set the cycle to the middle of a slice. No grant of this lap has then
        // entered that slice, so its wait must be checked too.
        let was_just_set = positions.start == first;

        let mut last_grant = 0;
        for slice in self.slices(positions.clone()) {
            // If an earlier grant of this lap has entered the slice, its wait is known to be over.
            let enters_slice = slice.positions.start >= positions.start || was_just_set;
            if enters_slice {
                last_grant = last_grant.max(granted[slice.index]);
            }
        }

        if last_grant == 0 { 0 } else { last_grant.saturating_add(self.wait_seconds) }
    }

    /// How many positions from `start` on are in the same lap.
    pub(crate) const fn rest_of_lap(self, start: u64) -> u64 {
        self.size - start % self.size
    }

    /// Records a grant. If the store's clock has stepped back, the latest recorded time counts.
    pub(crate) fn note_grant(self, positions: Range<u64>, now: u64, granted: &mut [u64]) {
        let now = granted.iter().copied().fold(now, u64::max);
        for slice in self.slices(positions) {
            granted[slice.index] = now;
        }
    }

    /// The slices that contain some of the `wanted` positions, which must be in one lap.
    fn slices(self, wanted: Range<u64>) -> impl Iterator<Item = Slice> {
        let lap_start = wanted.start - wanted.start % self.size;
        let start_of = move |index: usize| lap_start + index as u64 * self.size / SLICES as u64;
        let overlaps = move |slice: &Slice| {
            slice.positions.start.max(wanted.start) < slice.positions.end.min(wanted.end)
        };

        (0..SLICES)
            .map(move |index| Slice { index, positions: start_of(index)..start_of(index + 1) })
            .filter(overlaps)
    }
}
