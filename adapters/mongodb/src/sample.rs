//! Notices that the paths of an old and a new id are exchanged, from a sample of the documents.
//!
//! The backfill would take each such reference for a cleared one, and erase it. Only before the
//! first step is a lone new id evidence of that mistake, because no instance has written one yet.

use mongodb::bson::{Document, doc};

use crate::error::{code_of, warn};
use crate::fields::Paths;
use crate::path::Path;
use crate::phase::precedes_first_step;
use crate::{Error, MongoStore};

const SAMPLED_DOCUMENTS: i32 = 1000;
const UNAUTHORIZED: i32 = 13;

impl<O, N> MongoStore<O, N> {
    pub(crate) async fn refuse_exchanged_paths(&self) -> Result<(), Error> {
        match self.check_samples().await {
            // An operator may only have privileges to change the phase, or to create indexes.
            Err(Error::Driver(error)) if code_of(&error.kind) == Some(UNAUTHORIZED) => {
                warn(&format!(
                    "cannot check whether the paths of old and new ids are exchanged: {}",
                    error.kind
                ));
                Ok(())
            }
            outcome => outcome,
        }
    }

    async fn check_samples(&self) -> Result<(), Error> {
        let has_begun = match self.phase_document().await? {
            Some(document) => !document.record.is_some_and(precedes_first_step),
            None => false,
        };
        if !has_begun {
            for fields in Vec::from_iter(self.all_fields()) {
                self.check_sample(&fields.paths).await?;
            }
        }
        Ok(())
    }

    async fn check_sample(&self, paths: &Paths) -> Result<(), Error> {
        let stages = [
            doc! { "$sample": { "size": SAMPLED_DOCUMENTS } },
            doc! { "$project": paths.projection() },
        ];
        // The server samples a small collection by sorting it.
        let mut sample =
            self.on_primary(&paths.collection).aggregate(stages).allow_disk_use(true).await?;

        let mut has_new_ids = false;
        while sample.advance().await? {
            let document = sample.deserialize_current()?;
            if has_value(paths, &paths.old, &document) {
                return Ok(());
            }
            has_new_ids |= has_value(paths, &paths.new, &document);
        }
        if !has_new_ids {
            return Ok(());
        }

        let [old, new] = [&paths.old, &paths.new].map(|field| paths.for_update(field));
        Err(Error::Invalid(format!(
            "the migration {} has not begun, but a sample of {} has new ids in {new} and no old id \
             in {old}; pass `Fields::new` the path of the old id first, and check the spelling of \
             that path and of the migration's name",
            self.name, paths.collection
        )))
    }
}

/// Returns whether the field has a value. Values of unexpected types along the path are ignored
/// here, because a backfill pass reports them later.
fn has_value(paths: &Paths, field: &Path, document: &Document) -> bool {
    let holders = paths.holders(document).unwrap_or_default();
    holders.into_iter().any(|holder| matches!(field.get(holder), Ok(Some(_))))
}
