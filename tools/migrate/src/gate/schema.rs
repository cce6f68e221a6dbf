//! The check `schema`, which compares the current schema with the plan. Steps are built from the
//! plan, so they could otherwise undo a change that the app has made since.

use std::collections::BTreeMap;

use super::{leftovers, needed};
use crate::check::{Check, SCHEMA};
use crate::schema::{self, Catalog, Edit, Plan};
use crate::session::Session;
use crate::store::MigrationState;
use crate::survey::{self, Difference, Remedy, sharing};
use crate::{Error, Phase};

const MATCHES: &str = "the schema matches the plan";

/// Checks, before the first step, that the schema is exactly the one for which the plan was made.
pub(crate) async fn as_planned(session: &mut Session, plan: &Plan) -> Result<Check, Error> {
    let catalog = session.sql().catalog(session).await?;
    let others = sharing::other_migrations(session, &plan.name).await?;
    let catalog = sharing::catalog_as_app_defined_it(&catalog, plan, &others);
    let others = others.iter().map(|other| &other.plan);
    let changes = schema::changes(plan, &catalog, others, |sql| session.sql().normalized(sql));

    let name = idgen_lease::shell::quoted(&plan.name);
    let advice = format!("plan again, after `idgen migrate forget {name}`");
    Ok(Check::of_list(SCHEMA, &changes, MATCHES, |changes| advised(&changes, &advice)))
}

/// Checks the schema before a migration that has its new columns enters the phase `to`. Returns the
/// differences too, unless something is missing that later steps need.
pub(crate) async fn check_for_advance(
    session: &mut Session,
    state: &MigrationState,
    to: Phase,
) -> Result<(Check, Vec<Difference>), Error> {
    let catalog = session.sql().catalog(session).await?;
    if let Some(check) = check_dropped_objects(state, &catalog, Some(to)) {
        return Ok((check, Vec::new()));
    }

    let differences = survey::differences(session, state, &catalog).await?;
    Ok((verdict(state, to, &differences), differences))
}

/// Checks the schema before a rollback. A difference only warns, unless the rollback would fail halfway
/// or bring back what the app has replaced. In an unfinished phase, every difference only warns.
pub(super) async fn check_for_rollback(
    session: &mut Session,
    state: &MigrationState,
) -> Result<Check, Error> {
    let catalog = session.sql().catalog(session).await?;
    let to = state.way_back().map_or(state.phase, |(_, to)| to);
    if let Some(check) = check_dropped_objects(state, &catalog, Some(to)) {
        return Ok(check);
    }

    // There is nothing to compare in two cases. If the migration fills copies of whole tables, a
    // rollback leaves the app's tables alone. If adding or removing the new columns was
    // interrupted, missing columns are not the app's doing.
    if state.plan.table_copies().is_some() || !state.has_new_ids() {
        return Ok(Check::new(SCHEMA, true, "no schema change blocks the rollback"));
    }

    let mut differences = survey::differences(session, state, &catalog).await?;
    differences.retain(|difference| difference.remedy != Remedy::Automatic);
    if state.is_idle() {
        let blocking = differences
            .iter()
            .filter(|difference| difference.blocks_rollback_from.contains(&state.phase));
        let found = with_advice(state, blocking).or_else(|| leftovers::advice(state, &catalog));
        if let Some(found) = found {
            return Ok(Check::new(SCHEMA, false, found));
        }
    }

    let changes = Vec::from_iter(differences.iter().map(describe));
    let advice = "check that the old columns have this change after the rollback";
    let found =
        if changes.is_empty() { MATCHES.into() } else { advised(&changes.join(", "), advice) };
    Ok(Check::new(SCHEMA, true, found))
}

/// Builds the check for entering the phase `to` with these differences. If none of them blocks that
/// phase, the check passes, and its text warns of them.
pub(crate) fn verdict(state: &MigrationState, to: Phase, differences: &[Difference]) -> Check {
    let is_open = !differences.iter().any(|difference| blocks(difference, to));
    let found = advice_before(state, to, differences).unwrap_or_else(|| MATCHES.into());
    Check::new(SCHEMA, is_open, found)
}

/// Lists the differences that block the phase `to` with their advice, or all differences if none
/// blocks it. Returns `None` if the operator has nothing to do.
pub(crate) fn advice_before(
    state: &MigrationState,
    to: Phase,
    differences: &[Difference],
) -> Option<String> {
    let blocking = Vec::from_iter(differences.iter().filter(|difference| blocks(difference, to)));
    if blocking.is_empty() {
        with_advice(state, differences.iter())
    } else {
        with_advice(state, blocking.into_iter())
    }
}

fn blocks(difference: &Difference, to: Phase) -> bool {
    difference.blocks.is_some_and(|first| first <= to)
}

/// The changes for which the operator gets the same advice.
#[derive(Default)]
struct ChangeGroup {
    needs_adoption: bool,
    changes: Vec<String>,
}

/// Lists the differences with their advice, or returns `None` if the operator has nothing to do.
fn with_advice<'a>(
    state: &MigrationState,
    differences: impl Iterator<Item = &'a Difference>,
) -> Option<String> {
    let mut by_advice = BTreeMap::<_, ChangeGroup>::new();
    let mut twins = Vec::new();
    for difference in differences {
        if let Some(advice) = advice(state, difference) {
            twins.extend(difference.restores_twin.as_deref());
            let group = by_advice.entry(advice).or_default();
            group.needs_adoption |= matches!(difference.remedy, Remedy::Adopt | Remedy::Restore);
            group.changes.push(describe(difference));
        }
    }

    // An adoption refuses to run until the other changes are dealt with, so its advice comes last
    // (`false` sorts before `true`).
    let mut all = Vec::from_iter(by_advice);
    all.sort_by_key(|(_, group)| group.needs_adoption);
    let each = all.iter().map(|(advice, group)| advised(&group.changes.join(", "), advice));
    let advice = each.reduce(|all, next| format!("{all}; {next}"))?;
    if twins.is_empty() {
        return Some(advice);
    }

    // An ORM drops the indexes that it does not know. An adoption would then
    // drop the app's own indexes too.
    Some(format!(
        "{advice}; if the app still needs these indexes, as when an ORM has dropped their twins, \
         instead run: {}; then try again",
        twins.join("; ")
    ))
}

/// Returns the `idgen migrate adopt` command for this migration, in backticks for a message.
pub(super) fn adopt_command(plan: &Plan) -> String {
    format!("`idgen migrate adopt {}`", idgen_lease::shell::quoted(&plan.name))
}

/// Returns what the operator should do, or `None` if there is nothing to do.
fn advice(state: &MigrationState, difference: &Difference) -> Option<String> {
    if difference.remedy == Remedy::Automatic {
        return None;
    }
    if state.is_contracting() {
        return Some(
            "the last phase has begun, so repeat that on the new columns afterwards".into(),
        );
    }
    if let Some(advice) = &difference.advice {
        return Some(advice.clone());
    }

    let plan = &state.plan;
    let can_adopt = plan.method().adoption_steps().is_some();
    let adopt = adopt_command(plan);
    let first = if state.is_idle() { "" } else { "roll back the unfinished phase and " };

    let blocks_rollback = difference.blocks_rollback_from.iter().any(|phase| *phase <= state.phase);
    let only_changes_index = matches!(difference.edit, Some(Edit::Index { .. }))
        && difference.drops.is_none()
        && difference.addition.is_none();

    Some(match difference.remedy {
        Remedy::Restore if difference.lacks_only_triggers => {
            format!("{first}restore them with {adopt}, which also repairs the rows")
        }
        Remedy::Restore => format!(
            "{first}restore it with {adopt}; if you have renamed it, rename it back instead{}",
            needed::advice_on_renames(plan)
        ),
        Remedy::Adopt if can_adopt => {
            let drops =
                difference.drops.as_ref().map(|original| format!(", which drops {original} too"));
            format!(
                "{first}add it to the migration with {adopt}{}, or undo it",
                drops.unwrap_or_default()
            )
        }
        Remedy::Reconcile if can_adopt => {
            "make the same change on the old and on the new columns, or undo one of the changes"
                .into()
        }
        Remedy::Repeat => {
            "that change would be lost with the old column, so undo it, or repeat it on \
            the new column after the last phase"
                .into()
        }
        // From here on, no adoption can help. Offer a rollback only if the change does not block
        // it.
        _ if blocks_rollback => "undo it until the migration has ended".into(),
        Remedy::Adopt if only_changes_index => Difference::REBUILD_TWINS.into(),
        _ => {
            format!("undo it until the migration has ended, or {}", plan.wording().starting_again)
        }
    })
}

/// Returns a failed check if something has been dropped that the steps to the phase `to` need. `to`
/// is `None` for an adoption.
pub(crate) fn check_dropped_objects(
    state: &MigrationState,
    catalog: &Catalog,
    to: Option<Phase>,
) -> Option<Check> {
    let (gone, advice) = needed::dropped_objects(state, catalog, to)?;
    Some(Check::new(SCHEMA, false, advised(&gone.join(", "), &advice)))
}

fn describe(difference: &Difference) -> String {
    format!("{} {}", difference.subject, difference.change)
}

fn advised(changes: &str, advice: &str) -> String {
    format!("{changes} after the plan was made: {advice}")
}
