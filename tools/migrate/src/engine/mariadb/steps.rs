//! Builds the steps that take a migration into each phase, and the steps that undo them.
//!
//! The server commits after each change of the schema, so an interrupted step may be half done. Each
//! statement must therefore be safe to run again.

use super::alter::{
    INSTANT, ONLINE, column_change_step, exclusive_step, on_mariadb, skip_on_mysql_if,
    title_with_table,
};
use super::constraints::{add_reference, check_reference, drop_reference, set_nullable};
use super::indexes::{change_primary_key, create_index, drop_index, drop_index_named};
use super::lookup::has_id_columns;
use super::{Dialect, MariaDb, blanks, triggers};
use crate::engine::conditions::Stage;
use crate::engine::step::yields_no_row;
use crate::engine::{Side, Step};
use crate::schema::{Carrier, Index, Part, Plan, Reference};
use crate::target::Lanes;
use crate::{Error, Phase};

/// Returns the steps that create the triggers again, if another database user has created them.
/// Triggers run as that user, who may have been dropped.
pub(super) fn take_over_triggers(
    plan: &Plan,
    lanes: &Lanes,
    phase: Phase,
) -> Result<Vec<Step>, Error> {
    if !plan.mariadb.has_other_definer {
        return Ok(Vec::new());
    }

    plan.check_part(Part::Triggers)?;
    switch_triggers(plan, lanes, Stage::of(phase))
}

/// Returns the steps that give the columns their blanks, after triggers that recognise those.
pub(super) fn add_blanks(plan: &Plan, lanes: &Lanes, phase: Phase) -> Result<Vec<Step>, Error> {
    plan.check_part(Part::Triggers)?;
    let stage = Stage::of(phase);
    let mut steps = match plan.mariadb.has_other_definer {
        // `take_over_triggers` has just created them.
        true => Vec::new(),
        false => switch_triggers(plan, lanes, stage)?,
    };

    // The old key, which is the first carrier, has a blank only from the phase `swapped` on.
    let carriers = if stage == Stage::Swapped { &plan.carriers[..] } else { &plan.carriers[1..] };
    steps.extend(blanks::set_on_old_columns(plan, carriers));
    steps.extend(blanks::set_on_new_columns(plan));
    Ok(steps)
}

// ---- expanded ----------------------------------------------------------------------

pub(super) fn expand(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps =
        vec![Step::online("create the triggers' counters", triggers::create_counters(plan, lanes))];
    for table in 0..plan.tables.len() {
        let step = add_columns(plan, table, plan.carriers_of(table));
        steps.push(skip_on_mysql_if(plan, step, has_id_columns(plan, table, Side::New)));

        let sql = triggers::triggers(plan, lanes, table, Stage::Filling)?;
        steps.push(exclusive_step(
            table,
            title_with_table("create the triggers of", plan, table),
            sql,
        ));
    }
    steps.extend(create_order_index(plan));
    Ok(steps)
}

/// Returns the step that adds the new columns for these `carriers` of a table.
pub(super) fn add_columns<'a>(
    plan: &Plan,
    table: usize,
    carriers: impl IntoIterator<Item = &'a Carrier>,
) -> Step {
    let sql_type = MariaDb.new_column(&plan.target, "").sql_type;
    // Make the column INVISIBLE, so that an INSERT without column names keeps working.
    let if_not_exists = on_mariadb(plan, "IF NOT EXISTS ");
    let add = |carrier: &Carrier| {
        let new = MariaDb.quote(&carrier.new);
        let mut change = format!("ADD COLUMN {if_not_exists}{new} {sql_type} NULL INVISIBLE");
        // The new column then has the old one's position once that is dropped.
        if MariaDb.adds_columns_in_place(plan, table) {
            change += &format!(" AFTER {}", MariaDb.quote(&carrier.column.name));
        }
        change
    };
    let added = carriers.into_iter().map(add).collect();

    let title = title_with_table("add columns to", plan, table);
    match plan.mariadb.are_copies_unknown {
        // Without access to InnoDB's catalog, we cannot tell whether the server must copy the
        // table to add a column. So allow a copy. The server still avoids it if it can.
        true => {
            let title = title + " (copies the table online if it once had a FULLTEXT index)";
            column_change_step(plan, table, title, added, ONLINE)
        }
        false => column_change_step(plan, table, title, added, INSTANT),
    }
}

/// Creates the index by which the backfill reads old rows in order.
pub(super) fn create_order_index(plan: &Plan) -> Vec<Step> {
    plan.backfill_index().iter().map(|planned| create_index(plan, planned)).collect()
}

pub(super) fn drop_order_index(plan: &Plan) -> Vec<Step> {
    // The app may have renamed or dropped a column of this index.
    plan.backfill_index()
        .iter()
        .map(|index| drop_index_named(plan, index.table, &index.name))
        .collect()
}

pub(super) fn undo_expand(plan: &Plan) -> Vec<Step> {
    let mut steps = Vec::new();

    // The other tables' triggers read the migrated table's new column, so that table goes last.
    for table in (0..plan.tables.len()).rev() {
        steps.push(triggers::drop_triggers(plan, table));

        let if_exists = on_mariadb(plan, "IF EXISTS ");
        let dropped = plan
            .carriers_of(table)
            .map(|carrier| format!("DROP COLUMN {if_exists}{}", MariaDb.quote(&carrier.new)))
            .collect();
        let step = column_change_step(
            plan,
            table,
            title_with_table("drop the new columns of", plan, table),
            dropped,
            INSTANT,
        );
        steps.push(skip_on_mysql_if(
            plan,
            step,
            yields_no_row(&has_id_columns(plan, table, Side::New)),
        ));
    }

    steps.extend(drop_order_index(plan));
    steps.push(Step::online("drop the triggers' counters", triggers::drop_counters(plan)));
    steps
}

// ---- constrained -------------------------------------------------------------------

pub(super) fn constrain(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps: Vec<_> = plan.added_indexes().map(|added| create_index(plan, &added)).collect();
    steps.extend(switch_triggers(plan, lanes, Stage::Enforced)?);
    steps.extend(add_constraints(plan, &plan.carriers, &plan.references));
    Ok(steps)
}

/// Returns the steps that add NOT NULL to the new columns of these carriers, and the twins
/// of these foreign keys.
pub(super) fn add_constraints(
    plan: &Plan,
    carriers: &[Carrier],
    references: &[Reference],
) -> Vec<Step> {
    let referring =
        Vec::from_iter(carriers.iter().filter(|carrier| *carrier != plan.key()).cloned());
    let mut steps = blanks::set_on_old_columns(plan, &referring);
    let required = carriers.iter().filter(|carrier| !carrier.column.nullable);
    steps.extend(required.map(|carrier| set_nullable(plan, carrier, &carrier.new)));

    for reference in references {
        steps.push(add_reference(plan, &plan.twin_reference(reference)));
        steps.push(check_reference(plan, reference));
    }
    steps
}

/// Returns the steps that replace each table's triggers with those of `stage`.
pub(super) fn switch_triggers(
    plan: &Plan,
    lanes: &Lanes,
    stage: Stage,
) -> Result<Vec<Step>, Error> {
    let each = (0..plan.tables.len()).map(|table| {
        let sql = triggers::triggers(plan, lanes, table, stage)?;
        Ok(exclusive_step(table, title_with_table("replace the triggers of", plan, table), sql))
    });
    each.collect()
}

pub(super) fn undo_constrain(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps = switch_triggers(plan, lanes, Stage::Filling)?;
    steps.extend(blanks::drop_from_old_columns(plan, &plan.carriers[1..]));

    for reference in &plan.references {
        steps.push(drop_reference(plan, reference.table, &plan.twin_name(&reference.name)));
    }
    steps.extend(
        plan.references.iter().filter_map(|reference| drop_implicit_index(plan, reference)),
    );

    // `set_nullable` gives the new column the nullability of the old one. To allow NULL again, pass
    // it a copy of the carrier whose old column is marked as nullable.
    for mut carrier in plan.carriers.iter().filter(|carrier| !carrier.column.nullable).cloned() {
        carrier.column.nullable = true;
        steps.push(set_nullable(plan, &carrier, &carrier.new));
    }
    steps.extend(plan.added_indexes().map(|added| drop_index(plan, &added)));
    Ok(steps)
}

/// A foreign key needs an index. If the migration has added none that serves a twin, the server has
/// made one with the twin's name, which outlasts the twin. Returns the step that drops it.
fn drop_implicit_index(plan: &Plan, reference: &Reference) -> Option<Step> {
    let serves = |index: &Index| {
        index.table == reference.table && index.columns.starts_with(&reference.columns)
    };
    if plan.indexes.iter().any(serves) {
        return None;
    }

    let Reference { table, name, columns, .. } = plan.twin_reference(reference);
    Some(drop_index(
        plan,
        &Index { table, name, columns, primary: false, unique: false, constraint: false },
    ))
}

// ---- swapped -----------------------------------------------------------------------

/// Returns the steps that move the primary keys to the new ids.
///
/// The foreign keys on the old ids stay, next to those on the new ids. MariaDB fires no trigger for
/// a cascade, such as `ON UPDATE CASCADE`, so our triggers cannot carry that change from one id
/// column to the other. Each column needs its own foreign key to receive the cascade.
pub(super) fn swap(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps = switch_triggers(plan, lanes, Stage::Swapped)?;
    steps.extend(blanks::set_on_new_columns(plan));
    steps.extend(blanks::set_on_old_columns(plan, &plan.carriers));
    steps.extend(
        plan.primaries().map(|primary| change_primary_key(plan, &plan.twin_index(primary))),
    );
    Ok(steps)
}

pub(super) fn swap_back(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps: Vec<_> =
        plan.primaries().map(|primary| change_primary_key(plan, primary)).collect();

    // Only the key loses its blank. The references have had theirs since the phase `constrained`.
    steps.extend(blanks::drop_from_old_columns(plan, &plan.carriers[..1]));
    steps.extend(switch_triggers(plan, lanes, Stage::Enforced)?);
    Ok(steps)
}
