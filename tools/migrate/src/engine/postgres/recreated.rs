//! The app's views and triggers that the last phase drops, and creates again on the new columns.
//!
//! Their SQL is never rewritten. With new ids, the new columns take the old names for a moment,
//! inside the transaction. The server then follows the change of names by itself.

use super::app_object::Recreated;
use super::meaning::Meaning;
use super::{Dialect, Postgres, app_triggers, app_views, digest, locks, trial};
use crate::Error;
use crate::check::DEPENDENTS;
use crate::engine::expected::Expected;
use crate::engine::reader::Dependents;
use crate::engine::{RECREATED, SAFEGUARD, Step, programs};
use crate::schema::{Carrier, Column, Kind, Plan, Property};
use crate::session::Session;

/// Lists the objects. Each comes after those that it needs.
pub(super) fn of(plan: &Plan) -> Vec<Recreated> {
    plan.json_of(Property::Recreated).unwrap_or_default()
}

pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let mut meaning = Meaning::read(session, plan).await?;
    let mut found = app_triggers::read(session, plan, &mut meaning).await?;
    if !plan.keep_key {
        found.extend(app_views::read(session, plan, &mut meaning).await?);
    }
    let text = serde_json::to_string(&found).ok().filter(|_| !found.is_empty());
    plan.set_text(Property::Recreated, text);
    Ok(())
}

/// Describes each object, and lists the routines that read ids through a view.
pub(super) async fn dependents(session: &mut Session, plan: &Plan) -> Result<Dependents, Error> {
    let objects = of(plan);
    let misfits = trial::misfits(session, plan, &objects).await?;
    let mut found = Dependents::new();
    for (object, misfit) in objects.iter().zip(misfits) {
        let what = &object.what;
        found.push(match object.obstacle.clone().or(misfit) {
            Some(obstacle) => (DEPENDENTS.into(), format!("{what} ({obstacle})")),
            None if object.has_rows => (
                SAFEGUARD.into(),
                format!(
                    "{what} depends on old ids, and filling it again would lock the tables for long: \
                     run `REFRESH {what} WITH NO DATA` just before the last phase, which then \
                     recreates it with its indexes, and refresh it afterwards"
                ),
            ),
            None if plan.widens() => {
                (RECREATED.into(), format!("the last phase recreates {what} on the wide columns"))
            }
            None => (RECREATED.into(), format!("the last phase recreates {what} on the new ids")),
        });
        let warning = object.warning.clone().filter(|_| !object.awaits_extension);
        found.extend(warning.map(|it| (RECREATED.into(), it)));
    }
    found.extend(readers_of_views(session, plan, objects).await?);
    Ok(found)
}

/// Searches the programs as if the views were tables of the plan.
async fn readers_of_views(
    session: &mut Session,
    plan: &Plan,
    objects: Vec<Recreated>,
) -> Result<Dependents, Error> {
    let mut of_views = Plan { carriers: Vec::new(), ..plan.clone() };
    for (view, columns) in objects.into_iter().filter_map(|it| it.view) {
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
    match plan.widens() {
        true => programs::narrow_readers(session, &of_views, &[]).await,
        false => programs::readers(session, &of_views, &[]).await,
    }
}

/// Completes the step that drops the old columns. It first locks all tables and drops the objects,
/// and creates them again in the end. The step fails unless the triggers `needed` work.
pub(super) fn locked_around(plan: &Plan, needed: &[Expected], mut step: Step) -> Step {
    let objects = of(plan);
    let (views, triggers): (Vec<_>, Vec<_>) = objects.iter().partition(|it| it.view.is_some());
    // A query locks a view before its tables. The same order avoids deadlocks.
    let mut sql = locks::lock_all_after(plan, views.iter().rev().map(|it| it.drop.clone()));
    sql.extend(digest::guard(plan, needed));
    sql.extend(triggers.iter().map(|it| it.drop.clone()));
    sql.append(&mut step.sql);
    if objects.is_empty() {
        return Step { sql, ..step };
    }
    let renamed = plan.carriers.iter().filter(|_| !plan.widens());
    sql.extend(renamed.clone().map(|carrier| Postgres.rename_statement(plan, carrier)));
    sql.extend(objects.iter().flat_map(|it| it.create.clone()));
    sql.extend(renamed.map(|carrier| {
        let (old, new) = (Postgres.quote(&carrier.column.name), Postgres.quote(&carrier.new));
        format!("ALTER TABLE {} RENAME COLUMN {old} TO {new}", Postgres.table(plan, carrier.table))
    }));
    Step { sql, guard: Some(changes(plan, &objects)), ..step }
}

/// Returns a query that lists the objects that have changed since they were read.
fn changes(plan: &Plan, objects: &[Recreated]) -> String {
    let known = objects
        .iter()
        .map(|it| format!("({}, {})", Postgres.literal(&it.what), Postgres.literal(&it.digest)));
    format!(
        "SELECT 'a recent change of ' || what || ' (running the command again keeps it)' \
         FROM (VALUES {}) AS known (what, digest) WHERE digest NOT IN \
         (SELECT digest FROM ({}) AS views UNION ALL SELECT digest FROM ({}) AS triggers)",
        known.collect::<Vec<_>>().join(", "),
        app_views::query(plan),
        app_triggers::query(plan)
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
    let mut triggers = of(plan);
    triggers.retain(|it| it.extended.is_some());
    let mut sql = locks::lock_all(plan);
    for trigger in &triggers {
        sql.push(trigger.drop.clone());
        sql.extend(create(trigger));
    }
    let step = Step::exclusive(title, sql).on(0..plan.tables.len());
    (!triggers.is_empty()).then(|| Step { guard: Some(changes(plan, &triggers)), ..step })
}
