//! How SQLite's schema is read, and which code serves each kind of migration.

use super::{Sqlite, catalog, contents, fired, late, losses, steps};
use crate::engine::Step;
use crate::engine::fired::Firing;
use crate::engine::method::Method;
use crate::engine::programs;
use crate::engine::reader::{Answer, Reader};
use crate::schema::{Breakage, Catalog, Finding, Plan};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, Phase};

/// The app's triggers and views, for [`programs::readers`].
const PROGRAMS: &str = "
SELECT type || ' ' || name, sql, CASE type WHEN 'trigger' THEN tbl_name END, CASE type WHEN 'view' THEN name END
FROM sqlite_schema WHERE type IN ('trigger', 'view') AND name NOT LIKE 'idgen\\_migrate\\_%' ESCAPE '\\'";

impl Reader for Sqlite {
    fn catalog<'a>(&self, session: &'a mut Session) -> Answer<'a, Catalog> {
        Box::pin(catalog::read(session))
    }

    fn column_counts<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<String>> {
        Box::pin(programs::column_counts(session, plan, PROGRAMS))
    }
}

/// Gives a table new ids, in new columns.
pub(super) struct NewIds;

impl Method for NewIds {
    fn findings(&self, plan: &Plan) -> Vec<Finding> {
        late::findings(plan)
    }

    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        super::breakages::breakages(plan)
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            contents::inspect(session, plan).await?;
            losses::inspect(plan)
        })
    }

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            contents::read_encoding(session, plan).await?;
            catalog::refresh(session, plan).await
        })
    }

    fn dependents<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<(String, String)>> {
        Box::pin(programs::readers(session, plan, PROGRAMS, &[]))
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
}
