//! Turns the bounds of a chunk (a range of a table's rows) into an SQL condition.

use super::Dialect;
use crate::schema::Column;
use crate::session::Value;

/// Begins a bound that is the number behind a value, such as the place of a label in an ENUM. Earlier
/// releases stored the label itself, and such bounds are still compared as they were.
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
        let Some(bound) = bound.filter(|_| !columns.is_empty()) else { continue };
        if sql.facts().compares_rows {
            let names: Vec<_> =
                columns.iter().map(|c| format!("{alias}.{}", sql.quote(&c.name))).collect();
            let (values, bound): (Vec<_>, Vec<_>) =
                columns.iter().zip(bound).map(|(c, value)| sql.write_bound(value, c)).unzip();
            // Help PostgreSQL's planner with a redundant condition on the first column: for
            // `(a, b) > (1, 2)`, add `a >= 1`. Without it, the planner estimates that a tenth of
            // the rows match. If the chunk is joined with another table, the planner then chooses a
            // full scan of that table.
            if let ([first, _, ..], [name, ..], [value, ..]) = (&*bound, &*names, &*values) {
                conditions.push(format!("{name} {}= {value}", &operator[..1]));
                parameters.push(Value::from(*first));
            }
            conditions.push(format!("({}) {operator} ({})", names.join(", "), values.join(", ")));
            parameters.extend(bound.into_iter().map(Value::from));
        } else {
            conditions.push(expand_comparison(
                sql,
                alias,
                columns,
                bound,
                operator,
                &mut parameters,
            ));
        }
    }
    if conditions.is_empty() {
        conditions.push("1 = 1".into());
    }
    (conditions.join(" AND "), parameters)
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
    let or_equal = format!("{strict}=");
    let mut expanded = compare(0, if columns.len() == 1 { operator } else { &or_equal });
    if columns.len() > 1 {
        let mut cases = Vec::new();
        for i in 0..columns.len() {
            let mut case: Vec<_> = (0..i).map(|j| compare(j, "=")).collect();
            case.push(compare(i, if i + 1 == columns.len() { operator } else { strict }));
            cases.push(format!("({})", case.join(" AND ")));
        }
        expanded = format!("{expanded} AND ({})", cases.join(" OR "));
    }
    expanded
}
