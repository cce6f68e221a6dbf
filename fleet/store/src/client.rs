//! The interface between the store and its backends, such as PostgreSQL, Redis and etcd.
//!
//! Each backend implements [`StoreClient`], for node ids and health checks, and [`KeySpaces`], for
//! everything else. A *key space* is a set of key-value records. There are two: one for the named
//! sequences, and one for *notes*, which are small records of fleet-wide metadata.
//!
//! Each entry is read together with the server's *incarnation*, a string that changes whenever the
//! server may have lost writes, as after a crash or a failover.

use core::any::Any;
use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::{BoxFuture, try_join_all};
use idgen_connect::Address;
use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_lease::remote::{Acquisition, Reading, Rewrite, Update};
use idgen_range::Entry;

pub(crate) use crate::answer::{Answer, Fault};
use crate::check::Finding;
use crate::check::hosts::Hosts;
pub(crate) use crate::key_space::KeySpace;

/// An error whose message already says how to fix the problem. Other errors get generic advice
/// appended, such as "check the server and the network", which would be misleading here.
#[derive(Debug)]
pub(crate) struct Refusal(pub(crate) String);

impl Refusal {
    /// Returns whether `error` is a `Refusal`, or has one in its chain of sources.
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

/// A backend's client for one server. It is used only within the process that created it.
///
/// This is the asynchronous form of [`idgen_lease::remote::Server`], with the same contract.
pub(crate) trait StoreClient: Any + Send + Sync {
    /// Drops the cached facts about the server, so that the next request reads them again.
    fn clear_cache(&self) {}

    /// Takes over state from the client that this one replaces, for example after a password
    /// change: its abandoned connections, and the writes that the server has not confirmed.
    fn inherit(&self, _old: &dyn Any) {}

    /// Returns the request that ends an idle connection, if the server expects one.
    fn quit(self: Arc<Self>) -> Option<Answer<()>> {
        None
    }

    /// Returns the SQL that creates the tables, or `None` if the backend has no tables.
    fn schema(&self) -> Option<String> {
        None
    }

    /// Returns warnings about the server, for a process to show when it starts.
    fn warnings(self: Arc<Self>) -> Answer<Vec<String>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Examines the server's settings and the user's permissions, for `idgen store check`.
    ///
    /// `is_durable` says whether the address has `durable=true`. `rights_remedy` is the advice to
    /// show if permissions are missing.
    fn check(self: Arc<Self>, is_durable: bool, rights_remedy: String) -> Answer<Vec<Finding>>;

    /// Reports SQL tables that lack their primary keys, and so may have two records for one key.
    fn key_damage(self: Arc<Self>) -> Answer<Option<Finding>> {
        Box::pin(async { Ok(None) })
    }

    /// Returns the server's replication status. A server can accept writes and still replicate
    /// another one, which makes it unsafe as the target of a move.
    ///
    /// The default reports no replication. That is enough for a backend whose [check](Self::check)
    /// already rejects every replica.
    fn replication(self: Arc<Self>) -> Answer<Replication> {
        Box::pin(async { Ok(Replication::NONE) })
    }

    /// Probes each host of a multi-host address, to find out whether they all lead to the same
    /// store. Changes no record.
    fn hosts(self: Arc<Self>, address: Address) -> Answer<Hosts>;

    /// Closes the current connection if its server is a replica or read-only, as after a failover.
    /// Returns whether it was closed.
    ///
    /// The default does nothing, which suits a cluster whose members all show the same records.
    fn disconnect_if_replica(self: Arc<Self>) -> Answer<bool> {
        Box::pin(async { Ok(false) })
    }

    /// Fails if the store only looks empty, because its records are hidden from this client, for
    /// example in another PostgreSQL schema. The caller would otherwise treat it as new or as lost.
    fn refuse_hidden_records(self: Arc<Self>, _: SecondSet) -> Answer<()> {
        Box::pin(async { Ok(()) })
    }

    /// Fails if plain reads reach another server than writes would. Writes nothing.
    fn refuse_split_reads(self: Arc<Self>) -> Answer<()> {
        Box::pin(async { Ok(()) })
    }

    /// Whether all blocks of node ids in a namespace must have the same size.
    fn has_one_block_size(&self) -> bool {
        false
    }

    /// Returns whether the server is configured to keep every confirmed write through a crash.
    /// Returns `None` if the visible settings are safe but others cannot be read. Replication lag
    /// is not considered.
    ///
    /// Unless `identity` is empty, the answer must be about the server that has returned it.
    fn has_safe_settings(self: Arc<Self>, _identity: String) -> Answer<Option<bool>> {
        Box::pin(async { Ok(None) })
    }

    /// Returns what the server shows about the start of its current run. The default shows nothing.
    fn run_history(self: Arc<Self>) -> Answer<RunHistory> {
        Box::pin(async { Ok(RunHistory::default()) })
    }

    /// See [`Server::has_runs`](idgen_lease::remote::Server::has_runs).
    fn has_runs(&self) -> bool {
        false
    }

    /// Returns whether the store is known to contain a [visit note](crate::visit) for the server's
    /// current run, which means that the fleet has used it since its last crash. That note
    /// distinguishes the real store from a copy of its files.
    ///
    /// The result comes from cached responses, so the call sends nothing. A backend that keeps no
    /// such note uses the default, so that callers never try to write one.
    fn is_visit_recorded(&self) -> bool {
        true
    }

    /// Reads a namespace's record and the records of its blocks of node ids. With `block`, reads
    /// only the blocks that overlap it.
    fn read(self: Arc<Self>, namespace: Name, block: Option<Block>) -> Answer<Reading>;

    /// Reads all records of each namespace, in as few round trips as the server allows. The default
    /// suits a connection that pipelines concurrent requests.
    fn read_each(self: Arc<Self>, namespaces: Vec<Name>) -> Answer<Vec<Reading>> {
        let reads = namespaces.into_iter().map(|name| Arc::clone(&self).read(name, None));
        Box::pin(try_join_all(reads))
    }

    /// Creates what the server needs before its first record, such as tables.
    fn prepare(self: Arc<Self>) -> Answer<()> {
        Box::pin(async { Ok(()) })
    }

    /// Creates or replaces a namespace's record. Returns `false` if it has changed since the read.
    fn rewrite(self: Arc<Self>, namespace: Name, rewrite: Rewrite) -> Answer<bool>;

    /// Lists the namespaces that have a record.
    fn namespaces(self: Arc<Self>, search: Search) -> Answer<Vec<Name>>;

    /// Lists the namespaces that may be in use. See `Records::used_namespaces` in `idgen-lease`.
    fn used_namespaces(self: Arc<Self>) -> Answer<Vec<Name>> {
        self.namespaces(Search::Quick)
    }

    /// Takes a block of node ids for `holder`, and returns the server's time. Returns `None` if the
    /// namespace's record or a block's record has changed since the client read it. Fails after
    /// waiting `lock_wait` for other clients' locks.
    fn acquire(
        self: Arc<Self>,
        namespace: Name,
        acquisition: Acquisition,
        holder: String,
        lock_wait: Duration,
    ) -> Answer<Option<UnixTime>>;

    /// Updates a holder's record, and returns the server's time; `None` if the update is refused.
    fn update(self: Arc<Self>, namespace: Name, update: Update) -> Answer<Option<UnixTime>>;

    /// Returns the interface to the sequences and the notes. It uses the same connection.
    fn key_spaces(&self) -> &dyn KeySpaces;
}

/// What a server shows about the start of its current run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RunHistory {
    /// Whether its settings name a point in time at which a recovery ends.
    pub(crate) has_recovery_target: bool,
    /// Whether it has taken over from another server.
    pub(crate) was_promoted: bool,
    /// Whether it provably is the server that the fleet used before the loss.
    pub(crate) is_same_server: bool,
}

/// A server's replication status.
///
/// A replication stream has the same name on its sender and on its receiver. So server B replicates
/// server A if a name in B's `receives` also occurs in A's `sends`.
pub(crate) struct Replication {
    /// Whether the server is configured as a replica, even a paused one. `None` if it is unknown.
    pub(crate) is_replica: Option<bool>,
    /// The active incoming streams that write to idgen's tables.
    pub(crate) receives: Vec<String>,
    /// The outgoing streams.
    pub(crate) sends: Vec<String>,
    /// For each origin, the number of its last transaction in this server's log. Only MariaDB
    /// reports this.
    pub(crate) logged: BTreeMap<String, u64>,
    /// For each origin, the number of the last transaction that this server has applied as a
    /// replica.
    pub(crate) applied: BTreeMap<String, u64>,
}

impl Replication {
    /// The status of a server without replication.
    pub(crate) const NONE: Self = Self {
        is_replica: Some(false),
        receives: Vec::new(),
        sends: Vec::new(),
        logged: BTreeMap::new(),
        applied: BTreeMap::new(),
    };
}

/// Whether a client may create a second set of idgen's tables in its own PostgreSQL schema, if
/// another schema already has a set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SecondSet {
    Allowed,
    Refused,
}

/// How thoroughly to search for namespaces. See `Records::likely_namespaces` in `idgen-lease`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Search {
    /// A cheap search, which may miss some namespaces.
    Quick,
    /// An exhaustive search. On Redis, it scans all keys.
    Complete,
}

/// Like `Answer`, but the future may borrow from the client.
pub(crate) type Pending<'a, T> = BoxFuture<'a, Result<T, Fault>>;

/// The asynchronous form of [`idgen_range::SequenceStore`], with the same contract, for each key space.
///
/// Reads never write. If the server is not prepared yet, for example because a table is missing, a
/// read returns an entry with an empty incarnation. Replacing that entry prepares the server and
/// returns `false`, so that the caller reads again. The same holds for an entry that
/// [is provisional](Entry::is_provisional).
pub(crate) trait KeySpaces: Send + Sync {
    /// Reads one entry. If the key does not exist, the entry has no text.
    fn entry<'a>(&'a self, key_space: KeySpace, key: &'a str) -> Pending<'a, Entry>;

    /// See [`Server::confirmed_note`](idgen_lease::remote::Server::confirmed_note). The default suits
    /// a server whose reads cannot reach a replica unnoticed.
    fn confirmed_note<'a>(&'a self, key: &'a str) -> Pending<'a, Option<String>> {
        Box::pin(async move { Ok(self.entry(KeySpace::Notes, key).await?.text) })
    }

    /// Compare-and-swap: stores `text` if the entry has not changed since `read` was read. Returns
    /// whether it succeeded.
    fn replace<'a>(
        &'a self,
        key_space: KeySpace,
        read: &'a Entry,
        text: &'a str,
    ) -> Pending<'a, bool>;

    /// Returns the entries of all sequences.
    fn sequences(&self) -> Pending<'_, Vec<Entry>>;
}
