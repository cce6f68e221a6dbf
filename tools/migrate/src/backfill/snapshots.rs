//! Waits for transactions that began before the backfill's latest writes. They read from older
//! snapshots, so they may not see the new ids.

use std::time::Duration;

use crate::Error;
use crate::engine::dialect;
use crate::options::Options;
use crate::session::Session;

/// The interval at which the open transactions are polled.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Waits until every transaction that is open now has ended.
pub(super) async fn wait_for_open(session: &mut Session, options: &Options) -> Result<(), Error> {
    let Some(queries) = &dialect(session.engine()).facts().old_transactions else { return Ok(()) };
    let Some(mark) = session.row(queries.mark, &[]).await? else { return Ok(()) };
    let mark = mark.text(0)?;
    let began = options.clock.monotonic();
    loop {
        let rows = session.rows(queries.older, &[mark.as_str().into()]).await?;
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
