//! Makes an interrupted phase change recoverable: the target phase is stored before the first step
//! runs, so the next command knows which steps may be half done.

use super::Migration;
use crate::engine::Step;
use crate::evidence::Evidence;
use crate::schema::Plan;
use crate::store::{self, Note, Transition};
use crate::{Error, Phase, runner};

impl Migration {
    /// Stores the phase that `evidence` leads to in `under_way`, and then runs the steps.
    ///
    /// After a crash, `under_way` tells the next operator which steps may be half done. If it is the
    /// last phase, which drops the old ids, `under_way` also prevents a rollback.
    pub(super) async fn mark_under_way_and_run(
        &mut self,
        steps: &[Step],
        evidence: &mut Evidence,
    ) -> Result<(), Error> {
        if steps.is_empty() {
            return Ok(());
        }

        let to = evidence.to;
        let begins = self.state.under_way != Some(to);
        self.options.crash_point("before it is under way")?;
        if begins {
            let plan = self.state.plan.clone();
            self.store_under_way(Some(to), &plan, &format!("under way to {to}")).await?;
        }

        // Run the steps up to the first real change separately, because a failure there is handled
        // below. Steps that generate their statements only prepare that change.
        let real = steps.iter().position(|step| step.generator().is_none()).unwrap_or(0);
        let (first, others) = steps.split_at(real + 1);
        match runner::carry_out(&mut self.session, first, &self.options).await {
            Ok(done) => evidence.record(done),
            Err(error) => {
                // The last phase drops the old ids, so `under_way` forbids a rollback once that
                // phase has begun. But if its first step fails and is atomic, nothing has been
                // dropped yet. In that case, clear `under_way` to allow a rollback again. Skip this
                // if a test is simulating a crash.
                let nothing_dropped = first[real].is_atomic() && !error.is_failpoint();
                if begins && to.is_destructive() && nothing_dropped {
                    let plan = self.state.plan.clone();
                    // Report the step's error. If this update fails too, the migration stays in its
                    // unfinished last phase, which the next advance resumes.
                    let _ = self.store_under_way(None, &plan, "nothing was dropped").await;
                }
                return Err(error);
            }
        }

        // If the last phase is not one transaction, the app can interfere between its steps, so
        // checks run in between.
        if to.is_destructive() && self.state.plan.table_copies().is_some() {
            return self.exchange_tables(others, evidence).await;
        }
        if to.is_destructive() && !self.session.sql().facts().ddl_in_transactions {
            return self.drop_table_by_table(others, evidence).await;
        }
        evidence.record(runner::carry_out(&mut self.session, others, &self.options).await?);
        Ok(())
    }

    /// Stores `plan` and the target of the unfinished phase change (`None` clears it), and adds
    /// `event` to the audit trail. The phase itself stays the same.
    pub(super) async fn store_under_way(
        &mut self,
        under_way: Option<Phase>,
        plan: &Plan,
        event: &str,
    ) -> Result<(), Error> {
        let entry = Note::new(&self.options, event, "");
        let transition =
            Transition { phase: self.state.phase, under_way, plan, resets_shadow_reads: false };
        self.state =
            store::apply_transition(&mut self.session, &self.state, &transition, &entry).await?;
        Ok(())
    }
}
