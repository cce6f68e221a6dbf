//! Computes how many bytes an id takes in a database. The figures in `sizes.tsv` are measured by
//! `scripts/index-sizes`.

use idgen_core::layout::Layout;
use serde::Serialize;

use crate::candidate::Candidate;
use crate::load::{Database, Load};

const SIZES: &str = include_str!("sizes.tsv");

/// How a database stores an id, and in which order new ids arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Key {
    /// An increasing integer of 8 bytes.
    Integer,
    /// 16 bytes, inserted in increasing order.
    OrderedBytes,
    /// 16 random bytes.
    RandomBytes,
    /// An increasing integer as 19 digits.
    DecimalText,
    /// A ULID as 26 characters.
    Base32Text,
    /// An increasing UUID as 36 characters.
    OrderedText,
    /// A random UUID as 36 characters.
    RandomText,
}

/// The storage that one id takes, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Size {
    /// The size of the id itself, in its row.
    pub value: f64,
    /// The additional size of the id's entry in the primary key's index.
    pub primary_index: f64,
    /// The size of one foreign key: a copy of the id, plus its entry in a secondary index.
    pub reference: f64,
}

impl Key {
    pub(crate) const ALL: [Self; 7] = [
        Self::Integer,
        Self::OrderedBytes,
        Self::RandomBytes,
        Self::DecimalText,
        Self::Base32Text,
        Self::OrderedText,
        Self::RandomText,
    ];

    pub(crate) fn for_candidate(candidate: &Candidate) -> Self {
        match (candidate.is_wide(), candidate.layout().is_some_and(Layout::is_time_ordered)) {
            (false, _) => Self::Integer,
            (true, true) => Self::OrderedBytes,
            (true, false) => Self::RandomBytes,
        }
    }

    /// The name in `sizes.tsv`, and a description for people.
    pub(crate) fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Integer => ("integer", "8-byte integer"),
            Self::OrderedBytes => ("ordered-bytes", "16 bytes, in order"),
            Self::RandomBytes => ("random-bytes", "16 bytes, random"),
            Self::DecimalText => ("decimal-text", "19 digits as text"),
            Self::Base32Text => ("base32-text", "ULID as text"),
            Self::OrderedText => ("ordered-text", "UUIDv7 as text"),
            Self::RandomText => ("random-text", "UUIDv4 as text"),
        }
    }

    /// The measured size of this key in a database.
    #[must_use]
    pub fn size(self, database: Database) -> Size {
        let row = SIZES.lines().find_map(|line| {
            let (name, rest) = line.split_once('\t')?;
            if name.parse() == Ok(database) { rest.strip_prefix(self.names().0) } else { None }
        });
        let mut cells = row.unwrap_or_default().split_whitespace().flat_map(str::parse);
        let [value, tree, secondary] = [(); 3].map(|()| cells.next().unwrap_or(f64::NAN));

        // `tree` is the measured size of an entry in the primary key's B-tree. InnoDB and SQLite
        // store the row itself in that tree, so subtract `value` to avoid counting it twice.
        let primary_index = if database == Database::Postgres { tree } else { tree - value };
        Size { value, primary_index, reference: value + secondary }
    }

    /// The bytes of one id with all its references, in all copies of the database.
    pub(crate) fn bytes_per_id(self, load: &Load) -> f64 {
        let size = self.size(load.database);
        (size.value + size.primary_index + load.references * size.reference) * load.copies as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_key_is_measured_in_every_database() {
        for database in [Database::Postgres, Database::MariaDb, Database::Sqlite] {
            for size in Key::ALL.map(|key| key.size(database)) {
                assert!(size.value >= 8.0 && size.primary_index > 0.0, "{database}: {size:?}");
                assert!(size.reference > 2.0 * size.value, "{database}: {size:?}");
            }
        }
    }
}
