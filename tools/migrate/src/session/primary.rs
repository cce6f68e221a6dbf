//! Keeps a PostgreSQL session's reads on the primary, if Pgpool-II balances them across standbys. A
//! migration must see its own writes, and its lock exists only on the primary.
//!
//! Pgpool-II sends a statement that begins with a comment to the primary, unless it has the setting
//! `allow_sql_comments`. It always sends a message of several statements there.
//!
//! # Source
//! "Load Balancing" and "In Memory Query Cache", in the manual of Pgpool-II.

use std::time::Duration;

use idgen_connect::postgres::Connector;
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection, Row as _};
use tokio::time::Instant;

use super::pooler::connect_alone;

/// The start of every statement. Any comment keeps a statement on the primary, and this one also
/// bypasses Pgpool-II's query cache, which misses writes from triggers and from direct connections.
pub(super) const COMMENT: &str = "/*NO QUERY CACHE*/ ";

/// Identifies a server. `pg_is_in_recovery` cannot, because it is volatile, and Pgpool-II sends such
/// functions to the primary.
const SERVER: &str = "extract(epoch FROM pg_postmaster_start_time())::text";

/// The SQLSTATE `insufficient_privilege`.
const NO_PRIVILEGE: &str = "42501";

/// How often to try, because Pgpool-II chooses a server at random: for each session, or with
/// `statement_level_load_balance` for each statement. One try would refuse some sessions of a
/// migration, after others have changed the schema.
const TRIES: u32 = 20;

/// A session stops repeating its probe after this time, so that a distant server connects quickly.
const PROBE_TIME: Duration = Duration::from_millis(250);

/// Opens a session of which all statements reach the same server. That may be a standby, if the
/// address leads nowhere else.
pub(super) async fn connect_unbalanced(connector: &Connector) -> sqlx::Result<PgConnection> {
    for _ in 0..TRIES {
        let mut connection = connect_alone(connector).await?;
        if !is_balanced(&mut connection).await? {
            return Ok(connection);
        }
        // The connection is dropped even if closing it fails.
        _ = connection.close().await;
    }

    let what = "a proxy sends this session's reads to a standby, as Pgpool-II does with \
                allow_sql_comments, so a migration would miss its own writes; connect to the primary \
                itself";
    Err(sqlx::Error::Configuration(what.into()))
}

/// Whether a single statement reaches another server than a message of several.
async fn is_balanced(connection: &mut PgConnection) -> sqlx::Result<bool> {
    let several = format!("SELECT {SERVER}; SELECT 1");
    let rows = match connection.fetch_all(AssertSqlSafe(several)).await {
        // An administrator can revoke the function. `COMMENT` alone must then do.
        Err(sqlx::Error::Database(error)) if error.code().as_deref() == Some(NO_PRIVILEGE) => {
            return Ok(false);
        }
        rows => rows?,
    };
    let primary: &str = rows.first().ok_or(sqlx::Error::RowNotFound)?.try_get(0)?;

    let single = format!("{COMMENT}SELECT {SERVER}");
    let begun = Instant::now();
    for _ in 0..TRIES {
        let row = connection.fetch_one(AssertSqlSafe(&*single)).await?;
        if row.try_get::<&str, _>(0)? != primary {
            return Ok(true);
        }
        if begun.elapsed() >= PROBE_TIME {
            break;
        }
    }
    Ok(false)
}
