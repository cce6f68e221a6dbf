//! The traits that the client for each kind of server implements.
//!
//! A server keeps node ids in namespaces, and other records on two *key spaces*: the sequences, and the
//! *notes* about the fleet. Its *incarnation* is a string that changes whenever it may have lost
//! writes.

use core::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use idgen_connect::Address;
use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_lease::remote::{Acquisition, Reading, Rewrite, Update};
use idgen_range::Entry;

pub(crate) use crate::answer::{Answer, Fault};
use crate::check::Finding;
use crate::check::hosts::Hosts;
pub(crate) use crate::key_space::KeySpace;

/// A fault whose text names the way to go on. The server and the network work.
#[derive(Debug)]
pub(crate) struct Refusal(pub(crate) String);

impl Refusal {
    /// Whether `error` is a refusal, or a client library's wrapper of one.
    pub(crate) fn is_cause_of(error: &(dyn std::error::Error + 'static)) -> bool {
        error.is::<Self>() || error.source().is_some_and(Self::is_cause_of)
    }
}

impl core::fmt::Display for Refusal {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Refusal {}

/// The client of a server, in one process.
///
/// This is the asynchronous form of [`idgen_lease::remote::Server`], with the same contract.
pub(crate) trait Client: Any + Send + Sync {
    /// Drops the cached facts about the server, so that the next request reads them again.
    fn clear_cache(&self) {}

    /// Takes over the abandoned connections and unconfirmed writes of the client that this one
    /// replaces, as after a change of the password.
    fn inherit(&self, _old: &dyn Any) {}

    /// The SQL that makes the tables, if the server needs any.
    fn schema(&self) -> Option<String> {
        None
    }

    /// Asks the server for what an operator should know at the start of a process.
    fn warnings(self: Arc<Self>) -> Answer<Vec<String>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Examines the server's settings and the user's permissions. `is_durable` is the address's claim, and
    /// `rights_remedy` the remedy for missing permissions.
    fn check(self: Arc<Self>, is_durable: bool, rights_remedy: String) -> Answer<Vec<Finding>>;

    /// Reports SQL tables that lack their primary keys, and so may have two records for one key.
    fn key_damage(self: Arc<Self>) -> Answer<Option<Finding>> {
        Box::pin(async { Ok(None) })
    }

    /// Asks a server that accepts writes whether it also receives records from another. The default
    /// suits a server whose [check](Self::check) reports every replica as a fault.
    fn replication(self: Arc<Self>) -> Answer<Replication> {
        Box::pin(async { Ok(Replication::NONE) })
    }

    /// Asks each host of the client's address, which has several. Changes no record.
    fn hosts(self: Arc<Self>, address: Address) -> Answer<Hosts>;

    /// Closes the present connection if its server is a replica or read-only, and returns whether it
    /// has. The default suits a cluster in which every member shows the same records.
    fn disconnect_if_replica(self: Arc<Self>) -> Answer<bool> {
        Box::pin(async { Ok(false) })
    }

    /// Fails if the server has records that this client cannot see, and so only looks empty.
    fn refuse_hidden_records(self: Arc<Self>, _: SecondSet) -> Answer<()> {
        Box::pin(async { Ok(()) })
    }

    /// Whether all blocks of node ids in a namespace must have the same size.
    fn has_one_block_size(&self) -> bool {
        false
    }

    /// Whether the server's settings keep every confirmed write through a crash. It is `None` if the
    /// server hides one of them, and the others are safe. Replicas do not count.
    fn has_safe_settings(self: Arc<Self>) -> Answer<Option<bool>> {
        Box::pin(async { Ok(None) })
    }

    /// What speaks against `durable=true`. It may come from earlier answers, so that a usual start
    /// needs no request for it.
    fn durability_warnings(self: Arc<Self>) -> Answer<DurabilityWarnings> {
        Box::pin(async move {
            let has_unsafe_settings = self.has_safe_settings().await? == Some(false);
            Ok(DurabilityWarnings { has_unsafe_settings, suspects_recovery: false })
        })
    }

    /// Whether the store is known to have a [note](crate::visit) that the fleet has used the server
    /// since its last crash. That note tells the store from a copy.
    ///
    /// The result comes from earlier answers, so the call sends nothing. The default suits a server
    /// that keeps no such note.
    fn is_visit_recorded(&self) -> bool {
        true
    }

    /// Reads a namespace's record, with those of all blocks or of the blocks that overlap `block`.
    fn read(self: Arc<Self>, namespace: Name, block: Option<Block>) -> Answer<Reading>;

    /// Creates what the server needs before its first record, such as tables.
    fn prepare(self: Arc<Self>) -> Answer<()> {
        Box::pin(async { Ok(()) })
    }

    /// Creates or replaces a namespace's record. Returns `false` if it has changed since the read.
    fn rewrite(self: Arc<Self>, namespace: Name, rewrite: Rewrite) -> Answer<bool>;

    fn namespaces(self: Arc<Self>, search: Search) -> Answer<Vec<Name>>;

    /// See `Records::used_namespaces`.
    fn used_namespaces(self: Arc<Self>) -> Answer<Vec<Name>> {
        self.namespaces(Search::Quick)
    }

    /// Takes a block of node ids for `holder`, and returns the server's time. Returns `None` if the
    /// namespace's record or a block's record has changed since the client read it.
    fn acquire(
        self: Arc<Self>,
        namespace: Name,
        acquisition: Acquisition,
        holder: String,
    ) -> Answer<Option<UnixTime>>;

    /// Updates a holder's record, and returns the server's time; `None` if the update is refused.
    fn update(self: Arc<Self>, namespace: Name, update: Update) -> Answer<Option<UnixTime>>;

    /// The sequences and the notes, on the same connection.
    fn key_spaces(&self) -> &dyn KeySpaces;
}

/// The signs that deserve a warning with `durable=true`, but stop no sequence.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DurabilityWarnings {
    pub(crate) has_unsafe_settings: bool,
    /// Whether the server [may have been recovered from a backup](crate::suspicion), and no
    /// operator has dealt with that yet.
    pub(crate) suspects_recovery: bool,
}

/// What a server shows of its replication. A stream has the same name at both of its ends.
pub(crate) struct Replication {
    /// Whether it is set up to receive records, even if that is paused; `None` if it does not say.
    pub(crate) is_replica: Option<bool>,
    /// The active streams that write to idgen's tables.
    pub(crate) receives: Vec<String>,
    /// The streams that begin here.
    pub(crate) sends: Vec<String>,
    /// The number of the last transaction from each origin in its log. Only MariaDB shows this.
    pub(crate) logged: BTreeMap<String, u64>,
    /// The same for the transactions that it has applied as a replica.
    pub(crate) applied: BTreeMap<String, u64>,
}

impl Replication {
    pub(crate) const NONE: Self = Self {
        is_replica: Some(false),
        receives: Vec::new(),
        sends: Vec::new(),
        logged: BTreeMap::new(),
        applied: BTreeMap::new(),
    };
}

/// Whether a client may begin tables in a schema of its own, although another schema has them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SecondSet {
    Allowed,
    Refused,
}

/// How hard to look for namespaces: see `Records::likely_namespaces`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Search {
    Quick,
    Complete,
}

/// The future of an answer that borrows from the client.
pub(crate) type Pending<'a, T> = BoxFuture<'a, Result<T, Fault>>;

/// The asynchronous form of [`idgen_range::SequenceStore`], with the same contract, for each key space.
///
/// Reads write nothing. If the server is not prepared for a key space, its entries have an empty
/// incarnation. A write of such an entry prepares the server, and returns `false`.
pub(crate) trait KeySpaces: Send + Sync {
    fn entry<'a>(&'a self, key_space: KeySpace, key: &'a str) -> Pending<'a, Entry>;

    fn replace<'a>(
        &'a self,
        key_space: KeySpace,
        read: &'a Entry,
        text: &'a str,
    ) -> Pending<'a, bool>;

    /// All entries on the key space of sequences.
    fn sequences(&self) -> Pending<'_, Vec<Entry>>;
}
