//! Finds what the app has changed in its schema during a migration.
//!
//! A migration adds a new column beside each old column of ids. [`crate::schema::Carrier`]
//! describes such a pair, and `plan.key()` is the migrated key. Each index or constraint on
//! old columns, an *original*, gets a copy on the new columns, its *twin*. The last phase drops the
//! old columns with the originals. So if the app changes only an original, the migration would undo
//! that change.
//!
//! Each object thus has three definitions: in the plan, of the original, and of the twin. If one
//! side differs from the plan, the migration follows that side. If both have changed in different
//! ways, the operator must choose. To follow a change is to edit the plan, and to repair the other
//! side. That is usually an *adoption*, which the operator starts with `idgen migrate adopt`.
//!
//! Checks, views and triggers need no comparison, because each command reads them afresh.
//!
//! **Invariant:** what the migration itself has created, changed or dropped is never reported as a
//! difference.

mod columns;
mod copies;
mod foreign_key_pairs;
mod foreign_keys;
mod indexes;
mod names;
mod new_columns;
mod outcome;
mod primary_keys;
#[cfg(test)]
#[cfg(all(feature = "postgres", feature = "mysql"))]
mod tests;

pub(crate) use foreign_keys::follow_twins;

use super::addition::Addition;
use super::losses::without_twin;
use super::sharing;
use crate::schema::{Backlog, Catalog, Edit, Plan, Repairs, TableId, index_fact};
use crate::session::Session;
use crate::store::{Activity, MigrationState};
use crate::{Error, Phase};

/// A change of the schema since the plan was made, and what the migration does about it.
#[derive(Clone, Debug)]
pub(crate) struct Difference {
    /// What has changed, such as `index by_user of orders`.
    pub(crate) subject: String,
    /// How it has changed, such as `was removed`.
    pub(crate) change: String,
    pub(crate) remedy: Remedy,
    /// The first phase that the migration must not enter with this difference. `None` if the
    /// difference only causes a warning.
    pub(crate) blocks: Option<Phase>,
    /// The phases whose rollback would fail, or would bring back what the app has replaced.
    pub(crate) blocks_rollback_from: &'static [Phase],
    /// What the operator should do, if the remedy alone does not say enough.
    pub(crate) advice: Option<String>,
    /// The original that an adoption drops, because the app has dropped its twin.
    pub(crate) drops: Option<String>,
    /// The statement that undoes the change, if the app has dropped the twin of an index.
    pub(crate) restores_twin: Option<String>,
    /// How the plan must change to follow this difference.
    pub(crate) edit: Option<Edit>,
    /// How the database must change to follow it.
    pub(crate) repairs: Repairs,
    /// The index or foreign key that an adoption has to plan from scratch.
    pub(crate) addition: Option<Addition>,
    /// Whether the change is that triggers of the migration were dropped or disabled.
    pub(crate) lacks_only_triggers: bool,
}

/// How a difference must be resolved before the migration can continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Remedy {
    /// The next advance follows the change, because that needs no index, no trigger and no consent.
    Automatic,
    /// An adoption follows the change, if the engine has adoptions.
    Adopt,
    /// An adoption creates again what the migration had added. This works on every engine.
    Restore,
    /// The operator must make the original and its twin agree.
    Reconcile,
    /// The migration cannot follow the change, so the operator must undo it.
    Undo,
    /// The last phase loses the change. The operator may repeat it on the new column afterwards.
    Repeat,
}

impl Difference {
    /// The advice for a changed index, if no adoption can follow it.
    pub(crate) const REBUILD_TWINS: &'static str = "undo it until the migration has ended, or roll \
        back to backfilled, which drops the twins and keeps the new ids";

    fn new(subject: String, change: impl Into<String>, remedy: Remedy) -> Self {
        Self {
            subject,
            change: change.into(),
            remedy,
            // `expanded` is the first phase that can be entered, so this blocks every advance.
            blocks: if remedy == Remedy::Automatic { None } else { Some(Phase::Expanded) },
            blocks_rollback_from: &[],
            advice: None,
            drops: None,
            restores_twin: None,
            edit: None,
            repairs: Repairs::default(),
            addition: None,
            lacks_only_triggers: false,
        }
    }

    /// Creates the difference for missing triggers. `carriers` are positions in `plan.carriers`.
    fn unwatched(subject: String, carriers: &[usize]) -> Self {
        let repairs =
            Repairs { replaces_triggers: true, unwatched: carriers.into(), ..Repairs::default() };
        let change = "lost its triggers (dropped, disabled, or set to another mode)";
        let difference = Self::new(subject, change, Remedy::Restore);
        Self { repairs, lacks_only_triggers: true, ..difference }
    }

    fn added(addition: Addition) -> Self {
        let difference = Self::new(addition.0.clone(), "was added", Remedy::Adopt);
        Self { addition: Some(addition), ..difference }
    }

    /// Creates a difference that the operator must remove as `advice` says.
    fn advised(subject: String, change: impl Into<String>, advice: String) -> Self {
        Self { advice: Some(advice), ..Self::new(subject, change, Remedy::Undo) }
    }

    fn blocking_rollback_from(self, blocks_rollback_from: &'static [Phase]) -> Self {
        Self { blocks_rollback_from, ..self }
    }

    /// Lets this difference block neither an advance nor a rollback.
    fn into_warning(self) -> Self {
        Self { blocks: None, blocks_rollback_from: &[], ..self }
    }
}

/// Compares the schema with the plan of a migration that has its new columns. Missing tables and
/// old columns are left to [`crate::schema::gone`].
pub(crate) async fn differences(
    session: &mut Session,
    state: &MigrationState,
    catalog: &Catalog,
) -> Result<Vec<Difference>, Error> {
    let plan = &state.plan;
    let has_both_key_columns = [&plan.key().column.name, &plan.key().new]
        .iter()
        .all(|name| catalog.column(plan.root(), name).is_some());
    // The last phase was interrupted after it had dropped all originals, so nothing is left to
    // compare. A widening that copies whole tables never has both columns, and also returns here.
    if state.is_contracting() && !has_both_key_columns {
        return Ok(Vec::new());
    }
    if plan.table_copies().is_some() {
        return copies::differences(session, state).await;
    }

    let others = sharing::other_migrations(session, &plan.name).await?;
    let mut comparison =
        Comparison { state, plan, catalog, others: &others, damaged: plan.backlog_of(&[]) };

    // The new columns come first, because a dropped column explains why its twins are missing.
    let mut found = Vec::new();
    let mut damaged = Vec::new();
    for (number, difference) in comparison.new_columns(session).await? {
        let is_column_intact =
            difference.lacks_only_triggers && difference.repairs.restored.is_empty();
        if !is_column_intact {
            damaged.push(number);
        }
        found.push(difference);
    }
    comparison.damaged = plan.backlog_of(&damaged);

    Ok(comparison.with_other_differences(found))
}

/// Which originals or twins should exist in the present phase.
#[derive(Clone, Copy, PartialEq)]
enum Presence {
    /// The migration has not created them.
    None,
    /// The migration is creating or dropping them, or has dropped them. So a missing one does not
    /// show that the app has dropped it.
    Uncertain,
    /// All should exist, so the app has dropped or renamed any that is missing.
    All,
}

struct Comparison<'a> {
    state: &'a MigrationState,
    plan: &'a Plan,
    catalog: &'a Catalog,
    /// The other migrations in this database.
    others: &'a [MigrationState],
    /// The new columns that the app may have dropped, with their indexes and foreign keys. The
    /// server drops twins with their column, so their absence does not mean that the originals
    /// should go.
    damaged: Backlog,
}

impl Comparison<'_> {
    /// Adds all other differences to those `found` in the new columns. This needs no query.
    fn with_other_differences(&self, mut found: Vec<Difference>) -> Vec<Difference> {
        // Some comparisons depend on the differences found so far. For example, an index may only be
        // dropped if no remaining foreign key needs it.
        found.extend(self.foreign_keys());
        found.extend(self.indexes(&found));
        found.extend(self.primary_keys());
        found.extend(self.taken_names(&found));
        found.extend(self.columns());
        found.extend(self.losses());
        found.extend(self.definitions());

        // The last phase cannot go back, so nothing may keep it from ending.
        if self.state.is_contracting() {
            for difference in &mut found {
                difference.blocks = None;
            }
        }
        found
    }

    /// The presence of the twins of indexes and of NOT NULL.
    fn expected_twins(&self) -> Presence {
        let were_created = self.state.phase >= Phase::Constrained;
        match self.state.activity() {
            Activity::Idle | Activity::Advancing(_) if were_created => Presence::All,
            // A rollback or the last phase may have dropped some.
            _ if were_created => Presence::Uncertain,
            Activity::Idle => Presence::None,
            // An advance to `constrained` may have created some.
            _ if self.state.phase == Phase::Backfilled => Presence::Uncertain,
            _ => Presence::None,
        }
    }

    fn expected_originals(&self) -> Presence {
        if self.state.is_contracting() { Presence::Uncertain } else { Presence::All }
    }

    /// Whether the plan has recorded all details, such as the settings of columns. If not, a
    /// detail may differ although the app has changed nothing.
    fn plan_has_all_details(&self) -> bool {
        self.plan.details.are_complete
    }

    /// Whether the plan has the SQL of each table, as on SQLite. [`Self::definitions`] then
    /// compares that SQL, which includes the columns and the foreign keys.
    fn has_table_sql(&self) -> bool {
        !self.plan.definitions.is_empty()
    }

    /// Whether `catalog.tables[table]` has old ids in one of these columns.
    fn has_old_ids(&self, table: TableId, columns: &[String]) -> bool {
        self.plan.holds_old_ids(&self.catalog.tables[table], columns)
    }

    /// Finds what the app has added that can get no twin, and so would be lost with the old
    /// columns.
    fn losses(&self) -> Vec<Difference> {
        let mut losses = without_twin(
            self.catalog,
            &|table, columns| self.has_old_ids(table, columns),
            self.plan,
        );
        losses.retain(|loss| self.plan_has_all_details() && !self.plan.is_answered(loss));

        let each = losses.into_iter().map(|loss| format!("the finding '{}'", loss.text));
        each.map(|subject| Difference::new(subject, "arose", Remedy::Adopt)).collect()
    }

    /// Finds the changes that would be undone when the phase `swapped`, or its rollback, creates
    /// the tables again from their planned SQL.
    fn definitions(&self) -> Vec<Difference> {
        let plan = self.plan;
        let is_index = |subject: &str| {
            plan.indexes
                .iter()
                .any(|index| index_fact(&index.name, &plan.tables[index.table]) == subject)
        };
        // The swap of a plan without all details may have spelled the tables' SQL
        // differently. That is not a change by the app, so it must not block the migration.
        let may_be_our_spelling =
            !self.plan_has_all_details() && self.state.phase >= Phase::Swapped;

        let mut differences = Vec::new();
        for (subject, change) in plan.method().changed_definitions(plan, self.catalog) {
            // A rollback keeps an index as the app has made it.
            let blocks_rollback = self.plan_has_all_details() && !is_index(&subject);
            differences.push(Difference {
                blocks: if may_be_our_spelling { None } else { Some(Phase::Swapped) },
                blocks_rollback_from: if blocks_rollback { &[Phase::Swapped] } else { &[] },
                ..Difference::new(subject, change, Remedy::Undo)
            });
        }

        for index in plan.method().unlike_their_twins(plan, self.catalog) {
            let subject = index_fact(&index.name, &plan.tables[index.table]);
            let change = format!("began to differ from {}", plan.twin_name(&index.name));
            let difference = Difference::advised(subject, change, Difference::REBUILD_TWINS.into());
            differences.push(Difference { blocks: Some(Phase::Swapped), ..difference });
        }
        differences
    }
}
