//! How the schema of MariaDB or MySQL is read, and which code serves each kind of migration.

use super::{
    MariaDb, cascades, catalog, checks, copies, defaults, dependents, fired, flavor, numbers,
    server, steps, widening,
};
use crate::engine::Step;
use crate::engine::fired::Firing;
use crate::engine::method::Method;
use crate::engine::programs;
use crate::engine::reader::{self, Answer, Reader};
use crate::engine::table_copies::TableCopies;
use crate::schema::{Breakage, Catalog, Finding, Kind, Plan, Property};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, Phase};

impl Reader for MariaDb {
    fn catalog<'a>(&self, session: &'a mut Session) -> Answer<'a, Catalog> {
        Box::pin(catalog::read(session))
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

/// Gives a table new ids, in new columns.
pub(super) struct NewIds;

impl Method for NewIds {
    fn findings(&self, plan: &Plan) -> Vec<Finding> {
        cascades::findings(plan)
    }

    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        super::breakages::of_new_ids(plan)
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            plan.set(Property::MySql, session.is_mysql());
            server::inspect(session, plan).await?;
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
            let mut found = reader::dependents(session, &dependents::query(plan)).await?;
            found.extend(checks::dependents(session, plan).await?);
            found.extend(programs::readers(session, plan, &dependents::programs(), &[]).await?);
            Ok(found)
        })
    }

    fn fired<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<Firing>> {
        Box::pin(fired::findings(session, plan))
    }

    fn enter(&self, plan: &Plan, lanes: &Lanes, to: Phase) -> Result<Vec<Step>, Error> {
        steps::enter(plan, lanes, to)
    }

    fn leave(&self, plan: &Plan, lanes: &Lanes, from: Phase) -> Result<Vec<Step>, Error> {
        steps::leave(plan, lanes, from)
    }

    fn read_triggers(&self, plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
        // MySQL lacks that fault, and two workers must not replace a trigger there at once.
        if !flavor(plan).replaces_triggers {
            return Ok(Vec::new());
        }
        steps::read_triggers(plan, lanes)
    }
}

/// Widens a key through a copy of each table, which has all its columns, indexes and checks.
pub(super) struct WiderKey;

impl Method for WiderKey {
    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        super::breakages::of_wider_key(plan)
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            plan.set(Property::MySql, session.is_mysql());
            server::inspect(session, plan).await?;
            widening::inspect(session, plan).await
        })
    }

    fn dependents<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<(String, String)>> {
        Box::pin(async {
            let mut found =
                programs::narrow_readers(session, plan, &dependents::programs(), &[]).await?;
            found.extend(reader::dependents(session, &dependents::staying_narrow(plan)).await?);
            Ok(found)
        })
    }

    fn fired<'a>(&self, _: &'a mut Session, _: &'a Plan) -> Answer<'a, Vec<Firing>> {
        // The backfill updates no row of the app's tables.
        Box::pin(async { Ok(Vec::new()) })
    }

    fn enter(&self, plan: &Plan, _: &Lanes, to: Phase) -> Result<Vec<Step>, Error> {
        widening::enter(plan, to)
    }

    fn leave(&self, plan: &Plan, _: &Lanes, from: Phase) -> Result<Vec<Step>, Error> {
        widening::leave(plan, from)
    }

    fn read_triggers(&self, plan: &Plan, _: &Lanes) -> Result<Vec<Step>, Error> {
        flavor(plan).replaces_triggers.then(|| widening::read_triggers(plan)).into_iter().collect()
    }

    fn table_copies(&self) -> Option<&'static dyn TableCopies> {
        Some(&MariaDb)
    }
}
