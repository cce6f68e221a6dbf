//! What happens to a fleet in one world, beside the faults that every world has.

use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_lease::fleet::Nodes;
use idgen_testkit::SplitMix64;

use crate::environment::{Address, Environment};
use crate::fault::pick;
use crate::process::LeaseSettings;
use crate::server::Cluster;
use crate::{Fault, Place};

/// The node ids that the processes of two regions may ask for. The processes alternate between the
/// regions, and some of these node ids lie where the ranges meet.
const REGIONAL_NODES: [u64; 6] = [0, 15, 6, 9, 3, 12];

/// The stores of a world, and what the operator does with them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Story {
    /// The fleet stays in its state folder.
    Folder,
    /// The fleet stays on one server, which the operator sometimes restores from a backup.
    Server,
    /// Like `Server`, but the scheme has no time.
    Counter,
    /// The fleet moves to a second server, and from there to a third.
    Moves,
    /// Like `Moves`, but the fleet begins in the state folder.
    MovesFromFolder,
    /// Two servers have half of the node ids each. The addresses of the processes name the ranges,
    /// so the servers may lose them.
    Regions,
    /// The fleet begins on one server, without a range. The operator gives some of its node ids to
    /// a second server, and then keeps shifting the border. The servers never lose a range.
    ShiftingRegions,
}

impl Story {
    /// The faults that happen only in some stories.
    pub(crate) const OWN_FAULTS: [Fault; 4] =
        [Fault::FarOffServer, Fault::RestoredServer, Fault::Move, Fault::Range];

    /// Draws a story for this kind of store.
    pub(crate) fn any(random: &mut SplitMix64, place: Place) -> Self {
        use Story::{Counter, Moves, MovesFromFolder, Regions, Server, ShiftingRegions};
        const ON_SERVERS: [Story; 10] = [
            Server,
            Server,
            Server,
            Server,
            Counter,
            Moves,
            Moves,
            MovesFromFolder,
            Regions,
            ShiftingRegions,
        ];
        match place {
            Place::Folder => Self::Folder,
            Place::Server => ON_SERVERS[pick(random, ON_SERVERS.len())],
        }
    }

    pub(crate) const fn place(self) -> Place {
        if matches!(self, Self::Folder) { Place::Folder } else { Place::Server }
    }

    /// The story's share of [`OWN_FAULTS`](Self::OWN_FAULTS). A fault that is named twice happens
    /// twice as often.
    pub(crate) const fn faults(self) -> &'static [Fault] {
        match self {
            Self::Folder | Self::Regions => &[],
            Self::Server | Self::Counter => {
                &[Fault::FarOffServer, Fault::RestoredServer, Fault::RestoredServer]
            }
            Self::Moves | Self::MovesFromFolder => &[Fault::Move; 2],
            Self::ShiftingRegions => &[Fault::Range; 4],
        }
    }

    /// Whether the clocks of hosts may be wrong. A folder's windows follow those clocks, and after
    /// a move a server can forget how far they reached.
    pub(crate) fn allows_wrong_clocks(self) -> bool {
        self != Self::MovesFromFolder
    }

    /// The range that the addresses of a site name.
    pub(crate) fn named_range(self, site: usize) -> Option<Nodes> {
        (self == Self::Regions).then(|| range(site, 8))
    }

    /// Makes the stores: see [`Environment::sites`].
    pub(crate) fn sites(
        self,
        random: &mut SplitMix64,
        env: &Environment,
    ) -> Vec<Option<Arc<Mutex<Cluster>>>> {
        let are_servers: &[bool] = match self {
            Self::Folder => &[false],
            Self::Server | Self::Counter => &[true],
            Self::Moves => &[true; 3],
            Self::MovesFromFolder => &[false, true, true],
            Self::Regions | Self::ShiftingRegions => &[true; 2],
        };
        let mut cluster = || {
            let (true_time, seed) = (Arc::clone(&env.true_time), random.below(u64::MAX));
            let mut cluster = Cluster::new(true_time, seed, env.margins(), env.mutation);
            cluster.keeps_ranges = self == Self::ShiftingRegions;
            Arc::new(Mutex::new(cluster))
        };
        are_servers.iter().map(|is_server| is_server.then(&mut cluster)).collect()
    }

    /// Draws the settings of the process `number`, from 0 to 5.
    pub(crate) fn lease_settings(
        self,
        random: &mut SplitMix64,
        number: usize,
        longest: Duration,
    ) -> LeaseSettings {
        let (mut address, mut node) = (Address::default(), number as u64);
        match self {
            Self::Moves | Self::MovesFromFolder => address.follows = random.below(3) != 0,
            Self::Regions | Self::ShiftingRegions => {
                (address.site, node) = (number % 2, REGIONAL_NODES[number]);
            }
            Self::Folder | Self::Server | Self::Counter => {}
        }
        let bits = u32::from(random.below(4) == 0);
        let node = (random.below(3) == 0).then_some(node >> bits << bits);
        let has_time = self != Self::Counter;
        let drift = (random.below(2) == 0 && has_time).then_some(longest / 64);
        let (laned, rests) = (random.below(3) == 0, number % 3 == 1 && has_time);
        LeaseSettings { address, node, bits, drift, laned, rests }
    }
}

/// The range of one of two regions, if the second begins at the node id `border`.
pub(crate) const fn range(site: usize, border: u64) -> Nodes {
    if site == 0 { Nodes::Range(0, border - 1) } else { Nodes::Range(border, 15) }
}
