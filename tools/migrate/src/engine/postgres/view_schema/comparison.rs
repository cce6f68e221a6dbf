//! Compares the views with their tables. The command `views`, the status and the gates all use
//! this comparison, so they agree on what is out of date.
//!
//! The schema's *record* (`Contents`) lists its views and their migrations.

use std::collections::BTreeSet;

use super::relations::{self, Relation, Snapshot};
use super::statements::{self, with_create_privilege};
use super::view::View;
use super::warnings;
use crate::Error;
use crate::engine::postgres::names::view_function;
use crate::engine::postgres::spelling::normalized;
use crate::engine::postgres::{Postgres, policies};
use crate::engine::viewing::{Comparison, Contents, Scope};
use crate::engine::{Dialect, Step};
use crate::session::Session;

/// The role that runs the steps, in a GRANT.
const OPERATOR: &str = "CURRENT_USER";

pub(super) async fn compare(session: &mut Session, scope: &Scope) -> Result<Comparison, Error> {
    let plans: Vec<_> = scope.unfinished().map(|running| &running.plan).collect();
    let key_functions: Vec<_> = plans.iter().map(|plan| view_function(plan)).collect();
    let snapshot = relations::read(session, scope, &key_functions).await?;

    let mut comparison = compare_snapshot(scope, &snapshot)?;
    for plan in plans {
        comparison.hazards.extend(policies::for_both_versions(session, plan, &scope.schema).await?);
    }
    Ok(comparison)
}

/// What differs, in words.
#[derive(Default)]
struct Differences {
    /// What has changed since the last refresh, or gives a role more than its table does.
    changes: Vec<String>,
    /// What the views of a record without tables never had. For those views, these differences must
    /// not block a phase: see `refit.rs`.
    gaps: Vec<String>,
}

impl Differences {
    fn count(&self) -> usize {
        self.changes.len() + self.gaps.len()
    }
}

fn compare_snapshot(scope: &Scope, snapshot: &Snapshot) -> Result<Comparison, Error> {
    let schema = &scope.schema;
    let mut differences = compare_schema_rights(schema, snapshot);
    let mut hazards = warnings::of_references(scope, snapshot);
    let mut warnings = Vec::new();
    let mut contents = record_without_tables(scope);

    // Each view that differs from what its table needs gets a step.
    let mut steps = Vec::new();
    for table in &snapshot.tables {
        let relation = snapshot.inside.iter().find(|view| view.is_view && view.name == table.name);
        let present = relation.map(View::present);
        let wanted = View::wanted(scope, snapshot, table, present.as_ref());
        let name = format!("{schema}.{}", table.name);

        let count_before = differences.count();
        match relation.zip(present.as_ref()) {
            None => differences.changes.push(format!("the view {name} is missing")),
            Some((relation, present)) => {
                compare_columns(&mut differences, &name, &wanted, present);
                compare_rights(&mut differences, &name, &wanted, relation, table);
            }
        }
        if differences.count() > count_before {
            let sql = statements::create_or_update_view(schema, &wanted, present.as_ref());
            steps.push(Step::exclusive(format!("show {} in {name}", table.name), sql));
        }

        hazards.extend(warnings::hazards_of_view(scope, table));
        warnings.extend(warnings::of_view(scope, table, &wanted));
        contents.views.push(table.name.clone());
        contents.tables.push(wanted.table);
    }

    // Drop our views whose table is gone.
    let mut dropping = Vec::new();
    for view in snapshot.inside.iter().filter(|relation| relation.is_view) {
        if scope.contents.views.contains(&view.name) && !contents.views.contains(&view.name) {
            differences
                .changes
                .push(format!("the table of {schema}.{} was renamed or moved", view.name));
            dropping.push(statements::drop_view(&Postgres.full_name(Some(schema), &view.name)));
        }
    }

    // Only `stale` blocks a phase. Gaps are excused if the record has no tables.
    let Differences { changes: mut stale, mut gaps } = differences;
    if !scope.contents.tables.is_empty() {
        stale.append(&mut gaps);
    }

    let mut all_steps = dropping;
    all_steps.extend(with_schema_steps(schema, snapshot, &contents, steps)?);
    Ok(Comparison {
        stale,
        gaps,
        strays: stray_tables(schema, snapshot),
        obstacles: obstacles(scope, snapshot),
        hazards,
        warnings,
        steps: all_steps,
    })
}

/// Returns the schema's next record, still without tables.
fn record_without_tables(scope: &Scope) -> Contents {
    let mut fences = scope.contents.fences.clone();
    let shown = scope.migrations.iter().filter(|running| running.is_shown);
    fences.extend(shown.map(|running| (running.plan.name.clone(), running.plan.fence)));

    // The record tells migrations of the same name apart by their fence (the first tick for new
    // rows). If a migration was forgotten before its fence was recorded, store 0, which no later
    // migration can have.
    for name in &scope.contents.migrations {
        fences.entry(name.clone()).or_insert(Some(0));
    }
    Contents { views: Vec::new(), tables: Vec::new(), fences, ..scope.contents.clone() }
}

/// Adds the statements that create or refresh the schema itself to the steps in `views`.
fn with_schema_steps(
    schema: &str,
    snapshot: &Snapshot,
    contents: &Contents,
    views: Vec<Step>,
) -> Result<Vec<Step>, Error> {
    let mut sql = statements::set_up_schema(schema, contents)?;
    if snapshot.namespace.exists {
        let first = Step::unlocked(format!("refresh the schema {schema}"), sql);
        let open =
            |step: Step| Step { sql: with_create_privilege(schema, OPERATOR, step.sql), ..step };
        return Ok([first].into_iter().chain(views).map(open).collect());
    }

    // All views appear at once, so that no client sees old ids in one table and new ids in another.
    sql.extend(views.into_iter().flat_map(|step| step.sql));
    let create = format!("CREATE SCHEMA {}", Postgres.quote(schema));
    let sql = [vec![create], with_create_privilege(schema, OPERATOR, sql)].concat();
    Ok(vec![Step::unlocked(format!("create the schema {schema} with its views"), sql)])
}

/// Compares the privileges on the schema itself.
fn compare_schema_rights(schema: &str, Snapshot { namespace, .. }: &Snapshot) -> Differences {
    let mut differences = Differences::default();
    if !namespace.is_usable {
        differences.changes.push(format!("some roles may not use the schema {schema}"));
    }
    if namespace.has_creators {
        differences.gaps.push(format!("a role may create tables in {schema}"));
    }
    differences
}

fn compare_columns(differences: &mut Differences, view: &str, wanted: &View, present: &View) {
    let count_before = differences.changes.len();
    for column in &wanted.columns {
        let name = &column.name;
        let Some(existing) = present.column(name) else {
            differences.changes.push(format!("{view} lacks the column {name}"));
            continue;
        };
        if existing.source != column.source {
            differences.changes.push(format!("{view}.{name} shows the column {}", existing.source));
            continue;
        }

        let default = existing.default.as_deref().map(normalized);
        if default != column.default.as_deref().map(normalized) {
            let what =
                if default.is_none() { "lacks its default" } else { "has an outdated default" };
            differences.gaps.push(format!("{view}.{name} {what}"));
        }
    }

    for column in present.columns.iter().filter(|column| wanted.column(&column.name).is_none()) {
        differences.changes.push(format!("{view} still has the column {}", column.name));
    }

    let has_same_columns = differences.changes.len() == count_before;
    if has_same_columns && !wanted.extends(present) {
        differences.changes.push(format!("{view} reads another table"));
    }
}

fn compare_rights(
    differences: &mut Differences,
    view: &str,
    wanted: &View,
    present: &Relation,
    table: &Relation,
) {
    let granted: BTreeSet<_> = present.rights.iter().cloned().collect();
    let differing = granted.symmetric_difference(&wanted.rights).map(|right| &right.role);
    for role in differing.filter(|role| **role != present.owner).collect::<BTreeSet<_>>() {
        differences.changes.push(format!("{role} has other rights on {view} than on its table"));
    }

    // A view with `security_invoker` applies the table's row security. Any other view has its
    // owner's privileges, and needs a guard that fails once the table gets row security.
    if table.has_row_security && !present.is_invoker {
        differences.changes.push(format!("{view} lacks the row security of its table"));
    } else if present.is_invoker && !wanted.is_invoker {
        differences.changes.push(format!("{view} refuses roles that may read only some columns"));
    } else if !present.is_invoker && !present.is_guarded {
        differences.gaps.push(format!("{view} would bypass row security"));
    } else if !present.is_invoker && wanted.is_invoker {
        differences.gaps.push(format!("{view} needlessly has its owner's rights"));
    }
}

/// Describes the tables that somebody has created in the schema of views.
fn stray_tables(schema: &str, snapshot: &Snapshot) -> Vec<String> {
    let describe = |Relation { name, .. }: &Relation| {
        format!(
            "the table {schema}.{name} hides every other table of that name from an app on the \
             views: copy its rows to the right table and drop it, or move it with ALTER TABLE … SET SCHEMA"
        )
    };
    snapshot.inside.iter().filter(|relation| !relation.is_view).map(describe).collect()
}

/// Lists the reasons why the views cannot be created.
fn obstacles(scope: &Scope, snapshot: &Snapshot) -> Vec<String> {
    let mut reasons = Vec::new();
    for (i, table) in snapshot.tables.iter().enumerate() {
        let Relation { schema, name, .. } = table;
        if let Some(other) = snapshot.tables[..i].iter().find(|other| other.name == *name) {
            reasons.push(format!(
                "{}.{name} and {schema}.{name} have the same name, so one schema cannot show both",
                other.schema
            ));
        }
        if table.has_row_security && !snapshot.namespace.offers_invoker {
            reasons.push(format!(
                "{schema}.{name} has row security, which a view keeps only from PostgreSQL 15 on"
            ));
        }
    }

    for table in scope.unfinished().flat_map(|running| &running.plan.tables) {
        if !snapshot.tables.iter().any(|relation| relation.is_same_as(table)) {
            let name = &table.name;
            reasons
                .push(format!("the table {name} was removed or renamed, so it can have no view"));
        }
    }
    reasons
}
