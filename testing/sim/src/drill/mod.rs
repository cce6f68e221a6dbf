//! A simulated operator, who uses all features of a fleet together.
//!
//! The operator knows stores only by their addresses, calls what the `idgen` command calls, and
//! follows the [`Remedy`] of each error.

mod app;
mod folders;
mod lenders;
mod lending;
mod numbers;
#[cfg(test)]
mod renewals;
#[cfg(test)]
mod requests;
mod steps;
#[cfg(test)]
mod stories;
#[cfg(test)]
mod tests;
mod votes;

use core::time::Duration;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_core::generator::ErasedGenerator;
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::succession::Succession;
use idgen_core::{Name, Scheme};
use idgen_lease::fleet::{Nodes, set_range};
use idgen_lease::remote::Margins;
use idgen_lease::{Realm, Remedy, Store};
use idgen_store::{Following, RemoteStore, Source};
use idgen_testkit::SplitMix64;

use self::app::App;
use self::lenders::Lenders;
use crate::coroutine::at_once;
use crate::disk::SimDisk;
use crate::environment::Flake;
use crate::lender::Network;
use crate::lock::lock;
use crate::server::{Cluster, Connection, Data};
use crate::time::{HostClock, Time, TrueTime};

/// Each process makes an id, and keeps its lease, this often.
const STEP: Duration = Duration::from_secs(1);

/// The longest time without ids, if nothing was lost or moved.
const BRIEF: Duration = Duration::from_secs(3);

/// How many steps the operator takes in a drill.
const STEPS: u32 = 8;

/// A vote cuts the second name.
const NAMESPACES: [&str; 2] = ["orders", "orders-of-all-customers"];

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

/// One fleet with two namespaces and three sequences, through random steps of its operator.
///
/// No id or number may come twice, and no node id may leave the fleet's range. A process may be
/// without ids only after a loss or a move, and no longer than the manual says. In half of
/// the drills, a lender and its borrowers run beside the direct holders.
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
    /// The shortest one.
    shortest_window: Duration,
    /// The file of each namespace's latest layout.
    files: [Option<Succession>; 2],
    /// Whether a vote has given a namespace its own range, which may rule out other terms.
    has_voted_range: bool,
    /// Until when processes may be without ids.
    excused_until: Duration,
    /// How long the store has been away in this step.
    outage: Duration,
    /// The backups that an operator may restore: those since the last move, change of terms or layout.
    backups: Vec<Data>,
    /// Whether the fleet has a lender.
    lends: bool,
    /// Whether borrowers may run. They are stopped around a change of their layout.
    has_borrowers: bool,
    lenders: Lenders,
    /// Whether the store may have lost writes while no process ran. The next process then waits.
    owes_wait: bool,
    /// Whether the store may ever have lost writes.
    has_lost: bool,
    /// Empty while the fleet is scaled down to no process.
    apps: Vec<App>,
    /// Processes that are cut off, and use up their windows.
    strays: Vec<App>,
    /// Each id, with its namespace and the machine whose folder has granted it.
    ids: BTreeSet<(usize, Option<usize>, u128)>,
    machines: usize,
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
        let all_steps = || {
            drill.found()?;
            (0..STEPS).try_for_each(|_| drill.step())?;
            drill.finish()
        };
        at_once(all_steps).map_err(|why| {
            let again = format!("cargo run -p idgen-sim -- --from {seed} --drills 1");
            drill.log(format!("violated: {why}"));
            format!("{}\nto reproduce it: {again}", drill.trace.join("\n"))
        })
    }

    fn new(seed: u64) -> Self {
        let (true_time, lends) = (Arc::<TrueTime>::default(), seed % 4 < 2);
        if lends {
            // A fence is a whole second. A borrower turns to its next node id just after it.
            true_time.pass(STEP / 10);
        }
        Self {
            random: SplitMix64::new(seed),
            lends,
            has_borrowers: true,
            lenders: Lenders::new(Network::new(Arc::clone(&true_time), !seed)),
            true_time,
            stores: Vec::new(),
            address: String::new(),
            next: None,
            older: String::new(),
            range: Nodes::All,
            window: Margins::default().longest_window,
            shortest_window: Margins::default().longest_window,
            files: [None; 2],
            has_voted_range: false,
            excused_until: Duration::ZERO,
            outage: Duration::ZERO,
            backups: Vec::new(),
            owes_wait: false,
            has_lost: false,
            apps: Vec::new(),
            strays: Vec::new(),
            ids: BTreeSet::new(),
            machines: 0,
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

    /// Gives the fleet's server a further name, as a proxy does, and returns its address there.
    #[cfg(test)]
    fn second_name(&mut self) -> String {
        self.stores.push(Arc::clone(self.cluster(&self.address)));
        self.address.replace(host(&self.address), &format!("redis://{}", self.stores.len() - 1))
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

    fn connection(&self, network: &SimDisk, address: &str) -> Arc<Connection> {
        let connection = |sequences| Connection {
            cluster: Arc::clone(self.cluster(address)),
            place: host(address).into(),
            process: network.clone(),
            time: self.clock(),
            sequences,
            mutation: None,
        };
        Arc::new(connection(Some(Box::new(connection(None)))))
    }

    fn connect_over(&self, network: &SimDisk, address: &str) -> Outcome<RemoteStore> {
        Ok(RemoteStore::simulated(address, self.connection(network, address))?)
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

    /// Replaces all processes, if the fleet has any.
    fn deploy(&mut self) -> Outcome {
        if self.apps.is_empty() { Ok(()) } else { self.scale_up() }
    }

    /// Gives each namespace a new pod with the latest file, and a new job without.
    fn scale_up(&mut self) -> Outcome {
        if core::mem::take(&mut self.owes_wait) {
            self.excuse_a_wait();
        }
        self.log(format!("deploys {}", self.address));
        self.apps.clear();
        let apps = (0..4).map(|number| self.start(number % 2, &self.address, number < 2));
        self.apps = apps.collect::<Outcome<_>>()?;
        self.deploy_lenders()
    }

    /// Cuts all direct holders and replicas off for good. They use up their windows.
    fn cut_off(&mut self) {
        self.strays = core::mem::take(&mut self.apps);
        self.strays.extend(self.lenders.take_leases());
        self.strays.iter().for_each(|app| app.network.kill());
    }

    fn change_address(&mut self, address: String) {
        self.older = core::mem::replace(&mut self.address, address);
    }

    /// The longest time without ids that the manual allows: the wait after a loss, and a renewal.
    fn patience(&self) -> Duration {
        self.window + Duration::from_secs(2) + self.window / 2 + STEP
    }

    /// Allows the wait that follows a loss or a move.
    fn excuse_a_wait(&mut self) {
        self.excused_until = self.excused_until.max(self.true_time.now() + self.patience());
    }

    /// Whether the store may have forgotten a vote for a shorter window. The namespace then keeps the
    /// wait of the longer window.
    fn may_wait_for_old_window(&self) -> bool {
        self.has_lost && self.shortest_window < self.window
    }

    /// The store may have lost writes. Its wait begins when a process notices that.
    fn expect_a_loss(&mut self) {
        self.has_lost = true;
        self.owes_wait = self.apps.is_empty();
        self.excuse_a_wait();
    }

    fn pass(&mut self, time: Duration) -> Outcome {
        (0..time.as_secs()).try_for_each(|_| self.tick())
    }

    fn tick(&mut self) -> Outcome {
        self.true_time.pass(STEP);
        let now = self.true_time.now();
        self.apps.iter_mut().for_each(|app| app.run(now));
        self.run_lenders()?;
        for app in self.apps.iter_mut().chain(&mut self.strays).chain(self.lenders.apps()) {
            let Some(ids) = app.ids() else { continue };
            let Ok(word) = ids.try_generate_word() else { continue };
            let (layout, name) = (ids.scheme().layout, NAMESPACES[app.space]);
            let node = layout.unpack(word).node;
            let is_new = self.ids.insert((app.space, app.machine, word));
            ensure(is_new, || format!("{word} of {name} came twice"))?;
            ensure(app.machine.is_some() || self.range.of(&layout)?.contains(&node), || {
                format!("{name} has the node id {node} of the other region")
            })?;
            (app.served, app.is_replacement) = (now, false);
        }
        self.check_borrowers()?;
        (0..self.apps.len()).try_for_each(|number| self.attend(number))
    }

    /// Follows the remedy of a process that makes no ids.
    fn attend(&mut self, number: usize) -> Outcome {
        let (app, now) = (&self.apps[number], self.true_time.now());
        let (space, served, pause) = (app.space, app.served, now - app.served);
        let (error, remedy) = app.failure().unwrap_or_default();
        // A remedy may be needed only after a wait, and a second wait may follow it.
        let mut limit = self.patience() * if app.is_replacement { 2 } else { 1 } + self.outage;
        if self.may_wait_for_old_window() {
            limit += self.window;
        }
        ensure(pause <= limit, || {
            format!("process {number} has had no id for {pause:?}: {error}")
        })?;
        ensure(now <= served.max(self.excused_until) + BRIEF, || {
            format!("process {number} has had no id for {pause:?}, without a loss: {error}")
        })?;
        let Some(remedy) = remedy
            .filter(|it| !pause.is_zero() && !matches!(it, Remedy::Wait | Remedy::FinishMove))
        else {
            return Ok(());
        };
        self.log(format!("process {number}: {error}"));
        ensure(self.apps[number].machine.is_none(), || "a machine's process has stopped".into())?;
        let store = self.store()?;
        if remedy == Remedy::Recover {
            self.excuse_a_wait();
        }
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

/// The first configuration of a namespace. It has 32 node ids.
fn realm(space: usize) -> Realm {
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 14),
            Field::new(Kind::Tick, 41),
            Field::new(Kind::Node, 5),
            Field::new(Kind::Sequence, 4),
        ],
    );
    let name = Name::new(NAMESPACES[space]);
    Realm::of(Scheme { name, layout: LAYOUT, ..Scheme::of::<Flake<10>>() })
}

/// An address without its options.
fn host(address: &str) -> &str {
    address.split_once('?').map_or(address, |(host, _)| host)
}

fn ensure(holds: bool, why: impl FnOnce() -> String) -> Outcome {
    if holds { Ok(()) } else { Err(why().into()) }
}
