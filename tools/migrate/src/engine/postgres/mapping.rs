//! Fills the table that maps old to new ids, while clients keep writing.
//!
//! The pairs are copied without a lock. Meanwhile a trigger logs each old id that a client inserts,
//! changes or deletes. The transaction that drops the old ids copies the logged pairs again.
//!
//! The log is UNLOGGED, so no publication includes it. A crash of the server empties it, but also
//! ends the command, and the next command compares all pairs again.

use super::locks::lock;
use super::names::{changed, create_function, execute_for_each, object_name, trigger_name};
use super::steps::is_contracted;
use super::{Dialect, Postgres, expected, partitions};
use crate::engine::expected::Expected;
use crate::engine::{Step, Work, lookup, mapping};
use crate::schema::{KEY, Plan, ROOT};

/// The name suffixes of the trigger for inserts and deletions, and of the trigger for updates.
const EVENTS: [&str; 2] = ["log", "log_update"];

fn log_table(plan: &Plan) -> String {
    object_name(plan, "_changed")
}

fn function(plan: &Plan) -> String {
    object_name(plan, "_log")
}

fn exists(table: &str) -> String {
    format!("to_regclass({}) IS NOT NULL", Postgres.literal(table))
}

/// Returns the steps that start the log and copy the pairs.
pub(super) fn prepare(plan: &Plan) -> Vec<Step> {
    let table = mapping::table(plan);
    let select = mapping::select(plan);
    let contracted = is_contracted(plan);

    // An earlier attempt may have left the table, which is stale by now.
    let title = "bring the mapping up to date, if it exists already";
    let update = vec![
        format!(
            "DELETE FROM {table} AS m WHERE NOT EXISTS (SELECT FROM ({select}) AS r \
             WHERE r.old_id = m.old_id AND r.new_id = m.new_id)"
        ),
        format!("INSERT INTO {table} {select} ON CONFLICT DO NOTHING"),
    ];
    let update = Step::online(title, update).on([ROOT]);

    // A partitioned table's unique indexes must include its partition key, so the same old id may
    // occur in two rows.
    let key = if plan.is_partitioned(ROOT) { "old_id, new_id" } else { "old_id" };
    let create = vec![
        format!("CREATE TABLE {table} AS {select}"),
        format!("ALTER TABLE {table} ADD PRIMARY KEY ({key})"),
    ];
    let create = Step { transaction: true, ..Step::online(mapping::TITLE, create) };

    vec![
        start_log(plan).unless(&contracted),
        update.unless(format!("{contracted} OR NOT {}", exists(&table))),
        create.on([ROOT]).doing(Work::Index).unless(format!("{contracted} OR {}", exists(&table))),
    ]
}

fn start_log(plan: &Plan) -> Step {
    let root = Postgres.table(plan, ROOT);
    let log = log_table(plan);
    let function = function(plan);
    let key = plan.key();
    let old = Postgres.quote(&key.column.name);

    let mut sql = lock(plan, &[ROOT]);
    sql.extend(end_log(plan));
    sql.push(format!("CREATE UNLOGGED TABLE {log} (old_id {})", key.column.stored_type()));

    // OLD is NULL in an INSERT, and NEW in a DELETE. A NULL in the log matches no pair.
    let body = format!("    INSERT INTO {log} VALUES (OLD.{old}), (NEW.{old});\n");
    sql.push(create_function(&function, "", &body));

    let [on_insert_or_delete, on_update] = EVENTS;
    let if_ids_change = format!(" WHEN ({} OR {})", changed(&key.column.name), changed(&key.new));
    for (event, writes, when) in
        [(on_insert_or_delete, "INSERT OR DELETE", ""), (on_update, "UPDATE", &if_ids_change)]
    {
        let name = Postgres.quote(&trigger_name(plan, KEY, event));
        sql.push(format!(
            "CREATE TRIGGER {name} AFTER {writes} ON {root} FOR EACH ROW{when} EXECUTE FUNCTION {function}()"
        ));
        // The log must also have the writes of clients that turn ordinary triggers off.
        sql.push(format!("ALTER TABLE {root} ENABLE ALWAYS TRIGGER {name}"));
    }
    Step::exclusive(format!("log the ids that change in {}", plan.root().name), sql).on([ROOT])
}

/// The triggers that fill the log, from [`prepare`] on.
pub(super) fn expected_triggers(plan: &Plan) -> Expected {
    expected::in_modes(plan, KEY, Vec::new(), &EVENTS.map(|event| trigger_name(plan, KEY, event)))
}

/// The statements that drop the log, its function, and with that its triggers.
fn end_log(plan: &Plan) -> [String; 2] {
    [
        format!("DROP FUNCTION IF EXISTS {}() CASCADE", function(plan)),
        format!("DROP TABLE IF EXISTS {}", log_table(plan)),
    ]
}

/// Returns the statements that complete the mapping, and drop the log. The caller must hold the lock
/// of the migrated table.
pub(super) fn complete(plan: &Plan) -> Vec<String> {
    let table = mapping::table(plan);
    let log = log_table(plan);
    let old = Postgres.quote(&plan.key().column.name);
    let mut sql = Vec::new();

    // No trigger has seen the rows of a partition that was attached during the copy.
    if let Some(earlier_partitions) = plan.details.tables[ROOT].partitions.as_deref() {
        let leaves = partitions::leaves(plan, ROOT);
        let earlier_partitions = Postgres.literal(earlier_partitions);
        let insert = Postgres.literal(&format!("INSERT INTO {log} SELECT {old} FROM "));
        sql.push(execute_for_each(
            &format!(
                "SELECT leaf FROM {leaves} WHERE leaf::oid <> ALL ({earlier_partitions}::oid[])"
            ),
            &format!("{insert} || it.leaf::text"),
        ));
    }

    // With an array, the planner uses the indexes although the log has no statistics.
    let is_logged = format!("= ANY (ARRAY (SELECT old_id FROM {log}))");
    sql.push(format!("DELETE FROM {table} WHERE old_id {is_logged}"));
    sql.push(format!("INSERT INTO {table} {} AND {old} {is_logged}", mapping::select(plan)));

    sql.push(grant_to_readers(plan));
    sql.extend(end_log(plan));
    sql
}

/// Returns SQL that lets the readers of the lookup view read the mapping, which they now need.
///
/// Different roles may have run the phases. So the owners of the lookup and of the migration's state
/// count as readers, although they need no grant on their own objects.
fn grant_to_readers(plan: &Plan) -> String {
    let view = Postgres.literal(&lookup::view(plan));
    let state = Postgres.literal(&Postgres.own_name("state"));
    let readers = format!(
        "SELECT grantee FROM pg_class, aclexplode(relacl) WHERE oid = to_regclass({view}) AND privilege_type = 'SELECT' \
         UNION SELECT relowner FROM pg_class WHERE oid IN (to_regclass({view}), to_regclass({state}))"
    );

    let grant = Postgres.literal(&format!(
        "GRANT SELECT ON {}, {} TO ",
        mapping::table(plan),
        lookup::view(plan)
    ));
    let role =
        "CASE it.grantee WHEN 0 THEN 'PUBLIC' ELSE quote_ident(pg_get_userbyid(it.grantee)) END";
    execute_for_each(&readers, &format!("{grant} || {role}"))
}

/// Returns the step that drops what [`prepare`] has left, if the last phase did not follow.
pub(super) fn discard(plan: &Plan) -> Step {
    let mut sql = lock(plan, &[ROOT]);
    sql.extend(end_log(plan));
    sql.push(format!("DROP TABLE IF EXISTS {}", mapping::table(plan)));
    let step = Step::exclusive(mapping::DISCARDING, sql).on([ROOT]);
    step.only_if(&format!("SELECT WHERE {}", exists(&log_table(plan))))
}
