//! Finds the app's objects whose definitions name the old columns.

use serde::Deserialize;

use super::lookup::{describes_table, is_trigger_of};
use super::triggers::PREFIX;
use super::{Dialect, MariaDb, catalog, flavor};
use crate::Error;
use crate::check::{DEPENDENTS, READERS};
use crate::engine::fired::{self, Fired};
use crate::engine::reader::{Answer, Dependents, Reader, SAFEGUARD};
use crate::schema::{Catalog, Column, FoundIndex, Plan, Question, ROOT, Reference, suffixed};
use crate::session::Session;

/// Selects the server's time zone if it differs from UTC in winter or in summer.
const LOCAL_ZONE: &str = "
SELECT IF(@@global.time_zone = 'SYSTEM', @@system_time_zone, @@global.time_zone)
FROM (SELECT UTC_TIMESTAMP() AS t UNION SELECT UTC_TIMESTAMP() - INTERVAL 6 MONTH) seasons
WHERE CONVERT_TZ(t, '+00:00', @@global.time_zone) <> t LIMIT 1";

impl Reader for MariaDb {
    fn catalog<'a>(&self, session: &'a mut Session) -> Answer<'a, Catalog> {
        Box::pin(catalog::read(session))
    }

    fn local_zone<'a>(
        &self,
        session: &'a mut Session,
        column: &'a Column,
    ) -> Answer<'a, Option<String>> {
        Box::pin(async {
            // A TIMESTAMP is stored in UTC.
            if !column.sql_type.starts_with("datetime") {
                return Ok(None);
            }
            session.text(LOCAL_ZONE, &[]).await
        })
    }

    fn fired<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<Question>> {
        Box::pin(async {
            let mut found = Vec::new();
            for (table, planned) in plan.tables.iter().enumerate() {
                let query = format!(
                    "SELECT CONCAT('trigger ', trigger_name) FROM information_schema.triggers \
                     WHERE {is_on_table} AND FIND_IN_SET('UPDATE', event_manipulation) > 0 \
                     AND LEFT(trigger_name, {prefix_length}) <> '{PREFIX}' ORDER BY trigger_name",
                    is_on_table = is_trigger_of(&planned.name),
                    prefix_length = PREFIX.len()
                );
                for what in session.texts(&query).await? {
                    found.push(Fired {
                        table,
                        what,
                        columns: Vec::new(),
                        each_row: true,
                        condition: None,
                        remark: None,
                    });
                }
            }
            Ok(fired::findings(plan, &found, "a condition in its body", ""))
        })
    }

    /// The catalog shows a table's triggers only to users with the TRIGGER privilege. This statement
    /// looks for the trigger before it checks that privilege.
    fn hides_trigger<'a>(&self, session: &'a mut Session, name: &'a str) -> Answer<'a, bool> {
        Box::pin(async {
            match session.run(&format!("SHOW CREATE TRIGGER {}", MariaDb.quote(name))).await {
                Ok(()) => Ok(false),
                // A privilege is missing.
                Err(error) if error.has_code(&["1142", "1227"]) => Ok(true),
                // The trigger does not exist.
                Err(error) if error.has_code(&["1360"]) || error.is_no_table() => Ok(false),
                Err(error) => Err(error),
            }
        })
    }

    /// Returns SQL that selects this database's views, triggers, routines and events, for
    /// [`readers`](crate::engine::programs::readers).
    fn programs(&self) -> String {
        let prefix_length = PREFIX.len();
        let views = "SELECT CONCAT('view ', table_name) AS what, nullif(view_definition, '') AS body, \
             NULL AS trigger_table, NULL AS source_name, NULL AS result_type, NULL AS narrow_name \
             FROM information_schema.views WHERE table_schema = DATABASE() AND LEFT(table_name, 14) <> 'idgen_migrate_'";
        let triggers = format!(
            "SELECT CONCAT('trigger ', trigger_name, ' of ', event_object_table), action_statement, event_object_table, NULL, NULL, NULL \
             FROM information_schema.triggers WHERE event_object_schema = DATABASE() AND LEFT(trigger_name, {prefix_length}) <> '{PREFIX}'"
        );

        // The catalog omits the parameters from a routine's text. If a parameter is an integer of
        // fewer than 64 bits, prepend `int; `, so that the search for narrow types finds it.
        let routines = "SELECT CONCAT(lower(routine_type), ' ', routine_name), CONCAT(coalesce(narrow, ''), routine_definition), \
             NULL, NULL, NULL, IF(narrow IS NULL, NULL, routine_name) FROM information_schema.routines \
             LEFT JOIN (SELECT DISTINCT specific_name, 'int; ' AS narrow FROM information_schema.parameters \
             WHERE specific_schema = DATABASE() AND data_type IN ('int', 'mediumint', 'smallint')) p USING (specific_name) WHERE routine_schema = DATABASE()";
        let events = "SELECT CONCAT('event ', event_name), event_definition, NULL, NULL, NULL, NULL \
             FROM information_schema.events WHERE event_schema = DATABASE()";

        [views, &triggers, routines, events].join(" UNION ALL ")
    }
}

/// A row of [`query`]: an object that would stop the server from dropping an old column.
#[derive(Deserialize, PartialEq, Eq, PartialOrd, Ord)]
struct Blocker {
    /// How messages name the object.
    what: String,
    table_name: String,
    /// `None` for a generated column.
    index_name: Option<String>,
}

impl Blocker {
    fn is_index(&self, table: &str, index: &FoundIndex) -> bool {
        self.table_name == table && self.index_name.as_ref() == Some(&index.name)
    }
}

/// Lists the generated columns and indexes that the operator must remove before the last phase.
pub(super) async fn columns_and_indexes(
    session: &mut Session,
    plan: &Plan,
) -> Result<Dependents, Error> {
    let mut blockers = session.rows_as::<Blocker>(&query(plan), &[]).await?;
    if blockers.is_empty() {
        return Ok(Vec::new());
    }
    blockers.sort();
    blockers.dedup();

    let catalog = catalog::read(session).await?;
    let advised = extract_needed_indexes(plan, &catalog, &mut blockers);
    let droppable = blockers.into_iter().map(|blocker| (DEPENDENTS.into(), blocker.what));
    Ok(droppable.chain(advised).collect())
}

/// Returns SQL that selects the generated columns and indexes that would stop
/// the server from dropping an old column.
fn query(plan: &Plan) -> String {
    let each = plan.carriers.iter().map(|carrier| {
        let table = &plan.tables[carrier.table].name;
        let column = &carrier.column.name;
        let quoted_column = MariaDb.literal(&MariaDb.quote(column));
        let on = MariaDb.literal(table);
        let or_computed = match flavor(plan).indexes_expressions {
            true => format!(" OR max(INSTR(expression, {quoted_column}) > 0)"),
            false => String::new(),
        };

        // An index is in the way if it has the old column, and also a part that is not dropped.
        // A part that is an expression has no name, so `'()'` stands for it.
        format!(
            "SELECT CONCAT('column ', column_name, ' of ', table_name) AS what, table_name, NULL AS index_name \
             FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = {on} \
             AND INSTR(generation_expression, {quoted_column}) > 0 \
             UNION ALL SELECT CONCAT('index ', index_name, ' of ', table_name), table_name, index_name \
             FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = {on} \
             AND index_name NOT IN ({handled_indexes}) GROUP BY table_name, index_name \
             HAVING max(column_name = {name}) AND max(coalesce(column_name, '()') NOT IN ({dropped_columns})){or_computed}",
            handled_indexes = literals(handled_index_names(plan, carrier.table)),
            dropped_columns = literals(plan.carriers_of(carrier.table).map(|other| other.column.name.clone())),
            name = MariaDb.literal(column)
        )
    });
    each.collect::<Vec<_>>().join(" UNION ALL ")
}

/// Takes each index that a foreign key needs out of `blockers`, and returns it with its own advice,
/// because the server would refuse to drop that index.
fn extract_needed_indexes(
    plan: &Plan,
    catalog: &Catalog,
    blockers: &mut Vec<Blocker>,
) -> Dependents {
    let mut advised = Vec::new();
    for Reference { table, name: key, columns, .. } in &plan.references {
        let on = &plan.tables[*table];
        let indexes = catalog.indexes_of(on);
        let serving: Vec<_> = indexes.filter(|index| index.columns.starts_with(columns)).collect();

        // The operator can simply drop an index if another one stays to serve the foreign key.
        let position = |index: &FoundIndex| {
            blockers.iter().position(|blocker| blocker.is_index(&on.name, index))
        };
        if serving.iter().any(|index| position(index).is_none()) {
            continue;
        }

        // All indexes that serve the foreign key must go. It is enough to replace one of them.
        let Some(first) = serving.first() else { continue };
        let Some(position) = position(first) else { continue };

        let name = &first.name;
        let what = blockers.remove(position).what;
        let advice = format!(
            "{what} depends on old ids, and the foreign key {key} needs it: before the last phase, \
             run: ALTER TABLE {table} ADD INDEX {replacement} ({columns}), DROP INDEX {index}; if the migration has begun, \
             then run `idgen migrate adopt`",
            table = MariaDb.table(plan, *table),
            replacement = MariaDb.quote(&suffixed(name, "_ids")),
            columns = MariaDb.quote_all(columns),
            index = MariaDb.quote(name)
        );
        advised.push((SAFEGUARD.into(), advice));
    }
    advised
}

/// For a widening, returns SQL that selects the narrow columns that are computed from ids. It skips
/// columns that compute a remainder or a comparison, because those results stay small when the ids
/// grow.
pub(super) fn staying_narrow(plan: &Plan) -> String {
    let each = plan.carriers.iter().map(|carrier| {
        format!(
            "SELECT '{READERS}' AS kind, CONCAT('column ', column_name, ' of ', table_name, ' (stays ', data_type, ')') AS what \
             FROM information_schema.columns WHERE {of_table} AND data_type IN ('int', 'mediumint', 'smallint') \
             AND INSTR(generation_expression, {column}) > 0 AND generation_expression NOT REGEXP '^[(]*`[^`]+` (MOD|is|[%&<=>])'",
            of_table = describes_table(&plan.tables[carrier.table].name),
            column = MariaDb.literal(&MariaDb.quote(&carrier.column.name))
        )
    });
    each.collect::<Vec<_>>().join(" UNION ALL ")
}

/// Returns the names of the indexes that the migration handles itself. They are dropped or changed
/// before the old column is dropped, so they are not reported as obstacles.
fn handled_index_names(plan: &Plan, table: usize) -> impl Iterator<Item = String> {
    let of_table = plan.indexes.iter().filter(move |index| index.table == table);
    let each = of_table.flat_map(|index| {
        [index.name.clone(), plan.twin_name(&index.name), plan.kept_name(&index.name)]
    });
    let order_index = if table == ROOT { plan.order_index() } else { None };
    each.chain(order_index.map(|(name, _)| name))
}

fn literals(names: impl Iterator<Item = String>) -> String {
    // Add an empty name, because an empty list is not valid SQL.
    let names = names.chain([String::new()]).map(|name| MariaDb.literal(&name));
    names.collect::<Vec<_>>().join(", ")
}
