//! Recreates CHECK constraints on the new id columns. This is only possible if a check tests ids for
//! NULL or compares them for equality, because any other condition would change its meaning.
//!
//! A check moves in the transaction that drops the triggers. Until then the triggers keep both ids
//! of a reference in step, so the original check protects both.

use serde::Deserialize;

use super::constraints::validate;
use super::meaning::Meaning;
use super::{Dialect, Postgres};
use crate::Error;
use crate::engine::{Step, shape};
use crate::schema::postgres::TwinCheck;
use crate::schema::{Finding, Plan};
use crate::session::Session;

const CHECKS: &str = "SELECT conname::text AS name, pg_get_constraintdef(oid) AS definition, convalidated::int AS is_valid, \
    obj_description(oid, 'pg_constraint') AS comment, conrelid::bigint AS table_oid, conbin::text AS tree FROM pg_constraint \
    WHERE conrelid = to_regclass(?::text) AND contype = 'c' ORDER BY 1";

#[derive(Deserialize)]
struct CheckRow {
    name: String,
    definition: String,
    is_valid: bool,
    comment: Option<String>,
    table_oid: usize,
    /// The condition, as a `pg_node_tree`.
    tree: String,
}

/// The twins that [`refresh`] has stored for a table.
pub(super) fn recorded_twins(plan: &Plan, table: usize) -> Vec<TwinCheck> {
    plan.postgres.tables[table].checks.clone()
}

/// Reads the checks again. A check that has moved stays in the plan, because an interrupted last
/// phase still has to validate it.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let mut meaning = Meaning::read(session, plan).await?;
    for table in 0..plan.tables.len() {
        let mut recorded = recorded_twins(plan, table);
        let mut twins = Vec::new();
        let parameters = [Postgres.table(plan, table).into()];
        for row in session.rows_as(CHECKS, &parameters).await? {
            let CheckRow { name, definition, is_valid, comment, table_oid, tree } = row;
            let sql = definition.strip_suffix(" NOT VALID").unwrap_or(&definition);
            let on_new_ids = shape::Twin::rewrite(&Postgres, plan, table, sql).shape;

            let uses_old_ids = on_new_ids != sql;
            if !uses_old_ids {
                // If the plan knows this check, it has already moved.
                twins.extend(recorded.extract_if(.., |recorded| recorded.name == name));
            } else if plan.widens() {
                // A widening keeps the values and the names, so every check keeps its text. The
                // last phase adds it again as NOT VALID. If that phase is interrupted, the plan
                // must remember that the check was valid, or it would never be validated.
                let was_valid =
                    recorded.iter().any(|recorded| recorded.name == name && recorded.is_valid);
                twins.push(TwinCheck {
                    name,
                    sql: sql.into(),
                    is_valid: is_valid || was_valid,
                    comment,
                });
            } else if meaning.fault_of_expression(table_oid, &tree).is_none() {
                twins.push(TwinCheck { name, sql: on_new_ids, is_valid, comment });
            }
        }
        plan.postgres.tables[table].checks = twins;
    }
    Ok(())
}

/// Adds a finding for each NOT VALID check or NOT NULL that a row violates. The backfill cannot update
/// that row.
pub(super) async fn warn_of_violations(
    session: &mut Session,
    plan: &mut Plan,
) -> Result<(), Error> {
    #[derive(Deserialize)]
    struct Unvalidated {
        check_name: String,
        condition: String,
    }

    let unvalidated = "SELECT conname::text AS check_name, coalesce(pg_get_expr(conbin, conrelid), \
        (SELECT format('num_nulls(%I) = 0', attname) FROM pg_attribute WHERE attrelid = conrelid AND attnum = conkey[1])) AS condition \
        FROM pg_constraint WHERE conrelid = to_regclass(?::text) AND contype IN ('c', 'n') AND NOT convalidated \
        AND to_jsonb(pg_constraint) ->> 'conenforced' IS DISTINCT FROM 'false' ORDER BY 1";

    for table in 0..plan.tables.len() {
        let on = Postgres.table(plan, table);
        for row in session.rows_as::<Unvalidated>(unvalidated, &[on.as_str().into()]).await? {
            let violating = format!("SELECT 1 FROM {on} WHERE NOT ({}) LIMIT 1", row.condition);
            let name = &plan.tables[table].name;
            let check = row.check_name;

            let what = match session.batch(&violating, "").await {
                Ok(rows) if rows.is_empty() => continue,
                Ok(_) => format!(
                    "rows of {name} violate the check {check}, so the backfill fails on them: mend \
                     them, or drop the check until the migration has ended"
                ),
                Err(error) if error.is_connection_lost() => return Err(error),
                Err(error) => format!(
                    "the check {check} of {name} could not be tested ({error}): the backfill fails \
                     on each row that does not pass it"
                ),
            };
            plan.findings.push(Finding::care(what));
        }
    }
    Ok(())
}

/// The statements that replace a table's checks with their twins, without reading the rows.
pub(super) fn replace(plan: &Plan, table: usize) -> Vec<String> {
    let on = Postgres.table(plan, table);
    let mut statements = Vec::new();
    for TwinCheck { name, sql, comment, .. } in recorded_twins(plan, table) {
        let name = Postgres.quote(&name);
        statements.push(format!(
            "ALTER TABLE {on} DROP CONSTRAINT IF EXISTS {name}, ADD CONSTRAINT {name} {sql} NOT VALID"
        ));
        if let Some(comment) = comment {
            let comment = Postgres.literal(&comment);
            statements.push(format!("COMMENT ON CONSTRAINT {name} ON {on} IS {comment}"));
        }
    }
    statements
}

/// The steps that validate the twins of a table's valid checks.
pub(super) fn validations(plan: &Plan, table: usize) -> Vec<Step> {
    let valid = recorded_twins(plan, table).into_iter().filter(|twin| twin.is_valid);
    valid.map(|twin| validate(plan, table, &twin.name)).collect()
}
