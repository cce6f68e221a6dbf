//! Gates: the checks that must succeed before a migration changes its phase.
//!
//! A check *blocks* its gate if it has failed and the operator has not accepted it.

mod apps;
mod keys;
mod leftovers;
pub(crate) mod locks;
mod needed;
mod objects;
pub(crate) mod owners;
pub(crate) mod questions;
pub(crate) mod schema;
mod storage;
pub(crate) mod triggers;
mod verdict;
pub(crate) mod views;

pub(crate) use apps::no_instance_remains;
pub(crate) use objects::no_program_uses_new_names;
pub(crate) use verdict::{
    blocks_gate, check_accepted_names, enforce, enforce_findings, enforce_without_accept_hint,
    reason_to_wait,
};

use idgen_core::UnixTime;

use crate::backfill::{self, copies_existing_ids, count_unfilled, missing_ids_check};
use crate::check::{
    CONVERSION, Check, DEPENDENTS, DUPLICATES, KEY_DEFAULT, LOST, MISSING, OLD_WRITERS, ON_UPDATE,
    OVERLAP, REFERENCES, ROWID, SCHEMA, SHADOW, STORAGE, UNLINKED,
};
use crate::engine::{Mismatch, Side, and_refers, dialect, made_by_trigger};
use crate::options::Options;
use crate::schema::keys::VIEW_SCHEMA;
use crate::schema::{Carrier, KEY, Plan, ROOT};
use crate::session::Session;
use crate::store::{self, Activity, MigrationState};
use crate::{Error, Phase, millis, plural, survey, verify};

/// Runs the checks that must pass before the migration enters the phase `to`. The slow checks that
/// read every table are left to `run_row_checks`.
pub(crate) async fn checks_for_advance(
    session: &mut Session,
    state: &MigrationState,
    to: Phase,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    if let Some(check) = check_adoption_finished(session, &state.plan).await? {
        return Ok(vec![check]);
    }

    let schema = match state.phase {
        Phase::Planned => schema::as_planned(session, &state.plan).await?,
        _ => {
            let (check, _differences) = schema::check_for_advance(session, state, to).await?;
            check
        }
    };
    append_checks(
        vec![schema],
        other_checks_for_advance(session, state, to, options).await,
        options,
    )
}

/// Appends the `later` checks to the `earlier` ones, or passes on their error.
///
/// There is one exception. If the app has dropped a table or a column, the check `schema` fails
/// and says how to bring it back, while the later queries fail on that same object. Their error would
/// hide the advice, so only the earlier checks are returned. The gate stays closed, and any unrelated
/// error appears once `schema` has passed or is accepted.
pub(crate) fn append_checks(
    mut earlier: Vec<Check>,
    later: Result<Vec<Check>, Error>,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    let schema_blocks_gate =
        earlier.iter().any(|check| check.name == SCHEMA && blocks_gate(check, options));
    if schema_blocks_gate && later.is_err() {
        return Ok(earlier);
    }

    earlier.extend(later?);
    Ok(earlier)
}

/// The checks of `checks_for_advance`, apart from `schema`.
async fn other_checks_for_advance(
    session: &mut Session,
    state: &MigrationState,
    to: Phase,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    let mut checks = Vec::new();
    // An app instance must never be more than one phase behind the database. So every instance must
    // have reached the current phase before the next one begins.
    if to > Phase::Expanded && state.plan.has_phase(Phase::DualWrite) {
        checks.push(apps::instances_follow_phase(session, state, options).await?);
    }
    if to <= Phase::Backfilled {
        checks.push(backfill_fires_no_trigger(session, &state.plan).await?);
    }
    // From these phases on, clients may write a row with only its new id: first through views, then
    // through the app's library. The app's own triggers must cope with that.
    if matches!(to, Phase::Verified | Phase::OldWritesStopped) {
        checks.extend(objects::unready_app_triggers(&state.plan));
    }
    if to >= Phase::ReadingNew && !state.is_contracting() {
        checks.extend(keys::sequence_numbers_as_new_ids(session, &state.plan).await?);
    }

    match to {
        Phase::Expanded => {
            checks.push(objects::programs_survive_new_columns(session, &state.plan).await?);
            checks.extend(keys::conflicting_migration(session, &state.plan).await?);
        }
        Phase::DualWrite => checks.push(apps::clocks_reached_fence(session, state, options).await?),
        Phase::Swapped => {
            checks.push(shadow_reads(session, state).await?);
            checks.push(objects::key_dependents(session, &state.plan, Side::Old).await?);
            if dialect(state.plan.engine).facts().swap_drops_index {
                checks.extend(objects::unmovable_foreign_keys(session, &state.plan).await?);
            }
        }
        Phase::OldWritesStopped => checks.push(old_writers(session, state, options).await?),
        Phase::Contracted => checks.extend(before_last_phase(session, state, options).await?),
        _ => {}
    }

    let altered = locks::altered_tables(state, to);
    // This check records its results in the plan. A gate changes nothing, so it passes a copy.
    checks.extend(
        locks::check_and_record(session, &mut state.plan.clone(), &altered, to, options).await?,
    );
    checks.extend(views::checks(session, state).await?);
    checks.extend(questions::unanswered(session, state, to).await?);
    if checks.iter().all(|check| check.name != ROWID) {
        checks.extend(state.plan.rowid_warning().map(|warning| Check::new(ROWID, true, warning)));
    }
    Ok(checks)
}

/// The checks that only the phase `contracted` needs, because it drops the old ids.
async fn before_last_phase(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    let plan = &state.plan;
    let mut checks = Vec::new();

    // If an interrupted `contracted` phase is being resumed, do not look for clients that write only
    // old ids. It is too late for a rollback, and the counter that shows those clients may already
    // have been dropped.
    if !state.is_contracting() && plan.has_phase(Phase::OldWritesStopped) {
        checks.push(old_writers(session, state, options).await?);
        checks.extend(key_default(session, plan).await?);
    }

    checks.extend(triggers::none_missing_before_last_phase(session, state, options).await?);
    checks.extend(triggers::after_exchange(session, plan).await?);
    checks.extend(keys::migrations_needing_old_ids(session, plan).await?);
    if !has_replaced_columns(session, state).await? {
        checks.extend(objects::dependents(session, plan).await?);
    }
    Ok(checks)
}

/// Whether the interrupted last phase of a widening has already given the old names to the wide
/// columns. Objects that use these names then depend on the wide columns, and must not be reported.
/// That includes our own foreign keys that are not validated yet.
async fn has_replaced_columns(
    session: &mut Session,
    state: &MigrationState,
) -> Result<bool, Error> {
    match state.plan.method().has_dropped_nothing(&state.plan) {
        Some(query) if state.plan.widens() && state.is_contracting() => {
            let has_dropped_nothing = session.number(&query, &[]).await? != 0;
            Ok(!has_dropped_nothing)
        }
        _ => Ok(false),
    }
}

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

    let [one, many, fault] = plan.goal().mismatch;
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
    match plan.widens() {
        true => format!(": repair that with {adopt}"),
        false => format!(": if clients have bypassed the triggers, repair that with {adopt}"),
    }
}

/// Checks that the backfill's updates will fire none of the app's triggers, except for those that
/// the operator accepted with the plan.
pub(crate) async fn backfill_fires_no_trigger(
    session: &mut Session,
    plan: &Plan,
) -> Result<Check, Error> {
    let mut fired = plan.triggers_fired_by_backfill(session).await?;
    // If the plan has a blocking finding about a trigger, the operator has accepted it at the
    // start.
    fired.retain(|firing| !plan.has_blocking_finding(ON_UPDATE, &firing.trigger));
    let added: Vec<_> = fired.into_iter().map(|firing| firing.what).collect();

    let fine = "the backfill fires no trigger that was not accepted";
    Ok(Check::of_list(ON_UPDATE, &added, fine, |_| added.join("; ")))
}

/// Runs the checks that must pass before a rollback. The slow checks that read every table are left
/// to `run_row_checks`.
pub(crate) async fn checks_for_rollback(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    if let Some(check) = check_adoption_finished(session, &state.plan).await? {
        return Ok(vec![check]);
    }

    let schema = schema::check_for_rollback(session, state).await?;
    append_checks(vec![schema], other_checks_for_rollback(session, state, options).await, options)
}

/// The checks of `checks_for_rollback`, apart from `schema`.
async fn other_checks_for_rollback(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    let mut checks = Vec::new();
    if state.plan.has_phase(Phase::DualWrite) {
        checks.push(apps::instances_follow_phase(session, state, options).await?);
    }
    let is_entering_swapped = matches!(
        state.activity(),
        Activity::Advancing(Phase::Swapped) | Activity::RollingBack(Phase::Swapped)
    );
    if state.phase == Phase::Swapped || is_entering_swapped {
        checks.push(objects::key_dependents(session, &state.plan, Side::New).await?);
    }

    if let Some(schema) = state.plan.text_of(VIEW_SCHEMA)
        && state.way_back().is_some_and(|(_, to)| to < Phase::Verified)
    {
        let found = format!(
            "apps may use the new ids through the schema {schema}: take them off it, and run \
             `idgen migrate views --drop`"
        );
        checks.push(Check::new(DEPENDENTS, false, found));
    }

    if state.phase <= Phase::Expanded {
        checks.extend(objects::new_dependents(session, &state.plan).await?);
    }
    Ok(checks)
}

/// Returns a failed check if an adoption is unfinished. The steps of a phase would miss its columns.
async fn check_adoption_finished(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<Check>, Error> {
    if plan.unfinished_adoption().is_none() {
        return Ok(None);
    }
    let how = owners::advice_on_role(session, plan).await?.unwrap_or("again".into());
    let found = format!("an adoption was interrupted: run `idgen migrate adopt` {how}");
    Ok(Some(Check::new(DEPENDENTS, false, found)))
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

/// Checks that apps have looked up rows by both ids, and have always found the same row.
async fn shadow_reads(session: &mut Session, state: &MigrationState) -> Result<Check, Error> {
    let all = store::instances(session, &state.plan.name).await?;
    let compared: i64 = all.iter().map(|instance| instance.compared).sum();
    let mismatches: i64 = all.iter().map(|instance| instance.mismatches).sum();
    if compared == 0 {
        let found =
            "no shadow read was compared: have the app perform shadow reads, or accept this check";
        return Ok(Check::new(SHADOW, false, found));
    }

    let reads = plural::counted_as(compared, "shadow read", "shadow reads");
    let differ = plural::form(mismatches, "differs", "differ");
    Ok(Check::new(SHADOW, mismatches == 0, format!("{mismatches} of {reads} {differ}")))
}

/// Checks that all clients write new ids. The check fails if, within the last `options.quiet`, a
/// client has written an old id without the new id.
///
/// Such a client leaves two traces:
///
/// - If it inserts a row, a trigger generates the row's new id. That id contains the triggers'
///   reserved node id and the time of the insert.
/// - If it writes a reference in the phase `swapped` or later, a trigger records the time of the
///   write by advancing the id counter to the current tick.
async fn old_writers(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Check, Error> {
    let plan = &state.plan;
    let sql = dialect(plan.engine);
    let lanes = plan.target.lanes()?;
    let quiet = millis::of_duration(options.quiet);

    // Use the database's clock, because the times in the triggers' ids come from that clock.
    let since = UnixTime::from_millis(store::now(session).await?.saturating_sub(quiet));
    let tick = lanes.timebase().nearest_tick(since);

    // The first trace: inserted rows.
    let count = inserted_without_new_id(session, plan, since).await?;
    let rows = plural::rows(count);
    let were = plural::form(count, "was", "were");
    let mut found =
        format!("{rows} without a new id {were} written in the last {:?}", options.quiet);
    let mut has_passed = count == 0;

    // The second trace: the tick of the id counter. A value below 1 records no write.
    let mut left_millis = 0;
    let last = session.number(&sql.trigger_tick(plan, &lanes), &[]).await?;
    let last = u64::try_from(last).unwrap_or(0);
    if last > 0 && last >= tick {
        has_passed = false;
        let at = lanes.timebase().time_of(last);
        left_millis = millis::of_instant(at) - millis::of_instant(since);
        found += &format!(", and a client last wrote with only old ids at {at}");
    }

    // A lack of traces proves nothing until the triggers have watched for the whole period.
    let watched = watched_millis(session, plan).await?;
    if watched < quiet {
        has_passed = false;
        found += &format!(", but references were watched for only {watched} ms");
    }

    if !has_passed {
        let opens = apps::opens_in(left_millis.max(quiet - watched));
        found += &format!("; if no more writes have only old ids, {opens}");
    }
    Ok(Check::new(OLD_WRITERS, has_passed, found))
}

/// Checks that no client relies on a default that the key loses in the last phase. Returns `None` if
/// the old key has no default either.
async fn key_default(session: &mut Session, plan: &Plan) -> Result<Option<Check>, Error> {
    let table = &plan.root().name;
    let key = plan.key();
    if key.column.default.is_none() {
        return Ok(None);
    }
    if dialect(plan.engine).generates_keys(plan) {
        let found = format!("{} of {table} gets a default that generates new ids", key.new);
        return Ok(Some(Check::new(KEY_DEFAULT, true, found)));
    }

    let swapped = store::now(session).await? - watched_millis(session, plan).await?;
    let count = inserted_without_new_id(session, plan, UnixTime::from_millis(swapped)).await?;
    let found = format!(
        "the database generates {old} of {table}, but cannot generate {new}, so an INSERT without a key \
         will fail; {rows} came without a new id since the phase swapped: make sure that every client \
         writes the new id",
        old = key.column.name,
        new = key.new,
        rows = plural::rows(count)
    );
    Ok(Some(Check::new(KEY_DEFAULT, count == 0, found)))
}

/// Counts the rows whose new id a trigger has generated since this time of the database's clock.
async fn inserted_without_new_id(
    session: &mut Session,
    plan: &Plan,
    since: UnixTime,
) -> Result<i64, Error> {
    let sql = dialect(plan.engine);
    let lanes = plan.target.lanes()?;
    let new = sql.new_column(&plan.target, &plan.key().new);
    let least = lanes.least_of(lanes.timebase().nearest_tick(since))?;
    let least = lanes.scheme().format(least).to_string();

    let query = format!(
        "SELECT count(*) FROM {table} WHERE {column} >= {least_id} AND {is_from_trigger}",
        table = sql.table(plan, ROOT),
        column = sql.quote(&new.name),
        least_id = sql.write("?", &new),
        is_from_trigger = made_by_trigger(sql, &lanes, &new)?
    );
    session.number(&query, &[least.into()]).await
}

/// Returns how many milliseconds ago the migration entered `swapped`, by the database's clock.
///
/// This is how long the triggers have been watching for clients that write a reference without its
/// new id. In earlier phases, the triggers do not record those writes.
async fn watched_millis(session: &mut Session, plan: &Plan) -> Result<i64, Error> {
    let trail = store::trail(session, &plan.name).await?;
    let entered = trail.iter().rfind(|entry| entry.enters(Phase::Swapped));
    let now = store::now(session).await?;
    Ok(entered.map_or(0, |entry| now.saturating_sub(entry.at_millis)))
}
