//! Builds the steps that widen a key and its references to BIGINT.
//!
//! The server can neither widen a column nor move an AUTO_INCREMENT in place. So each table gets a
//! *copy* with wide columns, and triggers repeat each write there. One RENAME TABLE then exchanges
//! all tables with their copies.
//!
//! **Invariant:** each statement is safe to run again, and leaves every foreign key enforced.

mod locks;
mod originals;
mod rows;

pub(super) use locks::run;

use originals::{ForeignKey, Originals};
use rows::Mode;

use super::alter::ONLINE;
use super::lookup::{has_index, has_reference, has_table, next_number};
use super::new_ids::prepared;
use super::{Dialect, MariaDb, cascades, dependents, flavor, server};
use crate::engine::method::Method;
use crate::engine::reader::{self, Answer, Dependents};
use crate::engine::step::none_of;
use crate::engine::table_copies::TableCopies;
use crate::engine::{Step, programs};
use crate::schema::{Breakage, Plan};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, Phase, fnv};

/// Marks the names of a widening's triggers.
const PREFIX: &str = "repeat";

/// Widens a key through a copy of each table, which has all its columns, indexes and checks.
pub(super) struct WiderKey;

impl Method for WiderKey {
    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        let what = "an app that treats ids as 32-bit numbers fails once they pass 2^31: declare \
            the ids as 64-bit numbers";
        let types = Breakage { name: "column-type", from: Phase::Contracted, what: what.into() };
        vec![prepared(plan), types]
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            server::inspect(session, plan).await?;
            cascades::find_order_dependent(session, plan).await?;
            originals::inspect(session, plan).await
        })
    }

    fn dependents<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Dependents> {
        Box::pin(async {
            let mut found = programs::narrow_readers(session, plan, &[]).await?;
            found.extend(reader::dependents(session, &dependents::staying_narrow(plan)).await?);
            Ok(found)
        })
    }

    fn enter(&self, plan: &Plan, _: &Lanes, to: Phase) -> Result<Vec<Step>, Error> {
        let widening = Widening::of(plan)?;
        Ok(match to {
            Phase::Expanded => widening.expand(),
            Phase::Constrained => widening.constrain(),
            Phase::Contracted => widening.contract(),
            _ => Vec::new(),
        })
    }

    fn leave(&self, plan: &Plan, _: &Lanes, from: Phase) -> Result<Vec<Step>, Error> {
        let widening = Widening::of(plan)?;
        Ok(match from {
            Phase::Expanded => widening.undo_expand(),
            Phase::Constrained => vec![widening.undo_constrain()],
            _ => Vec::new(),
        })
    }

    fn read_triggers(&self, plan: &Plan, _: &Lanes) -> Result<Vec<Step>, Error> {
        let step = Widening::of(plan)?.repeat_writes();
        Ok(Vec::from_iter(flavor(plan).replaces_triggers.then_some(step)))
    }

    fn table_copies(&self) -> Option<&'static dyn TableCopies> {
        Some(&MariaDb)
    }
}

/// Returns the name of one of the migration's objects. It is short, because the server derives the
/// names of constraints from the name of a table.
fn own(plan: &Plan, kind: &str, number: usize) -> String {
    format!("idgen_migrate_{kind}_{:08x}_{number}", fnv::hash(plan.name.as_bytes()) >> 32)
}

/// The name of a table's copy, until the copy takes the table's name.
fn copy(plan: &Plan, table: usize) -> String {
    own(plan, "wide", table)
}

/// The name of an original table after its copy has replaced it.
fn retired(plan: &Plan, table: usize) -> String {
    own(plan, "narrow", table)
}

struct Widening<'a> {
    plan: &'a Plan,
    originals: Originals,
}

impl<'a> Widening<'a> {
    fn of(plan: &'a Plan) -> Result<Self, Error> {
        Ok(Self { plan, originals: Originals::of(plan)? })
    }

    fn tables(&self) -> std::ops::Range<usize> {
        0..self.plan.tables.len()
    }

    fn place(&self, name: &str) -> Option<usize> {
        self.plan.tables.iter().position(|table| table.name == name)
    }

    /// The name of a table's copy. A table outside the plan stands for itself.
    fn copy_of(&self, name: &str) -> String {
        self.place(name).map_or_else(|| name.into(), |table| copy(self.plan, table))
    }

    /// Each foreign key from or to a table of the plan, with the name of its twin.
    fn keys(&self) -> impl Iterator<Item = (&ForeignKey, String)> {
        self.originals.keys.iter().enumerate().map(|(i, key)| (key, own(self.plan, "key", i)))
    }

    /// Like `keys`, but only those that are defined in a table of the plan.
    fn own_keys(&self) -> impl Iterator<Item = (&ForeignKey, String)> {
        self.keys().filter(|(key, _)| self.place(&key.table).is_some())
    }

    fn expand(&self) -> Vec<Step> {
        let create = |table: usize| {
            let (name, copy) =
                (&self.plan.tables[table].name, MariaDb.quote(&copy(self.plan, table)));
            let widened = self.originals.tables[table].widened.iter();
            let changes: Vec<_> = widened.map(|column| format!("MODIFY {column}")).collect();
            let sql = vec![
                format!("CREATE TABLE IF NOT EXISTS {copy} LIKE {}", MariaDb.quote(name)),
                format!("ALTER TABLE {copy} {}", changes.join(", ")),
            ];
            let step = Step::beside(format!("create an empty 64-bit copy of {name}"), sql);
            step.framed(locks::LOOSEN, locks::RESTORE).on([table])
        };
        self.tables().map(create).chain([self.repeat_writes()]).collect()
    }

    fn repeat_writes(&self) -> Step {
        let sql = self.triggers(Mode::Lenient);
        self.locked("create the triggers that repeat each write", copy, sql)
    }

    fn undo_expand(&self) -> Vec<Step> {
        let sql = self.tables().flat_map(|table| rows::drop_triggers(self.plan, table)).collect();
        let triggers = self.locked("drop the triggers", copy, sql);
        // The triggers are created after the last copy, and are dropped before the first.
        let is_done = none_of(&has_table(&copy(self.plan, self.tables().end - 1)));
        vec![triggers.unless(is_done), self.drop_tables("drop the copies", copy)]
    }

    /// A cascade fires no trigger. So a copy misses the cascades until it has the foreign keys that
    /// cause them, and needs a repair afterwards. Only then may it refuse a write. A second repair
    /// finds the writes that a stale row has kept out of the copy during the first.
    fn constrain(&self) -> Vec<Step> {
        let add = |cascading: bool| {
            let keys =
                self.own_keys().filter(|(key, _)| key.cascades() == cascading && key.is_kept);
            keys.map(|(key, twin)| self.add_twin(key, &twin, Vec::new())).collect::<Vec<_>>()
        };
        let repairs = || self.tables().map(|table| rows::repair(self.plan, table));
        let strict = [add(false), self.triggers(Mode::Strict)].concat();
        let strict =
            self.locked("add the foreign keys that refuse writes to the copies", copy, strict);
        if add(true).is_empty() {
            return repairs().chain([strict]).collect();
        }
        let cascading =
            self.locked("add the foreign keys that cascade to the copies", copy, add(true));
        [cascading].into_iter().chain(repairs()).chain([strict]).chain(repairs()).collect()
    }

    /// A copy goes stale without its cascades, so it first stops refusing writes.
    fn undo_constrain(&self) -> Step {
        let mut keys: Vec<_> = self.own_keys().collect();
        keys.sort_by_key(|(key, _)| key.cascades());
        let keys = keys.into_iter().map(|(key, twin)| drop_key(&self.copy_of(&key.table), &twin));
        let sql = self.triggers(Mode::Lenient).into_iter().chain(keys).collect();
        self.locked("drop the foreign keys of the copies", copy, sql)
    }

    /// MySQL renames the tables under the lock that it holds already. MariaDB refuses that.
    fn contract(&self) -> Vec<Step> {
        let is_exchanged = none_of(&has_table(&copy(self.plan, 0)));
        let (mut sql, title) = (self.hand_over(), "replace the tables with their 64-bit copies");
        let mut steps = if flavor(self.plan).renames_under_lock {
            sql.push(self.exchange());
            vec![self.locked(title, copy, sql).unless(is_exchanged)]
        } else {
            let exchange =
                Step { transaction: false, ..Step::moment(title, vec![self.exchange()]) };
            let title = "give the copies the counters and the remaining foreign keys";
            vec![
                self.locked(title, copy, sql).unless(&is_exchanged),
                exchange.on(self.tables()).unless(is_exchanged),
            ]
        };
        let is_done = none_of(&has_table(&retired(self.plan, self.tables().end - 1)));
        steps.push(
            self.locked("give the foreign keys their names", retired, self.name_keys())
                .unless(is_done),
        );
        steps.push(self.drop_tables("drop the narrow tables permanently", retired));
        steps
    }

    /// Lets the copies alone enforce the foreign keys, through the triggers. Otherwise the frozen
    /// rows of a retired table would block deletions, and other tables would still refer to it. The
    /// cascades into the originals stay, because clients still read those tables.
    fn hand_over(&self) -> Vec<String> {
        let mut sql = Vec::new();
        for (key, twin) in self.keys() {
            if self.place(&key.table).is_none() {
                sql.push(self.add_twin(key, &twin, vec![drop_clause(&key.name)]));
            } else if !key.cascades() {
                sql.push(drop_key(&key.table, &key.name));
            }
        }
        // The original's counter is ahead if its last rows were deleted.
        for table in self.tables() {
            let alter =
                format!("ALTER TABLE {} AUTO_INCREMENT = ", MariaDb.quote(&copy(self.plan, table)));
            let (alter, next) =
                (MariaDb.literal(&alter), next_number(&self.plan.tables[table].name));
            sql.push(execute(&format!("coalesce(CONCAT({alter}, ({next})), 'DO 0')")));
        }
        sql
    }

    fn exchange(&self) -> String {
        let each = self.tables().map(|table| {
            let name = MariaDb.table(self.plan, table);
            let [copy, retired] = [copy, retired].map(|it| MariaDb.quote(&it(self.plan, table)));
            format!("{name} TO {retired}, {copy} TO {name}")
        });
        format!("RENAME TABLE {}", each.collect::<Vec<_>>().join(", "))
    }

    /// Frees the names of the foreign keys from the retired tables, and gives them to the twins.
    fn name_keys(&self) -> Vec<String> {
        let mut sql: Vec<_> =
            self.tables().flat_map(|it| rows::drop_triggers(self.plan, it)).collect();
        for (key, twin) in self.keys() {
            if let Some(table) = self.place(&key.table).filter(|_| key.cascades()) {
                // A name that the server has generated follows the name of its table.
                let retired = retired(self.plan, table);
                let number = key.name.strip_prefix(&format!("{}_ibfk_", key.table));
                sql.extend(number.map(|it| drop_key(&retired, &format!("{retired}_ibfk_{it}"))));
                sql.push(drop_key(&retired, &key.name));
            }
            let changes = [drop_clause(&twin), key.clause(&key.name, &key.to)];
            sql.push(only_if(&has_reference(&key.table, &twin), &alter(&key.table, &changes)));
            sql.extend(name_index(key));
        }
        sql
    }

    /// Returns SQL that adds a foreign key between the copies, after `changes` in the same statement.
    fn add_twin(&self, key: &ForeignKey, twin: &str, mut changes: Vec<String>) -> String {
        let table = self.copy_of(&key.table);
        changes.push(key.clause(twin, &self.copy_of(&key.to)));
        only_if(&none_of(&has_reference(&table, twin)), &alter(&table, &changes))
    }

    fn triggers(&self, mode: Mode) -> Vec<String> {
        self.tables().flat_map(|table| rows::triggers(self.plan, table, mode)).collect()
    }

    /// The last table goes first, so the other steps can tell from it that the drop has begun.
    fn drop_tables(&self, title: &str, name: fn(&Plan, usize) -> String) -> Step {
        let each = self.tables().rev().map(|table| MariaDb.quote(&name(self.plan, table)));
        Step::beside(title, each.map(|table| format!("DROP TABLE IF EXISTS {table}")).collect())
    }

    /// Returns a step that locks the tables, their counterparts that `other` names, and the tables
    /// that share a foreign key with them. Its statements then wait for nothing.
    fn locked(&self, title: &str, other: fn(&Plan, usize) -> String, sql: Vec<String>) -> Step {
        let mut names: Vec<_> = self.plan.tables.iter().map(|table| table.name.clone()).collect();
        names.extend(self.tables().map(|table| other(self.plan, table)));
        names.extend(self.keys().flat_map(|(key, _)| [key.table.clone(), key.to.clone()]));
        let frame = Some(locks::frame(names));
        Step { transaction: false, frame, ..Step::moment(title, sql).on(self.tables()) }
    }
}

/// If the server has made an index for a foreign key, it renames the index when it adds the foreign
/// key again. Returns SQL that undoes this.
fn name_index(key: &ForeignKey) -> Option<String> {
    let index = key.index.as_ref().filter(|index| **index != key.name)?;
    let has = |name: &str| has_index(&key.table, name);
    let change = format!("RENAME INDEX {} TO {}", MariaDb.quote(&key.name), MariaDb.quote(index));
    Some(only_if(
        &format!("{} AND NOT EXISTS ({})", has(&key.name), has(index)),
        &alter(&key.table, &[change]),
    ))
}

fn alter(table: &str, changes: &[String]) -> String {
    format!("ALTER TABLE {} {}, {ONLINE}", MariaDb.quote(table), changes.join(", "))
}

fn drop_clause(name: &str) -> String {
    format!("DROP FOREIGN KEY {}", MariaDb.quote(name))
}

fn drop_key(table: &str, name: &str) -> String {
    only_if(&has_reference(table, name), &alter(table, &[drop_clause(name)]))
}

/// Returns SQL that runs `statement` if `query` yields a row.
fn only_if(query: &str, statement: &str) -> String {
    execute(&format!("IF(EXISTS ({query}), {}, 'DO 0')", MariaDb.literal(statement)))
}

/// Returns SQL that runs the statement that `expression` yields.
fn execute(expression: &str) -> String {
    format!("SET @idgen_sql = {expression}; PREPARE idgen FROM @idgen_sql; EXECUTE idgen")
}
