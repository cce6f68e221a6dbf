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

#[cfg(any(feature = "etcd", feature = "kubernetes", feature = "zookeeper"))]
pub(crate) mod consensus;
mod durability;
mod finding;
mod fleet;
#[cfg(feature = "redis")]
pub(crate) mod redis;
#[cfg(any(feature = "postgres", feature = "mysql", feature = "sqlite"))]
pub(crate) mod sql;

use core::time::Duration;
use std::path::Path;
use std::sync::Arc;

use idgen_core::Name;
use idgen_core::clock::{Clock, SystemClock};
use idgen_lease::FileStore;
use idgen_lease::remote::Server;
use idgen_range::{Entry, Error, FileSequences, SequenceStore};

use crate::RemoteStore;
pub use finding::{Finding, Level};

/// The topics, in the order of a report.
const TOPICS: [&str; 14] = [
    "server",
    "address",
    "identity",
    "range",
    "move",
    "tables",
    "rights",
    "clock",
    "eviction",
    "replicas",
    "durability",
    "losses",
    "namespaces",
    "sequences",
];

/// The danger of a replica that the primary does not wait for.
const SPLIT: &str = "a primary that is cut off keeps granting node ids after a failover";

impl RemoteStore {
    /// Examines the server, its records and the address. If the server cannot be reached, that is
    /// a finding too. See [`check`](crate::check).
    #[must_use]
    pub fn check(&self) -> Vec<Finding> {
        let (connection, terms) = (&self.connection, &self.client.terms);
        let mut findings = Vec::from_iter(connection.address.options.ignored.iter().map(|name| {
            let fact = format!("the option '{name}' has no effect");
            Finding::warning("address", fact, "correct its spelling, or remove it")
        }));
        #[cfg(feature = "sqlite")]
        if let Some(file) = sql::sqlite_file(connection.address.url()) {
            findings.push(rights_in(&file));
            // A connection would create the file.
            if !file.exists() && connection.address.url().contains("mode=rwc") {
                findings.push(Finding::ok("server", "SQLite; the first process creates the file"));
                findings.extend(fleet::record(&Default::default(), Some(terms), true));
                return sorted(findings);
            }
        }
        let is_durable = terms.is_durable;
        match connection.query("reach the server", |client| client.check(is_durable)) {
            Ok(found) => findings.extend(found),
            Err(error) => findings.push(
                fleet::failure("server", &error)
                    .with_remedy("check the address, the login, the server and the network"),
            ),
        }
        // Otherwise each further request would fail for the same reason.
        let is_barred = |it: &Finding| it.level == Level::Fault && it.topic == "rights";
        let has_answered = findings.iter().any(|it| it.topic == "losses");
        if has_answered && !(findings.iter().any(is_barred) && self.records().fleet().is_err()) {
            findings.push(self.check_clock());
            findings.extend(fleet::findings(self.records(), Some(terms)));
            findings.extend(fleet::sequences(Arc::new(Unadmitted(self.clone()))));
        }
        sorted(findings)
    }

    fn check_clock(&self) -> Finding {
        let asked = SystemClock.wall();
        let reading = self.connection.read(Name::new("check"), None);
        // The servers with one size of blocks have no request for their time. It comes in whole
        // seconds with an answer, or with a write.
        let is_coarse = self.connection.has_one_block_size();
        match reading {
            Ok(reading) if is_coarse && reading.server.is_none() => {
                let fact = "the server shows its time only to a write";
                Finding::unknown("clock", fact, "check again after `idgen store init`")
            }
            Ok(reading) => {
                let step = Duration::from_secs(is_coarse.into());
                fleet::clock(reading.now, asked, SystemClock.wall(), step)
            }
            Err(error) => fleet::failure("clock", &error),
        }
    }
}

/// A server's sequences, which can be read even if the fleet's record keeps processes out.
#[derive(Debug)]
struct Unadmitted(RemoteStore);

impl SequenceStore for Unadmitted {
    fn read(&self, key: &str) -> Result<Entry, Error> {
        self.0.stored_sequences().read(key)
    }

    fn replace(&self, _: &Entry, _: &str) -> Result<bool, Error> {
        Err(Error::unavailable("a check writes nothing"))
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        self.0.stored_sequences().entries()
    }

    fn is_durable(&self) -> bool {
        self.0.is_durable()
    }

    fn may_come_back_empty(&self) -> bool {
        self.0.may_come_back_empty()
    }
}

/// Examines a state folder, as [`RemoteStore::check`] examines a server.
#[must_use]
pub fn folder(store: &FileStore) -> Vec<Finding> {
    let path = store.folder();
    let mut findings = vec![
        Finding::ok("server", "none: a folder serves the processes of one machine"),
        rights_in(path),
        Finding::ok("durability", "each write waits for the disk"),
        without_sign_of_restore("the folder"),
    ];
    findings.extend(fleet::findings(store, None));
    let sequences: Arc<dyn SequenceStore> = Arc::new(FileSequences::new(path));
    findings.extend(fleet::sequences(sequences));
    sorted(findings)
}

/// Whether this process may write to a folder or a file, or may create it.
fn rights_in(path: &Path) -> Finding {
    let existing = path.ancestors().find(|it| it.exists()).unwrap_or(Path::new("."));
    #[cfg(unix)]
    let may_write = rustix::fs::access(existing, rustix::fs::Access::WRITE_OK).is_ok();
    #[cfg(not(unix))]
    let may_write = existing.metadata().is_ok_and(|it| !it.permissions().readonly());
    let shown = existing.display();
    match (may_write, existing == path) {
        (true, true) => Finding::ok("rights", "this user may write"),
        (true, false) => Finding::ok("rights", format!("missing; this user may write to {shown}")),
        (false, _) => Finding::fault(
            "rights",
            format!("this user may not write to {shown}"),
            "change its owner or its mode, or name another place",
        ),
    }
}

/// For a store that loses nothing in a crash, and shows no sign of a restored copy.
fn without_sign_of_restore(copy: &str) -> Finding {
    let fact = format!(
        "a crash loses nothing; only a running process notices a restored backup of {copy}"
    );
    Finding::ok("losses", fact)
}

fn sorted(mut findings: Vec<Finding>) -> Vec<Finding> {
    findings.sort_by_key(|finding| TOPICS.iter().position(|&topic| topic == finding.topic));
    findings
}
