//! The faults that can happen in a simulated world.

use std::fmt;

use idgen_testkit::SplitMix64;

use crate::Place;

/// A fault that can happen in a simulated world.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Fault {
    /// A host's clock steps, up to ten minutes either way.
    ClockJump,
    /// A host's clock runs too fast or too slow, by up to 5 %.
    ClockDrift,
    /// A host's clock stands still.
    ClockFreeze,
    /// A host's clock is set right.
    ClockSet,
    /// A process is paused, perhaps past the end of its window.
    Pause,
    /// A process is paused in the middle of a call to the disk or the server.
    ///
    /// During the pause, another process takes a node id, generates ids and ends. If the paused
    /// process's node id is free, the other process can get it. Sometimes the folder is also
    /// removed, or the server is replaced.
    PauseInCall,
    /// A process forks. To keep the number of processes the same, another process is killed, and
    /// the child takes its place.
    Fork,
    /// A process dies.
    Crash,
    /// A process dies in the middle of a call to the disk or the server. A file that it was writing
    /// may be torn.
    CrashInCall,
    /// A process exits cleanly, and gives back the rest of its window.
    Stop,
    /// A call succeeds, but its caller is told that the call failed.
    LostReply,
    /// A call fails.
    FailedCall,
    /// Each call of a process takes a long time.
    SlowDisk,
    /// The disk is full.
    FullDisk,
    /// The disk has room again.
    RoomAgain,
    /// The power fails: all processes die, and the disk loses what was not durable.
    PowerLoss,
    /// In a world with two folders, one of them is restored from an old backup.
    RestoredBackup,
    /// In a world with two folders, a record in one of them is damaged. It may be the namespace's
    /// record.
    DamagedRecord,
    /// A folder is removed.
    ///
    /// If the world has only one folder, this fault is injected only if the clocks are right. All
    /// records are lost with the folder, so only a correct clock can keep new windows from
    /// overlapping old ones.
    RemovedFolder,
    /// A file is removed.
    ///
    /// If the world has two folders, this can be any file in one of them. If it has only one, the
    /// file must be safe to lose: a lock file, a temporary file or, if the clocks are right, the
    /// namespace's record.
    RemovedFile,
    /// In a world with a single folder, the namespace's record is damaged. No process can start
    /// until an operator ends all processes, sets the clocks right and removes the record.
    DamagedNamespace,
    /// An operator releases a node id or a block of node ids. In a world with correct clocks, the
    /// operator sometimes forces the release, even if the node id's last window has not ended yet.
    Release,
    /// The folder is created by a process whose clock is ahead.
    ///
    /// Usually the error is small: up to eight times the longest window, but never more than ten
    /// minutes. In one case out of four, the clock is a whole year ahead. In that case, an operator
    /// with a correct clock repairs the folder by forcing the release of a node id.
    FoundedAhead,
    /// A replica takes the server's place. The replica lacks some of the last writes.
    PromotedReplica,
    /// The server loses all its data.
    LostStore,
    /// No process reaches the server, as during a restart or while the network is cut.
    ServerDown,
    /// Processes reach the server again. The server has lost nothing.
    ServerBack,
    /// The server's clock steps, within the skew that servers are allowed.
    ServerClock,
    /// A request reaches the server long after its sender gave up.
    LateRequest,
    /// The server crashes, and returns with a clock that is far ahead or behind. This happens only
    /// if the clocks of the hosts are right, because only they can show the error.
    FarOffServer,
    /// A backup is restored, and the server keeps its identity.
    ///
    /// The first process to call the server afterwards is a witness: the backup lacks its window,
    /// and its clock is right. It either renews its lease or ends. Windows that are granted before
    /// the first witness has called lie outside the guarantee.
    RestoredServer,
    /// An operator moves the fleet to the next store, or runs an interrupted move again. The
    /// command is often killed.
    Move,
    /// An operator takes the next step in shifting node ids from one store's range to the other's.
    /// The command is often killed.
    Range,
    /// A process cannot reach the server for a while, and the server may lose its data meanwhile.
    CutOff,
    /// An operator proposes another layout, range or window, or aborts a change. The command is often
    /// killed.
    Vote,
}

impl Fault {
    /// All faults.
    pub const ALL: [Self; 35] = [
        Self::ClockJump,
        Self::ClockDrift,
        Self::ClockFreeze,
        Self::ClockSet,
        Self::Pause,
        Self::PauseInCall,
        Self::Fork,
        Self::Crash,
        Self::CrashInCall,
        Self::Stop,
        Self::LostReply,
        Self::FailedCall,
        Self::SlowDisk,
        Self::FullDisk,
        Self::RoomAgain,
        Self::PowerLoss,
        Self::RestoredBackup,
        Self::DamagedRecord,
        Self::RemovedFolder,
        Self::RemovedFile,
        Self::DamagedNamespace,
        Self::Release,
        Self::FoundedAhead,
        Self::PromotedReplica,
        Self::LostStore,
        Self::ServerDown,
        Self::ServerBack,
        Self::ServerClock,
        Self::LateRequest,
        Self::FarOffServer,
        Self::RestoredServer,
        Self::Move,
        Self::Range,
        Self::CutOff,
        Self::Vote,
    ];

    /// Whether the fault can happen to processes that keep their node ids in this kind of store.
    #[must_use]
    pub const fn is_in(self, place: Place) -> bool {
        let of_folders = matches!(
            self,
            Self::FullDisk
                | Self::RoomAgain
                | Self::PowerLoss
                | Self::RestoredBackup
                | Self::DamagedRecord
                | Self::RemovedFolder
                | Self::RemovedFile
                | Self::DamagedNamespace
                | Self::Release
                | Self::FoundedAhead
        );
        let of_servers = matches!(
            self,
            Self::PromotedReplica
                | Self::LostStore
                | Self::ServerDown
                | Self::ServerBack
                | Self::ServerClock
                | Self::LateRequest
                | Self::FarOffServer
                | Self::RestoredServer
                | Self::Move
                | Self::Range
                | Self::CutOff
        );
        match place {
            Place::Folder => !of_servers,
            Place::Server => !of_folders,
        }
    }
}

/// Draws a random index in `0..len`.
pub(crate) fn pick(random: &mut SplitMix64, len: usize) -> usize {
    usize::try_from(random.below(len as u64)).unwrap_or(0)
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // `ClockJump` becomes `clock jump`.
        let mut text = String::new();
        for letter in format!("{self:?}").chars() {
            if letter.is_uppercase() && !text.is_empty() {
                text.push(' ');
            }
            text.extend(letter.to_lowercase());
        }
        f.pad(&text)
    }
}
