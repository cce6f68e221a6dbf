//! What happens to a fleet in one world, beside the faults that every world has.

use core::time::Duration;

use idgen_lease::fleet::Nodes;
use idgen_testkit::SplitMix64;

use crate::fault::pick;
use crate::settings::{Address, LeaseSettings};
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
    /// The fleet stays on one server, and the operator keeps opening and ending a reserve. The server
    /// never loses that record.
    ShiftingReserve,
    /// The fleet stays in one store, and keeps changing its configuration by vote.
    Voting(Place),
}

impl Story {
    /// The faults that happen only in some stories.
    pub(crate) const OWN_FAULTS: [Fault; 6] = [
        Fault::FarOffServer,
        Fault::RestoredServer,
        Fault::Move,
        Fault::Range,
        Fault::CutOff,
        Fault::Vote,
    ];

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

    /// Gives some of the worlds votes, and some of those on servers a reserve. Returns the story, and
    /// whether its addresses name a reserve from the start.
    pub(crate) const fn with_reserve(self, seed: u64) -> (Self, bool) {
        match (self, seed % 16) {
            (Self::Folder, 9) => (Self::Voting(Place::Folder), false),
            (Self::Folder, _) => (self, false),
            (_, 9 | 10) => (Self::Voting(Place::Server), seed % 32 == 10),
            (_, 5) => (Self::ShiftingReserve, false),
            (Self::Server | Self::Moves | Self::Regions, 7 | 13 | 15) => (self, true),
            _ => (self, false),
        }
    }

    pub(crate) const fn place(self) -> Place {
        match self {
            Self::Folder => Place::Folder,
            Self::Voting(place) => place,
            _ => Place::Server,
        }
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
            Self::ShiftingRegions | Self::ShiftingReserve => &[Fault::Range; 4],
            Self::Voting(_) => &[Fault::Vote; 6],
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
            Self::Folder
            | Self::Server
            | Self::Counter
            | Self::ShiftingReserve
            | Self::Voting(_) => {}
        }
        let bits = u32::from(random.below(4) == 0);
        let node = (random.below(3) == 0).then_some(node >> bits << bits);
        let has_time = self != Self::Counter;
        let drift = (random.below(2) == 0 && has_time).then_some(longest / 64);
        let (laned, rests) = (random.below(3) == 0, number % 3 == 1 && has_time);
        LeaseSettings { address, node, bits, drift, laned, rests }
    }
}

impl Fault {
    /// Draws a random fault that can happen in this kind of world. `clocks_can_fail` says whether
    /// the world's clocks may be wrong, and `has_second_folder` whether it has two folders.
    pub(crate) fn any(
        random: &mut SplitMix64,
        (story, has_reserve): (Story, bool),
        clocks_can_fail: bool,
        has_second_folder: bool,
    ) -> Self {
        let is_in = |fault: &Self| fault.is_in(story.place());
        let mut faults: Vec<_> = Self::ALL.into_iter().filter(is_in).collect();
        faults.retain(|fault| !Story::OWN_FAULTS.contains(fault));
        faults.extend(story.faults());
        if has_reserve || story == Story::ShiftingReserve {
            // After a loss, a reserve is unavailable for long. With frequent losses it would never be used.
            faults.retain(|fault| *fault != Self::PromotedReplica || random.below(4) == 0);
            faults.extend([Self::CutOff; 4]);
        }
        loop {
            let fault = faults[pick(random, faults.len())];
            let clocks = matches!(fault, Self::ClockJump | Self::ClockDrift | Self::ClockFreeze);
            let needs_second = matches!(fault, Self::RestoredBackup | Self::DamagedRecord);
            let rare = matches!(
                fault,
                Self::RemovedFolder
                    | Self::PowerLoss
                    | Self::FullDisk
                    | Self::ClockFreeze
                    | Self::DamagedNamespace
                    | Self::LostStore
                    | Self::FarOffServer
            );
            let possible = (clocks_can_fail || !clocks)
                && (has_second_folder || !needs_second)
                && (has_second_folder || !clocks_can_fail || fault != Self::RemovedFolder)
                && (!has_second_folder || fault != Self::DamagedNamespace)
                && (!clocks_can_fail || fault != Self::FarOffServer)
                && fault != Self::FoundedAhead;
            if possible && (!rare || random.below(3) == 0) {
                return fault;
            }
        }
    }
}

/// The range of one of two regions, if the second begins at the node id `border`.
pub(crate) const fn range(site: usize, border: u64) -> Nodes {
    if site == 0 { Nodes::Range(0, border - 1) } else { Nodes::Range(border, 15) }
}
