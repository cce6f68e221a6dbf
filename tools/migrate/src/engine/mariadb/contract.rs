//! Builds the steps of the last phase, which drops the old ids.

use super::alter::{
    INSTANT, NO_COPY, ONLINE, columns, on_mariadb, on_mysql_unless, quick, rewritten, titled,
};
use super::constraints::{drop_reference, nullable};
use super::indexes::drop_named;
use super::lookup::has_ids;
use super::{Dialect, MariaDb, checks, defaults, flavor, triggers};
use crate::Error;
use crate::engine::step::none_of;
use crate::engine::{Step, Work, mapping};
use crate::schema::{Carrier, Index, Plan, Property};
use crate::target::Lanes;

pub(super) fn contract(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps: Vec<_> =
        (0..plan.tables.len()).filter_map(|it| checks::replace(plan, it)).collect();
    steps.extend(plan.references.iter().map(|it| drop_reference(plan, it, &it.name)));
    // The triggers that fill in old ids are about to be dropped, so first allow NULL in the old
    // columns. An AUTO_INCREMENT column fills itself, unless it is about to run out. MySQL
    // cannot remove an AUTO_INCREMENT in place.
    let keeps_counting = !plan.has(Property::NearlyFull) || !flavor(plan).drops_in_place;
    let counts = |carrier: &Carrier| carrier.column.is_identity() && keeps_counting;
    let filled =
        plan.carriers.iter().filter(|carrier| !carrier.column.nullable && !counts(carrier));
    steps.extend(filled.map(|carrier| allow_null(plan, carrier)));
    let key_default = defaults::of_new_key(plan, lanes)?;
    steps.extend((0..plan.tables.len()).map(|table| reveal(plan, table, &key_default)));
    // Go in reverse order, so that table 0, whose key is being migrated, loses its triggers last.
    // Its triggers generate the old ids that the triggers of the referring tables look up.
    steps.extend((0..plan.tables.len()).rev().map(|table| triggers::drop_triggers(plan, table)));
    steps.push(keep_mapping(plan));
    for table in (0..plan.tables.len()).rev() {
        steps.extend(match flavor(plan).drops_in_place {
            false => drop_on_mysql(plan, table),
            true => drop_on_mariadb(plan, table),
        });
    }
    steps.push(Step::beside("drop the triggers' counters", triggers::drop_counters(plan)));
    Ok(steps)
}

/// The names of a table's indexes that are dropped with its old ids.
fn old_indexes(plan: &Plan, table: usize) -> Vec<String> {
    let mut names = Vec::new();
    for index in plan.indexes.iter().filter(|index| index.table == table) {
        match index.primary {
            true => names.extend([plan.twin_name(&index.name), plan.kept_name(&index.name)]),
            false => names.push(index.name.clone()),
        }
    }
    names.extend(plan.order_index().filter(|_| table == 0).map(|(name, _)| name));
    names
}

/// Returns the step that drops a table's old columns, after `changes` in the same statement.
fn drop_columns(plan: &Plan, table: usize, mut changes: Vec<String>, way: &str) -> Step {
    let if_exists = on_mariadb(plan, "IF EXISTS ");
    let old = plan.carriers_of(table).map(|carrier| MariaDb.quote(&carrier.column.name));
    changes.extend(old.map(|name| format!("DROP COLUMN {if_exists}{name}")));
    let title = format!("drop the old ids of {} permanently", plan.tables[table].name);
    let step = columns(plan, table, title, changes, way);
    on_mysql_unless(plan, step, none_of(&has_ids(plan, table, false)))
}

/// Normally one statement drops both the old indexes and the old columns. But if dropping a column
/// shifts the position of a virtual column, the server allows no other change in that statement. So
/// if the table has virtual columns, an earlier step drops the indexes.
fn drop_on_mariadb(plan: &Plan, table: usize) -> Vec<Step> {
    let drop = |name: String| format!("DROP INDEX IF EXISTS {}", MariaDb.quote(&name));
    let mut changes: Vec<_> = old_indexes(plan, table).into_iter().map(drop).collect();
    let mut steps = Vec::new();
    if plan.has(Property::Virtual(table)) && !changes.is_empty() {
        // An AUTO_INCREMENT column must have an index. `allow_null` removes the AUTO_INCREMENT.
        let counting = plan.carriers_of(table).filter(|carrier| carrier.column.is_identity());
        steps.extend(counting.map(|carrier| allow_null(plan, carrier)));
        let title = titled("drop the old indexes of", plan, table);
        steps.push(columns(plan, table, title, std::mem::take(&mut changes), NO_COPY));
    }
    steps.push(drop_columns(plan, table, changes, NO_COPY));
    steps
}

/// MySQL drops a column without copying the table only if the column has no index. So the indexes
/// go first. But an AUTO_INCREMENT column needs one index to the end, and MySQL cannot remove the
/// AUTO_INCREMENT in place. Such a table is copied online.
fn drop_on_mysql(plan: &Plan, table: usize) -> Vec<Step> {
    let counting = plan.carriers_of(table).find(|carrier| carrier.column.is_identity());
    let serves = |index: &&Index| {
        index.table == table
            && counting.is_some_and(|it| index.columns.first() == Some(&it.column.name))
    };
    let needed =
        plan.indexes.iter().filter(serves).max_by_key(|index| (index.primary, index.unique));
    let needed =
        needed.map(|it| if it.primary { plan.kept_name(&it.name) } else { it.name.clone() });
    let others = old_indexes(plan, table).into_iter().filter(|name| Some(name) != needed.as_ref());
    let mut steps: Vec<_> = others.map(|name| drop_named(plan, table, &name)).collect();
    steps.push(match needed {
        Some(name) => {
            drop_columns(plan, table, vec![format!("DROP INDEX {}", MariaDb.quote(&name))], ONLINE)
        }
        None => drop_columns(plan, table, Vec::new(), INSTANT),
    });
    steps
}

fn keep_mapping(plan: &Plan) -> Step {
    let sql = format!(
        "CREATE TABLE IF NOT EXISTS {} (PRIMARY KEY (old_id)) ENGINE = InnoDB {}",
        mapping::table(plan),
        mapping::select(plan, "")
    );

    Step::beside(mapping::TITLE, vec![sql])
        .on([0])
        .doing(Work::Index)
        .only_if(&has_ids(plan, 0, false))
}

/// Allows NULL in an old column. The step is skipped if the column was already dropped.
fn allow_null(plan: &Plan, Carrier { table, column, .. }: &Carrier) -> Step {
    let (name, kind) = (MariaDb.quote(&column.name), &column.sql_type);
    let change = [format!("MODIFY {name} {kind} NULL"), ONLINE.into()];
    let title = format!("allow NULL in {}.{}", plan.tables[*table].name, column.name);
    let done = none_of(&nullable(plan, *table, &column.name, "NO"));
    rewritten(plan, *table, title, &change).unless(done)
}

/// Makes a table's new columns visible, and removes the defaults that the migration gave them.
/// Defaults that the operator added are kept. The key gets the clause `key_default`.
fn reveal(plan: &Plan, table: usize, key_default: &str) -> Step {
    let kind = MariaDb.new_column(&plan.target, "").sql_type;
    let modify = |carrier: &Carrier| {
        let null = if carrier.column.nullable { "NULL" } else { "NOT NULL" };
        let added = plan.text_of(Property::Added(table, &carrier.new)).unwrap_or_default();
        let default = if carrier == plan.key() {
            key_default
        } else if plan.keeps_zero_default(carrier) && !added.starts_with(" DEFAULT ") {
            " DEFAULT 0"
        } else {
            ""
        };
        format!("MODIFY {} {kind} {null}{default}{added}", MariaDb.quote(&carrier.new))
    };
    let changes: Vec<_> = plan.carriers_of(table).map(modify).chain([INSTANT.into()]).collect();
    quick(plan, table, titled("unhide the new columns of", plan, table), &changes)
}
