//! Looks for a sequence in the machine's state folder before another store creates it.

use super::Ledger;
use crate::error::Error;
use crate::file::FileSequences;
use crate::name::key;
use crate::record::{Decoded, History, Record, STORE_KEY, Seal, decode};
use crate::store::SequenceStore;
use crate::stride::Stride;

impl Ledger {
    /// Fails if a new sequence could repeat numbers of the folder's sequence of the same name.
    /// `first` is the first number if an operator has chosen it.
    pub(crate) fn check_folder(&self, name: &str, first: Option<u64>) -> Result<(), Error> {
        let Some(path) = &self.folder else { return Ok(()) };
        let folder = FileSequences::new(path);
        // A folder that this process cannot read is not one that it has used.
        let Ok(entry) = folder.read(&key(name)) else { return Ok(()) };
        let in_folder = |next| Error::InFolder { name: name.into(), folder: path.clone(), next };
        match decode::<Record>(&entry) {
            Ok(Decoded::Missing) if !entry.was_removed => Ok(()),
            _ if has_moved(&folder) => Ok(()),
            Ok(Decoded::Intact(old)) if !old.kind.reuses_numbers() => {
                let stride = self.options.stride.unwrap_or(Stride::ALL);
                // A stopped sequence may have issued its stored number.
                let least = old.next.saturating_add(old.history.stopped.into());
                if !stride.overlaps(old.stride()) {
                    Ok(())
                } else if first.is_none_or(|first| first < least) {
                    Err(in_folder((!old.history.stopped).then_some(old.next)))
                } else {
                    old.check_stride(stride)
                }
            }
            _ => first.map(drop).ok_or_else(|| in_folder(None)),
        }
    }
}

fn has_moved(folder: &FileSequences) -> bool {
    let own = folder.read(STORE_KEY).and_then(|entry| History::of(&entry));
    matches!(own, Ok(Some(History { seal: Some(Seal::Copied), .. })))
}
