//! Times, and the time of an id that shows its own scheme: a UUID, a ULID or a TypeID.

use idgen::ulid::Ulid;
use idgen::uuid::{UuidV1, UuidV6, UuidV7};
use idgen::{Id, IdScheme, UnixTime, typed};

use crate::{Error, Form};

const NANOS_PER_SECOND: i64 = 1_000_000_000;

/// Splits nanoseconds since 1970 into seconds, rounded down, and the remaining nanoseconds. Returns
/// `None` if the seconds do not fit.
#[must_use]
#[inline(always)]
#[expect(clippy::cast_possible_truncation, reason = "the remainder is below a billion")]
pub fn seconds_and_nanos(nanos: i128) -> Option<(i64, u32)> {
    // Dividing 128 bits takes longer than decoding an id, and is needed only before 1970 or after 2554.
    let Ok(nanos) = u64::try_from(nanos) else { return split_far_time(nanos) };
    let per_second = NANOS_PER_SECOND.cast_unsigned();
    Some(((nanos / per_second).cast_signed(), (nanos % per_second) as u32))
}

#[cold]
fn split_far_time(nanos: i128) -> Option<(i64, u32)> {
    let seconds = nanos.div_euclid(NANOS_PER_SECOND.into()).try_into().ok()?;
    Some((seconds, nanos.rem_euclid(NANOS_PER_SECOND.into()).try_into().ok()?))
}

/// Returns the time of a UUID of version 1, 6 or 7, in nanoseconds since 1970.
///
/// # Errors
/// If the UUID has another version or variant.
#[inline]
pub fn time_of_uuid(uuid: u128) -> Result<i128, Error> {
    let time = time_as::<UuidV7>(uuid)
        .or_else(|| time_as::<UuidV6>(uuid))
        .or_else(|| time_as::<UuidV1>(uuid));

    time.ok_or_else(|| has_no_time(uuid))
}

/// Returns the time of a UUID, ULID or TypeID string, in nanoseconds since 1970.
///
/// # Errors
/// If the string is none of these, or its UUID has no time.
#[inline]
pub fn time_of_text(text: &str) -> Result<i128, Error> {
    if Some(text.len()) == Form::Base32.width::<u128>() && !text.contains('_') {
        let ulid: Id<Ulid> = text.parse().map_err(Error::invalid)?;
        return ulid.time().map(UnixTime::as_nanos).ok_or_else(unknown_scheme);
    }

    let uuid = match Form::Uuid.try_decode(text.as_bytes()) {
        Some(uuid) => uuid,
        None => typed::decode(text).map_err(|_| unknown_scheme())?.1,
    };
    time_of_uuid(uuid)
}

#[inline]
fn time_as<S: IdScheme<Word = u128>>(id: u128) -> Option<i128> {
    Id::<S>::from_word(id).ok()?.time().map(UnixTime::as_nanos)
}

#[cold]
fn has_no_time(uuid: u128) -> Error {
    Error::invalid(format_args!(
        "the UUID {} has no time; only versions 1, 6 and 7 have one",
        Form::Uuid.encode(uuid)
    ))
}

#[cold]
fn unknown_scheme() -> Error {
    Error::invalid(
        "the id is not a UUID, ULID or TypeID; pass its scheme too, such as \"snowflake\"",
    )
}
