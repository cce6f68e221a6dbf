//! Compares the contents of all tables before and after a rehearsal.
//!
//! Each column is reduced to a sum of hashes while its rows arrive. So neither the memory nor the
//! result depends on the number or the order of the rows.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use super::{Rehearsal, gets_new_ids};
use crate::engine::{Dialect, keeps_value_condition};
use crate::schema::{Plan, Table, full_name};
use crate::session::{Row, Session};
use crate::{Error, plural};

/// How much of a value a report shows, in characters.
const SHOWN: usize = 60;

/// The digest of each table by its name, or the reason why it cannot be read.
pub(super) type Contents = BTreeMap<String, Result<Digest, String>>;

#[derive(Default)]
pub(super) struct Digest {
    count: usize,
    /// The sum of the hashes of whole rows. It changes if two rows exchange a value.
    rows: u64,
    columns: BTreeMap<String, Values>,
}

/// The digest of one column.
#[derive(Default)]
struct Values {
    /// The SQL that selects the values.
    expression: String,
    sum: u64,
    /// The value that has the least hash, with that hash. This picks the same example in any row
    /// order.
    example: Option<(u64, String)>,
}

impl Digest {
    /// Adds a row whose fields are in the order of `columns`.
    fn add(&mut self, row: &Row) {
        let mut whole = DefaultHasher::new();
        for (at, values) in self.columns.values_mut().enumerate() {
            let value = row.optional(at);
            let mut hasher = DefaultHasher::new();
            value.hash(&mut hasher);
            let hash = hasher.finish();

            whole.write_u64(hash);
            values.sum = values.sum.wrapping_add(hash);
            if values.example.as_ref().is_none_or(|(least, _)| hash < *least) {
                let shown = format!("{:.SHOWN$}", value.as_deref().unwrap_or("NULL"));
                values.example = Some((hash, shown));
            }
        }

        self.count += 1;
        self.rows = self.rows.wrapping_add(whole.finish());
    }
}

/// Reads every table. The migrated ids are left to the gates, which compare each of them.
pub(super) async fn read(session: &mut Session, plans: &[Plan]) -> Result<Contents, Error> {
    let sql = session.sql();
    let catalog = sql.catalog(session).await?;

    let mut tables: BTreeMap<String, (&Table, Digest)> = BTreeMap::new();
    for (table, column) in catalog.all_columns() {
        let name = full_name(table);
        let (_, digest) = tables.entry(name).or_insert_with(|| (table, Digest::default()));
        if let Some(expression) = compared_values(sql, plans, table, &column.name) {
            digest.columns.insert(column.name.clone(), Values { expression, ..Values::default() });
        }
    }

    let mut contents = Contents::new();
    for (name, (table, mut digest)) in tables {
        // A table with only id columns would have an empty SELECT list, so always append a
        // constant.
        let fields: Vec<_> =
            digest.columns.values().map(|values| values.expression.as_str()).chain(["1"]).collect();
        let query = format!(
            "SELECT {columns} FROM {table}",
            columns = fields.join(", "),
            table = sql.name_of(table)
        );

        let mut add = |row: Row| {
            digest.add(&row);
            Ok(())
        };
        let found = match session.stream_batch(&query, &mut add).await {
            Err(error) if error.is_connection_lost() => return Err(error),
            Err(error) => Err(error.to_string()),
            Ok(()) => Ok(digest),
        };
        contents.insert(name, found);
    }
    Ok(contents)
}

/// Returns SQL for those values of a column that the migration must preserve, if it has any.
fn compared_values(
    sql: &dyn Dialect,
    plans: &[Plan],
    table: &Table,
    column: &str,
) -> Option<String> {
    let quoted = sql.quote(column);
    let name = format!("{}.{column}", full_name(table));
    let Some(plan) = plans.iter().find(|plan| gets_new_ids(plan, &name)) else {
        return Some(quoted);
    };

    // The ids of other tables move into a column of another type, so they are compared as text.
    let mut carriers = plan.carriers_of(plan.table_number(table)?);
    let carrier = carriers.find(|carrier| carrier.column.name == column)?;
    let is_copied = keeps_value_condition(plan, carrier, &|name| sql.quote(name), column)?;
    let text = match sql.storage_classes() {
        Some(classes) => classes.read_any(&quoted),
        None => sql.read(&quoted, carrier.column.kind),
    };
    Some(format!("CASE WHEN {is_copied} THEN {text} END"))
}

/// Adds the differences to the report. Missing tables and columns are skipped, because `objects.rs`
/// reports them.
pub(super) fn compare(report: &mut Rehearsal, before: &Contents, after: &Contents) {
    for (table, before) in before {
        let object = format!("contents of {table}");
        match (before, after.get(table)) {
            (Err(error), _) => report.unchecked.push(format!("{object} cannot be read: {error}")),
            (Ok(_), Some(Err(error))) => {
                report.add_difference(&object, "can be read".into(), format!("fails: {error}"));
            }
            (Ok(before), Some(Ok(after))) => compare_table(report, &object, before, after),
            (Ok(_), None) => {}
        }
    }
}

fn compare_table(report: &mut Rehearsal, object: &str, before: &Digest, after: &Digest) {
    let [rows, later_rows] =
        [before, after].map(|digest| plural::counted_as(digest.count, "row", "rows"));
    if before.count != after.count {
        return report.add_difference(object, rows, later_rows);
    }

    let mut has_same_values = before.columns.keys().eq(after.columns.keys());
    for (column, values) in &before.columns {
        let Some(later) = after.columns.get(column).filter(|later| later.sum != values.sum) else {
            continue;
        };
        has_same_values = false;

        let [own, other] =
            [values, later].map(|values| values.example.as_ref().map(|(_, text)| text));
        let (own, other) = match (own, other) {
            (Some(own), Some(other)) if own != other => {
                (format!(", such as {own}"), format!(", such as {other}"))
            }
            _ => (String::new(), String::new()),
        };
        report.add_difference(
            &format!("{object}.{column}"),
            format!("the values of {rows}{own}"),
            format!("other values{other}"),
        );
    }

    if has_same_values && before.rows != after.rows {
        report.add_difference(object, rows, "the same values, but in other rows".into());
    }
}
