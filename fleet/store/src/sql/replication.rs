//! Asks a writable SQL server whether it replicates idgen's tables from another one.
//!
//! Each replication *stream* gets a name that is the same at both of its ends. So the caller can see
//! whether one server receives what another sends.

use std::collections::BTreeMap;

use super::{Dialect, Engine, Row, SqlClient};
use crate::client::{Fault, Replication};

/// The position that a MariaDB replica has applied, unless a filter may leave our tables out.
const UNFILTERED_POSITION: &str = "SELECT @@gtid_slave_pos FROM DUAL WHERE CONCAT_WS('', \
    @@replicate_do_db, @@replicate_do_table, @@replicate_wild_do_table, @@replicate_ignore_db, \
    @@replicate_ignore_table, @@replicate_wild_ignore_table) = ''";

impl<DB: Engine> SqlClient<DB> {
    /// See `StoreClient::replication`.
    pub(super) async fn read_replication(&self) -> Result<Replication, Fault> {
        let prefix = &self.locate().await?.prefix;
        match DB::DIALECT {
            Dialect::Postgres => self.subscriptions(prefix).await,
            Dialect::MySql => self.binary_logs(prefix).await,
            _ => Ok(Replication::NONE),
        }
    }

    /// A stream is named by its replication slot. Only a superuser may read a subscription's host.
    async fn subscriptions(&self, prefix: &str) -> Result<Replication, Fault> {
        let tables = format!(
            "to_regclass('{prefix}_namespaces'), to_regclass('{prefix}_nodes'), \
             to_regclass('{prefix}_sequences')"
        );
        let subscriptions = format!(
            "SELECT CASE WHEN subenabled THEN CAST(subslotname AS text) END \
             FROM pg_subscription JOIN pg_subscription_rel ON srsubid = pg_subscription.oid \
             WHERE srrelid IN ({tables})"
        );
        // Until it is refreshed, a subscription still lists tables that are no longer published.
        let slots = format!(
            "SELECT CAST(slot_name AS text) FROM pg_replication_slots \
             WHERE database = current_database() AND EXISTS (SELECT 1 FROM pg_publication_tables \
             JOIN pg_namespace ON nspname = schemaname \
             JOIN pg_class ON relnamespace = pg_namespace.oid AND relname = tablename \
             WHERE pg_class.oid IN ({tables}))"
        );

        let subscriptions = self.rows_if_allowed(&subscriptions).await?;
        Ok(Replication {
            is_replica: subscriptions.as_ref().map(|rows| !rows.is_empty()),
            receives: first_column(subscriptions),
            sends: first_column(self.rows_if_allowed(&slots).await?),
            ..Replication::NONE
        })
    }

    /// A stream is named by its origin's `server_id`, the database and the prefix. Only MariaDB shows
    /// its streams to a user without privileges.
    async fn binary_logs(&self, prefix: &str) -> Result<Replication, Fault> {
        // MariaDB knows the first statement, and MySQL the second.
        let channels = match self.rows_if_allowed("SHOW ALL SLAVES STATUS").await? {
            None => self.rows_if_allowed("SHOW REPLICA STATUS").await?,
            channels => channels,
        };
        let mut replication =
            Replication { is_replica: channels.map(|rows| !rows.is_empty()), ..Replication::NONE };

        let own = self.rows_if_allowed("SELECT CONCAT(@@server_id), DATABASE()").await?;
        let own = own.and_then(|mut rows| rows.pop()).unwrap_or_default();
        let [own_id, database] = own.texts().map(Option::unwrap_or_default);
        let stream = |server_id: &str| format!("{server_id}/{database}/{prefix}");

        if self.is_status_positive("Slaves_connected").await? {
            replication.sends = vec![stream(own_id)];
            replication.logged = self.gtid_position("SELECT @@gtid_binlog_pos").await?;
        }
        if self.is_status_positive("Slaves_running").await? {
            replication.applied = self.gtid_position(UNFILTERED_POSITION).await?;
            let origins = replication.applied.keys().filter_map(|origin| origin.split('-').nth(1));
            replication.receives = origins.map(stream).collect();
            replication.is_replica = Some(true);
        }
        Ok(replication)
    }

    /// Reads a list of `DOMAIN-SERVER-NUMBER`, and returns the number for each `DOMAIN-SERVER`.
    async fn gtid_position(&self, sql: &str) -> Result<BTreeMap<String, u64>, Fault> {
        let list = first_column(self.rows_if_allowed(sql).await?).concat();

        let mut position = BTreeMap::new();
        for gtid in list.split(',') {
            if let Some((origin, number)) = gtid.rsplit_once('-')
                && let Ok(number) = number.parse::<u64>()
            {
                position.insert(origin.to_owned(), number);
            }
        }
        Ok(position)
    }

    async fn is_status_positive(&self, name: &str) -> Result<bool, Fault> {
        let rows = self.rows_if_allowed(&format!("SHOW GLOBAL STATUS LIKE '{name}'")).await?;
        let mut counts = rows.iter().flatten().map(Row::texts).filter_map(|[_name, count]| count);
        Ok(counts.any(|count| count != "0"))
    }

    /// Returns `None` if the server refuses the query.
    async fn rows_if_allowed(&self, sql: &str) -> Result<Option<Vec<Row>>, Fault> {
        let mut connection = self.borrow_connection().await?;
        let rows = match DB::rows(&mut connection, sql, &[]).await {
            Err(sqlx::Error::Database(_)) => None,
            rows => Some(rows?),
        };
        connection.give_back();
        Ok(rows)
    }
}

/// The values in the first column that are not NULL.
fn first_column(rows: Option<Vec<Row>>) -> Vec<String> {
    rows.iter().flatten().filter_map(|row| row.text(0)).map(Into::into).collect()
}
