//! The one error of this crate, and its warnings.

use std::fmt;
use std::io::{self, Write};

use idgen_dual::PhaseError;
use mongodb::bson::{Bson, Document};
use mongodb::error::{ErrorKind, WriteFailure};

/// Why a call failed.
#[derive(Debug)]
#[non_exhaustive]
pub enum Error {
    /// The driver or the server failed.
    Driver(mongodb::error::Error),
    /// The call is wrong: a path, a collection's name or a cursor. The text says how to correct it.
    Invalid(String),
    /// A document has a value of an unexpected type or an id that is not unique, its new id cannot
    /// be made, or the server refused to change it. The document stays as it is.
    Document {
        /// The collection's name.
        collection: String,
        /// The document's `_id`, if the adapter was given it.
        id: Option<Box<Bson>>,
        /// What is wrong, and in which field.
        problem: String,
    },
    /// Without this index, each lookup would read the whole collection.
    MissingIndex {
        /// The collection's name.
        collection: String,
        /// The field that needs the index, with dots.
        field: String,
    },
    /// The phase record is missing or unreadable.
    Phase(PhaseError),
}

impl Error {
    pub(crate) fn in_document(collection: &str, document: &Document, problem: String) -> Self {
        let id = document.get("_id").cloned().map(Box::new);
        Self::Document { collection: collection.into(), id, problem }
    }
}

impl From<mongodb::error::Error> for Error {
    fn from(error: mongodb::error::Error) -> Self {
        Self::Driver(error)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // The driver's own message has the server's whole reply, in hexadecimal digits.
            Self::Driver(error) if code_of(&error.kind).is_some() => error.kind.fmt(f),
            Self::Driver(error) => error.fmt(f),
            Self::Invalid(text) => f.write_str(text),
            Self::Document { collection, id: Some(id), problem } => {
                write!(f, "in the document {id} of {collection}, {problem}")
            }
            Self::Document { collection, id: None, problem } => {
                write!(f, "in a document of {collection}, {problem}")
            }
            Self::MissingIndex { collection, field } => write!(
                f,
                "{collection} has no index for lookups by {field}; call `create_indexes`, or \
                 create one that begins with this field"
            ),
            Self::Phase(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::Driver(error) => error.source(),
            _ => None,
        }
    }
}

/// The server's code for an error.
pub(crate) fn code_of(error: &ErrorKind) -> Option<i32> {
    match error {
        ErrorKind::Command(error) => Some(error.code),
        ErrorKind::Write(WriteFailure::WriteError(error)) => Some(error.code),
        ErrorKind::Write(WriteFailure::WriteConcernError(error)) => Some(error.code),
        _ => None,
    }
}

/// Prints a warning on standard error. Unlike `eprintln!`, it does not panic if that is closed.
pub(crate) fn warn(text: &str) {
    _ = writeln!(io::stderr(), "idgen: {text}");
}
