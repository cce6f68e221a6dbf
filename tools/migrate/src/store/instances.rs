//! Stores the reports of app instances: the phase that each follows, and the results of its shadow
//! reads (lookups of one row by both its ids).

use serde::{Deserialize, Serialize};

use super::phase;
use crate::session::Session;
use crate::{Error, Phase};

/// An instance of the app, as it last reported.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Instance {
    /// The instance's name.
    pub instance: String,
    /// The phase that the instance follows.
    pub phase: Phase,
    /// When the instance last reported, in Unix milliseconds of the database's clock.
    pub seen_millis: i64,
    /// The time of the last report by the instance's own clock, in Unix milliseconds.
    pub wall_millis: i64,
    /// How many shadow reads (lookups of one row by both its ids) the instance has made since the
    /// last rollback. Restarting the instance does not reset the number.
    pub compared: i64,
    /// How many shadow reads found different rows by the old and the new id.
    pub mismatches: i64,
}

impl Instance {
    /// Estimates what the instance's clock shows when the database's clock shows `now_millis`. This
    /// assumes that the clocks still differ by as much as at the last report.
    pub(crate) fn wall_at(&self, now_millis: i64) -> i64 {
        now_millis.saturating_sub(self.seen_millis.saturating_sub(self.wall_millis))
    }
}

/// What an instance of the app reports. The counts cover only the shadow reads since the previous
/// report.
pub(crate) struct Report<'a> {
    pub(crate) instance: &'a str,
    pub(crate) phase: Phase,
    pub(crate) wall_millis: i64,
    pub(crate) compared: i64,
    pub(crate) mismatches: i64,
}

/// A row of the query in [`instances`].
#[derive(Deserialize)]
struct InstanceRow {
    instance: String,
    phase: String,
    seen_millis: i64,
    wall_millis: i64,
    compared: i64,
    mismatches: i64,
}

/// Loads the last report of each instance.
pub(crate) async fn instances(session: &mut Session, name: &str) -> Result<Vec<Instance>, Error> {
    let table = session.sql().own_name("instance");
    let query = format!(
        "SELECT instance, phase, seen_millis, wall_millis, compared, mismatches FROM {table} WHERE name = ? ORDER BY instance"
    );

    let instance = |row: InstanceRow| {
        Ok(Instance {
            instance: row.instance,
            phase: phase(&row.phase)?,
            seen_millis: row.seen_millis,
            wall_millis: row.wall_millis,
            compared: row.compared,
            mismatches: row.mismatches,
        })
    };
    session.rows_as(&query, &[name.into()]).await?.into_iter().map(instance).collect()
}

/// Stores a report with the database's current time, and adds its counts to the stored counts.
///
/// The totals can be too high. If the report is stored but the database's answer is lost, the
/// instance sends the same counts again, and they are added twice.
pub(crate) async fn report(
    session: &mut Session,
    name: &str,
    sent: &Report<'_>,
) -> Result<(), Error> {
    let table = session.sql().own_name("instance");
    let now = session.sql().facts().now;
    let values = [
        sent.phase.name().into(),
        sent.wall_millis.into(),
        sent.compared.into(),
        sent.mismatches.into(),
        name.into(),
        sent.instance.into(),
    ];

    let update = format!(
        "UPDATE {table} SET phase = ?, wall_millis = ?, compared = compared + ?, mismatches = mismatches + ?, \
         seen_millis = {now} WHERE name = ? AND instance = ?"
    );
    if session.execute(&update, &values).await? == 0 {
        let insert = format!(
            "INSERT INTO {table} (phase, wall_millis, compared, mismatches, name, instance, seen_millis) \
             VALUES (?, ?, ?, ?, ?, ?, {now})"
        );
        session.execute(&insert, &values).await?;
    }
    Ok(())
}

/// Resets the counts of shadow reads to 0. Every rollback does this. Otherwise old mismatches would
/// block the migration even after their cause was fixed.
pub(super) async fn reset_shadow_reads(session: &mut Session, name: &str) -> Result<(), Error> {
    let table = session.sql().own_name("instance");
    let forget = format!("UPDATE {table} SET compared = 0, mismatches = 0 WHERE name = ?");
    session.execute(&forget, &[name.into()]).await.map(drop)
}
