//! Finds the new columns that the app has dropped, even if they were created again since, and those
//! that have lost a trigger.
//!
//! A `Backlog` lists a column with its planned indexes and foreign keys.
//!
//! When a column is dropped, the server drops its indexes and constraints too. If that were taken for
//! the app's wish to drop these twins, an adoption would drop their originals as well.
//!
//! In this file, `number` is the position of a pair of old and new column in `plan.carriers`.

use super::{Comparison, Difference, Presence, Remedy};
use crate::engine::{Step, and_refers, dialect, keeps_value_condition};
use crate::schema::{
    Backlog, Carrier, Column, Edit, FoundIndex, Index, KEY, ROOT, Reference, Repair, column_fact,
};
use crate::session::Session;
use crate::survey::{has_backfilled_ids, triggers};
use crate::{Error, Phase, store};

impl Comparison<'_> {
    /// Returns the number of each new column that has a difference, with that difference.
    pub(super) async fn new_columns(
        &self,
        session: &mut Session,
    ) -> Result<Vec<(usize, Difference)>, Error> {
        if !self.state.has_new_ids() {
            return Ok(Vec::new());
        }

        let lacking = triggers::missing_in_current_phase(session, self.state).await?;
        let mut found = Vec::new();
        for number in 0..self.plan.carriers.len() {
            let lacks_trigger = lacking.iter().any(|entry| entry.carriers.contains(&number));
            if let Some(difference) =
                self.new_column_difference(session, number, lacks_trigger).await?
            {
                found.push((number, difference));
            }
        }
        Ok(found)
    }

    fn triggers_need_columns(&self) -> bool {
        dialect(self.plan.engine).facts().triggers_need_columns
    }

    async fn new_column_difference(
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

        match self.catalog.column(table, &carrier.new) {
            None => Ok(Some(self.missing_column(number, lacks_trigger))),
            // In a widening, the new column is only a copy of the old one, so an adoption can
            // always fill it again.
            Some(_) if self.plan.widens() && lacks_trigger => {
                Ok(Some(self.without_triggers_or_ids(number)))
            }
            Some(_) if self.plan.widens() => Ok(None),
            Some(new) => self.existing_column(session, number, new, lacks_trigger).await,
        }
    }

    /// How messages name a new column.
    fn subject(&self, number: usize) -> String {
        let carrier = &self.plan.carriers[number];
        column_fact(&carrier.new, &self.plan.tables[carrier.table])
    }

    /// Returns the difference for a new column that does not exist under its planned name. If the
    /// app has only renamed the column, it still has its ids, and an adoption must not create a
    /// second one.
    pub(super) fn missing_column(&self, number: usize, lacks_trigger: bool) -> Difference {
        // On some engines, a column can only be dropped with its triggers, which a rename keeps.
        let has_kept_triggers =
            self.triggers_need_columns() && self.state.is_idle() && !lacks_trigger;
        let was_renamed =
            has_kept_triggers || self.has_complete_twin(&self.plan.backlog_of(&[number]));

        let difference = if was_renamed {
            Difference::advised(self.subject(number), "was renamed", "give it its name back".into())
        } else {
            self.restoration("was removed", number)
        };
        difference.blocking_rollback_from(&Phase::ALL)
    }

    /// Returns the difference, if any, for a new column that exists. If it lacks a twin or a
    /// trigger, the app has either dropped just that, or has dropped the whole column and created
    /// it again. In the second case, it has lost its ids too.
    async fn existing_column(
        &self,
        session: &mut Session,
        number: usize,
        new: &Column,
        lacks_trigger: bool,
    ) -> Result<Option<Difference>, Error> {
        let carrier = &self.plan.carriers[number];
        let planned = self.plan.backlog_of(&[number]);
        let twins = self.twins_present(carrier, &planned);
        let has_any_twin = twins.contains(&true);
        // NOT NULL counts as a twin too.
        let needs_not_null = !carrier.column.nullable && !self.has_table_sql();
        let lacks_not_null = needs_not_null && new.nullable;
        let lacks_twin =
            self.expected_twins() == Presence::All && (twins.contains(&false) || lacks_not_null);
        if !lacks_twin && !lacks_trigger {
            return Ok(None);
        }

        // Rows without a new id usually show that the column was dropped and recreated. But a
        // missing trigger causes such rows too. So do not look for them if a surviving twin or
        // surviving ids show that the column was never dropped.
        let has_stayed_without_trigger = lacks_trigger
            && (has_any_twin || (!lacks_twin && self.has_earlier_ids(session, number).await?));
        if !has_stayed_without_trigger
            && let Some(difference) = self.lost_ids(session, number, has_any_twin).await?
        {
            return Ok(Some(difference.blocking_rollback_from(&[Phase::Swapped])));
        }

        if lacks_trigger {
            // Only a complete set of twins proves that the column was never dropped.
            let may_have_been_dropped = lacks_twin || self.expected_twins() != Presence::All;
            // A rollback of the swap would restore the triggers, and with that erase the sign of a
            // dropped column. A missing twin would then look as if the app had dropped it on
            // purpose, so block that rollback.
            let blocks_rollback_from: &[_] = if lacks_twin { &[Phase::Swapped] } else { &[] };
            let difference = if may_have_been_dropped {
                self.without_triggers_or_ids(number)
            } else {
                Difference::unwatched(self.subject(number), &[number])
            };
            return Ok(Some(difference.blocking_rollback_from(blocks_rollback_from)));
        }

        // Only twins are missing. If the column has stayed, the app has dropped them on purpose,
        // and the comparisons of indexes, foreign keys and NOT NULL report them.
        let had_one_twin = twins.len() + usize::from(needs_not_null) == 1;
        // Any of three signs shows that it has stayed: this engine could not have dropped it
        // without its triggers, another twin survives, or it had just one twin and still has ids.
        let has_stayed = self.triggers_need_columns()
            || has_any_twin
            || (had_one_twin && self.has_row_whose_new_id(session, carrier, "IS NOT NULL").await?);
        if has_stayed { Ok(None) } else { self.lost_all_twins(number, planned) }
    }

    /// The difference for a column that lacks a trigger, and may have been dropped and created again.
    /// An adoption also runs its backfill again, and builds its twins.
    fn without_triggers_or_ids(&self, number: usize) -> Difference {
        let mut difference = Difference::unwatched(self.subject(number), &[number]);
        difference.repairs.restored.push(number);
        difference.repairs.early = self.repairs_for_index_remnants(number);
        difference
    }

    /// Whether a new column has ids that it would lack if the app had dropped it and created it
    /// again.
    async fn has_earlier_ids(&self, session: &mut Session, number: usize) -> Result<bool, Error> {
        let Self { plan, .. } = self;
        let carrier = &plan.carriers[number];
        if number != KEY {
            return self.has_row_whose_new_id(session, carrier, "IS NOT NULL").await;
        }

        // Apps give new rows their ids, so only the ids from the backfill prove something. If the
        // backfill has not ended, or had no rows to fill, the column has had no such ids to lose.
        if self.state.phase < Phase::Backfilled
            || store::chunks(session, &plan.name, 0).await?.is_empty()
        {
            return Ok(true);
        }

        Ok(has_backfilled_ids(session, plan).await?
            && session.row(&self.wrong_ids_query(carrier), &[]).await?.is_none())
    }

    /// Returns a difference if a new column lacks ids that the backfill has written, or has wrong
    /// ones.
    async fn lost_ids(
        &self,
        session: &mut Session,
        number: usize,
        has_any_twin: bool,
    ) -> Result<Option<Difference>, Error> {
        if self.state.phase < Phase::Backfilled {
            return Ok(None);
        }

        let carrier = &self.plan.carriers[number];
        // A column without twins may have been created again with a default. It then has no NULL,
        // but the same value in every row.
        let has_wrong_ids =
            !has_any_twin && session.row(&self.wrong_ids_query(carrier), &[]).await?.is_some();
        if !has_wrong_ids && !self.has_row_whose_new_id(session, carrier, "IS NULL").await? {
            return Ok(None);
        }

        let advice = if number == KEY {
            // A second backfill could give the rows other ids than those that clients have seen.
            self.state.advice_on_lost_key()
        } else if has_wrong_ids {
            "drop this column, so that an adoption can restore it".into()
        } else {
            // The ids of a referring column can be copied from the key again.
            return Ok(Some(self.restoration("lost its ids", number)));
        };
        Ok(Some(Difference::advised(self.subject(number), "lost its ids", advice)))
    }

    /// A query that yields a row if the key repeats a new id, or if a reference has that of another
    /// row.
    fn wrong_ids_query(&self, carrier: &Carrier) -> String {
        let sql = dialect(self.plan.engine);
        let key = self.plan.key();
        let root = sql.table(self.plan, ROOT);
        let new = sql.quote(&carrier.new);
        if carrier == key {
            return format!("SELECT 1 FROM {root} GROUP BY {new} HAVING count({new}) > 1 LIMIT 1");
        }

        // A declared reference may hold values that are not ids, and those are not wrong.
        let is_no_id = keeps_value_condition(
            self.plan,
            carrier,
            &|column| format!("c.{}", sql.quote(column)),
            &carrier.column.name,
        );
        format!(
            "SELECT 1 FROM {table} c JOIN {root} r ON r.{id} = c.{old} \
             WHERE r.{id_new} <> c.{new}{and_is_id} LIMIT 1",
            table = sql.table(self.plan, carrier.table),
            id = sql.quote(&key.column.name),
            id_new = sql.quote(&key.new),
            old = sql.quote(&carrier.column.name),
            and_is_id =
                is_no_id.map(|condition| format!(" AND NOT {condition}")).unwrap_or_default()
        )
    }

    /// Says for each planned index and foreign key whether its twin exists under its name.
    fn twins_present(&self, carrier: &Carrier, planned: &Backlog) -> Vec<bool> {
        let table = &self.plan.tables[carrier.table];
        let indexes = self.catalog.indexes_of(table);
        let on_column =
            Vec::from_iter(indexes.filter(|index| index.columns.contains(&carrier.new)));

        let has_index = |original: &Index| {
            let name = self.plan.twin_name(&original.name);
            let is_key =
                |index: &FoundIndex| index.primary || self.is_beside_rowid(carrier.table, index);
            on_column.iter().any(|index| index.name == name || original.primary && is_key(index))
        };
        let has_foreign_key = |key: &Reference| {
            self.catalog
                .foreign_key(&self.plan.tables[key.table], &self.plan.twin_name(&key.name))
                .is_some()
        };

        let mut present = Vec::from_iter(planned.indexes.iter().map(has_index));
        if !self.has_table_sql() {
            present.extend(planned.references.iter().map(has_foreign_key));
        }
        present
    }

    /// Whether the twin of an index has as many columns as planned. A dropped column would be
    /// missing there.
    fn has_complete_twin(&self, planned: &Backlog) -> bool {
        planned.indexes.iter().any(|original| {
            self.twin_of(original).is_some_and(|twin| twin.columns.len() == original.columns.len())
        })
    }

    /// The index that has the name of this original's twin, unless it must be one of the app's own.
    fn twin_of(&self, original: &Index) -> Option<&FoundIndex> {
        if self.expected_twins() == Presence::None {
            return None;
        }
        let table = &self.plan.tables[original.table];
        let found = self.catalog.index(table, &self.plan.twin_name(&original.name))?;
        if self.has_old_ids(found.table, &found.columns) { None } else { Some(found) }
    }

    /// Whether a row has an old id, and a new id that passes `test`.
    async fn has_row_whose_new_id(
        &self,
        session: &mut Session,
        carrier: &Carrier,
        test: &str,
    ) -> Result<bool, Error> {
        let sql = session.sql();
        let query = format!(
            "SELECT 1 FROM {table} WHERE {old} IS NOT NULL AND {new} {test}{and_is_id} LIMIT 1",
            table = sql.table(self.plan, carrier.table),
            old = sql.quote(&carrier.column.name),
            new = sql.quote(&carrier.new),
            and_is_id = and_refers(self.plan, carrier, &|column| sql.quote(column))
        );
        Ok(session.row(&query, &[]).await?.is_some())
    }

    /// The difference for a column that an adoption creates and fills again, with its triggers and
    /// twins.
    fn restoration(&self, change: &str, number: usize) -> Difference {
        let mut difference = Difference::new(self.subject(number), change, Remedy::Restore);
        difference.repairs.restored.push(number);
        difference.repairs.early = self.repairs_for_index_remnants(number);
        difference
    }

    /// Returns the repairs that drop what is left of a dropped column's twins. MariaDB removes a
    /// dropped column from an index, but keeps the index on its other columns. That remnant has the
    /// name that the restored twin needs, so it must be dropped first.
    fn repairs_for_index_remnants(&self, number: usize) -> Vec<Repair> {
        let Carrier { table, new, .. } = &self.plan.carriers[number];
        let planned = self.plan.backlog_of(&[number]);
        let twins = planned.indexes.iter().filter_map(|original| self.twin_of(original));
        let remnants = twins.filter(|twin| !twin.columns.contains(new));
        remnants.map(|twin| Repair::DropIndex { table: *table, name: twin.name.clone() }).collect()
    }

    /// The column has no twin left, and nothing shows whether the app has dropped the twins or the
    /// whole column. So the operator must choose, and gets the SQL for both cases. Returns `None`
    /// if no original is at stake.
    fn lost_all_twins(&self, number: usize, planned: Backlog) -> Result<Option<Difference>, Error> {
        let Self { plan, catalog, .. } = self;
        let Some(adopting) = plan.method().adoption_steps() else { return Ok(None) };
        let Carrier { table, new, .. } = &plan.carriers[number];
        // The column has another index. So the app has renamed or replaced a twin, on purpose.
        if catalog.indexes_of(&plan.tables[*table]).any(|found| found.columns.contains(new)) {
            return Ok(None);
        }

        let originals = self.remaining_originals(number, planned);
        // Dropping the primary key is not an option, so there is nothing for the operator to
        // choose.
        if originals.indexes.iter().any(|index| index.primary) {
            return Ok(Some(self.restoration("lost all its twins", number)));
        }
        let drop_originals = self.steps_that_drop(number, &originals);
        if drop_originals.is_empty() {
            return Ok(None);
        }

        let mut create_twins = Vec::from_iter(
            originals
                .indexes
                .iter()
                .flat_map(|index| adopting.add_index(plan, &plan.twin_index(index))),
        );
        let lanes = plan.target.lanes()?;
        create_twins.extend(adopting.constrain(plan, &lanes, &originals, Phase::Constrained)?);

        let remnants = plan.steps_of(&self.repairs_for_index_remnants(number));
        let [keep, drop] = [create_twins, drop_originals]
            .map(|steps| Step::script(&[remnants.clone(), steps].concat()));
        let advice = format!(
            "to keep their originals, run: {keep}; to drop their originals, run: {drop}; then try again"
        );
        Ok(Some(Difference::advised(self.subject(number), "lost all its twins", advice)))
    }

    /// Those planned originals of a column that still exist. `carriers` has the column if it was
    /// planned as NOT NULL, and still is.
    fn remaining_originals(&self, number: usize, mut planned: Backlog) -> Backlog {
        let Self { plan, catalog, .. } = self;
        let Carrier { table, column, .. } = &plan.carriers[number];
        planned
            .indexes
            .retain(|index| catalog.index(&plan.tables[index.table], &index.name).is_some());
        planned
            .references
            .retain(|key| catalog.foreign_key(&plan.tables[key.table], &key.name).is_some());

        let is_not_null =
            catalog.column(&plan.tables[*table], &column.name).is_some_and(|found| !found.nullable);
        if column.nullable || !is_not_null {
            planned.carriers.clear();
        }
        planned
    }

    /// The steps that drop these [`remaining_originals`](Self::remaining_originals).
    fn steps_that_drop(&self, number: usize, originals: &Backlog) -> Vec<Step> {
        let mut repairs = Vec::new();
        for key in &originals.references {
            repairs.push(Repair::DropForeignKey { table: key.table, name: key.name.clone() });
        }
        for index in &originals.indexes {
            repairs.push(Repair::DropIndex { table: index.table, name: index.name.clone() });
        }
        for Carrier { column, .. } in &originals.carriers {
            repairs.push(Repair::SetNullable { carrier: number, column: column.name.clone() });
        }

        // `SetNullable` makes a column as the plan says, so the plan must allow NULL.
        let mut plan = self.plan.clone();
        plan.apply(&Edit::Nullable { carrier: number, nullable: true });
        plan.steps_of(&repairs)
    }
}
