//! The check `schema`: the migration must undo no change that the app has made to its schema.

use std::collections::BTreeMap;

use crate::check::{Check, SCHEMA};
use crate::schema::{self, Catalog, Plan};
use crate::session::Session;
use crate::store::State;
use crate::survey::{self, Difference, Remedy, sharing};
use crate::{Error, Phase};

const MATCHES: &str = "the schema matches the plan";

/// What the operator has to do if a step needs something that was removed.
const RECREATE_ADVICE: &str = "create it again as it was, or give it its name back; if a table is no \
    longer needed, an empty one is enough until the migration ends";

/// Checks, before the first step, that the schema is exactly the one for which the plan was made.
pub(crate) async fn as_planned(session: &mut Session, plan: &Plan) -> Result<Check, Error> {
    let catalog = session.sql().catalog(session).await?;
    let others = sharing::others(session, &plan.name).await?;
    let catalog = sharing::as_defined(&catalog, plan, &others);
    let others = others.iter().map(|other| &other.plan);
    let changes = schema::changes(plan, &catalog, others, |it| session.sql().normalized(it));
    Ok(Check::of_list(SCHEMA, &changes, MATCHES, |changes| advised(&changes, "plan again")))
}

/// Checks the schema before a migration that has its new columns enters the phase `to`. Returns the
/// differences too, unless something is missing that later steps need.
pub(crate) async fn before(
    session: &mut Session,
    state: &State,
    to: Phase,
) -> Result<(Check, Vec<Difference>), Error> {
    let catalog = session.sql().catalog(session).await?;
    if let Some(check) = missing(state, &catalog) {
        return Ok((check, Vec::new()));
    }
    let differences = survey::differences(session, state, &catalog).await?;
    Ok((verdict(state, to, &differences), differences))
}

/// Checks the schema before a rollback. A difference only warns.
pub(super) async fn back(session: &mut Session, state: &State) -> Result<Check, Error> {
    let catalog = session.sql().catalog(session).await?;
    if let Some(check) = missing(state, &catalog) {
        return Ok(check);
    }
    // The rollback of a table's copy drops no original, and an unfinished phase may lack columns.
    if state.plan.table_copies().is_some() || !state.has_new_ids() {
        return Ok(Check::new(SCHEMA, true, MATCHES));
    }
    let differences = survey::differences(session, state, &catalog).await?;
    let changes =
        Vec::from_iter(differences.iter().filter(|it| it.remedy != Remedy::Automatic).map(text));
    let advice = "check that the old columns have this change after the rollback";
    let found =
        if changes.is_empty() { MATCHES.into() } else { advised(&changes.join(", "), advice) };
    Ok(Check::new(SCHEMA, true, found))
}

/// Builds the check for entering the phase `to` with these differences. If none of them blocks that
/// phase, the check passes, and its text warns of them.
pub(crate) fn verdict(state: &State, to: Phase, differences: &[Difference]) -> Check {
    let blocks = |it: &Difference| it.blocks.is_some_and(|first| first <= to);
    let is_closed = differences.iter().any(blocks);
    let mut by_advice = BTreeMap::<_, Vec<_>>::new();
    for difference in differences.iter().filter(|it| blocks(it) || !is_closed) {
        if let Some(advice) = advice(state, difference.remedy) {
            by_advice.entry(advice).or_default().push(text(difference));
        }
    }
    let each = by_advice.iter().map(|(advice, changes)| advised(&changes.join(", "), advice));
    let found = Vec::from_iter(each).join("; ");
    Check::new(SCHEMA, !is_closed, if found.is_empty() { MATCHES.into() } else { found })
}

/// Returns the way on, or `None` if the operator has nothing to do.
fn advice(state: &State, remedy: Remedy) -> Option<String> {
    let plan = &state.plan;
    let adopts = plan.method().adopting().is_some();
    let adopt = format!("`idgen migrate adopt {}`", idgen_lease::shell::quoted(&plan.name));
    Some(match remedy {
        Remedy::Automatic => return None,
        _ if state.is_contracting() => {
            "the last phase has begun, so repeat that on the new columns afterwards".into()
        }
        Remedy::Adopt if adopts && state.under_way.is_some() => {
            format!("roll back the unfinished phase and take it in with {adopt}, or undo it")
        }
        Remedy::Adopt if adopts => format!("take it in with {adopt}, or undo it"),
        Remedy::Reconcile if adopts => {
            "make the same change on the old and on the new columns".into()
        }
        Remedy::Repeat => {
            "that change would be lost with the old column, so undo it, or repeat it on \
            the new column after the last phase"
                .into()
        }
        Remedy::Adopt | Remedy::Reconcile | Remedy::Undo => {
            format!("undo it until the migration has ended, or {}", plan.goal().starting_again)
        }
    })
}

/// Returns a failed check if something has been dropped that later steps or a rollback need.
pub(crate) fn missing(state: &State, catalog: &Catalog) -> Option<Check> {
    let plan = &state.plan;
    let mut columns = Vec::new();
    for carrier in &plan.carriers {
        columns.extend((!state.is_contracting()).then_some((carrier.table, &*carrier.column.name)));
        let has_new_ids = state.has_new_ids() && plan.table_copies().is_none();
        columns.extend(has_new_ids.then_some((carrier.table, &*carrier.new)));
    }
    // The last phase exchanges the tables with their copies.
    if plan.table_copies().is_some() && state.is_contracting() {
        return None;
    }
    let mut gone = schema::gone(plan, catalog, &columns);
    // Only an adoption can take a foreign key out of the plan.
    if gone.is_empty() && (plan.method().adopting().is_none() || state.is_contracting()) {
        gone = schema::gone_foreign_keys(plan, catalog);
    }
    let advice = || advised(&gone.join(", "), RECREATE_ADVICE);
    (!gone.is_empty()).then(|| Check::new(SCHEMA, false, advice()))
}

fn text(difference: &Difference) -> String {
    format!("{} {}", difference.subject, difference.change)
}

fn advised(changes: &str, advice: &str) -> String {
    format!("{changes} after the plan was made: {advice}")
}
