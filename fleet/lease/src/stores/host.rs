//! Names the process that holds a block of node ids. The name is stored in the block's record. It is
//! for display, lets a process recognise its own block after a move, and marks a lender's own block.

use core::fmt;

/// A process of a machine, written `web-1:4711`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Holder {
    pub(crate) host: String,
    pub(crate) process: Option<u32>,
}

/// Follows the host in the record of a lender's own node id: `ids-1 (lender):4711`.
const LENDER: &str = " (lender)";

/// The longest host name that is recorded, in characters.
const MAX_HOST: usize = 200;

impl Holder {
    /// This process.
    pub(crate) fn this_process() -> Self {
        Self { host: host_name(), process: Some(std::process::id()) }
    }

    /// Parses a recorded name. A text that does not end in a process id counts as a host name.
    pub(crate) fn parse(text: &str) -> Self {
        if let Some((host, process)) = text.rsplit_once(':')
            && let Ok(process) = process.parse()
        {
            Self { host: host.trim_end_matches(LENDER).into(), process: Some(process) }
        } else {
            Self { host: text.into(), process: None }
        }
    }

    /// The text for the record of a lender's own node id.
    pub(crate) fn as_lender(&self) -> String {
        Self { host: format!("{}{LENDER}", self.host), process: self.process }.to_string()
    }

    /// Whether this text is [that of a lender](Self::as_lender).
    pub(crate) fn is_lender(text: &str) -> bool {
        text.rsplit_once(':').is_some_and(|(host, _)| host.ends_with(LENDER))
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.host)?;
        if let Some(process) = self.process {
            write!(f, ":{process}")?;
        }
        Ok(())
    }
}

/// The name of this machine, as records show it.
#[doc(hidden)]
#[must_use]
pub fn host_name() -> String {
    match host() {
        Some(host) => host.chars().take(MAX_HOST).collect(),
        None => "unknown".into(),
    }
}

#[cfg(unix)]
fn host() -> Option<String> {
    let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
    (!name.is_empty()).then_some(name)
}

#[cfg(not(unix))]
fn host() -> Option<String> {
    std::env::var("COMPUTERNAME").ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_holder_is_read_as_it_is_written() {
        let here = Holder::this_process();
        assert_eq!(Holder::parse(&here.to_string()), here);
        assert_eq!(Holder::parse(&here.as_lender()), here);
        assert!(Holder::is_lender(&here.as_lender()) && !Holder::is_lender(&here.to_string()));
        let of_ipv6 = Holder { host: "fe80::1".into(), process: Some(7) };
        assert_eq!(Holder::parse("fe80::1:7"), of_ipv6);
        assert_eq!(Holder::parse("by hand"), Holder { host: "by hand".into(), process: None });
    }
}
