//! Makes a node id usable again if its record is damaged or was written with a wrong clock.

use super::disk::Disk;
use super::file_hold::{BlockHistory, FileHold};
use super::file_store::FileStore;
use super::folders::Folders;
use super::lock::Locks;
use super::record::Record;
use crate::rules::grant::first_after;
use crate::rules::records::Records;
use crate::rules::stored_scheme::is_short_counter;
use crate::{Block, Realm, Store, StoreError};

/// What happens to the high-water mark in a block's old record.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OldMark {
    Keep,
    Forget,
}

impl<D: Disk> FileStore<D> {
    /// Writes a new record for a block of node ids that no process holds. The block can issue ids
    /// again after a delay of [`longest_window`](Self::longest_window).
    ///
    /// Use this method if a record is damaged, so that it no longer says which ticks were reserved.
    /// No process can reserve ticks further ahead of its clock than the longest window. So if the
    /// clock is correct, the delay skips all ticks that may have been used. If the record's
    /// high-water mark (the end of the reserved ticks) is still readable, it is never lowered.
    ///
    /// # Errors
    /// - [`StoreError::Ahead`] if the high-water mark of this block, or of an overlapping block,
    ///   lies beyond the end of the delay. Ids up to that mark may exist, so a reset is not safe.
    /// - [`StoreError::Damaged`] if the record of an overlapping block is damaged.
    /// - If the block's record is damaged, and the ids are a counter that is too narrow to skip ahead.
    /// - If the block has a holder, or the folder cannot be written.
    pub fn reset(&self, realm: &Realm, block: Block) -> Result<(), StoreError> {
        self.replace_record(realm, block, OldMark::Keep)
    }

    /// Like [`reset`](Self::reset), but also discards a high-water mark that is ahead of the clock.
    ///
    /// A wrong clock may also have left a future creation time in the folder, which delays the
    /// first window of every node id. This method sets such a creation time to now.
    ///
    /// **Ids up to the old mark may be issued twice.** Use this method only if a wrong clock caused
    /// the mark, and the ids that were issued with that clock are not used anywhere.
    ///
    /// # Errors
    /// - [`StoreError::Ahead`] if the mark of an overlapping block is ahead of the clock. Forget
    ///   that block's mark first.
    /// - If the block has a holder, or the folder cannot be written.
    pub fn forget(&self, realm: &Realm, block: Block) -> Result<(), StoreError> {
        self.replace_record(realm, block, OldMark::Forget)
    }

    fn replace_record(
        &self,
        realm: &Realm,
        block: Block,
        old_mark: OldMark,
    ) -> Result<(), StoreError> {
        let clock = &*self.clock;
        let folders = Folders::create(self.disk.clone(), realm, &self.paths(realm))?;
        let (namespace, _) = folders.read_or_create_namespace(clock, self.first_node, &|_| ())?;
        let longest = namespace.longest_window().max(self.longest_window());
        let now = clock.wall();
        let locks = Locks::take_with_retry(&folders, block, clock)?;
        let begins = first_after(realm, now, longest);

        // A mark far in the future suggests a wrong clock, but only if the scheme's ids contain
        // time. For other schemes, `reset` keeps the mark without an error, and `forget` still
        // discards it.
        let checks_marks = old_mark == OldMark::Forget || realm.scheme().timebase.is_some();
        let is_ahead = |mark: u64| checks_marks && mark > begins;
        let recorded =
            read_record_and_check_overlaps(&folders, block, &self.folder_flags(), is_ahead)?;

        let mark = match old_mark {
            OldMark::Keep => {
                // A short counter cannot skip the ids that a damaged record has covered.
                let is_damaged = recorded.is_none() && folders.recorded_blocks()?.contains(&block);
                if is_damaged && is_short_counter(&realm.describe(), now) {
                    let why = format!(
                        "has a damaged record for {block}, whose counter would restart at 0 and \
                         repeat ids; use another node id that no other machine uses, or pass \
                         --forget only if none of its ids were stored"
                    );
                    return Err(StoreError::fleet(&self.place(), why));
                }

                let mark = recorded.as_ref().map_or(0, |record| record.mark);

                // A creation time in the future delays the block just as a mark does, so check
                // both.
                let latest = mark.max(first_after(realm, namespace.created(), longest));
                if is_ahead(latest) {
                    return Err(mark_ahead_error(realm, block, latest, &self.folder_flags()));
                }
                begins.max(mark)
            }
            OldMark::Forget => {
                if namespace.created() > now {
                    folders.recreate_namespace(clock, longest, namespace.first_node)?;
                }
                begins
            }
        };

        let term = recorded.map_or(0, |record| record.term);
        let history = BlockHistory {
            term,
            mark,
            recorded_mark: None,
            longest_window: longest,
            future_creation: None,
        };
        FileHold::new(&self.clock, self.max_ahead, folders, block, locks, history).reset()
    }
}

/// The record of a block, or `None` if it is missing or damaged. Fails if an overlapping block has
/// a high-water mark that is unreadable or ahead of the clock.
fn read_record_and_check_overlaps(
    folders: &Folders,
    block: Block,
    arguments: &str,
    is_ahead: impl Fn(u64) -> bool,
) -> Result<Option<Record>, StoreError> {
    let mut own = None;
    for other in folders.recorded_blocks()?.into_iter().filter(|other| block.overlaps(*other)) {
        match folders.read_record(other, &|_| ()) {
            Ok(record) if other == block => own = record,
            // This is the record that the caller is about to replace.
            Err(StoreError::Damaged { .. }) if other == block => {}
            Ok(Some(record)) if is_ahead(record.mark) => {
                return Err(mark_ahead_error(folders.realm(), other, record.mark, arguments));
            }
            Ok(_) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(own)
}

/// The error for a block whose high-water mark is ahead of the clock. `folders` are the
/// command-line arguments that name the store's folders.
fn mark_ahead_error(realm: &Realm, block: Block, mark: u64, folders: &str) -> StoreError {
    let what = block.to_string();
    let release = realm.release_arguments(block, folders);
    StoreError::Ahead { what, until: realm.dated(mark), release }
}
