//! Builds the steps that add a reference or an index to a running migration, if the app has created
//! it after the plan was made.

use super::new_ids::NewIds;
use super::{Dialect, Postgres, indexes, steps, triggers};
use crate::engine::Step;
use crate::engine::adopting::Adopting;
use crate::engine::conditions::Stage;
use crate::schema::{Backlog, Index, Plan};
use crate::target::Lanes;
use crate::{Error, Phase};

impl Adopting for NewIds {
    fn keeps_index_names(&self) -> bool {
        true
    }

    /// The columns come first, because the functions of the other tables' triggers may name them.
    fn expand(
        &self,
        plan: &Plan,
        lanes: &Lanes,
        backlog: &Backlog,
        phase: Phase,
    ) -> Result<Vec<Step>, Error> {
        let stage = Stage::of(phase);
        let tables = backlog.tables().into_iter();
        let mut steps: Vec<_> =
            tables.map(|table| steps::add_columns(plan, table, Vec::new())).collect();

        let functions = triggers::functions(plan, lanes, stage)?;
        steps.push(Step::unlocked("create the trigger functions", functions));
        steps.extend(steps::switch_triggers(plan, lanes, stage)?);
        Ok(steps)
    }

    fn add_index(&self, plan: &Plan, index: &Index) -> Vec<Step> {
        indexes::create_index(plan, index)
    }

    fn drop_primary_key(&self, name: &str) -> String {
        format!("DROP CONSTRAINT {}", Postgres.quote(name))
    }

    fn add_primary_key(&self, Index { name, columns, .. }: &Index) -> String {
        format!(
            "ADD CONSTRAINT {} PRIMARY KEY ({})",
            Postgres.quote(name),
            Postgres.quote_all(columns)
        )
    }

    fn constrain(
        &self,
        plan: &Plan,
        lanes: &Lanes,
        backlog: &Backlog,
        phase: Phase,
    ) -> Result<Vec<Step>, Error> {
        let part = Plan {
            indexes: backlog.indexes.clone(),
            references: backlog.references.clone(),
            ..plan.clone()
        };

        let mut steps = steps::add_constraints(&part);
        if phase >= Phase::Swapped {
            steps.extend(steps::swap_part(plan, &part, lanes)?);
        }
        Ok(steps)
    }
}
