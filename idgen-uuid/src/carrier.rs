//! Puts 64-bit ids into UUIDs of version 8, and takes them out again.

use core::fmt;

use idgen_core::Id;
use idgen_core::layout::{Field, Kind, Layout, Parts};
use sha2::{Digest, Sha256};

use crate::UuidV8;

/// A converter that embeds 64-bit ids in version 8 UUIDs, for systems that only accept UUIDs. Each
/// `Carrier` serves one namespace.
///
/// The UUIDs sort in the same order as the ids. Besides the id, version and variant, a UUID has
/// room for 58 bits, and these hold a hash of the namespace. [`unwrap`](Self::unwrap) checks the
/// hash, and so rejects a UUID from another namespace or another source. The chance that it accepts
/// such a UUID by accident is 2^-58.
///
/// | bits of the UUID | content |
/// |---|---|
/// | 127–80 | bits 63–16 of the id |
/// | 75–64 | bits 15–4 |
/// | 61–58 | bits 3–0 |
/// | 57–0 | the first 58 bits of the SHA-256 of the namespace |
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_snowflake::Snowflake;
/// use idgen_uuid::Carrier;
///
/// let orders = Carrier::of("orders");
/// let id: Id<Snowflake> = "1541815603606036480".parse()?;
/// let uuid = orders.wrap(id);
/// assert_eq!(Id::try_from(orders.unwrap(uuid)?), Ok(id));
/// assert!(Carrier::of("customers").unwrap(uuid).is_err());
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
///
/// # Source
/// RFC 9562, section 5.8, leaves these bits to the application.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Carrier {
    tag: u64,
}

/// The layout of a UUID that carries an id.
///
/// The three fields that hold the id are declared as `Kind::Tick`, although they are not a time.
/// This lets the assertion below use `is_time_ordered` to check that the UUIDs sort by the id.
const CARRIED: Layout = Layout::new(
    128,
    &[
        Field::new(Kind::Tick, 48).named("id_high"),
        Field::new(Kind::Version(8), 4).named("ver"),
        Field::new(Kind::Tick, 12).named("id_mid"),
        Field::new(Kind::Version(2), 2).named("var"),
        Field::new(Kind::Tick, 4).named("id_low"),
        Field::new(Kind::Data, TAG_BITS).named("tag"),
    ],
);

const TAG_BITS: u8 = 58;

const _: () = assert!(CARRIED.is_time_ordered() && CARRIED.tick_bits() == 64);

impl Carrier {
    /// Creates a converter for the given namespace, which can be any string, such as the name of
    /// the table that the ids belong to.
    #[must_use]
    pub fn of(namespace: &str) -> Self {
        let hash = Sha256::digest(namespace);
        let first = hash.first_chunk().copied().map_or(0, u64::from_be_bytes);
        Self { tag: first >> (64 - TAG_BITS) }
    }

    /// Embeds an id of any 64-bit scheme in a UUID.
    #[must_use]
    pub fn wrap(self, id: impl Into<u64>) -> Id<UuidV8> {
        let parts = Parts { tick: id.into(), payload: self.tag.into(), ..Parts::default() };
        match CARRIED.pack(parts) {
            Ok(word) => Id::stamped(word),
            Err(error) => unreachable!("64 bits and a tag fill the layout: {error}"),
        }
    }

    /// Extracts the embedded id from a UUID, as an integer.
    ///
    /// # Errors
    /// Returns an error if the UUID was not created for this namespace.
    pub fn unwrap(self, uuid: Id<UuidV8>) -> Result<u64, CarrierError> {
        let Parts { tick: word, payload: found, .. } = CARRIED.unpack(uuid.word());
        if found == u128::from(self.tag) {
            Ok(word)
        } else {
            Err(CarrierError { found, expected: self.tag })
        }
    }
}

impl fmt::Debug for Carrier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Carrier({:#x})", self.tag)
    }
}

/// An error for a version 8 UUID that does not contain an id from the expected namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CarrierError {
    found: u128,
    expected: u64,
}

impl fmt::Display for CarrierError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { found, expected } = self;
        write!(
            f,
            "the UUID's tag is {found:#x}, but this namespace has {expected:#x}; check the namespace"
        )
    }
}

impl core::error::Error for CarrierError {}
