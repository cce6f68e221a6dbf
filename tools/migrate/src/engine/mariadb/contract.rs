//! Builds the steps of the last phase, which drops the old ids.
//!
//! **Invariant:** a table loses its triggers only after its old columns. The server cannot drop both
//! at once, so the triggers are first replaced with ones that outlive the columns.

use super::alter::{
    INSTANT, NO_COPY, ONLINE, brief_step, column_change_step, copying_step, exclusive_step,
    title_with_table,
};
use super::constraints::{drop_reference, has_nullability};
use super::indexes::drop_index_named;
use super::lookup::has_id_columns;
use super::{Dialect, MariaDb, blanks, checks, defaults, flavor, mapping, triggers};
use crate::Error;
use crate::engine::step::yields_no_row;
use crate::engine::{Side, Step, lookup};
use crate::schema::{Carrier, Index, Plan, ROOT};
use crate::target::Lanes;

/// Returns the steps that give each table the triggers that outlive its old columns.
pub(super) fn last_triggers(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let each = plan.tables_with_old_ids().map(|table| {
        let title = title_with_table("prepare for the end the triggers of", plan, table);
        Ok(exclusive_step(table, title, triggers::last_triggers(plan, lanes, table)?))
    });
    each.collect()
}

/// Returns the steps of the last phase. They move the CHECK constraints to the new ids, and then
/// drop each table's old foreign keys, old columns and triggers.
pub(super) fn contract(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps: Vec<_> =
        (0..plan.tables.len()).filter_map(|table| checks::replace(plan, table)).collect();
    let key_default = defaults::of_new_key(plan, lanes)?;

    if plan.has_old_ids(ROOT) && lookup::is_offered(plan) {
        let title = format!("let {} read the mapping", lookup::view(plan));
        steps.push(Step {
            transaction: false,
            ..Step::unlocked(title, lookup::point_at_mapping(plan))
        });
    }

    // Go in reverse order, so that the migrated table loses its old ids last. The triggers of the
    // other tables look them up.
    for table in (0..plan.tables.len()).rev() {
        if plan.has_old_ids(table) {
            steps.push(make_visible(plan, table));
        }

        // A foreign key on old ids must go before either of its tables loses them. In this reverse
        // loop, the table with the higher position comes first.
        let references = plan.references.iter().filter(|key| key.table.max(key.to) == table);
        steps.extend(references.map(|key| drop_reference(plan, key.table, &key.name)));

        if plan.mariadb.tables[table].is_clustered {
            // The table has no primary key, so InnoDB stores its rows in a unique index on old ids.
            // Once that index allows NULL, the server moves the rows to its twin.
            let old = plan.carriers_of(table).filter(|carrier| !carrier.column.is_identity());
            steps.extend(old.map(|carrier| allow_null(plan, carrier)));
        }

        let default_changes = final_default_changes(plan, table, &key_default);
        if flavor(plan).drops_in_place {
            steps.extend(drop_on_mariadb(plan, table, default_changes));
        } else {
            steps.extend(drop_on_mysql(plan, table, default_changes));
        }
        steps.push(triggers::drop_triggers(plan, table));
    }

    steps.push(mapping::drop_triggers(plan));
    steps.push(Step::online("drop the triggers' counters", triggers::drop_counters(plan)));
    Ok(steps)
}

/// The names of a table's indexes that are dropped with its old ids.
fn old_indexes(plan: &Plan, table: usize) -> Vec<String> {
    let mut names = Vec::new();
    for index in plan.indexes.iter().filter(|index| index.table == table) {
        match index.primary {
            // The primary key is on the new ids by now, which makes its twin redundant. The kept
            // index is the one that has kept the old ids unique since then.
            true => names.extend([plan.twin_name(&index.name), plan.kept_name(&index.name)]),
            false => names.push(index.name.clone()),
        }
    }
    if table == ROOT
        && let Some((name, _)) = plan.order_index()
    {
        names.push(name);
    }
    names
}

/// Returns the step that drops a table's old columns, after `changes` in the same statement.
fn drop_columns(plan: &Plan, table: usize, mut changes: Vec<String>, algorithm: &str) -> Step {
    let old = plan.carriers_of(table).map(|carrier| MariaDb.quote(&carrier.column.name));
    changes.extend(old.map(|name| format!("DROP COLUMN {name}")));
    let title = format!("drop the old ids of {} permanently", plan.tables[table].name);

    // If a trigger is missing, new ids or the mapping may be stale, so the step must fail.
    let mut needed = vec![triggers::expected(plan, table)];
    if table == ROOT {
        needed.push(mapping::expected_triggers(plan));
    }
    let step = column_change_step(plan, table, title, changes, algorithm).relying_on(plan, &needed);
    step.only_if(&has_id_columns(plan, table, Side::Old))
}

/// Returns the steps that drop a table's old ids on MariaDB.
///
/// Normally one statement drops the old indexes and the old columns, and makes the changes
/// `default_changes`. But if dropping a column shifts the position of a virtual column, the server
/// allows no other change in that statement.
fn drop_on_mariadb(plan: &Plan, table: usize, mut default_changes: Vec<String>) -> Vec<Step> {
    let drop = |name: String| format!("DROP INDEX IF EXISTS {}", MariaDb.quote(&name));
    let indexes: Vec<_> = old_indexes(plan, table).into_iter().map(drop).collect();
    if !plan.mariadb.tables[table].has_virtual_columns {
        return vec![drop_columns(plan, table, [indexes, default_changes].concat(), NO_COPY)];
    }

    let mut steps = Vec::new();
    if !indexes.is_empty() {
        // An AUTO_INCREMENT column must have an index. `allow_null` removes the AUTO_INCREMENT.
        let auto_increment = plan.carriers_of(table).filter(|carrier| carrier.column.is_identity());
        steps.extend(auto_increment.map(|carrier| allow_null(plan, carrier)));
        let title = title_with_table("drop the old indexes of", plan, table);
        steps.push(column_change_step(plan, table, title, indexes, NO_COPY));
    }

    steps.push(drop_columns(plan, table, Vec::new(), NO_COPY));
    default_changes.push(INSTANT.into());
    steps.push(brief_step(
        plan,
        table,
        title_with_table("set the defaults of", plan, table),
        &default_changes,
    ));
    steps
}

/// Returns the steps that drop a table's old ids on MySQL.
///
/// MySQL drops a column without copying the table only if the column has no index. So the indexes
/// go first. But an AUTO_INCREMENT column needs one index to the end, and MySQL cannot remove the
/// AUTO_INCREMENT in place. Such a table is copied online.
fn drop_on_mysql(plan: &Plan, table: usize, mut default_changes: Vec<String>) -> Vec<Step> {
    let needed = index_for_auto_increment(plan, table);
    let others = old_indexes(plan, table).into_iter().filter(|name| Some(name) != needed.as_ref());
    let mut steps: Vec<_> = others.map(|name| drop_index_named(plan, table, &name)).collect();

    let algorithm = if needed.is_some() { ONLINE } else { INSTANT };
    default_changes.extend(needed.map(|name| format!("DROP INDEX {}", MariaDb.quote(&name))));
    steps.push(drop_columns(plan, table, default_changes, algorithm));
    steps
}

/// Names the best index that begins with the table's old AUTO_INCREMENT column, if it has one. The
/// primary key is preferred, and then a unique index.
fn index_for_auto_increment(plan: &Plan, table: usize) -> Option<String> {
    let auto_increment = plan.carriers_of(table).find(|carrier| carrier.column.is_identity())?;
    let serves = |index: &&Index| {
        index.table == table && index.columns.first() == Some(&auto_increment.column.name)
    };
    let best =
        plan.indexes.iter().filter(serves).max_by_key(|index| (index.primary, index.unique))?;

    // The primary key has moved to the new ids, and left a unique index in its place.
    Some(if best.primary { plan.kept_name(&best.name) } else { best.name.clone() })
}

/// Allows NULL in an old column. The step is skipped if the column was already dropped.
fn allow_null(plan: &Plan, Carrier { table, column, .. }: &Carrier) -> Step {
    let name = MariaDb.quote(&column.name);
    let sql_type = &column.sql_type;
    let default =
        column.constant_default().map(|default| format!(" DEFAULT {default}")).unwrap_or_default();
    let change = [format!("MODIFY {name} {sql_type} NULL{default}"), ONLINE.into()];
    let title = format!("allow NULL in {}.{}", plan.tables[*table].name, column.name);
    let done = yields_no_row(&has_nullability(plan, *table, &column.name, "NO"));
    copying_step(plan, *table, title, &change).unless(done)
}

/// Makes a table's new columns visible. They keep their blanks, by which the triggers tell that a
/// client has written only the old id.
fn make_visible(plan: &Plan, table: usize) -> Step {
    let blank = format!(" DEFAULT {}", blanks::for_new_id(plan));
    let each = plan
        .carriers_of(table)
        .map(|carrier| modify(plan, carrier, if carrier.column.nullable { "" } else { &blank }));
    let changes: Vec<_> = each.chain([INSTANT.into()]).collect();
    brief_step(plan, table, title_with_table("unhide the new columns of", plan, table), &changes)
}

/// Returns the changes that replace the blanks of a table's new columns with their lasting defaults.
/// The key gets the clause `key_default`.
fn final_default_changes(plan: &Plan, table: usize, key_default: &str) -> Vec<String> {
    let each = plan.carriers_of(table).map(|carrier| {
        let zero = if plan.keeps_zero_default(carrier) { " DEFAULT 0" } else { "" };
        modify(plan, carrier, if carrier == plan.key() { key_default } else { zero })
    });
    each.collect()
}

/// Returns the change that makes a new column visible, with the clause `default`. A default that the
/// operator has added is kept instead.
fn modify(plan: &Plan, carrier: &Carrier, default: &str) -> String {
    let sql_type = MariaDb.new_column(&plan.target, "").sql_type;
    let null = if carrier.column.nullable { "NULL" } else { "NOT NULL" };
    let added = plan.mariadb.tables[carrier.table].columns[&carrier.new]
        .added_clauses
        .as_deref()
        .unwrap_or_default();
    let default = if added.starts_with(" DEFAULT ") { "" } else { default };
    format!("MODIFY {} {sql_type} {null}{default}{added}", MariaDb.quote(&carrier.new))
}
