//! Warns about replicas whose lag the operator's database role cannot see.

use crate::Error;
use crate::plural;
use crate::schema::{Finding, Plan};
use crate::session::Session;

/// Adds a finding if our database role may not read the lag of some replicas. The backfill normally
/// waits for replicas that fall behind, but it cannot do so without seeing their lag.
pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let query = "SELECT count(*) FROM pg_stat_replication WHERE state IS NULL";
    let hidden = session.number(query, &[]).await?;
    if hidden > 0 {
        let replicas = plural::counted_as(hidden, "replica", "replicas");
        plan.findings.push(Finding::care(format!(
            "this role cannot see the lag of {replicas}, so the backfill would ignore that lag: \
             GRANT pg_read_all_stats to the role"
        )));
    }
    Ok(())
}
