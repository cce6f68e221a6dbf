//! What an operator does around the last phase: export the mapping, rename the new columns to the
//! old names, and forget the migration.

use idgen_core::shell::quoted;

use super::Migration;
use crate::engine::{Step, dialect, lookup, mapping};
use crate::store::Note;
use crate::survey::shared_ids;
use crate::survey::text_search::Occasion;
use crate::{Done, Error, Phase, gate, runner, store, verify};

/// What becomes of the table of old and new ids when a migration is forgotten.
#[derive(Clone, Copy, PartialEq)]
enum MappingOutcome {
    Keep,
    Drop,
}

impl Migration {
    /// Returns the quoted name of the table in which the last phase has kept each `old_id` with its
    /// `new_id`. Returns `None` before that phase, and if the table was dropped.
    ///
    /// # Errors
    /// If the database refuses.
    pub async fn mapping(&mut self) -> Result<Option<String>, Error> {
        if self.state.phase != Phase::Contracted && !self.state.is_contracting() {
            return Ok(None);
        }
        self.session.if_exists(mapping::table(&self.state.plan)).await
    }

    /// Returns the quoted name of the view that maps each `old_id` to its `new_id`. The view exists
    /// from the phase `verified` on, and stays when the migration is forgotten. Returns `None`
    /// before that phase, and if the view was dropped.
    ///
    /// # Errors
    /// If the database refuses.
    pub async fn lookup(&mut self) -> Result<Option<String>, Error> {
        if self.state.phase < Phase::Verified || !lookup::is_offered(&self.state.plan) {
            return Ok(None);
        }
        self.session.if_exists(lookup::view(&self.state.plan)).await
    }

    /// Calls `each` with the old and the new id of every row, in no particular order. Returns the
    /// number of rows that were left out because they lack either id. After the last phase, the
    /// pairs come from the [mapping](Self::mapping).
    ///
    /// # Errors
    /// If there are no new ids yet or the mapping was dropped, or `each` returns an error.
    pub async fn export(
        &mut self,
        each: &mut (dyn FnMut(String, String) -> Result<(), Error> + Send),
    ) -> Result<i64, Error> {
        let has_mapping_table = self.mapping().await?.is_some();
        let plan = &self.state.plan;

        // The order of the arms matters. An interrupted last phase may already have dropped the old
        // ids, so the mapping table takes precedence whenever it exists.
        let refusal = match self.state.phase {
            _ if plan.widens() => "a widening changes no id, so it has no mapping",
            Phase::Planned => "it has no new ids yet; export once it is backfilled",
            _ if has_mapping_table => {
                mapping::pairs(&mut self.session, plan, each).await?;
                return Ok(0);
            }
            Phase::Contracted => "its old ids are gone, and so is the mapping from old to new ids",
            _ => {
                verify::pairs(&mut self.session, plan, each).await?;
                return verify::count_unpaired(&mut self.session, plan).await;
            }
        };
        Err(Error::Schema(format!(
            "{name} is {phase}: {refusal}",
            name = plan.name,
            phase = self.state.phase
        )))
    }

    /// Returns the steps of [`rename`](Self::rename).
    ///
    /// # Errors
    /// If the migration has not reached the phase `contracted`.
    pub fn steps_to_rename(&self) -> Result<Vec<Step>, Error> {
        let plan = &self.state.plan;
        let phase = self.state.phase;
        if plan.widens() {
            return Err(Error::Schema(
                "a widening keeps the names, so there is nothing to rename".into(),
            ));
        }
        if phase != Phase::Contracted {
            return Err(Error::Schema(format!(
                "{} is at {phase}, so the old columns still have their names; advance to contracted first",
                plan.name
            )));
        }
        plan.check_intact()?;
        Ok(dialect(plan.engine).rename(plan))
    }

    /// After the last phase, gives the new columns, indexes and foreign keys the names of the old
    /// ones: `id_new` becomes `id`. Queries that use the new names fail from then on. After an
    /// interruption, call this method again.
    ///
    /// # Errors
    /// If the migration has not reached the phase `contracted`, an instance of the app still follows
    /// it, a stored program uses the new names, or the database refuses.
    pub async fn rename(&mut self) -> Result<Vec<Done>, Error> {
        self.lock_and_reload().await?;
        // Fail before the checks if there is nothing to rename.
        self.steps_to_rename()?;

        let mut checks = vec![
            gate::no_instance_remains(&mut self.session, &self.state, &self.options).await?,
            gate::no_program_uses_new_names(&mut self.session, &self.state.plan).await?,
        ];
        checks.extend(gate::questions::subscribers(&self.state.plan, self.state.phase));
        let plan = &mut self.state.plan;
        checks.extend(
            gate::locks::check_and_record_for_rename(&mut self.session, plan, &self.options)
                .await?,
        );
        gate::enforce("renamed", &checks, &self.options)?;

        // The check of the locks has updated the plan, so build the steps only now.
        let steps = self.steps_to_rename()?;
        let done = runner::carry_out(&mut self.session, &steps, &self.options).await?;
        self.note("renamed", &store::json(&(checks, &done))?).await?;
        Ok(done)
    }

    /// Deletes the record of a migration that has only been planned, or that has ended. The audit
    /// trail stays, and so do the [mapping](Self::mapping) and the [lookup](Self::lookup). See
    /// [`unrepaired_columns`](Self::unrepaired_columns) for what may be left to do.
    ///
    /// # Errors
    /// If the migration is in progress, an instance of the app still polls its phase, or
    /// [views](crate::Views) show a column that is not [renamed](Self::rename) yet.
    pub async fn forget(self) -> Result<(), Error> {
        self.remove(MappingOutcome::Keep).await
    }

    /// Like [`forget`](Self::forget), but also drops the [mapping](Self::mapping) and the
    /// [lookup](Self::lookup).
    ///
    /// # Errors
    /// As for [`forget`](Self::forget), or if a column [still needs the
    /// mapping](Self::unrepaired_columns).
    pub async fn forget_with_mapping(self) -> Result<(), Error> {
        self.remove(MappingOutcome::Drop).await
    }

    /// Fails if views show a column that still has its new name. Only the migration can rename it, and
    /// without the views, the app would not find it.
    async fn check_renamed_for_views(&mut self) -> Result<(), Error> {
        let plan = &self.state.plan;
        let Some(viewing) = self.session.sql().viewing() else { return Ok(()) };
        let schemas = viewing.schemas(&mut self.session, plan).await?;
        let Some((schema, _)) = schemas.first() else { return Ok(()) };

        let key = plan.key();
        let catalog = self.session.sql().catalog(&mut self.session).await?;
        if catalog.column(plan.root(), &key.new).is_none() {
            return Ok(());
        }
        Err(Error::Schema(format!(
            "the views in {schema} show {new} as {old}, and an app would fail without them; first run \
             `idgen migrate rename {name}`",
            new = key.new,
            old = key.column.name,
            name = quoted(&plan.name)
        )))
    }

    async fn remove(mut self, outcome: MappingOutcome) -> Result<(), Error> {
        self.lock_and_reload().await?;
        self.state.check_idle()?;
        let phase = self.state.phase;
        if !matches!(phase, Phase::Planned | Phase::Contracted) {
            return Err(Error::Schema(format!(
                "{name} is at {phase}, and only a migration that is planned or contracted can be \
                 forgotten; finish it first, or run `idgen migrate rollback {name} --to planned`",
                name = quoted(&self.state.plan.name)
            )));
        }

        if phase == Phase::Contracted {
            let check =
                gate::no_instance_remains(&mut self.session, &self.state, &self.options).await?;
            gate::enforce_without_accept_hint("forgotten", &[check], &self.options)?;
            self.check_renamed_for_views().await?;
            if outcome == MappingOutcome::Drop {
                let unrepaired = self.columns_needing_mapping(Occasion::BeforeForget).await?;
                if !unrepaired.is_empty() {
                    let reasons = unrepaired.join("; ");
                    return Err(Error::Schema(format!("the mapping is still needed: {reasons}")));
                }

                if lookup::is_offered(&self.state.plan) {
                    self.session.run(&lookup::drop(&self.state.plan)).await?;
                }
                let table = mapping::table(&self.state.plan);
                self.session.run(&format!("DROP TABLE IF EXISTS {table}")).await?;
            }
        }

        // Some of our tables stay, and the app's role needs to read them for its backups. A failure
        // only yields a warning, and does not keep the migration from being forgotten.
        gate::owners::grant_dump_privileges(&mut self.session, &self.state.plan).await;

        if phase == Phase::Contracted {
            shared_ids::record(&mut self.session, &self.state.plan, &self.options).await?;
        }

        // A later `repair` needs the plan as well as the mapping.
        let keeps_mapping = phase == Phase::Contracted && outcome == MappingOutcome::Keep;
        let is_repairable = keeps_mapping && !self.state.plan.widens();
        let plan = is_repairable.then_some(&self.state.plan);
        let entry = Note::forgotten(&self.options, plan)?;
        store::note(&mut self.session, &self.state.plan.name, &entry).await?;
        store::remove(&mut self.session, &self.state.plan.name).await
    }
}
