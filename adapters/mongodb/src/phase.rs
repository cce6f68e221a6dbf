//! Keeps the phase of a migration in one document, for the instances and the backfill.

use idgen_dual::{Phase, PhaseError};
use mongodb::bson::{Document, doc};
use mongodb::options::WriteConcern;

use crate::error::code_of;
use crate::{Error, MongoStore};

const COLLECTION: &str = "idgen_phases";
const FORMAT: i32 = 1;
const DUPLICATE_KEY: i32 = 11000;

impl<O, N> MongoStore<O, N> {
    /// Reads the phase from the collection `idgen_phases`. It is `planned` until the first
    /// [`set_phase`](Self::set_phase). Each instance polls this, and passes it to
    /// `Dual::try_set_phase`.
    ///
    /// # Errors
    /// If the server fails, or the document is not one that this version has written.
    pub async fn phase(&self) -> Result<Phase, Error> {
        let Some(record) = self.phase_record().await? else { return Ok(Phase::Planned) };
        let error = |problem| Error::in_document(COLLECTION, &record, problem);
        if record.get_i32("format").ok() != Some(FORMAT) {
            return Err(error(format!("the format is not {FORMAT}; use a newer idgen-mongodb")));
        }
        let name = record.get_str("phase").unwrap_or_default();
        name.parse::<Phase>().map_err(|unknown| error(unknown.to_string()))
    }

    /// Records the next phase, or the one that a rollback leads to. Recording the current phase
    /// again does nothing.
    ///
    /// First wait until all instances are in the current phase, and run a clean pass if
    /// [`Phase::needs_clean_pass`] says so. This method can check neither.
    ///
    /// # Errors
    /// If the server fails, or if the change would skip a phase or leave `contracted`. The first
    /// call also fails if [two paths are exchanged](Self::check), so name all fields before it.
    pub async fn set_phase(&self, to: Phase) -> Result<(), Error> {
        self.refuse_exchanged_paths().await?;
        loop {
            let from = self.phase().await?;
            if ![Some(from), from.next(), from.previous()].contains(&Some(to)) {
                return Err(Error::Phase(PhaseError::Unreachable { from, to }));
            }

            // If another operator has changed the phase since, the upsert collides with the record.
            let collection = self.on_primary(COLLECTION);
            let write = collection.update_one(
                doc! { "_id": &self.name, "phase": from.name() },
                doc! { "$set": { "phase": to.name(), "format": FORMAT } },
            );
            match write.upsert(true).write_concern(WriteConcern::majority()).await {
                Err(error) if code_of(&error.kind) == Some(DUPLICATE_KEY) => {}
                outcome => return Ok(outcome.map(drop)?),
            }
        }
    }

    pub(crate) async fn phase_record(&self) -> Result<Option<Document>, Error> {
        Ok(self.on_primary(COLLECTION).find_one(doc! { "_id": &self.name }).await?)
    }
}
