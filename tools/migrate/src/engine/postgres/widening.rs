//! Builds the steps that widen a key and its references to `bigint`.
//!
//! Each column gets a 64-bit copy, which a trigger keeps equal. Clients never use the copies. One
//! transaction then drops the originals, and gives the copies their names.
//!
//! **Invariant:** no statement of that transaction reads the rows, except in a partition that
//! has just arrived.

use super::breakages::prepared_star;
use super::constraints::{
    allow_null, keep_not_null_name, rename_not_null, restore_comments, save_comments, set_not_null,
};
use super::indexes::{analyze, copy_index_settings, create_index, drop_index, take_over_name};
use super::names::{column_block, create_function, function_name, trigger_name};
use super::partition_indexes::{
    create_key_pieces, drop_key_pieces, partitioned_primaries, replace_key, swap_index_names,
};
use super::references::{self, add_reference, drop_reference, validation_steps};
use super::{
    Dialect, Postgres, checks, counters, dependents, expected, firing_order, generated, logical,
    partitions, recreated, repairs, rights, routines, server, steps, trial, triggers,
};
use crate::check::DEPENDENTS;
use crate::engine::expected::Expected;
use crate::engine::method::Method;
use crate::engine::reader::{self, Answer, Dependents, Loss};
use crate::engine::{Side, Step, programs};
use crate::schema::{Breakage, Carrier, Finding, Index, KEY, Plan, ROOT, Repair};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, Phase};

pub(super) struct WiderKey;

impl Method for WiderKey {
    fn counters<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<String>> {
        Box::pin(counters::names(session, plan))
    }

    fn breakages(&self, _: &Plan) -> Vec<Breakage> {
        let upserts = "if two sessions upsert the same new row at once, and ON CONFLICT names an \
            id, one may fail on the copy's index (error 23505): retry it, and go on to the last \
            phase soon";
        let order = "the widened columns come last, so an INSERT or COPY without column names puts \
            values into the wrong columns: name the columns";
        let types = "a prepared statement that returns an id fails until it is prepared again \
            (error 0A000), and an app that treats ids as 32-bit numbers fails once they pass 2^31: \
            reconnect, restart an app that caches its columns, and declare the ids as 64-bit numbers, also \
            in the ORM's migration history, or its next foreign key to this table has only 32 bits \
            (docs/guides/migration/bigint.md#update-the-orm)";
        vec![
            prepared_star(),
            Breakage { name: "racing-upserts", from: Phase::Constrained, what: upserts.into() },
            Breakage { name: "column-order", from: Phase::Contracted, what: order.into() },
            Breakage { name: "column-type", from: Phase::Contracted, what: types.into() },
        ]
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            server::inspect(session, plan).await?;
            generated::inspect(session, plan).await?;
            checks::warn_of_violations(session, plan).await?;
            Self.refresh(session, plan).await?;
            plan.findings.extend(replication_findings(plan));
            trial::try_indexes(session, plan).await?;
            routines::inspect(session, plan).await
        })
    }

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            partitions::refresh(session, plan).await?;
            references::refresh(session, plan).await?;
            logical::refresh(session, plan).await?;
            recreated::refresh(session, plan).await?;
            checks::refresh(session, plan).await
        })
    }

    fn losses<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<Loss>> {
        Box::pin(dependents::losses(session, plan))
    }

    fn dependents<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Dependents> {
        Box::pin(async {
            let mut found = dependents::of_old_columns(session, plan).await?;
            let counters = counters::names(session, plan).await?;
            found.extend(programs::narrow_readers(session, plan, &counters).await?);
            found.extend(reader::dependents(session, &counters::staying_narrow(plan)).await?);
            found.extend(trial::try_checks(session, plan).await?);
            Ok(found)
        })
    }

    fn enter(&self, plan: &Plan, _: &Lanes, to: Phase) -> Result<Vec<Step>, Error> {
        Ok(match to {
            Phase::Expanded => (0..plan.tables.len()).map(|table| expand(plan, table)).collect(),
            Phase::Constrained => constrain(plan),
            Phase::Contracted => contract(plan),
            _ => Vec::new(),
        })
    }

    fn repair(&self, plan: &Plan, repair: &Repair) -> Vec<Step> {
        repairs::steps(plan, repair)
    }

    fn create_twin(&self, plan: &Plan, original: &Index) -> Vec<Step> {
        create_index(plan, &plan.twin_index(original))
    }

    fn expected_triggers(&self, plan: &Plan, _: [Phase; 2]) -> Vec<Expected> {
        expected::of_widening(plan)
    }

    fn renew_widening(&self, plan: &Plan, _: Phase) -> Result<Vec<Step>, Error> {
        let damaged = plan.backlog_of(&plan.repairs().restored).tables();
        Ok(damaged.into_iter().map(|table| expand(plan, table)).collect())
    }

    /// The last phase removes the key's copy (by renaming it) and its trigger function in one
    /// transaction. The app may have dropped one of the two, so if either remains, that transaction
    /// has not committed.
    fn has_dropped_nothing(&self, plan: &Plan) -> Option<String> {
        Some(format!(
            "SELECT 1 WHERE to_regprocedure({function}) IS NOT NULL OR NOT EXISTS ({is_replaced})",
            function = Postgres.literal(&format!("{}()", function_name(plan, KEY))),
            is_replaced = is_replaced(plan)
        ))
    }

    fn leave(&self, plan: &Plan, _: &Lanes, from: Phase) -> Result<Vec<Step>, Error> {
        Ok(match from {
            Phase::Expanded => steps::undo_expand(plan),
            Phase::Constrained => undo_constrain(plan),
            _ => Vec::new(),
        })
    }
}

/// Returns a finding for each table that takes part in logical replication. The publisher or
/// subscriber would have to add and rename its columns at the same moments.
fn replication_findings(plan: &Plan) -> Vec<Finding> {
    let tables = (0..plan.tables.len()).filter(|table| plan.postgres.tables[*table].is_replicated);
    let finding = |table: usize| {
        let what = "is published, is subscribed or has an index as its replica identity, which a \
            widening cannot keep: undo that until the migration has ended";
        Finding::stop(DEPENDENTS, format!("{} {what}", plan.tables[table].name))
    };
    tables.map(finding).collect()
}

/// The twins of the indexes. The primary key of a partitioned table gets an index on each partition
/// instead, from `create_key_pieces`.
fn twin_indexes(plan: &Plan) -> impl Iterator<Item = Index> {
    let twins = plan.indexes.iter().map(|original| plan.twin_index(original));
    twins.filter(|twin| !(twin.primary && plan.is_partitioned(twin.table)))
}

/// A query that yields 1 once the copies have replaced the columns.
fn is_replaced(plan: &Plan) -> String {
    steps::lacks_column(plan, ROOT, &plan.key().new)
}

/// A query that yields 1 if the planner has statistics of the key.
fn has_statistics(plan: &Plan) -> String {
    let root = plan.root();
    let key = &plan.key().column;
    let names = [root.schema.as_deref().unwrap_or("public"), &root.name, &key.name];
    format!(
        "SELECT 1 FROM pg_stats WHERE (schemaname, tablename, attname) = ({})",
        names.map(|name| Postgres.literal(name)).join(", ")
    )
}

/// Returns the step that gives a table its copies, and the triggers that fill them.
fn expand(plan: &Plan, table: usize) -> Step {
    let on = Postgres.table(plan, table);
    let mut sql = triggers::drop_triggers(plan, table);
    for (i, carrier) in
        plan.carriers.iter().enumerate().filter(|(_, carrier)| carrier.table == table)
    {
        let old = Postgres.quote(&carrier.column.name);
        let new = Postgres.quote(&carrier.new);
        let function = function_name(plan, i);

        // One trigger serves both events. It has the name of an insert trigger, so that
        // `drop_triggers` finds it.
        let name = Postgres.quote(&trigger_name(plan, i, "insert"));

        sql.push(create_function(&function, "", &format!("    NEW.{new} := NEW.{old};\n")));
        sql.push(format!(
            "CREATE TRIGGER {name} BEFORE INSERT OR UPDATE ON {on} FOR EACH ROW \
             WHEN (NEW.{new} IS DISTINCT FROM NEW.{old}) EXECUTE FUNCTION {function}()"
        ));
        // The copy must also follow clients that turn ordinary triggers off, as bulk loaders do.
        sql.push(format!("ALTER TABLE {on} ENABLE ALWAYS TRIGGER {name}"));
    }
    steps::add_columns(plan, table, sql)
}

/// Returns the steps that give the copies their indexes and NOT NULL.
fn constrain(plan: &Plan) -> Vec<Step> {
    let mut steps: Vec<_> = twin_indexes(plan).flat_map(|twin| create_index(plan, &twin)).collect();
    steps.extend(
        partitioned_primaries(plan).map(|primary| create_key_pieces(plan, primary, Side::New)),
    );

    for carrier in plan.carriers.iter().filter(|carrier| !carrier.column.nullable) {
        steps.extend(set_not_null(plan, carrier));
    }
    steps.push(analyze(plan));
    steps
}

fn undo_constrain(plan: &Plan) -> Vec<Step> {
    let mut steps: Vec<_> = plan.carriers.iter().map(|carrier| allow_null(plan, carrier)).collect();
    steps.extend(twin_indexes(plan).map(|twin| drop_index(plan, &twin)));
    steps.extend(partitioned_primaries(plan).map(|primary| drop_key_pieces(plan, primary)));
    steps
}

/// Returns the steps of the last phase.
fn contract(plan: &Plan) -> Vec<Step> {
    // Partitions may have arrived since the phase `constrained`.
    let mut steps = Vec::new();
    for primary in partitioned_primaries(plan) {
        steps.push(create_key_pieces(plan, primary, Side::New).unless(is_replaced(plan)));
    }

    steps.push(replace(plan));

    // The copies may have no statistics yet: see `refit.rs`.
    steps.push(analyze(plan).unless(has_statistics(plan)));

    // `replace` has added the foreign keys and checks without reading the rows.
    for reference in &plan.references {
        steps.extend(validation_steps(plan, reference, Side::Old, None));
    }
    for table in 0..plan.tables.len() {
        steps.extend(checks::validations(plan, table));
    }
    steps
}

/// Returns the one transaction that replaces the columns with their copies.
fn replace(plan: &Plan) -> Step {
    let tables = || 0..plan.tables.len();
    let mut sql = partitions::check_latecomers(plan);

    // Save what would be lost with the original constraints and indexes.
    sql.extend(save_comments(plan));
    sql.extend(firing_order::save(plan));
    sql.extend(
        plan.indexes
            .iter()
            .map(|index| copy_index_settings(plan, index, &plan.twin_name(&index.name))),
    );

    // Remove what depends on the original columns.
    sql.extend(tables().flat_map(|table| triggers::drop_triggers(plan, table)));
    sql.extend(triggers::drop_functions(plan));
    sql.extend(plan.references.iter().map(|reference| drop_reference(plan, reference, Side::Old)));
    sql.extend(partitioned_primaries(plan).map(|primary| replace_key(plan, primary, Side::New)));
    sql.extend(tables().flat_map(|table| swap_index_names(plan, table)));

    // Each copy takes the place of its column.
    for (number, carrier) in plan.carriers.iter().enumerate() {
        let table = Postgres.table(plan, carrier.table);
        let old = Postgres.quote(&carrier.column.name);
        sql.push(rights::copy_comment_and_statistics(plan, carrier));
        sql.push(move_default(plan, carrier));
        sql.push(keep_not_null_name(plan, number));
        sql.push(format!("ALTER TABLE {table} DROP COLUMN {old}"));
        sql.push(Postgres.rename_statement(plan, carrier));
        sql.push(rename_not_null(plan, number, Side::Old));
    }

    // Restore the constraints. They use `Side::Old`, because the copies now have the old names.
    sql.extend(plan.indexes.iter().filter_map(|original| take_over_name(plan, original)));
    sql.extend(plan.references.iter().map(|reference| add_reference(plan, reference, Side::Old)));
    sql.extend(tables().flat_map(|table| checks::replace(plan, table)));
    sql.extend(restore_comments(plan, Side::Old));
    sql.extend(firing_order::restore(plan, Side::Old));
    sql.push(routines::recompile());

    let title = "replace the columns with their 64-bit copies";
    let step = Step::exclusive(title, sql).on(tables()).unless(is_replaced(plan));
    recreated::lock_and_recreate_around(plan, &expected::of_widening(plan), step)
}

/// Returns SQL that moves a column's default or identity to its copy, and widens its sequence.
///
/// The sequence of an identity cannot move. So the copy gets a sequence with the same name, the
/// same settings, the same position and the same privileges. `ALTER SEQUENCE` has locked the original
/// by then, so no client can take a number in between.
fn move_default(plan: &Plan, carrier: &Carrier) -> String {
    column_block(include_str!("sql/move_default.sql"), plan, carrier)
}
