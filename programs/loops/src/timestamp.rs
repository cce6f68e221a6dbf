//! Writes a time as the `Display` of [`UnixTime`] does, in a fraction of the time.

use idgen::UnixTime;

/// Appends the time in the format of RFC 3339, with 0, 3, 6 or 9 decimals.
pub(crate) fn append(time: UnixTime, out: &mut Vec<u8>) {
    // A `u64` of nanoseconds covers the years 1970 to 2554. Other times take the slow path.
    let Ok(nanos) = u64::try_from(time.as_nanos()) else {
        return out.extend_from_slice(time.to_string().as_bytes());
    };
    let seconds = nanos / 1_000_000_000;
    let nanos = nanos % 1_000_000_000;

    // Count quarters of days from 0000-03-01, so that a leap day ends its year and its century.
    let quarters = 4 * (seconds / 86_400 + 719_468) + 3;
    let century = quarters / 146_097;
    let quarters = (quarters % 146_097) | 3;
    let year = 100 * century + quarters / 1_461;

    // From March on, every five months have 153 days. `month` is 2 for March.
    let fifths = 5 * (quarters % 1_461 / 4) + 2;
    let month = fifths / 153 + 2;
    let day = fifths % 153 / 5 + 1;

    let mut text = *b"0000-00-00T00:00:00.000000000Z";
    write_digits(year + month / 12, &mut text[..4]);
    write_digits(month % 12 + 1, &mut text[5..7]);
    write_digits(day, &mut text[8..10]);
    write_digits(seconds / 3_600 % 24, &mut text[11..13]);
    write_digits(seconds / 60 % 60, &mut text[14..16]);
    write_digits(seconds % 60, &mut text[17..19]);

    let end = if nanos == 0 {
        19
    } else if nanos.is_multiple_of(1_000_000) {
        write_digits(nanos / 1_000_000, &mut text[20..23]);
        23
    } else {
        write_digits(nanos, &mut text[20..29]);
        if nanos.is_multiple_of(1_000) { 26 } else { 29 }
    };
    text[end] = b'Z';
    out.extend_from_slice(&text[..=end]);
}

/// Fills `digits` with the last decimal digits of a number.
#[inline(always)]
pub(crate) fn write_digits(mut number: u64, digits: &mut [u8]) {
    for digit in digits.iter_mut().rev() {
        *digit = b'0' + (number % 10) as u8;
        number /= 10;
    }
}
