//! The checks for clients and other migrations that still need the old key.
//!
//! The *views* show the new ids under the old column names.

use crate::check::{Check, DEPENDENTS, SEQUENCE};
use crate::engine::{dialect, made_by_trigger};
use crate::schema::{Kind, Plan, ROOT};
use crate::session::Session;
use crate::store::MigrationState;
use crate::survey::{conflict, sharing};
use crate::target::Target;
use crate::{Error, Phase, plural};

/// How far a number that a client has taken from the sequence may be ahead of the greatest old id.
const AHEAD: i64 = 1_000_000;

/// Detects a client of the views that calls the old key's sequence itself, and writes the number as
/// the id. Through a view, that number becomes the row's new id. The client would fail once the
/// last phase drops the sequence, so this returns a failed check if any such row exists.
pub(super) async fn sequence_numbers_as_new_ids(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<Check>, Error> {
    let sql = dialect(plan.engine);
    let key = plan.key();
    let new = sql.new_column(&plan.target, &key.new);
    let has_numbers = new.kind == Kind::Integer && key.column.kind == Kind::Integer;
    if plan.details.view_schema.is_none() || !key.column.is_counted() || !has_numbers {
        return Ok(None);
    }

    let table = sql.table(plan, ROOT);
    let greatest = sql.read(&format!("max({})", sql.quote(&key.column.name)), Kind::Integer);
    let greatest = session.number(&format!("SELECT {greatest} FROM {table}"), &[]).await?;

    // Real new ids lie after the fence, or have the backfill's node id.
    let fence = plan.target.lanes()?.least_of(plan.fence.unwrap_or(0))?;
    let end = greatest.saturating_add(AHEAD).min(i64::try_from(fence).unwrap_or(i64::MAX));
    // `made_by_trigger` tests for the triggers' node id. Put the backfill's node id in its place,
    // to get a condition for backfilled ids.
    let backfill = Target { trigger_lane: plan.target.backfill_lane, ..plan.target.clone() };
    let query = format!(
        "SELECT count(*) FROM {table} WHERE {column} < {end} AND NOT ({is_backfilled})",
        column = sql.quote(&key.new),
        is_backfilled = made_by_trigger(sql, &backfill.lanes()?, &new)?
    );
    let count = session.number(&query, &[]).await?;
    if count == 0 {
        return Ok(None);
    }

    let found = format!(
        "{rows} of {table} {have} a number of the old sequence as the new id, so a client calls \
         that sequence itself, and will fail when the last phase drops it: let the database \
         generate the key (GenerationType.IDENTITY in Hibernate), and then accept this check; the \
         rows keep their numbers",
        rows = plural::rows(count),
        table = plan.root().name,
        have = plural::form(count, "has", "have")
    );
    Ok(Some(Check::new(SEQUENCE, false, found)))
}

/// Returns a failed check for each migration that shares an index and has not filled its rows yet.
/// Its backfill may find the rows by our old ids.
pub(super) async fn migrations_needing_old_ids(
    session: &mut Session,
    plan: &Plan,
) -> Result<Vec<Check>, Error> {
    let mut sharers = sharing::refresh_shared_indexes(session, &mut plan.clone()).await?;
    sharers.retain(|(_, phase)| (Phase::Expanded..Phase::Backfilled).contains(phase));

    let each = sharers.into_iter().map(|(name, phase)| {
        let found = format!(
            "the migration {name} is at {phase}, and needs the old ids of a table that both change: \
             advance it to backfilled first"
        );
        Check::new(DEPENDENTS, false, found)
    });
    Ok(each.collect())
}

/// Returns a failed check if another migration has begun to change tables that only one of the two
/// may use.
pub(super) async fn conflicting_migration(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<Check>, Error> {
    let mut others = sharing::other_migrations(session, &plan.name).await?;
    others.retain(MigrationState::has_begun);
    let conflict = conflict::over_copies(plan, &others);
    Ok(conflict.map(|(_, error)| Check::new(DEPENDENTS, false, error.to_string())))
}
