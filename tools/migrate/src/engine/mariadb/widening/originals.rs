//! Reads the definitions from which a widening builds its copies, and finds what a copy cannot take
//! over.
//!
//! On MariaDB and MySQL, a widening builds a copy of each table, and then exchanges the two. A
//! *twin* is the foreign key that a copy gets in place of the table's.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use super::super::copies::{hash_index_findings, non_innodb_finding};
use super::super::lookup::describes_table;
use super::super::{Dialect, FACTS, MariaDb, catalog, flavor, triggers};
use super::{TRIGGER_KIND, copy, may_block_writes, object_prefix};
use crate::check::DEPENDENTS;
use crate::engine::tokens::tokens_of;
use crate::schema::mariadb::{ForeignKey, Original, Originals};
use crate::schema::{Finding, Part, Plan};
use crate::session::Session;
use crate::{Error, Phase};

impl ForeignKey {
    /// Whether a change of the referenced row changes the referring rows.
    pub(super) fn cascades(&self) -> bool {
        [&self.on_delete, &self.on_update]
            .iter()
            .any(|rule| *rule == "CASCADE" || *rule == "SET NULL")
    }

    /// The clause that adds this foreign key with another name and referenced table.
    pub(super) fn clause(&self, name: &str, to: &str) -> String {
        format!(
            "ADD CONSTRAINT {name} FOREIGN KEY ({columns}) REFERENCES {to} ({to_columns}){on_delete}{on_update}",
            name = MariaDb.quote(name),
            columns = MariaDb.quote_all(&self.columns),
            to = MariaDb.quote(to),
            to_columns = MariaDb.quote_all(&self.to_columns),
            on_delete = action("DELETE", &self.on_delete),
            on_update = action("UPDATE", &self.on_update)
        )
    }
}

/// The clause for an action. `rule` is empty for the server's default.
fn action(event: &str, rule: &str) -> String {
    if rule.is_empty() { String::new() } else { format!(" ON {event} {rule}") }
}

impl Originals {
    /// Returns the definitions that [`inspect`] has stored in the plan.
    pub(super) fn of(plan: &Plan) -> Result<Self, Error> {
        plan.check_part(Part::Copies)?;
        let missing = "the plan lacks the definitions of its tables; restore it from a backup";
        plan.mariadb.originals.clone().ok_or_else(|| Error::Kept(missing.into()))
    }

    /// Lists the tables that the steps alter in order to widen `plan.tables[table]`: that table or
    /// its copy, and the tables outside the plan that refer to it. With a `phase`, lists only those
    /// whose steps into it would fail without a lock.
    fn altered_tables(&self, plan: &Plan, table: usize, phase: Option<Phase>) -> BTreeSet<String> {
        let name = &plan.tables[table].name;
        let is_outside =
            |key: &ForeignKey| plan.tables.iter().all(|planned| planned.name != key.table);

        // Only the last phase alters the foreign keys of tables outside the plan.
        let alters_outside = phase.is_none_or(Phase::is_destructive);
        let keys = self.keys.iter().filter(|key| {
            let refers_from_outside = key.to == *name && is_outside(key);
            key.table == *name || (alters_outside && refers_from_outside)
        });
        let mut names = BTreeSet::from_iter(keys.map(|key| key.table.clone()));

        // The last phase also sets the copy's AUTO_INCREMENT. That statement has no `LOCK=NONE`, so
        // it does not fail if it needs a lock. It is therefore listed only when the whole plan is
        // inspected, not for a single phase.
        if phase.is_none() && self.tables[table].definition.contains(" AUTO_INCREMENT") {
            names.insert(name.clone());
        }
        names
    }

    async fn read(session: &mut Session, plan: &Plan) -> Result<Self, Error> {
        let mut tables = Vec::new();
        for table in 0..plan.tables.len() {
            tables.push(read_original(session, plan, table).await?);
        }
        Ok(Self { tables, keys: foreign_keys(session, plan).await? })
    }
}

/// Stores the definitions in the plan, and adds the findings.
pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let originals = Originals::read(session, plan).await?;
    plan.mariadb.originals = Some(originals.clone());

    for table in 0..plan.tables.len() {
        inspect_table(session, plan, &originals, table).await?;
    }

    // The usual cause of a failure is a missing privilege. The next query reports a lost connection.
    if session.run("SELECT count(*) FROM information_schema.innodb_trx").await.is_err() {
        let what = "this user cannot see open transactions, and one that is older than the phase \
            constrained would miss rows after the last phase: grant PROCESS, or end such \
            transactions yourself";
        plan.findings.push(Finding::care(what));
    }

    for Obstacle { what, is_of_migration } in obstacles(session, plan).await? {
        let why = if is_of_migration {
            "belongs to another migration: finish that migration first"
        } else {
            "cannot move to the copy of a table: drop it until the migration has ended"
        };
        plan.findings.push(Finding::stop(DEPENDENTS, format!("{what} {why}")));
    }
    Ok(())
}

/// Adds the findings about one table, and records whether it needs a lock.
async fn inspect_table(
    session: &mut Session,
    plan: &mut Plan,
    originals: &Originals,
    table: usize,
) -> Result<(), Error> {
    let other = non_innodb_finding(session, plan, table).await?;
    plan.findings.extend(other);

    let locks = lock_findings(session, &originals.altered_tables(plan, table, None)).await?;
    plan.details.tables[table].needs_lock = !locks.is_empty();
    plan.findings.extend(locks);

    let name = &plan.tables[table].name;
    if plan.tables[table].key.is_empty() {
        let what = "has no key by which triggers could find a row's copy: add a primary key first";
        plan.findings.push(Finding::stop(DEPENDENTS, format!("{name} {what}")));
    }

    // MySQL calls a check without a name TABLE_chk_N, and so gives the copy's checks such names.
    let is_named_check =
        |line: &str| line.contains("` CHECK (") && !line.contains(&format!("`{name}_chk_"));
    let has_named_check = originals.tables[table].definition.lines().any(is_named_check);
    if has_named_check && !flavor(plan).keeps_checks {
        plan.findings.push(Finding::care(format!(
            "the checks of {name} keep their conditions, but get the names {name}_chk_1 and so \
             on, because MySQL cannot rename a check"
        )));
    }
    Ok(())
}

/// Returns the findings about the locks that the steps into `phase` need for a table, unless the
/// plan has announced a lock. A rollback alters only copies that an advance has altered before.
pub(super) async fn new_locks(
    session: &mut Session,
    plan: &Plan,
    table: usize,
    phase: Phase,
) -> Result<Vec<Finding>, Error> {
    if phase < Phase::Constrained || may_block_writes(plan) {
        return Ok(Vec::new());
    }
    lock_findings(session, &Originals::of(plan)?.altered_tables(plan, table, Some(phase))).await
}

async fn lock_findings(
    session: &mut Session,
    tables: &BTreeSet<String>,
) -> Result<Vec<Finding>, Error> {
    let mut findings = Vec::new();
    for table in tables {
        findings.extend(hash_index_findings(session, table).await?);
    }
    Ok(findings)
}

/// Lists each object that has changed since the plan was made, with its change.
pub(super) async fn changes(
    session: &mut Session,
    plan: &Plan,
) -> Result<Vec<(String, String)>, Error> {
    let before = Originals::of(plan)?;
    let now = Originals::read(session, plan).await?;

    let mut found = Vec::new();
    for (table, (before, now)) in plan.tables.iter().zip(before.tables.iter().zip(&now.tables)) {
        if before.definition != now.definition {
            found.push((format!("table {}", table.name), "was altered".into()));
        }
    }

    let subject = |key: &ForeignKey| format!("reference {} of {}", key.name, key.table);
    for removed in before.keys.iter().filter(|key| !now.keys.contains(key)) {
        found.push((subject(removed), "was removed".into()));
    }
    for added in now.keys.iter().filter(|key| !before.keys.contains(key)) {
        found.push((subject(added), "was added".into()));
    }

    // A plan with an obstacle cannot begin, so each one is new.
    for obstacle in obstacles(session, plan).await? {
        found.push((obstacle.what, "was added".into()));
    }

    let gone = &plan.derived.drift.gone;
    for name in (0..plan.tables.len()).map(|table| copy(plan, table)) {
        if gone.contains(&name) {
            found.push((format!("table {name}"), "was removed".into()));
        }
    }
    Ok(found)
}

fn table_names(plan: &Plan) -> String {
    plan.tables.iter().map(|table| MariaDb.literal(&table.name)).collect::<Vec<_>>().join(", ")
}

/// An object that cannot move to the copy of its table.
#[derive(Deserialize)]
struct Obstacle {
    /// Such as `trigger audit of orders`.
    what: String,
    /// Whether it is a trigger of another migration.
    is_of_migration: bool,
}

/// Finds the triggers on the tables that are not ours, and the foreign keys from and to other
/// databases.
async fn obstacles(session: &mut Session, plan: &Plan) -> Result<Vec<Obstacle>, Error> {
    let names = table_names(plan);
    let ours = object_prefix(plan, TRIGGER_KIND);
    let triggers = format!(
        "SELECT CONCAT('trigger ', trigger_name, ' of ', event_object_table) AS what, \
         LEFT(trigger_name, {prefix_length}) = '{prefix}' AS is_of_migration \
         FROM information_schema.triggers WHERE event_object_schema = DATABASE() \
         AND event_object_table IN ({names}) AND LEFT(trigger_name, {ours_length}) <> '{ours}' ORDER BY 1",
        prefix_length = triggers::PREFIX.len(),
        prefix = triggers::PREFIX,
        ours_length = ours.len()
    );
    let keys = format!(
        "SELECT CONCAT('reference ', constraint_name, ' of ', constraint_schema, '.', table_name) AS what, 0 AS is_of_migration \
         FROM information_schema.referential_constraints WHERE constraint_schema <> unique_constraint_schema \
         AND (constraint_schema = DATABASE() AND table_name IN ({names}) \
         OR unique_constraint_schema = DATABASE() AND referenced_table_name IN ({names})) ORDER BY 1"
    );

    let mut found: Vec<Obstacle> = session.rows_as(&triggers, &[]).await?;
    found.append(&mut session.rows_as(&keys, &[]).await?);
    Ok(found)
}

/// The result of SHOW CREATE TABLE.
#[derive(Deserialize)]
struct ShownTable {
    #[serde(rename = "Create Table")]
    definition: String,
}

async fn read_original(
    session: &mut Session,
    plan: &Plan,
    table: usize,
) -> Result<Original, Error> {
    // The mode decides how the server quotes names, and which options it shows.
    let show = format!(
        "{relax}; SHOW CREATE TABLE {table}; {restore}",
        relax = super::locks::RELAX_SESSION,
        table = MariaDb.table(plan, table),
        restore = super::locks::RESTORE_SESSION
    );
    let rows: Vec<ShownTable> = session.batch_as(&show, super::locks::RESTORE_SESSION).await?;
    let create_sql = rows.first().map_or("", |row| &row.definition);

    let mut widened = Vec::new();
    for carrier in plan.carriers_of(table) {
        let name = &carrier.column.name;
        let Some(definition) = create_sql.lines().find_map(|line| as_bigint(line, name)) else {
            return Err(Error::Schema(format!("{} has no column {name}", plan.tables[table].name)));
        };
        widened.push(definition);
    }

    let query = format!(
        "SELECT column_name FROM information_schema.columns WHERE {} \
         AND coalesce(generation_expression, '') = '' ORDER BY ordinal_position",
        describes_table(&plan.tables[table].name)
    );
    let columns = session.texts(&query).await?;
    Ok(Original { definition: without_counter(create_sql), widened, columns })
}

/// If a line of SHOW CREATE TABLE defines the column `name`, returns the definition as BIGINT.
fn as_bigint(line: &str, name: &str) -> Option<String> {
    // The tokens begin with the name and the type, and perhaps a display width: `id` int ( 11 ).
    let tokens = tokens_of(FACTS.syntax, line);
    let quoted = MariaDb.quote(name);
    if tokens.first()?.text != quoted {
        return None;
    }

    let has_width = tokens.get(2).is_some_and(|token| token.is_word("("));
    // With ZEROFILL, the display width decides how values are shown, so it stays.
    let keeps_width = tokens.iter().any(|token| token.is_word("zerofill"));

    // Token 1 is the type, and token 4 is the parenthesis that closes its width.
    let last_replaced = tokens.get(if has_width && !keeps_width { 4 } else { 1 })?;
    Some(format!("{quoted} BIGINT{}", line[last_replaced.end()..].trim_end_matches(',')))
}

/// Removes the next AUTO_INCREMENT value from the options of a table.
fn without_counter(create_sql: &str) -> String {
    let words = create_sql.split(' ').filter(|word| !word.starts_with("AUTO_INCREMENT="));
    words.collect::<Vec<_>>().join(" ")
}

/// Reads the foreign keys from and to the plan's tables.
async fn foreign_keys(session: &mut Session, plan: &Plan) -> Result<Vec<ForeignKey>, Error> {
    let names = table_names(plan);
    let default_action = flavor(plan).default_action;
    let query = catalog::references_query(&format!(
        "r.constraint_schema = DATABASE() AND (k.table_name IN ({names}) OR k.referenced_table_name IN ({names}))"
    ));

    let unless_default = |rule: String| if rule == default_action { String::new() } else { rule };

    let mut keys = Vec::new();
    for row in session.rows_as::<catalog::ReferenceRow>(&query, &[]).await? {
        let mut pairs = row.from_columns.iter().zip(&row.to_columns);
        let is_kept = pairs.all(|(from, to)| {
            is_widened(plan, &row.table_name, from) == is_widened(plan, &row.to_table, to)
        });
        let index = index_on(session, &row.table_name, &row.from_columns).await?;
        keys.push(ForeignKey {
            table: row.table_name,
            name: row.constraint_name,
            columns: row.from_columns,
            to: row.to_table,
            to_columns: row.to_columns,
            on_delete: unless_default(row.on_delete),
            on_update: unless_default(row.on_update),
            index,
            is_kept,
        });
    }
    Ok(in_firing_order(keys))
}

fn is_widened(plan: &Plan, table: &str, column: &str) -> bool {
    plan.carriers
        .iter()
        .any(|carrier| plan.tables[carrier.table].name == table && carrier.column.name == column)
}

/// The name of the first index on exactly these columns.
async fn index_on(
    session: &mut Session,
    table: &str,
    columns: &[String],
) -> Result<Option<String>, Error> {
    let query = "SELECT index_name FROM information_schema.statistics WHERE table_schema = DATABASE() \
        AND table_name = ? GROUP BY index_name HAVING group_concat(column_name ORDER BY seq_in_index) = ? ORDER BY 1";
    session.text(query, &[table.into(), columns.join(",").into()]).await
}

/// Arranges foreign keys so that their twins act in the same order as they do. InnoDB runs foreign
/// keys in the order of their names, and the name of a twin ends in its position in this list.
fn in_firing_order(mut keys: Vec<ForeignKey>) -> Vec<ForeignKey> {
    keys.sort_by(|a, b| a.name.cmp(&b.name));

    // Names sort as text, so the twins act in the order 0, 1, 10, 11, 2 and so on. Deal out the
    // positions in that order: with twelve keys, the third one to act gets position 10.
    let mut positions = Vec::from_iter(0..keys.len());
    positions.sort_by_key(usize::to_string);
    BTreeMap::from_iter(positions.into_iter().zip(keys)).into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_type_of_a_column_changes() {
        let line = "  `a``b` int(10) unsigned NOT NULL COMMENT 'int(3),',";
        assert_eq!(
            as_bigint(line, "a`b").unwrap(),
            "`a``b` BIGINT unsigned NOT NULL COMMENT 'int(3),'"
        );
        assert_eq!(as_bigint("  `id` int DEFAULT NULL", "id").unwrap(), "`id` BIGINT DEFAULT NULL");
        assert_eq!(as_bigint("  KEY `id` (`id`),", "id"), None);
    }
}
