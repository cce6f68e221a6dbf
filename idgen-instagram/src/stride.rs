//! Issues plain numbers that interleave. Each of N shards has a counter, its *stride*, and shard k
//! issues k, k + N, k + 2N, and so on.
//!
//! **Invariant:** every number that a stride issues is `round * count + offset`, where
//! `1 <= offset <= count`. Two strides with the same count and different offsets therefore never
//! share a number. After a change of the count, all new numbers are above the highest old number.
//!
//! Source: MySQL's `auto_increment_increment` and `auto_increment_offset`, and *Ticket Servers:
//! Distributed Unique Primary Keys on the Cheap* (Flickr, 2010), with two servers: odd and even.

use core::fmt;

use idgen_core::clock::{SystemClock, Timeless};
use idgen_core::layout::{Axis, Dressing, Field, Kind, Layout};
use idgen_core::{Line, Stall, Window, WindowError};

/// The greatest number, 2^63 - 1. It fits a signed integer.
const LAST: u64 = i64::MAX.unsigned_abs();

/// A layout that contains only the round number: 63 bits, without a clock.
const ROUNDS: Layout = Layout::new(64, &[Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 63)]);

/// A counter that issues every `count`-th number, so that `count` servers can number rows
/// independently. With a count of two, one stride issues the odd numbers and the other the even.
///
/// In each *round*, every stride has one number: in round r, that number is `r * count + offset`.
/// For example, with a count of 2 and an offset of 1, rounds 0, 1 and 2 give 1, 3 and 5. A stride
/// may use only the rounds that it has been granted. A granted range of rounds is a *window*.
///
/// Numbers are 1 to 2^63 - 1. They increase within a stride, and are distinct across all strides
/// with the same count.
///
/// # Example
/// ```
/// use idgen_core::Window;
/// use idgen_instagram::Stride;
///
/// let (odd, even) = (Stride::odd(Window::from_start(0))?, Stride::even(Window::from_start(0))?);
/// assert_eq!([odd.try_next()?, odd.try_next()?, odd.try_next()?], [1, 3, 5]);
/// assert_eq!([even.try_next()?, even.try_next()?], [2, 4]);
///
/// // A third shard. Both old strides must stop first; the new numbers are above all old ones.
/// let three = Stride::regroup(vec![odd.retire(), even.retire()], 3)?;
/// let numbers: Vec<u64> = three.iter().map(Stride::try_next).collect::<Result<_, _>>()?;
/// assert_eq!(numbers, [7, 8, 9]);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Stride {
    line: Line<Timeless<SystemClock>>,
    offset: u64,
    count: u64,
}

impl Stride {
    /// Creates the stride with this `offset`, as one of `count` strides that interleave. The offset
    /// must be in `1..=count`. The stride may use the rounds in the window `rounds`.
    /// `Window::from_start(0)` contains all rounds.
    ///
    /// To keep numbers unique across restarts, record each window durably before it is used, and
    /// start the next window at or after its end.
    ///
    /// # Errors
    /// Returns an error if the offset is not between 1 and `count`, if it is 2^63 or more, or if
    /// the window begins after the last round.
    pub fn new(offset: u64, count: u64, rounds: Window) -> Result<Self, StrideError> {
        let stride = Self::without_window(offset, count)?;
        stride.grant(rounds)?;
        Ok(stride)
    }

    fn without_window(offset: u64, count: u64) -> Result<Self, StrideError> {
        // The first number of a stride is its offset, so the offset must not exceed `LAST`.
        if offset == 0 || offset > count.min(LAST) {
            return Err(StrideError::Offset { offset, count });
        }
        let line = Line::new(axis(), Timeless::new(SystemClock), u64::MAX);
        Ok(Self { line, offset, count })
    }

    /// Creates a stride that issues the odd numbers: offset 1 of 2.
    ///
    /// # Errors
    /// Returns an error if the window begins after the last round. See [`new`](Self::new) for how
    /// windows are used.
    pub fn odd(rounds: Window) -> Result<Self, StrideError> {
        Self::new(1, 2, rounds)
    }

    /// Creates a stride that issues the even numbers: offset 2 of 2.
    ///
    /// # Errors
    /// Returns an error if the window begins after the last round. See [`new`](Self::new) for how
    /// windows are used.
    pub fn even(rounds: Window) -> Result<Self, StrideError> {
        Self::new(2, 2, rounds)
    }

    /// Allows the stride to use a further range of rounds. It issues one number in each round.
    ///
    /// # Errors
    /// Returns an error if the window overlaps an earlier window, or begins past the last round.
    pub fn grant(&self, rounds: Window) -> Result<(), StrideError> {
        let last = self.last_round();
        let end = rounds.end().min(last + 1);
        let window = Window::new(rounds.start(), end).map_err(|_| WindowError::PastEnd {
            start: rounds.start(),
            end: rounds.end(),
            last,
        })?;
        Ok(self.line.grant(window)?)
    }

    /// Returns the next number.
    ///
    /// # Errors
    /// Returns an error if the stride has used all the rounds that it was granted. Call
    /// [`grant`](Self::grant) to add more.
    pub fn try_next(&self) -> Result<u64, Stall> {
        self.line.take().map(|round| self.number(round))
    }

    /// Writes the next numbers to the front of `out`, in increasing order, and returns how many it
    /// wrote. It reserves them all in one step, and may get fewer than `out` can hold. It writes at
    /// least one number, unless `out` is empty.
    ///
    /// # Errors
    /// Returns an error if the stride has used all the rounds that it was granted.
    pub fn try_fill(&self, out: &mut [u64]) -> Result<usize, Stall> {
        if out.is_empty() {
            return Ok(0);
        }

        let run = self.line.reserve(out.len() as u64)?;
        let mut filled = 0;
        for (slot, round) in out.iter_mut().zip(run.start..run.end) {
            *slot = self.number(round);
            filled += 1;
        }
        Ok(filled)
    }

    /// Returns this stride's offset, from 1 to [`count`](Self::count).
    #[must_use]
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Returns the number of interleaved strides, which is also the difference between consecutive
    /// numbers of this stride.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.count
    }

    /// Returns the round of the next number. After [`regroup`](Self::regroup), the first window
    /// must start at this round or later.
    #[must_use]
    pub fn next_round(&self) -> u64 {
        self.line.next()
    }

    /// Stops the stride permanently, and returns a record of its final state. No other caller can
    /// be using it, because this method takes ownership.
    pub fn retire(self) -> Retired {
        let is_endless = self.line.window_end() > self.last_round();
        self.line.revoke();
        let next_round = self.line.next();
        Retired { offset: self.offset, count: self.count, next_round, is_endless }
    }

    /// Changes the number of strides: replaces all the `retired` strides with `count` new ones.
    ///
    /// Strides with different counts can share numbers. For example, 7 occurs both in 1, 3, 5, 7
    /// (count 2) and in 1, 4, 7 (count 3). This function therefore requires all old strides to be
    /// retired. The new strides begin above the highest number that any old stride issued or
    /// skipped.
    ///
    /// The old windows do not apply to the new count, so the new strides have no window. Record one
    /// that starts at [`next_round`](Self::next_round) or later, and [`grant`](Self::grant) it. The
    /// exception is if every old stride had an open-ended window: the new strides then get one too.
    ///
    /// # Errors
    /// Returns an error if `count` is 0, the old strides have different counts, an old stride is
    /// missing or given twice, or no number is left above the highest old number.
    pub fn regroup(retired: Vec<Retired>, count: u64) -> Result<Vec<Self>, StrideError> {
        let Some(first) = retired.first() else { return Err(StrideError::Nothing) };
        let old_count = first.count;

        let mut offsets: Vec<u64> = retired.iter().map(|stride| stride.offset).collect();
        offsets.sort_unstable();
        if retired.iter().any(|stride| stride.count != old_count)
            || !offsets.iter().copied().eq(1..=old_count)
        {
            return Err(StrideError::Missing { count: old_count, offsets });
        }

        let mark = retired.iter().map(Retired::mark).max().unwrap_or(0);
        if count == 0 {
            return Err(StrideError::Offset { offset: 1, count });
        }

        let first_round = mark.div_ceil(count);
        let is_endless = retired.iter().all(|stride| stride.is_endless);
        let new = |offset| {
            if is_endless {
                Self::new(offset, count, Window::from_start(first_round))
            } else {
                Self::waiting_at(offset, count, first_round)
            }
        };
        (1..=count).map(new).collect()
    }

    /// Makes a stride that has no rounds yet, and accepts only windows from the round `first` on.
    fn waiting_at(offset: u64, count: u64, first: u64) -> Result<Self, StrideError> {
        let stride = Self::without_window(offset, count)?;
        let last = stride.last_round();
        if first > last {
            return Err(WindowError::PastEnd { start: first, end: u64::MAX, last }.into());
        }
        stride.line.resume_at(first)?;
        Ok(stride)
    }

    /// The last round whose number is at most `LAST`.
    fn last_round(&self) -> u64 {
        // The subtraction cannot underflow, because the offset is at most `LAST`.
        (LAST - self.offset) / self.count
    }

    fn number(&self, round: u64) -> u64 {
        round * self.count + self.offset
    }
}

impl fmt::Debug for Stride {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { offset, count, .. } = self;
        f.debug_struct("Stride")
            .field("offset", offset)
            .field("count", count)
            .finish_non_exhaustive()
    }
}

/// A record of where a stride stopped, for use with [`Stride::regroup`].
///
/// It cannot be cloned, because two calls to `regroup` with the same records would create two sets
/// of strides that issue the same numbers. Strides created from deserialised records always need a
/// grant.
#[derive(Debug, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[must_use = "the next strides must begin above its mark"]
pub struct Retired {
    offset: u64,
    count: u64,
    next_round: u64,
    /// Whether the stride's window had no end. A serialized record can be read twice, so it never
    /// gives the right to issue numbers without a grant.
    #[cfg_attr(feature = "serde", serde(skip))]
    is_endless: bool,
}

/// Compares the positions at which the strides stopped.
impl PartialEq for Retired {
    fn eq(&self, other: &Self) -> bool {
        (self.offset, self.count, self.next_round) == (other.offset, other.count, other.next_round)
    }
}

impl Retired {
    /// Returns the high-water mark: the stride issued no number above it. It is 0 if the stride
    /// issued none.
    #[must_use]
    pub fn mark(&self) -> u64 {
        match self.next_round.checked_sub(1) {
            Some(round) => round.saturating_mul(self.count).saturating_add(self.offset),
            None => 0,
        }
    }
}

/// Returns the `Axis` for a stride's `Line`. It has no sequence bits, so the `Line` issues one tick
/// after another, and each tick stands for a round.
fn axis() -> Axis {
    match Dressing::<u64>::new(&ROUNDS, 0, 0) {
        Ok(dressing) => dressing.axis(),
        Err(_) => unreachable!("the layout of rounds is always valid for a packer"),
    }
}

/// An error returned when a stride cannot be created, granted a window, or regrouped.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StrideError {
    /// The offset is 0, is greater than the number of strides, or is 2^63 or more.
    Offset {
        /// The offset that was rejected.
        offset: u64,
        /// The number of interleaved strides.
        count: u64,
    },
    /// The list of retired strides is empty.
    Nothing,
    /// The retired strides do not include every stride of the old group exactly once, or come from
    /// groups of different sizes.
    Missing {
        /// The number of strides in the old group.
        count: u64,
        /// The offsets of the retired strides that were passed, in ascending order.
        offsets: Vec<u64>,
    },
    /// The window is invalid for this stride.
    Window(WindowError),
}

impl fmt::Display for StrideError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Offset { offset, count } => write!(
                f,
                "offset {offset} is not in 1..={}; choose one from 1 to the count ({count}) that \
                 is below 2^63",
                count.min(&LAST)
            ),
            Self::Nothing => f.write_str(
                "no retired strides were given; retire all strides and pass them together",
            ),
            Self::Missing { count, offsets } => write!(
                f,
                "strides {offsets:?} were given, but each offset in 1..={count} is needed exactly \
                 once; retire all strides and pass them together"
            ),
            Self::Window(error) => error.fmt(f),
        }
    }
}

impl core::error::Error for StrideError {}

impl From<WindowError> for StrideError {
    fn from(error: WindowError) -> Self {
        Self::Window(error)
    }
}
