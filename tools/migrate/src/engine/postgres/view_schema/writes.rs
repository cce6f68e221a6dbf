//! Prepares a migration for writes through the views, and finds the app's objects that would mix
//! old and new ids.

use crate::check::{APP_VIEWS, READERS};
use crate::engine::conditions::Stage;
use crate::engine::postgres::names::{literals, view_function, view_positions};
use crate::engine::postgres::partitions::tree_of;
use crate::engine::postgres::{Postgres, SCHEMA, next, steps};
use crate::engine::viewing::{Hazard, Running};
use crate::engine::{Dialect, Step, refit};
use crate::schema::Plan;
use crate::session::Session;
use crate::target::Target;
use crate::{Error, Phase};

/// Returns the steps that prepare a migration for writes through the views.
pub(super) fn prepare(
    Running { plan, phase, .. }: &Running,
    schema: &str,
) -> Result<Vec<Step>, Error> {
    let mut plan = plan.clone();
    plan.details.view_schema = Some(schema.into());

    // Before the swap, writes through the views need further triggers: see `clearing`.
    let mut steps = match *phase < Phase::Swapped {
        true => steps::switch_triggers(&plan, &plan.target.lanes()?, Stage::Enforced)?,
        false => Vec::new(),
    };

    steps.extend(refit::before_views(&plan, *phase)?);

    if plan.key().column.default.is_some() {
        steps.push(Step::unlocked("create the default of the view's key", key_function(&plan)?));
    }
    Ok(steps)
}

/// Returns the statements that create the function from which the view's key gets its ids.
///
/// The migration takes each id from the triggers' counter as a sign that some client still writes
/// only old ids. An app on the views must not look like one, so this function has its own counter,
/// and the backfill's node id. It cannot repeat a backfilled id, because those lie before the fence.
fn key_function(plan: &Plan) -> Result<Vec<String>, Error> {
    let function = view_function(plan);
    let sequence = view_positions(plan);
    let target = Target { trigger_lane: plan.target.backfill_lane, ..plan.target.clone() };
    Ok(vec![
        format!("CREATE SEQUENCE IF NOT EXISTS {sequence} AS bigint MINVALUE 0 START 0"),
        next::create_next(plan, &target.lanes()?, &function, &sequence)?,
        format!("GRANT EXECUTE ON FUNCTION {function}() TO PUBLIC"),
    ])
}

/// Warns if an INSERT through the view of the migrated table fails for now.
pub(super) fn warning(Running { plan, phase, .. }: &Running) -> Option<String> {
    let lacks_old_ids = *phase < Phase::Swapped && plan.key().column.default.is_none();
    lacks_old_ids.then(|| {
        format!(
            "the database does not make the old ids of {}, so an INSERT through its view fails \
             before the phase swapped: advance first, and deploy then",
            plan.root().name
        )
    })
}

/// Finds the app's routines and views that would mix old and new ids for an app on the views.
pub(super) async fn mixing_objects(
    session: &mut Session,
    plan: &Plan,
    schema: &str,
) -> Result<Vec<Hazard>, Error> {
    // A trigger gets its ids from the table's row. So with a search path of its own, it sees only old
    // ids. Another routine may still get new ids as arguments.
    let with_own_path = format!(
        "SELECT 'trigger ' || g.tgname || ' on table ' || g.tgrelid::regclass::text \
         FROM pg_trigger g JOIN pg_proc p ON p.oid = g.tgfoid, unnest(p.proconfig) AS setting \
         WHERE starts_with(setting, 'search_path=') \
         AND {schema} <> ALL (regexp_split_to_array(substr(setting, 13), '\"*, *\"*|\"'))",
        schema = Postgres.literal(schema)
    );
    let with_own_path = session.texts(&with_own_path).await?;

    let mut hazards = Vec::new();
    for (kind, subject) in plan.method().dependents(session, plan).await? {
        if kind == READERS && !with_own_path.contains(&subject) {
            let what = format!(
                "{subject} uses old ids, and would find new ones under the search_path of {schema}: \
                 give a trigger's function a search_path without {schema}; otherwise, accept this \
                 only if it qualifies its tables with their schema, and the app passes it no id"
            );
            hazards.push(Hazard { check: READERS, subject, what });
        }
    }

    let old_columns = plan.carriers.iter().map(|carrier| {
        let [_, old, _] = literals(plan, carrier);
        format!("a.attrelid IN {} AND a.attname = {old}", tree_of(plan, carrier.table))
    });
    let views = format!(
        "SELECT DISTINCT c.oid::regclass::text FROM pg_depend d \
         JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid \
         JOIN pg_rewrite w ON d.classid = 'pg_rewrite'::regclass AND w.oid = d.objid AND w.rulename = '_RETURN' \
         JOIN pg_class c ON c.oid = w.ev_class WHERE c.relnamespace::regnamespace::text <> '{SCHEMA}' AND ({}) \
         AND to_regclass(quote_ident({}) || '.' || quote_ident(c.relname)) IS NULL ORDER BY 1",
        old_columns.collect::<Vec<_>>().join(" OR "),
        Postgres.literal(schema)
    );
    for view in session.texts(&views).await? {
        let what = format!(
            "the view {view} uses old ids until the last phase, so a join with new ids finds nothing: \
             accept this only if the app reads no ids from it, or if you will create a view with that \
             name in the schema {schema} before you deploy (docs/guides/migration/views.md)"
        );
        hazards.push(Hazard { check: APP_VIEWS, subject: format!("view {view}"), what });
    }
    Ok(hazards)
}
