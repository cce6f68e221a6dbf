//! Decoders of ids that begin with a time. The caller passes only ASCII text, so the decoders can
//! slice it at any byte.

use crate::codec::{FIREBASE, KSUID, OBJECT_ID, SCRU128, TID, XID};
use crate::decoded::{Decoded, MICROSECOND, MILLISECOND, SECOND};
use crate::radix::{BASE36, bits, entropy};

pub(super) fn object_id(text: &str) -> Option<Decoded> {
    let (word, _) = OBJECT_ID.parse(text)?;
    let decoded = Decoded::costing(64.0).time(bits(word, 64, 32), SECOND, 32);
    Some(decoded.text("random", &text[8..18]).number("counter", bits(word, 0, 24)))
}

/// Decodes a Unix timestamp, and infers its unit from the number of digits. For example, times from
/// 1973 to 2286 have 9 or 10 digits in seconds, and 12 or 13 digits in milliseconds.
pub(super) fn unix_time(text: &str) -> Option<Decoded> {
    if let Some((seconds, fraction)) = text.split_once('.') {
        let fits = seconds.len() == 10 && (1..=9).contains(&fraction.len());
        if !fits {
            return None;
        }
        let nanos = format!("{seconds}{fraction:0<9}").parse().ok()?;

        // The cost says how improbable the text is, in bits. The time below is rated as one exact
        // nanosecond. But a short fraction such as ".123" stands for a million nanoseconds, and is
        // a million times as probable. So subtract the bits of the missing digits.
        let decoded = Decoded::costing(-entropy(10, 9 - fraction.len()));
        return Some(decoded.time(nanos, 1, 63).text("unit", "seconds"));
    }

    let value: u64 = text.parse().ok()?;
    let digits = value.checked_ilog10().unwrap_or(0) + 1;
    let (unit, nanos, bits, setting_cost) = match digits {
        ..=11 => ("seconds", SECOND, 33, 1.0),
        12..=14 => ("milliseconds", MILLISECOND, 43, 1.2),
        15..=17 => ("microseconds", MICROSECOND, 53, 4.0),
        _ => ("nanoseconds", 1, 63, 8.0),
    };
    let decoded = Decoded { setting_cost, ..Decoded::default() }.time(value, nanos, bits);
    Some(decoded.text("unit", unit).unusual_if(digits < 9 || digits % 3 == 2))
}

pub(super) fn cuid(text: &str) -> Option<Decoded> {
    if text.len() != 25 || !text.starts_with('c') || !BASE36.spells(text) {
        return None;
    }
    let number = |digits| u64::from_str_radix(digits, 36).ok();
    let decoded = Decoded::costing(entropy(36, 16))
        .time(number(&text[1..9])?, MILLISECOND, 41)
        .number("counter", number(&text[9..13])?);
    Some(decoded.text("fingerprint", &text[13..17]).text("random", &text[17..]))
}

pub(super) fn ksuid(text: &str) -> Option<Decoded> {
    const EPOCH_SECONDS: u64 = 1_400_000_000;
    let (word, tail) = KSUID.parse(text)?;
    let decoded = Decoded::costing(128.0).time(EPOCH_SECONDS + bits(word, 96, 32), SECOND, 32);
    Some(decoded.text("random", &format!("{:032x}", (word << 32) | u128::from(tail))))
}

pub(super) fn firebase(text: &str) -> Option<Decoded> {
    let (word, _) = FIREBASE.parse(text)?;
    let decoded = Decoded::costing(72.0).time(bits(word, 72, 48), MILLISECOND, 48);
    // The first character is a hyphen until 2109.
    Some(decoded.text("random", &text[8..]).unusual_if(!text.starts_with('-')))
}

pub(super) fn tid(text: &str) -> Option<Decoded> {
    let (word, _) = TID.parse(text)?;
    // The reference implementation draws clock ids below 32.
    let cost = if bits(word, 0, 10) < 32 { 6.0 } else { 11.0 };
    let decoded = Decoded::costing(cost).time(bits(word, 10, 54), MICROSECOND, 54);
    Some(decoded.number("clock_id", bits(word, 0, 10)))
}

pub(super) fn xid(text: &str) -> Option<Decoded> {
    let (word, _) = XID.parse(text)?;
    let decoded = Decoded::costing(64.0)
        .time(bits(word, 64, 32), SECOND, 32)
        .text("machine", &format!("{:06x}", bits(word, 40, 24)));
    Some(decoded.number("process", bits(word, 24, 16)).number("counter", bits(word, 0, 24)))
}

pub(super) fn scru128(text: &str) -> Option<Decoded> {
    let (word, _) = SCRU128.parse(text)?;
    let decoded = Decoded::costing(80.0)
        .time(bits(word, 80, 48), MILLISECOND, 48)
        .number("counter_hi", bits(word, 56, 24));
    Some(decoded.number("counter_lo", bits(word, 32, 24)).number("random", bits(word, 0, 32)))
}
