//! Moves the CHECK constraints that only test old ids for NULL to the new ids.
//!
//! A check moves at the start of the last phase. Until then the triggers keep both ids of a
//! reference NULL or not NULL together, so the original check protects both. The server adds a check
//! only by copying the table.

use serde::Deserialize;

use super::alter::{ONLINE, SERVER_CHOICE, brief_step, copying_step, title_with_table};
use super::lookup::has_id_columns;
use super::{Dialect, MariaDb, flavor};
use crate::Error;
use crate::check::{DEPENDENTS, LOCKED};
use crate::engine::reader::Dependents;
use crate::engine::shape::twin_of_check;
use crate::engine::step::yields_no_row;
use crate::engine::{Side, Step};
use crate::schema::mariadb::AppCheck;
use crate::schema::{Finding, Plan};
use crate::session::Session;

/// Up to this many rows, the server copies a table so quickly that the operator is not asked to
/// accept the lock.
const FEW_ROWS: i64 = 10_000;

impl AppCheck {
    /// The condition on the new ids, if it means the same there.
    fn twin(&self, plan: &Plan, table: usize) -> Option<String> {
        twin_of_check(plan, table, &self.sql, str::eq)
    }

    fn names_old_ids(&self, plan: &Plan, table: usize) -> bool {
        plan.carriers_of(table)
            .any(|carrier| self.sql.contains(&MariaDb.quote(&carrier.column.name)))
    }

    /// Whether the check names old ids, and the last phase can replace it with its twin.
    fn moves(&self, plan: &Plan, table: usize) -> bool {
        self.is_plain && self.twin(plan, table).is_some_and(|twin| twin != self.sql)
    }
}

#[derive(Deserialize)]
struct CheckRow {
    constraint_name: String,
    check_clause: String,
    is_plain: bool,
}

/// A query for a [`CheckRow`] for each check of a table.
fn query(plan: &Plan, table: usize) -> String {
    let name = MariaDb.literal(&plan.tables[table].name);
    format!(
        "SELECT constraint_name, check_clause, {} AND constraint_schema = DATABASE() AND table_name = {name}",
        flavor(plan).checks
    )
}

async fn read(session: &mut Session, plan: &Plan, table: usize) -> Result<Vec<AppCheck>, Error> {
    let mut checks = Vec::new();
    for row in session.rows_as::<CheckRow>(&(query(plan, table) + " ORDER BY 1"), &[]).await? {
        let sql = (flavor(plan).condition)(&row.check_clause);
        checks.push(AppCheck { name: row.constraint_name, sql, is_plain: row.is_plain });
    }
    Ok(checks)
}

/// The checks of a table that move, or have moved, as they were on the old ids.
fn moving_checks(plan: &Plan, table: usize) -> Vec<AppCheck> {
    plan.mariadb.tables[table].checks.clone()
}

/// Stores the checks that move in a new plan.
pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for table in 0..plan.tables.len() {
        record_moving_checks(session, plan, table).await?;
    }
    plan.findings.extend(findings(plan));
    Ok(())
}

/// Reads the checks again, while a table has both its old and its new columns. The last phase stores
/// the plan before it moves a check, so [`around_rename`] later knows the checks that have moved.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for table in 0..plan.tables.len() {
        let [old, new] = [Side::Old, Side::New].map(|side| has_id_columns(plan, table, side));
        if session.number(&format!("{old} AND EXISTS ({new})"), &[]).await? == 1 {
            record_moving_checks(session, plan, table).await?;
        }
    }
    Ok(())
}

/// Stores a table's `moving_checks` in the plan.
async fn record_moving_checks(
    session: &mut Session,
    plan: &mut Plan,
    table: usize,
) -> Result<(), Error> {
    let mut recorded = moving_checks(plan, table);
    let mut checks = Vec::new();
    for check in read(session, plan, table).await? {
        if check.moves(plan, table) {
            checks.push(check);
        } else if !check.names_old_ids(plan, table) {
            // If the plan has recorded a check of this name, the last phase has already moved it.
            // Keep the recorded text, whose column names are right again after the rename.
            checks.extend(recorded.extract_if(.., |recorded| recorded.name == check.name));
        }
    }

    // If the old key stays, there is no last phase, and no check moves.
    if plan.keep_key {
        checks.clear();
    }
    plan.mariadb.tables[table].checks = checks;
    Ok(())
}

/// Returns a finding for each check that moves in a table with more than a few rows.
fn findings(plan: &Plan) -> Vec<Finding> {
    let large = plan.tables.iter().enumerate().filter(|(_, table)| table.rows > FEW_ROWS);
    let each = large.flat_map(|(number, table)| {
        moving_checks(plan, number).into_iter().map(|check| {
            let what = "moves to the new ids in the last phase, so the server copies the table \
                under a lock: drop the constraint, or accept that writes are blocked during the copy";
            Finding::stop(LOCKED, format!("constraint {} of {} {what}", check.name, table.name))
        })
    });
    each.collect()
}

/// Lists the checks that name old ids and cannot move, for `Method::dependents`.
pub(super) async fn dependents(session: &mut Session, plan: &Plan) -> Result<Dependents, Error> {
    let mut found = Vec::new();
    for (number, table) in plan.tables.iter().enumerate() {
        for check in read(session, plan, number).await? {
            if check.names_old_ids(plan, number) && !check.moves(plan, number) {
                let what = format!("constraint {} of {}", check.name, table.name);
                found.push((DEPENDENTS.into(), what));
            }
        }
    }
    Ok(found)
}

fn drop_clause(check: &AppCheck) -> String {
    format!("DROP CONSTRAINT {}", MariaDb.quote(&check.name))
}

fn add(check: &AppCheck, sql: &str) -> String {
    format!("ADD CONSTRAINT {} CHECK ({sql})", MariaDb.quote(&check.name))
}

/// A query that yields a row if the table has one of these checks.
fn has_any_check(plan: &Plan, table: usize, checks: &[AppCheck]) -> String {
    let names: Vec<_> = checks.iter().map(|check| MariaDb.literal(&check.name)).collect();
    format!("{} AND constraint_name IN ({})", query(plan, table), names.join(", "))
}

/// Returns the step that replaces a table's checks with their twins, if it has any.
pub(super) fn replace(plan: &Plan, table: usize) -> Option<Step> {
    let checks = moving_checks(plan, table);
    if checks.is_empty() {
        return None;
    }

    let twins = checks.iter().filter_map(|check| Some(add(check, &check.twin(plan, table)?)));
    let changes: Vec<_> =
        checks.iter().map(drop_clause).chain(twins).chain([SERVER_CHOICE.into()]).collect();

    // The step is done once none of these checks names an old column.
    let names_old = plan.carriers_of(table).map(|carrier| {
        format!("INSTR(check_clause, {})", MariaDb.literal(&MariaDb.quote(&carrier.column.name)))
    });
    let names_old = names_old.collect::<Vec<_>>().join(" OR ");
    let step =
        copying_step(plan, table, title_with_table("move the checks of", plan, table), &changes);
    Some(step.only_if(&format!("{} AND ({names_old})", has_any_check(plan, table, &checks))))
}

/// Returns the steps before and after a table's columns get their old names. MySQL refuses to
/// rename a column that a check uses, so the checks are dropped and added again.
pub(super) fn around_rename(plan: &Plan, table: usize) -> (Option<Step>, Option<Step>) {
    let checks = moving_checks(plan, table);
    if checks.is_empty() || flavor(plan).keeps_checks {
        return (None, None);
    }

    let exists = has_any_check(plan, table, &checks);
    let dropped: Vec<_> = checks.iter().map(drop_clause).chain([ONLINE.into()]).collect();
    let before =
        brief_step(plan, table, title_with_table("drop the checks of", plan, table), &dropped);
    // If the columns already have the old names, the checks are those that were added again.
    let is_dropped = format!(
        "{} OR EXISTS ({})",
        yields_no_row(&exists),
        has_id_columns(plan, table, Side::Old)
    );

    let added: Vec<_> =
        checks.iter().map(|check| add(check, &check.sql)).chain([SERVER_CHOICE.into()]).collect();
    let after =
        copying_step(plan, table, title_with_table("add the checks of", plan, table), &added);
    (Some(before.unless(is_dropped)), Some(after.unless(format!("SELECT EXISTS ({exists})"))))
}
