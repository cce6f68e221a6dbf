//! The second part of a rollout: everything that follows once the app's old version has stopped.

use idgen_core::shell::quoted;

use super::prepare::last_phase;
use super::{
    Answers, Milestone, Operator, ViewAnswers, can_have_views, check_distinct, of_migration,
    refuse_if_any, view_schemas,
};
use crate::check::SUBSCRIBERS;
use crate::schema::Plan;
use crate::session::Session;
use crate::store::{self, MigrationState};
use crate::{Error, Migration, Obstacle, Options, Phase, gate};

/// Takes the migrations of a rollout through their remaining phases, and forgets them.
///
/// If views show a migration's new ids, its new columns get the old names. The views stay.
///
/// **Invariant:** no migration drops its old ids until all of them have passed their last gate.
///
/// [The module](super) has an example.
#[derive(Debug)]
pub struct Finish {
    operator: Operator,
    /// The migrations that still need a step.
    members: Vec<Member>,
    finished: Vec<String>,
    view_schemas: Vec<String>,
    /// The steps that have run for all members.
    stage: Stage,
}

#[derive(Debug)]
struct Member {
    state: MigrationState,
    answers: Answers,
    has_views: bool,
    /// Whether its new columns are to get the old names.
    renames: bool,
}

/// The stages of [`Finish`], in order.
#[derive(Clone, Copy, Debug)]
enum Stage {
    /// Recording new answers, and completing what an earlier run has begun.
    Resuming,
    /// Entering the phases that can be rolled back.
    Advancing,
    Contracting,
    SettingAsideUsed,
    Renaming,
    Forgetting,
}

impl Finish {
    /// Reads the migrations with these names. Changes nothing.
    ///
    /// # Errors
    /// - There has never been such a migration.
    /// - A migration is not [prepared](super::Prepare), so the next version cannot be running.
    /// - The answers say that the next version does not use the views, but they exist.
    pub async fn open(
        address: &str,
        migrations: &[(String, Answers)],
        views: &ViewAnswers,
        options: Options,
    ) -> Result<Self, Error> {
        gate::check_accepted_names(&options)?;
        check_distinct(migrations.iter().map(|(name, _)| name))?;
        let mut session = Session::connect(address).await?;
        let mut finish = Self {
            operator: Operator::new(address, options),
            members: Vec::new(),
            finished: Vec::new(),
            view_schemas: Vec::new(),
            stage: Stage::Resuming,
        };

        let mut unprepared = Vec::new();
        for (name, answers) in migrations {
            let state = match store::load(&mut session, name).await {
                Err(Error::Unknown { .. }) if store::has_finished(&mut session, name).await? => {
                    finish.finished.push(name.clone());
                    continue;
                }
                loaded => loaded?,
            };

            state.plan.check_intact()?;
            let schemas = view_schemas(&mut session, &state.plan).await?;
            check_views_are_wanted(name, &schemas, views)?;
            unprepared.extend(lack_of_preparation(&state, &schemas, views));

            let has_views = !schemas.is_empty();
            let renames = has_views && !state.plan.keep_key;
            finish.members.push(Member { state, answers: answers.clone(), has_views, renames });
            finish.view_schemas.extend(schemas);
        }

        if !unprepared.is_empty() {
            return Err(not_prepared(&finish.members, &unprepared));
        }

        finish.view_schemas.sort();
        finish.view_schemas.dedup();
        Ok(finish)
    }

    /// Returns the names of the migrations that had finished before this run.
    #[must_use]
    pub fn already_finished(&self) -> &[String] {
        &self.finished
    }

    /// Returns the plans of the migrations that will drop their old columns, which cannot be undone.
    pub fn destructive(&self) -> impl Iterator<Item = &Plan> {
        let members = self.members.iter().filter(|member| member.is_before_last_phase());
        members.map(|member| &member.state.plan)
    }

    /// Returns the schemas whose views show the new ids.
    #[must_use]
    pub fn view_schemas(&self) -> &[String] {
        &self.view_schemas
    }

    /// Takes the next step. Returns `None` if nothing is left that can be done now.
    ///
    /// # Errors
    /// As for [`Migration::advance`], and its `rename` and `forget`.
    pub async fn step(&mut self) -> Result<Option<Milestone>, Error> {
        loop {
            let milestone = match self.stage {
                Stage::Resuming => None,
                Stage::Advancing => self.advance().await?,
                Stage::Contracting => self.contract().await?,
                Stage::SettingAsideUsed => self.set_aside_used().await?,
                Stage::Renaming => self.rename().await?,
                Stage::Forgetting => return self.forget().await,
            };
            if milestone.is_some() {
                return Ok(milestone);
            }
            self.stage = self.prepare_next_stage().await?;
        }
    }

    /// Makes every migration rename its new columns, so that a rehearsal can compare the schemas.
    pub(crate) fn rehearse(&mut self) {
        for member in &mut self.members {
            member.renames = member.state.plan.has_phase(Phase::Swapped);
        }
    }

    /// Does what must succeed for all members before the next stage changes any of them.
    async fn prepare_next_stage(&mut self) -> Result<Stage, Error> {
        Ok(match self.stage {
            Stage::Resuming => {
                for member in &self.members {
                    self.operator.declare(&member.state.plan.name, &member.answers).await?;
                    member.complete_last_phase(&mut self.operator).await?;
                }
                Stage::Advancing
            }
            Stage::Advancing => {
                // A migration that keeps the old key ends here, and keeps its triggers and its state.
                self.members.retain(|member| member.state.plan.has_phase(Phase::Contracted));
                self.check_last_gates().await?;
                Stage::Contracting
            }
            Stage::Contracting => Stage::SettingAsideUsed,
            Stage::SettingAsideUsed => {
                self.check_renames().await?;
                Stage::Renaming
            }
            Stage::Renaming | Stage::Forgetting => Stage::Forgetting,
        })
    }

    /// Advances the migration that is furthest behind, so that all wait out one quiet period together.
    async fn advance(&mut self) -> Result<Option<Milestone>, Error> {
        let can_advance =
            |member: &&mut Member| member.state.next().is_some_and(|next| !next.is_destructive());
        let members = self.members.iter_mut().filter(can_advance);
        let Some(member) = members.min_by_key(|member| member.state.phase) else { return Ok(None) };
        self.operator.advance(&mut member.state, &member.answers).await.map(Some)
    }

    async fn check_last_gates(&mut self) -> Result<(), Error> {
        // Each last phase runs its gate again, and that is enough for a single one.
        if self.destructive().count() < 2 {
            return Ok(());
        }

        let mut obstacles = Vec::new();
        for member in self.members.iter().filter(|member| member.is_before_last_phase()) {
            let migration = member.open_for_last_phase(&mut self.operator).await?;
            collect(&mut obstacles, member, migration.check_next_gate().await)?;
        }
        refuse_if_any(Phase::Contracted.name(), obstacles)
    }

    async fn contract(&mut self) -> Result<Option<Milestone>, Error> {
        let next = self.members.iter_mut().find(|member| member.is_before_last_phase());
        let Some(member) = next else { return Ok(None) };

        member.open_for_last_phase(&mut self.operator).await?;
        let milestone = self.operator.advance(&mut member.state, &member.answers).await?;
        member.complete_last_phase(&mut self.operator).await?;

        // The operator has prepared the subscribers for the last phase. The rename has to ask again.
        if self.destructive().next().is_none() {
            self.operator.options.accepted.retain(|name| name != SUBSCRIBERS);
            self.operator.current = None;
        }
        Ok(Some(milestone))
    }

    /// Leaves a migration in `contracted` if an app still uses its new column names or reads its phase.
    async fn set_aside_used(&mut self) -> Result<Option<Milestone>, Error> {
        for number in 0..self.members.len() {
            let Member { state, answers, .. } = &self.members[number];
            let migration = self.operator.open(&state.plan.name, answers).await?;
            if let Some(reason) = migration.remaining_instances().await? {
                let migration = self.members.remove(number).state.plan.name;
                return Ok(Some(Milestone::StillUsed { migration, reason }));
            }
        }
        Ok(None)
    }

    async fn check_renames(&mut self) -> Result<(), Error> {
        let mut obstacles = Vec::new();
        for member in self.members.iter().filter(|member| member.renames) {
            let migration = self.operator.open(&member.state.plan.name, &member.answers).await?;
            if !migration.is_renamed().await? {
                collect(&mut obstacles, member, migration.check_rename().await.map(drop))?;
            }
        }
        refuse_if_any("renamed", obstacles)
    }

    async fn rename(&mut self) -> Result<Option<Milestone>, Error> {
        let Some(member) = self.members.iter_mut().find(|member| member.renames) else {
            return Ok(None);
        };
        let name = &member.state.plan.name;

        let migration = self.operator.open(name, &member.answers).await?;
        if !migration.is_renamed().await? {
            migration.rename().await.map_err(of_migration(name))?;
        }

        member.renames = false;
        Ok(Some(Milestone::Renamed(name.clone())))
    }

    async fn forget(&mut self) -> Result<Option<Milestone>, Error> {
        let Some(Member { state, answers, .. }) = self.members.first() else { return Ok(None) };
        let name = state.plan.name.clone();

        // The mapping stays, so not even a failed search stops the step.
        let migration = self.operator.open(&name, answers).await?;
        let warnings = migration.unrepaired_columns().await.unwrap_or_default();
        if let Some(migration) = self.operator.current.take() {
            migration.forget().await.map_err(of_migration(&name))?;
        }

        self.members.remove(0);
        Ok(Some(Milestone::Forgotten { migration: name, warnings }))
    }
}

impl Member {
    fn is_before_last_phase(&self) -> bool {
        self.state.plan.has_phase(Phase::Contracted) && self.state.phase < Phase::Contracted
    }

    /// Cleans up after a last phase that has also renamed. Until then, the views differ from their
    /// tables, which closes the gates of the other migrations.
    async fn complete_last_phase(&self, operator: &mut Operator) -> Result<(), Error> {
        if !self.has_views || self.state.phase != Phase::Contracted {
            return Ok(());
        }

        let migration = operator.open(&self.state.plan.name, &self.answers).await?;
        if migration.is_renamed().await? {
            migration.complete_last_phase().await?;
        }
        Ok(())
    }

    async fn open_for_last_phase<'a>(
        &self,
        operator: &'a mut Operator,
    ) -> Result<&'a mut Migration, Error> {
        let migration = operator.open(&self.state.plan.name, &self.answers).await?;
        if self.has_views {
            migration.rename_in_last_phase_if_possible().await?;
        }
        Ok(migration)
    }
}

/// Adds the obstacles of a closed gate to `all`. Passes any other error on.
fn collect(
    all: &mut Vec<Obstacle>,
    member: &Member,
    checked: Result<(), Error>,
) -> Result<(), Error> {
    match checked.map_err(of_migration(&member.state.plan.name)) {
        Err(Error::Gate { obstacles, .. }) => {
            all.extend(obstacles);
            Ok(())
        }
        other => other,
    }
}

/// Fails if views show a migration, although the answers say that the next version does not use them.
fn check_views_are_wanted(
    name: &str,
    schemas: &[String],
    views: &ViewAnswers,
) -> Result<(), Error> {
    let (Some(false), Some(schema)) = (views.are_used, schemas.first()) else { return Ok(()) };
    Err(Error::Schema(format!(
        "the answers say that the next version does not use the views, but {schema} shows the new \
         ids of {name}; correct the answer, or run `idgen migrate views --drop --schema {}`",
        quoted(schema)
    )))
}

/// Says why the next version cannot have been deployed yet, if so.
fn lack_of_preparation(
    state: &MigrationState,
    schemas: &[String],
    views: &ViewAnswers,
) -> Option<String> {
    let MigrationState { plan, phase, .. } = state;
    let uses_views = can_have_views(plan) && views.are_used.unwrap_or(!schemas.is_empty());
    let views = ViewAnswers { are_used: Some(uses_views), ..ViewAnswers::default() };

    if *phase < last_phase(plan, &views) {
        Some(format!("{} is only at {phase}", plan.name))
    } else if uses_views && schemas.is_empty() && !phase.is_destructive() {
        Some(format!("{} has no views yet", plan.name))
    } else {
        None
    }
}

/// The advice names all migrations, because they must get their views together.
fn not_prepared(members: &[Member], lacks: &[String]) -> Error {
    let plans = Vec::from_iter(members.iter().map(|member| &member.state.plan));
    let names = Vec::from_iter(plans.iter().map(|plan| quoted(&plan.name).to_string()));
    Error::Schema(format!(
        "{}, so the app cannot have switched; run `idgen migrate prepare {} --to {}` with the same \
         answers, and deploy the next version first",
        lacks.join(" and "),
        names.join(" "),
        plans[0].target.scheme
    ))
}
