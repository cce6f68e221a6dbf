//! Lets a migration continue after the app has changed its schema. Also coordinates migrations that
//! share an index.
//!
//! An adoption revises the plan, and then *repairs* the database: early repairs free names, and
//! late ones run once the new twins exist. An `Extent` holds the lengths of the plan's lists before
//! the adoption, and the *backlog* is the added or restored objects, which must catch up with the
//! migration's current phase.

use super::restoration::flag_unplanned_rows;
use super::{Differences, Migration};
use crate::engine::Step;
use crate::engine::adopting::Adopting;
use crate::schema::{Catalog, Extent, Finding, Index, KEY, Plan, Repair, Repairs};
use crate::session::Session;
use crate::store::{self, MigrationState};
use crate::survey::{self, Difference, Links, Remedy, sharing};
use crate::target::Lanes;
use crate::{Error, Phase, backfill, gate, runner};

/// The name of the lock under which a migration changes the indexes that it shares with another.
const SHARING: &str = "migrations share an index";

/// The maximum number of compare-and-repair rounds in one adoption. The first may finish an
/// interrupted adoption, and later ones compare a restored column, or follow an index that the
/// server has renamed with its foreign key.
const ROUNDS: usize = 4;

/// PostgreSQL's code for a missing privilege.
const INSUFFICIENT_PRIVILEGE: &str = "42501";

impl Migration {
    /// Updates the migration for what the app has changed since the plan was made: added, changed,
    /// renamed and dropped foreign keys and indexes on ids, and changes of NOT NULL. If the app has
    /// changed only an original or only its twin, the other one gets the same change.
    ///
    /// Also adds the columns that `links` declares. Added columns get their new columns, triggers
    /// and twins, as far as the migration has come. The phase stays the same, and so do all new
    /// ids.
    ///
    /// If the app has dropped the new column of a reference or the migration's triggers, they are
    /// restored, with their ids and twins. The rows that clients have written meanwhile are repaired.
    /// If there is nothing else to do, this method looks for such rows too. On SQLite and in a
    /// widening, it only restores and repairs.
    ///
    /// Returns the names of what was adopted, and the findings about it. After an interruption,
    /// call this method again.
    ///
    /// # Errors
    /// - The migration has not begun, has ended, or is between phases.
    /// - Only the operator can tell which of a row's two ids is right.
    /// - A finding stops the adoption, and the operator has not accepted it.
    /// - The app has made a change that no adoption can follow.
    /// - Another operator is at work, or the database refuses.
    pub async fn adopt(&mut self, links: &Links) -> Result<(Vec<String>, Vec<Finding>), Error> {
        self.lock_and_reload().await?;
        self.state.plan.check_intact()?;
        let adopted = self.adopt_all(links).await;

        // If a privilege is missing, name the role that has it. If that query fails too, the first
        // error is the one to report.
        if let Err(error) = &adopted
            && error.has_code(&[INSUFFICIENT_PRIVILEGE])
            && let Ok(Some(how)) =
                gate::owners::advice_on_role(&mut self.session, &self.state.plan).await
        {
            return Err(Error::Schema(format!("{error}; run `idgen migrate adopt` {how}")));
        }
        adopted
    }

    async fn adopt_all(&mut self, links: &Links) -> Result<(Vec<String>, Vec<Finding>), Error> {
        let Some(adopting) = self.adoption_steps()? else {
            return Ok((self.restore(links).await?, Vec::new()));
        };

        let mut names = Vec::new();
        let mut findings = Vec::new();
        for round in 0..ROUNDS {
            let links = if round == 0 { Some(links) } else { None };
            let Some((mut plan, changes)) = self.revised_plan(links).await? else { break };

            // A revision appends its findings to those that the operator has seen already.
            let found = &plan.findings[self.state.plan.findings.len()..];
            gate::enforce_findings("adopted", found, &self.options)?;
            findings.extend_from_slice(found);
            self.check_locks(&mut plan).await?;

            names.extend(self.adopt_plan(adopting, plan, changes).await?);
        }

        self.check_nothing_is_left().await?;
        if names.is_empty() {
            names.extend(self.repair_bypassed_rows().await?);
        }
        Ok((names, findings))
    }

    /// Fails if the revised `plan` needs a table lock that the operator has not accepted.
    async fn check_locks(&mut self, plan: &mut Plan) -> Result<(), Error> {
        for (phase, tables) in altered_tables(plan) {
            // The adoption only repeats the steps of phases that the migration has already entered.
            if phase <= self.state.phase {
                let locks = gate::locks::check_and_record(
                    &mut self.session,
                    plan,
                    &tables,
                    phase,
                    &self.options,
                )
                .await?;
                gate::enforce("adopted", &locks, &self.options)?;
            }
        }
        Ok(())
    }

    /// Fails if differences remain that an adoption should have resolved. Otherwise the next gate
    /// would tell the operator to adopt again, to no effect.
    async fn check_nothing_is_left(&mut self) -> Result<(), Error> {
        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let mut left = survey::differences(&mut self.session, &self.state, &catalog).await?;
        left.retain(|difference| matches!(difference.remedy, Remedy::Adopt | Remedy::Restore));

        // The adoption could not follow these changes, so the advice is to undo them.
        for difference in &mut left {
            difference.remedy = Remedy::Undo;
        }
        // Judge by the last phase, so that a difference counts whichever phase it blocks.
        let check = gate::schema::verdict(&self.state, Phase::Contracted, &left);
        gate::enforce_without_accept_hint("adopted", &[check], &self.options)
    }

    /// Compares the schema with the plan. A difference is fixable if it has one of these remedies.
    /// Fails if the app has dropped something that the migration cannot do without.
    pub(super) async fn classify_differences(
        &mut self,
        catalog: &Catalog,
        remedies: &[Remedy],
    ) -> Result<Differences, Error> {
        let missing =
            Vec::from_iter(gate::schema::check_dropped_objects(&self.state, catalog, None));
        gate::enforce_without_accept_hint("adopted", &missing, &self.options)?;
        let all = survey::differences(&mut self.session, &self.state, catalog).await?;
        let (fixable, unfixable) =
            all.into_iter().partition(|difference| remedies.contains(&difference.remedy));
        Ok(Differences { fixable, unfixable })
    }

    /// Returns the plan as revised for the app's changes, and the names of the changed and restored
    /// objects. `adopt_plan` names the added ones. Returns `None` if there is nothing to do. Only
    /// the first round has `links`.
    async fn revised_plan(
        &mut self,
        links: Option<&Links>,
    ) -> Result<Option<(Plan, Vec<String>)>, Error> {
        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let mut followed = Vec::new();
        // An interrupted adoption has stored its plan, but has not finished changing the database. A
        // comparison would mistake the unfinished work for changes by the app, so skip it.
        let is_resuming = self.state.plan.unfinished_adoption().is_some();
        if !is_resuming {
            let remedies = [Remedy::Automatic, Remedy::Adopt, Remedy::Restore];
            let Differences { fixable, unfixable } =
                self.classify_differences(&catalog, &remedies).await?;
            if fixable.is_empty() && links.is_none() {
                return Ok(None);
            }
            let check = gate::schema::verdict(&self.state, self.state.phase, &unfixable);
            gate::enforce_without_accept_hint("adopted", &[check], &self.options)?;
            followed = fixable;
        }

        let links = &links.cloned().unwrap_or_default();
        let plan =
            survey::revise_plan(&mut self.session, &self.state, &catalog, &followed, links).await?;
        let has_work = plan.unfinished_adoption().is_some();
        if !has_work {
            return Ok(None);
        }

        let changes = followed.iter().filter_map(name_of_change).collect();
        Ok(Some((plan, changes)))
    }

    /// Stores a revised plan, and brings the database up to date with it. Returns `names`, followed by
    /// the names of all that the plan has gained.
    async fn adopt_plan(
        &mut self,
        adopting: &dyn Adopting,
        plan: Plan,
        mut names: Vec<String>,
    ) -> Result<Vec<String>, Error> {
        let before = plan.unfinished_adoption().unwrap_or(plan.extent());
        names.extend(names_since(&plan, before));
        self.store_under_way(None, &plan, "adopting").await?;

        self.free_names().await?;
        sharing::refresh_shared_indexes(&mut self.session, &mut self.state.plan).await?;
        self.catch_up(adopting, before).await?;

        let mut plan = self.state.plan.clone();
        flag_unplanned_rows(&mut plan, self.state.phase, &self.state.plan.repairs());
        plan.progress.adoption = None;
        plan.progress.repairs = None;
        self.options.crash_point("before the state")?;
        // The audit trail has room for 200 characters of an event.
        let event: String = format!("adopted {}", names.join(", ")).chars().take(200).collect();
        self.store_under_way(None, &plan, &event).await?;
        Ok(names)
    }

    /// Makes the early repairs, which drop or rename outdated objects, and removes them from the
    /// stored plan. New objects then take the freed names. If a resumed adoption repeated these
    /// repairs, it would drop the new objects.
    async fn free_names(&mut self) -> Result<(), Error> {
        let mut plan = self.state.plan.clone();
        let repairs = plan.repairs();
        if repairs.early.is_empty() {
            return Ok(());
        }

        runner::carry_out(&mut self.session, &plan.steps_of(&repairs.early), &self.options).await?;
        let left = Repairs { early: Vec::new(), ..repairs };
        plan.progress.repairs = Some(left);
        self.store_under_way(None, &plan, "adopting: removed what is outdated").await
    }

    /// Returns the engine's steps for an adoption, or `None` if it can only restore. Fails if the
    /// phase allows no adoption.
    fn adoption_steps(&self) -> Result<Option<&'static dyn Adopting>, Error> {
        self.state.check_idle()?;

        let MigrationState { plan, phase, .. } = &self.state;
        let name = &plan.name;
        let why = match phase {
            Phase::Planned => "has changed nothing yet: forget it, and start again",
            Phase::Contracted => "has ended, so all references hold new ids",
            _ => return Ok(plan.method().adoption_steps()),
        };
        Err(Error::Schema(format!("{name} {why}")))
    }

    /// Brings the restored columns and the part of the plan that follows `before` to the phase of the
    /// migration, and makes the late repairs.
    async fn catch_up(&mut self, adopting: &dyn Adopting, before: Extent) -> Result<(), Error> {
        let plan = &self.state.plan;
        let phase = self.state.phase;
        let lanes = plan.target.lanes()?;
        let repairs = plan.repairs();
        let backlog = plan.backlog(before, &repairs.restored);
        let has_references = !backlog.references.is_empty();
        let has_columns = !backlog.carriers.is_empty();

        // Add the columns and triggers. The chunks of a restored reference must be filled again.
        for number in repairs.restored.iter().filter(|number| **number != KEY) {
            store::delete_chunks_of_pass(
                &mut self.session,
                &plan.name,
                backfill::stored_pass_number(*number),
            )
            .await?;
        }
        if has_columns || has_references || repairs.replaces_triggers {
            let steps = adopting.expand(plan, &lanes, &backlog, phase)?;
            runner::carry_out(&mut self.session, &steps, &self.options).await?;
        }

        // Give the rows their new ids.
        let steps = self.steps_to_fill_missing_keys(&repairs).await?;
        runner::carry_out(&mut self.session, &steps, &self.options).await?;
        if has_columns && phase >= Phase::Backfilled {
            let session = &mut self.session;
            let checks = backfill::fill(session, &self.address, &self.state, &self.options).await?;
            gate::enforce_without_accept_hint("adopted", &checks, &self.options)?;
        }
        if !repairs.unwatched.is_empty() {
            self.repair_rows().await?;
        }

        if phase < Phase::Constrained {
            let steps = self.state.plan.steps_of(&repairs.late);
            return runner::carry_out(&mut self.session, &steps, &self.options).await.map(drop);
        }
        self.catch_up_twins(adopting, before, &repairs, &lanes).await
    }

    /// The part of `catch_up` for the phase `constrained` and later: builds the missing twins, and
    /// makes the late repairs.
    async fn catch_up_twins(
        &mut self,
        adopting: &dyn Adopting,
        before: Extent,
        repairs: &Repairs,
        lanes: &Lanes,
    ) -> Result<(), Error> {
        let _lock = self.lock_shared_indexes().await?;
        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let plan = &self.state.plan;

        let missing = plan.missing_indexes(&catalog);
        let mut steps =
            Vec::from_iter(missing.iter().flat_map(|index| adopting.add_index(plan, index)));
        // A new twin of a foreign key must not come to depend on an outdated index.
        steps.extend(plan.steps_of(&repairs.late));

        let mut backlog = plan.backlog(before, &repairs.restored);
        let needs_constraints = !backlog.carriers.is_empty()
            || !backlog.references.is_empty()
            || backlog.indexes.iter().any(|index| index.primary);
        // After the swap, the primary key of a restored column may still be on the new ids, and
        // must not be moved again. So keep only the indexes that are on old ids now.
        backlog.indexes.retain(|Index { table, name, .. }| {
            let table = &plan.tables[*table];
            catalog
                .index(table, name)
                .is_some_and(|found| plan.holds_old_ids(table, &found.columns))
        });
        if needs_constraints {
            steps.extend(adopting.constrain(plan, lanes, &backlog, self.state.phase)?);
        }

        runner::carry_out(&mut self.session, &steps, &self.options).await.map(drop)
    }

    /// If other migrations share an index, keeps them from changing it until the result is dropped.
    /// The plan then describes the index as it is.
    pub(super) async fn lock_shared_indexes(&mut self) -> Result<Option<Session>, Error> {
        let plan = &mut self.state.plan;
        if sharing::other_migrations(&mut self.session, &plan.name).await?.is_empty() {
            return Ok(None);
        }
        let sharing_migrations = sharing::refresh_shared_indexes(&mut self.session, plan).await?;
        if sharing_migrations.is_empty() {
            return Ok(None);
        }

        let mut lock = Session::connect_for_long(&self.address).await?;
        if let Some(holder) = lock.lock_or_get_holder(SHARING).await? {
            return Err(Error::Busy { name: self.state.plan.name.clone(), holder });
        }

        // The other migration may have changed the index while we waited for the lock.
        sharing::refresh_shared_indexes(&mut self.session, &mut self.state.plan).await?;
        Ok(Some(lock))
    }

    /// Returns the steps that build the twins that another migration's change of phase has made
    /// necessary, or has dropped. They also build the missing indexes that a primary key needs to move.
    pub(super) async fn steps_for_missing_twins(&mut self) -> Result<Vec<Step>, Error> {
        let MigrationState { plan, phase, .. } = &self.state;
        let has_twins = *phase >= Phase::Constrained && !self.state.is_contracting();
        let may_share_indexes = plan.keeps_index_names();
        let moves_primary_key_next = *phase == Phase::ReadingNew;
        let is_needed = may_share_indexes || moves_primary_key_next;
        if !has_twins || !is_needed {
            return Ok(Vec::new());
        }
        let Some(adopting) = plan.method().adoption_steps() else {
            return Ok(Vec::new());
        };

        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let mut missing = plan.missing_indexes(&catalog);
        missing.retain(|index| index.primary || may_share_indexes);
        Ok(missing.iter().flat_map(|index| adopting.add_index(plan, index)).collect())
    }
}

/// Lists the tables to which the plan's unfinished adoption adds a column, and those that it may
/// rebuild. Each list comes with the phase that has such steps.
fn altered_tables(plan: &Plan) -> [(Phase, Vec<usize>); 2] {
    let repairs = plan.repairs();
    let backlog =
        plan.backlog(plan.unfinished_adoption().unwrap_or(plan.extent()), &repairs.restored);
    let mut tables = backlog.tables();
    tables.extend(backlog.indexes.iter().filter(|index| index.primary).map(|index| index.table));
    for repair in repairs.early.iter().chain(&repairs.late) {
        if let Repair::SetNullable { carrier, .. } = repair {
            tables.insert(plan.carriers[*carrier].table);
        }
    }

    [
        (Phase::Expanded, Vec::from_iter(backlog.tables())),
        (Phase::Constrained, Vec::from_iter(tables)),
    ]
}

/// Names a difference that an adoption follows, unless it adds something to the plan.
fn name_of_change(
    Difference { subject, remedy, edit, addition, drops, .. }: &Difference,
) -> Option<String> {
    if *remedy == Remedy::Restore {
        return Some(format!("{subject} again"));
    }
    if edit.is_none() || addition.is_some() {
        return None;
    }

    Some(match drops {
        Some(original) => format!("the change of {subject} (dropped {original})"),
        None => format!("the change of {subject}"),
    })
}

/// Names the columns, indexes and foreign keys that a plan has gained.
fn names_since(plan: &Plan, before: Extent) -> Vec<String> {
    let columns = plan.carriers_since(before).iter();
    let columns = columns
        .map(|carrier| format!("{}.{}", plan.tables[carrier.table].name, carrier.column.name));
    let references =
        plan.references[before.references..].iter().map(|reference| reference.name.clone());
    let indexes =
        plan.indexes[before.indexes..].iter().map(|index| format!("index {}", index.name));
    columns.chain(references).chain(indexes).collect()
}
