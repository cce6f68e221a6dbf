//! [`RemoteStore`] as a store of named sequences.

use core::slice;
use std::sync::Arc;

use idgen_core::UnixTime;
use idgen_range::{Entry, Error, SequenceStore, moving};

use crate::connection::{StoredSequences, settings};
use crate::store::RemoteStore;

impl RemoteStore {
    /// Declares that the server keeps every acknowledged write, through crashes and failovers.
    ///
    /// By default, if a crash or failover may have lost writes, sequences stop until an operator
    /// steps in. With this setting, they continue. `?durable=true` in the address does the same.
    /// A leased counter without time, such as Lamport's, may then also get ahead of the
    /// microseconds since 1970.
    ///
    /// A restore that the server's evidence shows still stops sequences. While the server's
    /// settings can lose writes, no number is reserved, and a restart stops sequences too.
    ///
    /// If the declaration is wrong, numbers of sequences and such counters can repeat.
    #[must_use]
    pub const fn durable(mut self) -> Self {
        self.client.terms.is_durable = true;
        self
    }

    pub(crate) fn stored_sequences(&self) -> Arc<dyn SequenceStore> {
        match &self.simulated {
            Some(sequences) => Arc::clone(sequences),
            None => Arc::new(StoredSequences {
                connection: Arc::clone(&self.connection),
                is_durable: self.client.terms.is_durable,
            }),
        }
    }

    /// The sequences, if the fleet's record allows this process to use the server.
    fn admitted_sequences(&self) -> Result<Arc<dyn SequenceStore>, Error> {
        self.client.admit().map_err(Error::unavailable)?;
        Ok(self.stored_sequences())
    }

    /// Closes the connection if a sequence looks stopped, and the server is a replica. Returns
    /// whether it has, so that the caller reads again.
    ///
    /// After a switchover, the former primary shows every sequence as stopped, also after a recovery.
    /// A process writes nothing to a stopped sequence, so no refused write would end its connection.
    fn disconnect_if_stopped_on_replica(&self, entries: &[Entry]) -> bool {
        self.simulated.is_none()
            && entries.iter().any(|entry| moving::is_stopped(self, entry))
            && self.connection.disconnect_if_replica()
    }
}

/// # Example
/// ```no_run
/// use idgen_range::{Options, Sequences};
/// use idgen_store::RemoteStore;
///
/// let store = RemoteStore::connect("postgres://app@db.example.org/shop")?;
/// let sequences = Sequences::new(std::sync::Arc::new(store), Options::new());
/// println!("{}", sequences.open("orders")?.take(1)?.first);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
impl SequenceStore for RemoteStore {
    fn read(&self, key: &str) -> Result<Entry, Error> {
        let sequences = self.admitted_sequences()?;
        let entry = sequences.read(key)?;
        if self.disconnect_if_stopped_on_replica(slice::from_ref(&entry)) {
            sequences.read(key)
        } else {
            Ok(entry)
        }
    }

    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error> {
        self.client.admit_place().map_err(Error::unavailable)?;
        // A write to a record that the settings have stopped only notes that, or is an operator's.
        if self.is_durable() && !read.is_unsafe {
            settings::require_safe(&self.connection).map_err(Error::unavailable)?;
        }

        let is_written = self.stored_sequences().replace(read, text)?;
        if is_written {
            // Note that the fleet uses this run of the server, which distinguishes it from a copy.
            self.client.visit(&read.incarnation);
        }
        Ok(is_written)
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        let sequences = self.admitted_sequences()?;
        let entries = sequences.entries()?;
        if self.disconnect_if_stopped_on_replica(&entries) {
            sequences.entries()
        } else {
            Ok(entries)
        }
    }

    fn now(&self) -> Result<UnixTime, Error> {
        self.stored_sequences().now()
    }

    fn is_durable(&self) -> bool {
        self.client.terms.is_durable
    }
}
