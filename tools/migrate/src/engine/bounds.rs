//! Turns the bounds of a chunk (a range of a table's rows) into an SQL condition.

use super::Dialect;
use crate::schema::Column;
use crate::session::Value;

/// The prefix of a stored bound that holds a value's internal number instead of its text, such as
/// the index of an ENUM label. A bound without the prefix is compared as text.
pub(crate) const NUMBERED: &str = "number:";

/// Returns an SQL condition that selects the rows of one chunk, and the condition's parameters.
///
/// With the rows sorted by `columns`, the chunk starts after `low` and ends at `high`, inclusive.
/// If `columns` is empty, the condition selects all rows, because a table without a key is one
/// chunk.
pub(crate) fn between(
    sql: &dyn Dialect,
    alias: &str,
    columns: &[&Column],
    low: Option<&[String]>,
    high: Option<&[String]>,
) -> (String, Vec<Value>) {
    let mut conditions = Vec::new();
    let mut parameters = Vec::new();
    for (bound, operator) in [(low, ">"), (high, "<=")] {
        let Some(bound) = bound else { continue };
        if columns.is_empty() {
            continue;
        }

        let compare = if sql.facts().compares_rows { row_comparison } else { expand_comparison };
        conditions.push(compare(sql, alias, columns, bound, operator, &mut parameters));
    }

    if conditions.is_empty() {
        conditions.push("1 = 1".into());
    }
    (conditions.join(" AND "), parameters)
}

/// Writes a comparison of row values, such as `(a, b) > (1, 2)`, and appends its parameters.
fn row_comparison(
    sql: &dyn Dialect,
    alias: &str,
    columns: &[&Column],
    bound: &[String],
    operator: &str,
    parameters: &mut Vec<Value>,
) -> String {
    let names: Vec<_> =
        columns.iter().map(|column| format!("{alias}.{}", sql.quote(&column.name))).collect();
    let (values, texts): (Vec<_>, Vec<_>) =
        columns.iter().zip(bound).map(|(column, value)| sql.write_bound(value, column)).unzip();
    let mut condition = format!("({}) {operator} ({})", names.join(", "), values.join(", "));

    // Help PostgreSQL's planner with a redundant condition on the first column: for
    // `(a, b) > (1, 2)`, add `a >= 1`. Without it, the planner estimates that a tenth of the rows
    // match. If the chunk is joined with another table, the planner then scans that whole table.
    if values.len() > 1 {
        let strict = &operator[..1];
        condition = format!("{} {strict}= {} AND {condition}", names[0], values[0]);
        parameters.push(Value::from(texts[0]));
    }

    parameters.extend(texts.into_iter().map(Value::from));
    condition
}

/// Writes a comparison of several columns without the syntax for row values. For example,
/// `(a, b) > (1, 2)` becomes `a >= 1 AND (a > 1 OR (a = 1 AND b > 2))`.
fn expand_comparison(
    sql: &dyn Dialect,
    alias: &str,
    columns: &[&Column],
    bound: &[String],
    operator: &str,
    parameters: &mut Vec<Value>,
) -> String {
    let strict = &operator[..1];
    let mut compare = |i: usize, operator: &str| {
        let (value, parameter) = sql.write_bound(&bound[i], columns[i]);
        parameters.push(Value::from(parameter));
        format!("{alias}.{} {operator} {value}", sql.quote(&columns[i].name))
    };

    if columns.len() == 1 {
        return compare(0, operator);
    }

    // Each case lets one column decide, after the columns before it were equal.
    let first_column = compare(0, &format!("{strict}="));
    let mut cases = Vec::new();
    for deciding in 0..columns.len() {
        let is_last = deciding + 1 == columns.len();
        let mut case: Vec<_> = (0..deciding).map(|earlier| compare(earlier, "=")).collect();
        case.push(compare(deciding, if is_last { operator } else { strict }));
        cases.push(format!("({})", case.join(" AND ")));
    }
    format!("{first_column} AND ({})", cases.join(" OR "))
}
