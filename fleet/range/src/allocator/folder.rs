//! Looks for a sequence in the machine's state folder before another store creates it.
//!
//! A program may begin with the folder, and later be given a server without `idgen store move`. Its
//! sequences would then begin at 1 again on that server.

use super::Allocator;
use crate::error::Error;
use crate::file::FileSequences;
use crate::name::key;
use crate::record::{Decoded, History, Record, STORE_KEY, Seal, decode};
use crate::store::SequenceStore;
use crate::stride::Stride;

impl Allocator {
    /// Fails if a new sequence could repeat numbers of the folder's sequence of the same name.
    /// `first` is the first number if the operator or the program has chosen it. It is `None` for
    /// the default, which says nothing about the folder's numbers.
    pub(crate) fn check_folder(&self, name: &str, first: Option<u64>) -> Result<(), Error> {
        let Some(path) = &self.folder else { return Ok(()) };
        let folder = FileSequences::new(path);
        let entry = match folder.read(&key(name)) {
            Ok(entry) => entry,
            Err(error) => return folder.tolerate(error),
        };
        let in_folder = |next| Error::InFolder { name: name.into(), folder: path.clone(), next };

        let decoded = decode::<Record>(&entry);
        let was_never_used = matches!(decoded, Ok(Decoded::Missing)) && !entry.was_removed;
        if was_never_used || has_moved(&folder) {
            return Ok(());
        }

        let old = match decoded {
            Ok(Decoded::Intact(old)) if !old.kind.reuses_numbers() => old,
            // The record was removed or is unreadable, or the sequence reuses its numbers. There is
            // no way to know which numbers are unused, so the operator must choose one.
            _ => return if first.is_some() { Ok(()) } else { Err(in_folder(None)) },
        };

        let stride = self.options.stride.unwrap_or(Stride::ALL);
        if !stride.overlaps(old.stride()) {
            // For example, the folder issues odd numbers and this store even ones.
            return Ok(());
        }

        // A sequence is stopped if its store may have lost writes. It may then have issued `next`
        // and an unknown count of further numbers. So `first` must be greater than `next`, and the
        // error suggests no number.
        let is_stopped = old.history.stopped;
        let least = if is_stopped { old.next.saturating_add(1) } else { old.next };
        let begins_above_folder = first.is_some_and(|first| first >= least);
        if !begins_above_folder {
            let suggestion = if is_stopped { None } else { Some(old.next) };
            return Err(in_folder(suggestion));
        }

        // If the folder issued only odd numbers, another store may have issued even ones above
        // `first`. So the new stride must have no numbers that the old one left to other stores.
        old.check_stride(stride)
    }
}

/// Whether `idgen store move` has copied all sequences of the folder to another store. A failed read
/// counts as no move, so that the folder's numbers stay protected.
fn has_moved(folder: &FileSequences) -> bool {
    let own = folder.read(STORE_KEY).and_then(|entry| History::from_entry(&entry));
    matches!(own, Ok(Some(History { seal: Some(Seal::Copied), .. })))
}
