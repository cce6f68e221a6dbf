//! Reads SQLite's schema, and gives a table new ids, in new columns.

use super::{
    Sqlite, breakages, catalog, changes, contents, fired, losses, search_indexes, steps, triggers,
};
use crate::engine::conditions::Stage;
use crate::engine::expected::Expected;
use crate::engine::method::{COMPLETING_KEYS, Method};
use crate::engine::missing;
use crate::engine::reader::{Answer, Dependents, Loss, Reader};
use crate::engine::{Lock, Step, Work, cascade_order, programs};
use crate::schema::{Breakage, Catalog, Finding, FoundReference, Index, Plan, Question, ROOT};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, Phase};

/// The app's triggers and views, for [`programs::readers`].
const PROGRAMS: &str = "
SELECT type || ' ' || name AS what, sql AS body, CASE type WHEN 'trigger' THEN tbl_name END AS trigger_table,
    CASE type WHEN 'view' THEN name END AS source_name, NULL AS result_type, NULL AS narrow_name
FROM sqlite_schema WHERE type IN ('trigger', 'view') AND name NOT LIKE 'idgen\\_migrate\\_%' ESCAPE '\\'";

impl Reader for Sqlite {
    fn catalog<'a>(&self, session: &'a mut Session) -> Answer<'a, Catalog> {
        Box::pin(catalog::read(session))
    }

    fn fired<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<Question>> {
        Box::pin(fired::findings(session, plan))
    }

    fn programs(&self) -> String {
        PROGRAMS.into()
    }
}

pub(super) struct NewIds;

impl Method for NewIds {
    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        breakages::all(plan)
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            for reference in plan.references.iter().filter(|key| key.is_deferrable()) {
                plan.findings.push(Finding::care(format!(
                    "{} is deferrable: until the phase constrained, if a row is written before the \
                     row that it refers to, only the backfill gives it its new id",
                    reference.name
                )));
            }

            contents::inspect(session, plan).await?;
            if plan.is_rebuilt() {
                plan.sqlite.keeps_old_keys = true;
                for question in plan.swap_questions() {
                    plan.ask(question);
                }

                // The foreign keys act in the order of their tables' creation, which copying changes.
                let catalog = catalog::read(session).await?;
                let refuses_at_once =
                    |key: &FoundReference| key.clauses.contains("ON DELETE RESTRICT");
                let found = cascade_order::findings(plan, &catalog, refuses_at_once);
                plan.findings.extend(found);
            }
            losses::inspect(plan)
        })
    }

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            contents::read_encoding(session, plan).await?;
            catalog::refresh(session, plan).await
        })
    }

    fn losses<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<Loss>> {
        Box::pin(search_indexes::outdated(session, plan))
    }

    fn dependents<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Dependents> {
        Box::pin(programs::readers(session, plan, &[]))
    }

    fn changed_definitions(&self, plan: &Plan, catalog: &Catalog) -> Vec<(String, String)> {
        changes::find(plan, catalog)
    }

    fn unlike_their_twins<'a>(&self, plan: &'a Plan, catalog: &Catalog) -> Vec<&'a Index> {
        changes::unlike_their_twins(plan, catalog)
    }

    fn create_twin(&self, plan: &Plan, original: &Index) -> Vec<Step> {
        vec![steps::create_twin(plan, original)]
    }

    fn expected_triggers(&self, plan: &Plan, _: [Phase; 2]) -> Vec<Expected> {
        triggers::expected(plan)
    }

    fn complete_keys(&self, plan: &Plan, phase: Phase) -> Result<Vec<Step>, Error> {
        let step =
            Step::exclusive(COMPLETING_KEYS, triggers::complete_keys(plan, Stage::of(phase))?);
        Ok(vec![Step { lock: Lock::Writers, ..step }.on([ROOT]).doing(Work::Read)])
    }

    /// The last phase is one transaction, so it has dropped nothing if the old key still exists.
    /// Even then, its checks need to run again only if a trigger is missing, and so may have missed
    /// writes.
    fn has_dropped_nothing(&self, plan: &Plan) -> Option<String> {
        let lacking = missing::lacking(plan, &triggers::expected(plan));
        let condition = format!("AND EXISTS ({lacking})");
        Some(steps::column_exists(plan, ROOT, &plan.key().column.name, &condition))
    }

    fn restore(
        &self,
        plan: &Plan,
        catalog: &Catalog,
        fill: Vec<String>,
        phase: Phase,
    ) -> Result<Option<Step>, Error> {
        steps::restore(plan, catalog, fill, phase).map(Some)
    }

    fn enter(&self, plan: &Plan, lanes: &Lanes, to: Phase) -> Result<Vec<Step>, Error> {
        Ok(match to {
            Phase::Expanded => steps::expand(plan, lanes)?,
            Phase::Constrained => steps::constrain(plan, lanes)?,
            // If the old key stays, the migration ends here, so the backfill's index goes now.
            Phase::ReadingNew if plan.keep_key => steps::drop_order_index(plan),
            Phase::Swapped => vec![steps::swap(plan, lanes)?],
            Phase::Contracted => vec![steps::contract(plan)?],
            _ => Vec::new(),
        })
    }

    fn leave(&self, plan: &Plan, lanes: &Lanes, from: Phase) -> Result<Vec<Step>, Error> {
        Ok(match from {
            Phase::Expanded => steps::undo_expand(plan),
            Phase::Constrained => steps::undo_constrain(plan, lanes)?,
            Phase::ReadingNew if plan.keep_key => steps::create_order_index(plan),
            Phase::Swapped => vec![steps::swap_back(plan, lanes)?],
            _ => Vec::new(),
        })
    }
}
