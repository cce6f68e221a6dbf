//! The audit trail records what each operator did and when, and the results of all checks.
//!
//! Stored text: the event and the detail of every `Note`, wherever it is built. The gates and
//! `status` read old entries, and scripts read them in `status --json`.

use serde::{Deserialize, Serialize};

use super::{format, is_prepared};
use crate::options::Options;
use crate::schema::Plan;
use crate::session::Session;
use crate::{Error, Phase};

/// Separates the two phases in the event of a phase change, as in `reading-new -> swapped`.
// Stored text: `Entry::enters` recognises a phase change by it.
const PHASE_SEPARATOR: &str = " -> ";

/// The event of `idgen migrate forget`.
// Stored text: `forgotten` finds the entry by it.
const FORGOTTEN: &str = "forgotten";

/// The event of a declaration after `idgen migrate forget`.
// Stored text: `forgotten` finds the entry by it.
const REVISED: &str = "declared after it was forgotten";

/// An entry of the audit trail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Entry {
    /// When the entry was written, in Unix milliseconds. The time comes from the database, because
    /// the clocks of two operators may differ.
    pub at_millis: i64,
    /// The operator.
    pub who: String,
    /// What the operator did.
    pub event: String,
    /// Details of the event, which may be empty. The results of checks and steps are JSON.
    pub detail: String,
}

impl Entry {
    /// Whether this entry records a change into the phase `to`: see [`Note::phase_change`].
    pub(crate) fn enters(&self, to: Phase) -> bool {
        let Some((before, after)) = self.event.split_once(PHASE_SEPARATOR) else { return false };
        after == to.name() && Phase::ALL.iter().any(|phase| phase.name() == before)
    }
}

/// An entry that is to be written. It gets its time from the database.
pub(crate) struct Note {
    who: String,
    event: String,
    detail: String,
}

impl Note {
    /// Creates an entry for an action of the operator named in `options`.
    pub(crate) fn new(
        options: &Options,
        event: impl Into<String>,
        detail: impl Into<String>,
    ) -> Self {
        Self { who: options.who.clone(), event: event.into(), detail: detail.into() }
    }

    /// Creates the entry for a completed advance or rollback.
    pub(crate) fn phase_change(options: &Options, from: Phase, to: Phase, detail: String) -> Self {
        Self::new(options, format!("{from}{PHASE_SEPARATOR}{to}"), detail)
    }

    /// Creates the last entry of a migration. [`forgotten`] reads `plan` from it.
    pub(crate) fn forgotten(options: &Options, plan: Option<&Plan>) -> Result<Self, Error> {
        let detail = plan.map(format::write).transpose()?.unwrap_or_default();
        Ok(Self::new(options, FORGOTTEN, detail))
    }

    /// Creates the entry that replaces the plan of a forgotten migration.
    pub(crate) fn revised(options: &Options, plan: &Plan) -> Result<Self, Error> {
        Ok(Self::new(options, REVISED, format::write(plan)?))
    }
}

/// Appends an entry to the audit trail.
pub(crate) async fn note(session: &mut Session, name: &str, entry: &Note) -> Result<(), Error> {
    let audit = session.sql().own_name("audit");
    let now = session.sql().facts().now;
    let next = format!("SELECT coalesce(max(entry), 0) + 1 FROM {audit} WHERE name = ?");
    let number = session.number(&next, &[name.into()]).await?;

    let sql = format!(
        "INSERT INTO {audit} (name, entry, at_millis, who, event, detail) VALUES (?, ?, {now}, ?, ?, ?)"
    );
    let values = [
        name.into(),
        number.into(),
        entry.who.as_str().into(),
        entry.event.as_str().into(),
        entry.detail.as_str().into(),
    ];
    session.execute(&sql, &values).await.map(drop)
}

/// Returns the names of all migrations, including forgotten ones.
pub(crate) async fn migration_names(session: &mut Session) -> Result<Vec<String>, Error> {
    if !is_prepared(session).await? {
        return Ok(Vec::new());
    }

    let query = format!("SELECT DISTINCT name FROM {}", session.sql().own_name("audit"));
    session.texts(&query).await
}

/// A row of the query in [`trail`].
#[derive(Deserialize)]
struct EntryRow {
    at_millis: i64,
    who: String,
    event: String,
    detail: String,
}

/// The audit trail, the oldest entry first.
pub(crate) async fn trail(session: &mut Session, name: &str) -> Result<Vec<Entry>, Error> {
    let audit = session.sql().own_name("audit");
    let query =
        format!("SELECT at_millis, who, event, detail FROM {audit} WHERE name = ? ORDER BY entry");

    let entry =
        |EntryRow { at_millis, who, event, detail }| Entry { at_millis, who, event, detail };
    Ok(session.rows_as(&query, &[name.into()]).await?.into_iter().map(entry).collect())
}

/// What remains of a migration that was forgotten after its last phase.
pub(crate) enum Forgotten {
    WithPlan(Box<Plan>),
    /// It has no mapping, or its entry in the audit trail holds no plan.
    WithoutPlan,
}

/// Finds the last migration of this name that has ended, if it was forgotten.
pub(crate) async fn forgotten(
    session: &mut Session,
    name: &str,
) -> Result<Option<Forgotten>, Error> {
    if !is_prepared(session).await? {
        return Ok(None);
    }

    // A later migration may have reused the name, and have been forgotten before its end.
    let trail = trail(session, name).await?;
    let Some(end) = trail.iter().rposition(|entry| entry.enters(Phase::Contracted)) else {
        return Ok(None);
    };

    let revised = trail[end..].iter().rfind(|entry| entry.event == REVISED);
    Ok(match revised.or(trail[end..].iter().find(|entry| entry.event == FORGOTTEN)) {
        None => None,
        Some(entry) if entry.detail.is_empty() => Some(Forgotten::WithoutPlan),
        Some(entry) => Some(Forgotten::WithPlan(Box::new(format::read(&entry.detail)?))),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_phase_change_enters_a_phase() {
        for (event, expected) in [
            ("reading-new -> swapped", true),
            ("old-writes-stopped -> swapped", true),
            ("swapped -> reading-new", false),
            ("under way to swapped", false),
            ("dismissed moves.item_id:kind=new -> swapped", false),
        ] {
            let entry = Entry {
                at_millis: 0,
                who: String::new(),
                event: event.into(),
                detail: String::new(),
            };
            assert_eq!(entry.enters(Phase::Swapped), expected, "{event}");
        }
    }
}
