//! The checks for objects and columns of the app that a phase would break.

use std::collections::BTreeMap;

use crate::check::{COLUMNS, Check, DEPENDENTS, LOST, MISSING, READERS, UNLINKED};
use crate::engine::{self, Fate, SAFEGUARD, Side, UNREAD, dialect};
use crate::object::Object;
use crate::schema::{self, Plan};
use crate::session::Session;
use crate::survey::{self, Reach};
use crate::{Error, plural, store};

/// Looks for objects that depend on the old columns. Returns one check for each of three kinds:
///
/// - objects that prevent dropping the columns,
/// - objects that would be dropped with the columns,
/// - views, triggers and routines that would break.
pub(super) async fn dependents(session: &mut Session, plan: &Plan) -> Result<Vec<Check>, Error> {
    let mut checks = Vec::new();
    let mut found = plan.method().dependents(session, plan).await?;

    let mut outdated = Vec::new();
    for loss in plan.method().losses(session, plan).await? {
        match loss.fate {
            _ if plan.has_accepted(LOST, &loss.object) => {}
            Fate::Dropped => found.push((LOST.into(), loss.what)),
            Fate::Outdated => outdated.push(Check::new(LOST, false, loss.what)),
        }
    }

    for (name, all_clear, advice) in [
        (DEPENDENTS, "no object has to be dropped", "change or drop it"),
        (LOST, &accepted_losses(plan), "recreate it on the new ids by hand, or accept the loss"),
        (READERS, plan.wording().no_readers, plan.wording().reader_advice),
    ] {
        let objects = found.iter().filter(|(kind, _)| kind == name);
        let names: Vec<_> = objects.map(|(_, what)| what.clone()).collect();
        let fault = |names| format!("old ids are used by {names}: {advice}");
        checks.push(Check::of_list(name, &names, all_clear, fault));
    }

    // These objects come with their own advice, so each gets a check of its own.
    let unread = found.iter().filter(|(kind, _)| kind == UNREAD);
    checks.extend(unread.map(|(_, what)| Check::new(READERS, true, what)));
    let safeguards = found.iter().filter(|(kind, _)| kind == SAFEGUARD);
    checks.extend(safeguards.map(|(_, what)| Check::new(DEPENDENTS, false, what)));
    checks.extend(outdated);

    let catalog = dialect(plan.engine).catalog(session).await?;
    let unreplaced = survey::unreplaced_indexes(session, &catalog, plan).await?;
    if !unreplaced.is_empty() {
        checks.retain(|check| check.name != LOST || !check.open);
    }
    checks.extend(unreplaced.into_iter().map(|what| Check::new(LOST, false, what)));
    checks.extend(unmovable_foreign_keys(session, plan).await?);
    Ok(checks)
}

/// Returns the message for a `lost` check that has passed. It lists the losses that the operator
/// accepted with the plan: the objects that will be dropped with the old columns.
fn accepted_losses(plan: &Plan) -> String {
    let lost = plan.findings.iter().filter(|finding| finding.name == LOST);
    // A unique index has a check of its own, even if its loss was accepted at the start.
    let lost = lost.filter(|finding| !store::is_about_unique_index(finding));
    let lost: Vec<_> = lost.map(ToString::to_string).collect();
    match lost.is_empty() {
        true => "no constraint or index is lost with the old ids".into(),
        false => {
            format!("these accepted losses remain unless you recreate them: {}", lost.join("; "))
        }
    }
}

/// Checks that none of the app's objects depends on a primary key that is about to be replaced. For
/// example, `SELECT id, name … GROUP BY id` in a view is valid only while `id` is the primary key.
///
/// The swap replaces the keys on the old `side`, and its rollback those on the new one.
pub(super) async fn key_dependents(
    session: &mut Session,
    plan: &Plan,
    side: Side,
) -> Result<Check, Error> {
    let found = plan.key_dependents(session, side).await?;
    let advice = "list all selected columns in its GROUP BY, or drop it";
    let fault = |names| format!("{names} depends on a primary key: {advice}");
    Ok(Check::of_list(DEPENDENTS, &found, "no object depends on the primary keys alone", fault))
}

/// Returns a failed check if a trigger of the app is not ready for writes that have only new ids.
pub(super) fn unready_app_triggers(plan: &Plan) -> Option<Check> {
    let found = dialect(plan.engine).unready_triggers(plan);
    if found.is_empty() || plan.keep_key {
        return None;
    }
    Some(Check::new(READERS, false, found.join("; ")))
}

/// Returns a failed check if an object of the app needs the new columns, which a rollback drops.
pub(super) async fn new_dependents(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<Check>, Error> {
    let Some(query) = dialect(plan.engine).new_dependents(plan) else { return Ok(None) };
    let found = session.texts(&query).await?;
    if found.is_empty() {
        return Ok(None);
    }

    let what = format!(
        "the new columns are used by {}: change it back to the old columns",
        found.join(", ")
    );
    Ok(Some(Check::new(DEPENDENTS, false, what)))
}

/// Returns a failed check for each foreign key that the migration cannot move. The server would
/// refuse to drop the index or the column that such a foreign key needs.
pub(super) async fn unmovable_foreign_keys(
    session: &mut Session,
    plan: &Plan,
) -> Result<Vec<Check>, Error> {
    let catalog = dialect(plan.engine).catalog(session).await?;
    let found = schema::outside(plan, &catalog).into_iter();
    Ok(found.map(|what| Check::new(DEPENDENTS, false, what)).collect())
}

/// Checks that no stored program fails once the new columns exist.
pub(super) async fn programs_survive_new_columns(
    session: &mut Session,
    plan: &Plan,
) -> Result<Check, Error> {
    let found = engine::column_counts(session, plan).await?;
    let fine = "no trigger or routine relies on the number of columns";
    Ok(Check::of_list(COLUMNS, &found, fine, |_| found.join("; ")))
}

/// Checks that no column without a foreign key holds old ids, except for those that the operator
/// accepted with the plan, or has declared to keep them.
pub(super) async fn no_unlinked_references(
    session: &mut Session,
    plan: &Plan,
) -> Result<Check, Error> {
    let catalog = dialect(plan.engine).catalog(session).await?;
    // The columns that close the gate, by the advice for them.
    let mut closing = BTreeMap::<_, Vec<_>>::new();
    let mut accepted = Vec::new();
    for suspect in survey::suspects(session, &catalog, plan, Reach::AllRows).await? {
        if plan.has_accepted(UNLINKED, &Object::Column(suspect.name.clone())) {
            accepted.push(suspect.name);
        } else {
            let description = format!("{} {}", suspect.name, suspect.why);
            closing.entry(suspect.late_advice).or_default().push(description);
        }
    }

    let mut found = Vec::new();
    for (advice, columns) in closing {
        found.push(format!(
            "{columns}: no foreign key leads to such a column, so it would {harm}; {advice}",
            columns = columns.join(", "),
            harm = plan.wording().unlinked_harm
        ));
    }
    found.extend(survey::text_search::old_ids_before_last_phase(session, &catalog, plan).await?);

    let is_open = found.is_empty();
    if is_open && !accepted.is_empty() {
        found
            .push(format!("as accepted, these columns keep their values: {}", accepted.join(", ")));
    }
    if found.is_empty() {
        found.push("no column without a foreign key shows an undeclared reference".into());
    }
    Ok(Check::new(UNLINKED, is_open, found.join("; ")))
}

/// Checks that each table has the same rows as its copy, if a widening copies whole tables.
pub(super) async fn tables_match_copies(
    session: &mut Session,
    plan: &Plan,
) -> Result<Vec<Check>, Error> {
    let Some(copies) = plan.table_copies() else { return Ok(Vec::new()) };
    let mut checks = Vec::new();
    for (number, table) in plan.tables.iter().enumerate() {
        let count = session.number(&copies.differing(plan, number)?, &[]).await?;
        let mut found = format!("{} and its copy differ in {}", table.name, plural::rows(count));
        if count > 0 {
            found += ": roll back one phase, and advance: that repairs the copy";
        }
        checks.push(Check::new(MISSING, count == 0, found));
    }
    Ok(checks)
}

/// Checks that no stored program names a new column, which is about to be renamed.
pub(crate) async fn no_program_uses_new_names(
    session: &mut Session,
    plan: &Plan,
) -> Result<Check, Error> {
    let sql = dialect(plan.engine);
    // `dependents` finds what uses a plan's old columns. The mirrored plan has old and new names
    // exchanged, so the same search finds what uses the new columns.
    let renamed = plan.mirrored();
    let found = match sql.facts().renames_in_programs {
        // This engine updates stored programs itself when a column is renamed.
        true => Vec::new(),
        false => plan.method().dependents(session, &renamed).await?,
    };

    let names: Vec<_> =
        found.into_iter().filter(|(kind, _)| kind == READERS).map(|(_, what)| what).collect();
    let advice = "drop it, and create it again with the old names afterwards; writes in between \
        miss a dropped trigger, so pause them";
    let fault = |names| format!("the new names are used by {names}: {advice}");
    Ok(Check::of_list(READERS, &names, "no trigger or routine breaks when the names change", fault))
}
