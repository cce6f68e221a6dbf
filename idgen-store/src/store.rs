//! `RemoteStore`: its settings, and how it takes a block of node ids on any kind of server.

use core::fmt;
use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use idgen_core::UnixTime;
use idgen_core::clock::{Clock, SystemClock};
use idgen_lease::remote::{Acquisition, Holding, Margins, Record, Update};
use idgen_lease::{Block, Event, Hold, NodeState, PerProcess, Realm, Store, StoreError, Wanted};

use crate::address::Address;
use crate::choice::{Choice, records};
use crate::client::{Answer, Client, FORMAT, Fault, Namespace, Opened};
use crate::hold::RemoteHold;
use crate::holder::Holder;
use crate::{random, runtime};

/// How long to wait for the server to answer a request. A lease begins each renewal early, so that
/// more than one request can time out before its reserved ticks run out.
pub(crate) const ANSWER_WITHIN: Duration = Duration::from_secs(3);

/// How long to keep trying to take a node id. The limit is generous, because a thousand clients may
/// start at once and queue up behind each other.
const TAKE_WITHIN: Duration = Duration::from_secs(30);

const CHECK_THE_SERVER: &str = "check the server and the network";

/// How long a silent holder keeps its node id.
const TIME_TO_LIVE: Duration = Duration::from_secs(60);

/// A store on a server that all machines of a fleet share.
///
/// The store connects when the first node id is taken. Within a process, all clones share one
/// connection. After a fork, the child opens its own.
///
/// # Example
/// ```no_run
/// use idgen_core::generator::{Builder, Generator};
/// use idgen_lease::Lease;
/// use idgen_snowflake::Snowflake;
/// use idgen_store::RemoteStore;
///
/// let store = RemoteStore::connect("postgres://app@db.example.org/shop")?;
/// let ids = Lease::of::<Snowflake>(store)
///     .start(|settings| Builder::<Snowflake>::new().settings(settings).shared())?;
/// println!("{}", ids.generate()?);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct RemoteStore {
    server: Arc<Server>,
    margins: Margins,
    time_to_live: Duration,
    takes_over: bool,
    pub(crate) is_durable: bool,
}

/// Creates a client. The argument is the prefix of all table and key names on the server. The
/// calling thread must have entered the async runtime.
type Connect = dyn Fn(&str) -> Result<Arc<dyn Client>, Fault> + Send + Sync;

struct Server {
    address: Address,
    connect: Arc<Connect>,
    clients: PerProcess<Arc<dyn Client>>,
    /// The smallest `longest_window` of the namespaces opened so far, in nanoseconds, or 0 before
    /// the first is opened. That margin limits how far ahead a holder may reserve ticks.
    longest: AtomicU64,
}

impl Server {
    fn new(address: Address, connect: Arc<Connect>) -> Self {
        Self { address, connect, clients: PerProcess::new(), longest: AtomicU64::new(0) }
    }
}

impl RemoteStore {
    pub(crate) fn new(
        address: Address,
        connect: impl Fn(&str) -> Result<Arc<dyn Client>, Fault> + Send + Sync + 'static,
    ) -> Self {
        Self {
            is_durable: address.is_durable(),
            server: Arc::new(Server::new(address, Arc::new(connect))),
            margins: Margins::default(),
            time_to_live: TIME_TO_LIVE,
            takes_over: false,
        }
    }

    /// Sets the margins: the longest window and the allowed clock skews. They take effect when this
    /// client creates a namespace. An existing namespace keeps the margins in its record.
    ///
    /// Set the same margins in every client, including the `idgen` command, because any client may
    /// have to recreate the namespace. That happens if the server loses its records, and the new
    /// margins must then match the lost ones.
    #[must_use]
    pub const fn margins(mut self, margins: Margins) -> Self {
        self.margins = margins;
        self
    }

    /// Sets how long a process can be out of contact with the server before its node id counts as
    /// free. The default is 60 s.
    ///
    /// A short time cannot cause duplicate ids. The old and the new holder of a node id get
    /// separate time windows, and if the old holder comes back, it takes another node id.
    #[must_use]
    pub const fn time_to_live(mut self, time: Duration) -> Self {
        self.time_to_live = time;
        self
    }

    /// Makes the store take a requested node id at once, even if its last holder may still be
    /// running.
    ///
    /// Use this if each process always asks for the same node id, and no other process asks for it.
    /// For example, a pod of a `StatefulSet` can use its ordinal. If the last holder is in fact
    /// still running, it loses the node id, and no id is issued twice.
    #[must_use]
    pub const fn take_over(mut self) -> Self {
        self.takes_over = true;
        self
    }

    /// Declares that no id was ever made in the namespace of `realm`, so that the first ids can be
    /// issued without a wait.
    ///
    /// A server cannot tell a new namespace from one whose records it has lost. In case it has
    /// granted ticks and forgotten them, it normally delays the first ids until those ticks would
    /// be over (12 s by default).
    ///
    /// Returns `false`, and changes nothing, if the server already knows the namespace.
    ///
    /// Call this only once, when you set up a new server. Do not call it whenever your program
    /// starts. If the server ever lost its records, the next call would wrongly declare a used
    /// namespace to be unused.
    ///
    /// # Errors
    /// If the server cannot be reached, or the namespace belongs to another scheme.
    pub fn declare_unused(&self, realm: &Realm) -> Result<bool, StoreError> {
        let token = random()?;
        Ok(self.open_as(realm, None, token, true, ANSWER_WITHIN)?.incarnation.token == token)
    }

    /// Sets the prefix of all table and key names on the server, `idgen` by default, so that
    /// several fleets can share a server. `?idgen=NAME` in the address does the same.
    ///
    /// # Errors
    /// If the name is not 1 to 40 ASCII letters, digits and `_`.
    pub fn named(mut self, name: &str) -> Result<Self, StoreError> {
        let Server { address, connect, .. } = &*self.server;
        let address =
            address.prefixed(name).map_err(|why| self.failed("name tables", why.into()))?;
        self.server = Arc::new(Server::new(address, Arc::clone(connect)));
        Ok(self)
    }

    /// The SQL that makes the tables, for an administrator; `None` if the server needs no tables.
    /// The first client makes them itself if it has the right to.
    ///
    /// # Errors
    /// If the operating system cannot start a thread.
    pub fn schema(&self) -> Result<Option<String>, StoreError> {
        let client = self.client().map_err(|fault| self.failed("use the store", fault))?;
        Ok(client.schema())
    }

    /// Frees a block of node ids, and returns whether a process held it. This is safe even if that
    /// process is still running: it moves to another block, and no id is issued twice.
    ///
    /// # Errors
    /// If the server cannot be reached, or the namespace belongs to another scheme.
    pub fn release(&self, realm: &Realm, block: Block) -> Result<bool, StoreError> {
        let begun = SystemClock.monotonic();
        loop {
            let opened = self.open(realm, Some(block))?;
            let own = records(realm, &opened.nodes).find(|&(known, _)| known == block);
            let record = own.map(|(_, node)| node.record).filter(|record| record.stamp != 0);
            let Some(Record { stamp, mark, .. }) = record else { return Ok(false) };
            let update = Update {
                incarnation: opened.incarnation.token,
                block,
                read: (stamp, mark),
                write: (0, mark),
                not_before: UnixTime::EPOCH,
            };
            let namespace = realm.namespace();
            let released = self.ask("release a node id", ANSWER_WITHIN, |client| {
                client.update(namespace, update)
            })?;
            // The update is refused if the holder has renewed its window since the record was read.
            // In that case, try again until the time is up.
            if released.is_some() || SystemClock.monotonic().saturating_sub(begun) > ANSWER_WITHIN {
                return Ok(released.is_some());
            }
        }
    }

    /// The server's address, without a password.
    #[must_use]
    pub fn address(&self) -> &str {
        self.server.address.shown()
    }

    /// Like [`address`](Self::address), with idgen's own options, such as `idgen=shop`. A command
    /// that is given this address and the password reaches the same records.
    #[must_use]
    pub fn address_with_options(&self) -> String {
        self.server.address.shown_with_options()
    }

    /// Whether the store borrows its connections from a pool that the application passed in,
    /// instead of connecting to a URL.
    pub(crate) fn uses_programs_pool(&self) -> bool {
        self.server.address.url().is_empty()
    }

    pub(crate) const fn holder_time_to_live(&self) -> Duration {
        self.time_to_live
    }

    /// Reads a namespace's record, and the records that overlap `block` (all records if `None`).
    pub(crate) fn open(&self, realm: &Realm, block: Option<Block>) -> Result<Opened, StoreError> {
        self.open_as(realm, block, random()?, false, ANSWER_WITHIN)
    }

    /// Like `open`, but after a failure tries the next host in the address. Used to start a lease.
    fn open_on_any_host(&self, realm: &Realm, block: Option<Block>) -> Result<Opened, StoreError> {
        let mut others = 1..self.server.address.hosts();
        loop {
            match self.open(realm, block) {
                Err(StoreError::Server { .. }) if others.next().is_some() => {}
                opened => return opened,
            }
        }
    }

    /// Re-reads the records that overlap `block`, after another client took that block first.
    ///
    /// The other records are copied from `known`, because re-reading them all would overload the
    /// server when many clients start at once. Stale records are harmless: the server refuses an
    /// acquisition if the record has changed since it was read.
    fn refreshed(&self, realm: &Realm, known: &Opened, block: Block) -> Result<Opened, StoreError> {
        let mut opened = self.open_as(realm, Some(block), random()?, false, TAKE_WITHIN)?;
        let others = records(realm, &known.nodes).filter(|(other, _)| !other.overlaps(block));
        opened.nodes.extend(others.map(|(_, node)| node.clone()));
        Ok(opened)
    }

    fn open_as(
        &self,
        realm: &Realm,
        block: Option<Block>,
        token: u64,
        is_unused: bool,
        limit: Duration,
    ) -> Result<Opened, StoreError> {
        let namespace = Namespace {
            name: realm.namespace(),
            realm: realm.describe(),
            margins: self.margins,
            token,
            is_unused,
            block,
        };
        let ours = namespace.realm.clone();
        let opened = self.ask("read node ids", limit, |client| client.open(namespace))?;
        if opened.format != FORMAT {
            let why = format!(
                "its records have format {}, and this version of idgen only knows {FORMAT}; update \
                 the program",
                opened.format
            );
            return Err(self.failed("read node ids", why.into()));
        }
        if opened.realm != ours {
            let path = self.address().into();
            let (namespace, theirs) = (realm.namespace(), opened.realm);
            return Err(StoreError::Foreign { namespace, theirs, ours, path });
        }
        let may_have_lost = opened.incarnation.first_seen.is_some();
        let has_time = realm.scheme().timebase.is_some();
        if may_have_lost && !has_time && opened.incarnation.begins(realm, &opened.margins) == 0 {
            let why = "the server may have lost writes, and these ids have no timestamp and too \
                few tick bits to skip the lost range; use a state folder, or run \
                `idgen store init` before a namespace's first use";
            return Err(self.failed("read node ids", why.into()));
        }
        let longest = u64::try_from(opened.margins.longest_window.as_nanos()).unwrap_or(u64::MAX);
        // If namespaces have different limits, the shortest is safe for all of them.
        let shortest = |known| Some(if known == 0 { longest } else { longest.min(known) });
        let _ = self.server.longest.fetch_update(Ordering::Relaxed, Ordering::Relaxed, shortest);
        Ok(opened)
    }

    /// Sends a request to the server, and waits for the answer.
    pub(crate) fn ask<T: Send + 'static>(
        &self,
        doing: &'static str,
        limit: Duration,
        request: impl FnOnce(Arc<dyn Client>) -> Answer<T>,
    ) -> Result<T, StoreError> {
        let answer = self.client().and_then(|client| runtime::wait_for(limit, request(client)));
        answer.map_err(|fault| self.failed(doing, format!("{fault}; {CHECK_THE_SERVER}").into()))
    }

    /// The client of this process.
    fn client(&self) -> Result<Arc<dyn Client>, Fault> {
        let Server { address, connect, clients, .. } = &*self.server;
        let client = clients.try_here(|| {
            let _entered = runtime::enter()?;
            connect(address.prefix())
        });
        client.map(Arc::clone)
    }

    pub(crate) fn failed(&self, doing: &'static str, fault: Fault) -> StoreError {
        let source = self.server.address.without_password(fault);
        StoreError::Server { doing, place: self.address().into(), source }
    }

    /// Tries to take `block`, which was free when the records in `opened` were read. Returns `None`
    /// if the records on the server have changed since then.
    fn take(
        &self,
        realm: &Realm,
        opened: &Opened,
        block: Block,
    ) -> Result<Option<RemoteHold>, StoreError> {
        let stamp = random()?;
        let (margins, incarnation) = (opened.margins, opened.incarnation.clone());
        let records = records(realm, &opened.nodes).map(|(block, node)| (block, node.record));
        let acquisition = Acquisition::new(realm, &margins, &incarnation, block, stamp, records);
        let holding = Holding::new(*realm, margins, incarnation, &acquisition);
        let (term, holder) = (acquisition.term, Holder::here().to_string());
        let taken = self.ask("take a node id", TAKE_WITHIN, |client| {
            client.acquire(realm.namespace(), acquisition, holder)
        });
        let now = match taken {
            Ok(Some(now)) => now,
            Ok(None) => return Ok(None),
            Err(fault) => {
                // The request may have succeeded although its answer was lost. Check the record.
                let Ok(again) = self.open(realm, Some(block)) else { return Err(fault) };
                if !again.nodes.iter().any(|node| node.record.stamp == stamp) {
                    return Err(fault);
                }
                again.now
            }
        };
        // Give the holder the margins from the namespace's record, and not this store's own, which
        // can differ. If the server loses the record, the holder will recreate it with the same
        // margins.
        let store = self.clone().margins(margins);
        Ok(Some(RemoteHold::new(store, *realm, block, term, holding, now)))
    }
}

impl Store for RemoteStore {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        let begun = SystemClock.monotonic();
        let only = match wanted {
            Wanted::This(block) => Some(block),
            Wanted::Any { .. } => None,
        };
        let Self { time_to_live, takes_over, .. } = *self;
        let choice = Choice { time_to_live, takes_over, address: self.address() };
        let mut opened = self.open_on_any_host(realm, only)?;
        loop {
            let begins = opened.incarnation.begins(realm, &opened.margins);
            if realm.tick_at(opened.now).is_some_and(|now| now < begins) {
                events(Event::NewStore { begins: realm.dated(begins).time });
            }
            let block = choice.choose(realm, &opened, wanted)?;
            if let Some(hold) = self.take(realm, &opened, block)? {
                events(Event::Acquired { block, term: hold.term() });
                return Ok(Box::new(hold));
            }
            if SystemClock.monotonic().saturating_sub(begun) > TAKE_WITHIN {
                return Err(StoreError::Server {
                    doing: "take a node id",
                    place: self.address().into(),
                    source: "other clients took every free node id first; try again later".into(),
                });
            }
            opened = self.refreshed(realm, &opened, block)?;
        }
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        let opened = self.open(realm, None)?;
        let is_held = |record: &Record| !record.is_free(opened.now, self.time_to_live);
        let records: Vec<_> = records(realm, &opened.nodes).collect();
        let mut nodes: Vec<_> = records
            .iter()
            .map(|&(block, node)| {
                let held = records.iter().filter(|(_, node)| is_held(&node.record));
                let overlapping = held.filter(|(other, _)| other.overlaps(block));
                let holder = overlapping.min_by_key(|&&(other, _)| (other != block, other));
                let mut state = NodeState::new(block);
                state.term = node.record.term;
                state.mark = node.record.mark;
                state.written = Some(node.record.written);
                if let Some(&(holder, node)) = holder {
                    let Holder { host, process } = Holder::read(&node.holder);
                    (state.holder, state.process, state.host) = (Some(holder), process, Some(host));
                }
                state
            })
            .collect();
        nodes.sort_unstable_by_key(|node| (node.block.first(), node.block.bits()));
        Ok(nodes)
    }

    fn longest_window(&self) -> Duration {
        match self.server.longest.load(Ordering::Relaxed) {
            0 => self.margins.longest_window,
            nanos => Duration::from_nanos(nanos),
        }
    }

    fn longest_start(&self) -> Duration {
        let Margins { max_skew, server_skew, .. } = self.margins;
        // In a new namespace, the first ids are delayed by
        // `longest_window + max_skew + server_skew`, on the server's clock. Add another `max_skew`,
        // because this machine waits by its own clock, which can be that much behind the server's.
        self.longest_window() + 2 * max_skew + server_skew
    }
}

impl fmt::Debug for RemoteStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RemoteStore").field(&self.address()).finish()
    }
}
