//! The atomic steps that a server provides, and the records that they read and write.
//!
//! A *loss* means that the server may have forgotten writes, as after a failover or a restore. Its
//! *identity* is a string that changes then. A *visit* is a note that the server with a given identity is
//! the fleet's own store, and not a copy of it.

use core::fmt;

use idgen_core::clock::Clock;
use idgen_core::{Name, UnixTime};

use super::{Acquisition, Incarnation, Margins, Node, Update};
use crate::rules::verdict::{Sign, Verdict};
use crate::{Block, StoreError};

/// One process's connection to a server. [`Client`](super::Client) makes all decisions.
///
/// **Contract.** Each write is one atomic step on the server, and is durable when the method
/// returns. After an error, the write may or may not have happened. The methods that read write
/// nothing, and take a server without tables for an empty one.
#[expect(clippy::missing_errors_doc, reason = "each method fails if the server does not answer")]
pub trait Server: Send + Sync + fmt::Debug {
    /// The server's address, without a password.
    fn place(&self) -> &str;

    /// The value of the address's option `password-file`.
    #[doc(hidden)]
    fn password_file(&self) -> Option<&str> {
        None
    }

    /// The server's address without login and options, except for those that select the records.
    fn label(&self) -> String {
        self.place().into()
    }

    /// See [`Records::labels`](crate::fleet::Records::labels).
    fn labels(&self) -> Vec<String> {
        vec![self.label()]
    }

    /// The clock of this process.
    fn clock(&self) -> &dyn Clock;

    /// A random number from 1 to 2^63 - 1.
    fn random(&self) -> Result<u64, StoreError>;

    /// Whether all blocks of a namespace must have the same size.
    fn has_one_block_size(&self) -> bool {
        false
    }

    /// Reads a namespace's record, and then the records that overlap `block` (all if `None`).
    fn read(&self, namespace: Name, block: Option<Block>) -> Result<Reading, StoreError>;

    /// Reads all records of each namespace. A server can override this to save round trips.
    #[doc(hidden)]
    fn read_each(&self, namespaces: &[Name]) -> Result<Vec<Reading>, StoreError> {
        namespaces.iter().map(|&namespace| self.read(namespace, None)).collect()
    }

    /// Gives the server an identity, after a [`Reading`] showed none. Makes missing tables.
    fn prepare(&self) -> Result<(), StoreError>;

    /// Creates or replaces a namespace's record. Returns `false` if the record has changed since it
    /// was read.
    fn rewrite(&self, namespace: Name, rewrite: Rewrite) -> Result<bool, StoreError>;

    /// Takes a block of node ids for `holder`, as [`Acquisition::decide`] says. Returns the
    /// server's time, or `None` if the server refuses.
    fn acquire(
        &self,
        namespace: Name,
        acquisition: Acquisition,
        holder: String,
    ) -> Result<Option<UnixTime>, StoreError>;

    /// Like [`acquire`](Self::acquire), but gives up after a few seconds without an answer or without
    /// a lock. The caller has a window to renew meanwhile.
    #[doc(hidden)]
    fn acquire_promptly(
        &self,
        namespace: Name,
        acquisition: Acquisition,
        holder: String,
    ) -> Result<Option<UnixTime>, StoreError> {
        self.acquire(namespace, acquisition, holder)
    }

    /// Updates a holder's record, as [`Update::decide`] says. Returns the server's time, or `None`
    /// if the server refuses.
    fn update(&self, namespace: Name, update: Update) -> Result<Option<UnixTime>, StoreError>;

    /// Lists the namespaces, in any order.
    fn namespaces(&self) -> Result<Vec<Name>, StoreError>;

    /// See [`Records::likely_namespaces`](crate::fleet::Records::likely_namespaces).
    fn likely_namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.namespaces()
    }

    /// See `Records::used_namespaces`.
    #[doc(hidden)]
    fn used_namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.likely_namespaces()
    }

    /// See [`Records::note`](crate::fleet::Records::note).
    fn note(&self, key: &str) -> Result<Option<String>, StoreError>;

    /// Like [`note`](Self::note), but never answered by a replica that lags. A caller reads a note
    /// this way before it records that the server has lost it. The call may [prepare](Self::prepare)
    /// the server.
    #[doc(hidden)]
    fn confirmed_note(&self, key: &str) -> Result<Option<String>, StoreError> {
        self.note(key)
    }

    /// See [`Records::replace_note`](crate::fleet::Records::replace_note).
    fn replace_note(&self, key: &str, old: Option<&str>, new: &str) -> Result<bool, StoreError>;

    /// Whether the server shows that its records were restored or copied since the last
    /// [visit](Self::record_visit).
    fn is_copy(&self) -> Result<bool, StoreError> {
        Ok(false)
    }

    /// Whether the server has *runs*: it shows when it has crashed or was replaced. A copy of its
    /// files then has another run than the original.
    fn has_runs(&self) -> bool {
        false
    }

    /// Whether the last [visit](Self::record_visit) was to the server's present run. Writes nothing.
    fn is_run_visited(&self) -> Result<bool, StoreError> {
        Ok(true)
    }

    /// Records that the server with this identity is the fleet's own store, and no copy of it.
    fn record_visit(&self, identity: &str) -> Result<(), StoreError> {
        let _ = identity;
        Ok(())
    }

    /// For a fleet with `durable=true`: stops the sequences if the server with this identity has
    /// restarted, and its settings before or after that can lose writes.
    fn review_settings(&self, identity: &str) -> Result<(), StoreError> {
        let _ = identity;
        Ok(())
    }

    /// Records a loss in everything that the server keeps beside node ids, such as sequences. The
    /// caller then records it in the namespaces.
    fn record_loss(&self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Records in the same places that the loss that began the present incarnation was real. An
    /// operator can then no longer declare that nothing was lost.
    fn record_proof(&self) -> Result<(), StoreError> {
        Ok(())
    }
}

/// The result of [`Server::read`].
#[derive(Clone, Debug)]
pub struct Reading {
    /// The server's identity (see [`Incarnation::server`]), or `None` if it has no valid one.
    pub server: Option<String>,
    /// The server's time.
    pub now: UnixTime,
    /// The namespace's record, if there is one.
    pub namespace: Option<Namespace>,
    /// The requested records of blocks.
    pub nodes: Vec<Node>,
}

impl Reading {
    /// The namespace's record, unless the server may have lost writes since it was written.
    #[must_use]
    pub fn current(&self) -> Option<&Namespace> {
        let record = self.namespace.as_ref()?;
        let is_same = Some(&record.incarnation.server) == self.server.as_ref();
        let sign = if is_same { Sign::None } else { Sign::Change };

        // Neither flag applies here. New windows wait after a change of the server even with
        // `durable=true`. And proving a loss takes a holder's memory of its last window, which a
        // reading lacks: see `Holding::forgotten`.
        let is_durable = false;
        let is_proven = false;
        if Verdict::of(sign, is_durable, is_proven).delays_windows() { None } else { Some(record) }
    }

    /// The last time at which the server may have lost writes of the namespace, if it ever has.
    pub(crate) fn last_loss(&self) -> Option<UnixTime> {
        let recorded = self.namespace.as_ref().and_then(|record| record.incarnation.first_seen);
        if self.current().is_some() {
            return recorded;
        }
        // A loss that no client has recorded yet counts as happening now.
        recorded.max(Some(self.now))
    }
}

/// The record of a namespace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Namespace {
    /// 1, or 2 if a program must obey the [fleet's record](crate::fleet) to use the namespace.
    pub format: u64,
    /// The scheme, layout, epoch and tick length: see [`Realm::describe`](crate::Realm::describe).
    pub realm: String,
    /// The margins that all holders use.
    pub margins: Margins,
    /// The present incarnation.
    pub incarnation: Incarnation,
}

/// A client's request to create or replace the record of a namespace.
#[derive(Clone, Debug)]
pub struct Rewrite {
    /// The incarnation's token in the record that was read, or `None` if there was no record.
    pub replaces: Option<u64>,
    /// The new record. An existing record keeps its realm and its margins.
    pub record: Namespace,
    /// Whether the server may have lost writes. It must then raise the incarnation's `first_seen`
    /// to its own time, because the request may have been delayed.
    pub is_loss: bool,
}

impl Rewrite {
    /// Decides whether the server accepts the request, given its time and the present record.
    /// Returns the record to write.
    #[must_use]
    pub fn decide(&self, now: UnixTime, present: Option<&Namespace>) -> Option<Namespace> {
        if present.map(|record| record.incarnation.token) != self.replaces {
            return None;
        }

        let mut record = self.record.clone();
        if self.is_loss {
            record.incarnation.first_seen = record.incarnation.first_seen.max(Some(now));
        }
        Some(record)
    }
}
