//! One process's connection to the simulated server. Its calls can fail.
//!
//! The process runs the real client, `idgen_lease::remote::Client`, over this connection.

use std::fmt;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use core::time::Duration;

use idgen_core::clock::Clock;
use idgen_core::{Name, UnixTime};
use idgen_lease::remote::{Acquisition, Client, Reading, Rewrite, Server, Terms, Update};
use idgen_lease::{Block, Event, Hold, NodeState, Realm, Store, StoreError, Wanted};

use super::Cluster;
use super::cluster::Write;
use crate::Mutation;
use crate::disk::{Fate, SimDisk};
use crate::process::Time;
use crate::time::TrueTime;

/// The server's name in error messages.
const PLACE: &str = "the server";

/// How long a process keeps its node id if it stops renewing its lease, as a multiple of the
/// longest window.
const TIME_TO_LIVE: u32 = 3;

/// The store as one process sees it.
#[derive(Debug)]
pub(crate) struct ServerStore {
    client: Client,
    /// Whether this process is allowed to take a node id that another process still holds. This
    /// applies only to the first node id that this process acquires.
    takes_over: AtomicBool,
}

struct Connection {
    cluster: Arc<Mutex<Cluster>>,
    /// The process's simulated disk. No file is read through it. The simulation keeps the process's
    /// scheduled faults there, and those faults also apply to calls to the server.
    process: SimDisk,
    time: Time,
    true_time: Arc<TrueTime>,
    mutation: Option<Mutation>,
}

impl ServerStore {
    pub(crate) fn new(
        cluster: Arc<Mutex<Cluster>>,
        process: SimDisk,
        (time, true_time): (Time, Arc<TrueTime>),
        mutation: Option<Mutation>,
        takes_over: bool,
    ) -> Self {
        let connection = Connection { cluster, process, time, true_time, mutation };
        let mut terms = Terms::default();
        terms.margins = connection.cluster().margins;
        terms.time_to_live = terms.margins.longest_window * TIME_TO_LIVE;
        Self { client: Client::new(Arc::new(connection), terms), takes_over: takes_over.into() }
    }
}

impl Connection {
    fn cluster(&self) -> MutexGuard<'_, Cluster> {
        self.cluster.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Connects to the server. Also returns the call's `Fate`, which says whether the simulation
    /// makes this call succeed, fail or arrive late.
    fn connect(&self) -> Result<(MutexGuard<'_, Cluster>, Fate), StoreError> {
        let fate = self.process.fate().map_err(failed)?;
        let mut cluster = self.cluster();
        if cluster.is_down {
            return Err(failed(io::ErrorKind::ConnectionRefused.into()));
        }
        cluster.receive(self.true_time.now(), self.true_time.unix_time());
        Ok((cluster, fate))
    }

    /// Sends a request that only reads.
    fn query<T>(&self, read: impl FnOnce(&Cluster) -> T) -> Result<T, StoreError> {
        let (cluster, fate) = self.connect()?;
        answer(&fate, read(&cluster))
    }

    /// Sends a write. Returns the server's time, or `None` if the server refuses the write. After
    /// an error, the server may or may not have carried out the write.
    fn write(&self, write: Write) -> Result<Option<UnixTime>, StoreError> {
        let (mut cluster, fate) = self.connect()?;
        if let Fate::Late(by) = fate {
            cluster.delay(self.true_time.now() + by, write);
            return Err(failed(io::ErrorKind::TimedOut.into()));
        }
        let mut written = cluster.carry_out(self.true_time.unix_time(), write).ok();
        if self.mutation == Some(Mutation::UnboundedWindow) {
            written = written.map(|_| self.time.wall());
        }
        answer(&fate, written)
    }
}

impl Server for Connection {
    fn place(&self) -> &str {
        PLACE
    }

    fn clock(&self) -> &dyn Clock {
        &*self.time
    }

    fn random(&self) -> Result<u64, StoreError> {
        // A stamp's holder is in its lower 32 bits. Tokens stay distinct in the upper ones.
        let number = self.cluster().number();
        Ok(if self.mutation == Some(Mutation::OneStamp) { number << 32 | 1 } else { number })
    }

    fn read(&self, _: Name, block: Option<Block>) -> Result<Reading, StoreError> {
        let mut reading = self.query(|cluster| cluster.read(self.true_time.unix_time(), block))?;
        if self.mutation == Some(Mutation::UnboundedWindow) {
            reading.now = self.time.wall();
        }
        Ok(reading)
    }

    fn prepare(&self) -> Result<(), StoreError> {
        Ok(())
    }

    fn rewrite(&self, namespace: Name, rewrite: Rewrite) -> Result<bool, StoreError> {
        self.write(Write::Namespace(namespace, rewrite)).map(|written| written.is_some())
    }

    fn acquire(
        &self,
        _: Name,
        acquisition: Acquisition,
        _: String,
    ) -> Result<Option<UnixTime>, StoreError> {
        self.write(Write::Acquire(acquisition))
    }

    fn update(&self, _: Name, update: Update) -> Result<Option<UnixTime>, StoreError> {
        self.write(Write::Update(update))
    }

    fn namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.query(Cluster::namespaces)
    }

    fn note(&self, key: &str) -> Result<Option<String>, StoreError> {
        self.query(|cluster| cluster.note(key))
    }

    fn replace_note(&self, key: &str, old: Option<&str>, new: &str) -> Result<bool, StoreError> {
        let write = Write::Note { key: key.into(), old: old.map(Into::into), new: new.into() };
        self.write(write).map(|written| written.is_some())
    }
}

/// Delivers the result of a call that the server has carried out. If the simulation makes the call
/// fail, the process gets a timeout instead.
fn answer<T>(fate: &Fate, result: T) -> Result<T, StoreError> {
    match fate {
        Fate::Succeeds => Ok(result),
        _ => Err(failed(io::ErrorKind::TimedOut.into())),
    }
}

fn failed(source: io::Error) -> StoreError {
    StoreError::Server { doing: "keep node ids", place: PLACE.into(), source: source.into() }
}

impl Store for ServerStore {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        let mut client = self.client.clone();
        client.terms.takes_over = self.takes_over.swap(false, Ordering::Relaxed);
        client.acquire(realm, wanted, events)
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        self.client.nodes(realm)
    }

    fn longest_window(&self) -> Duration {
        self.client.longest_window()
    }

    fn longest_start(&self) -> Duration {
        self.client.longest_start()
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(PLACE)
    }
}
