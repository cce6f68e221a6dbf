//! Takes in what the app has changed during a migration, and keeps the indexes that migrations share.

use super::Migration;
use crate::engine::Step;
use crate::engine::adopting::Adopting;
use crate::schema::{Extent, Finding, Plan, Property, Repairs};
use crate::session::Session;
use crate::store::{self, State};
use crate::survey::{self, Links, Remedy, sharing};
use crate::{Error, Phase, backfill, gate, runner};

/// The name of the lock under which a migration changes the indexes that it shares with another.
const SHARING: &str = "migrations share an index";

/// The most rounds of one adoption. The first may finish an interrupted adoption, and the last follows
/// an index that the server has renamed with its foreign key.
const ROUNDS: usize = 3;

impl Migration {
    /// Takes in what the app has changed since the plan was made: added, changed, renamed and dropped
    /// foreign keys and indexes on ids, and changes of NOT NULL. If the app has changed only an
    /// original or only its twin, the other one gets the same change.
    ///
    /// Also takes in the columns that `links` declares. Added columns get their new columns, triggers
    /// and twins, as far as the migration has come. The phase stays the same, and so do all new ids.
    ///
    /// Returns the names of what was taken in, and the findings about it. After an interruption,
    /// call this method again.
    ///
    /// # Errors
    /// - The migration is a widening, runs on SQLite, has not begun, has ended, or is between phases.
    /// - A finding stops the adoption, and the operator has not accepted it.
    /// - The app has made a change that no adoption can follow.
    /// - Another operator is at work, or the database refuses.
    pub async fn adopt(&mut self, links: &Links) -> Result<(Vec<String>, Vec<Finding>), Error> {
        self.hold().await?;
        let adopting = self.adopting()?;
        let (mut names, mut findings) = (Vec::new(), Vec::new());
        for round in 0..ROUNDS {
            let links = (round == 0).then_some(links);
            let Some((plan, changes)) = self.revised_plan(links).await? else { break };
            let found = &plan.findings[self.state.plan.findings.len()..];
            gate::accepted("adopted", found, &self.options)?;
            findings.extend_from_slice(found);
            names.extend(self.adopt_plan(adopting, plan, changes).await?);
        }
        Ok((names, findings))
    }

    /// Returns the plan with an adoption of all differences, and the names of the changes that add
    /// nothing to it. Returns `None` if there is nothing to do. Only the first round has `links`.
    async fn revised_plan(
        &mut self,
        links: Option<&Links>,
    ) -> Result<Option<(Plan, Vec<String>)>, Error> {
        let (session, state) = (&mut self.session, &self.state);
        let catalog = session.sql().catalog(session).await?;
        let mut followed = Vec::new();
        // An interrupted adoption has left one side outdated, which is no change of the app.
        if state.plan.adopting().is_none() {
            let missing = Vec::from_iter(gate::schema::missing(state, &catalog));
            gate::require("adopted", &missing, &self.options)?;
            let mut others = survey::differences(session, state, &catalog).await?;
            followed.extend(
                others.extract_if(.., |it| matches!(it.remedy, Remedy::Automatic | Remedy::Adopt)),
            );
            if followed.is_empty() && links.is_none() {
                return Ok(None);
            }
            let check = gate::schema::verdict(state, state.phase, &others);
            gate::require("adopted", &[check], &self.options)?;
        }
        let links = &links.cloned().unwrap_or_default();
        let plan = survey::revised(session, state, &catalog, &followed, links).await?;
        let changes = followed.iter().filter(|it| it.edit.is_some() && it.addition.is_none());
        let changes = changes.map(|it| format!("the change of {}", it.subject)).collect();
        Ok(plan.adopting().map(|_| (plan, changes)))
    }

    /// Stores a revised plan, and brings the database up to date with it. Returns `names`, followed by
    /// the names of all that the plan has gained.
    async fn adopt_plan(
        &mut self,
        adopting: &dyn Adopting,
        plan: Plan,
        mut names: Vec<String>,
    ) -> Result<Vec<String>, Error> {
        let before = plan.adopting().unwrap_or(plan.extent());
        names.extend(names_since(&plan, before));
        self.store_under_way(None, &plan, "adopting").await?;
        self.free_names().await?;
        sharing::refresh(&mut self.session, &mut self.state.plan).await?;
        self.catch_up(adopting, before).await?;
        let mut plan = self.state.plan.clone();
        plan.set(Property::Adopting, false);
        plan.set(Property::Repairs, false);
        self.options.pass("before the state")?;
        // The audit trail has room for 200 characters of an event.
        let event: String = format!("adopted {}", names.join(", ")).chars().take(200).collect();
        self.store_under_way(None, &plan, &event).await?;
        Ok(names)
    }

    /// Makes the early repairs, and records that. Run again later, they would hit the successors of
    /// the objects that they remove.
    async fn free_names(&mut self) -> Result<(), Error> {
        let mut plan = self.state.plan.clone();
        let repairs = plan.repairs();
        if repairs.early.is_empty() {
            return Ok(());
        }
        runner::carry_out(&mut self.session, &plan.steps_of(&repairs.early), &self.options).await?;
        let left = Repairs { early: Vec::new(), ..repairs };
        plan.set_text(Property::Repairs, Some(store::json(&left)?));
        self.store_under_way(None, &plan, "adopting: removed what is outdated").await
    }

    fn adopting(&self) -> Result<&'static dyn Adopting, Error> {
        let State { plan, phase, under_way, .. } = &self.state;
        let name = plan.name.clone();
        let why = match (plan.method().adopting(), *under_way, *phase) {
            (_, Some(to), _) => {
                return Err(Error::UnderWay { name, to, way: "advance or roll back" });
            }
            (.., Phase::Planned) => "has changed nothing yet: forget it, and start again".into(),
            (.., Phase::Contracted) => "has ended, so all references hold new ids".into(),
            (Some(adopting), ..) => return Ok(adopting),
            (None, ..) => format!(
                "can take nothing in, as a widening or on SQLite: undo the change, or {}",
                plan.goal().starting_again
            ),
        };
        Err(Error::Schema(format!("{name} {why}")))
    }

    /// Brings the part of the plan that follows `before` to the phase of the migration, and makes the
    /// late repairs.
    async fn catch_up(&mut self, adopting: &dyn Adopting, before: Extent) -> Result<(), Error> {
        let (plan, phase) = (&self.state.plan, self.state.phase);
        let lanes = plan.target.lanes()?;
        let has_references = plan.references.len() > before.references;
        let has_columns = !plan.carriers_since(before).is_empty();
        let repairs = plan.repairs();
        if has_columns || has_references || repairs.replaces_triggers {
            let steps = adopting.expand(plan, &lanes, before, phase)?;
            runner::carry_out(&mut self.session, &steps, &self.options).await?;
        }
        if has_columns && phase >= Phase::Backfilled {
            let session = &mut self.session;
            let checks = backfill::fill(session, &self.address, &self.state, &self.options).await?;
            gate::require("adopted", &checks, &self.options)?;
        }
        if phase < Phase::Constrained {
            let steps = self.state.plan.steps_of(&repairs.late);
            return runner::carry_out(&mut self.session, &steps, &self.options).await.map(drop);
        }
        let _lock = self.hold_shared_indexes().await?;
        let mut steps = self.missing_indexes(adopting).await?;
        let plan = &self.state.plan;
        // A new twin of a foreign key must not come to depend on an outdated index.
        steps.extend(plan.steps_of(&repairs.late));
        let has_primary = plan.indexes[before.indexes..].iter().any(|index| index.primary);
        if has_columns || has_references || has_primary {
            steps.extend(adopting.constrain(plan, &lanes, before, phase)?);
        }
        runner::carry_out(&mut self.session, &steps, &self.options).await.map(drop)
    }

    /// If other migrations share an index, keeps them from changing it until the result is dropped.
    /// The plan then describes the index as it is.
    pub(super) async fn hold_shared_indexes(&mut self) -> Result<Option<Session>, Error> {
        let plan = &mut self.state.plan;
        if sharing::others(&mut self.session, &plan.name).await?.is_empty()
            || sharing::refresh(&mut self.session, plan).await?.is_empty()
        {
            return Ok(None);
        }
        let mut lock = Session::connect_for_long(&self.address).await?;
        if let Some(holder) = lock.hold(SHARING).await? {
            return Err(Error::Busy { name: self.state.plan.name.clone(), holder });
        }
        sharing::refresh(&mut self.session, &mut self.state.plan).await?;
        Ok(Some(lock))
    }

    /// Returns the steps that build the twins that another migration's change of phase has made
    /// necessary, or has dropped.
    pub(super) async fn steps_for_missing_twins(&mut self) -> Result<Vec<Step>, Error> {
        let State { plan, phase, .. } = &self.state;
        match plan.method().adopting() {
            Some(adopting)
                if plan.keeps_index_names()
                    && *phase >= Phase::Constrained
                    && !self.state.is_contracting() =>
            {
                self.missing_indexes(adopting).await
            }
            _ => Ok(Vec::new()),
        }
    }

    async fn missing_indexes(&mut self, adopting: &dyn Adopting) -> Result<Vec<Step>, Error> {
        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let plan = &self.state.plan;
        let missing = plan.missing_indexes(&catalog);
        Ok(missing.iter().flat_map(|index| adopting.add_index(plan, index)).collect())
    }
}

/// Names the columns, indexes and foreign keys that a plan has gained.
fn names_since(plan: &Plan, before: Extent) -> Vec<String> {
    let columns = plan.carriers_since(before).iter();
    let columns = columns.map(|it| format!("{}.{}", plan.tables[it.table].name, it.column.name));
    let references = plan.references[before.references..].iter().map(|it| it.name.clone());
    let indexes = plan.indexes[before.indexes..].iter().map(|it| format!("index {}", it.name));
    columns.chain(references).chain(indexes).collect()
}
