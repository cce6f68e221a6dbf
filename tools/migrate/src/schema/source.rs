//! Describes the database counter, such as a sequence, that generates the values of a key.

use serde::{Deserialize, Serialize};

use crate::session::Engine;

/// A numeric key column, and the database counter that generates its values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CountedKey {
    /// The database's kind.
    pub engine: Engine,
    /// The table, as the engine quotes it.
    pub table: String,
    /// The table's name, without schema or quotes.
    pub name: String,
    /// The key, as the engine quotes it.
    pub key: String,
    /// The counter.
    pub counter: Counter,
}

/// The mechanism by which the database generates the values of a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Counter {
    /// A sequence that the key's default reads.
    Sequence {
        /// The sequence's name, as the engine quotes it.
        name: String,
        /// The key's default.
        default: String,
    },
    /// A sequence of PostgreSQL that belongs to an identity column.
    Identity {
        /// The sequence's name, as the engine quotes it.
        name: String,
        /// Whether the column was GENERATED ALWAYS, and so refused numbers from clients.
        always: bool,
    },
    /// MariaDB's AUTO_INCREMENT.
    AutoIncrement,
    /// SQLite's AUTOINCREMENT.
    Rowid,
}
