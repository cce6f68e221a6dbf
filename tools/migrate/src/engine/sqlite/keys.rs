//! The keys of the properties that only the code for SQLite uses.

use crate::schema::property::{Flag, Key, Whole};

/// The database stores strings in UTF-16.
pub(crate) const UTF16: Key<Whole, Flag> = Key::stored("utf-16");
