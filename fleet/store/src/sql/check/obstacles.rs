//! Finds why a store looks empty although its records exist.

use super::rights::{row_security, secured_tables};
use crate::check::{Finding, Level};
use crate::client::{Fault, Refusal, SecondSet};
use crate::sql::location::Tables;
use crate::sql::{Engine, SqlClient, Value, split_prefix};

impl<DB: Engine> SqlClient<DB> {
    /// Fails if the store's records are in another schema, or if row security hides them. The
    /// caller would treat the store as new, and grant the same node ids and numbers again. See
    /// `StoreClient::refuse_hidden_records`.
    pub(in crate::sql) async fn refuse_hidden(&self, second_set: SecondSet) -> Result<(), Fault> {
        let tables = self.locate().await?;
        // Only PostgreSQL has schemas and row security.
        let Some(secured_query) = secured_tables::<DB>(&tables.prefix) else { return Ok(()) };
        let refuse = |why: String| Err(Refusal(why).into());

        let elsewhere = match (self.other_tables().await?, second_set) {
            // This connection has no place for tables, and another schema has a set.
            (Some(others), _) if !others.has_own_schema => {
                return refuse(others.concern.to_string());
            }
            // The address names an empty schema, which would get a second set.
            (Some(others), SecondSet::Refused) if self.lacks_tables(tables).await? => {
                Some(others.schemas)
            }
            // The client may be using another schema's tables in place of the named one's.
            (_, SecondSet::Refused) => self.location.fallback_schema(),
            _ => None,
        };
        if let Some(schemas) = elsewhere {
            let (_, prefix) = split_prefix(&tables.prefix);
            return refuse(format!(
                "the tables {prefix}_* exist in the schema {schemas}, and stay there; a second set \
                 would issue the same ids and numbers; choose that schema, or move the fleet with \
                 `idgen store move`"
            ));
        }

        // Some servers that speak PostgreSQL's protocol have no row security, and refuse the query.
        let Ok(Some(secured)) = self.query(&secured_query, &[]).await else { return Ok(()) };
        match row_security(&secured) {
            Some(Finding { level: Level::Fault, fact, remedy: Some(remedy), .. }) => {
                refuse(format!("{fact}; {remedy}"))
            }
            _ => Ok(()),
        }
    }

    /// Runs an arbitrary query, to see whether its table is missing.
    pub(super) async fn lacks_tables(&self, tables: &Tables) -> Result<bool, Fault> {
        Ok(self.query(&tables.statements.note, &[Value::Text(String::new())]).await?.is_none())
    }
}
