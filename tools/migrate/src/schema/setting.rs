//! The settings that a new column inherits from its old one, on PostgreSQL.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// A setting of a column, apart from its type, its default and NOT NULL.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Setting {
    Comment,
    StatisticsTarget,
    /// An option such as `n_distinct`.
    Option(String),
    /// `grantee` is quoted for SQL. The value is empty, or `WITH GRANT OPTION`.
    Privilege {
        privilege: String,
        grantee: String,
    },
}

/// The settings that a column has, with their values.
pub(crate) type Settings = BTreeMap<Setting, String>;

impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Comment => write!(f, "the comment"),
            Self::StatisticsTarget => write!(f, "the statistics target"),
            Self::Option(name) => write!(f, "the option {name}"),
            Self::Privilege { privilege, grantee } => {
                write!(f, "the right {privilege} for {grantee}")
            }
        }
    }
}
