//! The checks that look for traces of the database's clients, to see whether they use the new ids.

use idgen_core::UnixTime;

use super::apps;
use crate::check::{Check, KEY_DEFAULT, OLD_WRITERS, SHADOW};
use crate::engine::{dialect, made_by_trigger};
use crate::options::Options;
use crate::schema::{Plan, ROOT};
use crate::session::Session;
use crate::store::{self, MigrationState};
use crate::{Error, Phase, millis, plural};

/// Checks that the instances have looked up rows by both ids, and have always found the same row.
pub(super) async fn shadow_reads(
    session: &mut Session,
    state: &MigrationState,
) -> Result<Check, Error> {
    let all = store::instances(session, &state.plan.name).await?;
    if all.is_empty() {
        return Ok(Check::new(
            SHADOW,
            true,
            "no instance has joined, so none performs shadow reads",
        ));
    }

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
pub(super) async fn old_writers(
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
pub(super) async fn key_default(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<Check>, Error> {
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
