//! Rejects a configured scheme that claims a UUID version but has a non-standard epoch or tick.
//!
//! Source: RFC 9562, sections 4.1, 4.2 and 5.

use core::time::Duration;

use super::method::{is_wide, unsupported_field};
use crate::generator::BuildError;
use crate::layout::Kind;
use crate::{Scheme, Timebase, UnixTime};

/// The offset and the width of the version, and of the variant.
const VERSION: (u8, u8) = (76, 4);
const VARIANT: (u8, u8) = (62, 2);

/// Steps of 100 ns since 1582-10-15.
const GREGORIAN: Timebase =
    Timebase::new(UnixTime::from_seconds(-12_219_292_800), Duration::from_nanos(100));

const UNIX_MILLIS: Timebase = Timebase::new(UnixTime::EPOCH, Duration::from_millis(1));

/// Checks that a UUID layout has the epoch and tick length that its version prescribes.
pub(super) fn check_time(scheme: &Scheme) -> Result<(), BuildError> {
    let layout = &scheme.layout;
    let field_at =
        |span| layout.fields().iter().find(|field| (field.offset(), field.bits()) == span);
    let Some((version, variant)) = field_at(VERSION).zip(field_at(VARIANT)) else { return Ok(()) };

    let standard = match (version.kind(), variant.kind()) {
        (Kind::Version(1 | 6), Kind::Version(2)) => Some(GREGORIAN),
        (Kind::Version(4), Kind::Version(2)) => None,
        (Kind::Version(7), Kind::Version(2)) => Some(UNIX_MILLIS),
        _ => return Ok(()),
    };

    // Existing configurations use these layouts with other epochs, and must keep working.
    let is_exempt = layout.without_shard().is_positional() && !is_wide(&layout.counted());
    if scheme.timebase == standard || is_exempt {
        return Ok(());
    }

    let why = "names a UUID version that does not have this epoch and tick length; use the \
               standard ones, or define a version 8 layout";
    Err(unsupported_field(scheme, version, why))
}
