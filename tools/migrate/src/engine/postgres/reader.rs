//! How PostgreSQL's schema is read.

use super::{
    Postgres, catalog, dependents, domains, fired, generated, late, logical, replicas, server,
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
        late::findings(plan)
    }

    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        super::breakages::breakages(plan)
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            replicas::inspect(session, plan).await?;
            server::inspect(session, plan).await?;
            logical::inspect(session, plan).await?;
            generated::inspect(session, plan).await?;
            programs::find_column_counts(session, plan, &dependents::programs(), false).await?;
            domains::inspect(session, plan).await?;
            Self.refresh(session, plan).await
        })
    }

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            logical::refresh(session, plan).await?;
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

    fn fired<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<String>> {
        Box::pin(fired::findings(session, plan))
    }
}
