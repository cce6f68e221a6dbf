//! Decodes UUIDs that no scheme covers, UUIDs with swapped bytes, and those of libraries that
//! deviate from the RFC.
//!
//! Source: RFC 9562, sections 4.1 (variants), 4.2 (versions), 5.9 (nil) and 5.10 (max).

use std::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, Timebase, UnixTime};

use crate::decoded::Decoded;
use crate::habits::either;
use crate::radix::bits;

/// The ids of `NewV6` in Go's google/uuid 1.6.0. It writes its count of 100 ns as one 64-bit number,
/// and then overwrites bits 12 to 15 with the version. Only the bits above them give a time, so a
/// tick is 2^16 times 100 ns long.
pub(crate) const GOOGLE_V6: Scheme = Scheme {
    name: Name::new("google-uuid-v6"),
    layout: Layout::new(
        128,
        &[
            Field::new(Kind::Unused, 4),
            Field::new(Kind::Tick, 44),
            Field::new(Kind::Version(6), 4).named("ver"),
            Field::new(Kind::Data, 12).named("time_low"),
            Field::new(Kind::Version(2), 2).named("var"),
            Field::new(Kind::Random, 14).named("clock_seq"),
            Field::new(Kind::Node, 48),
        ],
    ),
    timebase: Some(Timebase::new(
        UnixTime::from_seconds(-12_219_292_800),
        Duration::from_nanos(100 << 16),
    )),
    text: Form::Uuid,
};

/// The ids of the `uuid7` PyPI package, whose module is `uuid_extensions`. It follows a draft of
/// the RFC, with seconds in the first 36 bits and their binary fraction in the next 24.
pub(crate) const DRAFT_V7: Scheme = Scheme {
    name: Name::new("draft-uuid-v7"),
    layout: Layout::new(
        128,
        &[
            Field::new(Kind::Tick, 36),
            Field::new(Kind::Data, 12).named("frac_high"),
            Field::new(Kind::Version(7), 4).named("ver"),
            Field::new(Kind::Data, 12).named("frac_low"),
            Field::new(Kind::Version(2), 2).named("var"),
            Field::new(Kind::Data, 14).named("counter"),
            Field::new(Kind::Random, 48),
        ],
    ),
    timebase: Some(Timebase::new(UnixTime::EPOCH, Duration::from_secs(1))),
    text: Form::Uuid,
};

/// The sequential GUIDs of Entity Framework Core. A counter begins at .NET's ticks of 100 ns since the
/// year 1, and replaces the second half of a random GUID. SQL Server compares the last six bytes
/// first, so they have the counter's high bits, and a tick here is 2^16 times 100 ns long.
pub(crate) const ENTITY_FRAMEWORK: Scheme = Scheme {
    name: Name::new("entity-framework"),
    layout: Layout::new(
        128,
        &[
            Field::new(Kind::Random, 48).named("random_a"),
            Field::new(Kind::Version(4), 4).named("ver"),
            Field::new(Kind::Random, 12).named("random_b"),
            Field::new(Kind::Data, 16).named("time_low"),
            Field::new(Kind::Tick, 48),
        ],
    ),
    timebase: Some(Timebase::new(
        UnixTime::from_seconds(-62_135_596_800),
        Duration::from_nanos(100 << 16),
    )),
    text: Form::Uuid,
};

/// Whether the last bytes of a UUID are ticks of [`ENTITY_FRAMEWORK`] from 2015 to 2100.
pub(crate) fn has_dotnet_ticks(word: u128) -> bool {
    (0x08d2..0x0932).contains(&bits(word, 32, 16))
}

/// An order in which programs store the bytes of a UUID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Swap {
    /// SQL Server and .NET reverse the bytes within each of the first three groups.
    Microsoft,
    /// MySQL's `UUID_TO_BIN(id, 1)` exchanges the first and the third group.
    Mysql,
    /// MongoDB's legacy Java driver reverses the bytes within each half.
    Java,
}

impl Swap {
    /// All byte orders other than the standard one, with the commonest first.
    pub const ALL: [Self; 3] = [Self::Microsoft, Self::Mysql, Self::Java];

    /// Returns the order's name: `microsoft`, `mysql` or `java`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Microsoft => "microsoft",
            Self::Mysql => "mysql",
            Self::Java => "java",
        }
    }

    /// Takes a UUID in the standard byte order, and returns it in this byte order.
    ///
    /// # Example
    /// ```
    /// use idgen_guess::Swap;
    ///
    /// let uuid = 0x6ccd780c_baba_1026_9564_5b8c656024db;
    /// assert_eq!(Swap::Mysql.apply(uuid), 0x1026baba_6ccd780c_9564_5b8c656024db);
    /// assert_eq!(Swap::Mysql.undo(Swap::Mysql.apply(uuid)), uuid);
    /// ```
    #[must_use]
    pub fn apply(self, uuid: u128) -> u128 {
        match self {
            Self::Microsoft => reordered(uuid, [3, 2, 1, 0, 5, 4, 7, 6]),
            Self::Mysql => reordered(uuid, [6, 7, 4, 5, 0, 1, 2, 3]),
            Self::Java => uuid.swap_bytes().rotate_left(64),
        }
    }

    /// Restores a UUID from its stored bytes.
    #[must_use]
    pub fn undo(self, stored: u128) -> u128 {
        match self {
            Self::Microsoft | Self::Java => self.apply(stored),
            Self::Mysql => reordered(stored, [4, 5, 6, 7, 2, 3, 0, 1]),
        }
    }

    /// Returns a note for the user that explains this byte order.
    #[must_use]
    pub const fn explanation(self) -> &'static str {
        match self {
            Self::Microsoft => {
                "the first three groups are byte-swapped, as SQL Server and .NET store them"
            }
            Self::Mysql => "the third group comes first, as MySQL's UUID_TO_BIN(…, 1) stores it",
            Self::Java => "each half is byte-swapped, as MongoDB's legacy Java driver stores it",
        }
    }
}

/// Names the kind of a UUID: `version 4`, `nil`, `max`, `Microsoft variant` and so on.
#[must_use]
pub(crate) fn uuid_kind(word: u128) -> &'static str {
    match (word, version(word), variant(word)) {
        (0, ..) => "nil",
        (u128::MAX, ..) => "max",
        (_, Some(1), _) => "version 1",
        (_, Some(2), _) => "version 2",
        (_, Some(3), _) => "version 3",
        (_, Some(4), _) => "version 4",
        (_, Some(5), _) => "version 5",
        (_, Some(6), _) => "version 6",
        (_, Some(7), _) => "version 7",
        (_, Some(8), _) => "version 8",
        (_, Some(_), _) => "unknown version",
        (_, None, 0b110) => "Microsoft variant",
        (_, None, 0b111) => "reserved variant",
        (_, None, _) => "NCS variant",
    }
}

/// The version of a UUID; `None` for variants that have no version.
#[inline]
pub(crate) fn version(word: u128) -> Option<u64> {
    matches!(variant(word), 0b100 | 0b101).then(|| bits(word, 76, 4))
}

/// Whether a UUID has the layout of [`GOOGLE_V6`], and in it a time from 2023 to 2100.
pub(crate) fn is_google_v6(word: u128) -> bool {
    version(word) == Some(6) && (0x01ed..0x0245).contains(&(word >> 112))
}

/// Whether a UUID has the layout of [`DRAFT_V7`], and in it a time from 2021 to 2100.
pub(crate) fn is_draft_v7(word: u128) -> bool {
    version(word) == Some(7) && (0x05fe..0x0f48).contains(&(word >> 112))
}

fn variant(word: u128) -> u64 {
    bits(word, 61, 3)
}

/// Whether the UUID's version has a scheme of its own, such as `uuid-v7`. A guess prefers that scheme
/// to the general one.
pub(crate) fn has_own_scheme(word: u128) -> bool {
    matches!(version(word), Some(1 | 3..=8))
}

/// Decodes a UUID of any version or variant.
pub(crate) fn any(word: u128, is_hex: bool) -> Decoded {
    // A UUID that was made up by hand mostly repeats one hex digit, as in
    // `11111111-1111-1111-1111-111111111112`. The more often its commonest digit occurs, the
    // likelier that explanation is.
    let alike = is_hex.then(|| f64::from(commonest_digit_count(word)));
    let by_hand = alike.map_or(f64::INFINITY, |alike| 4.0 + 0.3 * alike + 6.3 * (32.0 - alike));

    let decoded = Decoded::costing(either(&[by_hand, 128.0])).text("kind", uuid_kind(word));
    match (word, version(word), variant(word)) {
        (0, ..) => decoded.note("the nil UUID: all bits are 0; it represents a missing value"),
        (u128::MAX, ..) => decoded.note("the max UUID: all bits are 1; it is used as a sentinel"),
        (_, Some(2), _) => dce_security(word, decoded),
        _ if has_own_scheme(word) => decoded,
        (_, None, 0b110) => decoded.note("a GUID of Microsoft's variant, as in early COM"),
        _ => decoded.note("not an RFC 9562 version; it may also be a hash or 128 random bits"),
    }
}

/// Returns how often the commonest of a UUID's 32 hex digits occurs.
fn commonest_digit_count(word: u128) -> u8 {
    let mut counts = [0; 16];
    for byte in word.to_be_bytes() {
        counts[usize::from(byte >> 4)] += 1;
        counts[usize::from(byte & 0xf)] += 1;
    }
    counts.into_iter().fold(0, u8::max)
}

/// Decodes a UUID of version 2. It is like version 1, with a user or group id in place of the low
/// 32 bits of its time.
fn dce_security(word: u128, mut decoded: Decoded) -> Decoded {
    let domain = bits(word, 48, 8);
    if domain <= 2 {
        // DCE defines only the domains 0 to 2. Random bits would rarely fall in that range, so this
        // is more likely to be a real UUID of version 2.
        decoded.cost = decoded.cost.min(119.0);
    }
    decoded
        .number("local_id", bits(word, 96, 32))
        .number("domain", domain)
        .text("node", &format!("{:012x}", bits(word, 0, 48)))
        .note("a UUID of version 2, DCE Security; domain 0 is a user, 1 a group")
}

/// Reorders the first eight bytes of a UUID: `places` has the old index of each byte.
#[inline(always)]
fn reordered(word: u128, places: [usize; 8]) -> u128 {
    let mut bytes = word.to_be_bytes();
    let moved = places.map(|place| bytes[place]);
    bytes[..8].copy_from_slice(&moved);
    u128::from_be_bytes(bytes)
}
