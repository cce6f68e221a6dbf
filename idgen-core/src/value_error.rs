//! The error for an invalid value that callers only need to show.

use core::fmt;
use core::time::Duration;

use crate::time::UnixTime;

/// An error for an invalid name, prefix, text form, timebase or clock setting, or for a time that has
/// no tick. Its message says what is valid.
///
/// # Example
/// ```
/// use idgen_core::text::Form;
///
/// assert_eq!(
///     "base64".parse::<Form>().unwrap_err().to_string(),
///     "unknown text form; use one of decimal, hex, base32, base58, base62, uuid",
/// );
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ValueError(pub(crate) Fault);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// The message needs no value.
    Plain(&'static str),
    TickLength(Duration),
    Epoch(UnixTime),
    NoTick {
        time: UnixTime,
        epoch: UnixTime,
    },
    SlewPercent(u32),
    Thresholds {
        regression: Duration,
        skew: Duration,
        alert: Duration,
    },
}

impl ValueError {
    pub(crate) const fn new(message: &'static str) -> Self {
        Self(Fault::Plain(message))
    }
}

impl fmt::Display for ValueError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Fault::Plain(message) => f.write_str(message),
            Fault::TickLength(tick) => write!(f, "tick length {tick:?} is not in 1ns..=1day"),
            Fault::Epoch(epoch) => {
                write!(f, "epoch {epoch} is more than 2^63 seconds away from 1970")
            }
            Fault::NoTick { time, epoch } => {
                let why = if time < epoch { "before" } else { "too long after" };
                write!(
                    f,
                    "{time} has no tick, because it is {why} the epoch {epoch}; check the clock; \
                     only if the scheme has issued no id, choose another epoch, or ids can repeat"
                )
            }
            Fault::SlewPercent(percent) => {
                write!(f, "slew_percent {percent} is out of range; choose 1 to 50")
            }
            Fault::Thresholds { regression, skew, alert } => write!(
                f,
                "the thresholds must be in the order regression <= skew <= alert, but they are \
                 {regression:?}, {skew:?} and {alert:?}"
            ),
        }
    }
}

impl core::error::Error for ValueError {}
