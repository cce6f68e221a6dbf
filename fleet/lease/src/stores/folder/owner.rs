//! The text in a lock file that names the holding process. It is only for display: the lock itself
//! decides whether a node id is held.

use std::fs;

/// The process that holds a lock.
///
/// The process id alone is not enough, because each container numbers its processes separately: its
/// process 1 is not the machine's process 1. So a holder in a container also records its PID
/// namespace and its host name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Holder {
    process: u32,
    container: Option<Container>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Container {
    /// The namespace of its process ids, as Linux names it: `pid:[4026532210]`.
    pid_namespace: String,
    host: String,
}

/// The namespace of process ids outside of containers.
const HOST_PID_NAMESPACE: &str = "pid:[4026531836]";

impl Container {
    /// The container that this process runs in, if any.
    fn here() -> Option<Self> {
        // Without `/proc`, as on other systems than Linux, no container can be detected.
        let pid_namespace = fs::read_link("/proc/self/ns/pid").ok()?.to_str()?.to_owned();
        // An empty host name is not shown.
        let host = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();

        if pid_namespace == HOST_PID_NAMESPACE {
            return None;
        }
        Some(Self { pid_namespace, host: host.trim().into() })
    }
}

impl Holder {
    /// This process.
    pub(super) fn this_process() -> Self {
        Self { process: std::process::id(), container: Container::here() }
    }

    /// The text for the lock file. Its first line is the process id. In a container, two more lines
    /// follow: the container's process namespace and host name.
    pub(super) fn to_text(&self) -> String {
        match &self.container {
            None => self.process.to_string(),
            Some(Container { pid_namespace, host }) => {
                format!("{}\n{pid_namespace}\n{host}", self.process)
            }
        }
    }

    /// Reads what `to_text` has written. Returns `None` for any other text.
    pub(super) fn from_text(text: &str) -> Option<Self> {
        let mut lines = text.lines();
        let process = lines.next()?.trim().parse().ok()?;
        let container = lines.next().map(|pid_namespace| Container {
            pid_namespace: pid_namespace.into(),
            host: lines.next().unwrap_or_default().into(),
        });
        Some(Self { process, container })
    }

    /// The holder's process id, if it is valid in this process's PID namespace.
    pub(super) fn process(&self) -> Option<u32> {
        let theirs = self.container.as_ref().map(|container| &container.pid_namespace);
        let ours = Container::here().map(|container| container.pid_namespace);
        if theirs == ours.as_ref() { Some(self.process) } else { None }
    }

    /// The host name of the holder's container, unless this process runs in the same container.
    pub(super) fn host(&self) -> Option<String> {
        let container = self.container.as_ref()?;
        let is_same_container = self.process().is_some();
        if is_same_container || container.host.is_empty() {
            return None;
        }
        Some(container.host.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_id_counts_in_its_own_container_only() {
        let here = Holder::this_process();
        assert_eq!(Holder::from_text(&here.to_text()), Some(here.clone()));
        assert_eq!((here.process(), here.host()), (Some(std::process::id()), None));
        let other = Holder::from_text("1\npid:[7]\nweb-3").unwrap();
        assert_eq!((other.process(), other.host()), (None, Some("web-3".into())));
        assert_eq!(Holder::from_text(""), None);
    }
}
