//! Reads and writes `namespace.json`, which says when a folder was created and how long its windows
//! may be.
//!
//! A store may have a second folder, and then keeps a copy of the record in each. A *fenced* record has
//! a format number of its own, which reveals the loss of the fleet record.

use core::time::Duration;
use std::io;
use std::sync::Arc;

use idgen_core::clock::Clock;

use super::disk::Lock;
use super::folders::{Folders, LockMode, OpenFolder, is_missing};
use super::record::NamespaceRecord;
use crate::rules::grant::first_after;
use crate::rules::stored_scheme::StoredScheme;
use crate::{Block, Event, StoreError};

/// The file that contains the namespace's record.
pub(super) const RECORD: &str = "namespace.json";
/// The prefix of a temporary file, which is renamed to `RECORD` when it is complete.
const DRAFT: &str = "namespace.new-";
/// The name that a discarded temporary file gets.
const CANCELLED: &str = "namespace.void";

/// The lock file that a process holds while it writes the record. A waiting process tries to take
/// the lock every 20 ms for ten seconds, because a slow disk may need that long to write the
/// record.
pub(super) const LOCK: &str = "namespace.lock";
const ATTEMPTS: u32 = 500;
const PAUSE: Duration = Duration::from_millis(20);

/// Each folder's copy of the namespace's record, in the order of the folders.
struct Copies(Vec<Option<NamespaceRecord>>);

impl Copies {
    /// Reads the record in each folder. If one copy is damaged, the other copy suffices. Each copy
    /// must have the layout, epoch and tick length that this process uses.
    fn read(folders: &Folders, events: &dyn Fn(Event)) -> Result<Self, StoreError> {
        let mut copies = Vec::new();
        let mut damaged = None;
        for folder in folders.all() {
            let record = match folder.read::<NamespaceRecord>(RECORD) {
                Err(error @ StoreError::Damaged { .. }) => {
                    damaged = Some(error);
                    None
                }
                read => read?,
            };
            if let Some(record) = &record {
                folders.check_scheme(&record.stored_scheme, folder, RECORD)?;
            }
            copies.push(record);
        }

        match damaged {
            Some(error) if copies.iter().all(Option::is_none) => return Err(error),
            Some(error) => events(Event::Damaged { error: Arc::new(error) }),
            None => {}
        }
        Ok(Self(copies))
    }

    /// The merged record, or `None` if a folder lacks its copy.
    fn merged_if_complete(&self) -> Option<NamespaceRecord> {
        let is_complete = self.0.iter().all(Option::is_some);
        if is_complete { self.merged() } else { None }
    }

    /// Merges the copies into one record, with the later of their creation times.
    ///
    /// The newer folder might replace a lost folder that held the only record of some window. (The
    /// window's process used no second folder, or the other folder was missing at the time.) That
    /// window must not be granted again. New windows begin after the creation time, so the later
    /// time is the safe choice.
    fn merged(&self) -> Option<NamespaceRecord> {
        let latest = self.0.iter().flatten().max_by_key(|copy| copy.created())?;
        let mut merged = latest.clone().with_windows_up_to(self.longest_window());
        merged.first_node = self.first_node()?;
        Some(merged.fenced(self.is_fenced()))
    }

    /// The stored scheme for new records: the recorded one, if there is one. Its names may differ
    /// from this process's, and earlier versions refuse a record with other names than their own.
    fn stored_scheme(&self, folders: &Folders) -> StoredScheme {
        match self.0.iter().flatten().next() {
            Some(copy) => copy.stored_scheme.clone(),
            None => folders.realm().stored_scheme(),
        }
    }

    fn is_fenced(&self) -> bool {
        self.0.iter().flatten().any(NamespaceRecord::is_fenced)
    }

    /// The node id at which the search for a free node id begins. Normally all copies have the same
    /// value. They can differ if one was written by an older version of the program, which does not
    /// know this field.
    fn first_node(&self) -> Option<u64> {
        self.0.iter().flatten().map(|copy| copy.first_node).max()
    }

    fn longest_window(&self) -> Duration {
        let all = self.0.iter().flatten().map(NamespaceRecord::longest_window);
        all.max().unwrap_or_default()
    }
}

impl Folders {
    /// Returns the namespace's record, and creates it in any folder that lacks it. The `bool` is
    /// true if a copy had to be created.
    ///
    /// `first_node` is the node id at which the search for a free one begins. It is used only if no
    /// folder has the record yet.
    pub(super) fn read_or_create_namespace(
        &self,
        clock: &dyn Clock,
        first_node: u64,
        events: &dyn Fn(Event),
    ) -> Result<(NamespaceRecord, bool), StoreError> {
        if let Some(record) = Copies::read(self, events)?.merged_if_complete() {
            return Ok((record, false));
        }

        let _lock = self.lock_namespace(clock)?;
        // Another process may have written the record meanwhile.
        let mut copies = Copies::read(self, &|_| ())?;

        // The argument may be any random number. Masking it gives a node id of the layout.
        let first_node = copies.first_node().unwrap_or(first_node & self.realm().last_node());

        // A folder that lacks the namespace's record counts as new: it knows nothing of the windows
        // that were granted so far. If the other folder were lost next, no record of those windows
        // would be left. So give the new folder the current time as its creation time, instead of
        // copying the other folder's. Its windows then begin after all the windows that it does not
        // know of.
        let stored_scheme = copies.stored_scheme(self);
        let created =
            NamespaceRecord::new(stored_scheme, clock.wall(), copies.longest_window(), first_node)
                .fenced(copies.is_fenced());

        let mut is_new = false;
        for (folder, copy) in self.all().iter().zip(&mut copies.0) {
            if copy.is_none() {
                folder.put_namespace(&created, clock)?;
                *copy = Some(created.clone());
                is_new = true;
            }
        }
        Ok((copies.merged().unwrap_or(created), is_new))
    }

    /// Records in each folder that windows may be as long as `longest`, unless the folder's record
    /// already allows that length. Returns the stored scheme for the records of these windows.
    pub(super) fn allow_windows_of(
        &self,
        clock: &dyn Clock,
        longest: Duration,
    ) -> Result<StoredScheme, StoreError> {
        let is_short = |copy: &NamespaceRecord| copy.longest_window() < longest;
        let copies = Copies::read(self, &|_| ())?;
        if !copies.0.iter().flatten().any(is_short) {
            return Ok(copies.stored_scheme(self));
        }

        // Read again under the lock, because another process may have raised the length meanwhile.
        let _lock = self.lock_namespace(clock)?;
        for (folder, copy) in self.all().iter().zip(Copies::read(self, &|_| ())?.0) {
            if let Some(short) = copy.filter(is_short) {
                folder.put_namespace(&short.with_windows_up_to(longest), clock)?;
            }
        }
        Ok(copies.stored_scheme(self))
    }

    /// Replaces the namespace's record in each folder. The new record has the current time as the
    /// folder's creation time.
    pub(super) fn recreate_namespace(
        &self,
        clock: &dyn Clock,
        longest: Duration,
        first_node: u64,
    ) -> Result<(), StoreError> {
        let _lock = self.lock_namespace(clock)?;
        let copies = Copies::read(self, &|_| ())?;
        let record =
            NamespaceRecord::new(copies.stored_scheme(self), clock.wall(), longest, first_node)
                .fenced(copies.is_fenced());
        self.all().iter().try_for_each(|folder| folder.put_namespace(&record, clock))
    }

    /// Records a loss if these folders show less than `granted_end`, the end of a window that they have
    /// granted for `block`. That happens if an old copy was restored.
    ///
    /// The folders then count as created now. So all node ids wait for the forgotten windows.
    pub(super) fn record_loss_if_behind(
        &self,
        clock: &dyn Clock,
        block: Block,
        granted_end: u64,
    ) -> Result<(), StoreError> {
        let Some(namespace) = Copies::read(self, &|_| ())?.merged() else { return Ok(()) };
        let created = namespace.created();
        let longest = namespace.longest_window();
        let mark = self.read_record(block, &|_| ())?.map_or(0, |record| record.mark);

        // The window is safe if the block's next one would begin after it, either because of the
        // recorded mark or because the folder is new.
        let remembers_window = mark.max(first_after(self.realm(), created, longest)) >= granted_end;
        // The creation time must never move back.
        if remembers_window || created >= clock.wall() {
            return Ok(());
        }
        self.recreate_namespace(clock, longest, namespace.first_node)
    }

    /// Takes the lock that a process must hold to write the namespace's record. The record stores
    /// the length of the longest allowed window. Without the lock, two processes could raise that
    /// length at once, and the smaller value could overwrite the greater.
    fn lock_namespace(&self, clock: &dyn Clock) -> Result<Box<dyn Lock>, StoreError> {
        self.main().wait_for_lock(LOCK, clock)
    }
}

impl OpenFolder {
    /// Locks a file that all users of the folder need, and waits if another process has the lock.
    pub(super) fn wait_for_lock(
        &self,
        name: &str,
        clock: &dyn Clock,
    ) -> Result<Box<dyn Lock>, StoreError> {
        for _ in 0..ATTEMPTS {
            if let Some(lock) = self.lock(name, LockMode::Exclusive)? {
                lock.share_with_group();
                return Ok(lock);
            }
            clock.wait(PAUSE);
        }

        let busy = io::Error::other("another process has been writing the record for ten seconds");
        Err(StoreError::io("lock", self.path().join(name))(busy))
    }

    /// Writes the namespace's record.
    ///
    /// Each writer gives its draft (temporary file) a unique name, because two processes can get
    /// here at once despite the namespace's lock. A process that has two folders takes the lock
    /// only in the first. Another process might use a different first folder, or hold its lock in a
    /// folder that has since been removed.
    ///
    /// A crash can leave a draft behind. To clean up, this function first renames all existing
    /// drafts to `CANCELLED`. If a draft belongs to a process that is still running, that process
    /// finds its draft missing, and writes it again.
    pub(super) fn put_namespace(
        &self,
        record: &NamespaceRecord,
        clock: &dyn Clock,
    ) -> Result<(), StoreError> {
        for draft in self.names()?.iter().filter(|name| name.starts_with(DRAFT)) {
            self.rename_if_exists(draft, CANCELLED)?;
        }

        let draft = format!("{DRAFT}{:x}", clock.wall().as_nanos());
        let put = || self.put(&draft, RECORD, record, || Ok(()));
        match put() {
            Err(error) if is_missing(&error) => put(),
            written => written,
        }
    }
}
