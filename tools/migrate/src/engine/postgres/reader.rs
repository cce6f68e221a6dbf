//! How PostgreSQL's schema is read.

use super::{
    Postgres, catalog, checks, dependents, domains, fired, generated, late, logical, partitions,
    policies, replicas, server, wrapping,
};
use crate::engine::programs;
use crate::engine::reader::{self, Answer, Reader};
use crate::schema::{Breakage, Catalog, Finding, Plan};
use crate::session::Session;

impl Reader for Postgres {
    fn catalog<'a>(&self, session: &'a mut Session) -> Answer<'a, Catalog> {
        Box::pin(catalog::read(session))
    }

    fn findings(&self, plan: &Plan) -> Vec<Finding> {
        if plan.widens() { Vec::new() } else { late::findings(plan) }
    }

    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        super::breakages::breakages(plan)
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            replicas::inspect(session, plan).await?;
            server::inspect(session, plan).await?;
            if !plan.widens() {
                logical::inspect(session, plan).await?;
            }
            generated::inspect(session, plan).await?;
            domains::inspect(session, plan).await?;
            Self.refresh(session, plan).await?;
            partitions::inspect(plan);
            plan.findings.extend(super::widening::findings(plan));
            Ok(())
        })
    }

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            partitions::refresh(session, plan).await?;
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
            found.extend(programs::readers(session, plan, &dependents::programs()).await?);
            found.extend(policies::describe(session, plan).await?);
            Ok(found)
        })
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

    fn fired<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<String>> {
        Box::pin(fired::findings(session, plan))
    }
}
