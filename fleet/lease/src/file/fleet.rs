//! A state folder as an operator sees it: its notes, and all its namespaces.

use std::io;
use std::path::PathBuf;

use idgen_core::{Name, UnixTime};
use serde::{Deserialize, Serialize};

use super::disk::Disk;
use super::folders::{OpenFolder, is_missing, is_unreadable, lock_name, record_name};
use super::holder::Holder;
use super::namespace::{LOCK, RECORD};
use super::record::{NamespaceRecord, Record, Stored};
use super::store::FileStore;
use crate::fleet::{Contents, Fleet, Records};
use crate::remote::{self, Node};
use crate::{Block, Store, StoreError, holder};

/// The subfolder for notes. No namespace has this name, because their names contain no dot.
const NOTES: &str = "fleet.d";

/// The contents of a note's file.
#[derive(Deserialize, Serialize)]
struct Note {
    format: u32,
    text: String,
}

impl Stored for Note {}

impl<D: Disk> FileStore<D> {
    /// Opens the subfolder `name` in each of the store's folders that has it.
    fn existing(&self, name: &str) -> Result<Vec<OpenFolder>, StoreError> {
        let opened = self.roots().map(|root| OpenFolder::open(&*self.disk, root.join(name)));
        opened.filter(|opened| !opened.as_ref().is_err_and(is_no_folder)).collect()
    }

    /// Adds the records and the holders of one folder to `nodes`. A damaged record is left out: the
    /// store's reach covers its windows.
    fn read_nodes(&self, folder: &OpenFolder, nodes: &mut Vec<Node>) -> Result<(), StoreError> {
        for block in folder.blocks(".json")? {
            let record = match folder.read::<Record>(&record_name(block)) {
                Ok(Some(record)) => record,
                Err(error) if !is_unreadable(&error) => return Err(error),
                _ => continue,
            };
            let holder = holder_of(folder, block);
            let (stamp, mark, term) = (holder.is_some().into(), record.mark, record.term);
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
        self.folder().display().to_string()
    }

    fn label(&self) -> String {
        format!("{}:{}", holder::Holder::here().host, self.place())
    }

    fn wall(&self) -> UnixTime {
        self.clock().wall()
    }

    fn note(&self, key: &str) -> Result<Option<String>, StoreError> {
        let mut found = Ok(None);
        for folder in self.existing(NOTES)? {
            match folder.read::<Note>(&format!("{key}.json")) {
                Ok(Some(note)) => return Ok(Some(note.text)),
                Ok(None) => {}
                // The copy in the second folder may be intact.
                Err(error) => found = Err(error),
            }
        }
        found
    }

    fn replace_note(&self, key: &str, old: Option<&str>, new: &str) -> Result<bool, StoreError> {
        let folders = self.roots().map(|root| OpenFolder::create(&*self.disk, root.join(NOTES)));
        let folders: Vec<_> = folders.collect::<Result<_, _>>()?;
        let _lock = folders[0].wait_for_lock("notes.lock", &**self.clock())?;
        if self.note(key)?.as_deref() != old {
            return Ok(false);
        }
        let note = Note { format: 1, text: new.into() };
        // The first folder is read first, so it is written last.
        for folder in folders.iter().rev() {
            folder.put(&format!("{key}.new"), &format!("{key}.json"), &note, || Ok(()))?;
        }
        Ok(true)
    }

    fn namespaces(&self) -> Result<Vec<Name>, StoreError> {
        let mut names = Vec::new();
        for root in self.roots().map(PathBuf::from) {
            match OpenFolder::open(&*self.disk, root) {
                Err(error) if is_missing(&error) => {}
                root => names.extend(root?.names()?),
            }
        }
        names.sort_unstable();
        names.dedup();
        let mut namespaces = Vec::new();
        for name in names.iter().filter_map(|name| Name::try_new(name).ok()) {
            for folder in self.existing(name.as_str())? {
                if folder.names()?.iter().any(|file| file == RECORD) {
                    namespaces.push(name);
                    break;
                }
            }
        }
        Ok(namespaces)
    }

    fn contents(&self, namespace: Name) -> Result<Option<Contents>, StoreError> {
        let (mut realm, mut reach, mut nodes) = (None, self.longest_window(), Vec::new());
        for folder in self.existing(namespace.as_str())? {
            if let Some(record) = folder.read::<NamespaceRecord>(RECORD)? {
                realm = Some(record.charter.describe());
                reach = reach.max(record.longest_window());
            }
            self.read_nodes(&folder, &mut nodes)?;
        }
        // Of a block's two copies, keep the one with the greater mark.
        nodes.sort_unstable_by_key(|node| (node.block(), core::cmp::Reverse(node.record.mark)));
        nodes.dedup_by_key(|node| node.block());
        let (margins, now, last_loss) = (None, self.clock().wall(), None);
        Ok(realm.map(|realm| Contents { realm, margins, now, reach, last_loss, nodes }))
    }

    /// A holder checks its lock file before each write, so this takes all lock files away. It also
    /// cancels the writes that have passed that check.
    fn fence(&self, namespace: Name, fleet: &Fleet) -> Result<(), StoreError> {
        let (folders, clock) = (self.existing(namespace.as_str())?, &**self.clock());
        let Some(first) = folders.first() else { return Ok(()) };
        let _lock = first.wait_for_lock(LOCK, clock)?;
        for folder in &folders {
            if let Some(record) = folder.read::<NamespaceRecord>(RECORD)? {
                folder.put_namespace(&record.fenced(fleet.restricts()), clock)?;
            }
        }
        for folder in &folders {
            for block in folder.blocks(".lock")? {
                folder.rename_if_exists(&lock_name(block), "lock.void")?;
            }
            folder.void_drafts(|_| true)?;
        }
        Ok(())
    }
}

/// Names the process that holds a block, as a server's record would.
fn holder_of(folder: &OpenFolder, block: Block) -> Option<String> {
    folder.is_locked(&lock_name(block)).ok()?.then_some(())?;
    let text = String::from_utf8(folder.bytes(&lock_name(block)).ok()??).ok()?;
    let held = Holder::from_text(&text)?;
    let host = held.host().unwrap_or_else(|| holder::Holder::here().host);
    Some(holder::Holder { host, process: held.process() }.to_string())
}

/// Whether the error says that there is no folder at a path, or a file in its place.
fn is_no_folder(error: &StoreError) -> bool {
    is_missing(error)
        || matches!(error, StoreError::Io { source, .. }
            if source.kind() == io::ErrorKind::NotADirectory)
}
