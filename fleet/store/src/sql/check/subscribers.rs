//! Finds PostgreSQL publications that take in idgen's tables without being asked.
//!
//! A subscriber that lacks a published table stops at that table's first row, and then applies none
//! of the app's changes either. Other consumers, such as Debezium, are unharmed.

use super::Database;
use super::neighbours::own_schema;
use crate::check::Concern;
use crate::client::{Fault, Refusal};
use crate::sql::{Dialect, Engine, SqlClient, split_prefix};

impl<DB: Engine> SqlClient<DB> {
    /// Fails if a publication would take in the tables, which are about to be created.
    pub(in crate::sql) async fn refuse_publications(&self) -> Result<(), Fault> {
        let prefix = &self.location.tables().prefix;
        let mut connection = self.borrow_connection().await?;
        let found = Database::<DB> { connection: &mut connection, prefix }.publications().await;
        connection.give_back();

        let Some(Concern { fact, remedy }) = found else { return Ok(()) };
        let why = format!(
            "{fact}; {remedy}; then run that SQL here too, or `idgen store setup --subscribers-ready`"
        );
        Err(Refusal(why).into())
    }
}

impl<DB: Engine> Database<'_, DB> {
    /// Reports the publications of all tables, or of all in our schema. A failed query finds none.
    pub(super) async fn publications(&mut self) -> Option<Concern> {
        if DB::DIALECT != Dialect::Postgres {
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

        let (schema, prefix) = split_prefix(self.prefix);
        let fact = format!(
            "the publication {} takes in the tables {prefix}_*, and a subscriber that lacks them \
             stops applying all changes, also the app's",
            names.join(", ")
        );
        let flag = schema.map(|schema| format!(" --schema {schema}")).unwrap_or_default();
        let remedy = format!(
            "on each subscriber, create them in the same schema, with the SQL that \
             `idgen store sql{flag}` prints"
        );
        Some(Concern::new(fact, remedy))
    }
}
