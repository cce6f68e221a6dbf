//! Checks whether two hosts in a PostgreSQL address are separate primaries, by comparing their
//! start times. A single server has the same start time under any host name.

use idgen_connect::Address;
use idgen_connect::postgres::Connector;
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection, Row};

use crate::check::hosts::{Hosts, Relation};
use crate::client::Fault;

/// Returns no row on a server that accepts no writes.
const PRIMARY: &str = "SELECT version() WHERE current_setting('transaction_read_only') = 'off'";

const START: &str = "SELECT CAST(extract(epoch FROM pg_postmaster_start_time()) AS text)";

pub(super) async fn ask(address: Address) -> Result<Hosts, Fault> {
    // PgBouncer refuses a connection that sets the search path.
    let connectors = Connector::new(&address.without_schema())?.into_each();
    let mut hosts = Hosts::default();
    let questions = connectors.into_iter().map(|(name, connector)| (name, primary(connector)));
    let answers = hosts.ask(questions.collect()).await;

    let mut primaries = answers.into_iter().filter_map(|(name, primary)| Some((name, primary?)));
    let Some((first, mut ours)) = primaries.next() else { return Ok(hosts) };
    for (other, mut theirs) in primaries {
        hosts.probe([&first, &other], relation(&mut ours, &mut theirs)).await;
        close(theirs).await;
    }
    close(ours).await;
    Ok(hosts)
}

/// Connects to a host, and keeps the connection if the host accepts writes.
async fn primary(connector: Connector) -> Result<Option<PgConnection>, Fault> {
    let mut connection = connector.connect().await?;
    if text(&mut connection, PRIMARY).await?.is_some() {
        return Ok(Some(connection));
    }
    close(connection).await;
    Ok(None)
}

async fn close(connection: PgConnection) {
    // The probe has its result, and the socket is closed even after an error.
    _ = connection.close().await;
}

/// Compares two primaries. Both connections are opened before either is queried, so a restart or a
/// switchover in between breaks a connection, instead of looking like two servers.
async fn relation(one: &mut PgConnection, other: &mut PgConnection) -> Result<Relation, Fault> {
    for connection in [&mut *one, &mut *other] {
        let version = text(connection, PRIMARY).await?;
        if !version.as_deref().is_some_and(is_postgres_itself) {
            return Ok(Relation::Unknown(
                "this product can have several servers that share writes",
            ));
        }
    }

    if text(one, START).await? == text(other, START).await? {
        Ok(Relation::Shared)
    } else {
        Ok(Relation::Separate("both are primaries, with different start times"))
    }
}

async fn text(connection: &mut PgConnection, sql: &str) -> Result<Option<String>, Fault> {
    // With a second statement, Pgpool-II sends the query to its primary.
    let sql = AssertSqlSafe(format!("{sql}; SELECT '' WHERE false"));
    let rows = connection.fetch_all(sql).await?;
    Ok(rows.first().map(|row| row.try_get(0)).transpose()?)
}

/// PostgreSQL's version has a plain number, and names its compiler. YugabyteDB adds `-YB-` to that number.
fn is_postgres_itself(version: &str) -> bool {
    version.starts_with("PostgreSQL ")
        && version.contains("compiled by")
        && !version.contains("-YB-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn start_times_count_only_on_postgres_itself() {
        assert!(is_postgres_itself("PostgreSQL 15.8 on x86_64-pc-linux-gnu, compiled by gcc"));
        assert!(!is_postgres_itself("CockroachDB CCL v24.1.0 (x86_64-pc-linux-gnu)"));
        assert!(!is_postgres_itself("PostgreSQL 11.2-YB-2.20.0.0-b0 on x86_64, compiled by clang"));
    }
}
