//! Builds a schema of views, in which the new ids have the names of the old ones.
//!
//! `relations` reads the tables and the views. `view` derives the view that a table should have.
//! `comparison` compares that with the present view, and `statements` removes the differences.
//!
//! **Invariant:** a view uses no old column. So it stays valid through the last phase, and
//! PostgreSQL updates it when the columns are renamed.

mod comparison;
mod record;
mod relations;
mod role;
mod statements;
mod view;
mod warnings;
mod writes;

pub(super) use record::{is_closed, refresh};
pub(super) use statements::with_create_privilege;

use super::Postgres;
use crate::Error;
use crate::engine::Step;
use crate::engine::reader::Answer;
use crate::engine::viewing::{Comparison, Contents, Hazard, Scope, Viewing};
use crate::schema::Plan;
use crate::session::Session;

impl Viewing for Postgres {
    fn contents<'a>(
        &self,
        session: &'a mut Session,
        schema: &'a str,
    ) -> Answer<'a, Option<Contents>> {
        Box::pin(record::contents(session, schema))
    }

    fn schemas<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<(String, Contents)>> {
        Box::pin(record::schemas(session, plan))
    }

    fn prepare(&self, scope: &Scope) -> Result<(Vec<Step>, Vec<String>), Error> {
        let mut steps = Vec::new();
        let mut warnings = Vec::new();
        for shown in scope.unfinished() {
            steps.extend(writes::prepare(shown, &scope.schema)?);
            warnings.extend(writes::warning(shown));
        }
        Ok((steps, warnings))
    }

    fn mixing_objects<'a>(
        &self,
        session: &'a mut Session,
        scope: &'a Scope,
    ) -> Answer<'a, Vec<Hazard>> {
        Box::pin(async move {
            let mut hazards = Vec::new();
            for shown in scope.unfinished().collect::<Vec<_>>() {
                hazards.extend(writes::mixing_objects(session, &shown.plan, &scope.schema).await?);
            }
            Ok(hazards)
        })
    }

    fn compare<'a>(&self, session: &'a mut Session, scope: &'a Scope) -> Answer<'a, Comparison> {
        Box::pin(comparison::compare(session, scope))
    }

    fn role<'a>(
        &self,
        session: &'a mut Session,
        scope: &'a Scope,
        role: Option<&'a str>,
    ) -> Answer<'a, Vec<String>> {
        Box::pin(role::statements(session, scope, role))
    }

    fn remove<'a>(
        &self,
        session: &'a mut Session,
        schema: &'a str,
        contents: &'a Contents,
    ) -> Answer<'a, Vec<Step>> {
        Box::pin(statements::remove(session, schema, contents))
    }
}
