//! Splits a URL into its parts, and leaves each as it is written.

use core::fmt;

use crate::escapes::decoded;

/// The parts of an address.
#[derive(PartialEq, Eq)]
pub struct Parts<'a> {
    /// User and password.
    pub login: Option<(String, String)>,
    /// Empty if the address names none.
    pub hosts: &'a str,
    /// The rest of the address: `c` in both `scheme://a,b/c` and `scheme:c`.
    pub path: &'a str,
}

impl<'a> Parts<'a> {
    pub(crate) fn of(url: &'a str) -> Self {
        let (_, rest) = url.split_once(':').unwrap_or_default();
        let rest = rest.split_once('?').map_or(rest, |(rest, _)| rest);
        let Some(rest) = rest.strip_prefix("//") else {
            return Parts { login: None, hosts: "", path: rest };
        };

        let (login, rest) = match rest.rsplit_once('@') {
            Some((login, rest)) => (Some(login.split_once(':').unwrap_or((login, ""))), rest),
            None => (None, rest),
        };
        let (hosts, path) = rest.split_once('/').unwrap_or((rest, ""));
        let login = login.map(|(user, password)| (decoded(user), decoded(password)));
        Parts { login, hosts, path }
    }
}

/// Omits the login, whose user name may be a token too.
impl fmt::Debug for Parts<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = f.debug_struct("Parts");
        parts.field("hosts", &self.hosts).field("path", &self.path).finish_non_exhaustive()
    }
}

/// Appends a port to a host, unless it has one.
#[must_use]
pub fn with_port(host: &str, default: u16) -> String {
    match host.rsplit_once(':') {
        Some((_, port)) if port.parse::<u16>().is_ok() => host.into(),
        _ => format!("{host}:{default}"),
    }
}

/// Splits `host:port` or `[::1]:port`. A missing port is empty.
pub(crate) fn host_and_port(text: &str) -> (&str, &str) {
    match text.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((host, rest)) => (host, rest.strip_prefix(':').unwrap_or(rest)),
        None => text.split_once(':').unwrap_or((text, "")),
    }
}

/// Returns `None` for an empty string. The error shows no value, because without its `@HOST`, a
/// login looks like a host and a port.
pub(crate) fn port(text: &str) -> Result<Option<u16>, String> {
    let invalid = "the address has a port that is not a number; write USER:PASSWORD@HOST:PORT";
    let text = Some(text.trim()).filter(|text| !text.is_empty());
    text.map(|text| text.parse().map_err(|_| invalid.into())).transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_output_has_no_password() {
        let shown = format!("{:?}", Parts::of("etcd://app:hunter2@db/shop"));
        assert_eq!(shown, r#"Parts { hosts: "db", path: "shop", .. }"#);
    }
}
