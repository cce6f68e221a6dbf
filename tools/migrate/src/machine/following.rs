//! Rechecks the app's schema during a phase change. The app may have altered it since the plan was
//! made, and steps that are built from an outdated plan could fail or undo the app's change.
//!
//! `Evidence` is the record of a phase change, with its checks and steps.

use super::{Migration, refresh};
use crate::check::SCHEMA;
use crate::engine::Step;
use crate::evidence::Evidence;
use crate::schema::{Edit, Plan};
use crate::survey::{self, Remedy};
use crate::{Error, Phase, Work, gate, runner};

impl Migration {
    /// Compares the schema with the plan, and updates the plan for the changes that need no
    /// adoption.
    ///
    /// # Errors
    /// If another change blocks the phase that `evidence` leads to.
    pub(super) async fn sync_plan_with_schema(
        &mut self,
        evidence: &mut Evidence,
    ) -> Result<(), Error> {
        if self.state.phase == Phase::Planned {
            return Ok(());
        }

        let (check, differences) =
            gate::schema::check_for_advance(&mut self.session, &self.state, evidence.to).await?;
        gate::enforce(evidence.to.name(), std::slice::from_ref(&check), &self.options)?;
        evidence.add(check);

        let plan = &mut self.state.plan;
        for difference in
            differences.iter().filter(|difference| difference.remedy == Remedy::Automatic)
        {
            if let Some(edit) = &difference.edit {
                plan.apply(edit);
            }
            let steps = plan.steps_of(&difference.repairs.late);
            evidence.record(runner::carry_out(&mut self.session, &steps, &self.options).await?);
        }
        Ok(())
    }

    /// Reads again how the server can alter the tables, so that the steps for `evidence` suit them.
    ///
    /// # Errors
    /// If a table has come to need a lock that the operator has not accepted.
    pub(super) async fn sync_plan_with_locks(
        &mut self,
        evidence: &mut Evidence,
    ) -> Result<(), Error> {
        // A rollback alters the same tables as the advance that it undoes, so ask for the later
        // phase.
        let phase = evidence.from.max(evidence.to);
        let tables = gate::locks::altered_tables(&self.state, phase);
        // Entering `constrained` sets NOT NULL, which can need a lock of its own. Leaving it does
        // not, so that rollback is checked as for the phase that it leads to.
        let phase = if phase == Phase::Constrained { evidence.to } else { phase };
        let plan = &mut self.state.plan;
        let checks =
            gate::locks::check_and_record(&mut self.session, plan, &tables, phase, &self.options)
                .await?;

        // An advance may have failed because a step needed a lock. Its rollback skips that step, so
        // the same lock must not keep the operator from going back.
        let undoes_advance = evidence.to == self.state.phase;
        if !undoes_advance {
            gate::enforce(evidence.to.name(), &checks, &self.options)?;
            for check in checks {
                evidence.add(check);
            }
        }
        Ok(())
    }

    /// Reads the digest of the triggers, if the steps into the phase `to` check it under their locks.
    pub(super) async fn trigger_digest(&mut self, to: Phase) -> Result<Option<String>, Error> {
        let drops_originals = matches!(to, Phase::Swapped | Phase::Contracted);
        match self.session.sql().trigger_digest(&self.state.plan) {
            Some(query) if drops_originals => Ok(Some(self.session.texts(&query).await?.concat())),
            _ => Ok(None),
        }
    }

    /// Prepares to resume an interrupted last phase. Its gate and its steps need the triggers, and
    /// the app may have dropped one meanwhile.
    pub(super) async fn resume_last_phase(&mut self) -> Result<(), Error> {
        let plan = self.state.plan.clone();
        if let Some(query) = plan.method().has_dropped_nothing(&plan)
            && self.session.number(&query, &[]).await? == 1
        {
            // Clear the record of the unfinished phase, so that it starts over with its full gate.
            return self.store_under_way(None, &plan, "nothing was dropped").await;
        }

        let steps = plan.method().restore_triggers(&plan, &plan.target.lanes()?)?;
        runner::carry_out(&mut self.session, &steps, &self.options).await.map(drop)
    }

    /// Compares the schema once more before a phase that drops originals, because the gate and the
    /// preparing steps may have taken hours. Returns the plan from which to build the steps.
    ///
    /// If the engine has a digest of the schema, a step computes it again under its locks, and
    /// fails if it differs. That proves that the comparison is still valid, without running it
    /// while the tables are locked.
    pub(super) async fn plan_to_drop_originals(
        &mut self,
        evidence: &mut Evidence,
    ) -> Result<Plan, Error> {
        let digest = match self.session.sql().schema_digest(&self.state.plan) {
            Some(query) => Some(self.session.texts(&query).await?.concat()),
            None => None,
        };

        refresh(&mut self.session, &mut self.state).await?;
        self.sync_plan_with_schema(evidence).await?;
        self.sync_plan_with_locks(evidence).await?;

        let mut plan = self.state.plan.clone();
        plan.derived.schema_digest = digest;
        Ok(plan)
    }

    /// Runs steps of the last phase on an engine that drops the originals table by table. Compares the
    /// schema whenever the steps turn to another table, or have copied one, and records each warning.
    pub(super) async fn drop_table_by_table(
        &mut self,
        steps: &[Step],
        evidence: &mut Evidence,
    ) -> Result<(), Error> {
        let belong_together =
            |step: &Step, next: &Step| step.tables == next.tables && step.work == Work::Schema;
        for steps in steps.chunk_by(belong_together) {
            if !steps[0].tables.is_empty() {
                let catalog = self.session.sql().catalog(&mut self.session).await?;
                let differences =
                    survey::differences(&mut self.session, &self.state, &catalog).await?;
                evidence.add(gate::schema::verdict(&self.state, evidence.to, &differences));
            }
            evidence.record(runner::carry_out(&mut self.session, steps, &self.options).await?);
        }
        Ok(())
    }

    /// Runs steps of the last phase of a widening that copies whole tables. If the app drops one of
    /// our triggers just before the exchange, the copy misses writes. So the triggers are checked
    /// right after the exchange, before later steps drop them. `EXCHANGING` records that
    /// this check is due, in case of a crash.
    pub(super) async fn exchange_tables(
        &mut self,
        steps: &[Step],
        evidence: &mut Evidence,
    ) -> Result<(), Error> {
        for step in steps.chunks(1) {
            let mut plan = self.state.plan.clone();
            if let Some(check) = gate::triggers::after_exchange(&mut self.session, &plan).await? {
                // An earlier step has exchanged the tables, and the check is due.
                gate::enforce(evidence.to.name(), std::slice::from_ref(&check), &self.options)?;
                evidence.add(check);
                plan.progress.is_exchanging = false;
                self.store_under_way(Some(evidence.to), &plan, "exchanged the tables").await?;
            } else if let Some(copies) = plan.table_copies()
                && self.session.number(&copies.is_exchanged(&plan), &[]).await? == 0
            {
                // The tables are not exchanged yet, so this step may be the one that does it.
                plan.progress.is_exchanging = true;
                self.store_under_way(Some(evidence.to), &plan, "exchanging the tables").await?;
            }

            evidence.record(runner::carry_out(&mut self.session, step, &self.options).await?);
        }
        Ok(())
    }

    /// If the operator forces a rollback, removes the steps whose tables the app has dropped.
    pub(super) async fn skip_dropped_tables(&mut self, steps: &mut Vec<Step>) -> Result<(), Error> {
        if self.options.accepted.iter().any(|name| name == SCHEMA) {
            let catalog = self.session.sql().catalog(&mut self.session).await?;
            let planned = &self.state.plan.tables;
            let exists = |table: &usize| catalog.tables.contains(&planned[*table]);
            steps.retain(|step| step.tables.is_empty() || step.tables.iter().any(exists));
        }
        Ok(())
    }

    /// Updates the plan with the app's changes to indexes and foreign keys. A rollback drops twins
    /// by their planned definitions, and may recreate foreign keys from the plan, so these must be
    /// current. Returns whether the key lacks a trigger, which the rollback then creates again.
    pub(super) async fn sync_plan_for_rollback(&mut self) -> Result<bool, Error> {
        let has_twins = matches!(self.state.phase, Phase::Constrained | Phase::Swapped);
        if !has_twins || self.state.plan.table_copies().is_some() {
            return Ok(false);
        }

        let mut key_is_unwatched = false;
        let sql = self.session.sql();
        // On PostgreSQL, the swap has dropped the original foreign keys, and its rollback recreates
        // them.
        let recreates_foreign_keys =
            self.state.phase == Phase::Swapped && sql.facts().swap_drops_index;
        let catalog = sql.catalog(&mut self.session).await?;
        for difference in survey::differences(&mut self.session, &self.state, &catalog).await? {
            // The key is the first of the plan's columns.
            key_is_unwatched |= difference.repairs.unwatched.contains(&0);

            let is_followed = |edit: &Edit| match edit {
                // The steps find a foreign key by its planned name, so the plan may follow a
                // removal or a new definition, but not a new name.
                Edit::ForeignKey { name, now, .. } => {
                    recreates_foreign_keys && now.as_ref().is_none_or(|now| now.name == *name)
                }
                Edit::Index { .. } => difference.remedy == Remedy::Automatic,
                Edit::Nullable { .. } | Edit::Setting { .. } => false,
            };
            if let Some(edit) = difference.edit.filter(is_followed) {
                self.state.plan.apply(&edit);
            }
        }
        Ok(key_is_unwatched)
    }
}
