//! A simulated operator, who uses all features of a fleet together.
//!
//! The operator knows stores only by their addresses, calls what the `idgen` command calls, and
//! follows the [`Remedy`] of each error.

mod app;
mod numbers;
mod steps;
#[cfg(test)]
mod tests;

use core::time::Duration;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_core::generator::ErasedGenerator;
use idgen_core::succession::Succession;
use idgen_core::{Name, Scheme};
use idgen_lease::fleet::{Nodes, set_range};
use idgen_lease::remote::Margins;
use idgen_lease::{Realm, Remedy, Store};
use idgen_store::{Following, RemoteStore, Source};
use idgen_testkit::SplitMix64;

use self::app::App;
use crate::disk::SimDisk;
use crate::environment::Flake;
use crate::errand::at_once;
use crate::lock::lock;
use crate::server::{Cluster, Connection};
use crate::time::{HostClock, Time, TrueTime};

/// Each process makes an id, and keeps its lease, this often.
const STEP: Duration = Duration::from_secs(1);

/// How many steps the operator takes in a drill.
const STEPS: u32 = 8;

/// A vote cuts the second name.
const NAMESPACES: [&str; 2] = ["orders", "orders-of-all-customers"];

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

/// One fleet with two namespaces and three sequences, through random steps of its operator.
///
/// No id or number may come twice, no node id may leave the fleet's range, and no process may be
/// without ids for longer than the wait after a loss.
#[expect(missing_debug_implementations, reason = "no value of it leaves `run`")]
pub struct Drill {
    random: SplitMix64,
    true_time: Arc<TrueTime>,
    /// The store with the index N has the address `redis://N`.
    stores: Vec<Arc<Mutex<Cluster>>>,
    /// `IDGEN_STORE` and `IDGEN_NEXT_STORE` of the deployment, and the address before the last change.
    address: String,
    next: Option<String>,
    older: String,
    /// The node ids of this region. Another region has the rest.
    range: Nodes,
    /// The longest window that the fleet has had.
    window: Duration,
    /// The file of each namespace's latest layout.
    files: [Option<Succession>; 2],
    apps: Vec<App>,
    /// Processes that are cut off, and use up their windows.
    strays: Vec<App>,
    ids: BTreeSet<(usize, u128)>,
    numbers: numbers::Numbers,
    trace: Vec<String>,
}

impl Drill {
    /// Runs the drill of this seed.
    ///
    /// # Errors
    /// The steps, and the promise that they have broken.
    pub fn run(seed: u64) -> Result<(), String> {
        let mut drill = Self::new(seed);
        at_once(|| drill.found().and_then(|()| (0..STEPS).try_for_each(|_| drill.step()))).map_err(
            |why| {
                let again = format!("cargo run -p idgen-sim -- --from {seed} --drills 1");
                format!("{}\nviolated: {why}\nto reproduce it: {again}", drill.trace.join("\n"))
            },
        )
    }

    fn new(seed: u64) -> Self {
        Self {
            random: SplitMix64::new(seed),
            true_time: Arc::default(),
            stores: Vec::new(),
            address: String::new(),
            next: None,
            older: String::new(),
            range: Nodes::All,
            window: Margins::default().longest_window,
            files: [None; 2],
            apps: Vec::new(),
            strays: Vec::new(),
            ids: BTreeSet::new(),
            numbers: numbers::Numbers::default(),
            trace: Vec::new(),
        }
    }

    fn log(&mut self, what: impl core::fmt::Display) {
        self.trace.push(format!("{:5} s  {what}", self.true_time.now().as_secs()));
    }

    fn chance(&mut self, one_in: u64) -> bool {
        self.random.below(one_in) == 0
    }

    /// Starts an empty server, and returns its address.
    fn new_store(&mut self) -> String {
        let (time, seed) = (Arc::clone(&self.true_time), self.random.below(u64::MAX));
        self.stores.push(Arc::new(Cluster::new(time, seed, Margins::default(), None).into()));
        format!("redis://{}", self.stores.len() - 1)
    }

    fn cluster(&self, address: &str) -> &Arc<Mutex<Cluster>> {
        &self.stores[host(address).trim_start_matches("redis://").parse().unwrap_or(0)]
    }

    fn home(&self) -> MutexGuard<'_, Cluster> {
        lock(self.cluster(&self.address))
    }

    fn clock(&self) -> Time {
        Arc::new(HostClock::new(Arc::clone(&self.true_time)))
    }

    /// The connections of one process. They fail once it is killed or cut off.
    fn network(&self) -> SimDisk {
        SimDisk::new(Arc::default(), Arc::clone(&self.true_time), None)
    }

    fn connect_over(&self, network: &SimDisk, address: &str) -> Outcome<RemoteStore> {
        let connection = |sequences| Connection {
            cluster: Arc::clone(self.cluster(address)),
            place: host(address).into(),
            process: network.clone(),
            time: self.clock(),
            sequences,
            mutation: None,
        };
        Ok(RemoteStore::simulated(address, Arc::new(connection(Some(Box::new(connection(None))))))?)
    }

    fn connect(&self, address: &str) -> Outcome<RemoteStore> {
        self.connect_over(&self.network(), address)
    }

    /// The fleet's store, as a new command sees it.
    fn store(&self) -> Outcome<RemoteStore> {
        self.connect(&self.address)
    }

    fn start(&self, space: usize, address: &str, has_file: bool) -> Outcome<App> {
        let network = self.network();
        let first = self.connect_over(&network, address)?;
        let store: Arc<dyn Store> = match &self.next {
            Some(next) => {
                Arc::new(Following::new(&Source::Server(first), self.connect_over(&network, next)?))
            }
            None => Arc::new(first),
        };
        let settings = (space, *realm(space).scheme(), self.files[space].filter(|_| has_file));
        Ok(App::start(settings, store, network, self.clock()))
    }

    /// Replaces all processes. Each namespace has a pod with the latest file, and a job without.
    fn deploy(&mut self) -> Outcome {
        self.log(format!("deploys {}", self.address));
        self.apps.clear();
        let apps = (0..4).map(|number| self.start(number % 2, &self.address, number < 2));
        self.apps = apps.collect::<Outcome<_>>()?;
        Ok(())
    }

    fn change_address(&mut self, address: String) {
        self.older = core::mem::replace(&mut self.address, address);
    }

    /// The longest time without ids that the manual allows: the wait after a loss, and a renewal.
    fn patience(&self) -> Duration {
        self.window + Duration::from_secs(2) + self.window / 2 + STEP
    }

    fn pass(&mut self, time: Duration) -> Outcome {
        (0..time.as_secs()).try_for_each(|_| self.tick())
    }

    fn tick(&mut self) -> Outcome {
        self.true_time.pass(STEP);
        let now = self.true_time.now();
        for app in self.apps.iter_mut().filter(|app| app.keeper.is_due(now)) {
            app.keeper.resume();
        }
        for app in self.apps.iter_mut().chain(&mut self.strays) {
            let Some(ids) = app.ids() else { continue };
            let Ok(word) = ids.try_generate_word() else { continue };
            let (layout, name) = (ids.scheme().layout, NAMESPACES[app.space]);
            let node = layout.unpack(word).node;
            ensure(self.ids.insert((app.space, word)), || format!("{word} of {name} came twice"))?;
            ensure(self.range.of(&layout)?.contains(&node), || {
                format!("{name} has the node id {node} of the other region")
            })?;
            (app.served, app.is_replacement) = (now, false);
        }
        (0..self.apps.len()).try_for_each(|number| self.attend(number))
    }

    /// Follows the remedy of a process that makes no ids.
    fn attend(&mut self, number: usize) -> Outcome {
        let (app, now) = (&self.apps[number], self.true_time.now());
        let (space, served, pause) = (app.space, app.served, now - app.served);
        let (error, remedy) = app.trouble().unwrap_or_default();
        // A remedy may be needed only after a wait, and a second wait may follow it.
        let limit = self.patience() * if app.is_replacement { 2 } else { 1 };
        ensure(pause <= limit, || {
            format!("process {number} has had no id for {pause:?}: {error}")
        })?;
        let Some(remedy) = remedy
            .filter(|it| !pause.is_zero() && !matches!(it, Remedy::Wait | Remedy::FinishMove))
        else {
            return Ok(());
        };
        self.log(format!("process {number}: {error}"));
        let store = self.store()?;
        match remedy {
            Remedy::Recover if self.chance(2) => drop(store.set_up(&[realm(space)], &[], None)?),
            Remedy::Recover => self.recover(numbers::Mishap::Loss)?,
            Remedy::Range(None) => set_range(store.records(), self.range)?,
            // Any other command would make the store fit an outdated address.
            _ => {
                self.apps[number] = self.start(space, &self.address, true)?;
                (self.apps[number].served, self.apps[number].is_replacement) = (served, true);
            }
        }
        Ok(())
    }
}

fn realm(space: usize) -> Realm {
    Realm::of(Scheme { name: Name::new(NAMESPACES[space]), ..Scheme::of::<Flake<10>>() })
}

/// An address without its options.
fn host(address: &str) -> &str {
    address.split_once('?').map_or(address, |(host, _)| host)
}

fn ensure(holds: bool, why: impl FnOnce() -> String) -> Outcome {
    if holds { Ok(()) } else { Err(why().into()) }
}
