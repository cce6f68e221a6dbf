//! Handles a row that is written before the row that it refers to.
//!
//! This happens if one statement writes both rows, or if the foreign key is deferred. During the
//! migration, each reference has an old and a new id. If a client writes only one of them, our
//! BEFORE trigger normally copies the other from the referenced row, but here that row does not
//! exist yet. So an AFTER trigger fills in the missing id later, and raises an error if the
//! referenced row never appears.
//!
//! A NOT NULL column cannot stay empty until the AFTER trigger runs, so it holds a placeholder,
//! called the *stand-in*. The stand-in is a hash of the id that the client did write, and is not
//! the id of any row.
//!
//! **Invariant:** a stand-in is never committed. So whenever a BEFORE trigger can write a stand-in,
//! an AFTER trigger must exist to replace it. The migration creates the AFTER triggers before any
//! BEFORE trigger writes stand-ins, and keeps their functions until no BEFORE trigger does so any
//! more.
//!
//! Stored text: the error messages in these triggers are installed in the database, where they
//! outlive an upgrade. Apps match them to handle the errors.

use super::late::is_late;
use super::names::{create_function, settling_function, settling_trigger};
use super::template::fill;
use super::{Dialect, Postgres, names};
use crate::Error;
use crate::engine::Side;
use crate::engine::conditions::{self, Stage};
use crate::engine::numbers::Numbers;
use crate::schema::{Carrier, Column, KEY, Kind, Plan, ROOT};
use crate::session::Session;

/// The setting that holds `pg_trigger_depth()` while the AFTER trigger updates a row. The app's
/// extended triggers skip these updates.
pub(super) const SETTLING: &str = "idgen_migrate.settling";

/// Records the tables whose key cannot be used to find a row, because another migration replaces or
/// has dropped one of its columns. A column that is being replaced is recognised by the other
/// migration's update trigger, which depends on it.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let our_triggers =
        (0..plan.carriers.len()).map(|i| Postgres.literal(&names::trigger_name(plan, i, "update")));
    let our_triggers = our_triggers.collect::<Vec<_>>().join(", ");

    for table in 0..plan.tables.len() {
        // This migration's own columns of ids stay as long as its triggers do, so look only at the
        // key's other columns. For those, `plan.twin` returns the name unchanged.
        let key = plan.tables[table].key.iter().map(|column| &column.name);
        let key = key.filter(|name| plan.twin(table, name) == *name);
        let key: Vec<_> = key.map(|name| Postgres.literal(name)).collect();

        let query = format!(
            "SELECT count(*) FROM unnest(ARRAY[{key}]::name[]) AS key (name) LEFT JOIN pg_attribute a \
             ON a.attrelid = to_regclass({table}) AND a.attname = name WHERE a.attnum IS NULL OR EXISTS (\
             SELECT FROM pg_trigger g JOIN pg_depend d ON d.classid = 'pg_trigger'::regclass AND d.objid = g.oid \
             WHERE d.refobjid = a.attrelid AND d.refobjsubid = a.attnum AND {is_of_migration} \
             AND right(g.tgname, 7) = '_update' AND g.tgname NOT IN ({our_triggers}))",
            key = key.join(", "),
            table = names::table_literal(plan, table),
            is_of_migration = names::is_migration_trigger()
        );
        let count = session.number(&query, &[]).await?;
        plan.postgres.tables[table].has_unstable_key = count > 0;
    }
    Ok(())
}

/// Whether the column `plan.carriers[i]` needs the AFTER trigger that fills in a missing id. From
/// the phase `constrained` on, every referring column needs it. Before that, only columns with a
/// deferrable foreign key do.
pub(super) fn is_needed(plan: &Plan, i: usize, stage: Stage) -> bool {
    let is_reference = i != KEY;
    is_reference && (stage != Stage::Filling || is_late(plan, i))
}

/// Returns SQL that creates the function of each AFTER trigger that is needed in `stage`.
pub(super) fn functions(plan: &Plan, stage: Stage) -> Vec<String> {
    let carriers = plan.carriers.iter().enumerate().filter(|(i, _)| is_needed(plan, *i, stage));
    carriers.map(|(i, carrier)| create_settling_function(plan, i, carrier, stage)).collect()
}

/// Returns SQL that creates the AFTER trigger for `plan.carriers[i]`, if the column needs that
/// trigger. The trigger fires for rows that lack one of the two ids.
pub(super) fn trigger(plan: &Plan, i: usize, stage: Stage) -> Option<String> {
    if !is_needed(plan, i, stage) {
        return None;
    }

    let carrier = &plan.carriers[i];
    let old = Postgres.quote(&carrier.column.name);
    let new = Postgres.quote(&carrier.new);

    let mut lacks = match stage {
        Stage::Filling => format!("NEW.{old} IS NOT NULL AND NEW.{new} IS NULL"),
        Stage::Enforced | Stage::Swapped => {
            format!("(NEW.{old} IS NULL) <> (NEW.{new} IS NULL)")
        }
    };
    if !carrier.column.nullable {
        let for_new = stand_in_for(plan, carrier, "NEW", Side::New);
        let for_old = stand_in_for(plan, carrier, "NEW", Side::Old);
        lacks += &format!(" OR NEW.{new} = {for_new} OR NEW.{old} = {for_old}");
    }

    // Defer the trigger until commit if the referenced row can arrive in a later statement. That
    // happens with a deferrable foreign key. It also happens with logical replication, which
    // replays a statement's rows one at a time.
    let is_deferred = is_late(plan, i) || plan.postgres.tables[carrier.table].is_subscribed;
    let when = if is_deferred { " DEFERRABLE INITIALLY DEFERRED" } else { "" };
    Some(format!(
        "CREATE CONSTRAINT TRIGGER {name} AFTER INSERT OR UPDATE ON {table}{when} FOR EACH ROW WHEN ({lacks}) \
         EXECUTE FUNCTION {function}()",
        name = Postgres.quote(&settling_trigger(plan, i)),
        table = Postgres.table(plan, carrier.table),
        function = settling_function(plan, i)
    ))
}

/// Returns `AND` and an SQL condition: an inserted reference's id on this `side` is not a stand-in.
///
/// Only a partitioned table needs this. A row that moves to another partition is inserted there with
/// the ids that our triggers have given it.
pub(super) fn and_is_real(plan: &Plan, carrier: &Carrier, side: Side) -> String {
    if carrier.column.nullable || !plan.is_partitioned(carrier.table) {
        return String::new();
    }
    let column = Postgres.quote(side.column(carrier));
    format!(" AND (NEW.{column} = {}) IS NOT TRUE", stand_in_for(plan, carrier, "NEW", side))
}

/// Returns SQL for the placeholder of `row`'s id on the side `missing`, derived from its other id.
/// That of a new id is a negative number, which no scheme generates, or a UUID that looks random.
pub(super) fn stand_in_for(plan: &Plan, carrier: &Carrier, row: &str, missing: Side) -> String {
    let (column, other) = match missing {
        Side::New => (&Postgres.new_column(&plan.target, ""), &carrier.column.name),
        Side::Old => (&carrier.column, &carrier.new),
    };
    stand_in(column, &format!("{row}.{}", Postgres.quote(other)))
}

/// Returns SQL for the placeholder that `column` holds while its id is not known yet.
///
/// A reference has an old and a new id. `column` is for the missing one, and `other` is SQL for the
/// one that the client wrote. The placeholder is a hash of `other`.
///
/// A value counts as a placeholder only if it equals the hash of `other` in its own row. So a real
/// id is not mistaken for a placeholder just because it equals another row's placeholder.
pub(super) fn stand_in(column: &Column, other: &str) -> String {
    let hash = |seed| format!("pg_catalog.hashtextextended({other}::text, {seed})");
    let [high, low] = [0, 1].map(|seed| format!("lpad(to_hex({}), 16, '0')", hash(seed)));

    // If the column's type is a domain, cast to the underlying type. A cast to the domain would run
    // its CHECK constraints, which the placeholder may break. Merely comparing a column with the
    // placeholder would then raise an error.
    let sql_type = column.stored_type();
    let value = match column.kind {
        Kind::Integer => {
            // Mask the hash to the type's range, and mirror it into the negative numbers.
            format!("-1 - ({} & {})", hash(0), Postgres.greatest(column))
        }
        Kind::Bytes => format!("decode({high} || {low}, 'hex')"),
        _ => format!("({high} || {low})::uuid::text"),
    };
    format!("({value})::{sql_type}")
}

/// Returns SQL that creates the AFTER trigger's function, which fills in a reference's missing id.
///
/// The id may be missing because the referenced row did not exist yet, or because one of the app's
/// triggers set the reference after our BEFORE trigger ran. From the phase `constrained` on, the
/// function also raises an error unless the old and the new id point to the same row.
fn create_settling_function(plan: &Plan, i: usize, carrier: &Carrier, stage: Stage) -> String {
    let cell = |column: &str| format!("t.{}", Postgres.quote(column));

    // A value needs no parent row if its foreign key is partly NULL, or if it is not an id.
    let mut refers = conditions::and_refers(plan, carrier, &cell);
    if let Some(is_no_id) =
        conditions::keeps_value_condition(plan, carrier, &cell, &carrier.column.name)
    {
        refers += &format!(" AND NOT {is_no_id}");
    }

    let values: &[(&str, &str)] = &[
        ("table", &Postgres.table(plan, carrier.table)),
        ("old", &Postgres.quote(&carrier.column.name)),
        ("new", &Postgres.quote(&carrier.new)),
        ("root", &Postgres.table(plan, ROOT)),
        ("id", &Postgres.quote(&plan.key().column.name)),
        ("id_new", &Postgres.quote(&plan.key().new)),
        ("is_this_row", &this_row(plan, carrier)),
        ("setting", SETTLING),
        ("lacks_new", &lacks_id(plan, carrier, Side::New)),
        ("lacks_old", &lacks_id(plan, carrier, Side::Old)),
        ("refers", &refers),
        ("refuse", &raise_missing_parent(plan, carrier)),
    ];
    let mut body = fill(include_str!("sql/settle_reference.sql"), values) + "\n";
    if stage != Stage::Filling {
        body += &fill(include_str!("sql/refuse_unsettled.sql"), values);
        body += "\n";
    }
    create_function(&settling_function(plan, i), "", &body)
}

/// Returns an SQL condition that is true if the row `t` has no real id on this `side`.
fn lacks_id(plan: &Plan, carrier: &Carrier, side: Side) -> String {
    let id = format!("t.{}", Postgres.quote(side.column(carrier)));
    if carrier.column.nullable {
        return format!("{id} IS NULL");
    }
    format!("({id} IS NULL OR {id} = {})", stand_in_for(plan, carrier, "t", side))
}

/// Returns an SQL condition that is true if `t` is the row for which the trigger fired.
///
/// The condition compares the table's key. If the table has no key, or another migration will drop a
/// column of it, the condition compares the reference's old and new id instead, and so may match
/// several rows.
fn this_row(plan: &Plan, carrier: &Carrier) -> String {
    let key = &plan.tables[carrier.table].key;
    let has_usable_key = !key.is_empty() && !plan.postgres.tables[carrier.table].has_unstable_key;
    if has_usable_key {
        let columns = key.iter().map(|column| Postgres.quote(&column.name));
        let same: Vec<_> = columns.map(|column| format!("t.{column} = NEW.{column}")).collect();
        return same.join(" AND ");
    }

    // Avoid IS NOT DISTINCT FROM, which cannot use an index.
    let same = [&carrier.column.name, &carrier.new].map(|column| {
        let column = Postgres.quote(column);
        format!("(t.{column} = NEW.{column} OR t.{column} IS NULL AND NEW.{column} IS NULL)")
    });
    same.join(" AND ")
}

/// Returns SQL that raises a foreign key error for a missing referenced row. If the transaction's
/// snapshot may be too old to see that row, the error tells the client to retry instead.
pub(super) fn raise_missing_parent(plan: &Plan, carrier: &Carrier) -> String {
    let table = &plan.tables[carrier.table].name;
    let message = format!(
        "idgen: {table}.{} breaks its foreign key: no row has this id, or that row lacks its old \
         or new id",
        carrier.column.name
    );
    format!(
        "IF current_setting('transaction_isolation') <> 'read committed' THEN \
         RAISE EXCEPTION 'idgen: the referenced row may have been written after this transaction began' \
         USING ERRCODE = '40001', HINT = 'Retry the transaction.'; END IF;\n    \
         RAISE EXCEPTION USING ERRCODE = '23503', MESSAGE = {};",
        Postgres.literal(&message)
    )
}
