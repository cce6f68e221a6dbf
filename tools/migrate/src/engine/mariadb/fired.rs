//! The app's own triggers that fire on updates.

use super::triggers::PREFIX;
use super::{Dialect, MariaDb};
use crate::Error;
use crate::engine::fired::{self, Fired, Firing};
use crate::schema::Plan;
use crate::session::Session;

fn triggers(table: &str) -> String {
    format!(
        "SELECT trigger_name FROM information_schema.triggers WHERE event_object_schema = DATABASE() \
         AND event_object_table = {} AND FIND_IN_SET('UPDATE', event_manipulation) > 0 \
         AND LEFT(trigger_name, {}) <> '{PREFIX}' ORDER BY trigger_name",
        MariaDb.literal(table),
        PREFIX.len()
    )
}

pub(super) async fn findings(session: &mut Session, plan: &Plan) -> Result<Vec<Firing>, Error> {
    let mut found = Vec::new();
    for (number, table) in plan.tables.iter().enumerate() {
        for row in session.rows(&triggers(&table.name), &[]).await? {
            let what = format!("trigger {}", row.text(0)?);
            found.push(Fired { table: number, what, columns: Vec::new(), each_row: true });
        }
    }
    Ok(fired::findings(plan, &found, "a condition in its body", ""))
}
