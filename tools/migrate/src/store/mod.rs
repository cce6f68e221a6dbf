//! What the database stores about a migration: its state, the chunks of the backfill, the audit
//! trail, and the reports of the app's instances.
//!
//! **Invariant:** the phase changes only if the stored version is still the one that the operator
//! read. The transaction that changes the phase also writes an entry to the audit trail.

mod format;
mod instances;
mod ledger;
mod trail;

pub(crate) use format::is_about_unique_index;
pub use instances::Instance;
pub(crate) use instances::{Report, instances, report};
pub use ledger::Chunk;
pub(crate) use ledger::{
    chunks, count_edited_rows, delete_chunks_of_pass, finish_chunk, finish_chunk_sql,
    insert_chunk_sql, insert_chunks,
};
pub use trail::Entry;
pub(crate) use trail::{Forgotten, Note, forgotten, migration_names, note, trail};

use serde::{Deserialize, Serialize};

use crate::engine::Dialect;
use crate::schema::Plan;
use crate::session::{Session, Value};
use crate::{Error, Phase};

/// The state of a migration, as the database keeps it.
#[derive(Clone, Debug, PartialEq)]
pub struct MigrationState {
    /// The current phase.
    pub phase: Phase,
    /// A number that grows whenever a phase change begins or ends.
    pub version: i64,
    /// Whether an operator has paused the backfill.
    pub paused: bool,
    /// The plan that the migration follows.
    pub plan: Plan,
    /// The target phase of an advance or a rollback whose steps have begun but not finished:
    ///
    /// - during an advance, the next phase,
    /// - during a rollback, the previous phase,
    /// - while an unfinished advance is being undone, the current phase.
    pub under_way: Option<Phase>,
    /// When the latest phase change began and when it ended, in Unix milliseconds of the database's
    /// clock. Changes that follow each other within a minute count as one.
    pub steps_millis: (i64, i64),
}

/// What a migration is doing. [`MigrationState::under_way`] is its stored form.
///
/// In all but `Idle`, steps are running, or were interrupted and may be half done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Activity {
    /// It rests in its phase.
    Idle,
    /// It is entering this phase, which is not the last one.
    Advancing(Phase),
    /// It is entering the last phase, which drops the old ids and has no way back.
    Contracting,
    /// It is undoing an unfinished advance, and stays in its phase.
    UndoingAdvance,
    /// It is going back to this phase.
    RollingBack(Phase),
}

impl MigrationState {
    pub(crate) fn activity(&self) -> Activity {
        match self.under_way {
            None => Activity::Idle,
            Some(to) if to.is_destructive() => Activity::Contracting,
            Some(to) if to > self.phase => Activity::Advancing(to),
            Some(to) if to == self.phase => Activity::UndoingAdvance,
            Some(to) => Activity::RollingBack(to),
        }
    }

    /// Whether no phase change is unfinished.
    pub(crate) fn is_idle(&self) -> bool {
        self.activity() == Activity::Idle
    }

    /// Fails if a phase change is unfinished.
    pub(crate) fn check_idle(&self) -> Result<(), Error> {
        let Some(to) = self.under_way else { return Ok(()) };
        Err(Error::UnderWay { name: self.plan.name.clone(), to, way: "advance or roll back" })
    }

    /// The next phase, or `None` if the plan ends with the current phase.
    pub(crate) fn next(&self) -> Option<Phase> {
        self.plan.phases().find(|phase| *phase > self.phase)
    }

    /// Returns the phases `(from, to)` of a rollback, or `None` if no rollback is possible.
    ///
    /// Normally a rollback leads to the previous phase. If a move to the next phase is unfinished,
    /// the rollback only undoes that move. No rollback is possible once the migration has begun to
    /// drop the old ids.
    pub(crate) fn way_back(&self) -> Option<(Phase, Phase)> {
        match self.activity() {
            Activity::Contracting => None,
            Activity::Advancing(_) | Activity::UndoingAdvance => Some((self.next()?, self.phase)),
            Activity::Idle | Activity::RollingBack(_) if self.phase.is_destructive() => None,
            Activity::Idle | Activity::RollingBack(_) => {
                let previous = self.plan.phases().take_while(|phase| *phase < self.phase).last()?;
                Some((self.phase, previous))
            }
        }
    }

    /// The target phase of an unfinished rollback. The rollback must be finished before the
    /// migration does anything else.
    pub(crate) fn unfinished_rollback(&self) -> Option<Phase> {
        match self.activity() {
            Activity::RollingBack(to) => Some(to),
            Activity::UndoingAdvance => Some(self.phase),
            Activity::Idle | Activity::Advancing(_) | Activity::Contracting => None,
        }
    }

    /// Whether every table has its new columns, under the names with which they were created. This
    /// is false while the columns are being added or removed, and while the last phase runs.
    pub(crate) fn has_new_ids(&self) -> bool {
        let is_removing = self.phase == Phase::Expanded && self.unfinished_rollback().is_some();
        self.phase > Phase::Planned && !is_removing && !self.is_contracting()
    }

    /// The advice for a key that has lost its new ids. A second backfill could give the rows other
    /// ids than those that clients have seen.
    pub(crate) fn advice_on_lost_key(&self) -> String {
        let advice = "give it its name back, or restore it with its ids from a backup";
        match self.phase < Phase::Swapped {
            true => format!(
                "{advice}; without a backup, create it empty, and {}",
                self.plan.wording().starting_again
            ),
            false => advice.into(),
        }
    }

    /// Whether a step of the migration may have changed the schema.
    pub(crate) fn has_begun(&self) -> bool {
        self.phase > Phase::Planned || !self.is_idle()
    }

    /// Whether the migration has started to drop the old ids.
    pub(crate) fn is_contracting(&self) -> bool {
        self.activity() == Activity::Contracting
    }
}

/// A change of a migration's state.
pub(crate) struct Transition<'a> {
    pub(crate) phase: Phase,
    pub(crate) under_way: Option<Phase>,
    pub(crate) plan: &'a Plan,
    /// Whether to reset the counts of shadow reads, in which apps look up a row by both its ids and
    /// compare the results.
    pub(crate) resets_shadow_reads: bool,
}

/// Two phase changes that are less than this far apart count as one period in `steps_millis`.
///
/// An app instance that stops reporting is eventually taken to be gone. But the locks of a phase
/// change can block its reports, so the period in `steps_millis` is not held against it. A short
/// gap between two changes might not be enough to get a report through.
const MERGE_GAP_MILLIS: i64 = 60_000;

/// The statements that create the migrations' own tables.
fn create_table_statements(sql: &dyn Dialect) -> Vec<String> {
    let [state, ledger, audit, instance, edited] =
        ["state", "ledger", "audit", "instance", "edited"].map(|name| sql.own_name(name));
    let text = sql.facts().long_text;
    let name = "name VARCHAR(120) NOT NULL";

    vec![
        format!(
            "CREATE TABLE IF NOT EXISTS {state} ({name} PRIMARY KEY, phase VARCHAR(40) NOT NULL, \
             version BIGINT NOT NULL, paused BIGINT NOT NULL, under_way VARCHAR(40), steps_began BIGINT NOT NULL, \
             steps_ended BIGINT NOT NULL, plan {text} NOT NULL)"
        ),
        format!(
            "CREATE TABLE IF NOT EXISTS {ledger} ({name}, pass BIGINT NOT NULL, chunk BIGINT NOT NULL, \
             low {text}, high {text}, first_index BIGINT NOT NULL, carry BIGINT NOT NULL, rows_planned BIGINT NOT NULL, \
             last_slot BIGINT NOT NULL, done BIGINT NOT NULL, filled BIGINT NOT NULL, digest BIGINT NOT NULL, \
             micros BIGINT NOT NULL, PRIMARY KEY (name, pass, chunk))"
        ),
        format!(
            "CREATE TABLE IF NOT EXISTS {audit} ({name}, entry BIGINT NOT NULL, at_millis BIGINT NOT NULL, \
             who VARCHAR(200) NOT NULL, event VARCHAR(200) NOT NULL, detail {text} NOT NULL, \
             PRIMARY KEY (name, entry))"
        ),
        format!(
            "CREATE TABLE IF NOT EXISTS {instance} ({name}, instance VARCHAR(120) NOT NULL, \
             phase VARCHAR(40) NOT NULL, seen_millis BIGINT NOT NULL, wall_millis BIGINT NOT NULL, \
             compared BIGINT NOT NULL, mismatches BIGINT NOT NULL, PRIMARY KEY (name, instance))"
        ),
        format!(
            "CREATE TABLE IF NOT EXISTS {edited} ({name}, id VARCHAR(40) NOT NULL, PRIMARY KEY (name, id))"
        ),
    ]
}

/// Creates the migrations' own tables, if they do not exist.
pub(crate) async fn prepare(session: &mut Session) -> Result<(), Error> {
    let sql = session.sql();
    let tables =
        create_table_statements(sql).into_iter().map(|table| table + sql.facts().table_options);
    for statement in sql.facts().prepare.map(String::from).into_iter().chain(tables) {
        session.run(&statement).await?;
    }

    if let Some(query) = sql.facts().table_upgrades {
        for upgrade in session.texts(query).await? {
            session.run(&upgrade).await?;
        }
    }
    Ok(())
}

/// Returns whether the table of migration states exists.
///
/// Only the error "no such table" gives `false`, and all other errors are passed on. A wrong
/// `false` would make an app instance think that there is no migration, and write only old ids
/// again.
async fn is_prepared(session: &mut Session) -> Result<bool, Error> {
    let query = format!("SELECT count(*) FROM {}", session.sql().own_name("state"));
    match session.number(&query, &[]).await {
        Ok(_) => Ok(true),
        Err(error) if error.is_no_table() => Ok(false),
        Err(error) => Err(error),
    }
}

/// A row of the query in [`all`].
#[derive(Deserialize)]
struct PhaseRow {
    name: String,
    phase: String,
}

/// The names and phases of all migrations in a database.
pub(crate) async fn all(session: &mut Session) -> Result<Vec<(String, Phase)>, Error> {
    if !is_prepared(session).await? {
        return Ok(Vec::new());
    }

    let query =
        format!("SELECT name, phase FROM {} ORDER BY name", session.sql().own_name("state"));
    let rows = session.rows_as::<PhaseRow>(&query, &[]).await?;
    rows.into_iter().map(|row| Ok((row.name, phase(&row.phase)?))).collect()
}

/// The states of all migrations in a database.
pub(crate) async fn states(session: &mut Session) -> Result<Vec<MigrationState>, Error> {
    let mut states = Vec::new();
    for (name, _) in all(session).await? {
        states.extend(find(session, &name).await?);
    }
    Ok(states)
}

/// The database's clock, in Unix milliseconds.
pub(crate) async fn now(session: &mut Session) -> Result<i64, Error> {
    let query = format!("SELECT {}", session.sql().facts().now);
    session.number(&query, &[]).await
}

/// Stores a new migration in the phase `planned`.
pub(crate) async fn create(session: &mut Session, plan: &Plan) -> Result<(), Error> {
    let sql = session.sql();
    let state = sql.own_name("state");
    let audit = sql.own_name("audit");
    if let Some(found) = find(session, &plan.name).await? {
        return Err(Error::Exists { name: plan.name.clone(), phase: found.phase });
    }

    // A new migration can reuse the name of an earlier one, while a worker of the earlier one is
    // still running. If versions started at 1 again, that worker could see the version that it
    // expects, and carry on writing. So continue above all earlier versions. Each of them wrote an
    // audit entry, and entries are never deleted, so the number of entries plus 1 is high enough.
    let sql = format!(
        "INSERT INTO {state} (name, phase, version, paused, steps_began, steps_ended, plan) \
         SELECT ?, ?, count(*) + 1, 0, 0, 0, ? FROM {audit} WHERE name = ?"
    );
    let name: Value = plan.name.as_str().into();
    let values = [name.clone(), Phase::Planned.name().into(), format::write(plan)?.into(), name];
    session.execute(&sql, &values).await.map(drop)
}

/// Deletes everything that is stored about a migration, except for the audit trail.
pub(crate) async fn remove(session: &mut Session, name: &str) -> Result<(), Error> {
    delete(session, name, &["ledger", "edited", "instance", "state"]).await
}

/// Deletes all chunks and the records of edited rows. Called after a rollback has dropped the new
/// columns.
pub(crate) async fn forget_chunks(session: &mut Session, name: &str) -> Result<(), Error> {
    delete(session, name, &["ledger", "edited"]).await
}

/// Deletes the rows of a migration from these tables of ours.
pub(crate) async fn delete(
    session: &mut Session,
    name: &str,
    tables: &[&str],
) -> Result<(), Error> {
    for table in tables {
        let table = session.sql().own_name(table);
        session.execute(&format!("DELETE FROM {table} WHERE name = ?"), &[name.into()]).await?;
    }
    Ok(())
}

/// A row of the query in [`find`].
#[derive(Deserialize)]
struct StateRow {
    phase: String,
    version: i64,
    paused: bool,
    plan: String,
    under_way: Option<String>,
    steps_began: i64,
    steps_ended: i64,
}

/// Reads the state of a migration, if it exists. Unlike `load`, this needs our tables to exist.
pub(crate) async fn find(
    session: &mut Session,
    name: &str,
) -> Result<Option<MigrationState>, Error> {
    let state = session.sql().own_name("state");
    let query = format!(
        "SELECT phase, version, paused, plan, under_way, steps_began, steps_ended FROM {state} WHERE name = ?"
    );
    let Some(row) = session.row_as::<StateRow>(&query, &[name.into()]).await? else {
        return Ok(None);
    };

    Ok(Some(MigrationState {
        phase: phase(&row.phase)?,
        version: row.version,
        paused: row.paused,
        plan: format::read(&row.plan)?,
        under_way: row.under_way.as_deref().map(phase).transpose()?,
        steps_millis: (row.steps_began, row.steps_ended),
    }))
}

pub(crate) async fn load(session: &mut Session, name: &str) -> Result<MigrationState, Error> {
    if !is_prepared(session).await? {
        return Err(Error::Unknown { name: name.into() });
    }
    find(session, name).await?.ok_or_else(|| Error::Unknown { name: name.into() })
}

/// Changes the state of a migration, provided that the stored version still equals `seen.version`.
/// Writes the reason into the audit trail.
pub(crate) async fn apply_transition(
    session: &mut Session,
    seen: &MigrationState,
    to: &Transition<'_>,
    why: &Note,
) -> Result<MigrationState, Error> {
    let Transition { phase, under_way, plan, resets_shadow_reads } = *to;
    let state = session.sql().own_name("state");
    let now = session.sql().facts().now;

    let mut set = format!("UPDATE {state} SET phase = ?, under_way = ?, plan = ?");
    // Record when the steps of a phase change begin, and when they end.
    match (seen.under_way, under_way) {
        (None, Some(_)) => {
            set += &format!(
                ", steps_began = CASE WHEN steps_ended > {now} - {MERGE_GAP_MILLIS} THEN steps_began ELSE {now} END"
            );
        }
        (Some(_), None) => set += &format!(", steps_ended = {now}"),
        _ => {}
    }
    let values =
        [phase.name().into(), under_way.map(Phase::name).into(), format::write(plan)?.into()];

    session.run(session.sql().facts().begin).await?;
    let done = match compare_and_set(session, &set, &values, &plan.name, seen.version, why).await {
        Ok(()) if resets_shadow_reads => instances::reset_shadow_reads(session, &plan.name).await,
        done => done,
    };
    session.commit_or_roll_back(done).await?;

    Ok(MigrationState {
        phase,
        under_way,
        version: seen.version + 1,
        plan: plan.clone(),
        ..seen.clone()
    })
}

/// Runs the update `set` on the record `name`, provided that the stored version still equals
/// `version`. Writes the reason into the audit trail. The caller must have begun a transaction.
pub(crate) async fn compare_and_set(
    session: &mut Session,
    set: &str,
    values: &[Value],
    name: &str,
    version: i64,
    why: &Note,
) -> Result<(), Error> {
    let statement = format!("{set}, version = version + 1 WHERE name = ? AND version = ?");
    let values = [values, &[name.into(), version.into()]].concat();
    match session.execute(&statement, &values).await? {
        1 => note(session, name, why).await,
        _ => Err(Error::Moved { name: name.into(), version }),
    }
}

/// Pauses or resumes the backfill, and writes that into the audit trail.
pub(crate) async fn set_paused(
    session: &mut Session,
    name: &str,
    paused: bool,
    why: &Note,
) -> Result<(), Error> {
    let sql = session.sql();
    session.run(sql.facts().begin).await?;
    let statement = format!("UPDATE {} SET paused = ? WHERE name = ?", sql.own_name("state"));
    // The update locks the state row until the transaction ends, so that concurrent audit entries
    // get different numbers.
    let done = match session.execute(&statement, &[i64::from(paused).into(), name.into()]).await {
        Ok(_) => note(session, name, why).await,
        Err(error) => Err(error),
    };
    session.commit_or_roll_back(done).await
}

pub(crate) async fn is_paused(session: &mut Session, name: &str) -> Result<bool, Error> {
    let query = format!("SELECT paused FROM {} WHERE name = ?", session.sql().own_name("state"));
    Ok(session.number(&query, &[name.into()]).await? != 0)
}

fn phase(name: &str) -> Result<Phase, Error> {
    name.parse().map_err(|error: crate::UnknownPhase| Error::Kept(error.to_string()))
}

pub(crate) fn json<T: Serialize>(value: &T) -> Result<String, Error> {
    serde_json::to_string(value).map_err(|error| Error::Kept(error.to_string()))
}

pub(crate) fn parsed<T: serde::de::DeserializeOwned>(text: &str) -> Result<T, Error> {
    serde_json::from_str(text).map_err(|error| Error::Kept(error.to_string()))
}
