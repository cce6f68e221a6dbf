//! What all processes of one simulation share: the time, the stores, the scheme and the oracle.

use core::time::Duration;
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Scheme, Timebase, UnixTime};
use idgen_lease::fleet::{Records, Reserve};
use idgen_lease::moving::StorePair;
use idgen_lease::remote::{Client, Margins, Terms};
use idgen_lease::{FileStore, Realm, Store, Wanted};
use idgen_testkit::{Oracle, SplitMix64};

use crate::disk::{DiskContents, SimDisk};
use crate::lock::lock;
use crate::place::PlacedStore;
use crate::server::{Cluster, Connection};
use crate::settings::Address;
use crate::story::Story;
use crate::time::{HostClock, Time, TrueTime};
use crate::{Mutation, Place};

/// The paths of the state folders. Only some simulations use the second folder.
pub(crate) const FOLDERS: [&str; 2] = ["/state", "/copy"];

/// How long a process keeps its node id on a server if it stops renewing its lease, as a multiple
/// of the longest window.
const TIME_TO_LIVE: u32 = 3;

/// A deliberately small scheme, with ticks of `TICK` milliseconds.
///
/// It has only 16 node ids, so that processes reuse them. It has only 16 ids per tick, so that
/// generators often run ahead of the clock.
#[derive(Debug)]
pub(crate) struct Flake<const TICK: u64>;

impl<const TICK: u64> IdScheme for Flake<TICK> {
    type Word = u64;
    const NAME: &'static str = "sim";
    const LAYOUT: Layout = Layout::new(
        64,
        &[
            Field::new(Kind::Unused, 15),
            Field::new(Kind::Tick, 41),
            Field::new(Kind::Node, 4),
            Field::new(Kind::Sequence, 4),
        ],
    );
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::from_seconds(1_577_836_800), Duration::from_millis(TICK)));
    const TEXT: Form = Form::Decimal;
}

/// A scheme without time. Its ticks are a counter, with room for the microseconds since 1970.
#[derive(Debug)]
pub(crate) struct Counter;

impl IdScheme for Counter {
    type Word = u64;
    const NAME: &'static str = "sim";
    const LAYOUT: Layout =
        Layout::new(64, &[Field::new(Kind::Tick, 60), Field::new(Kind::Node, 4)]);
    const TIMEBASE: Option<Timebase> = None;
    const TEXT: Form = Form::Decimal;
}

/// The time, store, settings and results that all processes of one simulation share.
#[derive(Clone, Debug)]
pub(crate) struct Environment {
    pub(crate) true_time: Arc<TrueTime>,
    pub(crate) contents: Arc<Mutex<DiskContents>>,
    pub(crate) seen: Arc<Mutex<Seen>>,
    pub(crate) mutation: Option<Mutation>,
    pub(crate) longest: Duration,
    /// Length of a tick in milliseconds: 1, 10, 100, 1,000 or 10,000.
    pub(crate) tick: u64,
    /// Whether there are two state folders.
    pub(crate) has_second_folder: bool,
    pub(crate) story: Story,
    /// Whether all addresses name the [reserve](Self::reserve).
    pub(crate) names_reserve: bool,
    /// The stores of the world. Each is a cluster of servers, or `None` for the state folder.
    pub(crate) sites: Vec<Option<Arc<Mutex<Cluster>>>>,
}

/// The ids and events of a simulation so far, with the oracle that checks the ids.
#[derive(Debug, Default)]
pub(crate) struct Seen {
    pub(crate) oracle: Oracle,
    pub(crate) ids: u64,
    pub(crate) reserve_ids: u64,
    pub(crate) starts: u64,
    /// How many generators were created. Used to give each new generator its own number.
    makers: u64,
    pub(crate) stalls: u64,
    /// The first guarantee that was violated.
    pub(crate) violation: Option<String>,
    /// All events.
    pub(crate) trace: Vec<String>,
}

impl Environment {
    pub(crate) fn seen(&self) -> MutexGuard<'_, Seen> {
        lock(&self.seen)
    }

    /// The disk as a new process sees it.
    pub(crate) fn disk(&self) -> SimDisk {
        SimDisk::new(Arc::clone(&self.contents), Arc::clone(&self.true_time), self.mutation)
    }

    pub(crate) fn contents(&self) -> MutexGuard<'_, DiskContents> {
        lock(&self.contents)
    }

    /// Where processes keep their node ids.
    pub(crate) const fn place(&self) -> Place {
        self.story.place()
    }

    /// Makes the stores: see [`sites`](Self::sites).
    pub(crate) fn make_sites(&self, random: &mut SplitMix64) -> Vec<Option<Arc<Mutex<Cluster>>>> {
        let are_servers: &[bool] = match self.story {
            Story::Folder | Story::Voting(Place::Folder) => &[false],
            Story::Voting(Place::Server) => &[true],
            Story::Server | Story::Counter | Story::ShiftingReserve => &[true],
            Story::Moves => &[true; 3],
            Story::MovesFromFolder => &[false, true, true],
            Story::Regions | Story::ShiftingRegions => &[true; 2],
        };
        let mut cluster = || {
            let (true_time, seed) = (Arc::clone(&self.true_time), random.below(u64::MAX));
            let mut cluster = Cluster::new(true_time, seed, self.margins(), self.mutation);
            cluster.keeps_ranges =
                matches!(self.story, Story::ShiftingRegions | Story::ShiftingReserve);
            Arc::new(Mutex::new(cluster))
        };
        are_servers.iter().map(|is_server| is_server.then(&mut cluster)).collect()
    }

    /// The servers of a site, unless it is a folder.
    pub(crate) fn cluster(&self, site: usize) -> Option<MutexGuard<'_, Cluster>> {
        self.sites[site].as_deref().map(lock)
    }

    /// The margins of the namespace on every server.
    pub(crate) fn margins(&self) -> Margins {
        let skew = self.longest / 8;
        Margins { longest_window: self.longest, max_skew: skew, server_skew: skew }
    }

    /// A quarter of the node ids, for an outage as long as eight usual windows.
    pub(crate) fn reserve(&self) -> Option<Reserve> {
        Reserve::new(self.longest * 8).and_then(|it| it.with_percent(25)).ok()
    }

    pub(crate) fn realm(&self) -> Realm {
        Realm::of(match self.tick {
            _ if self.story == Story::Counter => Scheme::of::<Counter>(),
            1 => Scheme::of::<Flake<1>>(),
            10 => Scheme::of::<Flake<10>>(),
            100 => Scheme::of::<Flake<100>>(),
            1_000 => Scheme::of::<Flake<1_000>>(),
            _ => Scheme::of::<Flake<10_000>>(),
        })
    }

    /// Returns one process's store. `time` is the clock of the process's host. If `takes_over` is
    /// set and the store is a server, the process may take a node id from a holder that is alive.
    pub(crate) fn store(
        &self,
        Address { site, follows }: Address,
        disk: &SimDisk,
        time: &Time,
        takes_over: bool,
    ) -> PlacedStore {
        let store = self.records(site, disk, time, takes_over);
        let next = follows.then(|| self.client(site + 1, disk, time, takes_over)).flatten();
        PlacedStore(match next {
            Some(next) => Arc::new(StorePair::new(store, next)),
            None => store,
        })
    }

    /// Returns the folder of a site, or a client for its servers.
    pub(crate) fn records(
        &self,
        site: usize,
        disk: &SimDisk,
        time: &Time,
        takes_over: bool,
    ) -> Arc<dyn Records> {
        match self.client(site, disk, time, takes_over) {
            Some(client) => Arc::new(client),
            None => Arc::new(self.folder(disk, time)),
        }
    }

    /// Returns a client for the servers of a site. `None` if there is no such site, or no servers.
    pub(crate) fn client(
        &self,
        site: usize,
        disk: &SimDisk,
        time: &Time,
        takes_over: bool,
    ) -> Option<Client> {
        let connection = Connection {
            sequences: None,
            cluster: self.sites.get(site)?.clone()?,
            place: format!("store {site}"),
            process: disk.clone(),
            time: Arc::clone(time),
            mutation: self
                .mutation
                .filter(|&it| it != Mutation::NoFence || self.maker().is_multiple_of(3)),
        };
        let mut terms = Terms::default();
        (terms.margins, terms.time_to_live) = (self.margins(), self.longest * TIME_TO_LIVE);
        terms.takes_over = takes_over;
        terms.is_durable = self.mutation == Some(Mutation::UnpacedCounter);
        terms.nodes =
            self.story.named_range(site).filter(|_| self.mutation != Some(Mutation::NoRangeCheck));
        terms.reserve = match self.story {
            // The operator keeps the address up to date.
            Story::ShiftingReserve => self.cluster(site)?.open_reserve(),
            _ => self.reserve().filter(|_| self.names_reserve),
        };
        Some(Client::new(Arc::new(connection), terms))
    }

    /// Returns a folder store that uses this disk and this clock.
    fn folder(&self, disk: &SimDisk, time: &Time) -> FileStore<SimDisk> {
        let store = FileStore::on(FOLDERS[0], disk.clone(), Arc::clone(time));
        let store = store.longest_window(self.longest);
        if self.has_second_folder { store.second(FOLDERS[1]) } else { store }
    }

    /// Simulates an operator that releases a block of node ids, on a host with the clock `time`.
    pub(crate) fn release(&self, time: &Time, node: u64, bits: u32, forget: bool) {
        let mut env = self.clone();
        if self.mutation == Some(Mutation::ReleaseBelowMark) {
            // With this deliberate bug, the operator does not read the node id's record. To
            // simulate that, reuse another bug, `TrustClockOnRestart`, which hides the records of
            // other processes.
            env.mutation = Some(Mutation::TrustClockOnRestart);
        }
        let (realm, store) = (self.realm(), env.folder(&env.disk(), time));
        let Ok(block) = realm.block(node >> bits << bits, bits) else { return };
        let released =
            if forget { store.forget(&realm, block) } else { store.reset(&realm, block) };
        let condition = if forget { "by force" } else { "if its last window has ended" };
        let outcome = released.map_or_else(|error| error.to_string(), |()| "done".into());
        self.log(format_args!("an operator releases {block:?} {condition}: {outcome}"));
    }

    /// Simulates a process that creates the state folders while its clock is too fast by `ahead`.
    /// The process makes no ids.
    pub(crate) fn create_folders(&self, ahead: Duration) {
        let clock = HostClock::new(Arc::clone(&self.true_time));
        clock.jump(i128::try_from(ahead.as_nanos()).unwrap_or(0));
        let (realm, time) = (self.realm(), Arc::new(clock) as Time);
        let made =
            self.folder(&self.disk(), &time).acquire(&realm, Wanted::Any { bits: 0 }, &|_| ());
        let outcome = made.map_or_else(|error| error.to_string(), |_| "done".into());
        self.log(format_args!("the folders are made with a clock {ahead:?} ahead: {outcome}"));
    }

    /// Simulates a process with a correct clock that records a server's loss, and ends at once.
    pub(crate) fn notice_loss(&self, site: usize) {
        let time: Time = Arc::new(HostClock::new(Arc::clone(&self.true_time)));
        let store = self.records(site, &self.disk(), &time, false);
        let _ = store.acquire(&self.realm(), Wanted::Any { bits: 0 }, &|_| ());
    }

    /// Adds an event to the trace, with the true time.
    pub(crate) fn log(&self, what: impl std::fmt::Display) {
        let now = self.true_time.now().as_secs_f64();
        self.seen().trace.push(format!("{now:12.3} s  {what}"));
    }

    /// Allocates the number for a new generator.
    pub(crate) fn maker(&self) -> u64 {
        let mut seen = self.seen();
        seen.makers += 1;
        seen.makers
    }
}
