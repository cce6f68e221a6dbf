//! Serializers for the times and node ids in a JSON report.

use idgen_core::UnixTime;
use idgen_input::Skipped;
use serde::Serializer;

pub(crate) fn time<S: Serializer>(
    time: &Option<UnixTime>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    match time {
        Some(time) => serializer.collect_str(time),
        None => serializer.serialize_none(),
    }
}

/// Writes a number, as a string if it has more than the 53 bits that JavaScript preserves.
pub(crate) fn number<S: Serializer>(number: &u64, serializer: S) -> Result<S::Ok, S::Error> {
    if u64::BITS - number.leading_zeros() <= f64::MANTISSA_DIGITS {
        serializer.serialize_u64(*number)
    } else {
        serializer.collect_str(number)
    }
}

pub(crate) fn optional_number<S: Serializer>(
    value: &Option<u64>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    match value {
        Some(value) => number(value, serializer),
        None => serializer.serialize_none(),
    }
}

/// Writes the counts of skipped lines as an object.
pub(crate) fn skipped<S: Serializer>(skipped: &Skipped, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(skipped.counts().map(|(skip, lines)| (skip.name(), lines)))
}
