//! Handles deferred foreign keys, which let a client write a row before the row that it refers to.

use crate::check::LATE;
use crate::schema::{Carrier, Finding, KEY, Plan, Reference};

/// Returns whether the column `plan.carriers[number]` is *late*.
///
/// A late column may hold the id of a row that will only be inserted later in the transaction. This
/// is possible if the column's foreign key is deferrable, or if that foreign key points to another
/// late column. A declared reference has no foreign key, so it is late too.
pub(super) fn is_late(plan: &Plan, number: usize) -> bool {
    // Follow the foreign keys toward the migrated key, which is never late. They may form a cycle.
    let mut seen = vec![KEY];
    let mut waiting = vec![number];
    while let Some(number) = waiting.pop() {
        if seen.contains(&number) {
            continue;
        }
        seen.push(number);

        let carrier = &plan.carriers[number];
        if plan.declared(carrier).is_some() {
            return true;
        }
        for (reference, to) in references_of(plan, carrier) {
            if reference.is_deferrable() {
                return true;
            }
            waiting.extend(to);
        }
    }
    false
}

/// Lists the foreign keys that include this column. Each comes with the index of the referenced
/// column in `plan.carriers`.
fn references_of<'a>(
    plan: &'a Plan,
    carrier: &'a Carrier,
) -> impl Iterator<Item = (&'a Reference, Option<usize>)> {
    plan.references_through(carrier).filter_map(move |reference| {
        let position = reference.columns.iter().position(|name| *name == carrier.column.name)?;
        let is_target = |to: &Carrier| {
            to.table == reference.to && to.column.name == reference.to_columns[position]
        };
        Some((reference, plan.carriers.iter().position(is_target)))
    })
}

/// Returns findings about two kinds of foreign keys:
///
/// - Foreign keys that an app can defer with `SET CONSTRAINTS name DEFERRED`. That statement would
///   miss the copy of the foreign key on the new ids, which has a different name.
/// - Foreign keys that are checked immediately, but point to a [late](is_late) column. That
///   column might get its new id only at commit, which is too late for the check.
pub(super) fn findings(plan: &Plan) -> Vec<Finding> {
    let mut findings = Vec::new();
    for reference in plan.references.iter().filter(|key| key.is_deferrable() && !key.is_deferred())
    {
        findings.push(Finding::care(format!(
            "{} is deferrable: an app that defers it must use SET CONSTRAINTS ALL DEFERRED, \
             because its copy on the new ids has a different name",
            reference.name
        )));
    }

    for carrier in plan.carriers.iter().skip(1) {
        for (reference, to) in references_of(plan, carrier) {
            let Some(to) = to else { continue };
            let target = &plan.carriers[to];

            // A late NOT NULL column holds a placeholder, which a trigger replaces at commit.
            let target_has_placeholder = is_late(plan, to) && !target.column.nullable;
            if target_has_placeholder && !allows_late_change(reference) {
                let what = format!(
                    "{name} is checked immediately, but points to {table}.{column}, which is a reference that \
                     may be written before its parent row: from the phase constrained on, such \
                     rows are refused; make this foreign key DEFERRABLE too",
                    name = reference.name,
                    table = plan.tables[target.table].name,
                    column = target.column.name
                );
                let object = format!("{} of {}", reference.name, plan.tables[reference.table].name);
                findings.push(Finding::stop(LATE, what).about(&object));
            }
        }
    }
    findings
}

/// Whether a foreign key lets the referenced value change later in the transaction.
fn allows_late_change(reference: &Reference) -> bool {
    let clauses = &reference.clauses;
    let can_wait = reference.is_deferrable() && !clauses.contains("ON UPDATE RESTRICT");
    can_wait || clauses.contains("ON UPDATE CASCADE")
}
