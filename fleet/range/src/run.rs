//! Defines `Run`, a series of consecutive numbers of a sequence.

/// The greatest number of any sequence, 2^63 - 1, so that every number fits an SQL `bigint`.
pub const MAX_NUMBER: u64 = i64::MAX.cast_unsigned();

/// The numbers `first`, `first + step` and so on, `count` in all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Run {
    /// The smallest number.
    pub first: u64,
    /// How many numbers the run has; at least 1.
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
