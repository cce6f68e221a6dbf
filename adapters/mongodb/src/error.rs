//! The one error of this crate.

use std::fmt;

use idgen_dual::PhaseError;
use mongodb::bson::{Bson, Document};

/// Why a call failed.
#[derive(Debug)]
#[non_exhaustive]
pub enum Error {
    /// The driver or the server failed.
    Driver(mongodb::error::Error),
    /// The call is wrong: a path, a collection's name or a cursor. The text says how to correct it.
    Invalid(String),
    /// A document has a value of an unexpected type, or the server refused to change it. The
    /// document stays as it is.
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
    /// No single step leads from the recorded phase to the one that was asked for.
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
