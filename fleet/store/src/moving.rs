//! Moves node ids and sequences to another server, and lets running processes switch to it.
//!
//! A move *seals* its source, which then grants nothing more, and copies the records to the target.
//! A store's `Door` says whether it is open, sealed, or the target of an unfinished move.

mod target;

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use idgen_core::UnixTime;
use idgen_core::clock::OnJump;
use idgen_core::environment::Environment;
use idgen_lease::fleet::{self, Door, Fleet, Records};
use idgen_lease::remote::Margins;
use idgen_lease::{
    ErrorKind, Event, FileStore, Hold, NodeState, Realm, Store, StoreError, Wanted, moving,
};
use idgen_range::moving::{self as sequences, Copied};
use idgen_range::{Entry, Error, FileSequences, SequenceStore};

use crate::RemoteStore;
use crate::request::MissingTables;

/// The environment variable with the address of the server to which the fleet will move.
pub const NEXT_STORE_VARIABLE: &str = "IDGEN_NEXT_STORE";

/// The store that a fleet leaves.
#[derive(Clone, Debug)]
pub enum Source {
    /// A state folder.
    Folder(FileStore),
    /// A server.
    Server(RemoteStore),
}

impl Source {
    /// The folder's path, or the server's address without its password.
    #[must_use]
    pub fn place(&self) -> String {
        self.records().place()
    }

    pub(crate) fn records(&self) -> Arc<dyn Records> {
        match self {
            Self::Folder(store) => Arc::new(store.clone()),
            Self::Server(store) => Arc::new(store.client.clone()),
        }
    }
}

/// The result of [`RemoteStore::move_from`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Moved {
    /// What was copied of the node ids.
    pub node_ids: moving::Moved,
    /// What was copied of the sequences; `None` if an earlier call had completed the move.
    pub sequences: Option<Copied>,
    /// The address for all processes, without a password.
    pub address: String,
}

impl RemoteStore {
    /// Declares that this server does not replicate idgen's tables from another. A move to a server
    /// that is set up as a replica needs that, because replicated rows would overwrite its records.
    #[must_use]
    pub const fn detached(mut self) -> Self {
        self.declared.is_detached = true;
        self
    }

    /// Moves all node ids and sequences of `from` to this server, and seals `from`. Processes may
    /// keep running. After a failure or a crash, call it again. `warn` gets each warning about this
    /// server before `from` is sealed.
    ///
    /// Afterwards, cut `from` off from its clients: a store can forget its seal as it can forget
    /// any write. [`idgen_lease::moving`] describes the steps.
    ///
    /// # Errors
    /// If a store cannot be reached, or takes part in another move. Nothing is sealed if the two
    /// stores have one name for different schemes, strides or kinds, or if this server is unfit: it
    /// may [replicate](Self::detached) `from`, accepts no writes, has separate primaries, or can lose writes despite
    /// `durable=true`.
    pub fn move_from(&self, from: &Source, warn: impl FnMut(&str)) -> Result<Moved, StoreError> {
        // The address may name the fleet that is about to arrive.
        let rule = match self.connection.missing_tables {
            MissingTables::Refuse => MissingTables::CreateUnlessPublished,
            rule => rule,
        };
        self.clone().with_rule(rule).for_repairs().receive(from, warn)
    }

    fn receive(&self, from: &Source, mut warn: impl FnMut(&str)) -> Result<Moved, StoreError> {
        let source: Arc<dyn SequenceStore> = match from {
            Source::Folder(store) => Arc::new(FileSequences::beside(store)),
            Source::Server(store) => store.stored_sequences(),
        };
        let stored_target = self.stored_sequences();
        let source = &*source;
        let target = &*stored_target;
        let failed = |error: Error| self.failed("move sequences", error.into());
        let records = from.records();

        // A mistyped source would otherwise be reported as moved, while the real one goes on.
        let is_source_empty = records.namespaces()?.is_empty()
            && records.fleet()? == Fleet::default()
            && sequences::survey(source).map_err(failed)?.is_blank;
        if is_source_empty {
            let why = "has no node ids and no sequences, so there is nothing to move";
            return Err(StoreError::fleet(&records.place(), why));
        }
        sequences::check(source, target).map_err(failed)?;

        // Check that the target is fit. A simulated server has no settings to check.
        if self.simulated.is_none() {
            // Skip the check if either store shows that the move has begun. A refusal would then
            // leave the fleet without a working store.
            let has_begun = records.fleet()?.door != Door::Open
                || matches!(self.client.fleet()?.door, Door::Arriving { .. });
            if !has_begun {
                target::check(from, self, &mut warn)?;
            }
        }

        // Processes may still use the time windows that the source has granted. If the target loses
        // its data, it must wait until those have ended. So the new address gets the longest window
        // that the source or either address has.
        let mut terms = self.client.named_terms();
        let default_window = Margins::default().longest_window;
        let recorded_window =
            fleet::terms(&*records)?.window.filter(|&window| window > default_window);
        terms.window = terms.window.max(recorded_window).max(records.named_terms().window);

        // Once the move has begun, the target's identity may have come from the move itself.
        let Fleet { id, door, .. } = self.client.fleet()?;
        let is_same_fleet = door == Door::Open && id.is_some() && id == records.fleet()?.id;

        // `run` moves the node ids, and calls the closure unless the move is already complete.
        let mut copied = None;
        let node_ids = moving::run(&*records, &self.client, || {
            sequences::prepare_for(source, target, is_same_fleet).map_err(failed)?;
            sequences::seal(source).map_err(failed)?;
            copied = Some(sequences::copy(source, target).map_err(failed)?);
            Ok::<_, StoreError>(())
        })?;

        // The target may have been filled from a backup of the source, and so look like a copy.
        self.client.adopt_server()?;

        let address = self.clone().naming(terms).address_to_deploy()?;
        Ok(Moved { node_ids, sequences: copied, address })
    }
}

/// A store of node ids and sequences that follows its fleet to the next server, without a restart.
///
/// It changes only when [`RemoteStore::move_from`] has completed a move between the two stores, in
/// either direction. Its clones change together.
///
/// # Example
/// ```no_run
/// use idgen_core::generator::Builder;
/// use idgen_lease::Lease;
/// use idgen_snowflake::Snowflake;
/// use idgen_store::{Following, RemoteStore, Source};
///
/// let present = Source::Server(RemoteStore::connect("redis://cache.example.org")?);
/// let next = RemoteStore::connect("postgres://app@db.example.org/shop")?;
/// let ids = Lease::of::<Snowflake>(Following::new(&present, next))
///     .start(|settings| Builder::<Snowflake>::new().settings(settings).shared())?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
pub struct Following {
    node_ids: moving::StorePair,
    from: Arc<dyn SequenceStore>,
    next: RemoteStore,
    /// Whether a read of sequences has asked the next store. No other memory depends on it.
    has_checked_for_move: Arc<AtomicBool>,
}

/// Prefixed to the version of an entry that was read from the next store, so that its replacement
/// goes to the same store.
const NEXT_STORE_MARK: char = '>';

/// The store from which a [`Following`] has read a value.
enum ReadFrom<T> {
    First(T),
    Next(T),
}

impl Following {
    /// Creates the store. Sends nothing yet.
    #[must_use]
    pub fn new(from: &Source, mut next: RemoteStore) -> Self {
        // Skip the check that the address leads to the server for which it was printed. The record of
        // the move proves that this is the right one.
        next.client.terms.place = None;
        next.client.terms.accepts_doubtful_server = true;
        let node_ids = moving::StorePair::new(from.records(), next.client.clone());
        let from: Arc<dyn SequenceStore> = match from {
            Source::Folder(store) => Arc::new(FileSequences::beside(store)),
            Source::Server(store) => Arc::new(store.clone()),
        };
        Self { node_ids, from, next, has_checked_for_move: Arc::default() }
    }

    /// Creates the store with the address in `IDGEN_NEXT_STORE`. Returns `None` if that variable is
    /// missing or empty.
    ///
    /// # Errors
    /// As for [`RemoteStore::connect`].
    pub fn from_env(from: &Source) -> Result<Option<Self>, StoreError> {
        let address = Environment::current().text(NEXT_STORE_VARIABLE).unwrap_or_default();
        if address.trim().is_empty() {
            return Ok(None);
        }

        let next = RemoteStore::connect(&address).map_err(|mut error| {
            if let StoreError::Server { doing, .. } = &mut error {
                *doing = "use the store of IDGEN_NEXT_STORE";
            }
            error
        })?;
        Ok(Some(Self::new(from, next)))
    }

    /// The next store.
    #[must_use]
    pub const fn next_store(&self) -> &RemoteStore {
        &self.next
    }

    /// Whether this process has changed to the next store. The call asks no store.
    #[must_use]
    pub fn has_moved(&self) -> bool {
        self.node_ids.has_moved()
    }

    /// Asks both stores whether the fleet has moved, and changes to the next store if it has. Waits
    /// about ten seconds for a move that is under way. Leases and sequences need no such call.
    ///
    /// # Errors
    /// If the first store is sealed, and the next does not show the end of that move.
    pub fn follow(&self) -> Result<bool, StoreError> {
        self.node_ids.follow_patiently()
    }

    /// Reads from the store that has the sequences now.
    fn read_with<T>(
        &self,
        read: impl Fn(&dyn SequenceStore) -> Result<T, Error>,
        is_missing: impl Fn(&T) -> bool,
    ) -> Result<ReadFrom<T>, Error> {
        if !self.has_moved() {
            let found = read(&*self.from);

            // A failed or empty read may be due to a move, and records of a sealed store are outdated.
            // In these cases, look for a move before the caller gets the result. That can block.
            let has_records = found.as_ref().is_ok_and(|found| !is_missing(found));
            let must_use_next = if has_records && self.is_first_store_current() {
                false
            } else {
                self.follow().map_err(Error::unavailable)?
            };
            if !must_use_next {
                self.has_checked_for_move.store(true, Ordering::Relaxed);
                return found.map(ReadFrom::First);
            }
        }

        // If the next store refuses, the fleet may have moved back. Unless `follow` confirms that,
        // the caller gets the refusal.
        let found = read(&self.next);
        let is_refused = found.as_ref().is_err_and(|error| error.kind() == ErrorKind::Refused);
        let has_moved_back = is_refused && matches!(self.follow(), Ok(false));
        if has_moved_back {
            return read(&*self.from).map(ReadFrom::First);
        }
        found.map(ReadFrom::Next)
    }

    /// Whether records that were just read from the first store need no call of `follow`.
    ///
    /// If the store has no seal now, it had none during the read. But it may have lost its seal, so
    /// each process asks the next store at least once. It also does if the seal cannot be read.
    fn is_first_store_current(&self) -> bool {
        matches!(self.node_ids.is_sealed(), Ok(false))
            && self.has_checked_for_move.load(Ordering::Relaxed)
    }

    fn current_store(&self) -> &dyn SequenceStore {
        if self.has_moved() { &self.next } else { &*self.from }
    }
}

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl Store for Following {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        self.node_ids.acquire(realm, wanted, events)
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        self.node_ids.nodes(realm)
    }

    fn longest_window(&self) -> Duration {
        self.node_ids.longest_window()
    }

    fn longest_start(&self) -> Duration {
        self.node_ids.longest_start()
    }

    fn on_jump(&self) -> OnJump {
        self.node_ids.on_jump()
    }

    fn reserve(&self, realm: &Realm) -> Option<idgen_lease::ReserveStore> {
        self.node_ids.reserve(realm)
    }

    fn changes(&self) -> Option<&dyn idgen_lease::change::Changes> {
        self.node_ids.changes()
    }
}

impl SequenceStore for Following {
    fn read(&self, key: &str) -> Result<Entry, Error> {
        match self.read_with(|store| store.read(key), |entry| entry.text.is_none())? {
            ReadFrom::First(entry) => Ok(entry),
            ReadFrom::Next(mut entry) => {
                entry.version.insert(0, NEXT_STORE_MARK);
                Ok(entry)
            }
        }
    }

    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error> {
        match read.version.strip_prefix(NEXT_STORE_MARK) {
            Some(version) => self.next.replace(&read.clone().with_version(version.into()), text),
            // The entry is from before the move, so the caller must read again.
            None if self.has_moved() => Ok(false),
            None => self.from.replace(read, text),
        }
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        match self.read_with(|store| store.entries(), Vec::is_empty)? {
            ReadFrom::First(entries) | ReadFrom::Next(entries) => Ok(entries),
        }
    }

    fn now(&self) -> Result<UnixTime, Error> {
        self.current_store().now()
    }

    fn is_durable(&self) -> bool {
        self.current_store().is_durable()
    }

    fn is_new_if_blank(&self) -> bool {
        self.current_store().is_new_if_blank()
    }
}
