//! The address of a lender: `https://ids-1:7474,ids-2:7474?ssl-ca=FILE`.

use core::net::IpAddr;
use std::path::PathBuf;

use percent_encoding::percent_decode_str;
use ureq::http::Uri;

use crate::error::{Error, printable};

#[derive(Debug, Default)]
pub(super) struct Address {
    /// Each begins with its URL scheme.
    pub(super) replicas: Vec<String>,
    /// The file of `ssl-ca=`, with the CA certificates to trust.
    pub(super) authority_file: Option<PathBuf>,
    pub(super) token_file: Option<PathBuf>,
}

impl Address {
    /// Parses an address. Errors do not quote it, because a mistyped address may contain the token.
    pub(super) fn parse(text: &str) -> Result<Self, Error> {
        let (hosts, options) = text.trim().split_once('?').unwrap_or((text.trim(), ""));
        if hosts.contains(['@', '#']) {
            return Err(invalid("cannot contain @ or #; put the token in IDGEN_TOKEN"));
        }

        let mut address = Self::default();
        let mut scheme = None;
        for host in hosts.split(',').map(str::trim) {
            // A host without a scheme inherits that of the host before it.
            let (own, host) = match host.split_once("://") {
                Some((own, host)) => (Some(own), host),
                None => (None, host),
            };
            scheme = own.map(str::to_ascii_lowercase).or(scheme);
            match scheme.as_deref() {
                Some(scheme @ ("http" | "https")) if !host.is_empty() => {
                    address.replicas.push(format!("{scheme}://{host}"));
                }
                _ => return Err(invalid("must have the form https://ids-1:7474,ids-2:7474")),
            }
        }

        for option in options.split('&').filter(|option| !option.is_empty()) {
            address.set(option)?;
        }
        if address.authority_file.is_some()
            && address.replicas.iter().any(|replica| is_plain(replica))
        {
            return Err(invalid("has ssl-ca=, but http:// is not encrypted; use https://"));
        }
        Ok(address)
    }

    fn set(&mut self, option: &str) -> Result<(), Error> {
        let (name, value) = option.split_once('=').unwrap_or(("", option));
        let file = Some(PathBuf::from(&*percent_decode_str(value).decode_utf8_lossy()));
        match name {
            "ssl-ca" => self.authority_file = file,
            "password-file" => self.token_file = file,
            _ => {
                return Err(invalid(&format!(
                    "takes only the options ssl-ca= and password-file=, not {}=; put the token in \
                     IDGEN_TOKEN, and store options in the store address of `idgen serve`",
                    printable(name)
                )));
            }
        }
        Ok(())
    }
}

/// Whether a request to this replica leaves the machine without encryption.
pub(super) fn is_exposed(replica: &str) -> bool {
    let is_loopback = |host: &str| {
        let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
        host.eq_ignore_ascii_case("localhost") || ip.is_ok_and(|ip| ip.to_canonical().is_loopback())
    };
    is_plain(replica)
        && !replica.parse::<Uri>().is_ok_and(|uri| uri.host().is_some_and(is_loopback))
}

fn is_plain(replica: &str) -> bool {
    replica.starts_with("http://")
}

fn invalid(problem: &str) -> Error {
    Error::Setting(format!("the address of a lender {problem}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_inherits_the_scheme_before_it() {
        let address = Address::parse("HTTPS://a:1, b:2/ids,http://c,[::1]:4").unwrap();
        assert_eq!(
            address.replicas,
            ["https://a:1", "https://b:2/ids", "http://c", "http://[::1]:4"]
        );
    }

    #[test]
    fn options_name_files() {
        let address = Address::parse("https://a,b?ssl-ca=/my%20ca.pem&password-file=/a@b").unwrap();
        assert_eq!(address.authority_file, Some("/my ca.pem".into()));
        assert_eq!(address.token_file, Some("/a@b".into()));
    }

    #[test]
    fn a_wrong_address_is_refused_without_its_secrets() {
        for (address, advice) in [
            ("https://secret@a", "IDGEN_TOKEN"),
            ("https://a?token=secret", "not token="),
            ("https://a?secret", "takes only"),
            ("https://a?window=60s", "`idgen serve`"),
            ("https://a,", "must have the form"),
            ("https://a,redis://b", "must have the form"),
            ("a:7474", "must have the form"),
            ("https://a,http://b?ssl-ca=ca.pem", "use https://"),
        ] {
            let message = Address::parse(address).unwrap_err().to_string();
            assert!(message.contains(advice) && !message.contains("secret"), "{message}");
        }
    }

    #[test]
    fn only_plain_requests_to_other_machines_are_exposed() {
        let safe = ["https://a", "http://localhost:1", "http://127.0.0.2:1", "http://[::1]:1"];
        assert_eq!(safe.map(is_exposed), [false; 4]);
        assert_eq!(["http://a:1", "http://localhost.example"].map(is_exposed), [true; 2]);
    }
}
