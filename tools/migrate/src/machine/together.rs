//! Drops the old ids and renames the new columns in one transaction, so that no client ever sees the
//! tables without the old column names.
//!
//! **Invariant:** that transaction also stores the phase. Once a new column has the old name, it looks
//! like an old one, and a command that resumed the last phase would drop it.

use super::Migration;
use crate::engine::{Step, dialect};
use crate::evidence::Evidence;
use crate::schema::ROOT;
use crate::store::{self, Note, Transition};
use crate::{Error, Phase, gate, runner};

impl Migration {
    /// Makes the last phase rename the new columns too, unless something has to happen in between:
    ///
    /// - An instance of the library uses the new names until the next deployment.
    /// - Logical subscribers have to follow each change by hand.
    pub(crate) async fn rename_in_last_phase_if_possible(&mut self) -> Result<(), Error> {
        let is_unused = self.remaining_instances().await?.is_none();
        let plan = &self.state.plan;
        self.renames_in_last_phase = is_unused
            && self.session.sql().facts().ddl_in_transactions
            && plan.has_old_ids(ROOT)
            && gate::questions::subscribers(plan, self.state.phase).is_none();
        Ok(())
    }

    /// Runs the first step of the last phase, which drops the old ids, together with the rename.
    /// [`complete_last_phase`](Self::complete_last_phase) runs the other `steps`.
    pub(super) async fn contract_and_rename(
        &mut self,
        steps: &[Step],
        evidence: &mut Evidence,
    ) -> Result<(), Error> {
        let plan = &self.state.plan;
        let mut step = steps[0].clone();
        step.title = "drop the old ids permanently, and give the new columns their names".into();
        step.sql.extend(dialect(plan.engine).rename(plan).into_iter().flat_map(|step| step.sql));
        step.done = None;

        let to = evidence.to;
        let why = Note::phase_change(&self.options, evidence.from, to, store::json(evidence)?);
        let transition =
            Transition { phase: to, under_way: None, plan, resets_shadow_reads: false };
        let change = store::Change { seen: &self.state, to: &transition, why: &why };
        let done = runner::carry_out_with(&mut self.session, &step, &change, &self.options).await?;

        self.state = change.result();
        self.note("renamed", &store::json(&(&evidence.checks, [&done]))?).await?;
        evidence.record(vec![done]);
        Ok(())
    }

    /// Runs the steps that follow the drop of the old ids, such as validating constraints. Steps that
    /// are done already do nothing.
    pub(crate) async fn complete_last_phase(&mut self) -> Result<(), Error> {
        self.lock_and_reload().await?;
        let [_, steps] = self.state.plan.steps_into(Phase::Contracted)?;
        runner::carry_out(&mut self.session, &steps[1..], &self.options).await.map(drop)
    }
}
