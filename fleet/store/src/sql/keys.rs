//! Detects tables without their primary keys, which usually means that a restore is in progress.
//!
//! A PostgreSQL dump creates the tables first, then loads their rows, and adds the keys last. If a
//! client mistook the empty tables for a lost store and filled them, each of its rows would get a
//! duplicate from the dump, and the keys could never be added.

use super::engine::NO_VALUES;
use super::facts::{is_unsupported_or_denied, must_skip_token};
use super::{Engine, SqlClient};
use crate::check::Finding;
use crate::client::{Fault, Refusal};

/// Each table, with the columns of its key in alphabetical order.
const KEYS: [(&str, &str); 4] = [
    ("namespaces", "namespace"),
    ("nodes", "bits,first_node,namespace"),
    ("sequences", "name"),
    ("server", "one"),
];

/// Neither of two duplicate rows is known to be the later one, so no remedy keeps one of them.
const REMEDY: &str = "if a restore is running, wait for it; otherwise keep all processes from \
    connecting, note the issued numbers and jumps of all sequences, and restore only idgen's \
    tables, or drop them if you have no dump; then recover twice with";

/// A table without a unique index on its key.
struct Keyless {
    table: String,
    key: &'static str,
}

/// Fails while a restore is filling the tables. Callers retry, as in any other outage.
pub(super) async fn require_primary_keys<DB: Engine>(
    connection: &mut DB::Connection,
    prefix: &str,
) -> Result<(), Fault> {
    let keyless = keyless::<DB>(connection, prefix).await?;
    if keyless.is_empty() {
        return Ok(());
    }

    let why = format!(
        "{}, so idgen writes nothing; if a restore is running, wait for it; otherwise see \
         `idgen store check`",
        describe(&keyless)
    );
    Err(Refusal(why).into())
}

impl<DB: Engine> SqlClient<DB> {
    /// See `StoreClient::key_damage`.
    pub(super) async fn missing_keys(&self) -> Result<Option<Finding>, Fault> {
        let prefix = &self.locate().await?.prefix;
        let mut connection = self.borrow_connection().await?;
        let keyless = keyless::<DB>(&mut connection, prefix).await?;

        let mut with_duplicates = Vec::new();
        for Keyless { table, key } in &keyless {
            let sql = format!("SELECT '' FROM {table} GROUP BY {key} HAVING count(*) > 1 LIMIT 1");
            match DB::rows(&mut connection, &sql, &[]).await {
                Ok(rows) if rows.is_empty() => {}
                Ok(_) => with_duplicates.push(table.as_str()),
                // A running restore may have dropped the table, or not granted access to it yet.
                Err(sqlx::Error::Database(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        connection.give_back();

        if keyless.is_empty() {
            return Ok(None);
        }
        let mut fact = describe(&keyless);
        if !with_duplicates.is_empty() {
            fact += &format!(", and there are duplicate rows in {}", with_duplicates.join(", "));
        }
        Ok(Some(Finding::fault("tables", fact, REMEDY).with_command("store recover")))
    }
}

fn describe(keyless: &[Keyless]) -> String {
    let tables: Vec<_> = keyless.iter().map(|keyless| keyless.table.as_str()).collect();
    format!("the primary key is missing from {}", tables.join(", "))
}

/// The existing tables that lack their keys. If the catalog is unreadable, there are none.
async fn keyless<DB: Engine>(
    connection: &mut DB::Connection,
    prefix: &str,
) -> sqlx::Result<Vec<Keyless>> {
    let tables = KEYS.map(|(name, key)| Keyless { table: format!("{prefix}_{name}"), key });
    let queries: Vec<_> = tables.iter().filter_map(|each| DB::unique_keys(&each.table)).collect();
    // Listing the indexes opens `PREFIX_server`, which would log a write on some MySQL replicas.
    if queries.is_empty() || must_skip_token::<DB>(connection, prefix).await? {
        return Ok(Vec::new());
    }

    let batch: Vec<_> = queries.iter().map(|sql| (sql.as_str(), NO_VALUES)).collect();
    let results = match DB::batch(connection, &batch).await {
        Err(error) if is_unsupported_or_denied(&error) => return Ok(Vec::new()),
        results => results?,
    };

    let mut keyless = Vec::new();
    for (table, indexes) in tables.into_iter().zip(results) {
        let exists = !indexes.is_empty();
        let has_key = indexes.iter().any(|index| index.text(0) == Some(table.key));
        if exists && !has_key {
            keyless.push(table);
        }
    }
    Ok(keyless)
}
