//! Writes a time as the `Display` of [`UnixTime`] does, in a fraction of the time.

use std::time::Duration;

use idgen::UnixTime;
use jiff::Timestamp;
use jiff::fmt::temporal::DateTimePrinter;

/// Appends the time in the format of RFC 3339, with 0, 3, 6 or 9 decimals.
pub(crate) fn append(time: UnixTime, out: &mut Vec<u8>) {
    let Some(timestamp) = since_1970(time) else {
        return out.extend_from_slice(time.to_string().as_bytes());
    };

    let decimals = match timestamp.subsec_nanosecond() {
        0 => 0,
        nanos if nanos % 1_000_000 == 0 => 3,
        nanos if nanos % 1_000 == 0 => 6,
        _ => 9,
    };
    // Writing to a vector cannot fail.
    _ = DateTimePrinter::new().precision(Some(decimals)).print_timestamp(&timestamp, out);
}

/// Converts a time from 1970 to 2554, whose nanoseconds need no slow division of 128 bits.
fn since_1970(time: UnixTime) -> Option<Timestamp> {
    let nanos = u64::try_from(time.as_nanos()).ok()?;
    Timestamp::from_duration(Duration::from_nanos(nanos).try_into().ok()?).ok()
}
