//! Holds the ids or sequence numbers from one server response, until callers have taken them.

use std::vec;

/// The values of one answer that are still unused.
pub(crate) enum Batch {
    /// Ids of 64 bits.
    Narrow(vec::IntoIter<u64>),
    /// Ids of 128 bits.
    Wide(vec::IntoIter<u128>),
    /// `count` numbers from `first` on, `step` apart. The last number fits a `u64`.
    Run { first: u64, step: u64, count: usize },
}

impl Batch {
    pub(crate) fn len(&self) -> usize {
        match self {
            Self::Narrow(words) => words.len(),
            Self::Wide(words) => words.len(),
            Self::Run { count, .. } => *count,
        }
    }

    /// Moves values to the front of `out`, and returns how many.
    #[inline]
    pub(crate) fn take(&mut self, out: &mut [u128]) -> usize {
        let taken = self.len().min(out.len());
        let out = out[..taken].iter_mut();
        match self {
            Self::Narrow(words) => out.zip(words).for_each(|(place, word)| *place = word.into()),
            Self::Wide(words) => out.zip(words).for_each(|(place, word)| *place = word),
            Self::Run { first, step, count } => {
                for place in out {
                    *place = (*first).into();
                    // The sum can overflow only after the run's last number, and is then unused.
                    *first = first.saturating_add(*step);
                }
                *count -= taken;
            }
        }
        taken
    }
}
