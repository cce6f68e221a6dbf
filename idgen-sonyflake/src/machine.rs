//! Derives a machine id from a private IPv4 address, as Sony's original library does.
//!
//! Source: `lower16BitPrivateIP` and `isPrivateIPv4` in github.com/sony/sonyflake.

use core::fmt;
use core::net::Ipv4Addr;

/// Derives a machine id from the low 16 bits of a private IPv4 address, as Sony's library does by
/// default.
///
/// This is a convention, not a guarantee. Two machines get the same machine id if the last 16 bits
/// of their addresses are equal. That can happen across two /16 networks (10.1.0.7 and 10.2.0.7),
/// behind address translation, and in containers with their own bridge. The convention is safe
/// within a single network of size /16 or smaller. Elsewhere, set machine ids yourself or lease
/// them.
///
/// # Errors
/// Returns an error if the address is neither private (RFC 1918: 10/8, 172.16/12, 192.168/16) nor
/// link-local (RFC 3927: 169.254/16). Sony's library rejects such an address too.
///
/// # Example
/// ```
/// use core::net::Ipv4Addr;
/// use idgen_sonyflake::machine_id_from_private_ipv4;
///
/// assert_eq!(machine_id_from_private_ipv4(Ipv4Addr::new(192, 168, 2, 3)), Ok(0x0203));
/// assert!(machine_id_from_private_ipv4(Ipv4Addr::new(8, 8, 8, 8)).is_err());
/// ```
pub fn machine_id_from_private_ipv4(address: Ipv4Addr) -> Result<u16, PublicAddressError> {
    let [_, _, high, low] = address.octets();
    if is_private(address) {
        Ok(u16::from_be_bytes([high, low]))
    } else {
        Err(PublicAddressError { address })
    }
}

/// Returns the host's first private IPv4 address, in the order of the operating system's list of
/// interfaces.
///
/// If a host has several private addresses, the choice is arbitrary, and a restart may change their
/// order. See [`machine_id_from_private_ipv4`] for other caveats.
///
/// # Errors
/// Returns an error if the interfaces cannot be listed, or none has a private IPv4 address.
///
/// # Example
/// ```
/// use idgen_sonyflake::{machine_id_from_private_ipv4, private_ipv4};
///
/// match private_ipv4() {
///     Ok(address) => println!("machine id {}", machine_id_from_private_ipv4(address)?),
///     Err(error) => println!("{error}"),
/// }
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[cfg(feature = "private-ip")]
pub fn private_ipv4() -> Result<Ipv4Addr, PrivateIpError> {
    let interfaces = if_addrs::get_if_addrs().map_err(PrivateIpError::Interfaces)?;
    first_private(interfaces.iter().map(if_addrs::Interface::ip)).ok_or(PrivateIpError::None)
}

#[cfg(any(feature = "private-ip", test))]
fn first_private(mut addresses: impl Iterator<Item = core::net::IpAddr>) -> Option<Ipv4Addr> {
    addresses.find_map(|address| match address {
        core::net::IpAddr::V4(address) if is_private(address) => Some(address),
        _ => None,
    })
}

fn is_private(address: Ipv4Addr) -> bool {
    address.is_private() || address.is_link_local()
}

/// An error for an address that is not private, and so cannot be used to derive a machine id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PublicAddressError {
    address: Ipv4Addr,
}

impl fmt::Display for PublicAddressError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "address {} is not private (10/8, 172.16/12, 192.168/16 or 169.254/16); choose a \
             machine id from 0 to 65535 instead",
            self.address
        )
    }
}

impl core::error::Error for PublicAddressError {}

/// An error returned when the host's private IPv4 address cannot be found.
#[cfg(feature = "private-ip")]
#[derive(Debug)]
#[non_exhaustive]
pub enum PrivateIpError {
    /// The network interfaces could not be listed.
    Interfaces(std::io::Error),
    /// No interface has a private IPv4 address.
    None,
}

#[cfg(feature = "private-ip")]
impl fmt::Display for PrivateIpError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Interfaces(error) => {
                write!(f, "cannot list the network interfaces: {error}; set a machine id instead")
            }
            Self::None => f.write_str(
                "no network interface has a private IPv4 address; set a machine id instead",
            ),
        }
    }
}

#[cfg(feature = "private-ip")]
impl core::error::Error for PrivateIpError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            Self::Interfaces(error) => Some(error),
            Self::None => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tests addresses inside and just outside the ranges that `isPrivateIPv4` in Sony's library
    /// accepts.
    #[test]
    fn reference_private_ranges() {
        for (address, id) in [
            ("10.0.0.0", Some(0)),
            ("10.255.255.255", Some(65_535)),
            ("9.255.255.255", None),
            ("11.0.0.0", None),
            ("172.15.255.255", None),
            ("172.16.0.1", Some(1)),
            ("172.31.1.0", Some(256)),
            ("172.32.0.0", None),
            ("192.168.2.3", Some(515)),
            ("192.169.0.0", None),
            ("169.254.1.2", Some(258)),
            ("127.0.0.1", None),
        ] {
            let found = machine_id_from_private_ipv4(address.parse().unwrap());
            assert_eq!(found.ok(), id, "{address}");
        }
    }

    #[test]
    fn the_first_private_address_is_taken() {
        let first = |list: &[&str]| first_private(list.iter().map(|a| a.parse().unwrap()));
        assert_eq!(first(&["127.0.0.1", "::1", "8.8.8.8"]), None);
        let found = first(&["127.0.0.1", "fe80::1", "8.8.8.8", "10.0.2.3", "192.168.0.1"]);
        assert_eq!(found, Some(Ipv4Addr::new(10, 0, 2, 3)));
    }

    #[cfg(feature = "private-ip")]
    #[test]
    fn the_hosts_address_is_private_or_there_is_an_error() {
        match private_ipv4() {
            Ok(address) => assert!(machine_id_from_private_ipv4(address).is_ok()),
            Err(error) => assert!(error.to_string().ends_with("set a machine id instead")),
        }
    }
}
