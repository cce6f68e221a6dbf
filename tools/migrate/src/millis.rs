//! Converts times to 64-bit milliseconds, as the migration tables store them. Values that are too
//! large saturate.

use std::time::Duration;

use idgen_core::UnixTime;

/// The Unix milliseconds of an instant.
pub(crate) fn of_instant(time: UnixTime) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
}

/// The milliseconds in a duration.
pub(crate) fn of_duration(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}
