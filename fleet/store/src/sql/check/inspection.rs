//! Collects what a client finds on its server, for `idgen store check` and for a starting process.

use super::Database;
use crate::check::{Concern, Finding};
use crate::client::Fault;
use crate::sql::identity::Examined;
use crate::sql::{Engine, OtherTables, SqlClient, evidence, facts};

impl<DB: Engine> SqlClient<DB> {
    /// The warnings for a starting process: about a second set of tables, and about losses that the
    /// server cannot show. See `StoreClient::warnings`.
    pub(in crate::sql) async fn startup_warnings(&self) -> Result<Vec<String>, Fault> {
        self.locate().await?;
        let others = self.other_tables().await?;
        let second_set = others.filter(|others| others.has_own_schema).map(|others| others.concern);
        let examined = self.examine_unless_cached(None).await?;
        let blind_spot = self.blind_spot(examined.as_deref()).await?;

        let concerns = [self.location.warning(), second_set, blind_spot];
        Ok(concerns.iter().flatten().map(Concern::to_string).collect())
    }

    /// The findings of `idgen store check` about the server. See `StoreClient::check`.
    pub(in crate::sql) async fn findings(&self, is_durable: bool) -> Result<Vec<Finding>, Fault> {
        let prefix = &self.locate().await?.prefix;
        let others = self.other_tables().await?;
        // If the user may not read the tables, the finding about privileges says so.
        let examined = self.examine().await.ok().flatten();
        let blind_spot = self.blind_spot(examined.as_deref()).await?;
        let verdict = examined.as_ref().map(|examined| examined.verdict);

        let mut connection = self.borrow_connection().await?;
        let mut database = Database::<DB> { connection: &mut connection, prefix };
        let mut findings = database.findings(verdict, blind_spot, others, is_durable).await?;
        connection.give_back();

        if let Some(concern) = self.location.warning() {
            findings.push(concern.into_warning("tables"));
        }
        Ok(findings)
    }

    /// The fact and the remedy for losses that the server cannot show. If there are no tables to
    /// examine, only the product's name can tell.
    async fn blind_spot(&self, examined: Option<&Examined>) -> Result<Option<Concern>, Fault> {
        if let Some(examined) = examined {
            return Ok(examined.blind_spot.clone());
        }

        let mut connection = self.borrow_connection().await?;
        let product = facts::product::<DB>(&mut connection).await?;
        connection.give_back();
        Ok(evidence::blind_spot_of_product(&product, &self.location.tables().prefix))
    }

    /// The facts and remedies that concern other sets of the same tables.
    pub(super) async fn other_tables(&self) -> Result<Option<OtherTables>, Fault> {
        let prefix = &self.location.tables().prefix;
        let mut connection = self.borrow_connection().await?;
        let others =
            DB::other_tables(&mut connection, prefix, self.location.is_schema_explicit()).await?;
        connection.give_back();
        Ok(others)
    }
}
