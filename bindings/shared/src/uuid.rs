//! Calls on UUIDs of any version.

use idgen::uuid::{Namespace, UuidV3, UuidV5, UuidV8};

use crate::Error;

/// Returns whether RFC 9562 defines this UUID: it has a version from 1 to 8, or is the nil or the
/// max UUID.
#[must_use]
#[inline]
pub const fn is_uuid(uuid: u128) -> bool {
    let version = uuid >> 76 & 0xf;
    let variant = uuid >> 62 & 0b11;
    matches!((version, variant), (1..=8, 0b10)) || matches!(uuid, 0 | u128::MAX)
}

/// The UUID of a name: version 3 (MD5), 5 (SHA-1) or 8 (SHA-256). The namespace is `dns`, `url`,
/// `oid`, `x500`, or the text of a UUID.
///
/// # Errors
/// If the version or the namespace is another one.
pub fn uuid_of_name(version: u32, namespace: &str, name: &[u8]) -> Result<u128, Error> {
    let namespace: Namespace = namespace.parse().map_err(Error::invalid)?;
    match version {
        3 => Ok(UuidV3::of_name(namespace, name).into()),
        5 => Ok(UuidV5::of_name(namespace, name).into()),
        8 => Ok(UuidV8::of_name(namespace, name).into()),
        _ => Err(Error::invalid(format_args!(
            "UUID version {version} is not name-based; use version 3, 5 or 8"
        ))),
    }
}
