//! Finds why a store looks empty although its records exist.

use super::rights::{row_security, secured_tables};
use crate::check::{Finding, Level};
use crate::client::{Fault, Refusal, SecondSet};
use crate::sql::location::Tables;
use crate::sql::{Engine, SqlClient, Value, split_prefix};

impl<DB: Engine> SqlClient<DB> {
    /// See `Client::refuse_hidden_records`.
    pub(in crate::sql) async fn refuse_hidden(&self, second_set: SecondSet) -> Result<(), Fault> {
        let tables = self.locate().await?;
        let Some(secured) = secured_tables::<DB>(&tables.prefix) else { return Ok(()) };
        let refuse = |why: String| Err(Refusal(why).into());
        let is_refused = second_set == SecondSet::Refused;
        let elsewhere = match self.other_tables().await? {
            Some(others) if !others.has_own => {
                return refuse(format!("{}; {}", others.fact, others.remedy));
            }
            Some(others) if is_refused && self.lacks_tables(tables).await? => Some(others.schemas),
            _ => self.location.substitute().filter(|_| is_refused),
        };
        if let Some(schemas) = elsewhere {
            return refuse(format!(
                "the tables {}_* exist in the schema {schemas}, and stay there; a second set would \
                 issue the same ids and numbers; choose that schema, or move the fleet with \
                 `idgen store move`",
                split_prefix(&tables.prefix).1,
            ));
        }
        // Some servers that speak PostgreSQL's protocol have no row security, and refuse the query.
        let secured = self.query(&secured, &[]).await.ok().flatten().unwrap_or_default();
        match row_security(&secured) {
            Some(Finding { level: Level::Fault, fact, remedy: Some(remedy), .. }) => {
                refuse(format!("{fact}; {remedy}"))
            }
            _ => Ok(()),
        }
    }

    async fn lacks_tables(&self, tables: &Tables) -> Result<bool, Fault> {
        Ok(self.query(&tables.statements.note, &[Value::Text(String::new())]).await?.is_none())
    }
}
