//! The client logic for servers that offer only compare-and-swap: etcd, ZooKeeper and Kubernetes.
//!
//! The client reads the records and applies the rules of `idgen_lease::remote`. It then replaces a
//! record, on the condition that the record's version has not changed since the read.
//!
//! Such a write guards only the record of one block of node ids. It would not notice that another
//! client had just taken an overlapping block of a different size, because that block has a
//! different record. For this reason, all holders in a namespace must take blocks of the same size.
//!
//! A namespace's *incarnation* is a period in which the server has lost no write. A *key space* holds the
//! records that belong to no namespace: sequences, or notes about the fleet.

use core::future::Future;
use core::time::Duration;
use std::sync::Arc;

use futures_util::future::try_join_all;
use idgen_connect::Address;
use idgen_core::{Name, UnixTime};
use idgen_lease::Block;
use idgen_lease::remote::{
    Acquisition, Incarnation, Margins, Namespace, Node, Present, Reading, Record, Rewrite, Update,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::check::Finding;
use crate::check::consensus::Cluster;
use crate::check::hosts::Hosts;
use crate::client::{Answer, Fault, KeySpaces, Search, StoreClient};
use crate::request;

/// How long a renewal may pause in total if an overloaded server asks for that. It is short, so
/// that the renewal fails and reports the overload before the process runs out of ids.
const RENEWAL_PAUSE_BUDGET: Duration = Duration::from_secs(1);

/// Reads and conditionally writes records on one kind of server.
pub(crate) trait VersionedRecords: KeySpaces + 'static {
    /// Reads the record of a namespace, together with the record of `block`. If `block` is `None`,
    /// reads the records of all blocks.
    fn read(
        &self,
        namespace: Name,
        block: Option<Block>,
    ) -> impl Future<Output = Result<Read, Fault>> + Send;

    /// Reads all records of each namespace. The default suits a client that pipelines its requests.
    fn read_each(
        &self,
        namespaces: &[Name],
    ) -> impl Future<Output = Result<Vec<Read>, Fault>> + Send {
        try_join_all(namespaces.iter().map(|&namespace| self.read(namespace, None)))
    }

    /// Creates what the server needs before it can show an identity.
    fn prepare(&self) -> impl Future<Output = Result<(), Fault>> + Send {
        async { Ok(()) }
    }

    /// Asks the servers about themselves and the user's permissions. Writes nothing.
    fn cluster(&self) -> impl Future<Output = Result<Cluster, Fault>> + Send;

    /// See [`StoreClient::hosts`]. The default suits an address with one host.
    fn hosts(&self) -> impl Future<Output = Hosts> + Send {
        async { Hosts::default() }
    }

    /// Lists the names that may be namespaces. Other names in the list are ignored.
    fn names(&self) -> impl Future<Output = Result<Vec<String>, Fault>> + Send;

    /// Returns the latest time that the server's clock can have shown during `read`. The earliest
    /// such time is `Read::now`.
    fn latest_possible_time(
        &self,
        read: &Read,
    ) -> impl Future<Output = Result<UnixTime, Fault>> + Send;

    /// Creates a record, or replaces the version that was read.
    ///
    /// Returns `None` if the record has changed since the read. Otherwise returns the server's
    /// time, as a lower bound: the result may be slightly behind the server's clock, but is never
    /// ahead of it.
    fn write(&self, write: Write) -> impl Future<Output = Result<Option<UnixTime>, Fault>> + Send;
}

/// The records of a namespace.
#[derive(Clone, Debug)]
pub(crate) struct Read {
    /// The server's identity: see [`Incarnation::server`]. `None` until it is prepared.
    pub(crate) server: Option<String>,
    /// A lower bound of the server's time.
    pub(crate) now: UnixTime,
    pub(crate) namespace: Option<Entry>,
    pub(crate) blocks: Vec<(Key, Entry)>,
}

/// The text of a record, and its version.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) text: String,
    /// Changes with each write.
    pub(crate) version: String,
}

/// Identifies a block: the 2^`bits` node ids that begin at `first`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Key {
    pub(crate) first: u64,
    pub(crate) bits: u32,
}

impl From<Block> for Key {
    fn from(block: Block) -> Self {
        Self { first: block.first(), bits: block.bits() }
    }
}

impl Key {
    /// The last part of the record's name: `first` and `bits`, joined by a dash. For example, `7-0`
    /// is the block that holds only node id 7.
    pub(crate) fn name(self) -> String {
        format!("{}-{}", self.first, self.bits)
    }

    /// The inverse of [`name`](Self::name). Returns `None` for a name of any other form.
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        let (first, bits) = name.rsplit_once('-')?;
        Some(Self { first: first.parse().ok()?, bits: bits.parse().ok()? })
    }
}

/// A record to write.
#[derive(Clone, Debug)]
pub(crate) struct Write {
    pub(crate) namespace: Name,
    /// The block; `None` for the record of the namespace.
    pub(crate) block: Option<Key>,
    /// The version that was read; `None` if the record is new.
    pub(crate) replaces: Option<String>,
    /// An extra condition for writing a block's record: the namespace's record must still have this
    /// version.
    pub(crate) namespace_version: Option<String>,
    pub(crate) text: String,
    /// The name of the holding process, or empty if there is none. Only Kubernetes uses this field,
    /// to display the holder in the `Lease` object.
    pub(crate) holder: String,
}

impl Write {
    /// A write of the namespace's own record.
    fn of_namespace(
        namespace: Name,
        record: &NamespaceRecord,
        replaces: Option<String>,
    ) -> Result<Self, Fault> {
        Ok(Self {
            namespace,
            block: None,
            replaces,
            namespace_version: None,
            text: to_json(record)?,
            holder: String::new(),
        })
    }
}

/// The record of a namespace. Times are in microseconds.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct NamespaceRecord {
    format: u64,
    realm: String,
    longest_window: u64,
    max_skew: u64,
    server_skew: u64,
    /// Every block has 2^`block_bits` node ids. This is `None` until the first block is taken.
    block_bits: Option<u32>,
    incarnation: u64,
    server: String,
    first_seen: Option<i64>,
}

impl NamespaceRecord {
    fn new(
        Namespace { format, realm, margins, incarnation }: Namespace,
        block_bits: Option<u32>,
    ) -> Self {
        let in_micros = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        Self {
            format,
            realm,
            longest_window: in_micros(margins.longest_window),
            max_skew: in_micros(margins.max_skew),
            server_skew: in_micros(margins.server_skew),
            block_bits,
            incarnation: incarnation.token,
            server: incarnation.server,
            first_seen: incarnation.first_seen.map(micros),
        }
    }

    /// Whether the namespace uses blocks of this size.
    ///
    /// If the namespace's record was removed and created again, it may have a new block size while
    /// old blocks still have holders. Those holders must stop, because compare-and-swap cannot
    /// detect that an old block overlaps a new one.
    fn has_blocks_of(&self, bits: u32) -> bool {
        self.block_bits == Some(bits)
    }

    fn incarnation(&self) -> Incarnation {
        Incarnation {
            token: self.incarnation,
            server: self.server.clone(),
            first_seen: self.first_seen.map(time),
        }
    }

    fn namespace(&self) -> Namespace {
        let margins = Margins {
            longest_window: Duration::from_micros(self.longest_window),
            max_skew: Duration::from_micros(self.max_skew),
            server_skew: Duration::from_micros(self.server_skew),
        };
        Namespace {
            format: self.format,
            realm: self.realm.clone(),
            margins,
            incarnation: self.incarnation(),
        }
    }
}

/// The stored form of a block's [`Record`], with the name of its holder. The stamp 0 means that the
/// block has no holder.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct BlockRecord {
    stamp: u64,
    mark: u64,
    term: u64,
    written: i64,
    holder: String,
}

impl BlockRecord {
    fn new(record: Record, holder: String) -> Self {
        let Record { stamp, mark, term, written } = record;
        Self { stamp, mark, term, written: micros(written), holder }
    }

    fn record(&self) -> Record {
        let Self { stamp, mark, term, written, .. } = *self;
        Record { stamp, mark, term, written: time(written) }
    }
}

/// Implements `StoreClient` for a server that offers only compare-and-swap on a record's version.
pub(crate) struct ByVersion<R>(pub(crate) R);

/// The namespace's record and one block's record, as read before a conditional write.
struct Found {
    namespace: NamespaceRecord,
    namespace_version: String,
    now: UnixTime,
    server: String,
    /// The block's record and its version. Both are `None` if the block was never taken.
    block: Option<BlockRecord>,
    block_version: Option<String>,
}

impl<R: VersionedRecords> ByVersion<R> {
    /// Reads the records for a block; `None` if the namespace itself has no record.
    async fn read_for_write(&self, namespace: Name, block: Block) -> Result<Option<Found>, Fault> {
        let read = self.0.read(namespace, Some(block)).await?;
        let Some(server) = read.server else { return Ok(None) };
        let Some(namespace_entry) = read.namespace else { return Ok(None) };
        let block_entry =
            read.blocks.into_iter().find(|&(key, _)| key == block.into()).map(|(_, entry)| entry);

        Ok(Some(Found {
            namespace: parse(&namespace_entry)?,
            namespace_version: namespace_entry.version,
            now: read.now,
            server,
            block: block_entry.as_ref().map(parse).transpose()?,
            block_version: block_entry.map(|entry| entry.version),
        }))
    }

    /// See [`StoreClient::acquire`].
    async fn take(
        &self,
        namespace: Name,
        acquisition: &Acquisition,
        holder: String,
    ) -> Result<Option<UnixTime>, Fault> {
        let block = acquisition.block;
        let Some(found) = self.read_for_write(namespace, block).await? else { return Ok(None) };

        match found.namespace.block_bits {
            None => {
                // This is the first block that is taken in the namespace. Record its size, which
                // all later blocks must have too.
                let record = NamespaceRecord { block_bits: Some(block.bits()), ..found.namespace };
                let write = Write::of_namespace(namespace, &record, Some(found.namespace_version))?;
                // It does not matter whether this write or another client's wins.
                self.0.write(write).await?;
                // Report a conflict, so that the caller tries again with the updated record.
                return Ok(None);
            }
            Some(bits) if bits != block.bits() => {
                return Err(format!(
                    "this kind of store allows only one block size in a namespace, and this \
                     namespace has blocks of 2^{bits} node ids; use that size in every \
                     process; only if the ids of blocks of 2^{} never share a column with the \
                     others, use a separate namespace for them, or ids can repeat",
                    block.bits()
                )
                .into());
            }
            Some(_) => {}
        }

        let incarnation = found.namespace.incarnation();
        let present =
            Present { server: &found.server, now: found.now, incarnation: Some(&incarnation) };
        let existing_block = found.block.as_ref().map(|stored| (block, stored.record()));
        // The error is a conflict with another writer, which `None` reports.
        let Ok(records) = acquisition.decide(&present, existing_block.as_slice()) else {
            return Ok(None);
        };

        // No other block can overlap this one, so there is only one record to write.
        let Some(&(_, record)) = records.last() else { return Ok(None) };
        self.write_block(namespace, block, found, BlockRecord::new(record, holder)).await
    }

    async fn write_block(
        &self,
        namespace: Name,
        block: Block,
        found: Found,
        record: BlockRecord,
    ) -> Result<Option<UnixTime>, Fault> {
        let write = Write {
            namespace,
            block: Some(block.into()),
            replaces: found.block_version,
            namespace_version: Some(found.namespace_version),
            text: to_json(&record)?,
            holder: if record.stamp == 0 { String::new() } else { record.holder },
        };
        self.0.write(write).await
    }
}

impl<R: VersionedRecords> StoreClient for ByVersion<R> {
    fn key_spaces(&self) -> &dyn KeySpaces {
        &self.0
    }

    fn check(self: Arc<Self>, _is_durable: bool, rights_remedy: String) -> Answer<Vec<Finding>> {
        Box::pin(async move { Ok(self.0.cluster().await?.findings(&rights_remedy)) })
    }

    fn hosts(self: Arc<Self>, _: Address) -> Answer<Hosts> {
        Box::pin(async move { Ok(self.0.hosts().await) })
    }

    fn has_one_block_size(&self) -> bool {
        true
    }

    fn read(self: Arc<Self>, namespace: Name, block: Option<Block>) -> Answer<Reading> {
        Box::pin(async move { reading(self.0.read(namespace, block).await?) })
    }

    fn read_each(self: Arc<Self>, namespaces: Vec<Name>) -> Answer<Vec<Reading>> {
        Box::pin(
            async move { self.0.read_each(&namespaces).await?.into_iter().map(reading).collect() },
        )
    }

    fn prepare(self: Arc<Self>) -> Answer<()> {
        Box::pin(async move { self.0.prepare().await })
    }

    fn rewrite(self: Arc<Self>, namespace: Name, rewrite: Rewrite) -> Answer<bool> {
        Box::pin(async move {
            let read = self.0.read(namespace, None).await?;
            let stored: Option<NamespaceRecord> = read.namespace.as_ref().map(parse).transpose()?;

            let present = stored.as_ref().map(NamespaceRecord::namespace);
            // After data loss, the safety wait is measured from this time. An upper bound keeps it
            // from ending too early.
            let now = self.0.latest_possible_time(&read).await?;
            let Some(new) = rewrite.decide(now, present.as_ref()) else { return Ok(false) };

            let record = NamespaceRecord::new(new, stored.and_then(|stored| stored.block_bits));
            let version = read.namespace.map(|entry| entry.version);
            let write = Write::of_namespace(namespace, &record, version)?;
            Ok(self.0.write(write).await?.is_some())
        })
    }

    fn namespaces(self: Arc<Self>, _: Search) -> Answer<Vec<Name>> {
        Box::pin(async move {
            let names = self.0.names().await?;
            // Invalid names belong to blocks, to key spaces or to other programs.
            Ok(names.iter().filter_map(|name| Name::try_new(name).ok()).collect())
        })
    }

    fn acquire(
        self: Arc<Self>,
        namespace: Name,
        acquisition: Acquisition,
        holder: String,
        _lock_wait: Duration,
    ) -> Answer<Option<UnixTime>> {
        Box::pin(async move { self.take(namespace, &acquisition, holder).await })
    }

    fn update(self: Arc<Self>, namespace: Name, update: Update) -> Answer<Option<UnixTime>> {
        Box::pin(async move {
            request::set_pause_budget(RENEWAL_PAUSE_BUDGET);
            let found = self.read_for_write(namespace, update.block).await?;
            let Some(found) = found else { return Ok(None) };
            let Some(stored_block) = &found.block else { return Ok(None) };
            if !found.namespace.has_blocks_of(update.block.bits()) {
                return Ok(None);
            }

            let incarnation = found.namespace.incarnation();
            let present =
                Present { server: &found.server, now: found.now, incarnation: Some(&incarnation) };
            // The error is a conflict with another writer, which `None` reports.
            let Ok(record) = update.decide(&present, Some(&stored_block.record())) else {
                return Ok(None);
            };

            let record = BlockRecord::new(record, stored_block.holder.clone());
            self.write_block(namespace, update.block, found, record).await
        })
    }
}

/// Parses the records, and omits blocks of another size than the namespace's.
fn reading(Read { server, now, namespace, blocks }: Read) -> Result<Reading, Fault> {
    let Some(entry) = namespace else {
        return Ok(Reading { server, now, namespace: None, nodes: Vec::new() });
    };
    let stored: NamespaceRecord = parse(&entry)?;

    let mut nodes = Vec::new();
    for (Key { first, bits }, entry) in blocks {
        if stored.has_blocks_of(bits) {
            let block: BlockRecord = parse(&entry)?;
            nodes.push(Node { first, bits, record: block.record(), holder: block.holder });
        }
    }
    Ok(Reading { server, now, namespace: Some(stored.namespace()), nodes })
}

fn parse<T: DeserializeOwned>(entry: &Entry) -> Result<T, Fault> {
    serde_json::from_str(&entry.text)
        .map_err(|error| format!("a record is not in idgen's format: {error}").into())
}

fn to_json(record: &impl Serialize) -> Result<String, Fault> {
    Ok(serde_json::to_string(record)?)
}

fn time(micros: i64) -> UnixTime {
    UnixTime::from_nanos(i128::from(micros) * 1_000)
}

fn micros(time: UnixTime) -> i64 {
    i64::try_from(time.as_nanos().div_euclid(1_000)).unwrap_or(i64::MAX)
}
