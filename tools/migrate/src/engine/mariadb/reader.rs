//! How the schema of MariaDB or MySQL is read.

use super::{
    MariaDb, cascades, catalog, checks, copies, defaults, dependents, fired, numbers, server,
    widening,
};
use crate::Error;
use crate::engine::programs;
use crate::engine::reader::{self, Answer, Reader};
use crate::schema::{Breakage, Catalog, Finding, Kind, Plan, Property};
use crate::session::Session;

impl Reader for MariaDb {
    fn catalog<'a>(&self, session: &'a mut Session) -> Answer<'a, Catalog> {
        Box::pin(catalog::read(session))
    }

    fn findings(&self, plan: &Plan) -> Vec<Finding> {
        if plan.widens() { Vec::new() } else { cascades::findings(plan) }
    }

    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        super::breakages::breakages(plan)
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            plan.set(Property::MySql, session.is_mysql());
            server::inspect(session, plan).await?;
            if plan.widens() {
                return widening::inspect(session, plan).await;
            }
            plan.findings.extend(defaults::findings(plan));
            ids_are_uuids(plan)?;
            copies::inspect(session, plan).await?;
            checks::inspect(session, plan).await?;
            let full = numbers::unsigned_runs_out(session, plan).await?;
            plan.findings.extend(full);
            server::refresh(session, plan).await
        })
    }

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            if plan.widens() {
                return Ok(());
            }
            catalog::find_touched(session, &mut plan.tables).await?;
            checks::refresh(session, plan).await?;
            server::refresh(session, plan).await
        })
    }

    fn dependents<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<(String, String)>> {
        Box::pin(async {
            // The copy of a table has all its columns, indexes and checks.
            if plan.widens() {
                return Ok(Vec::new());
            }
            let mut found = reader::dependents(session, &dependents::query(plan)).await?;
            found.extend(checks::dependents(session, plan).await?);
            found.extend(programs::readers(session, plan, &dependents::programs()).await?);
            Ok(found)
        })
    }

    fn fired<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<String>> {
        Box::pin(fired::findings(session, plan))
    }
}

/// Checks that a binary key has the type BINARY(16), the size of a UUID.
fn ids_are_uuids(plan: &Plan) -> Result<(), Error> {
    let key = &plan.key().column;
    if key.kind == Kind::Bytes && !key.sql_type.eq_ignore_ascii_case("binary(16)") {
        return Err(Error::Schema(format!(
            "the key {} is of type {}, which cannot hold ids; a binary key must be of type \
             BINARY(16)",
            key.name, key.sql_type
        )));
    }
    Ok(())
}
