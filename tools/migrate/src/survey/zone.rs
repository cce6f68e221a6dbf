//! The time zone of creation times that are stored without one. Only the app knows it, so if the
//! database shows signs of local times, the operator must name it.

use crate::engine::dialect;
use crate::schema::{Column, Kind, Order, Plan};
use crate::session::Session;
use crate::store::{self, MigrationState};
use crate::{Error, Phase};

/// Returns SQL for the Unix milliseconds of `expression`, a value of the time column `column`.
pub(crate) fn unix_millis(plan: &Plan, expression: &str, column: &Column) -> String {
    let sql = dialect(plan.engine);
    let zone = match &plan.declarations.zone {
        Some(zone) if lacks_zone(plan, column) => zone,
        _ => return sql.millis(expression, column),
    };

    // We apply an offset ourselves, because PostgreSQL would reverse the sign of `+09:00`.
    match offset_millis(zone) {
        Some(offset) => format!("({} - ({offset}))", sql.millis(expression, column)),
        None => sql.millis(&sql.in_utc(expression, zone).unwrap_or("NULL".into()), column),
    }
}

/// Records the zone in the plan. Fails if the database cannot convert times from it.
pub(crate) async fn declare(
    session: &mut Session,
    plan: &mut Plan,
    zone: &str,
) -> Result<(), Error> {
    if offset_millis(zone).is_none() && !knows_zone(session, zone).await? {
        let knows_names = knows_zone(session, "Asia/Tokyo").await?;
        return Err(Error::Schema(match knows_names {
            true => format!(
                "the database knows no zone '{zone}'; check its spelling, and pass UTC, an offset \
                 such as +09:00, or a name such as Asia/Tokyo"
            ),
            false => format!(
                "the database cannot convert times from the zone '{zone}'; pass UTC, or an offset \
                 such as +09:00; a name needs PostgreSQL, or the time zone tables of MariaDB or MySQL"
            ),
        }));
    }
    plan.declarations.zone = Some(zone.into());
    Ok(())
}

/// Fails if the plan has a zone, but no creation times to which it applies.
pub(crate) fn check_applies(plan: &Plan) -> Result<(), Error> {
    let applies = matches!(&plan.order, Order::Time { column, .. } if lacks_zone(plan, column));
    if applies || plan.declarations.zone.is_none() {
        return Ok(());
    }
    Err(Error::Schema(format!(
        "the new ids of {} take their times from no column that lacks a time zone; omit --zone",
        plan.root().name
    )))
}

/// Asks for the zone if the creation times may be local ones.
pub(crate) async fn question(session: &mut Session, plan: &Plan) -> Result<Option<String>, Error> {
    let Order::Time { column, .. } = &plan.order else { return Ok(None) };
    if plan.declarations.zone.is_some() {
        return Ok(None);
    }

    let Some(zone) = session.sql().local_zone(session, column).await? else { return Ok(None) };
    Ok(Some(format!(
        "{name} has no time zone, and the database uses {zone}, so the times in the new ids could \
         be off by hours: pass the zone in which the app writes it with --zone, such as --zone UTC",
        name = column.name
    )))
}

/// Whether the backfill has chosen the times of the old rows, so that the zone cannot change.
pub(crate) async fn is_settled(
    session: &mut Session,
    state: &MigrationState,
) -> Result<bool, Error> {
    Ok(state.phase >= Phase::Backfilling
        || !store::chunks(session, &state.plan.name, 0).await?.is_empty())
}

fn lacks_zone(plan: &Plan, column: &Column) -> bool {
    column.kind != Kind::Integer && !dialect(plan.engine).stores_instants(column)
}

async fn knows_zone(session: &mut Session, name: &str) -> Result<bool, Error> {
    // PostgreSQL would read `UTC+9` as nine hours west of Greenwich, and `IST` as Israel's time.
    if !name.contains('/') {
        return Ok(false);
    }

    let converted = session.sql().in_utc("'2020-01-01 00:00:00'", name);
    let Some(converted) = converted else { return Ok(false) };

    match session
        .row(&format!("SELECT 1 FROM (SELECT {converted} AS t) z WHERE t IS NOT NULL"), &[])
        .await
    {
        Ok(row) => Ok(row.is_some()),
        Err(error) if error.is_connection_lost() => Err(error),
        Err(_) => Ok(false),
    }
}

/// Parses `UTC`, or an offset such as `+09:00`, into milliseconds east of Greenwich.
fn offset_millis(zone: &str) -> Option<i64> {
    if zone.eq_ignore_ascii_case("UTC") {
        return Some(0);
    }

    let (sign, time) = match zone.split_at_checked(1)? {
        ("+", time) => (1, time),
        ("-", time) => (-1, time),
        _ => return None,
    };
    let (hours, minutes) = time.split_once(':')?;
    let hours = hours.parse::<u8>().ok().filter(|hours| *hours <= 14)?;
    let minutes = minutes.parse::<u8>().ok().filter(|minutes| *minutes < 60)?;
    Some(sign * (i64::from(hours) * 60 + i64::from(minutes)) * 60_000)
}
