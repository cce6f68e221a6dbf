//! Finds what the app has changed in its schema during a migration.
//!
//! Each object on ids has three definitions: that of the plan, that of its *original* on the old
//! columns, and that of its twin on the new columns. If one side differs from the plan, the migration
//! follows that side. If both have changed in different ways, the operator must choose.
//!
//! Checks, views and triggers need no comparison, because each command reads them afresh.
//!
//! **Invariant:** what the migration itself has created, changed or dropped is no difference.

mod columns;
mod copies;
mod foreign_keys;
mod indexes;
mod names;
mod new_columns;
mod outcome;
mod primary_keys;

pub(crate) use foreign_keys::follow_twins;

use super::addition::Addition;
use super::losses::without_twin;
use super::sharing;
use crate::check::LOST;
use crate::schema::{Backlog, Catalog, Edit, Finding, Plan, Property, Repairs, index_fact};
use crate::session::Session;
use crate::store::State;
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
    /// difference closes no gate.
    pub(crate) blocks: Option<Phase>,
    /// The phases whose rollback would fail, or would bring back what the app has replaced.
    pub(crate) blocks_leaving: &'static [Phase],
    /// The way on, if the remedy alone does not say enough.
    pub(crate) advice: Option<String>,
    /// The original that an adoption drops, because the app has dropped its twin.
    pub(crate) drops: Option<String>,
    pub(crate) edit: Option<Edit>,
    pub(crate) repairs: Repairs,
    /// The index or foreign key that an adoption has to plan from scratch.
    pub(crate) addition: Option<Addition>,
    /// Whether the change is that triggers of the migration were dropped or disabled.
    pub(crate) lacks_only_triggers: bool,
}

/// The way on after a difference.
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
    /// The migration cannot follow the change.
    Undo,
    /// The last phase loses the change, and the operator may accept that.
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
            blocks: (remedy != Remedy::Automatic).then_some(Phase::Expanded),
            blocks_leaving: &[],
            advice: None,
            drops: None,
            edit: None,
            repairs: Repairs::default(),
            addition: None,
            lacks_only_triggers: false,
        }
    }

    /// Creates the difference for triggers that these carriers have lost.
    fn unwatched(subject: String, carriers: &[usize]) -> Self {
        let repairs =
            Repairs { replaces_triggers: true, unwatched: carriers.into(), ..Repairs::default() };
        let difference = Self::new(subject, "lost its triggers", Remedy::Restore);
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

    fn stopping_rollback(self, blocks_leaving: &'static [Phase]) -> Self {
        Self { blocks_leaving, ..self }
    }

    /// Makes this difference close no gate.
    fn into_warning(self) -> Self {
        Self { blocks: None, blocks_leaving: &[], ..self }
    }
}

/// Compares the schema with the plan of a migration that has its new columns. Missing tables and
/// old columns are left to [`crate::schema::gone`].
pub(crate) async fn differences(
    session: &mut Session,
    state: &State,
    catalog: &Catalog,
) -> Result<Vec<Difference>, Error> {
    let plan = &state.plan;
    // Once the key has only one column, the last phase has dropped all originals. Copied tables never
    // have a second one.
    let key = [&plan.key().column.name, &plan.key().new];
    if state.is_contracting() && key.iter().any(|name| catalog.column(plan.root(), name).is_none())
    {
        return Ok(Vec::new());
    }
    if plan.table_copies().is_some() {
        return copies::differences(session, state).await;
    }
    let others = sharing::others(session, &plan.name).await?;
    let mut comparison =
        Comparison { state, plan, catalog, others: &others, damaged: plan.backlog_of(&[]) };
    let (mut damaged, mut found) = (Vec::new(), Vec::new());
    for (number, difference) in comparison.new_columns(session).await? {
        let keeps_twins = difference.lacks_only_triggers && difference.repairs.restored.is_empty();
        damaged.extend((!keeps_twins).then_some(number));
        found.push(difference);
    }
    comparison.damaged = plan.backlog_of(&damaged);
    found.extend(comparison.foreign_keys());
    found.extend(comparison.indexes(&found));
    found.extend(comparison.primary_keys());
    found.extend(comparison.taken_names(&found));
    found.extend(comparison.columns());
    found.extend(comparison.losses());
    found.extend(comparison.definitions());
    // The last phase cannot go back, so nothing may keep it from ending.
    if state.is_contracting() {
        found.iter_mut().for_each(|difference| difference.blocks = None);
    }
    Ok(found)
}

/// Whether the objects of one side exist at present, unless the app has dropped them.
#[derive(Clone, Copy, PartialEq)]
enum Presence {
    None,
    /// The migration is creating or dropping them, or has dropped them.
    Uncertain,
    All,
}

struct Comparison<'a> {
    state: &'a State,
    plan: &'a Plan,
    catalog: &'a Catalog,
    others: &'a [State],
    /// The carriers whose new columns may have been dropped. Their missing twins tell nothing about
    /// what the app wants.
    damaged: Backlog,
}

impl Comparison<'_> {
    /// The presence of the twins of indexes and of NOT NULL.
    fn twins(&self) -> Presence {
        let State { phase, under_way, .. } = self.state;
        match *phase >= Phase::Constrained {
            true if self.state.is_contracting() || self.state.goes_back().is_some() => {
                Presence::Uncertain
            }
            true => Presence::All,
            false if *phase == Phase::Backfilled && under_way.is_some() => Presence::Uncertain,
            false => Presence::None,
        }
    }

    fn originals(&self) -> Presence {
        if self.state.is_contracting() { Presence::Uncertain } else { Presence::All }
    }

    /// Whether the plan has recorded all details. If not, a difference in a detail may be as old as
    /// the plan.
    fn has_details(&self) -> bool {
        self.plan.has(Property::WholeDefinitions)
    }

    /// Whether the engine keeps the SQL of each table, which [`Self::definitions`] compares.
    fn has_table_sql(&self) -> bool {
        !self.plan.definitions.is_empty()
    }

    /// Whether `catalog.tables[table]` has old ids in one of these columns.
    fn has_old_ids(&self, table: usize, columns: &[String]) -> bool {
        self.plan.holds_old_ids(&self.catalog.tables[table], columns)
    }

    /// Finds what would be lost with the old ids, and has no finding in the plan.
    fn losses(&self) -> Vec<Difference> {
        let findings =
            without_twin(self.catalog, &|table, it| self.has_old_ids(table, it), self.plan);
        let is_news = |it: &Finding| {
            self.has_details() && it.name == LOST && !self.plan.findings.contains(it)
        };
        let each = findings.into_iter().filter(is_news);
        each.map(|it| Difference::new(format!("the finding '{}'", it.what), "arose", Remedy::Adopt))
            .collect()
    }

    /// Finds the changes that recreating the tables from their planned SQL would undo.
    fn definitions(&self) -> Vec<Difference> {
        let phase = self.state.phase;
        let changes = self.plan.method().changed_definitions(self.plan, self.catalog).into_iter();
        // A rollback keeps an index as the app has made it.
        let is_index = |subject: &str| {
            let mut indexes = self.plan.indexes.iter();
            indexes.any(|it| index_fact(&it.name, &self.plan.tables[it.table]) == subject)
        };
        let each = changes.map(|(subject, change)| Difference {
            // An earlier release may have spelled the recreated tables differently.
            blocks: (self.has_details() || phase < Phase::Swapped).then_some(Phase::Swapped),
            blocks_leaving: if self.has_details() && !is_index(&subject) {
                &[Phase::Swapped]
            } else {
                &[]
            },
            ..Difference::new(subject, change, Remedy::Undo)
        });
        let unlike = self.plan.method().unlike_their_twins(self.plan, self.catalog);
        let unlike = unlike.into_iter().map(|index| Difference {
            blocks: Some(Phase::Swapped),
            ..Difference::advised(
                index_fact(&index.name, &self.plan.tables[index.table]),
                format!("began to differ from {}", self.plan.twin_name(&index.name)),
                Difference::REBUILD_TWINS.into(),
            )
        });
        each.chain(unlike).collect()
    }
}
