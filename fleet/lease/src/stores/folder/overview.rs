//! Implements the operator's traits, [`Records`] and [`Changes`], for a state folder.
//!
//! They list and read whole namespaces, and keep *notes*: short strings under a key. To *fence* a
//! namespace is to make the next renewal of each holder fail, so that it reads the notes again.
//! A *fenced* namespace also has a format number that reveals lost notes. The *seal* is the note
//! that says that the fleet has moved to another store.
//!
//! Several users may share the folder. A write is refused if it would create files that the others
//! need and cannot read.

use core::ops::RangeInclusive;
use core::time::Duration;
use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use idgen_core::{Name, UnixTime};

use super::disk::Disk;
use super::file_store::FileStore;
use super::folders::{Folders, OpenFolder, is_missing, is_unreadable, lock_name, record_name};
use super::namespace::{LOCK, RECORD};
use super::owner::Holder;
use super::record::{NOTES, NamespaceRecord, Note, Record};
use crate::rules::configuration::{Ballot, Changes, Known};
use crate::rules::fleet_record::{Door, FENCED, Fleet};
use crate::rules::records::{Contents, FLEET, Records};
use crate::stores::host;
use crate::stores::notes;
use crate::stores::remote::{self, Node};
use crate::text::folder_name::shown;
use crate::text::shell::quoted;
use crate::text::warning::warn;
use crate::{Block, Realm, Remedy, Store, StoreError};

impl<D: Disk> FileStore<D> {
    /// Opens the subfolder `name` in each of the store's folders that has it.
    fn open_subfolders(&self, name: &str) -> Result<Vec<OpenFolder>, StoreError> {
        let mut folders = Vec::new();
        for root in self.roots() {
            match OpenFolder::open(&*self.disk, root.join(name)) {
                Ok(folder) => folders.push(folder),
                Err(error) if is_no_folder(&error) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(folders)
    }

    /// Fails if writing this note would stop another user's ids. Every process reads the notes.
    fn check_note_is_readable(&self, key: &str, text: &str) -> Result<(), StoreError> {
        let Some(namespace) = self.namespace_unable_to_read_note(key)? else { return Ok(()) };
        let seals_folder = key == FLEET && is_seal(text);
        if !seals_folder {
            return Err(self.other_users_error(namespace));
        }

        // A seal is the exception. The folder grants nothing after a move anyway, so an unreadable
        // seal only hurts a running process, which needs it to find the new store. And if the
        // folder is sealed already, a refusal would just leave the move unfinished.
        let is_move_under_way = self.note(FLEET)?.is_some_and(|old| is_seal(&old));
        if is_move_under_way {
            return Ok(());
        }
        if self.has_holders()? {
            return Err(self.other_users_error(namespace));
        }

        warn(&format!(
            "another user has used {}, and will not be able to read where it has moved; give that \
             service the new address as IDGEN_STORE before it starts",
            self.place()
        ));
        Ok(())
    }

    /// Returns a namespace whose users could not read this note if this process wrote it.
    fn namespace_unable_to_read_note(&self, key: &str) -> Result<Option<Name>, StoreError> {
        for root in self.roots() {
            // The write itself reports any other error of opening the folder.
            let notes_path = root.join(NOTES);
            let opened = OpenFolder::open(&*self.disk, notes_path.clone());
            let creates_notes_folder = opened.is_err_and(|error| is_missing(&error));

            // Notes other than the fleet's record belong to a vote, and `check_successor` has
            // checked the user who proposed it. But a second user, such as root with a strict
            // umask, may abort the vote, and the holders must be able to read that. Ballots are
            // exempt: they come from the holders themselves, and do not change the state of the
            // vote.
            let may_change_vote = !notes::is_ballot(key);
            let is_unreadable_vote_update =
                may_change_vote && self.new_files_would_be_unreadable(&notes_path);
            let needs_check = creates_notes_folder || key == FLEET || is_unreadable_vote_update;
            if !needs_check {
                continue;
            }

            for namespace in self.names_in(root)? {
                let subfolder = root.join(namespace.as_str());
                let cannot_enter_notes_folder =
                    creates_notes_folder && self.new_folder_would_be_private(&subfolder);
                if cannot_enter_notes_folder || self.new_files_would_be_unreadable(&subfolder) {
                    return Ok(Some(namespace));
                }
            }
        }
        Ok(None)
    }

    /// Whether `subfolder` has other users, who could not enter a *folder* that this process creates
    /// beside it. That happens if the state folder is not shared with their group.
    fn new_folder_would_be_private(&self, subfolder: &Path) -> bool {
        self.disk.would_shut_out(subfolder)
    }

    /// Whether `subfolder` has other users, who could not read a *file* that this process creates.
    /// That happens with a strict umask, for example.
    fn new_files_would_be_unreadable(&self, subfolder: &Path) -> bool {
        self.disk.would_hide_files(subfolder)
    }

    fn other_users_error(&self, namespace: Name) -> StoreError {
        let roots = Vec::from_iter(self.roots().map(|root| quoted(&root.to_string_lossy())));
        let roots = roots.join(" ");
        let why = format!(
            "has other users in {namespace}, and this user's new files would stop their ids; run \
             the command as the owner of their files (sudo -u OWNER); if several users generate \
             ids, use umask 002, and first give the folder to a group that has all of them: \
             `chgrp GROUP {roots} && chmod g+rwxs {roots}`"
        );
        StoreError::fleet(&self.place(), why)
    }

    fn has_holders(&self) -> Result<bool, StoreError> {
        for namespace in self.namespaces()? {
            for folder in self.open_subfolders(namespace.as_str())? {
                for block in folder.blocks(".lock")? {
                    if folder.is_locked(&lock_name(block))? {
                        return Ok(true);
                    }
                }
            }
        }
        Ok(false)
    }

    /// The entries of a state folder whose names a namespace could have.
    fn names_in(&self, root: &Path) -> Result<Vec<Name>, StoreError> {
        let entries = match OpenFolder::open(&*self.disk, root.into()) {
            Err(error) if is_missing(&error) => return Ok(Vec::new()),
            root => root?.names()?,
        };
        Ok(entries.iter().filter_map(|entry| Name::try_new(entry).ok()).collect())
    }

    /// The later of a note's copies. If one is damaged, the other suffices.
    fn latest_note(&self, key: &str) -> Result<Option<Note>, StoreError> {
        let mut copies = Vec::new();
        let mut failed = None;
        for folder in self.open_subfolders(NOTES)? {
            match folder.read::<Note>(&format!("{key}.json")) {
                Ok(copy) => copies.extend(copy),
                Err(error) if is_unreadable(&error) => failed = Some(error),
                Err(error) => return Err(error),
            }
        }

        // `max_by_key` returns the last of equal items. Reversing makes the first folder win a tie.
        let latest = copies.into_iter().rev().max_by_key(|copy| copy.version);
        match failed {
            Some(error) if latest.is_none() => Err(error),
            _ => Ok(latest),
        }
    }

    /// Gives the namespace in these folders its format. The caller holds the namespace's lock.
    fn write_format(&self, folders: &[OpenFolder], is_fenced: bool) -> Result<(), StoreError> {
        for folder in folders {
            if let Some(record) = folder.read::<NamespaceRecord>(RECORD)? {
                folder.put_namespace(&record.fenced(is_fenced), &*self.clock)?;
            }
        }
        Ok(())
    }

    /// Adds the records and the holders of one folder to `nodes`. An unreadable record is left out,
    /// like one that the store has forgotten. A caller that cannot skip forgotten windows must call
    /// [`Records::check_marks`].
    fn read_nodes(&self, folder: &OpenFolder, nodes: &mut Vec<Node>) -> Result<(), StoreError> {
        for block in folder.blocks(".json")? {
            let record = match folder.read::<Record>(&record_name(block)) {
                Ok(Some(record)) => record,
                Ok(None) => continue,
                Err(error) if is_unreadable(&error) => continue,
                Err(error) => return Err(error),
            };

            let holder = holder_of(folder, block)?;
            // In a server's record, any stamp but 0 means that the block is held.
            let stamp = u64::from(holder.is_some());
            let mark = record.mark;
            let term = record.term;
            nodes.push(Node {
                first: block.first(),
                bits: block.bits(),
                record: remote::Record { stamp, mark, term, written: record.written() },
                holder: holder.unwrap_or_default(),
            });
        }
        Ok(())
    }
}

impl<D: Disk> Records for FileStore<D> {
    fn place(&self) -> String {
        shown(self.folder())
    }

    fn label(&self) -> String {
        format!("{}:{}", host::Holder::this_process().host, self.folder().display())
    }

    fn wall(&self) -> UnixTime {
        self.clock.wall()
    }

    fn note(&self, key: &str) -> Result<Option<String>, StoreError> {
        Ok(self.latest_note(key)?.map(|note| note.text))
    }

    fn replace_note(&self, key: &str, old: Option<&str>, new: &str) -> Result<bool, StoreError> {
        self.check_note_is_readable(key, new)?;

        let folders = self.roots().map(|root| OpenFolder::create(&*self.disk, root.join(NOTES)));
        let folders: Vec<_> = folders.collect::<Result<_, _>>()?;
        let _lock = folders[0].wait_for_lock("notes.lock", &*self.clock)?;
        let stored = self.latest_note(key)?;
        if stored.as_ref().map(|note| &*note.text) != old {
            return Ok(false);
        }

        let version = stored.map_or(0, |note| note.version) + 1;
        let note = Note { format: 1, text: new.into(), version };
        for folder in &folders {
            folder.put(&format!("{key}.new"), &format!("{key}.json"), &note, || Ok(()))?;
        }
        Ok(true)
    }

    /// A vote creates a subfolder for the new namespace, and all present users must be able to use
    /// it.
    fn check_successor(&self, namespace: Name) -> Result<(), StoreError> {
        for root in self.roots() {
            let subfolder = root.join(namespace.as_str());
            if self.new_folder_would_be_private(&subfolder)
                || self.new_files_would_be_unreadable(&subfolder)
            {
                return Err(self.other_users_error(namespace));
            }
        }
        Ok(())
    }

    fn namespaces(&self) -> Result<Vec<Name>, StoreError> {
        let mut names = Vec::new();
        for root in self.roots() {
            names.extend(self.names_in(root)?);
        }
        names.sort_unstable_by(|one, other| one.as_str().cmp(other.as_str()));
        names.dedup();

        // Only a subfolder with the record is a namespace.
        let mut namespaces = Vec::new();
        for name in names {
            for folder in self.open_subfolders(name.as_str())? {
                if folder.names()?.iter().any(|file| file == RECORD) {
                    namespaces.push(name);
                    break;
                }
            }
        }
        Ok(namespaces)
    }

    fn contents(&self, namespace: Name) -> Result<Option<Contents>, StoreError> {
        let mut realm = None;
        let mut reach = self.longest_window();
        let mut nodes = Vec::new();
        for folder in self.open_subfolders(namespace.as_str())? {
            if let Some(record) = folder.read::<NamespaceRecord>(RECORD)? {
                realm = Some(record.stored_scheme.describe());
                reach = reach.max(record.longest_window());
            }
            self.read_nodes(&folder, &mut nodes)?;
        }

        // Of a block's two copies, keep the one with the greater mark.
        nodes.sort_unstable_by_key(|node| (node.block(), core::cmp::Reverse(node.record.mark)));
        nodes.dedup_by_key(|node| node.block());

        let now = self.clock.wall();
        Ok(realm.map(|realm| Contents { realm, margins: None, now, reach, last_loss: None, nodes }))
    }

    fn check_marks(&self, namespace: Name) -> Result<(), StoreError> {
        let readable = self.contents(namespace)?.map(|contents| contents.nodes).unwrap_or_default();
        let readable: BTreeSet<_> = readable.iter().map(Node::block).collect();

        for folder in self.open_subfolders(namespace.as_str())? {
            for block in
                folder.blocks(".json")?.into_iter().filter(|block| !readable.contains(block))
            {
                match folder.read::<Record>(&record_name(block)) {
                    Err(StoreError::Damaged { path, .. }) => {
                        let why = format!(
                            "has a damaged record for {block}, whose counter would restart at 0 and \
                             repeat ids; pass --replica if you keep a copy, or else exclude it with \
                             `idgen store range` and delete {}",
                            shown(&path)
                        );
                        return Err(StoreError::fleet(&self.place(), why));
                    }
                    read => drop(read?),
                }
            }
        }
        Ok(())
    }

    fn fence(&self, namespace: Name, fleet: &Fleet) -> Result<(), StoreError> {
        let is_fenced = notes::format_of(self, namespace, fleet)? == FENCED;
        let folders = self.open_subfolders(namespace.as_str())?;
        let Some(first) = folders.first() else { return Ok(()) };

        let _lock = first.wait_for_lock(LOCK, &*self.clock)?;
        self.write_format(&folders, is_fenced)?;
        revoke_locks(&folders, &[])
    }
}

impl<D: Disk> Changes for FileStore<D> {
    fn known(&self) -> &Known {
        &self.known
    }

    fn own_window(&self) -> Duration {
        self.longest_window()
    }

    fn usual_nodes(&self, realm: &Realm) -> Result<RangeInclusive<u64>, StoreError> {
        notes::usual_nodes(self, realm)
    }

    fn cast(&self, namespace: Name, block: Block, ballot: &Ballot) -> Result<(), StoreError> {
        notes::cast(self, namespace, block, ballot)
    }

    fn prepare(&self, realm: &Realm) -> Result<(), StoreError> {
        let folders = Folders::create(self.disk.clone(), realm, &self.paths(realm))?;
        folders.read_or_create_namespace(&*self.clock, self.first_node, &|_| ()).map(drop)
    }

    /// A holder that has voted keeps its lock, because it reads the notes after each grant anyway.
    fn interrupt(&self, namespace: Name) -> Result<(), StoreError> {
        let folders = self.open_subfolders(namespace.as_str())?;
        let Some(first) = folders.first() else { return Ok(()) };
        let _lock = first.wait_for_lock(LOCK, &*self.clock)?;
        revoke_locks(&folders, &notes::voters(self, namespace)?)
    }

    fn set_fenced(&self, namespace: Name, is_fenced: bool) -> Result<(), StoreError> {
        let folders = self.open_subfolders(namespace.as_str())?;
        let mut is_done = true;
        for folder in &folders {
            let record = folder.read::<NamespaceRecord>(RECORD)?;
            is_done &= record.is_none_or(|record| record.is_fenced() == is_fenced);
        }
        if is_done {
            return Ok(());
        }

        let Some(first) = folders.first() else { return Ok(()) };
        let _lock = first.wait_for_lock(LOCK, &*self.clock)?;

        // Returning to the plain format requires nothing of the present holders.
        if !is_fenced {
            return self.write_format(&folders, false);
        }

        // Once the format is written, a repeated call returns early. So revoke the locks before the
        // write, in case this process dies, and again after it, for holders that came in between.
        let voters = notes::voters(self, namespace)?;
        revoke_locks(&folders, &voters)?;
        self.write_format(&folders, true)?;
        revoke_locks(&folders, &voters)
    }
}

/// Whether this record of the fleet seals the folder for a move.
fn is_seal(text: &str) -> bool {
    matches!(serde_json::from_str(text), Ok(Fleet { door: Door::Sealed { .. }, .. }))
}

/// Takes away the lock files of all but the `spared` blocks, because a holder checks its lock file
/// before each write. Also cancels the writes that have passed that check.
fn revoke_locks(folders: &[OpenFolder], spared: &[Block]) -> Result<(), StoreError> {
    // A holder also has shared locks on the larger blocks around its own.
    let is_revoked = |block: Block| !spared.iter().any(|kept| kept.overlaps(block));

    for folder in folders {
        for block in folder.blocks(".lock")?.into_iter().filter(|&block| is_revoked(block)) {
            // `Folder` cannot delete a file, so all revoked locks are renamed to one unused name.
            folder.rename_if_exists(&lock_name(block), "lock.void").map_err(explain_held_lock)?;
        }
        folder.cancel_drafts(is_revoked)?;
    }
    Ok(())
}

/// Adds the way out if Windows has refused to rename the lock file of a running process.
fn explain_held_lock(error: StoreError) -> StoreError {
    const ERROR_SHARING_VIOLATION: i32 = 32;

    match error {
        StoreError::Io { path, source, .. }
            if cfg!(windows) && source.raw_os_error() == Some(ERROR_SHARING_VIOLATION) =>
        {
            let why = "is open in a running process, which idgen cannot interrupt on Windows; stop \
                the processes that use the folder, and try again";
            Remedy::Wait.error(&path.display().to_string(), why)
        }
        error => error,
    }
}

/// Names the process that holds a block, as a server's record would.
fn holder_of(folder: &OpenFolder, block: Block) -> Result<Option<String>, StoreError> {
    if !folder.may_be_held(block)? {
        return Ok(None);
    }

    // Windows refuses to read a locked file. The holder then has this host's name and no process id.
    let bytes = folder.bytes(&lock_name(block)).ok().flatten().unwrap_or_default();
    let held = Holder::from_text(&String::from_utf8_lossy(&bytes));

    let host =
        held.as_ref().and_then(Holder::host).unwrap_or_else(|| host::Holder::this_process().host);
    let process = held.as_ref().and_then(Holder::process);
    Ok(Some(host::Holder { host, process }.to_string()))
}

/// Whether the error says that there is no folder at a path, or a file in its place.
fn is_no_folder(error: &StoreError) -> bool {
    is_missing(error)
        || matches!(error, StoreError::Io { source, .. }
            if source.kind() == io::ErrorKind::NotADirectory)
}
