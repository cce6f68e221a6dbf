//! One process's connection to a simulated server. Its calls can fail.
//!
//! The real `idgen_lease::remote::Client` runs on top of it, and makes all decisions.

use std::fmt;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_core::clock::Clock;
use idgen_core::{Name, UnixTime};
use idgen_lease::fleet::{Door, Fleet, Nodes};
use idgen_lease::remote::{Acquisition, Reading, Rewrite, Server, Update};
use idgen_lease::{Block, StoreError};
use idgen_range::{SequenceStore, moving};

use super::Cluster;
use super::cluster::{FLEET, Write};
use crate::Mutation;
use crate::disk::{IoOutcome, SimDisk};
use crate::lock::lock;
use crate::time::Time;

/// The key of the note with the last run that the fleet has used.
const VISIT: &str = "visit";

/// A server as one process sees it.
pub(crate) struct Connection {
    pub(crate) cluster: Arc<Mutex<Cluster>>,
    /// The server's name in error messages.
    pub(crate) place: String,
    /// The process's simulated disk. No file is read through it. The simulation keeps the process's
    /// scheduled faults there, and those faults also apply to calls to the server.
    pub(crate) process: SimDisk,
    pub(crate) time: Time,
    /// The sequences that a recorded loss stops, if the server has any.
    pub(crate) sequences: Option<Box<dyn SequenceStore>>,
    pub(crate) mutation: Option<Mutation>,
}

impl Connection {
    /// Connects to the server. Also returns the call's `IoOutcome`, which says whether the simulation
    /// makes this call succeed, fail or arrive late.
    fn connect(&self) -> Result<(MutexGuard<'_, Cluster>, IoOutcome), StoreError> {
        let outcome = self.process.outcome().map_err(|error| self.failed(error))?;
        let mut cluster = lock(&self.cluster);
        if cluster.is_down {
            return Err(self.failed(io::ErrorKind::ConnectionRefused.into()));
        }
        cluster.receive();
        Ok((cluster, outcome))
    }

    /// Makes a call that does no harm if it never arrives.
    pub(super) fn call<T>(&self, call: impl FnOnce(&mut Cluster) -> T) -> Result<T, StoreError> {
        let (mut cluster, outcome) = self.connect()?;
        let result = call(&mut cluster);
        self.answer(&outcome, result)
    }

    /// Sends a write. Returns the server's time, or `None` if the server refuses the write. After
    /// an error, the server may or may not have carried out the write, or may do so later.
    fn write(&self, write: Write) -> Result<Option<UnixTime>, StoreError> {
        let (mut cluster, outcome) = self.connect()?;
        if let Write::Update(name, _) = &write {
            cluster.asked.insert(*name);
        }
        if let IoOutcome::Late(by) = outcome {
            cluster.delay(by, write);
            return self.answer(&outcome, None);
        }
        let written = cluster.carry_out(write).then(|| self.reported(cluster.clock()));
        self.answer(&outcome, written)
    }

    /// Delivers the result of a call. If the simulation makes the call fail, the process gets a
    /// timeout instead.
    fn answer<T>(&self, outcome: &IoOutcome, result: T) -> Result<T, StoreError> {
        match outcome {
            IoOutcome::Succeeds => Ok(result),
            _ => Err(self.failed(io::ErrorKind::TimedOut.into())),
        }
    }

    fn failed(&self, source: io::Error) -> StoreError {
        let place = self.place.clone();
        StoreError::Server { doing: "keep node ids", place, source: source.into() }
    }

    /// The time in the answer to a write, if the server's clock shows `now`.
    fn reported(&self, now: UnixTime) -> UnixTime {
        if self.mutation == Some(Mutation::UnboundedWindow) { self.time.wall() } else { now }
    }

    /// Removes from the fleet's record the part that a mutation makes the client ignore.
    fn obeyed(&self, text: String) -> String {
        let (Some(mutation), Ok(mut fleet)) = (self.mutation, serde_json::from_str::<Fleet>(&text))
        else {
            return text;
        };
        match mutation {
            Mutation::NoSeal if matches!(fleet.door, Door::Sealed { .. }) => {
                (fleet.door, fleet.nodes) = (Door::Open, fleet.nodes.or(Some(Nodes::All)));
            }
            Mutation::NoRangeCheck => fleet.nodes = Some(Nodes::All),
            _ => return text,
        }
        serde_json::to_string(&fleet).unwrap_or(text)
    }
}

impl Server for Connection {
    fn place(&self) -> &str {
        &self.place
    }

    fn clock(&self) -> &dyn Clock {
        &*self.time
    }

    fn random(&self) -> Result<u64, StoreError> {
        let number = lock(&self.cluster).number();
        Ok(if self.mutation == Some(Mutation::OneStamp) { 1 } else { number })
    }

    fn read(&self, name: Name, block: Option<Block>) -> Result<Reading, StoreError> {
        self.call(|cluster| {
            cluster.asked.insert(name);
            let reading = cluster.read(name, block);
            cluster.traffic.1 += reading.nodes.len() as u64;
            reading
        })
    }

    fn prepare(&self) -> Result<(), StoreError> {
        self.call(Cluster::prepare)
    }

    fn rewrite(&self, name: Name, rewrite: Rewrite) -> Result<bool, StoreError> {
        Ok(self.write(Write::Rewrite(name, rewrite))?.is_some())
    }

    fn acquire(
        &self,
        name: Name,
        acquisition: Acquisition,
        holder: String,
    ) -> Result<Option<UnixTime>, StoreError> {
        self.write(Write::Acquire(name, acquisition, holder.into()))
    }

    fn update(&self, name: Name, update: Update) -> Result<Option<UnixTime>, StoreError> {
        self.write(Write::Update(name, update))
    }

    fn namespaces(&self) -> Result<Vec<Name>, StoreError> {
        self.call(|cluster| cluster.names())
    }

    fn note(&self, key: &str) -> Result<Option<String>, StoreError> {
        let text = self.call(|cluster| cluster.note(key))?;
        Ok(text.map(|text| match self.mutation {
            _ if key == FLEET => self.obeyed(text),
            Some(Mutation::NoFence) if key.starts_with("next-") => {
                text.replace("committed", "voting").replace("final", "voting")
            }
            _ => text,
        }))
    }

    fn is_copy(&self) -> Result<bool, StoreError> {
        self.call(|cluster| cluster.is_copy && !cluster.is_adopted)
    }

    fn has_runs(&self) -> bool {
        // Only a drill has sequences, and gives a server more than one name.
        self.sequences.is_some()
    }

    fn is_run_visited(&self) -> Result<bool, StoreError> {
        self.call(|cluster| cluster.note(VISIT) == Some(cluster.server.to_string()))
    }

    fn record_visit(&self, identity: &str) -> Result<(), StoreError> {
        if !self.has_runs() {
            return Ok(());
        }

        let old = self.call(|cluster| cluster.note(VISIT))?;
        if old.as_deref() != Some(identity) {
            self.replace_note(VISIT, old.as_deref(), identity)?;
        }
        self.call(|cluster| cluster.is_adopted = true)
    }

    fn record_loss(&self) -> Result<(), StoreError> {
        let stopped = self.sequences.as_deref().map_or(Ok(()), moving::stop_with_leases);
        stopped.map_err(|error| self.failed(io::Error::other(error)))
    }

    fn record_proof(&self) -> Result<(), StoreError> {
        let stopped = self.sequences.as_deref().map_or(Ok(()), moving::stop_outdated);
        stopped.map_err(|error| self.failed(io::Error::other(error)))
    }

    fn replace_note(&self, key: &str, old: Option<&str>, new: &str) -> Result<bool, StoreError> {
        let write = Write::Note { key: key.into(), old: old.map(Into::into), new: new.into() };
        Ok(self.write(write)?.is_some())
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection").field("place", &self.place).finish_non_exhaustive()
    }
}
