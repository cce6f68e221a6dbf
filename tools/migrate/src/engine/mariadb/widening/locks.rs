//! Locks several tables without a deadlock with the app.
//!
//! While a statement waits for a table's metadata lock, all later statements on that table wait
//! behind it. If one of them belongs to a transaction that we are waiting for, that is a deadlock,
//! and the server ends the app's transaction with error 1213. So we first poll for the lock without
//! waiting.

use std::time::Duration;

use super::super::{Dialect, MariaDb};
use crate::Error;
use crate::session::Session;

/// How long a statement polls for its locks, before it waits for them.
const POLLING_TIME: Duration = Duration::from_secs(2);

/// The pause between two attempts.
const POLLING_PAUSE: Duration = Duration::from_millis(2);

/// ER_SUBQUERY_NO_1_ROW, with which [`without_waiting`] fails on MySQL if a table is in use.
const SUBQUERY_HAS_SEVERAL_ROWS: &str = "1242";

/// ER_TABLEACCESS_DENIED_ERROR.
const TABLE_ACCESS_DENIED: &str = "1142";

/// Lets a session copy any value that a table holds, such as a zero date or an id of 0, and change
/// foreign keys without reading the rows. A trigger keeps the mode in which it was created.
pub(super) const RELAX_SESSION: &str =
    "SET @idgen_mode = @@sql_mode, sql_mode = 'NO_AUTO_VALUE_ON_ZERO', foreign_key_checks = 0";

/// Undoes `RELAX_SESSION`.
pub(super) const RESTORE_SESSION: &str = "SET sql_mode = @idgen_mode, foreign_key_checks = 1";

/// Returns the SQL that locks these tables and relaxes the session, and the SQL that undoes both.
pub(super) fn lock_and_unlock(mut names: Vec<String>) -> (String, String) {
    names.sort();
    names.dedup();
    let each: Vec<_> = names.iter().map(|name| MariaDb.quote(name) + " WRITE").collect();
    (
        format!("LOCK TABLES {}; {RELAX_SESSION}", each.join(", ")),
        format!("UNLOCK TABLES; {RESTORE_SESSION}"),
    )
}

/// Runs a statement of a step. If it locks several tables, first polls for a moment when all are
/// free.
pub(in super::super) async fn run(session: &mut Session, sql: &str) -> Result<(), Error> {
    // MySQL renames tables under a lock that the session holds already.
    let takes_locks =
        sql.starts_with("LOCK TABLES") || (sql.starts_with("RENAME TABLE") && !session.is_mysql());
    if !takes_locks {
        return session.run(sql).await;
    }

    let attempt = without_waiting(session, sql);
    let began = tokio::time::Instant::now();
    while began.elapsed() < POLLING_TIME {
        let Err(error) = session.run(&attempt).await else { return Ok(()) };
        let is_in_use = error.has_code(&[SUBQUERY_HAS_SEVERAL_ROWS])
            || (error.is_lock_timeout() && !session.is_mysql());
        if is_in_use {
            tokio::time::sleep(POLLING_PAUSE).await;
        } else if error.has_code(&[TABLE_ACCESS_DENIED]) {
            // This user may not read the performance schema, and so cannot poll.
            break;
        } else {
            return Err(error);
        }
    }

    // Busy tables may never be free at the same time. So wait now, at the risk of a deadlock.
    session.run(sql).await
}

/// Returns SQL that runs `sql`, or fails at once if one of its tables is in use.
fn without_waiting(session: &Session, sql: &str) -> String {
    if session.is_mysql() {
        // MySQL waits at least a second, so look for holders first, in the same round trip. If
        // there is one, the subquery has two rows and fails, which skips the lock.
        format!(
            "SET @idgen_free = (SELECT 1 UNION ALL SELECT 1 FROM performance_schema.metadata_locks \
             WHERE object_type = 'TABLE' AND object_schema = DATABASE() \
             AND INSTR({}, CONCAT('`', object_name, '`'))); {sql}",
            MariaDb.literal(sql)
        )
    } else {
        format!("SET STATEMENT lock_wait_timeout = 0 FOR {sql}")
    }
}
