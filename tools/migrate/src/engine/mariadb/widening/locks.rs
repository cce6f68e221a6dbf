//! Locks several tables without a deadlock with the app.
//!
//! While a statement waits for a table, all later statements on that table wait behind it. If one of
//! them belongs to the transaction that holds the table, the server ends that transaction with error
//! 1213. So a lock is first tried in a way that does not wait.

use std::time::Duration;

use super::super::{Dialect, MariaDb};
use crate::Error;
use crate::session::Session;

/// How long a statement looks for a moment in which its tables are free, before it waits for them.
const POLLING_TIME: Duration = Duration::from_secs(2);

/// The pause between two looks.
const POLLING_PAUSE: Duration = Duration::from_millis(2);

/// Lets a session copy any value that a table holds, such as a zero date or an id of 0, and change
/// foreign keys without reading the rows. A trigger keeps the mode in which it was created.
pub(super) const RELAX_SESSION: &str =
    "SET @idgen_mode = @@sql_mode, sql_mode = 'NO_AUTO_VALUE_ON_ZERO', foreign_key_checks = 0";

/// Undoes `RELAX_SESSION`.
pub(super) const RESTORE_SESSION: &str = "SET sql_mode = @idgen_mode, foreign_key_checks = 1";

/// Returns the frame of a step that locks these tables.
pub(super) fn lock_and_unlock(mut names: Vec<String>) -> (String, String) {
    names.sort();
    names.dedup();
    let each: Vec<_> = names.iter().map(|name| MariaDb.quote(name) + " WRITE").collect();
    (
        format!("LOCK TABLES {}; {RELAX_SESSION}", each.join(", ")),
        format!("UNLOCK TABLES; {RESTORE_SESSION}"),
    )
}

/// Runs a statement of a step.
pub(in super::super) async fn run(session: &mut Session, sql: &str) -> Result<(), Error> {
    // MySQL renames tables under a lock that the session holds already.
    let locks =
        sql.starts_with("LOCK TABLES") || sql.starts_with("RENAME TABLE") && !session.is_mysql();
    if !locks {
        return session.run(sql).await;
    }
    let at_once = if session.is_mysql() {
        // MySQL waits at least a second, so look for holders first, in the same round trip. If there
        // is one, the subquery fails with error 1242, which skips the lock.
        format!(
            "SET @idgen_free = (SELECT 1 UNION ALL SELECT 1 FROM performance_schema.metadata_locks \
             WHERE object_type = 'TABLE' AND object_schema = DATABASE() \
             AND INSTR({}, CONCAT('`', object_name, '`'))); {sql}",
            MariaDb.literal(sql)
        )
    } else {
        format!("SET STATEMENT lock_wait_timeout = 0 FOR {sql}")
    };
    let began = tokio::time::Instant::now();
    while began.elapsed() < POLLING_TIME {
        match session.run(&at_once).await {
            Err(error) if error.has_code(&["1242"]) => {}
            Err(error) if error.is_lock_timeout() && !session.is_mysql() => {}
            // This user may not read the performance schema.
            Err(error) if error.has_code(&["1142"]) => break,
            ended => return ended,
        }
        tokio::time::sleep(POLLING_PAUSE).await;
    }
    session.run(sql).await
}
