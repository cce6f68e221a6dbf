//! What the operator should know before a migration begins.
//!
//! Parsed text: the CLI's `migrate/overview.rs` splits a finding into its fact and its advice at
//! the first ": ", and the facts of an `unlinked` finding at "; ".

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::check::{
    CASCADES, COLUMN_ORDER, CONVERSION, DEFERRED_KEY, LATE, LOCKED, LOOKUP, LOST, ON_UPDATE, ORM,
    OUTLYING, OUTSIDE, REUSE, ROWID, Rule, SHARED_IDS, TIMES, TYPES, UNLINKED,
};

/// A problem or a notable fact that was found while planning a migration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// How serious the finding is.
    pub risk: Risk,
    /// What was found, and what follows from it.
    pub what: String,
    /// The name by which the operator can accept the finding. Empty unless the finding stops the
    /// migration.
    #[serde(default)]
    pub name: String,
}

impl Finding {
    /// The names of all findings that can be accepted.
    pub const ACCEPTABLE: &[&str] = &[
        LOST,
        OUTSIDE,
        LOCKED,
        ON_UPDATE,
        CASCADES,
        LATE,
        OUTLYING,
        UNLINKED,
        TYPES,
        CONVERSION,
        ROWID,
        REUSE,
        ORM,
        TIMES,
        LOOKUP,
        SHARED_IDS,
        COLUMN_ORDER,
        DEFERRED_KEY,
    ];

    /// Whether the migration cannot begin even if the operator accepts the finding.
    #[must_use]
    pub fn is_firm(&self) -> bool {
        Rule::Firm.applies_to(&self.name)
    }

    /// Something that the operator only needs to know.
    pub(crate) fn note(what: impl Into<String>) -> Self {
        Self { risk: Risk::Note, what: what.into(), name: String::new() }
    }

    /// Something that the operator has to do.
    pub(crate) fn care(what: impl Into<String>) -> Self {
        Self { risk: Risk::Care, what: what.into(), name: String::new() }
    }

    /// A finding that stops the migration until its cause is removed, or until the operator accepts
    /// `name`.
    pub(crate) fn stop(name: &str, what: impl Into<String>) -> Self {
        let is_known = Rule::Firm.applies_to(name) || Rule::Finding.applies_to(name);
        debug_assert!(is_known, "{name} is not listed as a finding");
        Self { risk: Risk::Stop, what: what.into(), name: name.into() }
    }
}

/// Writes [`what`](Finding::what).
impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.what)
    }
}

/// How serious a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Risk {
    /// For information.
    Note,
    /// The operator has something to do.
    Care,
    /// The migration does not begin until the cause is removed or the finding is accepted by name.
    Stop,
}
