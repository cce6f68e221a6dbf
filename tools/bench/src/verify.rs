//! Checks that ids are distinct and have current timestamps.

use std::error::Error;
use std::fmt;

use idgen_core::clock::{Clock, SystemClock};

/// The greatest difference between an id's time and now, in milliseconds. The limit allows for
/// pauses of a slow machine and for the drift of generators.
const PRESENT_MILLIS: u64 = 5_000;

/// A fault in measured ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Fault {
    /// An id was repeated.
    Twice {
        /// The id.
        word: u128,
        /// Number of ids that are copies of others.
        copies: usize,
    },
    /// An id is not greater than the previous id.
    OutOfOrder {
        /// Index of the id.
        at: usize,
    },
    /// An id's time is too far from the present.
    NotOfNow {
        /// The id's time in milliseconds since 1970.
        millis: u64,
        /// The current time in milliseconds since 1970.
        now: u64,
    },
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Twice { word, copies } => {
                write!(f, "id {word:x} was generated twice; duplicates in total: {copies}")
            }
            Self::OutOfOrder { at } => {
                write!(f, "the id at index {at} is not greater than the one before it")
            }
            Self::NotOfNow { millis, now } => {
                write!(
                    f,
                    "an id has the timestamp {millis} ms since 1970, but the current time is {now}"
                )
            }
        }
    }
}

impl Error for Fault {}

/// Checks that all ids are distinct, and sorts them.
///
/// # Errors
/// If an id is repeated.
pub fn distinct<W: Ord + Copy + Into<u128>>(words: &mut [W]) -> Result<(), Fault> {
    words.sort_unstable();
    let copies = words.windows(2).filter(|pair| pair[0] == pair[1]);
    match copies.clone().next() {
        None => Ok(()),
        Some(pair) => Err(Fault::Twice { word: pair[0].into(), copies: copies.count() }),
    }
}

/// Checks that each id is greater than the previous id.
///
/// # Errors
/// If an id is not greater than the id before it.
pub fn increasing<W: Ord>(words: &[W]) -> Result<(), Fault> {
    match words.windows(2).position(|pair| pair[0] >= pair[1]) {
        None => Ok(()),
        Some(at) => Err(Fault::OutOfOrder { at: at + 1 }),
    }
}

/// Checks that an id's time, in milliseconds since 1970, is close to the present.
///
/// # Errors
/// If the difference is greater than 5 s, which allows for a pause of a slow machine.
pub fn present(millis: u64) -> Result<(), Fault> {
    of_time(millis, now_millis())
}

/// The current time, in milliseconds since 1970.
#[must_use]
pub fn now_millis() -> u64 {
    u64::try_from(SystemClock.wall().as_millis()).unwrap_or(0)
}

/// Checks that an id's time is close to another time, `now`.
///
/// # Errors
/// If the difference is greater than 5 s, which allows for a pause of a slow machine.
pub fn of_time(millis: u64, now: u64) -> Result<(), Fault> {
    if millis.abs_diff(now) <= PRESENT_MILLIS {
        Ok(())
    } else {
        Err(Fault::NotOfNow { millis, now })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_found() {
        assert_eq!(distinct(&mut [3_u64, 1, 2]), Ok(()));
        assert_eq!(distinct(&mut [3_u64, 1, 3, 3]), Err(Fault::Twice { word: 3, copies: 2 }));
        assert_eq!(increasing(&[1, 2, 3]), Ok(()));
        assert_eq!(increasing(&[1, 2, 2]), Err(Fault::OutOfOrder { at: 2 }));
        assert!(matches!(present(7), Err(Fault::NotOfNow { millis: 7, .. })));
    }
}
