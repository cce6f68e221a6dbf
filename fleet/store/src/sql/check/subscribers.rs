//! Finds PostgreSQL publications that take in idgen's tables without being asked.
//!
//! A subscriber that lacks a published table stops at that table's first row, and then applies none
//! of the app's changes either. Other consumers, such as Debezium, are unharmed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::Database;
use super::neighbours::own_schema;
use crate::check::Concern;
use crate::client::Fault;
use crate::sql::{Engine, SqlClient, split_prefix};

/// The warning for tables that are about to be created. A process looks once, and warns once.
#[derive(Default)]
pub(in crate::sql) struct PublicationWarning {
    has_looked: AtomicBool,
    unreported: Mutex<Option<Concern>>,
}

impl PublicationWarning {
    pub(super) fn take(&self) -> Option<Concern> {
        self.unreported().take()
    }

    fn unreported(&self) -> MutexGuard<'_, Option<Concern>> {
        self.unreported.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<DB: Engine> SqlClient<DB> {
    /// See `StoreClient::warning_before_setup`.
    pub(in crate::sql) async fn publication_warning(&self) -> Result<Option<String>, Fault> {
        if DB::NAME == "PostgreSQL" && self.lacks_tables(self.locate().await?).await? {
            self.look_for_publications().await?;
        }
        Ok(self.publications.take().as_ref().map(Concern::to_string))
    }

    /// Keeps the warning for the process's next call for warnings. Call this while tables are missing.
    pub(in crate::sql) async fn look_for_publications(&self) -> Result<(), Fault> {
        let warning = &self.publications;
        if !warning.has_looked.load(Ordering::Relaxed) {
            let prefix = &self.location.tables().prefix;
            let mut connection = self.borrow_connection().await?;
            let found = Database::<DB> { connection: &mut connection, prefix }.publications().await;
            if !warning.has_looked.swap(true, Ordering::Relaxed) {
                *warning.unreported() = found;
            }
            connection.give_back();
        }
        Ok(())
    }
}

impl<DB: Engine> Database<'_, DB> {
    /// Reports the publications of all tables, or of all in our schema. A failed query finds none.
    pub(super) async fn publications(&mut self) -> Option<Concern> {
        if DB::NAME != "PostgreSQL" {
            return None;
        }

        // Only PostgreSQL 15 and later can publish a schema.
        let of_schema = format!(
            "oid IN (SELECT pnpubid FROM pg_publication_namespace WHERE pnnspid = {})",
            own_schema(self.prefix)
        );
        let mut names = Vec::new();
        for condition in ["puballtables", &of_schema] {
            let list = format!(
                "string_agg(quote_ident(pubname), ', ' ORDER BY pubname) FROM pg_publication \
                 WHERE {condition}"
            );
            names.extend(self.try_select(&list).await);
        }
        if names.is_empty() {
            return None;
        }

        let (_, prefix) = split_prefix(self.prefix);
        let fact = format!(
            "the publication {} takes in the tables {prefix}_*, and a subscriber that lacks them \
             stops applying all changes, also the app's",
            names.join(", ")
        );
        let remedy = "on each subscriber, create them in the same schema, with the SQL that \
            `idgen store sql` prints";
        Some(Concern::new(fact, remedy))
    }
}
