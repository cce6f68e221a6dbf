//! Stops a counter in another system, so that an idgen sequence can continue where it left off.
//!
//! Just reading the counter is not enough. An old client could take more numbers from it
//! afterwards, and the new sequence would repeat them. So [`Source::stop`] changes the counter in a
//! way that makes old clients fail. The counter's final value stays readable in the old system, so
//! an interrupted takeover can be run again.
//!
//! ```no_run
//! use idgen_range::{FileSequences, Options, Sequences};
//! use idgen_store::takeover::Source;
//!
//! let store = std::sync::Arc::new(FileSequences::new("state"));
//! let sequences = Sequences::new(store, Options::new());
//! for counter in Source::redis_counter("redis://cache", "order:id").stop()?.counters {
//!     sequences.create(&counter.name, counter.next)?;
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod columns;
mod database;
mod leaf;
mod redis;
mod report;
mod role;
mod row_security;
mod sequence;

use core::fmt;
use core::time::Duration;

use idgen_connect::{Address, kind_of, read_only_advice};
use idgen_lease::StoreError;

use crate::client::Fault;
use crate::runtime;
pub use report::{Counter, Report};
use report::{Mode, Task};

/// How long idgen waits for the server's answer. This is longer than the server's lock timeout, so
/// that the server gives up first.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

/// Counters in another system. Creating a source sends nothing.
#[derive(Clone)]
pub struct Source {
    address: String,
    name: String,
    kind: Kind,
    task: Task,
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    Sequence { headroom: u64 },
    Redis,
    Leaf,
}

impl Source {
    /// A sequence of PostgreSQL or MariaDB. To stop the sequence, idgen lowers its maximum. The
    /// sequence's existing clients can then take `headroom` more numbers before they fail.
    ///
    /// The counter continues above the greatest value in each column whose default is the sequence.
    /// If there is no such column, call [`feeding`](Self::feeding) or [`above`](Self::above).
    #[must_use]
    pub fn database_sequence(address: &str, name: &str, headroom: u64) -> Self {
        Self::new(address, name, Kind::Sequence { headroom })
    }

    /// A key of Redis or Valkey. To stop the counter, idgen replaces its number with a string, so
    /// `INCR` fails.
    #[must_use]
    pub fn redis_counter(address: &str, key: &str) -> Self {
        Self::new(address, key, Kind::Redis)
    }

    /// A table of Leaf (Meituan's id service) on MySQL, MariaDB or PostgreSQL. Each row is a
    /// counter, named by its tag. To stop all these counters, idgen renames the table.
    #[must_use]
    pub fn leaf_table(address: &str, table: &str) -> Self {
        Self::new(address, table, Kind::Leaf)
    }

    /// Names a further column that has numbers of a database's sequence, as `TABLE.COLUMN`.
    #[must_use]
    pub fn feeding(mut self, column: &str) -> Self {
        self.task.columns.push(column.into());
        self
    }

    /// Declares that no id above `greatest` came from a database's sequence, or is in a column that it
    /// feeds. No table is read then.
    #[must_use]
    pub const fn above(mut self, greatest: u64) -> Self {
        self.task.greatest = Some(greatest);
        self
    }

    /// Declares that clients take the counters' numbers only from this server. That is required if the
    /// server is read-only, or replicates another.
    #[must_use]
    pub const fn on_primary(mut self) -> Self {
        self.task.is_declared_primary = true;
        self
    }

    /// What an operator should know about the address: options that have no effect, and parts that
    /// other clients read differently.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        match self.parse_address() {
            Ok(address) => address.warnings().iter().map(ToString::to_string).collect(),
            // `inspect` and `stop` report an invalid address.
            Err(_) => Vec::new(),
        }
    }

    /// Reports what [`stop`](Self::stop) would do now, and changes nothing.
    ///
    /// # Errors
    /// If the source is missing, cannot be reached, does not count upwards, or may be on a replica.
    pub fn inspect(&self) -> Result<Report, StoreError> {
        self.inspect_or_stop(Mode::Inspect, "read the old counter")
    }

    /// Stops the counters. For each one, reports the number at which a new sequence can safely
    /// begin.
    ///
    /// # Errors
    /// In the same cases as [`inspect`](Self::inspect). Also if row
    /// security hides a counter, if the user has no permission to change the source, or if another
    /// transaction keeps it locked for 5 s. It is safe to repeat the call.
    pub fn stop(&self) -> Result<Report, StoreError> {
        self.inspect_or_stop(Mode::Stop, "stop the old counter")
    }

    fn new(address: &str, name: &str, kind: Kind) -> Self {
        let task = Task {
            mode: Mode::Inspect,
            is_declared_primary: false,
            columns: Vec::new(),
            greatest: None,
        };
        Self { address: address.into(), name: name.into(), kind, task }
    }

    fn parse_address(&self) -> Result<Address, String> {
        match kind_of(&self.address) {
            Some(_) => Address::of_app(&self.address),
            None => Err("pass a URL that begins with postgres://, mysql:// or redis://".into()),
        }
    }

    /// Reads the counters, and stops them if `mode` says so. `doing` names the task in an error.
    fn inspect_or_stop(&self, mode: Mode, doing: &'static str) -> Result<Report, StoreError> {
        let failed =
            |place: &str, source| StoreError::Server { doing, place: place.into(), source };

        // The text of an unknown form is not shown, because a password could be anywhere in it.
        let address = self.parse_address().map_err(|why| failed("this address", why.into()))?;

        let old = address.clone();
        let name = self.name.clone();
        let kind = self.kind;
        let task = Task { mode, ..self.task.clone() };
        let report = runtime::wait_for(ANSWER_TIMEOUT, async move {
            match kind {
                Kind::Sequence { headroom } => {
                    sequence::inspect_or_stop(&old, &name, headroom, &task).await
                }
                Kind::Redis => redis::inspect_or_stop(&old, &name, &task).await,
                Kind::Leaf => leaf::inspect_or_stop(&old, &name, &task).await,
            }
        });
        report.map_err(|fault| failed(address.shown(), address.without_password(advised(fault))))
    }
}

fn advised(fault: Fault) -> Fault {
    let Some(error) = fault.downcast_ref() else { return fault };
    let advice = read_only_advice(error).unwrap_or_default();
    format!("{}{advice}", idgen_connect::message_of(error)).into()
}

impl fmt::Debug for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Source").field(&self.kind).field(&self.name).finish_non_exhaustive()
    }
}
