//! Strides, which keep the numbers of independent stores apart.

use core::fmt;

/// The subset of numbers that one store issues: `offset`, `offset + step` and so on.
///
/// Independent stores with the same step and different offsets never issue the same number.
///
/// # Example
/// ```
/// use idgen_range::Stride;
///
/// assert_eq!("1/2".parse::<Stride>()?, Stride::ODD);
/// assert_eq!("even".parse::<Stride>()?, Stride::new(2, 2)?);
/// # Ok::<(), idgen_range::Error>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Stride {
    pub(crate) offset: u64,
    pub(crate) step: u64,
}

impl Stride {
    /// 1, 2, 3 and so on.
    pub const ALL: Self = Self { offset: 1, step: 1 };
    /// 1, 3, 5 and so on.
    pub const ODD: Self = Self { offset: 1, step: 2 };
    /// 2, 4, 6 and so on.
    pub const EVEN: Self = Self { offset: 2, step: 2 };

    /// The stride's first positive number.
    #[must_use]
    pub const fn offset(self) -> u64 {
        self.offset
    }

    /// The distance between two consecutive numbers of the stride.
    #[must_use]
    #[inline]
    pub const fn step(self) -> u64 {
        self.step
    }

    /// Whether every number of `other` is a number of this stride.
    #[must_use]
    pub const fn contains(self, other: Self) -> bool {
        other.step.is_multiple_of(self.step) && other.offset % self.step == self.offset % self.step
    }

    /// Whether the two strides have a number in common.
    pub(crate) const fn overlaps(self, other: Self) -> bool {
        // They do if their offsets are equal modulo the greatest common divisor of their steps, which
        // Euclid's algorithm finds.
        let mut divisor = self.step;
        let mut rest = other.step;
        while rest > 0 {
            (divisor, rest) = (rest, divisor % rest);
        }
        self.offset % divisor == other.offset % divisor
    }

    /// The stride with this step that contains `number`.
    pub(crate) const fn through(number: u64, step: u64) -> Self {
        // The offset is the remainder, except that it runs from 1 to `step`: 0 becomes `step`.
        Self { offset: (number % step + step - 1) % step + 1, step }
    }

    /// Returns the stride's first number at or above `number`, or `u64::MAX` if there is none.
    #[must_use]
    pub const fn round_up(self, number: u64) -> u64 {
        number.saturating_add((self.offset + self.step - number % self.step) % self.step)
    }
}

impl fmt::Display for Stride {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.offset, self.step)
    }
}
