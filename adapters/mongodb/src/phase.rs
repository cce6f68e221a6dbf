//! Keeps the phase record of a migration in one document, for the instances and the backfill.
//!
//! The document has the fields `phase`, `format` and `record`. Format 1 began without `record`, and
//! programs that read it follow `phase` without any staleness limit. So the document keeps format 1
//! only while an imported record is unconfirmed. Format 2 then stops any such program that is left.

use std::time::Duration;

use idgen_dual::{AsyncPhaseStore, Phase, PhaseError, PhaseRecord};
use mongodb::bson::{Document, doc};
use mongodb::options::{ReadConcern, WriteConcern};

use crate::error::code_of;
use crate::{Error, MongoStore};

const COLLECTION: &str = "idgen_phases";
const UNCONFIRMED_FORMAT: i32 = 1;
const FORMAT: i32 = 2;

/// A primary that has lost its majority would otherwise never answer a linearizable read.
const LONGEST_READ: Duration = Duration::from_secs(5);

const NOT_A_REPLICA_SET: i32 = 123;
const DUPLICATE_KEY: i32 = 11000;

type Cause = Box<dyn std::error::Error + Send + Sync>;

/// The contents of the document.
pub(crate) struct PhaseDocument {
    phase: Phase,
    text: Option<String>,
    /// `None` if the phase was set by a program that knows no record, before or after an import.
    pub(crate) record: Option<PhaseRecord>,
}

impl<O, N> MongoStore<O, N> {
    /// Reads the phase from the collection `idgen_phases`, even if it has not been imported into a
    /// phase record yet. Pass it to `Operator::import_async` in that case.
    ///
    /// # Errors
    /// If the server fails, or the document is missing or has an unknown format.
    pub async fn phase(&self) -> Result<Phase, Error> {
        let document = self.phase_document().await?;
        Ok(document.ok_or(Error::Phase(PhaseError::Missing))?.phase)
    }

    pub(crate) async fn phase_document(&self) -> Result<Option<PhaseDocument>, Error> {
        let collection = self.on_primary(COLLECTION);
        let find = || collection.find_one(doc! { "_id": &self.name }).max_time(LONGEST_READ);

        // With a weaker read concern, a primary that was just replaced could return an old phase.
        let found = match find().read_concern(ReadConcern::linearizable()).await {
            // A standalone server cannot be replaced.
            Err(error) if code_of(&error.kind) == Some(NOT_A_REPLICA_SET) => find().await?,
            outcome => outcome?,
        };
        found.map(|document| PhaseDocument::parse(&document)).transpose()
    }

    /// Stores the first record. Returns `false` if there already is one.
    async fn insert_record(&self, record: PhaseRecord, text: &str) -> Result<bool, Error> {
        match self.phase_document().await? {
            Some(PhaseDocument { record: Some(_), .. }) => Ok(false),
            Some(stored) if record.is_imported() && record.phase() == stored.phase => {
                self.replace_document(stored.phase, stored.text.as_deref(), record, text).await
            }
            Some(PhaseDocument { phase, .. }) => Err(Error::Invalid(format!(
                "the migration {} is already in {phase}; call `Operator::import` with that phase",
                self.name
            ))),
            None => {
                let mut document = doc! { "_id": &self.name };
                document.extend(fields(record, text));
                let collection = self.on_primary(COLLECTION);
                match collection.insert_one(document).write_concern(WriteConcern::majority()).await
                {
                    Err(error) if code_of(&error.kind) == Some(DUPLICATE_KEY) => Ok(false),
                    outcome => Ok(outcome.map(|_| true)?),
                }
            }
        }
    }

    /// Stores the record if the document still has the phase and the text that were read.
    async fn replace_document(
        &self,
        read_phase: Phase,
        read_text: Option<&str>,
        record: PhaseRecord,
        text: &str,
    ) -> Result<bool, Error> {
        let collection = self.on_primary(COLLECTION);
        let write = collection.update_one(
            doc! { "_id": &self.name, "phase": read_phase.name(), "record": read_text },
            doc! { "$set": fields(record, text) },
        );
        Ok(write.write_concern(WriteConcern::majority()).await?.matched_count == 1)
    }
}

impl<O, N> AsyncPhaseStore for MongoStore<O, N> {
    async fn read_phase(&mut self) -> Result<Option<String>, Cause> {
        match self.phase_document().await? {
            Some(PhaseDocument { text, record: Some(_), .. }) => Ok(text),
            _ => Ok(None),
        }
    }

    async fn replace_phase(&mut self, read: Option<&str>, text: &str) -> Result<bool, Cause> {
        let record: PhaseRecord = text.parse()?;
        let before = read.map(str::parse::<PhaseRecord>).transpose()?;
        if precedes_first_step(before.unwrap_or(record)) {
            self.refuse_exchanged_paths().await?;
        }

        Ok(match before {
            Some(before) => self.replace_document(before.phase(), read, record, text).await?,
            None => self.insert_record(record, text).await?,
        })
    }
}

impl PhaseDocument {
    fn parse(document: &Document) -> Result<Self, Error> {
        let error = |problem| Error::in_document(COLLECTION, document, problem);
        if !matches!(document.get_i32("format"), Ok(UNCONFIRMED_FORMAT | FORMAT)) {
            return Err(error(format!(
                "the format is not {UNCONFIRMED_FORMAT} or {FORMAT}; use a newer idgen-mongodb"
            )));
        }

        let name = document.get_str("phase").unwrap_or_default();
        let phase = name.parse::<Phase>().map_err(|unknown| error(unknown.to_string()))?;
        let text = document.get_str("record").ok();
        let record = text.map(str::parse::<PhaseRecord>).transpose().map_err(Error::Phase)?;

        // If `phase` was changed alone, instances that follow the record must stop.
        let record = record.filter(|record| record.phase() == phase);
        Ok(Self { phase, text: text.map(str::to_owned), record })
    }
}

/// Returns `true` if the record was created in `planned`, and has never moved.
pub(crate) fn precedes_first_step(record: PhaseRecord) -> bool {
    record.version() == 1 && !record.is_imported()
}

fn fields(record: PhaseRecord, text: &str) -> Document {
    let format = if record.is_unconfirmed() { UNCONFIRMED_FORMAT } else { FORMAT };
    doc! { "phase": record.phase().name(), "format": format, "record": text }
}
