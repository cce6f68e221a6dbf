//! `FileStore`: lets processes lease node ids from a shared folder, without a server.
//!
//! A file lock ensures that only one process, the *holder*, uses a node id at a time. A record file
//! ensures that the next holder does not repeat its ids, even after a crash. This module picks and
//! locks a *block* (one node id, or an aligned range of them), and computes the tick at which the
//! holder may start. `FileHold` then handles the renewals.
//!
//! - A *window* is a range of ticks in which a holder may issue ids. A node id's *high-water mark*,
//!   or `mark`, is the end of its last window.
//! - The *fleet record* has the settings that all users of the folder must obey: the allowed range
//!   of node ids, and whether the fleet has moved to another store.
//! - To *fence* a namespace is to revoke its holders' locks, so that they read the fleet record
//!   again. If that record restricts the folder, the namespace is also marked as *fenced*. Earlier
//!   releases of idgen, which would ignore the record, refuse such a namespace.

use core::time::Duration;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use idgen_core::UnixTime;
use idgen_core::clock::{Clock, OnJump, SystemClock};

use super::disk::Disk;
use super::file_hold::{BlockHistory, FileHold, FutureCreation};
use super::folders::{Folders, is_unreadable};
use super::free::{Search, StartLimits};
use super::lock::Locks;
use super::record::{NamespaceRecord, Record};
use super::system::SystemDisk;
use crate::rules::choice::{self, Order};
use crate::rules::configuration::{Changes, Known};
use crate::rules::fleet_record::{FENCED, Fleet};
use crate::rules::grant::{Reach, first_after};
use crate::rules::granted::GrantedNodes;
use crate::rules::margins::nanos;
use crate::rules::records::Records;
use crate::stores::fences::{StoreKind, acquire_fenced};
use crate::stores::notes::check_format_has_reason;
use crate::text::shell::quoted;
use crate::{Block, Event, Hold, NodeState, Realm, Store, StoreError, Wanted};

/// The default for `FileStore::longest_window`.
const LONGEST: Duration = Duration::from_secs(2);

/// How far ahead of the clock a window may start by default.
const MAX_AHEAD: Duration = Duration::from_secs(24 * 60 * 60);

/// A record that is older than this causes an `Event::OldRecord`.
const OLD_RECORD_AGE: Duration = Duration::from_secs(24 * 60 * 60);

/// A store that keeps high-water marks in a folder, on this machine or on a network file system
/// whose locks work. Any number of processes share the folder.
///
/// Each namespace has a folder of its own. In it, each node id that was ever taken has a record and
/// a lock file. The locks are the operating system's, and end with their process. Before the store
/// grants a window, it updates the node id's record: it writes a temporary file, syncs it, renames
/// it to the record's name, and syncs the folder.
///
/// # New and removed folders
///
/// The store cannot tell whether a folder is really new or replaces one that was removed. Processes
/// might still be issuing ids from the removed folder's windows. So the store delays the first ids
/// of every namespace that has no record. The delay runs from the folder's creation and lasts
/// [`longest_window`](Self::longest_window): 2 s by default, and at least two ticks. By then, all
/// windows from a removed folder have ended, unless the clock was set back meanwhile.
///
/// Waiting does not help ids that contain a counter instead of a time, such as Lamport's. In a new
/// folder, their counter starts at the number of microseconds since 1970. That is higher than the
/// counter of any removed folder, provided that the removed folder granted less than one id per
/// microsecond on average.
///
/// If the folder is removed while a process holds a node id, the process loses that node id and has
/// to acquire one again. It cannot write its old record into a new folder of the same name by
/// mistake, because it still has the removed folder open. (On Windows, a folder with an open lock
/// file cannot be removed.)
///
/// # A second folder
///
/// With [`second`](Self::second), each record is written to another folder as well, which should be
/// on another disk. Node ids are locked in both. If one folder is lost or damaged, the other
/// suffices. If they differ, the greater high-water mark is used.
///
/// # Example
/// ```
/// use idgen_core::Scheme;
/// use idgen_lease::{Ask, FileStore, Realm, Store, Wanted};
/// use idgen_snowflake::Snowflake;
///
/// let folder = tempfile::tempdir()?;
/// let store = FileStore::new(folder.path());
/// let realm = Realm::of(Scheme::of::<Snowflake>());
/// let mut hold = store.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ())?;
/// let window = hold.grant(Ask { from: 0, length: 100 })?;
/// let next = hold.grant(Ask { from: 0, length: 100 })?;
/// assert_eq!(next.start(), window.end());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct FileStore<D = SystemDisk> {
    folder: PathBuf,
    /// Whether the user has given the folder's path, instead of leaving it to the environment.
    is_named: bool,
    /// The optional folder that gets a copy of every record.
    second: Option<PathBuf>,
    /// How far ahead of the clock a window may end.
    longest: Duration,
    /// How far ahead of the clock a window may start.
    pub(super) max_ahead: Duration,
    /// The node id that is tried first in a new folder. If too large, only its low bits are used.
    pub(super) first_node: u64,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) disk: Arc<D>,
    /// The voted changes of configuration that this process has read from the folder.
    pub(super) known: Arc<Known>,
}

impl FileStore {
    /// Creates a store that keeps its records in `folder`. The folder is created at first use.
    ///
    /// A new folder grants node ids from a random [first one](Self::first_node). That limits the
    /// damage if machines use separate folders by mistake, but does not prevent duplicates: among 38
    /// machines with 1,024 node ids, two share one with a probability of 1 in 2.
    pub fn new(folder: impl Into<PathBuf>) -> Self {
        Self::on(folder, SystemDisk, SystemClock).first_node(choice::random())
    }

    /// Converts the store to a trait object. A cast in the caller would compile the store's generic
    /// code again in the caller's crate; this method avoids that.
    #[must_use]
    #[inline(never)]
    pub fn into_shared(self) -> Arc<dyn Store> {
        Arc::new(self)
    }

    /// The fleet's records as a trait object, for the same reason as [`Self::into_shared`].
    #[must_use]
    #[inline(never)]
    pub fn as_records(&self) -> &dyn Records {
        self
    }
}

impl<D: Disk> FileStore<D> {
    /// Like `new`, but with the given file system and clock, such as simulated ones.
    pub fn on(folder: impl Into<PathBuf>, disk: D, clock: impl Clock + 'static) -> Self {
        Self {
            folder: absolute(folder.into()),
            is_named: true,
            second: None,
            longest: LONGEST,
            max_ahead: MAX_AHEAD,
            first_node: 0,
            clock: Arc::new(clock),
            disk: Arc::new(disk),
            known: Arc::default(),
        }
    }

    /// Notes that the environment has chosen the folder. A new container or another user then gets a
    /// blank one, which must not count as new for sequences.
    #[doc(hidden)]
    #[must_use]
    pub const fn by_default(mut self) -> Self {
        self.is_named = false;
        self
    }

    /// Returns `false` after [`by_default`](Self::by_default).
    #[doc(hidden)]
    #[must_use]
    pub const fn is_named(&self) -> bool {
        self.is_named
    }

    /// Sets a second folder that gets a copy of every record. A window is recorded in both folders
    /// before any of its ids is issued.
    #[must_use]
    pub fn second(mut self, folder: impl Into<PathBuf>) -> Self {
        self.second = Some(absolute(folder.into()));
        self
    }

    /// Sets how far ahead of its clock a process may reserve ticks: 2 s by default. Give all
    /// processes on the folder the same value.
    ///
    /// This setting is also the delay before the first window in a new folder, or after a node id
    /// is [reset](Self::reset). The folder remembers the greatest value that any process has used,
    /// and records it before granting a window. For example, once a process has used 10 s, the
    /// delay is 10 s even for a process that uses 2 s.
    #[must_use]
    pub fn longest_window(mut self, longest: Duration) -> Self {
        self.longest = longest;
        self
    }

    /// Sets how far ahead of the clock a window may start: a day by default. The store refuses a
    /// window that would start later, because the clock or the high-water mark must then be wrong.
    ///
    /// If the folder has recorded a [`longest_window`](Self::longest_window) greater than `ahead`,
    /// the store uses that value as the limit instead.
    #[must_use]
    pub fn max_ahead(mut self, ahead: Duration) -> Self {
        self.max_ahead = ahead;
        self
    }

    /// Sets the node id that is tried first in a new folder. If `node` is greater
    /// than the last node id, only its low bits are used.
    ///
    /// This setting only matters in the process that creates the folder. That process records the
    /// number, and all later processes begin their search for a free node id there. [`Order`]
    /// describes how the search continues. Because all processes search in the same order, the node
    /// ids in use stay close together, and large blocks of node ids stay free. The search skips
    /// [the database's node ids](choice::database_nodes), even if it begins there.
    #[must_use]
    pub const fn first_node(mut self, node: u64) -> Self {
        self.first_node = node;
        self
    }

    /// The folder.
    #[must_use]
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// The paths of a namespace's folders.
    pub(super) fn paths(&self, realm: &Realm) -> Vec<PathBuf> {
        self.roots().map(|folder| folder.join(realm.namespace().as_str())).collect()
    }

    /// The folder, and the second folder if there is one.
    pub(super) fn roots(&self) -> impl Iterator<Item = &PathBuf> {
        std::iter::once(&self.folder).chain(&self.second)
    }

    /// Reads and returns the fleet record. Fails if the fleet is moving or has moved, or if the
    /// folder has lost that record.
    fn admit(&self, realm: &Realm, namespace: &NamespaceRecord) -> Result<Fleet, StoreError> {
        let fleet = self.fleet()?;

        // Setting a range or moving the fleet fences only the namespaces that exist at that time.
        // Fence one that was created later now, so that it too reveals a lost fleet record.
        if fleet.restricts() && !namespace.is_fenced() {
            self.fence(realm.namespace(), &fleet)?;
        }

        fleet.check_not_moving(&self.place())?;

        // A namespace is fenced only because of a node id range, a move or a vote. If the folder
        // records none of them, that record was lost. Continuing could grant node ids that belong
        // to another store.
        if namespace.is_fenced() {
            check_format_has_reason(self, &fleet, realm.namespace(), FENCED)?;
        }
        Ok(fleet)
    }

    /// Returns the `--state` and `--replica` arguments for an `idgen node release` command. The
    /// command needs both folders: if it discarded a high-water mark in only one, the store would
    /// read the mark again from the other.
    pub(super) fn folder_flags(&self) -> String {
        let quoted = |path: &Path| quoted(&path.display().to_string());
        let mut arguments = format!("--state {}", quoted(&self.folder));
        if let Some(second) = &self.second {
            arguments += &format!(" --replica {}", quoted(second));
        }
        arguments
    }
}

/// Finds a node id that no record covers. The search starts at `first`.
fn find_unused_node(folders: &Folders, first: u64) -> Result<Option<Block>, StoreError> {
    let recorded = folders.recorded_blocks()?;
    let is_unused = |block: &Block| !recorded.iter().any(|other| other.overlaps(*block));
    Ok(Order::new(folders.realm(), 0, first).find(is_unused))
}

/// Returns whether any readable record has a high-water mark at `tick` or later. A holder can
/// reserve only a little ahead of its clock, so this proves that some holder's clock once came
/// close to `tick`.
fn any_mark_reaches(folders: &Folders, tick: u64) -> Result<bool, StoreError> {
    // A record that cannot be read proves nothing.
    let record = |block| folders.read_record(block, &|_| ()).ok().flatten();
    let blocks = folders.recorded_blocks()?;
    Ok(blocks.into_iter().filter_map(record).any(|record| record.mark >= tick))
}

/// What the records that overlap a block say about its earlier holders.
#[derive(Default)]
struct EarlierUse {
    /// How many times the block itself was taken.
    term: u64,
    /// The greatest high-water mark, or `None` if there is no record.
    recorded_mark: Option<u64>,
}

impl EarlierUse {
    /// Reads all records that overlap `block`, and reports an event if its own record is old.
    fn read(
        folders: &Folders,
        block: Block,
        now: UnixTime,
        events: &dyn Fn(Event),
    ) -> Result<Self, StoreError> {
        let mut earlier = Self::default();
        for other in folders.recorded_blocks()?.into_iter().filter(|other| block.overlaps(*other)) {
            let Some(record) = folders.read_record(other, events)? else { continue };
            earlier.recorded_mark = earlier.recorded_mark.max(Some(record.mark));

            if other == block {
                earlier.term = record.term;
                let age = now.as_nanos() - record.written().as_nanos();
                if age > nanos(OLD_RECORD_AGE) {
                    events(Event::OldRecord { block, written: record.written() });
                }
            }
        }
        Ok(earlier)
    }
}

impl<D: Disk> FileStore<D> {
    /// Locks a block of node ids, and computes the tick at which its first window may begin.
    fn take(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        let folders = Folders::create(self.disk.clone(), realm, &self.paths(realm))?;
        let clock = &*self.clock;
        let (namespace, is_new) =
            folders.read_or_create_namespace(clock, self.first_node, events)?;

        // Find out which node ids may be granted. Both the folder's range and a voted configuration
        // change can restrict them.
        let fleet = self.admit(realm, &namespace)?;
        let voted =
            self.known.change_beginning(realm.namespace()).map(|change| change.configuration);
        let granted = GrantedNodes::new(fleet.nodes, &realm.scheme().layout, &self.place())?;
        let granted = granted.within(voted.as_ref())?;

        // The folder may replace a deleted one, whose holders can still be using their windows. So
        // no window begins before `earliest_start`: the creation time plus the longest window.
        let configured_window = voted.map_or(self.longest, |voted| voted.window);
        let longest = namespace.longest_window().max(configured_window);
        let now = clock.wall();
        let earliest_start = first_after(realm, namespace.created(), longest);
        let reach = Reach::of(realm.scheme().timebase, longest);
        if is_new {
            events(Event::NewStore { begins: realm.dated(earliest_start).time });
        }

        // Lock the requested block, or search for a free one.
        let (block, locks) = match wanted {
            Wanted::This(block) => {
                granted.check(block)?;
                (block, Locks::take_with_retry(&folders, block, clock)?)
            }
            Wanted::Any { bits } => {
                let order = Order::within(realm, bits, namespace.first_node, &granted.nodes);
                let order = order.only(&granted.for_any(realm, bits).nodes);
                let start_limits =
                    StartLimits::new(realm, now, earliest_start, reach, self.max_ahead);
                Search { folders: &folders, clock, order, start_limits, granted: &granted }
                    .lock_any(events)?
            }
        };

        // An operator's command first changes the fleet record, and then revokes all existing
        // locks. If it did both after `admit` read the record, but before we took our locks, those
        // locks were not revoked, and we would keep using the old range. So read the record again,
        // and start over if it has changed.
        if self.fleet()? != fleet {
            drop(locks);
            return self.take(realm, wanted, events);
        }

        // The block is locked, so no other process changes the records that overlap it.
        let EarlierUse { term, mut recorded_mark } =
            EarlierUse::read(&folders, block, now, events)?;
        events(Event::Acquired { block, term: term + 1 });
        let mark = earliest_start.max(recorded_mark.unwrap_or(0));

        // The first window begins at `mark`, which is normally at most `longest` from now. If
        // `mark` is later, and does not come from the block's own record, then the folder's
        // creation time is in the future. There are two possible causes:
        //
        // - The clock was right when the folder was created, and has been set back since.
        // - The clock was wrongly ahead when the folder was created.
        //
        // The creation time alone does not show which happened. But if the record of any other node
        // id reaches `mark`, a holder's clock really got that far. In that case, treat `mark` as
        // recorded. The lease may then move its clock forward instead of waiting.
        let is_far_ahead = realm.tick_at(now).is_some_and(|now| mark > reach.end(now));
        let is_created_in_future = is_far_ahead && recorded_mark != Some(mark);
        let mut future_creation = None;
        if is_created_in_future {
            future_creation = self.describe_future_creation(&folders, &namespace)?;
            if any_mark_reaches(&folders, mark)? {
                recorded_mark = Some(mark);
            }
        }

        let history =
            BlockHistory { term, mark, recorded_mark, longest_window: longest, future_creation };
        Ok(Box::new(FileHold::new(&self.clock, self.max_ahead, folders, block, locks, history)))
    }

    /// Collects the details for an error about a creation time in the future.
    ///
    /// The error advises `idgen node release --forget`, which resets that time. The command also
    /// discards the mark of a node id, so the advice names an unused one. Returns `None` if every
    /// node id has a record.
    fn describe_future_creation(
        &self,
        folders: &Folders,
        namespace: &NamespaceRecord,
    ) -> Result<Option<FutureCreation>, StoreError> {
        let Some(block) = find_unused_node(folders, namespace.first_node)? else { return Ok(None) };
        let release_arguments = folders.realm().release_arguments(block, &self.folder_flags());
        Ok(Some(FutureCreation { time: namespace.created(), release_arguments }))
    }
}

impl<D: Disk> Store for FileStore<D> {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        acquire_fenced(self.clone(), realm, realm.namespace(), StoreKind::Folder, || {
            self.take(realm, wanted, events)
        })
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        let folders = Folders::open_existing(self.disk.clone(), realm, &self.paths(realm))?;
        let held = folders.held_blocks()?;

        let mut nodes = Vec::new();
        for block in folders.recorded_blocks()? {
            let record = match folders.read_record(block, &|_| ()) {
                Ok(Some(record)) => Some(record),
                Ok(None) => continue,
                Err(error) if is_unreadable(&error) => None,
                Err(error) => return Err(error),
            };

            // Prefer the holder of exactly this block to one whose block only overlaps it.
            let holder = if held.contains(&block) {
                Some(block)
            } else {
                held.iter().copied().filter(|held| held.overlaps(block)).min()
            };
            let state = state_of(&folders, block, holder);
            nodes.push(match record {
                Some(record @ Record { term, mark, .. }) => {
                    NodeState { term, mark, written: Some(record.written()), ..state }
                }
                None => NodeState { damaged: true, ..state },
            });
        }

        // A holder that waits for its first window has no record yet.
        let recorded: Vec<_> = nodes.iter().map(|node| node.block).collect();
        let waiting = held.into_iter().filter(|held| !recorded.contains(held));
        nodes.extend(waiting.map(|block| state_of(&folders, block, Some(block))));

        nodes.sort_unstable_by_key(|node| (node.block.first(), node.block.bits()));
        Ok(nodes)
    }

    fn longest_window(&self) -> Duration {
        self.longest
    }

    fn on_jump(&self) -> OnJump {
        // If wall time jumps forward, a server's clock can confirm the jump, but a folder has no
        // clock of its own. So by default, generators accept the jump after a delay. If the program
        // has lowered `max_ahead`, they still require confirmation.
        if self.max_ahead >= MAX_AHEAD { OnJump::Delayed } else { OnJump::Confirmed }
    }

    fn changes(&self) -> Option<&dyn Changes> {
        Some(self)
    }
}

impl<D> Clone for FileStore<D> {
    fn clone(&self) -> Self {
        Self {
            folder: self.folder.clone(),
            second: self.second.clone(),
            clock: Arc::clone(&self.clock),
            disk: Arc::clone(&self.disk),
            known: Arc::clone(&self.known),
            ..*self
        }
    }
}

/// Creates a block's state with only the details of its holder. `holder` is the locked block that
/// overlaps `block`, if any. The caller fills in the fields from the record.
fn state_of(folders: &Folders, block: Block, holder: Option<Block>) -> NodeState {
    let mut state = NodeState { holder, ..NodeState::new(block) };
    if let Some(process) = holder.and_then(|holder| folders.holder(holder)) {
        state.process = process.process();
        state.host = process.host();
    }
    state
}

/// The folder's absolute path, because the process may change its working directory.
fn absolute(folder: PathBuf) -> PathBuf {
    // This fails for an empty path, or without a working directory. The path then stays as it is.
    std::path::absolute(&folder).unwrap_or(folder)
}

impl<D> std::fmt::Debug for FileStore<D> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut debug = f.debug_struct("FileStore");
        debug.field("folder", &self.folder).field("second", &self.second).finish_non_exhaustive()
    }
}
