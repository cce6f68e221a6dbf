//! Reports whether a store is fit for a fleet, and what to change. A check writes nothing.
//!
//! # Example
//! ```no_run
//! use idgen_store::RemoteStore;
//! use idgen_store::check::Level;
//!
//! let findings = RemoteStore::connect("postgres://app@db.example.org/shop")?.check();
//! assert!(findings.iter().all(|finding| finding.level < Level::Fault), "{findings:#?}");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#[cfg(feature = "by-version")]
pub(crate) mod consensus;
pub(crate) mod durability;
pub(crate) mod files;
mod finding;
pub(crate) mod fleet;
pub(crate) mod hosts;

use std::sync::Arc;

use idgen_lease::FileStore;
use idgen_lease::shell::quoted;
use idgen_range::{FileSequences, SequenceStore};

pub(crate) use finding::Concern;
pub use finding::{Finding, Level, Restarts};

/// The topics, in the order of a report.
const TOPICS: [&str; 17] = [
    "server",
    "address",
    "identity",
    "range",
    "reserve",
    "move",
    "tables",
    "rights",
    "connections",
    "clock",
    "eviction",
    "compaction",
    "replicas",
    "durability",
    "losses",
    "namespaces",
    "sequences",
];

/// The danger of a replica that the primary does not wait for.
pub(crate) const SPLIT_BRAIN_RISK: &str =
    "a primary that is cut off keeps granting node ids after a failover";

/// Examines a state folder, as [`RemoteStore::check`](crate::RemoteStore::check) examines
/// a server.
#[must_use]
pub fn folder(store: &FileStore) -> Vec<Finding> {
    let path = store.folder();
    let mut findings = vec![
        Finding::ok("server", "none: a folder serves the processes of one machine"),
        Finding::ok("durability", "each write waits for the disk"),
        Finding::ok(
            "losses",
            "a crash loses nothing; a new process notices restored sequences if the file system \
             has birth times",
        ),
    ];
    findings.extend(files::folder_findings(path));
    findings.extend(fleet::findings(store, None));
    let sequences: Arc<dyn SequenceStore> = Arc::new(FileSequences::beside(store));
    let is_set_up = false;
    findings.extend(fleet::sequences(sequences, is_set_up));
    report(findings, &format!("--state {}", quoted(&path.to_string_lossy())))
}

/// For a store that loses nothing in a crash, and shows no sign of a restored copy.
pub(crate) fn undetected_restore_finding(copy: &str) -> Finding {
    let fact = format!(
        "a crash loses nothing; only a running process notices a restored backup of {copy}"
    );
    Finding::ok("losses", fact)
}

/// Says how many processes a server has room for. Its `setting` allows `limit` connections.
pub(crate) fn connections(setting: &str, limit: Option<&str>, open: Option<&str>) -> Finding {
    const TOPIC: &str = "connections";
    let Some(limit) = limit else {
        let remedy = "allow one connection for each process, beside those of other programs";
        return Finding::unknown(TOPIC, "the server does not show its limit", remedy);
    };

    let open = open.map(|open| format!(" (open now: {open})")).unwrap_or_default();
    let fact = format!(
        "{setting} allows {limit} processes with one connection each, minus the connections of \
         other programs{open}"
    );
    Finding::ok(TOPIC, fact)
}

/// Sorts the findings by topic, and adds `flag`, which selects the store, to the commands that they
/// advise. Without it, a pasted command would act on the operator's own state folder.
pub(crate) fn report(mut findings: Vec<Finding>, flag: &str) -> Vec<Finding> {
    for Finding { remedy, command, .. } in &mut findings {
        if let Some(command) = command.take()
            && let Some(remedy) = remedy
        {
            *remedy += &format!(" `idgen {command} {flag}`");
        }
    }

    findings.sort_by_key(|finding| TOPICS.iter().position(|&topic| topic == finding.topic));
    findings
}
