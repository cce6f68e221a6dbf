//! Sends many writes in one request.
//!
//! The driver's `bulk_write` needs MongoDB 8.0, so this module runs the `update` command itself.
//! For a raw command, the driver sends no write concern, ignores write errors, and does not retry.

use mongodb::Database;
use mongodb::bson::raw::{RawArrayBuf, RawDocumentBuf};
use mongodb::bson::{self, Document, rawdoc};
use mongodb::error::{ErrorKind, WriteConcernError, WriteError, WriteFailure};
use mongodb::options::{Acknowledgment, ReadPreference, WriteConcern};
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::encoding::{bytes_of, requests};
use crate::entry::Location;
use crate::error::code_of;
use crate::write::Write;

/// After a failover, the second attempt can still reach the former primary. Only its error makes
/// the driver look for the new primary, so a third attempt is needed.
const ATTEMPTS: u32 = 3;

/// The error codes for a primary that has changed, is shutting down, or is unreachable.
const RETRYABLE: [i32; 12] = [6, 7, 89, 91, 189, 262, 9001, 10107, 11600, 11602, 13435, 13436];

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Reply {
    /// The number of writes whose condition held.
    n: u64,
    #[serde(default)]
    write_errors: Vec<FailedWrite>,
    write_concern_error: Option<WriteConcernError>,
}

#[derive(Deserialize)]
struct FailedWrite {
    index: usize,
    #[serde(flatten)]
    error: WriteError,
}

/// Sends writes to one collection, and returns how many met their conditions.
pub(crate) async fn update(
    database: &Database,
    collection: &str,
    writes: Vec<(&Location, Write)>,
) -> Result<u64, Error> {
    let mut statements = Vec::new();
    for (location, write) in writes {
        statements.push((location, raw(&write.statement())?));
    }

    let mut count = 0;
    for request in requests(statements, |(_, statement)| statement.as_bytes().len()) {
        let (locations, updates): (Vec<_>, Vec<_>) = request.into_iter().unzip();
        let command = command(database, collection, updates)?;
        // Retrying is safe: if a write was already applied, its condition no longer holds.
        for attempt in 1..=ATTEMPTS {
            match send(database, command.clone(), &locations).await {
                Err(Error::Driver(error)) if attempt < ATTEMPTS && is_retryable(&error.kind) => {}
                outcome => {
                    count += outcome?;
                    break;
                }
            }
        }
    }
    Ok(count)
}

/// The error for a write that the server refuses, for example by a validator.
pub(crate) fn refusal(location: &Location, error: &WriteError) -> Error {
    location.error(format!("the server refuses the ids: {}", error.message))
}

fn command(
    database: &Database,
    collection: &str,
    updates: Vec<RawDocumentBuf>,
) -> Result<RawDocumentBuf, Error> {
    let updates = RawArrayBuf::from_iter(updates);

    let concern = database.write_concern().filter(|concern| **concern != WriteConcern::default());
    let Some(concern) = concern else {
        return Ok(rawdoc! { "update": collection, "updates": updates, "ordered": false });
    };
    if concern.w == Some(Acknowledgment::Nodes(0)) && concern.journal != Some(true) {
        return Err(Error::Invalid(
            "with w=0, the server reports no failed writes; use w=majority".into(),
        ));
    }
    let concern =
        concern.serialize(bson::Serializer::new()).map_err(mongodb::error::Error::from)?;
    let concern = raw(concern.as_document().unwrap_or(&Document::new()))?;
    Ok(rawdoc! {
        "update": collection, "updates": updates, "ordered": false, "writeConcern": concern,
    })
}

async fn send(
    database: &Database,
    command: RawDocumentBuf,
    locations: &[&Location],
) -> Result<u64, Error> {
    let reply = database
        .run_raw_command(command)
        .selection_criteria(ReadPreference::Primary.into())
        .await?;
    let reply = Reply::deserialize(bson::Deserializer::new(reply.into()))
        .map_err(mongodb::error::Error::from)?;

    let of_driver = |failure| Error::Driver(ErrorKind::Write(failure).into());
    if let Some(FailedWrite { index, error }) = reply.write_errors.into_iter().next() {
        return Err(match locations.get(index) {
            Some(location) if !RETRYABLE.contains(&error.code) => refusal(location, &error),
            _ => of_driver(WriteFailure::WriteError(error)),
        });
    }
    match reply.write_concern_error {
        Some(error) => Err(of_driver(WriteFailure::WriteConcernError(error))),
        None => Ok(reply.n),
    }
}

fn is_retryable(error: &ErrorKind) -> bool {
    matches!(error, ErrorKind::Io(_) | ErrorKind::ConnectionPoolCleared { .. })
        || code_of(error).is_some_and(|code| RETRYABLE.contains(&code))
}

fn raw(document: &Document) -> Result<RawDocumentBuf, Error> {
    Ok(RawDocumentBuf::from_bytes(bytes_of(document)?).map_err(mongodb::error::Error::from)?)
}
