//! What may go wrong in each phase.

use std::fmt;

use serde::Serialize;

use crate::Phase;
use crate::engine::Facts;
use crate::schema::Plan;

/// What may go wrong while a phase is entered, and while it lasts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Hazard {
    /// How serious it would be.
    pub grade: Grade,
    /// What may happen.
    pub what: &'static str,
}

/// How serious a risk is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Grade {
    /// A rollback repairs everything at once.
    Low,
    /// The system may get slower, or may refuse writes that it used to accept.
    Medium,
    /// All clients wait for a while, or the migration cannot go back.
    High,
}

impl fmt::Display for Hazard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let grade = match self.grade {
            Grade::Low => "low",
            Grade::Medium => "medium",
            Grade::High => "high",
        };
        write!(f, "{grade}: {}", self.what)
    }
}

/// What may go wrong in a phase.
pub(super) fn hazard(phase: Phase, facts: &Facts, plan: &Plan) -> Hazard {
    let widens = plan.widens();
    let copies_tables = plan.table_copies().is_some();
    let one_writer = facts.writes_alone;

    // The first matching arm wins, so the arms go from specific to general: a widening that copies
    // tables, then any widening, then the rest.
    let (grade, what) = match phase {
        Phase::Planned => (Grade::Low, "nothing changes"),
        Phase::Expanded if copies_tables => (
            Grade::Medium,
            "each write is done twice from now on; do not alter or truncate these tables, or drop \
             the user that advances the migration, until it ends",
        ),
        Phase::Constrained if copies_tables => (Grade::Low, "all tables and copies are read"),
        Phase::Contracted if copies_tables => {
            (Grade::High, "all queries switch tables and query plans at once")
        }
        Phase::Backfilling if widens => (Grade::Low, "nothing changes"),
        Phase::Constrained if widens => (Grade::Medium, "building indexes keeps disks busy"),
        Phase::Contracted if widens => {
            (Grade::High, "all queries switch columns and query plans at once")
        }
        Phase::Expanded if facts.inserts_need_names => (Grade::Medium, facts.expanding),
        Phase::Expanded => (Grade::Low, facts.expanding),
        Phase::DualWrite => {
            (Grade::Low, "if an app writes only one id, the triggers fill in the other id")
        }
        Phase::Backfilling => (Grade::Low, "the whole table is read once"),
        Phase::Backfilled if one_writer => (
            Grade::Medium,
            "writers wait for each chunk; use --chunk-rows, --duty or pause to limit the waiting",
        ),
        Phase::Backfilled => (
            Grade::Medium,
            "disks and replicas are busy; use --duty, --max-lag or pause to limit the load",
        ),
        Phase::Constrained if one_writer => (
            Grade::Medium,
            "writers wait while an index is built; triggers refuse references to rows that do not \
             exist",
        ),
        Phase::Constrained => (
            Grade::Medium,
            "building indexes keeps disks busy; triggers refuse references to rows that do not \
             exist",
        ),
        Phase::Verified => (Grade::Low, "all tables are read"),
        Phase::ReadingNew => {
            (Grade::Medium, "lookups switch to the new indexes; shadow reads compare results")
        }
        Phase::Swapped if one_writer => {
            (Grade::High, "no app can write while tables are copied; apps must wait or retry")
        }
        Phase::Swapped => (Grade::High, "all queries switch keys and query plans at once"),
        Phase::OldWritesStopped => (
            Grade::Medium,
            "triggers make up old ids for new rows, and other systems do not know these ids",
        ),
        Phase::Contracted => {
            (Grade::High, "the old ids are gone for good; a table keeps their mapping")
        }
    };
    Hazard { grade, what }
}
