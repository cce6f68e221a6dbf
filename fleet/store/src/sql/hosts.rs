//! Finds out whether two hosts in an address of PostgreSQL are separate primaries. One server has one
//! start time, under whatever name.

use idgen_connect::Address;
use idgen_connect::postgres::Connector;
use sqlx::{Connection, Executor, PgConnection, Row};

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
    let mut primaries = answers.into_iter().filter_map(|(name, it)| Some((name, it?)));
    let Some((first, mut ours)) = primaries.next() else { return Ok(hosts) };
    for (other, mut theirs) in primaries {
        hosts.probe([&first, &other], relation(&mut ours, &mut theirs)).await;
        _ = theirs.close().await;
    }
    _ = ours.close().await;
    Ok(hosts)
}

/// Connects to a host, and keeps the connection if the host accepts writes.
async fn primary(connector: Connector) -> Result<Option<PgConnection>, Fault> {
    let mut connection = connector.connect().await?;
    if text(&mut connection, PRIMARY).await?.is_some() {
        return Ok(Some(connection));
    }
    _ = connection.close().await;
    Ok(None)
}

/// Both connections were open before either is asked. So a restart of one server, or a switchover,
/// fails the probe and does not look like two servers.
async fn relation(one: &mut PgConnection, other: &mut PgConnection) -> Result<Relation, Fault> {
    for connection in [&mut *one, &mut *other] {
        if !text(connection, PRIMARY).await?.is_some_and(|it| is_postgres_itself(&it)) {
            return Ok(Relation::Unknown(
                "this product can have several servers that share writes",
            ));
        }
    }
    Ok(match text(one, START).await? == text(other, START).await? {
        true => Relation::Shared,
        false => Relation::Separate("both are primaries, with different start times"),
    })
}

async fn text(connection: &mut PgConnection, sql: &str) -> Result<Option<String>, Fault> {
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
