//! Findings about the rows of a plan's tables.
//!
//! A time of creation is *outlying* if it lies before the epoch of the new ids, or in the future.

use idgen_core::UnixTime;
use serde::Deserialize;

use super::sample::is_uuid;
use crate::Error;
use crate::check::OUTLYING;
use crate::engine::dialect;
use crate::plural;
use crate::schema::{Column, Finding, Kind, Order, Plan, ROOT};
use crate::session::{Engine, Session};
use crate::target::Lanes;

/// Counts the rows of the plan's tables, and checks the rows of the migrated table.
///
/// A row without a key or without a time of creation is an error. Rows with an implausible time are
/// reported in findings.
pub(super) async fn count_and_check_rows(
    session: &mut Session,
    plan: &mut Plan,
) -> Result<(), Error> {
    let sql = dialect(plan.engine);
    let table = sql.table(plan, ROOT);
    let rows = session.number(&format!("SELECT count(*) FROM {table}"), &[]).await?;
    plan.tables[ROOT].rows = rows;

    // Count a referring table's rows only if its estimate is 0. The database has no estimate for a
    // table that was never analysed.
    for number in 1..plan.tables.len() {
        if plan.tables[number].rows == 0 {
            let count = format!("SELECT count(*) FROM {}", sql.table(plan, number));
            plan.tables[number].rows = session.number(&count, &[]).await?;
        }
    }

    check_old_ids(session, plan).await?;
    match plan.order.clone() {
        Order::Time { column, believed } => {
            check_creation_times(session, plan, &column, believed).await
        }
        Order::Id { source, believed } => {
            check_times_in_old_ids(session, plan, &source.lanes()?, believed).await
        }
        Order::Key { .. } => Ok(()),
    }
}

/// The row of the query in [`check_creation_times`].
#[derive(Deserialize)]
struct TimeSummary {
    without_time: i64,
    /// The extreme times in Unix milliseconds. They are NULL if no row has a time.
    earliest: Option<i64>,
    latest: Option<i64>,
    too_early: i64,
    too_late: i64,
}

/// Checks that every row has a time in `column`, and counts the outlying times. Those rows get the
/// time `from` or `to`.
async fn check_creation_times(
    session: &mut Session,
    plan: &mut Plan,
    column: &Column,
    (from, to): (i64, i64),
) -> Result<(), Error> {
    if !can_hold_time(plan.engine, column) {
        return Err(Error::Schema(format!(
            "{column} of {table} is of type {sql_type}, which cannot hold a time; choose a column \
             of integers (whole seconds or milliseconds of Unix time), dates or times",
            column = column.name,
            table = plan.root().name,
            sql_type = column.sql_type
        )));
    }

    let sql = dialect(plan.engine);
    let query = format!(
        "SELECT count(*) - count({at}) AS without_time, min({at}) AS earliest, max({at}) AS latest, \
         count(CASE WHEN {at} < ? THEN 1 END) AS too_early, \
         count(CASE WHEN {at} > ? THEN 1 END) AS too_late FROM {table}",
        at = super::zone::unix_millis(plan, &sql.quote(&column.name), column),
        table = sql.table(plan, ROOT)
    );
    // `from` may be slightly after the epoch, but a time in between is no sign of a wrong column.
    let plausible = [plan.target.epoch_millis.into(), to.into()];
    let Some(times) = session.row_as::<TimeSummary>(&query, &plausible).await? else {
        return Ok(());
    };
    if times.without_time > 0 {
        return Err(Error::Schema(format!(
            "{rows} of {table} {have} no {column}; fill in the missing times, choose another column \
             with --created, or keep the order of the keys with --key-order",
            rows = plural::rows(times.without_time),
            table = plan.root().name,
            have = plural::form(times.without_time, "has", "have"),
            column = column.name
        )));
    }

    let mut outside = Vec::new();
    let ends = [(times.too_early, times.earliest, from), (times.too_late, times.latest, to)];
    for (count, farthest, bound) in ends {
        // Report this end of the range only if rows lie beyond it.
        if count > 0
            && let Some(millis) = farthest
        {
            let farthest = UnixTime::from_millis(millis).to_string();
            outside.push(Outliers { count, farthest, bound });
        }
    }

    let mut findings = outlier_findings(plan.root().rows, &column.name, &outside);
    if column.kind == Kind::Integer
        && let Some(unit) = times.latest.and_then(|latest| finer_unit(latest, to))
        && let Some(too_late) = findings.last_mut()
    {
        too_late.what += &format!(
            "; the values look like {unit}, but only seconds and milliseconds are supported, so \
             pass --key-order, or --created with another column"
        );
    }
    plan.findings.extend(findings);
    Ok(())
}

/// Returns the unit finer than milliseconds in which `value` is a time between 2001 and now.
fn finer_unit(value: i64, now_millis: i64) -> Option<&'static str> {
    let plausible_millis = 1_000_000_000_000..=now_millis;
    if plausible_millis.contains(&(value / 1_000)) {
        Some("microseconds")
    } else if plausible_millis.contains(&(value / 1_000_000)) {
        Some("nanoseconds")
    } else {
        None
    }
}

/// Returns a finding if the database counts the old ids, and has used more than half of them.
pub(super) async fn numbers_left(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<Finding>, Error> {
    let sql = dialect(plan.engine);
    let root = plan.root();
    let key = &plan.key().column;
    if key.kind != Kind::Integer {
        return Ok(None);
    }
    let Some((last, greatest)) = sql.counted(session, root, key).await? else { return Ok(None) };
    if last <= greatest / 2 {
        return Ok(None);
    }

    let then = if plan.details.narrow_sequence.is_some() {
        "from the phase expanded on, its sequence then continues with negative numbers"
    } else if plan.details.is_nearly_full && !plan.keep_key {
        "inserts fail if it runs out before the phase swapped; from then on, a row that is \
         written with its new id gets a negative old id"
    } else {
        plan.wording().running_out
    };
    let left = i64::try_from((greatest - last).max(0)).unwrap_or(i64::MAX);
    let left = plural::counted_as(left, "number", "numbers");
    let what = format!(
        "the key {key} of {table} has {left} left: {then}",
        key = key.name,
        table = root.name
    );
    Ok(Some(Finding::care(what)))
}

/// Returns a note if random UUIDs are to become UUIDs of version 7, which rarely needs a migration.
pub(super) async fn advice_on_random_uuids(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<Finding>, Error> {
    let sql = dialect(plan.engine);
    let key = &plan.key().column;
    if !plan.target.is_uuid() || key.kind == Kind::Integer {
        return Ok(None);
    }

    let old = sql.read(&sql.quote(&key.name), key.kind);
    let query = format!("SELECT {old} FROM {} LIMIT 1", sql.table(plan, ROOT));
    let Some(id) = session.text(&query, &[]).await? else { return Ok(None) };

    // The 13th digit of a UUID is its version.
    let is_random = is_uuid(&id) && id.replace('-', "").as_bytes()[12] == b'4';
    if !is_random {
        return Ok(None);
    }
    Ok(Some(Finding::note(
        "the old ids are UUIDs of version 4, and version 7 fits the same column: it is cheaper \
         to change only the generator, which also keeps old links alive; migrate only if the \
         old rows must be in order too",
    )))
}

/// Whether a column can hold a time. If the engine does not enforce types, any column can.
pub(super) fn can_hold_time(engine: Engine, column: &Column) -> bool {
    !dialect(engine).enforces_types() || matches!(column.kind, Kind::Integer | Kind::Time)
}

/// Checks that every row has an old id. A UNIQUE column, unlike a primary key, can contain NULL.
pub(crate) async fn check_old_ids(session: &mut Session, plan: &Plan) -> Result<(), Error> {
    if let Some(what) = repeated_keys(session, plan).await? {
        return Err(Error::Schema(what));
    }

    let sql = dialect(plan.engine);
    let key = &plan.key().column.name;
    let query = format!(
        "SELECT count(*) FROM {table} WHERE {column} IS NULL",
        table = sql.table(plan, ROOT),
        column = sql.quote(key)
    );
    match session.number(&query, &[]).await? {
        0 => Ok(()),
        count => Err(Error::Schema(format!(
            "{rows} of {} {have} no {key}; fill in the missing keys, or delete such rows",
            plan.root().name,
            rows = plural::rows(count),
            have = plural::form(count, "has", "have")
        ))),
    }
}

/// Whether the key's new column still has an id from the backfill. It has none if the app has
/// dropped the column and created it again.
pub(crate) async fn has_backfilled_ids(session: &mut Session, plan: &Plan) -> Result<bool, Error> {
    let sql = session.sql();
    let key = plan.key();
    // All ids from the backfill lie below the first id of the tick `plan.fence`.
    let lanes = plan.target.lanes()?;
    let limit = lanes.scheme().format(lanes.least_of(plan.fence.unwrap_or(0))?).to_string();

    let query = format!(
        "SELECT 1 FROM {table} WHERE {old} IS NOT NULL AND {new} < {limit} LIMIT 1",
        table = sql.table(plan, ROOT),
        old = sql.quote(&key.column.name),
        new = sql.quote(&key.new),
        limit = sql.constant(&limit, &sql.new_column(&plan.target, &key.new))
    );
    Ok(session.row(&query, &[]).await?.is_some())
}

/// Returns a message if rows of a partitioned table share an old id. No index can prevent that, and
/// the triggers would not know which row a reference means.
pub(crate) async fn repeated_keys(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<String>, Error> {
    if !plan.is_partitioned(ROOT) || plan.widens() {
        return Ok(None);
    }

    let sql = dialect(plan.engine);
    let key = &plan.key().column;
    let table = sql.table(plan, ROOT);
    let quoted = sql.quote(&key.name);
    let query = format!(
        "SELECT {} FROM {table} GROUP BY {quoted} HAVING count({quoted}) > 1 LIMIT 1",
        sql.read(&quoted, key.kind)
    );
    let id = session.text(&query, &[]).await?;
    Ok(id.map(|id| {
        format!(
            "several rows of {table} have the {key} {id}, but an old id must be unique in all partitions \
             together; give these rows different ids",
            table = plan.root().name,
            key = key.name
        )
    }))
}

/// One end of the range of plausible old ids.
struct Edge {
    tick: u64,
    /// The SQL operator that holds for the ids beyond the first id of `tick`.
    is_outside: &'static str,
    /// The SQL order that puts the farthest id first.
    order: &'static str,
    /// The limit in Unix milliseconds.
    bound: i64,
}

/// Counts old ids with an implausible time.
async fn check_times_in_old_ids(
    session: &mut Session,
    plan: &mut Plan,
    source: &Lanes,
    (from, to): (i64, i64),
) -> Result<(), Error> {
    let sql = dialect(plan.engine);
    let table = sql.table(plan, ROOT);
    let key = plan.key().column.clone();
    let quoted = sql.quote(&key.name);
    let tick = |millis| source.timebase().nearest_tick(UnixTime::from_millis(millis));

    let edges = [
        Edge { tick: tick(plan.target.epoch_millis), is_outside: "<", order: "ASC", bound: from },
        // Ids from this tick on are too late to be plausible. If the layout cannot hold this tick,
        // there are no such ids. `least_of` then fails, and the loop skips this entry.
        Edge { tick: tick(to).saturating_add(1), is_outside: ">=", order: "DESC", bound: to },
    ];

    let mut all_outside = Vec::new();
    for Edge { tick, is_outside, order, bound } in edges {
        let Ok(edge) = source.least_of(tick) else { continue };
        let is_narrow = key.kind == Kind::Integer && edge > sql.greatest(&key).unsigned_abs();
        // The key's type cannot hold this id, and PostgreSQL would fail to cast it in the query
        // below. Other engines can compare such numbers, and then report the rows.
        if is_narrow && sql.facts().casts_check_range {
            return Err(Error::Schema(format!(
                "{key} is too narrow for ids of {scheme}; use --created or --key-order instead of --from",
                key = key.name,
                scheme = source.scheme().name
            )));
        }

        let edge = source.scheme().format(edge).to_string();
        let outside = format!("{quoted} {is_outside} {}", sql.write("?", &key));
        let count = format!("SELECT count(*) FROM {table} WHERE {outside}");
        let count = session.number(&count, &[edge.into()]).await?;
        if count == 0 {
            continue;
        }

        let farthest = format!(
            "SELECT {} FROM {table} WHERE {quoted} IS NOT NULL ORDER BY {quoted} {order} LIMIT 1",
            sql.read(&quoted, key.kind)
        );
        let farthest = session.text(&farthest, &[]).await?.unwrap_or_default();
        all_outside.push(Outliers { count, farthest, bound });
    }

    let rows = plan.root().rows;
    plan.findings.extend(outlier_findings(rows, &key.name, &all_outside));
    Ok(())
}

/// The rows whose time is too early, or those whose time is too late.
struct Outliers {
    count: i64,
    /// The most extreme value.
    farthest: String,
    /// The limit that they exceed, in Unix milliseconds.
    bound: i64,
}

/// Returns findings about rows whose time of creation is implausibly early or late. If that is true
/// of more than half of all rows, `column` is probably the wrong column, or is read in the wrong
/// unit. The finding then stops the migration.
fn outlier_findings(rows: i64, column: &str, outside: &[Outliers]) -> Vec<Finding> {
    let all: i64 = outside.iter().map(|outliers| outliers.count).sum();
    let is_most = all.saturating_mul(2) > rows;

    let finding = |Outliers { count, farthest, bound }: &Outliers| {
        let bound = UnixTime::from_millis(*bound);
        let what = format!(
            "{rows} {have} an outlying {column} (as far as {farthest}): their new ids get the time \
             {bound}",
            rows = plural::rows(*count),
            have = plural::form(*count, "has", "have")
        );
        match is_most {
            true => {
                let whole = format!(
                    "{what}; most of the table's rows ({rows} in all) are outlying, so check that \
                     {column} is the time of creation"
                );
                Finding::stop(OUTLYING, whole)
            }
            false => Finding::care(what),
        }
    };
    outside.iter().map(finding).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::Risk;

    #[test]
    fn outlying_rows_are_named_and_stop_a_plan_if_they_are_most() {
        let outside = |counts: &[i64]| -> Vec<_> {
            counts
                .iter()
                .map(|count| Outliers { count: *count, farthest: "there".into(), bound: 0 })
                .collect()
        };
        let risks = |rows, counts| -> Vec<_> {
            outlier_findings(rows, "made", &outside(counts))
                .iter()
                .map(|found| found.risk)
                .collect()
        };
        assert_eq!(risks(0, &[]), []);
        assert_eq!(risks(10, &[5]), [Risk::Care]);
        assert_eq!(risks(10, &[6]), [Risk::Stop]);
        assert_eq!(risks(10, &[3, 3]), [Risk::Stop, Risk::Stop]);
    }
}
