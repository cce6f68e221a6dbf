//! Finds the new columns that the app has dropped, even if they were created again since, and those
//! that have lost a trigger.
//!
//! A column takes its twins with it. That must not pass for the wish to drop their originals.

use super::{Comparison, Difference, Presence, Remedy};
use crate::engine::{Step, and_refers, dialect, passes};
use crate::schema::{Backlog, Carrier, Edit, Index, Reference, Repair, column_fact};
use crate::session::Session;
use crate::survey::triggers;
use crate::{Error, Phase, store};

impl Comparison<'_> {
    /// Returns the number of each damaged carrier, with its difference.
    pub(super) async fn new_columns(
        &self,
        session: &mut Session,
    ) -> Result<Vec<(usize, Difference)>, Error> {
        if !self.state.has_new_ids() {
            return Ok(Vec::new());
        }
        let lacking = triggers::lacking_now(session, self.state).await?;
        let mut found = Vec::new();
        for number in 0..self.plan.carriers.len() {
            let lacks_trigger = lacking.iter().any(|it| it.carriers.contains(&number));
            found.extend(
                self.new_column(session, number, lacks_trigger).await?.map(|it| (number, it)),
            );
        }
        Ok(found)
    }

    fn triggers_need_columns(&self) -> bool {
        dialect(self.plan.engine).facts().triggers_need_columns
    }

    async fn new_column(
        &self,
        session: &mut Session,
        number: usize,
        lacks_trigger: bool,
    ) -> Result<Option<Difference>, Error> {
        let carrier = &self.plan.carriers[number];
        let table = &self.plan.tables[carrier.table];
        if self.catalog.column(table, &carrier.column.name).is_none() {
            return Ok(None);
        }
        let subject = column_fact(&carrier.new, table);
        let planned = self.plan.backlog_of(&[number]);
        let Some(new) = self.catalog.column(table, &carrier.new) else {
            // The server drops such a trigger with its column, but keeps it in a rename.
            let has_witness =
                self.triggers_need_columns() && self.state.under_way.is_none() && !lacks_trigger;
            let difference = match has_witness || self.has_twin_elsewhere(&planned) {
                true => Difference::advised(subject, "was renamed", "give it its name back".into()),
                false => self.restoration(subject, "was removed", number),
            };
            return Ok(Some(difference.stopping_rollback(&Phase::ALL)));
        };
        if self.plan.widens() {
            // A wide column holds nothing of its own, so an adoption can always fill it again.
            return Ok(lacks_trigger.then(|| self.without_triggers(subject, number, true)));
        }
        let twins = self.twins_present(carrier, &planned);
        let is_required = !carrier.column.nullable && !self.has_table_sql();
        let lacks_twin = self.twins() == Presence::All
            && (twins.contains(&false) || is_required && new.nullable);
        if !lacks_twin && !lacks_trigger {
            return Ok(None);
        }
        let is_bare = !twins.contains(&true);
        // If the column has stayed, a row without a new id was written while the trigger was missing.
        let has_kept_ids = lacks_trigger
            && (!is_bare || !lacks_twin && self.has_earlier_ids(session, number).await?);
        if !has_kept_ids && let Some(difference) = self.lost_ids(session, number, is_bare).await? {
            return Ok(Some(difference.stopping_rollback(&[Phase::Swapped])));
        }
        if lacks_trigger {
            let is_damaged = lacks_twin || self.twins() != Presence::All;
            // A rollback creates the triggers, and a missing twin would then seem to have gone alone.
            let blocks_leaving: &[_] = if lacks_twin { &[Phase::Swapped] } else { &[] };
            let difference = self.without_triggers(subject, number, is_damaged);
            return Ok(Some(difference.stopping_rollback(blocks_leaving)));
        }
        let has_stayed = self.triggers_need_columns()
            || twins.contains(&true)
            || twins.len() + usize::from(is_required) == 1
                && self.has_row(session, carrier, "IS NOT NULL").await?;
        if has_stayed { Ok(None) } else { self.choice(subject, number, planned) }
    }

    /// The difference for a column that lacks a trigger. If it `is_damaged`, an adoption also runs its
    /// backfill again, and builds its twins.
    fn without_triggers(&self, subject: String, number: usize, is_damaged: bool) -> Difference {
        let mut difference = Difference::unwatched(subject, &[number]);
        if is_damaged {
            difference.repairs.restored.push(number);
            difference.repairs.early = self.drop_remnants(number);
        }
        difference
    }

    /// Whether a new column has ids that it would lack if the app had dropped it and created it again.
    async fn has_earlier_ids(&self, session: &mut Session, number: usize) -> Result<bool, Error> {
        let Self { plan, .. } = self;
        let carrier = &plan.carriers[number];
        if number > 0 {
            return self.has_row(session, carrier, "IS NOT NULL").await;
        }
        // Apps give new rows their ids, so only those of the backfill prove something.
        if self.state.phase < Phase::Backfilled
            || store::chunks(session, &plan.name, 0).await?.is_empty()
        {
            return Ok(true);
        }
        let (sql, lanes) = (session.sql(), plan.target.lanes()?);
        let fence = lanes.scheme().format(lanes.least_of(plan.fence.unwrap_or(0))?).to_string();
        let fence = sql.constant(&fence, &sql.new_column(&plan.target, &carrier.new));
        Ok(self.has_row(session, carrier, &format!("< {fence}")).await?
            && session.row(&self.wrong_ids(carrier), &[]).await?.is_none())
    }

    /// Returns a difference if a new column lacks ids that the backfill has written. If the column
    /// `is_bare` of twins, it may instead have been created with a default.
    async fn lost_ids(
        &self,
        session: &mut Session,
        number: usize,
        is_bare: bool,
    ) -> Result<Option<Difference>, Error> {
        if self.state.phase < Phase::Backfilled {
            return Ok(None);
        }
        let carrier = &self.plan.carriers[number];
        let subject = column_fact(&carrier.new, &self.plan.tables[carrier.table]);
        let is_wrong = is_bare && session.row(&self.wrong_ids(carrier), &[]).await?.is_some();
        if !is_wrong && !self.has_row(session, carrier, "IS NULL").await? {
            return Ok(None);
        }
        let advice = match number {
            0 => self.state.advice_on_lost_key(),
            _ if is_wrong => "drop this column, so that an adoption can restore it".into(),
            _ => return Ok(Some(self.restoration(subject, "lost its ids", number))),
        };
        Ok(Some(Difference::advised(subject, "lost its ids", advice)))
    }

    /// A query that yields a row if the key repeats a new id, or if a reference has that of another row.
    fn wrong_ids(&self, carrier: &Carrier) -> String {
        let sql = dialect(self.plan.engine);
        let [root, table] = [0, carrier.table].map(|it| sql.table(self.plan, it));
        let key = self.plan.key();
        let [id, id_new, old, new] =
            [&key.column.name, &key.new, &carrier.column.name, &carrier.new]
                .map(|it| sql.quote(it));
        if carrier == key {
            return format!("SELECT 1 FROM {root} GROUP BY {new} HAVING count({new}) > 1 LIMIT 1");
        }
        let passes =
            passes(self.plan, carrier, &|it| format!("c.{}", sql.quote(it)), &carrier.column.name);
        format!(
            "SELECT 1 FROM {table} c JOIN {root} r ON r.{id} = c.{old} WHERE r.{id_new} <> c.{new}{} LIMIT 1",
            passes.map(|it| format!(" AND NOT {it}")).unwrap_or_default()
        )
    }

    /// Says for each planned index and foreign key whether its twin exists under its name.
    fn twins_present(&self, carrier: &Carrier, planned: &Backlog) -> Vec<bool> {
        let table = &self.plan.tables[carrier.table];
        let on_column = self.catalog.indexes_of(table).map(|it| &it.index);
        let on_column = Vec::from_iter(on_column.filter(|it| it.columns.contains(&carrier.new)));
        let has_index = |original: &Index| {
            let name = self.plan.twin_name(&original.name);
            on_column.iter().any(|it| it.name == name || it.primary && original.primary)
        };
        let has_foreign_key = |it: &Reference| {
            self.catalog
                .foreign_key(&self.plan.tables[it.table], &self.plan.twin_name(&it.name))
                .is_some()
        };
        let references = planned.references.iter().filter(|_| !self.has_table_sql());
        planned.indexes.iter().map(has_index).chain(references.map(has_foreign_key)).collect()
    }

    /// Whether a twin has all its columns although the new column is missing.
    fn has_twin_elsewhere(&self, planned: &Backlog) -> bool {
        planned
            .indexes
            .iter()
            .any(|it| self.twin_of(it).is_some_and(|twin| twin.columns.len() == it.columns.len()))
    }

    fn twin_of(&self, original: &Index) -> Option<&Index> {
        let found = self
            .catalog
            .index(&self.plan.tables[original.table], &self.plan.twin_name(&original.name));
        found
            .map(|it| &it.index)
            .filter(|it| self.twins() != Presence::None && !self.has_old_ids(it.table, &it.columns))
    }

    /// Whether a row has an old id, and a new id that passes `test`.
    async fn has_row(
        &self,
        session: &mut Session,
        carrier: &Carrier,
        test: &str,
    ) -> Result<bool, Error> {
        let sql = session.sql();
        let query = format!(
            "SELECT 1 FROM {} WHERE {} IS NOT NULL AND {} {test}{} LIMIT 1",
            sql.table(self.plan, carrier.table),
            sql.quote(&carrier.column.name),
            sql.quote(&carrier.new),
            and_refers(self.plan, carrier, &|column| sql.quote(column))
        );
        Ok(session.row(&query, &[]).await?.is_some())
    }

    fn restoration(&self, subject: String, change: &str, number: usize) -> Difference {
        let mut difference = Difference::new(subject, change, Remedy::Restore);
        difference.repairs.restored.push(number);
        difference.repairs.early = self.drop_remnants(number);
        difference
    }

    /// MariaDB removes a dropped column from an index, and keeps the rest of the index.
    fn drop_remnants(&self, number: usize) -> Vec<Repair> {
        let Carrier { table, new, .. } = &self.plan.carriers[number];
        let planned = self.plan.backlog_of(&[number]);
        let twins = planned.indexes.iter().filter_map(|it| self.twin_of(it));
        let remnants = twins.filter(|twin| !twin.columns.contains(new));
        remnants.map(|it| Repair::DropIndex { table: *table, name: it.name.clone() }).collect()
    }

    /// Returns the difference for a column that has lost all its twins, perhaps by being dropped.
    /// Returns `None` if no original is at stake.
    fn choice(
        &self,
        subject: String,
        number: usize,
        mut left: Backlog,
    ) -> Result<Option<Difference>, Error> {
        let Self { plan, catalog, .. } = self;
        let Some(adopting) = plan.method().adopting() else { return Ok(None) };
        let Carrier { table, column, new } = &plan.carriers[number];
        // The app has renamed or replaced a twin, which it does on purpose.
        if catalog.indexes_of(&plan.tables[*table]).any(|it| it.index.columns.contains(new)) {
            return Ok(None);
        }
        left.indexes.retain(|it| catalog.index(&plan.tables[it.table], &it.name).is_some());
        left.references
            .retain(|it| catalog.foreign_key(&plan.tables[it.table], &it.name).is_some());
        left.carriers.retain(|_| {
            !column.nullable
                && catalog.column(&plan.tables[*table], &column.name).is_some_and(|it| !it.nullable)
        });
        if left.indexes.iter().any(|it| it.primary) {
            return Ok(Some(self.restoration(subject, "lost all its twins", number)));
        }

        let keys = left
            .references
            .iter()
            .map(|it| Repair::DropForeignKey { table: it.table, name: it.name.clone() });
        let indexes = left
            .indexes
            .iter()
            .map(|it| Repair::DropIndex { table: it.table, name: it.name.clone() });
        let not_null = left
            .carriers
            .iter()
            .map(|it| Repair::SetNullable { carrier: number, column: it.column.name.clone() });
        let mut loosened = (*plan).clone();
        loosened.apply(&Edit::Nullable { carrier: number, nullable: true });
        let drop = loosened.steps_of(&Vec::from_iter(keys.chain(indexes).chain(not_null)));
        if drop.is_empty() {
            return Ok(None);
        }
        let mut keep = Vec::from_iter(
            left.indexes.iter().flat_map(|it| adopting.add_index(plan, &plan.twin_index(it))),
        );
        keep.extend(adopting.constrain(plan, &plan.target.lanes()?, &left, Phase::Constrained)?);
        let remnants = plan.steps_of(&self.drop_remnants(number));
        let [keep, drop] =
            [keep, drop].map(|steps| Step::script(&[remnants.clone(), steps].concat()));
        let advice = format!(
            "to keep their originals, run: {keep}; to drop their originals, run: {drop}; then try again"
        );
        Ok(Some(Difference::advised(subject, "lost all its twins", advice)))
    }
}
