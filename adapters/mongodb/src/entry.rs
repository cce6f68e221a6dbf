//! Reads the records and references of a stored document, as the backfill sees them.

use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;

use idgen_dual::{Old, Stored};
use mongodb::bson::{Bson, Document};

use crate::encoding::key_of;
use crate::fields::Paths;
use crate::{BsonId, Error, Fields};

/// Two id fields in one document. In an array, it stands for all elements that have the same ids.
#[derive(Clone)]
pub struct Location {
    pub(crate) paths: Arc<Paths>,
    /// The document's `_id`, and for a record the fields from which its new id is made.
    pub(crate) document: Arc<Document>,
    /// The stored values of the two ids. A `BsonId` may read more forms than it writes.
    pub(crate) old: Option<Bson>,
    pub(crate) new: Option<Bson>,
}

impl Location {
    /// The document's `_id`.
    pub(crate) fn key(&self) -> &Bson {
        self.document.get("_id").unwrap_or(&Bson::Null)
    }

    pub(crate) fn error(&self, problem: String) -> Error {
        Error::in_document(&self.paths.collection, &self.document, problem)
    }

    pub(crate) fn foreign(&self) -> Error {
        Error::Invalid(format!("{self:?} is not from this store's pages"))
    }
}

impl fmt::Debug for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in the document {}", self.paths, self.key())?;
        match &self.old {
            Some(old) if old != self.key() => write!(f, " (old id {old})"),
            _ => Ok(()),
        }
    }
}

pub(crate) type Entry<O, N> = Stored<Location, O, N>;

/// The ids in a document, or in each element of its arrays. Skips empty pairs. Each location
/// has the top-level fields that `kept` names.
pub(crate) fn entries<O: BsonId, N: BsonId>(
    fields: &Fields<O, N>,
    document: &Document,
    kept: &[String],
) -> Result<Vec<Entry<O, N>>, Error> {
    let paths = &fields.paths;
    let kept = document.iter().filter(|(name, _)| *name == "_id" || kept.contains(name));
    let kept = Arc::new(kept.map(|(name, value)| (name.clone(), value.clone())).collect());

    let read = || {
        let mut entries = Vec::new();
        for holder in paths.holders(document)? {
            let old = paths.old.get(holder)?.cloned();
            let new = paths.new.get(holder)?.cloned();
            if old.is_some() || new.is_some() {
                let location =
                    Location { paths: Arc::clone(paths), document: Arc::clone(&kept), old, new };
                entries.push(Stored { location, ids: fields.ids_in(holder)? });
            }
        }
        Ok(entries)
    };
    read().map_err(|problem| Error::in_document(&paths.collection, document, problem))
}

/// Like `entries`, but fails if two have one old id. One write would give both the same new id.
pub(crate) fn records<O: BsonId, N: BsonId>(
    fields: &Fields<O, N>,
    document: &Document,
    kept: &[String],
) -> Result<Vec<Entry<O, N>>, Error> {
    let records = entries(fields, document, kept)?;
    if records.len() < 2 {
        return Ok(records);
    }

    let mut seen = HashSet::new();
    for record in &records {
        if let Some(Old(id)) = &record.ids.old
            && !seen.insert(key_of(&id.to_bson())?)
        {
            return Err(record.location.error(format!(
                "two records have the old id {} in {}; give each record an old id of its own",
                id.to_bson(),
                fields.paths.for_query(&fields.paths.old)
            )));
        }
    }
    Ok(records)
}

/// Fails if a record has neither id, which usually means that a path is misspelt. If such records
/// were skipped, a pass would wrongly be reported as clean.
pub(crate) fn refuse_record_without_ids(paths: &Paths, document: &Document) -> Result<(), Error> {
    let check = || {
        for holder in paths.holders(document)? {
            let exists = paths.old.parent(holder)?.is_some();
            if exists && paths.old.get(holder)?.is_none() && paths.new.get(holder)?.is_none() {
                let [old, new] = [&paths.old, &paths.new].map(|field| paths.for_query(field));
                return Err(format!(
                    "a record has neither {old} nor {new}; give it an id, or correct the paths"
                ));
            }
        }
        Ok(())
    };
    check().map_err(|problem| Error::in_document(&paths.collection, document, problem))
}
