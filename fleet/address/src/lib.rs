//! The passwords and the fleet's options in the address of a store.
//! Users do not need this crate: `idgen::lease::fleet` exports its types.
//!
//! The address parser reads these values, and a lease compares them with what its store has
//! recorded. They have a crate of their own, so that neither depends on the other.

/// The crate's README, whose example is a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod fleet_id;
mod nodes;
pub mod password;
mod reserve;
pub mod saved;

pub use fleet_id::FleetId;
pub use nodes::Nodes;
pub use reserve::{Reserve, stem};

/// Appends options to an address, which may have some already.
pub fn with_options<'a>(address: &str, options: impl IntoIterator<Item = &'a str>) -> String {
    let mut address = address.to_owned();
    for option in options {
        address.push(if address.contains('?') { '&' } else { '?' });
        address.push_str(option);
    }
    address
}

/// Returns the value of the option `place` for the store with this label, which names its host,
/// database and prefix.
#[must_use]
pub fn place_checksum(label: &str) -> u32 {
    crc32fast::hash(label.as_bytes())
}
