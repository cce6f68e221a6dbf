//! Drops and recreates the app's views and triggers that use old columns. While they exist,
//! PostgreSQL refuses to drop those columns in the last phase.
//!
//! A trigger is *extended* while its UPDATE OF also lists the new columns: see `app_triggers`.
//!
//! The objects' SQL is never rewritten. Instead, the transaction gives the new columns the old
//! names, recreates the objects, and renames the columns back. PostgreSQL updates the objects for
//! that rename by itself. In a widening, the columns simply keep the old names.

use super::meaning::Meaning;
use super::{Dialect, Postgres, app_triggers, app_views, digest, locks, trial};
use crate::Error;
use crate::check::DEPENDENTS;
use crate::engine::expected::Expected;
use crate::engine::reader::Dependents;
use crate::engine::{RECREATED, SAFEGUARD, Step, programs};
use crate::schema::postgres::Recreated;
use crate::schema::{Carrier, Column, Goal, Kind, Plan};
use crate::session::Session;

/// Lists the objects. Each comes after those that it needs.
pub(super) fn objects_in(plan: &Plan) -> Vec<Recreated> {
    plan.postgres.recreated.clone()
}

/// Reads the objects again, and stores them in the plan.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let mut meaning = Meaning::read(session, plan).await?;
    let mut found = app_triggers::read(session, plan, &mut meaning).await?;
    if !plan.keep_key {
        found.extend(app_views::read(session, plan, &mut meaning).await?);
    }
    plan.postgres.recreated = found;
    Ok(())
}

/// Describes each object, and lists the routines that read ids through a view.
pub(super) async fn dependents(session: &mut Session, plan: &Plan) -> Result<Dependents, Error> {
    let objects = objects_in(plan);
    let type_errors = trial::type_errors(session, plan, &objects).await?;

    let mut found = Dependents::new();
    for (object, type_error) in objects.iter().zip(type_errors) {
        let what = &object.what;
        found.push(match object.obstacle.clone().or(type_error) {
            Some(obstacle) => (DEPENDENTS.into(), format!("{what} ({obstacle})")),
            None if object.has_rows => (
                SAFEGUARD.into(),
                format!(
                    "{what} depends on old ids, and filling it again would lock the tables for long: \
                     run `REFRESH {what} WITH NO DATA` just before the last phase, which then \
                     recreates it with its indexes, and refresh it afterwards"
                ),
            ),
            None => {
                let columns = match plan.goal() {
                    Goal::NewIds => "the new ids",
                    Goal::Widening => "the wide columns",
                };
                (RECREATED.into(), format!("the last phase recreates {what} on {columns}"))
            }
        });

        // The operator need not act on a warning that the phase `constrained` resolves.
        if let Some(warning) = &object.warning
            && !object.awaits_extension
        {
            found.push((RECREATED.into(), warning.clone()));
        }
    }

    found.extend(readers_of_views(session, plan, objects).await?);
    Ok(found)
}

/// Searches the app's routines and triggers for uses of ids, as if the views were tables of the
/// plan.
async fn readers_of_views(
    session: &mut Session,
    plan: &Plan,
    objects: Vec<Recreated>,
) -> Result<Dependents, Error> {
    // The search reads only the names of a plan's tables and old columns. So build a plan whose
    // carriers are the views' columns of ids, with dummy types.
    let mut of_views = Plan { carriers: Vec::new(), ..plan.clone() };
    for (view, columns) in objects.into_iter().filter_map(|object| object.view) {
        let table = of_views.tables.len();
        of_views.tables.push(view);
        of_views.carriers.extend(columns.into_iter().map(|new| Carrier {
            table,
            column: Column::new(&new, "", Kind::Other),
            new,
        }));
    }

    if of_views.carriers.is_empty() {
        return Ok(Vec::new());
    }
    match plan.goal() {
        Goal::NewIds => programs::readers(session, &of_views, &[]).await,
        Goal::Widening => programs::narrow_readers(session, &of_views, &[]).await,
    }
}

/// Wraps `step`, which drops the old columns. The result first locks all tables and drops the
/// objects, then runs the step's statements, and finally recreates the objects. It fails if any of
/// the triggers in `needed` is missing or disabled.
pub(super) fn lock_and_recreate_around(plan: &Plan, needed: &[Expected], mut step: Step) -> Step {
    let objects = objects_in(plan);
    let (views, triggers): (Vec<_>, Vec<_>) =
        objects.iter().partition(|object| object.view.is_some());

    // A client's query locks a view before its tables, so drop the views before locking the tables,
    // or the two could deadlock. A view is listed after those that it reads, so drop them in
    // reverse.
    let mut sql = locks::lock_all_after(plan, views.iter().rev().map(|view| view.drop.clone()));
    sql.extend(digest::guard(plan, needed));
    sql.extend(triggers.iter().map(|trigger| trigger.drop.clone()));
    sql.append(&mut step.sql);
    if objects.is_empty() {
        return Step { sql, ..step };
    }

    // The objects' SQL names the old columns. In a widening, the new ones have those names by now.
    let borrowing_old_names = match plan.goal() {
        Goal::NewIds => &plan.carriers,
        Goal::Widening => &[][..],
    };
    for carrier in borrowing_old_names {
        sql.push(Postgres.rename_statement(plan, carrier));
    }
    for object in &objects {
        sql.extend_from_slice(&object.create);
    }
    for carrier in borrowing_old_names {
        let table = Postgres.table(plan, carrier.table);
        let old = Postgres.quote(&carrier.column.name);
        let new = Postgres.quote(&carrier.new);
        sql.push(format!("ALTER TABLE {table} RENAME COLUMN {old} TO {new}"));
    }
    Step { sql, guard: Some(changed_objects_query(plan, &objects)), ..step }
}

/// Returns a query that lists the objects that have changed since they were read.
fn changed_objects_query(plan: &Plan, objects: &[Recreated]) -> String {
    let known = objects.iter().map(|object| {
        format!("({}, {})", Postgres.literal(&object.what), Postgres.literal(&object.digest))
    });
    format!(
        "SELECT 'a recent change of ' || what || ' (running the command again keeps it)' \
         FROM (VALUES {known}) AS known (what, digest) WHERE digest NOT IN \
         (SELECT digest FROM ({views}) AS views UNION ALL SELECT digest FROM ({triggers}) AS triggers)",
        known = known.collect::<Vec<_>>().join(", "),
        views = app_views::query(plan),
        triggers = app_triggers::query(plan)
    )
}

/// Returns the step that extends the triggers. The backfill must be over, because it would fire an
/// extended trigger.
pub(super) fn extend_triggers(plan: &Plan) -> Option<Step> {
    let title = "add the new columns to UPDATE OF in the app's triggers";
    replace_triggers(plan, title, |trigger| trigger.extended.clone().unwrap_or_default())
}

/// Undoes `extend_triggers`.
pub(super) fn restore_triggers(plan: &Plan) -> Option<Step> {
    let title = "take the new columns out of UPDATE OF in the app's triggers";
    replace_triggers(plan, title, |trigger| trigger.create.clone())
}

/// Returns the step that drops each trigger that can be extended, and runs its `create` statements.
fn replace_triggers(
    plan: &Plan,
    title: &str,
    create: fn(&Recreated) -> Vec<String>,
) -> Option<Step> {
    let mut triggers = objects_in(plan);
    triggers.retain(|trigger| trigger.extended.is_some());
    if triggers.is_empty() {
        return None;
    }

    let mut sql = locks::lock_all(plan);
    for trigger in &triggers {
        sql.push(trigger.drop.clone());
        sql.extend(create(trigger));
    }
    let step = Step::exclusive(title, sql).on(0..plan.tables.len());
    Some(Step { guard: Some(changed_objects_query(plan, &triggers)), ..step })
}
