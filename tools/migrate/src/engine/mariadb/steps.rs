//! Builds the steps that take a migration into each phase, and the steps that undo them.
//!
//! The server commits after each change of the schema, so an interrupted step may be half done. Each
//! statement must therefore be safe to run again.

use super::alter::{
    INSTANT, ONLINE, alter, columns, moment, none_of, on_mariadb, on_mysql_unless, rewritten,
    titled,
};
use super::constraints::{
    add_reference, check_reference, drop_reference, has_column, modify, nullable,
};
use super::indexes::{change_primary_key, drop_index, index};
use super::{Dialect, MariaDb, blanks, triggers};
use crate::engine::Step;
use crate::engine::conditions::Stage;
use crate::schema::{Carrier, Plan, Property};
use crate::target::Lanes;
use crate::{Error, Phase};

/// Returns the steps that repair the triggers and column defaults. Usually there are none. A repair
/// is needed in two cases:
///
/// - Another database user began the migration. Triggers run as the user that created them, and
///   that user may have been dropped. So the triggers are recreated as the current user.
/// - idgen's first release began the migration. That release did not set the column defaults that
///   let an INSERT leave out an id (see `blanks`), so they are added.
pub(super) fn repair_triggers(
    plan: &Plan,
    lanes: &Lanes,
    phase: Phase,
) -> Result<Vec<Step>, Error> {
    let lacks_blanks = phase >= Phase::Constrained
        && (0..plan.tables.len()).any(|table| plan.has(Property::LacksBlanks(table)));
    let stage = match phase {
        _ if !plan.has(Property::OtherDefiner) && !lacks_blanks => return Ok(Vec::new()),
        _ if phase < Phase::Constrained => Stage::Filling,
        _ if phase < Phase::Swapped => Stage::Enforced,
        _ => Stage::Swapped,
    };
    let mut steps = switch_triggers(plan, lanes, stage)?;
    if lacks_blanks {
        let first = usize::from(stage != Stage::Swapped);
        steps.extend(blanks::set_old(plan, &plan.carriers[first..]));
        steps.extend(blanks::set_new(plan));
    }
    Ok(steps)
}

// ---- expanded ----------------------------------------------------------------------

pub(super) fn expand(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps =
        vec![Step::beside("create the triggers' counters", triggers::create_counters(plan, lanes))];
    for table in 0..plan.tables.len() {
        let kind = MariaDb.new_column(&plan.target, "").sql_type;
        // Make the column INVISIBLE, so that an INSERT without column names keeps working.
        let add = |carrier: &Carrier| {
            format!(
                "ADD COLUMN {}{} {kind} NULL INVISIBLE",
                on_mariadb(plan, "IF NOT EXISTS "),
                MariaDb.quote(&carrier.new)
            )
        };
        let added = plan.carriers_of(table).map(add).collect();
        let title = titled("add columns to", plan, table);
        let step = match plan.has(Property::CopiesUnknown) {
            // Without access to InnoDB's catalog, we cannot tell whether the server must copy the
            // table to add a column. So allow a copy. The server still avoids it if it can.
            true => {
                let title = title + " (copies the table online if it once had a FULLTEXT index)";
                columns(plan, table, title, added, ONLINE)
            }
            false => columns(plan, table, title, added, INSTANT),
        };
        steps.push(on_mysql_unless(plan, step, has_new_column(plan, table)));
        let made = triggers::triggers(plan, lanes, table, Stage::Filling)?;
        steps.push(moment(table, titled("create the triggers of", plan, table), made));
    }
    steps.extend(create_order_index(plan));
    Ok(steps)
}

fn has_new_column(plan: &Plan, table: usize) -> String {
    has_column(plan, table, plan.carriers_of(table).next().map_or("", |carrier| &carrier.new))
}

/// Creates the index by which the backfill reads old rows in order.
pub(super) fn create_order_index(plan: &Plan) -> Vec<Step> {
    let found = plan.order_index().into_iter();
    found.map(|(name, columns)| index(plan, 0, &name, &columns, false)).collect()
}

pub(super) fn drop_order_index(plan: &Plan) -> Vec<Step> {
    let found = plan.order_index().into_iter();
    found.map(|(name, columns)| drop_index(plan, 0, &name, &columns)).collect()
}

pub(super) fn undo_expand(plan: &Plan) -> Vec<Step> {
    let mut steps = Vec::new();
    for table in (0..plan.tables.len()).rev() {
        steps.push(moment(
            table,
            titled("drop the triggers of", plan, table),
            triggers::drop_triggers(plan, table),
        ));
        let if_exists = on_mariadb(plan, "IF EXISTS ");
        let dropped = plan
            .carriers_of(table)
            .map(|carrier| format!("DROP COLUMN {if_exists}{}", MariaDb.quote(&carrier.new)))
            .collect();
        let step =
            columns(plan, table, titled("drop the new columns of", plan, table), dropped, INSTANT);
        steps.push(on_mysql_unless(plan, step, none_of(&has_new_column(plan, table))));
    }
    steps.extend(drop_order_index(plan));
    steps.push(Step::beside("drop the triggers' counters", triggers::drop_counters(plan)));
    steps
}

// ---- constrained -------------------------------------------------------------------

pub(super) fn constrain(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps = Vec::new();
    for twin in &plan.indexes {
        let columns = plan.twins(twin.table, &twin.columns);
        steps.push(index(plan, twin.table, &plan.twin_name(&twin.name), &columns, twin.unique));
    }
    for primary in plan.replaced() {
        let columns: Vec<_> = primary.columns.iter().map(String::as_str).collect();
        steps.push(index(plan, primary.table, &plan.kept_name(&primary.name), &columns, true));
    }
    steps.extend(switch_triggers(plan, lanes, Stage::Enforced)?);
    steps.extend(blanks::set_old(plan, &plan.carriers[1..]));
    let not_null = format!("NOT NULL DEFAULT {}", blanks::of_new(plan));
    for carrier in plan.carriers.iter().filter(|carrier| !carrier.column.nullable) {
        let change = vec![modify(plan, carrier, &not_null), ONLINE.into()];
        let title = format!("make {}.{} NOT NULL", plan.tables[carrier.table].name, carrier.new);
        let step = rewritten(carrier.table, title, alter(plan, carrier.table, &change));
        steps.push(step.unless(nullable(plan, carrier.table, &carrier.new, "NO")));
    }
    for reference in &plan.references {
        steps.push(add_reference(plan, reference));
        steps.push(check_reference(plan, reference));
    }
    Ok(steps)
}

pub(super) fn switch_triggers(
    plan: &Plan,
    lanes: &Lanes,
    stage: Stage,
) -> Result<Vec<Step>, Error> {
    let each = (0..plan.tables.len()).map(|table| {
        Ok(moment(
            table,
            titled("replace the triggers of", plan, table),
            triggers::triggers(plan, lanes, table, stage)?,
        ))
    });
    each.collect()
}

pub(super) fn undo_constrain(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps = switch_triggers(plan, lanes, Stage::Filling)?;
    steps.extend(blanks::drop_old(plan, &plan.carriers[1..]));
    for reference in &plan.references {
        steps.push(drop_reference(plan, reference, &plan.twin_name(&reference.name)));
    }
    for carrier in plan.carriers.iter().filter(|carrier| !carrier.column.nullable) {
        let change = vec![modify(plan, carrier, "NULL"), ONLINE.into()];
        let title =
            format!("allow NULL in {}.{} again", plan.tables[carrier.table].name, carrier.new);
        let step = rewritten(carrier.table, title, alter(plan, carrier.table, &change));
        steps.push(step.unless(nullable(plan, carrier.table, &carrier.new, "YES")));
    }
    for twin in &plan.indexes {
        let columns = plan.twins(twin.table, &twin.columns);
        steps.push(drop_index(plan, twin.table, &plan.twin_name(&twin.name), &columns));
        if twin.primary && !plan.keep_key {
            let columns: Vec<_> = twin.columns.iter().map(String::as_str).collect();
            steps.push(drop_index(plan, twin.table, &plan.kept_name(&twin.name), &columns));
        }
    }
    Ok(steps)
}

// ---- swapped -----------------------------------------------------------------------

/// Returns the steps that move the primary keys to the new ids.
///
/// The foreign keys on the old ids stay, next to those on the new ids. MariaDB fires no trigger for
/// a cascade, such as `ON UPDATE CASCADE`, so our triggers cannot carry that change from one id
/// column to the other. Each column needs its own foreign key to receive the cascade.
pub(super) fn swap(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps = switch_triggers(plan, lanes, Stage::Swapped)?;
    steps.extend(blanks::set_new(plan));
    steps.extend(blanks::set_old(plan, &plan.carriers));
    for primary in plan.primaries() {
        let columns = plan.twins(primary.table, &primary.columns);
        steps.push(change_primary_key(plan, primary, &columns));
    }
    Ok(steps)
}

pub(super) fn swap_back(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps = Vec::new();
    for primary in plan.primaries() {
        let columns: Vec<_> = primary.columns.iter().map(String::as_str).collect();
        steps.push(change_primary_key(plan, primary, &columns));
    }
    steps.extend(blanks::drop_old(plan, &plan.carriers[..1]));
    steps.extend(switch_triggers(plan, lanes, Stage::Enforced)?);
    Ok(steps)
}
