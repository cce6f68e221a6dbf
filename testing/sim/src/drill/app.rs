//! A process of a drill. It starts from an address, and keeps its lease in a coroutine.

use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_core::Scheme;
use idgen_core::clock::ClockTicks;
use idgen_core::generator::{Builder, ErasedGenerator};
use idgen_core::succession::Succession;
use idgen_lease::{Lease, LeaseError, Leased, Realm, Remedy, Store};

use super::STEP;
use crate::coroutine::Coroutine;
use crate::disk::SimDisk;
use crate::lock::lock;
use crate::time::Time;

type Ids = Leased<Box<dyn ErasedGenerator>>;

pub(super) struct App {
    /// The index of its namespace.
    pub(super) space: usize,
    /// When it last made an id.
    pub(super) served: Duration,
    /// Whether it replaces a process that was refused, and has made no id yet.
    pub(super) is_replacement: bool,
    /// The machine whose own folder it has begun in. Until it has left that, its ids may equal others.
    pub(super) machine: Option<usize>,
    pub(super) network: SimDisk,
    pub(super) keeper: Coroutine<()>,
    started: Arc<Mutex<Option<Result<Ids, LeaseError>>>>,
}

impl App {
    pub(super) fn start(
        (space, first, file): (usize, Scheme, Option<Succession>),
        store: Arc<dyn Store>,
        network: SimDisk,
        time: Time,
    ) -> Self {
        let scheme = file.map_or(first, |both| *both.successor());
        let lease = Lease::new(Realm::of(scheme), store).succeeding(file).without_keeper();
        let (started, served) = (Arc::new(Mutex::new(None)), time.monotonic());
        let (outcome, life) = (Arc::clone(&started), network.clone());
        let keeper = Coroutine::new(move || {
            let mut running = None::<Ids>;
            while !life.is_dead() {
                if running.as_ref().map(Leased::keep).is_none() {
                    *lock(&outcome) = None;
                    let result = begin(lease.clone(), Arc::clone(&time));
                    running = result.as_ref().ok().cloned();
                    *lock(&outcome) = Some(result);
                }
                time.wait(STEP);
            }
        });
        Self { space, served, is_replacement: false, machine: None, network, keeper, started }
    }

    /// Resumes the keeper if it is due.
    pub(super) fn run(&mut self, now: Duration) {
        if self.keeper.is_due(now) {
            self.keeper.resume();
        }
    }

    pub(super) fn ids(&self) -> Option<Ids> {
        lock(&self.started).as_ref()?.as_ref().ok().cloned()
    }

    /// The error that the process shows, and its remedy.
    pub(super) fn failure(&self) -> Option<(String, Option<Remedy>)> {
        match lock(&self.started).as_ref()? {
            Ok(ids) => ids.health().error().map(|error| (error.to_string(), error.way_out())),
            Err(LeaseError::Store(error)) => Some((error.to_string(), error.way_out())),
            Err(error) => Some((error.to_string(), None)),
        }
    }
}

impl Drop for App {
    fn drop(&mut self) {
        self.ids().inspect(Leased::close);
        self.network.kill();
    }
}

fn begin(lease: Lease, time: Time) -> Result<Ids, LeaseError> {
    lease.start_any(move |scheme, settings| {
        let base = scheme.timebase.unwrap_or(idgen_core::Timebase::UNIX_MICROS);
        Builder::of(*scheme)
            .ticks(ClockTicks::new(Arc::clone(&time), base))
            .settings(settings)
            .erased()
    })
}
