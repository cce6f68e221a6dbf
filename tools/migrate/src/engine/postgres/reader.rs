//! How PostgreSQL's schema is read, and which code serves each kind of migration.

use super::{
    Postgres, catalog, checks, counters, dependents, domains, fired, generated, late, logical,
    partitions, policies, references, replicas, routines, server, steps, stored_rows, trial,
    widening, wrapping,
};
use crate::engine::Step;
use crate::engine::fired::Firing;
use crate::engine::method::Method;
use crate::engine::programs;
use crate::engine::reader::{self, Answer, Reader};
use crate::schema::{Breakage, Catalog, Finding, Plan};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, Phase};

impl Reader for Postgres {
    fn catalog<'a>(&self, session: &'a mut Session) -> Answer<'a, Catalog> {
        Box::pin(catalog::read(session))
    }

    fn key_dependents<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
        new: bool,
    ) -> Answer<'a, Vec<String>> {
        Box::pin(dependents::of_keys(session, plan, new))
    }

    fn new_dependents<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<String>> {
        Box::pin(dependents::of_new_columns(session, plan))
    }

    fn column_counts<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<String>> {
        Box::pin(async { programs::column_counts(session, plan, &dependents::programs()).await })
    }
}

/// Gives a table new ids, in new columns.
pub(super) struct NewIds;

impl Method for NewIds {
    fn findings(&self, plan: &Plan) -> Vec<Finding> {
        late::findings(plan)
    }

    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        super::breakages::of_new_ids(plan)
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            replicas::inspect(session, plan).await?;
            server::inspect(session, plan).await?;
            server::find_unenforced(plan);
            logical::inspect(session, plan).await?;
            generated::inspect(session, plan).await?;
            checks::find_violated(session, plan).await?;
            domains::inspect(session, plan).await?;
            Self.refresh(session, plan).await?;
            partitions::inspect(plan);
            Ok(())
        })
    }

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            partitions::refresh(session, plan).await?;
            references::refresh(session, plan).await?;
            logical::refresh(session, plan).await?;
            checks::refresh(session, plan).await?;
            wrapping::refresh(session, plan).await?;
            generated::refresh(session, plan).await
        })
    }

    fn dependents<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<(String, String)>> {
        Box::pin(async {
            let mut found = reader::dependents(session, &dependents::query(plan)).await?;
            let counters = counters::owned(session, plan).await?;
            found.extend(
                programs::readers(session, plan, &dependents::programs(), &counters).await?,
            );
            found.extend(stored_rows::losses(session, plan).await?);
            found.extend(policies::describe(session, plan).await?);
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
}

/// Widens a key through a 64-bit copy of each column.
pub(super) struct WiderKey;

impl Method for WiderKey {
    fn counters<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<String>> {
        Box::pin(counters::names(session, plan))
    }

    fn breakages(&self, _: &Plan) -> Vec<Breakage> {
        super::breakages::of_wider_key()
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            replicas::inspect(session, plan).await?;
            server::inspect(session, plan).await?;
            generated::inspect(session, plan).await?;
            checks::find_violated(session, plan).await?;
            Self.refresh(session, plan).await?;
            plan.findings.extend(widening::findings(plan));
            trial::indexes(session, plan).await?;
            routines::inspect(session, plan).await?;
            Ok(())
        })
    }

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            partitions::refresh(session, plan).await?;
            references::refresh(session, plan).await?;
            logical::refresh(session, plan).await?;
            checks::refresh(session, plan).await
        })
    }

    fn dependents<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<(String, String)>> {
        Box::pin(async {
            let mut found = reader::dependents(session, &dependents::query(plan)).await?;
            let (query, counters) = (dependents::programs(), counters::names(session, plan).await?);
            found.extend(programs::narrow_readers(session, plan, &query, &counters).await?);
            found.extend(reader::dependents(session, &counters::staying_narrow(plan)).await?);
            found.extend(trial::checks(session, plan).await?);
            found.extend(stored_rows::losses(session, plan).await?);
            found.extend(policies::describe(session, plan).await?);
            Ok(found)
        })
    }

    fn fired<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<Firing>> {
        Box::pin(fired::findings(session, plan))
    }

    fn enter(&self, plan: &Plan, _: &Lanes, to: Phase) -> Result<Vec<Step>, Error> {
        Ok(widening::enter(plan, to))
    }

    fn leave(&self, plan: &Plan, _: &Lanes, from: Phase) -> Result<Vec<Step>, Error> {
        Ok(widening::leave(plan, from))
    }
}
