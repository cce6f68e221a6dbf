//! Runs of consecutive numbers, and the buffer that holds those which a process has reserved.
//!
//! A [`Run`] describes both a range that the store has reserved and the part of it that a caller
//! gets, so taking a million numbers costs as little as taking one.
//!
//! **Invariant:** a buffer's ranges are in increasing order, and all their numbers are greater than
//! any number that was already taken from it.

use std::collections::VecDeque;

/// The greatest number of any sequence, 2^63 - 1, so that every number fits an SQL `bigint`.
pub const MAX_NUMBER: u64 = i64::MAX.cast_unsigned();

/// The numbers `first`, `first + step` and so on, `count` in all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Run {
    /// The smallest number.
    pub first: u64,
    /// How many numbers the run has; at least 1 in every run that a caller gets.
    pub count: u64,
    /// The distance between neighbours: 1, unless the sequence has a [`Stride`](crate::Stride).
    pub step: u64,
}

impl Run {
    /// The greatest number.
    #[must_use]
    #[inline]
    pub const fn last(&self) -> u64 {
        self.end() - self.step
    }

    /// All numbers, in increasing order.
    #[inline]
    pub fn numbers(self) -> impl DoubleEndedIterator<Item = u64> {
        (0..self.count).map(move |index| self.first + index * self.step)
    }

    /// The number that would come next after the run: its last number plus `step`.
    #[inline]
    pub(crate) const fn end(&self) -> u64 {
        self.first + self.count * self.step
    }

    /// The run without its first `count` numbers; `None` if no number is left.
    #[inline]
    pub(crate) fn skip(self, count: u64) -> Option<Self> {
        let left = self.count.checked_sub(count).filter(|&left| left > 0)?;
        Some(Self { first: self.first + count * self.step, count: left, ..self })
    }
}

/// Reserved ranges: the range in use, and the ranges that follow it.
///
/// An [`OpenSequence`](crate::OpenSequence) fills its buffer from a store. Use a buffer directly if your
/// ranges come from another source.
///
/// # Example
/// ```
/// use idgen_range::{Buffer, Run};
///
/// let mut buffer = Buffer::default();
/// buffer.push(Run { first: 1, count: 3, step: 1 });
/// buffer.push(Run { first: 101, count: 3, step: 1 });
/// assert_eq!(buffer.take(2).map(|run| run.first), Some(1));
/// // The number 3 has no neighbour, so it is skipped.
/// assert_eq!(buffer.take(2).map(|run| run.first), Some(101));
/// ```
#[derive(Debug, Default)]
pub struct Buffer {
    ranges: VecDeque<Run>,
    /// How many numbers all ranges contain in total.
    len: u64,
    last_taken: Option<u64>,
    /// The result of `lend`, until anything else is taken or the buffer is cleared.
    lent: Option<Run>,
}

impl Buffer {
    /// Adds a range, and joins it to the previous range if the two are adjacent. Only the part of
    /// the range that lies above all buffered and taken numbers is added.
    ///
    /// # Panics
    /// If the range's step is 0.
    pub fn push(&mut self, range: Run) {
        let too_low = self.end().saturating_sub(range.first).div_ceil(range.step);
        let Some(range) = range.skip(too_low) else { return };

        self.len += range.count;
        match self.ranges.back_mut() {
            Some(tail) if (tail.end(), tail.step) == (range.first, range.step) => {
                tail.count += range.count;
            }
            _ => self.ranges.push_back(range),
        }
    }

    /// Takes `count` consecutive numbers from the first range that is long enough. Earlier ranges
    /// are dropped, so that numbers increase. Returns `None` and changes nothing if no range is
    /// long enough, or `count` is 0.
    #[inline]
    pub fn take(&mut self, count: u64) -> Option<Run> {
        let too_short = self.ranges.iter().position(|range| (1..=range.count).contains(&count))?;
        for _ in 0..too_short {
            self.len -= self.ranges.pop_front()?.count;
        }

        let range = self.ranges.front_mut()?;
        let run = Run { count, ..*range };
        match range.skip(count) {
            Some(rest) => *range = rest,
            None => _ = self.ranges.pop_front(),
        }

        self.len -= count;
        self.last_taken = Some(run.last());
        self.lent = None;
        Some(run)
    }

    /// Takes up to `count` numbers from the first range, for a caller that may return some of them
    /// with [`take_back`](Self::take_back).
    #[inline]
    pub(crate) fn lend(&mut self, count: u64) -> Option<Run> {
        self.lent = self.take(count.min(self.ranges.front()?.count));
        self.lent
    }

    /// Takes back the last numbers of the lent run, but never its first. Returns them if it did.
    #[inline]
    pub(crate) fn take_back(&mut self, unused: u64) -> Option<Run> {
        let lent = self.lent.take()?;
        let used = lent.count.saturating_sub(unused).max(1);
        let rest = lent.skip(used)?;

        match self.ranges.front_mut() {
            Some(next) if (next.first, next.step) == (rest.end(), rest.step) => {
                *next = Run { count: rest.count + next.count, ..rest };
            }
            _ => self.ranges.push_front(rest),
        }

        self.len += rest.count;
        self.last_taken = Some(rest.first - rest.step);
        Some(rest)
    }

    /// How many numbers are left.
    #[must_use]
    #[inline]
    pub const fn len(&self) -> u64 {
        self.len
    }

    /// Whether no number is left.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The range with the greatest numbers.
    pub(crate) fn tail(&self) -> Option<Run> {
        self.ranges.back().copied()
    }

    /// The smallest number above all buffered and taken numbers.
    pub(crate) fn end(&self) -> u64 {
        let greatest = self.ranges.back().map(Run::last).or(self.last_taken);
        greatest.map_or(0, |greatest| greatest + 1)
    }

    pub(crate) fn clear(&mut self) {
        self.ranges.clear();
        self.len = 0;
        self.lent = None;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Compares the buffer with a simple model: a sorted list of single numbers. The pushed
        /// ranges may overlap, or start below earlier ranges.
        #[test]
        fn model_a_list_of_numbers_gives_the_same_runs(
            step in 1..4_u64,
            turns in prop::collection::vec((0..12_u64, 0..8_u64, 1..9_usize), 1..40),
        ) {
            let (mut buffer, mut model, mut greatest) = (Buffer::default(), Vec::new(), None);
            for (turn, (ahead, count, wanted)) in (0..).zip(turns) {
                let range = Run { first: (turn * 4 + ahead) * step, count, step };
                buffer.push(range);
                model.extend(range.numbers().filter(|&number| Some(number) > greatest));
                greatest = greatest.max(model.last().copied());

                let is_run = |run: &[u64]| run.windows(2).all(|two| two[0] + step == two[1]);
                let start = model.windows(wanted).position(is_run);
                let expected: Option<Vec<_>> =
                    start.map(|start| model.drain(..start + wanted).skip(start).collect());
                let taken = buffer.take(wanted as u64).map(|run| run.numbers().collect());
                prop_assert_eq!(taken, expected);
                prop_assert_eq!(buffer.len(), model.len() as u64);
            }
        }
    }
}
