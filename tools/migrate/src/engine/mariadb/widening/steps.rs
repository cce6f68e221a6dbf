//! Builds the steps of each phase of a widening, and of their rollbacks.
//!
//! Each table gets a *copy* with 64-bit ids, and triggers repeat each write there. A *lenient*
//! trigger skips a write that the copy refuses, and a *strict* one fails. Each foreign key gets a
//! *twin* between the copies. In the end the copies take the tables' names, and the *retired*
//! originals are dropped.
//!
//! **Invariant:** each statement is safe to run again, and leaves every foreign key enforced.

use super::super::alter::{ONLINE, SERVER_CHOICE};
use super::super::lookup::{has_index, has_reference, has_table, next_auto_increment};
use super::super::{Dialect, MariaDb, flavor};
use super::rows::{self, Mode};
use super::{copy, is_exchanged, locks, may_block_writes, object_name, original, retired};
use crate::Error;
use crate::engine::step::yields_no_row;
use crate::engine::{Lock, Step, Work};
use crate::schema::Plan;
use crate::schema::mariadb::{Drift, ForeignKey, Originals};

/// Returns the name of a table's counterpart: this is [`copy`] or [`retired`].
type Counterpart = fn(&Plan, usize) -> String;

/// Builds the steps for one plan.
pub(super) struct Widening<'a> {
    plan: &'a Plan,
    originals: Originals,
    /// What the app has dropped. Only a rollback leaves that out, because an advance needs
    /// everything.
    drift: Drift,
}

impl<'a> Widening<'a> {
    pub(super) fn of(plan: &'a Plan) -> Result<Self, Error> {
        Ok(Self { plan, originals: Originals::of(plan)?, drift: Drift::default() })
    }

    pub(super) fn for_rollback(plan: &'a Plan) -> Result<Self, Error> {
        Ok(Self { drift: plan.derived.drift.clone(), ..Self::of(plan)? })
    }

    fn tables(&self) -> std::ops::Range<usize> {
        0..self.plan.tables.len()
    }

    fn position_in_plan(&self, name: &str) -> Option<usize> {
        self.plan.tables.iter().position(|table| table.name == name)
    }

    /// The name of a table's copy. A table outside the plan stands for itself.
    fn copy_of(&self, name: &str) -> String {
        self.position_in_plan(name).map_or_else(|| name.into(), |table| copy(self.plan, table))
    }

    /// Each foreign key from or to a table of the plan, with the name of its twin.
    fn foreign_keys(&self) -> impl Iterator<Item = (&ForeignKey, String)> {
        self.originals
            .keys
            .iter()
            .enumerate()
            .map(|(i, key)| (key, object_name(self.plan, "key", i)))
    }

    /// Like `foreign_keys`, but only those that are defined in a table of the plan.
    fn foreign_keys_of_copies(&self) -> impl Iterator<Item = (&ForeignKey, String)> {
        self.foreign_keys().filter(|(key, _)| self.position_in_plan(&key.table).is_some())
    }

    /// Creates the empty copies, and their triggers.
    pub(super) fn expand(&self) -> Vec<Step> {
        let create = |table: usize| {
            let name = &self.plan.tables[table].name;
            let copy = MariaDb.quote(&copy(self.plan, table));
            let widened = self.originals.tables[table].widened.iter();
            let changes: Vec<_> = widened.map(|column| format!("MODIFY {column}")).collect();
            let sql = vec![
                format!("CREATE TABLE IF NOT EXISTS {copy} LIKE {}", MariaDb.quote(name)),
                format!("ALTER TABLE {copy} {}", changes.join(", ")),
            ];
            let step = Step::online(format!("create an empty 64-bit copy of {name}"), sql);
            step.with_session_setup(locks::RELAX_SESSION, locks::RESTORE_SESSION).on([table])
        };
        self.tables().map(create).chain([self.repeat_writes()]).collect()
    }

    /// Gives the tables their lenient triggers.
    pub(super) fn repeat_writes(&self) -> Step {
        let sql = self.triggers(Mode::Lenient);
        self.under_lock("create the triggers that repeat each write", copy, sql)
    }

    pub(super) fn undo_expand(&self) -> Vec<Step> {
        let sql = self.tables().flat_map(|table| rows::drop_triggers(self.plan, table)).collect();
        vec![
            self.under_lock("drop the triggers", copy, sql),
            self.drop_tables("drop the copies", copy),
        ]
    }

    /// Makes each copy equal to its table.
    pub(super) fn repairs(&self) -> Vec<Step> {
        self.tables().map(|table| rows::repair(self.plan, &self.originals, table)).collect()
    }

    /// Returns the steps that recreate missing strict triggers.
    ///
    /// While triggers were missing, the copies have missed writes. With strict triggers, a stale
    /// row could then fail a client's valid write, for example as a duplicate key. So the copies
    /// are repaired under lenient triggers first. The caller must repair them once more, as
    /// `constrain` does.
    pub(super) fn renew_strict_triggers(&self) -> Vec<Step> {
        let strict =
            self.under_lock("let the copies refuse writes", copy, self.triggers(Mode::Strict));
        [vec![self.repeat_writes()], self.repairs(), vec![strict]].concat()
    }

    /// Gives the copies their foreign keys and strict triggers.
    ///
    /// A cascade fires no trigger. So a copy misses the cascades until it has the foreign keys that
    /// cause them, and needs a repair afterwards. Only then may it refuse a write. During that
    /// repair, a lenient trigger may skip a write that conflicts with a stale row. A second repair
    /// copies such writes.
    pub(super) fn constrain(&self) -> Vec<Step> {
        let mut add_cascading = Vec::new();
        let mut add_restricting = Vec::new();
        for (key, twin) in self.foreign_keys_of_copies().filter(|(key, _)| key.is_kept) {
            let sql = if key.cascades() { &mut add_cascading } else { &mut add_restricting };
            sql.push(self.add_twin(key, &twin, Vec::new()));
        }

        let strict = self.alter_under_lock(
            "add the foreign keys that refuse writes to the copies",
            copy,
            [add_restricting, self.triggers(Mode::Strict)].concat(),
        );
        if add_cascading.is_empty() {
            return [self.repairs(), vec![strict]].concat();
        }

        let title = "add the foreign keys that cascade to the copies";
        let cascading = self.alter_under_lock(title, copy, add_cascading);
        [vec![cascading], self.repairs(), vec![strict], self.repairs()].concat()
    }

    /// Returns the step that makes the triggers lenient again, and drops the copies' foreign keys.
    ///
    /// A copy goes stale without its cascading foreign keys, and could then refuse valid writes. So
    /// those go last, after the strict triggers and the other foreign keys, in case the step is
    /// interrupted.
    pub(super) fn undo_constrain(&self) -> Step {
        let mut keys: Vec<_> = self.foreign_keys_of_copies().collect();

        // `false` sorts first.
        keys.sort_by_key(|(key, _)| key.cascades());

        let mut sql = self.triggers(Mode::Lenient);
        for (key, twin) in keys {
            sql.push(self.drop_foreign_key(&self.copy_of(&key.table), &twin));
        }
        self.alter_under_lock("drop the foreign keys of the copies", copy, sql)
    }

    /// Exchanges the tables with their copies, and drops the retired ones.
    pub(super) fn contract(&self) -> Vec<Step> {
        // If a trigger is missing, a copy may lack writes, and the exchange would lose them for
        // good.
        let triggers = rows::expected_triggers(self.plan, Mode::Strict, original);
        let guarded =
            |step: Step| step.relying_on(self.plan, &triggers).unless(is_exchanged(self.plan));
        let mut steps = Vec::from_iter(self.exchange_steps().into_iter().map(guarded));

        // The next step locks the retired tables, so it would fail if an earlier attempt has begun
        // to drop them. `drop_tables` begins with the last one.
        let last_retired = retired(self.plan, self.tables().end - 1);
        let has_drop_begun = yields_no_row(&has_table(&last_retired));
        let sql = self.restore_foreign_key_names();
        let naming = self.alter_under_lock("give the foreign keys their names", retired, sql);
        steps.push(naming.unless(has_drop_begun));
        steps.push(self.drop_tables("drop the narrow tables permanently", retired));
        steps
    }

    /// Returns the steps that exchange the tables with their copies. MySQL renames the tables under
    /// the lock that it holds already. MariaDB refuses RENAME TABLE under LOCK TABLES, and so needs
    /// two steps.
    fn exchange_steps(&self) -> Vec<Step> {
        let title = "replace the tables with their 64-bit copies";
        let mut sql = self.prepare_exchange();
        if flavor(self.plan).renames_under_lock {
            sql.push(self.exchange());
            return vec![self.alter_under_lock(title, copy, sql)];
        }

        let preparation = self.alter_under_lock(
            "give the copies the counters and the remaining foreign keys",
            copy,
            sql,
        );
        let exchange = Step { transaction: false, ..Step::exclusive(title, vec![self.exchange()]) };
        vec![preparation, exchange.on(self.tables())]
    }

    /// Returns the statements that must precede the exchange. After it, the retired tables get no
    /// more writes, so their foreign keys would block deletions because of outdated rows. These
    /// keys are dropped now, and the twins enforce them through the strict triggers. Only cascading
    /// keys stay, because clients read the originals until the exchange.
    fn prepare_exchange(&self) -> Vec<String> {
        let mut sql = Vec::new();
        for (key, twin) in self.foreign_keys() {
            if self.position_in_plan(&key.table).is_none() {
                // This table has no copy, so its own foreign key must refer to the copy from now
                // on.
                sql.push(self.add_twin(key, &twin, vec![drop_clause(&key.name)]));
            } else if !key.cascades() {
                sql.push(self.drop_foreign_key(&key.table, &key.name));
            }
        }

        // If the original's last rows were deleted, its AUTO_INCREMENT counter is ahead of the
        // copy's. The copy would then issue the ids of those rows again.
        for table in self.tables() {
            let copy = MariaDb.quote(&copy(self.plan, table));
            let alter = MariaDb.literal(&format!("ALTER TABLE {copy} AUTO_INCREMENT = "));
            let next = next_auto_increment(&self.plan.tables[table].name);
            // For a table without a counter, `next` yields NULL, and DO 0 does nothing.
            sql.push(execute(&format!("coalesce(CONCAT({alter}, ({next})), 'DO 0')")));
        }
        sql
    }

    fn exchange(&self) -> String {
        let each = self.tables().map(|table| {
            let name = MariaDb.table(self.plan, table);
            let copy = MariaDb.quote(&copy(self.plan, table));
            let retired = MariaDb.quote(&retired(self.plan, table));
            format!("{name} TO {retired}, {copy} TO {name}")
        });
        format!("RENAME TABLE {}", each.collect::<Vec<_>>().join(", "))
    }

    /// Frees the names of the foreign keys from the retired tables, and gives them to the twins.
    fn restore_foreign_key_names(&self) -> Vec<String> {
        let mut sql: Vec<_> =
            self.tables().flat_map(|table| rows::drop_triggers(self.plan, table)).collect();
        for (key, twin) in self.foreign_keys() {
            // `prepare_exchange` has left only the cascading foreign keys on the retired tables.
            if key.cascades()
                && let Some(table) = self.position_in_plan(&key.table)
            {
                // RENAME TABLE has also renamed a foreign key whose name the server had generated.
                let retired = retired(self.plan, table);
                if let Some(number) = key.name.strip_prefix(&format!("{}_ibfk_", key.table)) {
                    sql.push(self.drop_foreign_key(&retired, &format!("{retired}_ibfk_{number}")));
                }
                sql.push(self.drop_foreign_key(&retired, &key.name));
            }

            let changes = [drop_clause(&twin), key.clause(&key.name, &key.to)];
            sql.push(execute_if(
                &has_reference(&key.table, &twin),
                &self.alter(&key.table, &changes),
            ));
            sql.extend(self.restore_index_name(key));
        }
        sql
    }

    /// Returns SQL that adds a foreign key between the copies, after `changes` in the same
    /// statement.
    fn add_twin(&self, key: &ForeignKey, twin: &str, mut changes: Vec<String>) -> String {
        let table = self.copy_of(&key.table);
        changes.push(key.clause(twin, &self.copy_of(&key.to)));
        execute_if(&yields_no_row(&has_reference(&table, twin)), &self.alter(&table, &changes))
    }

    /// Returns the statements that give all tables the triggers of `mode`. If a table or its copy
    /// is gone, or lacks a column of its key, the triggers are dropped instead.
    fn triggers(&self, mode: Mode) -> Vec<String> {
        let each =
            self.tables().flat_map(|table| match self.drift.can_have_triggers(self.plan, table) {
                true => rows::triggers(self.plan, &self.originals, table, mode),
                false => rows::drop_triggers(self.plan, table),
            });
        each.collect()
    }

    /// Returns the step that drops each table's counterpart. The last one is dropped first, so
    /// other steps can check for it to see whether the drop has begun.
    fn drop_tables(&self, title: &str, name: Counterpart) -> Step {
        let each = self.tables().rev().map(|table| MariaDb.quote(&name(self.plan, table)));
        Step::online(title, each.map(|table| format!("DROP TABLE IF EXISTS {table}")).collect())
    }

    /// Returns a step that locks the tables, their counterparts that `counterpart` names, and the tables
    /// that share a foreign key with them. Its statements then wait for nothing.
    fn under_lock(&self, title: &str, counterpart: Counterpart, sql: Vec<String>) -> Step {
        let mut names: Vec<_> = self.plan.tables.iter().map(|table| table.name.clone()).collect();
        names.extend(self.tables().map(|table| counterpart(self.plan, table)));
        names.extend(self.foreign_keys().flat_map(|(key, _)| [key.table.clone(), key.to.clone()]));

        // If the app has dropped or renamed a table, LOCK TABLES would fail on its old name. A
        // renamed table still has our triggers, so lock every table that has them (`watched`).
        names.retain(|name| !self.drift.gone.contains(name));
        names.extend_from_slice(&self.drift.watched);

        let frame = Some(locks::lock_and_unlock(names));
        Step { transaction: false, frame, ..Step::exclusive(title, sql).on(self.tables()) }
    }

    /// Like `under_lock`, for statements that alter tables.
    fn alter_under_lock(&self, title: &str, counterpart: Counterpart, sql: Vec<String>) -> Step {
        let step = self.under_lock(title, counterpart, sql);
        if may_block_writes(self.plan) {
            Step { lock: Lock::Writers, ..step.doing(Work::Rewrite) }
        } else {
            step
        }
    }

    /// If the server has made an index for a foreign key, it renames the index when it adds the
    /// foreign key again. Returns SQL that undoes this.
    fn restore_index_name(&self, key: &ForeignKey) -> Option<String> {
        let index = key.index.as_ref().filter(|index| **index != key.name)?;
        let has = |name: &str| has_index(&key.table, name);
        let change =
            format!("RENAME INDEX {} TO {}", MariaDb.quote(&key.name), MariaDb.quote(index));
        Some(execute_if(
            &format!("{} AND NOT EXISTS ({})", has(&key.name), has(index)),
            &self.alter(&key.table, &[change]),
        ))
    }

    /// Returns an ALTER TABLE. If the operator has accepted a lock for one table, the server may
    /// take one for any table, because the steps lock all tables together anyway.
    fn alter(&self, table: &str, changes: &[String]) -> String {
        let algorithm = if may_block_writes(self.plan) { SERVER_CHOICE } else { ONLINE };
        format!("ALTER TABLE {} {}, {algorithm}", MariaDb.quote(table), changes.join(", "))
    }

    fn drop_foreign_key(&self, table: &str, name: &str) -> String {
        execute_if(&has_reference(table, name), &self.alter(table, &[drop_clause(name)]))
    }
}

fn drop_clause(name: &str) -> String {
    format!("DROP FOREIGN KEY {}", MariaDb.quote(name))
}

/// Returns SQL that runs `statement` if `query` yields a row.
fn execute_if(query: &str, statement: &str) -> String {
    execute(&format!("IF(EXISTS ({query}), {}, 'DO 0')", MariaDb.literal(statement)))
}

/// Returns SQL that runs the statement that `expression` yields.
fn execute(expression: &str) -> String {
    format!("SET @idgen_sql = {expression}; PREPARE idgen FROM @idgen_sql; EXECUTE idgen")
}
