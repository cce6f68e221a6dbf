//! Waits for transactions that began before the backfill's latest writes. They read from older
//! snapshots, so they may not see the new ids.

use std::time::Duration;

use crate::Error;
use crate::options::Options;
use crate::session::{Session, Value};
use crate::store::{self, MigrationState};

/// The event in the audit trail after `idgen migrate adopt` has repaired the copies of a widening.
// Stored text: `wait_for_exchange` searches the audit trail for it.
pub(crate) const RENEWED: &str = "restored the triggers and the copies";

/// The interval at which the open transactions are polled. InnoDB refreshes its cached list of them
/// only if nobody has read it for 100 ms, so the interval must be longer.
const POLL_INTERVAL: Duration = Duration::from_millis(150);

/// Waits until every transaction that is open now has ended.
pub(super) async fn wait_for_open(session: &mut Session, options: &Options) -> Result<(), Error> {
    let Some(queries) = &session.sql().facts().old_transactions else { return Ok(()) };
    let Some(mark) = session.row(queries.mark, &[]).await? else { return Ok(()) };
    wait(session, queries.older, mark.text(0)?.into(), options).await
}

/// Waits for the transactions that began before the copies of tables were complete. After the
/// exchange, they would read the copies as they were then.
pub(crate) async fn wait_for_exchange(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<(), Error> {
    let Some(copies) = state.plan.table_copies() else { return Ok(()) };
    if state.is_contracting() {
        return Ok(());
    }

    // The copies were complete after the last phase change, or after a later repair.
    let trail = store::trail(session, &state.plan.name).await?;
    let renewed = trail.iter().filter(|entry| entry.event == RENEWED).map(|entry| entry.at_millis);
    let (_, steps_ended) = state.steps_millis;
    let complete = renewed.fold(steps_ended, i64::max);

    match wait(session, copies.older_snapshots(), complete.into(), options).await {
        // The user lacks the privilege PROCESS, and the plan has warned of that.
        Err(error) if error.has_code(&["1227"]) => Ok(()),
        waited => waited,
    }
}

/// Polls until the query `older` finds no transaction that began before `mark`. Its only column
/// describes such a transaction.
async fn wait(
    session: &mut Session,
    older: &str,
    mark: Value,
    options: &Options,
) -> Result<(), Error> {
    let began = options.clock.monotonic();
    loop {
        let rows = session.rows(older, std::slice::from_ref(&mark)).await?;
        if rows.is_empty() {
            return Ok(());
        }

        let described =
            rows.iter().filter_map(|row| row.optional(0)).collect::<Vec<_>>().join("; ");
        if options.clock.monotonic().saturating_sub(began) > options.patience {
            return Err(Error::OldSnapshots { count: rows.len(), who: described });
        }
        options.watch.waits(&format!("older transactions: {described}"));
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_event_is_the_one_that_a_release_stored() {
        let stored = include_str!("../../tests/fixtures/db01e95a/events.txt");
        assert!(stored.lines().any(|event| event == RENEWED), "{stored}");
    }
}
