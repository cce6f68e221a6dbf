//! The checks that read every row of a table. They are slow, so they run after all other checks.

use super::{objects, schema, storage};
use crate::backfill::{self, copies_existing_ids, count_unfilled, missing_ids_check};
use crate::check::{
    CONVERSION, Check, DUPLICATES, LOST, MISSING, OVERLAP, REFERENCES, STORAGE, UNLINKED,
};
use crate::engine::{Mismatch, and_refers, dialect};
use crate::schema::{Carrier, Goal, KEY, Plan, ROOT};
use crate::session::Session;
use crate::store::MigrationState;
use crate::{Error, Phase, plural, survey, verify};

/// Returns the names of the checks that must read every table for this phase change. These checks
/// are slow, so `status` does not run them.
pub(crate) fn row_check_names(state: &MigrationState, from: Phase, to: Phase) -> Vec<&'static str> {
    let mut names = row_checks_of_all_engines(state, from, to).to_vec();
    let may_overlap = names.contains(&MISSING) && survey::overlap::can_overlap(&state.plan);
    if to > from && may_overlap && state.is_idle() {
        names.push(OVERLAP);
    }
    if to > from && !survey::conversion::columns(&state.plan).is_empty() {
        names.push(CONVERSION);
    }

    let begins_last_phase = to == Phase::Contracted && !state.is_contracting();
    if begins_last_phase && !dialect(state.plan.engine).enforces_types() {
        names.push(STORAGE);
    }
    names
}

fn row_checks_of_all_engines(
    state: &MigrationState,
    from: Phase,
    to: Phase,
) -> &'static [&'static str] {
    // The phase `constrained` repairs the copies of tables, so only the last gate compares them.
    if state.plan.table_copies().is_some() {
        let begins_last_phase = to == Phase::Contracted && !state.is_contracting();
        return if begins_last_phase { &[MISSING, UNLINKED] } else { &[] };
    }

    // A rollback needs these checks only when it leaves `swapped`, because the old id then becomes
    // the primary key again.
    if to < from {
        return if from == Phase::Swapped { &[MISSING, REFERENCES] } else { &[] };
    }

    match to {
        Phase::Constrained => &[MISSING],
        // If the old id stays the primary key, this is the last phase.
        Phase::ReadingNew if state.plan.keep_key => &[MISSING, REFERENCES],
        Phase::Swapped => &[MISSING, REFERENCES],
        Phase::Contracted if !state.is_contracting() => &[MISSING, REFERENCES, UNLINKED],
        // An interrupted last phase is being resumed. References can still be compared as long as
        // the migrated table (table 0) has its old ids.
        Phase::Contracted if !state.plan.widens() && state.plan.has_old_ids(ROOT) => &[REFERENCES],
        _ => &[],
    }
}

/// Runs the slow checks that `asked` names.
///
/// - `MISSING`: every row has its new id.
/// - `OVERLAP`: no new id is another row's old id.
/// - `REFERENCES`: in every referring row, the old id and the new id point to the same row.
/// - `UNLINKED`: no column without a foreign key holds old ids.
/// - `CONVERSION` and `STORAGE`: SQLite's flexible typing has damaged no id.
pub(crate) async fn run_row_checks(
    session: &mut Session,
    state: &MigrationState,
    asked: &[&str],
) -> Result<Vec<Check>, Error> {
    let mut checks = Vec::new();
    let asks = |name| asked.contains(&name);
    // Table copies have no new columns to examine one by one, so whole tables are compared.
    if state.plan.table_copies().is_some() && asks(MISSING) {
        checks.extend(objects::tables_match_copies(session, &state.plan).await?);
        checks.push(objects::no_unlinked_references(session, &state.plan).await?);
        return Ok(checks);
    }

    for (number, carrier) in state.plan.carriers.iter().enumerate() {
        if asks(MISSING) {
            checks.push(rows_have_new_ids(session, state, number).await?);
        }
        let is_comparable =
            copies_existing_ids(&state.plan, number) && state.plan.has_old_ids(carrier.table);
        if asks(REFERENCES) && is_comparable {
            checks.push(ids_agree(session, state, number).await?);
        }
    }

    if asks(OVERLAP) {
        checks.extend(survey::overlap::check(session, &state.plan).await?);
    }
    if asks(REFERENCES) {
        let repeated = survey::repeated_keys(session, &state.plan).await?;
        checks.extend(repeated.map(|what| Check::new(DUPLICATES, false, what)));
    }
    if asks(CONVERSION) {
        checks.extend(survey::conversion::checks(session, &state.plan, state.phase).await?);
    }
    if asks(STORAGE)
        && let Some(classes) = session.sql().storage_classes()
    {
        checks.push(storage::check(session, &state.plan, classes).await?);
    }
    if asks(UNLINKED) {
        checks.push(objects::no_unlinked_references(session, &state.plan).await?);
        checks.extend(unchecked_ids_without_row(session, &state.plan).await?);
    }
    // The next phase adds foreign keys on the new ids. A reference to a row that does not exist
    // would violate them, so look for such references first.
    if asks(MISSING) && state.phase == Phase::Backfilled {
        checks.extend(survey::dangling_indirectly(session, &state.plan).await?);
    }
    Ok(checks)
}

/// Returns a failed check for each column with old ids that match no row, and that the last phase
/// would therefore turn into NULL. A composite foreign key allows them if another part is NULL.
async fn unchecked_ids_without_row(
    session: &mut Session,
    plan: &Plan,
) -> Result<Vec<Check>, Error> {
    let sql = session.sql();
    let cell = |column: &str| format!("c.{}", sql.quote(column));

    let mut checks = Vec::new();
    for carrier in &plan.carriers {
        if and_refers(plan, carrier, &cell).is_empty() {
            continue;
        }

        let query = format!(
            "SELECT count(*) FROM {table} c WHERE {old} IS NOT NULL AND {new} IS NULL",
            table = sql.table(plan, carrier.table),
            old = cell(&carrier.column.name),
            new = cell(&carrier.new)
        );
        let count = session.number(&query, &[]).await?;
        if count > 0 {
            let found = format!(
                "{table}.{column} has an id without a new id in {rows}, which its composite foreign \
                 key does not check, and the last phase would turn it into NULL: copy these values \
                 to another column, and clear them",
                table = plan.tables[carrier.table].name,
                column = carrier.column.name,
                rows = plural::rows(count)
            );
            checks.push(Check::new(LOST, false, found));
        }
    }
    Ok(checks)
}

/// Checks that the old and the new id in each row of a referring column mean the same row.
async fn ids_agree(
    session: &mut Session,
    state: &MigrationState,
    number: usize,
) -> Result<Check, Error> {
    let plan = &state.plan;
    let counts = verify::compare_reference(session, plan, number).await?;
    let mismatched = counts.mismatched();

    let [one, many, fault] = plan.wording().mismatch;
    let count = plural::counted_as(mismatched, one, many);
    let has = plural::form(mismatched, "has", "have");
    let found = format!("{count} of {} {has} {fault}", counts.column);
    if mismatched == 0 {
        return Ok(Check::new(REFERENCES, true, found));
    }

    let advice = if state.is_contracting() {
        advice_in_last_phase(plan, &plan.carriers[number])
    } else {
        advice_on_mismatch(plan)
    };
    Ok(Check::new(REFERENCES, false, found + &advice))
}

/// Returns advice about references that were written while a trigger was missing in the last phase.
/// `idgen migrate adopt` cannot run any more, so the advice contains the repair SQL.
fn advice_in_last_phase(plan: &Plan, carrier: &Carrier) -> String {
    let mismatch = Mismatch::of(plan, carrier);
    let choices = mismatch.doubtful(Phase::Contracted).map(|rows| mismatch.choices(&rows));
    format!(
        "; clients wrote without a trigger during the last phase, so either id may be the later one; {}; \
         then advance again",
        choices.unwrap_or_default()
    )
}

/// Returns the advice to append to a message about rows whose two ids disagree.
pub(crate) fn advice_on_mismatch(plan: &Plan) -> String {
    let adopt = schema::adopt_command(plan);
    match plan.goal() {
        Goal::NewIds => {
            format!(": if clients have bypassed the triggers, repair that with {adopt}")
        }
        Goal::Widening => format!(": repair that with {adopt}"),
    }
}

/// Checks that a column has a new id in every row. The advice depends on how rows came to lack one.
async fn rows_have_new_ids(
    session: &mut Session,
    state: &MigrationState,
    number: usize,
) -> Result<Check, Error> {
    let missing = count_unfilled(session, &state.plan, number).await?;

    // There are three remedies. The first is an adoption. From `constrained` on, a client may have
    // set the new id of a reference to NULL on purpose, and another backfill would bring the
    // reference back. In a partitioned table, the usual cause is a newly attached partition
    // instead.
    let is_partitioned = state.plan.is_partitioned(state.plan.carriers[number].table);
    let may_be_cleared = number != KEY && state.phase >= Phase::Constrained && !is_partitioned;
    // A missing trigger needs an adoption too, because it prevents a rollback to `backfilling`.
    let needs_adoption = missing > 0
        && (may_be_cleared
            || !survey::triggers::missing_in_current_phase(session, state).await?.is_empty());
    if needs_adoption {
        let found = backfill::describe_unfilled(&state.plan, number, missing);
        return Ok(Check::new(MISSING, false, found + &advice_on_mismatch(&state.plan)));
    }

    // If only some rows of the migrated table lack their id, the operator has a choice.
    let lacks_keys = missing > 0 && backfill::generates_ids(&state.plan, number);
    if lacks_keys && survey::has_backfilled_ids(session, &state.plan).await? {
        let found = format!(
            "{lacking}: such rows bypassed the triggers; give them ids for the current time with \
             {adopt}, or {fill_again}",
            lacking = backfill::describe_unfilled(&state.plan, number, missing),
            adopt = schema::adopt_command(&state.plan),
            fill_again = backfill::FILL_AGAIN
        );
        return Ok(Check::new(MISSING, false, found));
    }

    // In all other cases, the backfill must run again.
    let advice = "roll back to backfilling, and advance: the backfill then fills these rows too";
    Ok(missing_ids_check(&state.plan, number, missing, advice))
}
