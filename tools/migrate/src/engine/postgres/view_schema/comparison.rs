//! Compares the views with their tables. The command `views`, the status and the gates all use
//! this comparison, so they agree on what is out of date.

use std::collections::BTreeSet;

use super::relations::{self, Relation, Snapshot};
use super::statements::{self, opened};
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
    let plans: Vec<_> = scope.unfinished().map(|it| &it.plan).collect();
    let key_functions: Vec<_> = plans.iter().map(|plan| view_function(plan)).collect();
    let snapshot = relations::read(session, scope, &key_functions).await?;
    let mut comparison = of_snapshot(scope, &snapshot)?;
    for plan in plans {
        comparison
            .warnings
            .extend(policies::for_both_versions(session, plan, &scope.schema).await?);
    }
    Ok(comparison)
}

/// What differs, in words.
#[derive(Default)]
struct Differences {
    /// What has changed since the last refresh, or gives a role more than its table does.
    changes: Vec<String>,
    /// What the first release with views left out of all views. In those, it must not block a phase.
    gaps: Vec<String>,
}

impl Differences {
    fn count(&self) -> usize {
        self.changes.len() + self.gaps.len()
    }
}

fn of_snapshot(scope: &Scope, snapshot: &Snapshot) -> Result<Comparison, Error> {
    let schema = &scope.schema;
    let mut found = of_schema(schema, snapshot);
    let mut warnings = warnings::of_references(scope, snapshot);
    let mut contents = without_tables(scope);
    let mut steps = Vec::new();
    for table in &snapshot.tables {
        let relation = snapshot.inside.iter().find(|it| it.is_view && it.name == table.name);
        let present = relation.map(View::present);
        let wanted = View::wanted(scope, snapshot, table, present.as_ref());
        let name = format!("{schema}.{}", table.name);
        let before = found.count();
        match relation.zip(present.as_ref()) {
            None => found.changes.push(format!("the view {name} is missing")),
            Some((relation, present)) => {
                compare_columns(&mut found, &name, &wanted, present);
                compare_rights(&mut found, &name, &wanted, relation, table);
            }
        }
        if found.count() > before {
            let sql = statements::of_view(schema, &wanted, present.as_ref());
            steps.push(Step::exclusive(format!("show {} in {name}", table.name), sql));
        }
        warnings.extend(warnings::of_view(scope, table, &wanted));
        contents.views.push(table.name.clone());
        contents.tables.push(wanted.table);
    }

    let mut dropping = Vec::new();
    for view in snapshot.inside.iter().filter(|it| it.is_view) {
        if scope.contents.views.contains(&view.name) && !contents.views.contains(&view.name) {
            found.changes.push(format!("the table of {schema}.{} was renamed or moved", view.name));
            dropping.push(statements::drop_view(&Postgres.full_name(Some(schema), &view.name)));
        }
    }

    let Differences { changes: mut stale, mut gaps } = found;
    if !scope.contents.tables.is_empty() {
        stale.append(&mut gaps);
    }
    dropping.extend(with_schema(schema, snapshot, &contents, steps)?);
    Ok(Comparison {
        stale,
        gaps,
        strays: strays(schema, snapshot),
        obstacles: obstacles(scope, snapshot),
        warnings,
        steps: dropping,
    })
}

/// Returns the schema's next record, still without tables.
fn without_tables(scope: &Scope) -> Contents {
    let mut fences = scope.contents.fences.clone();
    let shown = scope.migrations.iter().filter(|it| it.is_shown);
    fences.extend(shown.map(|it| (it.plan.name.clone(), it.plan.fence)));
    // No later migration may pass for one that is forgotten.
    for name in &scope.contents.migrations {
        fences.entry(name.clone()).or_insert(Some(0));
    }
    Contents { migrations: scope.contents.migrations.clone(), fences, ..Contents::default() }
}

/// Completes the steps of the views with what the schema itself needs.
fn with_schema(
    schema: &str,
    snapshot: &Snapshot,
    contents: &Contents,
    views: Vec<Step>,
) -> Result<Vec<Step>, Error> {
    let mut sql = statements::of_schema(schema, contents)?;
    if snapshot.namespace.exists {
        let first = Step::unlocked(format!("refresh the schema {schema}"), sql);
        let open = |step: Step| Step { sql: opened(schema, OPERATOR, step.sql), ..step };
        return Ok([first].into_iter().chain(views).map(open).collect());
    }
    // All views appear at once, so that no client sees old ids in one table and new ids in another.
    sql.extend(views.into_iter().flat_map(|step| step.sql));
    let create = format!("CREATE SCHEMA {}", Postgres.quote(schema));
    let sql = [vec![create], opened(schema, OPERATOR, sql)].concat();
    Ok(vec![Step::unlocked(format!("create the schema {schema} with its views"), sql)])
}

fn of_schema(schema: &str, Snapshot { namespace, .. }: &Snapshot) -> Differences {
    let mut found = Differences::default();
    if !namespace.is_usable {
        found.changes.push(format!("some roles may not use the schema {schema}"));
    }
    if namespace.has_creators {
        found.gaps.push(format!("a role may create tables in {schema}"));
    }
    found
}

fn compare_columns(found: &mut Differences, view: &str, wanted: &View, present: &View) {
    let before = found.changes.len();
    for column in &wanted.columns {
        let name = &column.name;
        match present.column(name) {
            None => found.changes.push(format!("{view} lacks the column {name}")),
            Some(it) if it.source != column.source => {
                found.changes.push(format!("{view}.{name} shows the column {}", it.source));
            }
            Some(it)
                if it.default.as_deref().map(normalized)
                    == column.default.as_deref().map(normalized) => {}
            Some(it) if it.default.is_none() => {
                found.gaps.push(format!("{view}.{name} lacks its default"));
            }
            Some(_) => found.gaps.push(format!("{view}.{name} has an outdated default")),
        }
    }
    for column in present.columns.iter().filter(|it| wanted.column(&it.name).is_none()) {
        found.changes.push(format!("{view} still has the column {}", column.name));
    }
    if found.changes.len() == before && !wanted.extends(present) {
        found.changes.push(format!("{view} reads another table"));
    }
}

fn compare_rights(
    found: &mut Differences,
    view: &str,
    wanted: &View,
    present: &Relation,
    table: &Relation,
) {
    let granted: BTreeSet<_> = present.rights.iter().cloned().collect();
    let differing = granted.symmetric_difference(&wanted.rights).map(|right| &right.role);
    for role in differing.filter(|role| **role != present.owner).collect::<BTreeSet<_>>() {
        found.changes.push(format!("{role} has other rights on {view} than on its table"));
    }
    if table.has_row_security && !present.is_invoker {
        found.changes.push(format!("{view} lacks the row security of its table"));
    } else if present.is_invoker && !wanted.is_invoker {
        found.changes.push(format!("{view} refuses roles that may read only some columns"));
    } else if !present.is_invoker && !present.is_guarded {
        found.gaps.push(format!("{view} would bypass row security"));
    } else if !present.is_invoker && wanted.is_invoker {
        found.gaps.push(format!("{view} needlessly has its owner's rights"));
    }
}

fn strays(schema: &str, snapshot: &Snapshot) -> Vec<String> {
    let describe = |Relation { name, .. }: &Relation| {
        format!(
            "the table {schema}.{name} hides every other table of that name from an app on the \
             views: copy its rows to the right table and drop it, or move it with ALTER TABLE … SET SCHEMA"
        )
    };
    snapshot.inside.iter().filter(|it| !it.is_view).map(describe).collect()
}

fn obstacles(scope: &Scope, snapshot: &Snapshot) -> Vec<String> {
    let mut found = Vec::new();
    for (i, table) in snapshot.tables.iter().enumerate() {
        let Relation { schema, name, .. } = table;
        if let Some(other) = snapshot.tables[..i].iter().find(|other| other.name == *name) {
            found.push(format!(
                "{}.{name} and {schema}.{name} have the same name, so one schema cannot show both",
                other.schema
            ));
        }
        if table.has_row_security && !snapshot.namespace.offers_invoker {
            found.push(format!(
                "{schema}.{name} has row security, which a view keeps only from PostgreSQL 15 on"
            ));
        }
    }
    for table in scope.unfinished().flat_map(|it| &it.plan.tables) {
        if !snapshot.tables.iter().any(|it| it.is(table)) {
            let name = &table.name;
            found.push(format!("the table {name} was removed or renamed, so it can have no view"));
        }
    }
    found
}
