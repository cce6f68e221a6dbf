//! Builds the steps that add a reference or an index to a running migration, if the app has created
//! it after the plan was made.

use super::alter::{mark_blocking_steps, skip_on_mysql_if};
use super::lookup::has_column;
use super::new_ids::NewIds;
use super::{Dialect, MariaDb, indexes, steps};
use crate::engine::Step;
use crate::engine::adopting::Adopting;
use crate::engine::conditions::Stage;
use crate::schema::{Backlog, Index, Plan};
use crate::target::Lanes;
use crate::{Error, Phase};

impl Adopting for NewIds {
    /// Index names are not stable here. The twins keep their own names until `idgen migrate
    /// rename`, and the server drops the index that it has made for a foreign key as soon as
    /// another index can serve.
    fn keeps_index_names(&self) -> bool {
        false
    }

    fn expand(
        &self,
        plan: &Plan,
        lanes: &Lanes,
        backlog: &Backlog,
        phase: Phase,
    ) -> Result<Vec<Step>, Error> {
        let add = backlog.carriers.iter().map(|carrier| {
            let exists = has_column(&plan.tables[carrier.table].name, &carrier.new);
            skip_on_mysql_if(plan, steps::add_columns(plan, carrier.table, [carrier]), exists)
        });
        let triggers = steps::switch_triggers(plan, lanes, Stage::of(phase))?;
        Ok(mark_blocking_steps(add.chain(triggers).collect()))
    }

    fn add_index(&self, plan: &Plan, index: &Index) -> Vec<Step> {
        mark_blocking_steps(vec![indexes::create_index(plan, index)])
    }

    fn drop_primary_key(&self, _name: &str) -> String {
        "DROP PRIMARY KEY".into()
    }

    fn add_primary_key(&self, key: &Index) -> String {
        format!("ADD PRIMARY KEY ({})", MariaDb.quote_all(&key.columns))
    }

    /// The swap skips each primary key that has moved, so it can run for the whole plan again.
    fn constrain(
        &self,
        plan: &Plan,
        lanes: &Lanes,
        backlog: &Backlog,
        phase: Phase,
    ) -> Result<Vec<Step>, Error> {
        let mut steps = steps::add_constraints(plan, &backlog.carriers, &backlog.references);
        if phase >= Phase::Swapped {
            steps.extend(steps::swap(plan, lanes)?);
        }
        Ok(mark_blocking_steps(steps))
    }
}
