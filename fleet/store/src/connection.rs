//! A blocking interface to a backend's asynchronous client, with timeouts and retries.
//!
//! Besides node ids, a server has two *key spaces* of records: the sequences, and the *notes* about the
//! fleet. In this module, `doing` names a request in its error message, as in "cannot read
//! sequences", and the *place* is the address without a password.

pub(crate) mod copies;
pub(crate) mod settings;

use core::convert::Infallible;
use core::fmt;
use core::ops::Deref;
use core::time::Duration;
use std::sync::Arc;

use idgen_connect::Address;
use idgen_core::clock::{Clock, SystemClock};
use idgen_core::{Name, UnixTime};
use idgen_lease::fleet::FLEET;
use idgen_lease::remote::{Acquisition, Reading, Rewrite, Server, Update};
use idgen_lease::{Block, PerProcess, Remedy, StoreError};
use idgen_range::{Entry, Error, SequenceStore, moving};

use crate::advice::Advised;
use crate::check::hosts::Hosts;
use crate::client::{Answer, Fault, KeySpace, Refusal, RunHistory, Search, SecondSet, StoreClient};
use crate::request::{self, BUSY_TIMEOUT, MissingTables};
use crate::runtime;
use crate::sharing::{Connect, SharedClient};

/// How long to wait for the server to answer a request. A lease begins each renewal early, so that
/// more than one request can time out before its reserved ticks run out.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// How long to wait for the answer to a renewal. After a timeout, the holder reads the record to
/// learn whether the renewal succeeded.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(2);

/// How long the search for all namespaces may take. On Redis it goes through all keys.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(600);

/// How many namespaces one request reads. An etcd transaction has room for 64.
const NAMESPACES_PER_READ: usize = 32;

/// A server. It is connected at the first request, and again in a forked child.
pub(crate) struct Connection {
    pub(crate) address: Address,
    pub(crate) connect: Arc<Connect>,
    pub(crate) missing_tables: MissingTables,
    place: String,
    /// How long the first connection of a process may take, if that is longer than a request waits.
    connect_timeout: Duration,
    shared: PerProcess<Arc<SharedClient>>,
}

impl Connection {
    pub(crate) fn new(address: Address, connect: Arc<Connect>) -> Self {
        Self {
            missing_tables: MissingTables::for_fleet(address.options.fleet.is_some()),
            place: address.place(),
            connect_timeout: address.connect_timeout(),
            address,
            connect,
            shared: PerProcess::new(),
        }
    }

    /// Creates a second connection to the same server, which no other handle shares.
    pub(crate) fn spare(&self) -> Self {
        let spare = self.with_rule(self.missing_tables);
        Self { shared: PerProcess::of(Arc::default()), connect_timeout: Duration::ZERO, ..spare }
    }

    /// Creates a connection to the same server, with another rule for missing tables.
    pub(crate) fn with_rule(&self, missing_tables: MissingTables) -> Self {
        Self { missing_tables, ..Self::new(self.address.clone(), Arc::clone(&self.connect)) }
    }

    /// Sends a request to the server, and waits for the answer.
    pub(crate) fn request_once<T: Send + 'static>(
        &self,
        doing: &'static str,
        limit: Duration,
        request: impl FnOnce(Arc<dyn StoreClient>) -> Answer<T>,
    ) -> Result<T, StoreError> {
        // Creating a client sends nothing, so its errors need no advice about the server.
        let client = self.client().map_err(|fault| self.failed(doing, fault))?;
        let last_success = Arc::clone(&self.shared().last_success);

        // A running lease must notice an outage early, so only the first connection gets more time.
        let is_first = last_success.get().is_zero();
        let connect_timeout = if is_first { self.connect_timeout } else { Duration::ZERO };

        let answer = last_success.watch(request(client));
        let missing_tables = self.missing_tables;
        let answer = runtime::wait_for(limit, async move {
            request::set_missing_tables(missing_tables);
            request::set_connect_timeout(connect_timeout);
            answer.await
        });
        answer.map_err(|fault| {
            self.shared().note_failure();
            self.failed_with_advice(doing, fault)
        })
    }

    /// Sends a request that only reads, and repeats it if another attempt may fare better:
    ///
    /// - once after a quick failure, because an idle connection may have broken;
    /// - once for each other host in the address;
    /// - after a timeout, while the server keeps answering this process's other threads.
    pub(crate) fn query<T: Send + 'static>(
        &self,
        doing: &'static str,
        request: impl Fn(Arc<dyn StoreClient>) -> Answer<T>,
    ) -> Result<T, StoreError> {
        let begun = SystemClock.monotonic();
        let mut other_hosts = self.address.hosts().saturating_sub(1);
        let mut has_retried_quickly = false;

        loop {
            let asked = SystemClock.monotonic();
            let answer = self.request_once(doing, ANSWER_TIMEOUT, &request);
            let now = SystemClock.monotonic();
            if answer.is_ok() {
                return answer;
            }

            let has_timed_out = now.saturating_sub(asked) >= ANSWER_TIMEOUT;
            if has_timed_out {
                let is_only_busy = self.shared().last_success.get() > asked;
                if is_only_busy && now < begun + BUSY_TIMEOUT {
                    continue;
                }
            } else if !has_retried_quickly {
                has_retried_quickly = true;
                continue;
            }

            if other_hosts == 0 {
                return answer;
            }
            other_hosts -= 1;
        }
    }

    /// Asks each host of the address, if it has several.
    pub(crate) fn hosts(&self) -> Result<Hosts, StoreError> {
        if self.address.hosts() < 2 {
            return Ok(Hosts::default());
        }

        let ask_hosts = |client: Arc<dyn StoreClient>| client.hosts(self.address.reread());
        let mut hosts = self.request_once("ask the hosts", BUSY_TIMEOUT, ask_hosts)?;

        let failed = hosts.failed.into_iter();
        hosts.failed = failed.map(|(name, fault)| (name, self.without_password(fault))).collect();
        Ok(hosts)
    }

    /// Fails if two separate servers of the address accept writes.
    pub(crate) fn refuse_separate_hosts(&self) -> Result<(), StoreError> {
        let Some(separation) = self.hosts()?.separation() else { return Ok(()) };
        Err(Remedy::Redeploy.error(&self.place, format!("is not a single store: {separation}")))
    }

    /// Closes the connection if its server has become a replica, and returns whether it has. Asks
    /// the server at most once a second.
    ///
    /// It is not safe to reconnect without asking: during a failover, that could lead from the new
    /// primary back to the old one, which still accepts writes.
    pub(crate) fn disconnect_if_replica(&self) -> bool {
        if !self.shared().claim_role_check() {
            return false;
        }

        // If the request fails, the role is unknown. The caller keeps what it has read.
        self.request_once("ask for the role", ANSWER_TIMEOUT, StoreClient::disconnect_if_replica)
            .unwrap_or(false)
    }

    /// Asks the server how its current run began.
    pub(crate) fn run_history(&self) -> Result<RunHistory, StoreError> {
        self.query("inspect the server", StoreClient::run_history)
    }

    /// The client of this process.
    pub(crate) fn client(&self) -> Result<Arc<dyn StoreClient>, Fault> {
        self.shared().get(&self.address, &*self.connect)
    }

    fn shared(&self) -> &SharedClient {
        let Ok(shared) =
            self.shared.try_here(|| Ok::<_, Infallible>(SharedClient::for_address(&self.address)));
        shared
    }

    fn without_password(&self, fault: Fault) -> Fault {
        self.shared().without_password(&self.address, fault)
    }

    /// Like [`failed`](Self::failed), and adds advice unless the fault has its own.
    fn failed_with_advice(&self, doing: &'static str, fault: Fault) -> StoreError {
        if Refusal::is_cause_of(&*fault) {
            return self.failed(doing, fault);
        }

        let text = idgen_connect::message_of(&*fault);
        let advised =
            Advised::new(&text, self.without_password(text.as_str().into()), &self.address);
        StoreError::Server { doing, place: self.place.clone(), source: advised.into() }
    }

    /// Turns a fault into an error that names the server, and contains no password.
    pub(crate) fn failed(&self, doing: &'static str, fault: Fault) -> StoreError {
        if let Some(StoreError::Unsupported { why }) = fault.downcast_ref() {
            return StoreError::Unsupported { why: why.clone() };
        }
        let source = self.without_password(fault);
        StoreError::Server { doing, place: self.place.clone(), source }
    }

    fn entry(
        &self,
        doing: &'static str,
        key_space: KeySpace,
        key: &str,
    ) -> Result<Entry, StoreError> {
        self.query(doing, |client| {
            let key = key.to_owned();
            Box::pin(async move { client.key_spaces().entry(key_space, &key).await })
        })
    }

    fn replace(
        &self,
        doing: &'static str,
        key_space: KeySpace,
        read: &Entry,
        text: &str,
    ) -> Result<bool, StoreError> {
        let read = read.clone();
        let text = text.to_owned();
        self.request_once(doing, ANSWER_TIMEOUT, |client| {
            Box::pin(async move { client.key_spaces().replace(key_space, &read, &text).await })
        })
    }

    /// Reads the server's clock. Returns `None` if the server must be prepared first.
    fn server_time(&self) -> Result<Option<UnixTime>, StoreError> {
        // Every read of a namespace brings the server's time, even if the namespace has no records.
        let reading =
            self.query("read the server's time", |client| client.read(Name::new("check"), None))?;

        // The exception is an unprepared ZooKeeper, whose reading has this machine's time. To
        // recognise it: only etcd, Kubernetes and ZooKeeper have one block size, and the first two
        // always report an identity.
        let is_local_time = reading.server.is_none() && self.has_one_block_size();
        Ok(if is_local_time { None } else { Some(reading.now) })
    }
}

impl Server for Connection {
    fn place(&self) -> &str {
        &self.place
    }

    fn password_file(&self) -> Option<&str> {
        self.address.options.password_file.as_deref()
    }

    fn label(&self) -> String {
        self.address.label()
    }

    fn labels(&self) -> Vec<String> {
        self.address.labels()
    }

    fn clock(&self) -> &dyn Clock {
        &SystemClock
    }

    fn random(&self) -> Result<u64, StoreError> {
        crate::random()
    }

    fn has_one_block_size(&self) -> bool {
        // If no client can be created, the next request reports why.
        self.client().is_ok_and(|client| client.has_one_block_size())
    }

    fn read(&self, namespace: Name, block: Option<Block>) -> Result<Reading, StoreError> {
        self.query("read node ids", |client| client.read(namespace, block))
    }

    fn read_each(&self, namespaces: &[Name]) -> Result<Vec<Reading>, StoreError> {
        let mut readings = Vec::new();
        for batch in namespaces.chunks(NAMESPACES_PER_READ) {
            readings.extend(self.query("read node ids", |client| client.read_each(batch.into()))?);
        }
        Ok(readings)
    }

    fn prepare(&self) -> Result<(), StoreError> {
        self.request_once("prepare the store", BUSY_TIMEOUT, StoreClient::prepare)
    }

    fn rewrite(&self, namespace: Name, rewrite: Rewrite) -> Result<bool, StoreError> {
        self.request_once("record a namespace", ANSWER_TIMEOUT, |client| {
            client.rewrite(namespace, rewrite)
        })
    }

    fn acquire(
        &self,
        namespace: Name,
        acquisition: Acquisition,
        holder: String,
    ) -> Result<Option<UnixTime>, StoreError> {
        let take = |client: Arc<dyn StoreClient>| {
            client.acquire(namespace, acquisition, holder, BUSY_TIMEOUT)
        };
        self.request_once("take a node id", BUSY_TIMEOUT, take)
    }

    fn acquire_promptly(
        &self,
        namespace: Name,
        acquisition: Acquisition,
        holder: String,
    ) -> Result<Option<UnixTime>, StoreError> {
        self.request_once("take a node id", ANSWER_TIMEOUT, |client| {
            client.acquire(namespace, acquisition, holder, ANSWER_TIMEOUT)
        })
    }

    fn update(&self, namespace: Name, update: Update) -> Result<Option<UnixTime>, StoreError> {
        self.request_once("renew a node id", RENEWAL_TIMEOUT, |client| {
            client.update(namespace, update)
        })
    }

    fn namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.request_once("list the namespaces", SEARCH_TIMEOUT, |client| {
            client.namespaces(Search::Complete)
        })
    }

    fn likely_namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.query("list the namespaces", |client| client.namespaces(Search::Quick))
    }

    fn used_namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.query("list the namespaces", StoreClient::used_namespaces)
    }

    fn note(&self, key: &str) -> Result<Option<String>, StoreError> {
        const DOING: &str = "read the fleet's record";
        let text = self.entry(DOING, KeySpace::Notes, key)?.text;

        // The address names a fleet, so the caller would treat a missing record as data loss, and
        // advise a recovery. First make sure that the record is not just hidden from this user.
        let is_expected = key == FLEET && self.address.options.fleet.is_some();
        if is_expected && text.is_none() {
            self.query(DOING, |client| client.refuse_hidden_records(SecondSet::Allowed))?;
        }
        Ok(text)
    }

    fn confirmed_note(&self, key: &str) -> Result<Option<String>, StoreError> {
        self.query("read the fleet's record", |client| {
            let key = key.to_owned();
            Box::pin(async move { client.key_spaces().confirmed_note(&key).await })
        })
    }

    fn replace_note(&self, key: &str, old: Option<&str>, new: &str) -> Result<bool, StoreError> {
        let entry = self.entry("read the fleet's record", KeySpace::Notes, key)?;
        if entry.text.as_deref() != old {
            return Ok(false);
        }
        self.replace("write the fleet's record", KeySpace::Notes, &entry, new)
    }

    fn is_copy(&self) -> Result<bool, StoreError> {
        copies::is_copy(self)
    }

    fn has_runs(&self) -> bool {
        matches!(self.client(), Ok(client) if client.has_runs())
    }

    fn is_run_visited(&self) -> Result<bool, StoreError> {
        copies::is_run_visited(self)
    }

    fn record_visit(&self, identity: &str) -> Result<(), StoreError> {
        copies::record_visit(self, identity)
    }

    fn review_settings(&self, identity: &str) -> Result<(), StoreError> {
        settings::review(self, identity, || {
            let sequences = StoredSequences { connection: self, is_durable: true };
            moving::stop_unsafe(&sequences)
                .map_err(|error| self.failed("record a loss", error.into()))
        })
    }

    /// Stops all sequences. The loss is certain, so the address's `durable=true` is ignored.
    fn record_loss(&self) -> Result<(), StoreError> {
        let stopped =
            moving::stop_with_leases(&StoredSequences { connection: self, is_durable: false });
        stopped.map_err(|error| self.failed("record a loss", error.into()))
    }

    /// Stops the sequences that were last written before a loss that is now proven. Here too,
    /// `durable=true` is ignored.
    fn record_proof(&self) -> Result<(), StoreError> {
        let stopped =
            moving::stop_outdated(&StoredSequences { connection: self, is_durable: false });
        stopped.map_err(|error| self.failed("record a loss", error.into()))
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.place.fmt(f)
    }
}

/// Direct access to the sequences on a server. Unlike `RemoteStore`, it does not check whether the
/// fleet's record allows this process to use them. `C` is a reference to a [`Connection`], or an `Arc`.
#[derive(Debug)]
pub(crate) struct StoredSequences<C> {
    pub(crate) connection: C,
    pub(crate) is_durable: bool,
}

impl<C: Deref<Target = Connection>> StoredSequences<C> {
    /// Sets [`Entry::is_unsafe`], which matters only for a store that is declared durable.
    fn mark_unsafe(&self, entries: &mut [Entry]) -> Result<(), Error> {
        if !self.is_durable {
            return Ok(());
        }
        settings::mark_unsafe(&self.connection, entries).map_err(Error::unavailable)
    }

    /// Sets [`Entry::was_rewound`]. Asks the server only if that can change a verdict.
    fn mark_rewound(&self, entries: &mut [Entry]) -> Result<(), Error> {
        let may_be_rewound = |entry: &Entry| {
            entry.restore.is_some_and(copies::is_from_log) && moving::is_outdated(entry)
        };
        if entries.iter().any(may_be_rewound) {
            let history = self.connection.run_history().map_err(Error::unavailable)?;
            for entry in entries {
                entry.was_rewound = history.has_recovery_target;
            }
        }
        Ok(())
    }
}

impl<C: Deref<Target = Connection> + fmt::Debug + Send + Sync> SequenceStore
    for StoredSequences<C>
{
    fn read(&self, key: &str) -> Result<Entry, Error> {
        let entry = self.connection.entry("read sequences", KeySpace::Sequences, key);
        let mut entry = entry.map_err(Error::unavailable)?;
        self.mark_unsafe(core::slice::from_mut(&mut entry))?;
        self.mark_rewound(core::slice::from_mut(&mut entry))?;
        Ok(entry)
    }

    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error> {
        let replaced = self.connection.replace("write a sequence", KeySpace::Sequences, read, text);
        replaced.map_err(Error::unavailable)
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        let entries = self.connection.query("read sequences", |client| {
            Box::pin(async move { client.key_spaces().sequences().await })
        });
        let mut entries = entries.map_err(Error::unavailable)?;
        self.mark_unsafe(&mut entries)?;
        self.mark_rewound(&mut entries)?;
        Ok(entries)
    }

    fn now(&self) -> Result<UnixTime, Error> {
        let read = || self.connection.server_time().map_err(Error::unavailable);
        if let Some(now) = read()? {
            return Ok(now);
        }

        self.connection.prepare().map_err(Error::unavailable)?;
        read()?.ok_or_else(|| Error::unavailable("the server did not show its time; try again"))
    }

    fn is_durable(&self) -> bool {
        self.is_durable
    }
}
