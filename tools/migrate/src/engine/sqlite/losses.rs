//! Findings about constraints and indexes that cannot be copied to the new ids, and about columns
//! that would break when the old ids are dropped.

use super::definition::{Clause, Rule};
use super::index::uses_value_of;
use super::table::{self, Form};
use super::tokens::tokens;
use crate::Error;
use crate::check::{DEPENDENTS, LOST};
use crate::schema::{self, Finding, Made, Plan};

/// Adds a finding for each clause and index that cannot be carried over to the new ids.
pub(super) fn inspect(plan: &mut Plan) -> Result<(), Error> {
    let mut findings = Vec::new();
    for number in 0..plan.tables.len() {
        findings_of_table(plan, number, &mut findings)?;
    }
    exclude_value_indexes(plan, &mut findings);
    plan.findings.extend(findings);
    Ok(())
}

/// Findings about the clauses of a table that concern its old ids.
fn findings_of_table(plan: &Plan, number: usize, findings: &mut Vec<Finding>) -> Result<(), Error> {
    let name = &plan.tables[number].name;
    let is_old =
        |column: &String| plan.carriers_of(number).any(|carrier| carrier.column.name == *column);

    for (columns, clause) in table::definition(plan, number)?.clauses() {
        let is_on_old_column = columns.iter().any(is_old);
        let listed = columns.join(", ");
        let names_old = is_on_old_column || table::constrains_old(plan, number, clause);

        match (&clause.rule, &clause.conflict) {
            (Rule::Generated, _) if is_on_old_column => {
                let what = "holds ids and is computed, so triggers cannot fill it in: make it an \
                    ordinary column, or drop it";
                findings.push(Finding::stop(DEPENDENTS, format!("{listed} of {name} {what}")));
            }
            (Rule::Generated, _) if names_old && !plan.keep_key => {
                let what = "is computed from old ids, which will be dropped: drop the column, and \
                    recreate it from the new ids later";
                findings.push(Finding::stop(DEPENDENTS, format!("{listed} of {name} {what}")));
            }
            // A check that only tests for NULL moves to the new ids.
            (Rule::Check, _) if table::moved_check(plan, number, clause, Form::New).is_some() => {}
            (Rule::Check, _) if names_old && !plan.keep_key => {
                let what = format!(
                    "{} of {name} is dropped with the old ids and is not recreated on the new ids",
                    clause.text
                );
                findings.push(Finding::stop(LOST, what));
            }
            // With `keep_key`, the old column keeps its NOT NULL and ON CONFLICT, so nothing is
            // lost.
            (Rule::NotNull, Some(_)) if plan.keep_key => {}

            // ABORT is SQLite's default, so the new ids get it anyway.
            (_, Some(conflict)) if is_on_old_column && conflict != "ABORT" => {
                findings.push(Finding::stop(
                    LOST,
                    lost_conflict_message(&listed, clause, conflict, name),
                ));
            }
            _ => {}
        }
    }
    Ok(())
}

fn lost_conflict_message(columns: &str, clause: &Clause, conflict: &str, table: &str) -> String {
    let rule = clause.rule.words();
    let (since, advice) = match clause.rule {
        Rule::NotNull => (
            "swapped",
            "the triggers then fill in a missing id; make the app always write this column",
        ),
        _ => (
            "constrained",
            "a conflicting row with both ids is then refused; handle the conflict in the app's \
             statements, with INSERT OR or ON CONFLICT DO",
        ),
    };
    format!(
        "{rule} on {columns} of {table} has ON CONFLICT {conflict}, which has no effect from the \
         phase {since} on: {advice}"
    )
}

/// Adds findings about indexes that use an old id in an expression or a condition, such as
/// `WHERE id > 100`. On a new id, that would mean something else, so these indexes are not copied
/// to the new columns.
fn exclude_value_indexes(plan: &mut Plan, findings: &mut Vec<Finding>) {
    let indexes = plan.definitions.iter().filter(|definition| definition.what == Made::Index);
    let uses_values = |definition: &&schema::Definition| {
        let mut carriers = plan.carriers_of(definition.table);
        carriers.any(|carrier| uses_value_of(&definition.sql, &carrier.column.name))
    };
    let value_indexes: Vec<_> = indexes.filter(uses_values).cloned().collect();

    for definition in &value_indexes {
        let name = &definition.name;
        let table = &plan.tables[definition.table].name;
        let what = format!("index {name} of {table} uses the values of old ids");
        let is_unique = tokens(&definition.sql).get(1).is_some_and(|token| token.is_word("UNIQUE"));
        findings.push(match is_unique && !plan.keep_key {
            true => Finding::care(format!(
                "{what}, and gets no twin: create a matching index by hand on the new columns after \
                 the phase backfilled, or the last gate stays closed"
            )),
            false => Finding::care(format!(
                "{what}: create a matching index by hand on the new \
                columns before the phase reading-new"
            )),
        });
    }

    plan.indexes.retain(|index| {
        !value_indexes
            .iter()
            .any(|definition| definition.table == index.table && definition.name == index.name)
    });
}
