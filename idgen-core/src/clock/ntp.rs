//! What the operating system reports about the accuracy of its clock.

use core::fmt;
use core::time::Duration;

/// What the operating system reports about the accuracy of its clock.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::clock::NtpState;
///
/// let state = NtpState::Synchronised { offset_nanos: -120_000_000 };
/// assert!(state.is_drifting(Duration::from_millis(100)));
/// assert_eq!(state.to_string(), "synchronised, 120ms ahead");
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum NtpState {
    /// The operating system does not report whether its clock is synchronised.
    #[default]
    Unknown,
    /// No time service corrects the clock, or none has done so for hours.
    Unsynchronised,
    /// A time service corrects the clock.
    Synchronised {
        /// The correction that is still to be made, in nanoseconds. It is positive if the clock is
        /// behind.
        offset_nanos: i64,
    },
    /// A time service corrects the clock, but does not tell the system by how much. chrony works
    /// this way.
    OffsetUnknown,
}

impl NtpState {
    /// Returns `true` if no time service corrects the clock, or if the clock is off by more than
    /// `most`. Returns `false` if the state or the offset is unknown.
    #[must_use]
    pub fn is_drifting(self, most: Duration) -> bool {
        match self {
            Self::Unknown | Self::OffsetUnknown => false,
            Self::Unsynchronised => true,
            Self::Synchronised { offset_nanos } => {
                u128::from(offset_nanos.unsigned_abs()) > most.as_nanos()
            }
        }
    }

    /// The state packed into a `u64`, for atomic cells that threads share.
    pub(super) const fn word(self) -> u64 {
        match self {
            Self::Unknown => i64::MIN.cast_unsigned(),
            Self::Unsynchronised => (i64::MIN + 1).cast_unsigned(),
            Self::OffsetUnknown => (i64::MIN + 2).cast_unsigned(),
            Self::Synchronised { offset_nanos } => {
                let least = i64::MIN + 3;
                let offset = if offset_nanos < least { least } else { offset_nanos };
                offset.cast_unsigned()
            }
        }
    }

    pub(super) const fn of_word(word: u64) -> Self {
        match word.cast_signed() {
            i64::MIN => Self::Unknown,
            offset_nanos if offset_nanos == i64::MIN + 1 => Self::Unsynchronised,
            offset_nanos if offset_nanos == i64::MIN + 2 => Self::OffsetUnknown,
            offset_nanos => Self::Synchronised { offset_nanos },
        }
    }
}

impl fmt::Display for NtpState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Unknown => f.write_str("unknown"),
            Self::Unsynchronised => f.write_str("unsynchronised"),
            Self::OffsetUnknown => f.write_str("synchronised, offset unknown"),
            Self::Synchronised { offset_nanos } => {
                let nanos = offset_nanos.unsigned_abs();
                let side = if offset_nanos >= 0 { "behind" } else { "ahead" };
                write!(f, "synchronised, {:?} {side}", Duration::from_nanos(nanos))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_holds_every_state() {
        let offsets = [0, 1, -1, i64::MAX, i64::MIN + 3];
        let kept = offsets.map(|offset_nanos| NtpState::Synchronised { offset_nanos });
        let others = [NtpState::Unknown, NtpState::Unsynchronised, NtpState::OffsetUnknown];
        for state in kept.into_iter().chain(others) {
            assert_eq!(NtpState::of_word(state.word()), state);
        }
    }

    #[test]
    fn drift_begins_past_the_bound() {
        let bound = Duration::from_millis(100);
        let at = |offset_nanos| NtpState::Synchronised { offset_nanos }.is_drifting(bound);
        assert!(!at(100_000_000) && at(100_000_001) && !at(-100_000_000) && at(-100_000_001));
        assert!(
            NtpState::Unsynchronised.is_drifting(bound) && !NtpState::Unknown.is_drifting(bound)
        );
    }
}
