//! Compares a sample of a column's values with the old ids.

use std::collections::BTreeSet;

use crate::Error;
use crate::engine::dialect;
use crate::schema::{Column, Kind, Plan, Table, words_of};
use crate::session::Session;

/// How many rows of a column are read.
const ROWS: usize = 10_000;

/// How many distinct values of these rows are looked up.
const VALUES: usize = 1_000;

/// Longer values are not taken for ids.
const LONGEST: usize = 100;

/// The distinct values of a column.
pub(super) struct Sample {
    /// How many values were read, except for 0.
    pub(super) values: usize,
    /// The values that are old ids.
    pub(super) ids: Vec<String>,
}

/// Whether a column is an array, or is a text or JSON whose name ends in `ids`.
pub(super) fn is_list(column: &Column) -> bool {
    column.stored_type().ends_with("[]")
        || matches!(column.kind, Kind::Text | Kind::Other)
            && words_of(&column.name).last().is_some_and(|it| it == "ids")
}

/// Samples a column in the rows that meet the SQL condition `among`. The table has the alias `c`.
pub(super) async fn sample(
    session: &mut Session,
    plan: &Plan,
    table: &Table,
    column: &Column,
    among: &str,
) -> Result<Sample, Error> {
    let (sql, key) = (dialect(plan.engine), &plan.key().column);
    let kind = match key.kind {
        _ if is_list(column) => Kind::Other,
        _ if sql.facts().enforces_types => column.kind,
        Kind::Bytes => Kind::Bytes,
        _ => Kind::Text,
    };
    let value = sql.read("s.v", kind);
    let short = if kind == Kind::Integer || is_list(column) {
        "1 = 1".into()
    } else {
        format!("length({value}) <= {LONGEST}")
    };
    let query = format!(
        "SELECT DISTINCT {value} FROM (SELECT {name} AS v FROM {} c WHERE {name} IS NOT NULL AND {among} LIMIT {ROWS}) s \
         WHERE {short} LIMIT {VALUES}",
        sql.name_of(table),
        name = sql.quote(&column.name),
    );
    let rows = session.rows(&query, &[]).await?;
    let mut read: Vec<_> = rows.iter().filter_map(|row| row.optional(0)).collect();
    if is_list(column) {
        let items = read
            .iter()
            .flat_map(|list| list.split(|c: char| !c.is_alphanumeric() && !"-_".contains(c)));
        let items: BTreeSet<_> = items
            .filter(|it| it.len() <= LONGEST && !["", "-", "---", "NULL"].contains(it))
            .collect();
        read = items.into_iter().take(VALUES).map(String::from).collect();
    }
    read.retain(|it| it != "0");
    let known = old_ids(session, plan, read.iter().map(String::as_str)).await?;
    let values = read.len();
    Ok(Sample { values, ids: read.into_iter().filter(|it| known.contains(&plain(it))).collect() })
}

/// Returns those of `values` that are old ids, in the form of `plain`.
async fn old_ids(
    session: &mut Session,
    plan: &Plan,
    values: impl Iterator<Item = &str>,
) -> Result<BTreeSet<String>, Error> {
    let (sql, key) = (dialect(plan.engine), &plan.key().column);
    let constant = |value: &str| match key.kind {
        Kind::Integer => value.parse::<i128>().ok().map(|number| number.to_string()),
        Kind::Text => (!value.contains('\0')).then(|| sql.constant(value, key)),
        _ if is_uuid(value) || key.kind == Kind::Bytes && value.starts_with("\\x") => {
            Some(sql.constant(value, key))
        }
        _ => None,
    };
    let constants: BTreeSet<_> = values.filter_map(constant).collect();
    if constants.is_empty() {
        return Ok(BTreeSet::new());
    }
    let name = sql.quote(&key.name);
    let query = format!(
        "SELECT {} FROM {} WHERE {name} IN ({})",
        sql.read(&name, key.kind),
        sql.table(plan, 0),
        Vec::from_iter(constants).join(", ")
    );
    session.rows(&query, &[]).await?.iter().map(|row| Ok(plain(&row.text(0)?))).collect()
}

/// Whether a text is a UUID, with all its hyphens or with none.
pub(super) fn is_uuid(text: &str) -> bool {
    let groups: Vec<_> = text.split('-').map(str::len).collect();
    text.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
        && matches!(groups[..], [32] | [8, 4, 4, 4, 12])
}

/// Removes the differences in spelling that a database may ignore in a comparison.
fn plain(value: &str) -> String {
    let value = value.trim_end().to_lowercase();
    if is_uuid(&value) { value.replace('-', "") } else { value }
}

/// Whether a column's greatest value lies in the upper half of the key's range, or a little above
/// it. References do; a quantity that merely matches the first ids does not.
pub(super) async fn follows_key(
    session: &mut Session,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Result<bool, Error> {
    let sql = dialect(plan.engine);
    let (key, root) = (sql.quote(&plan.key().column.name), sql.table(plan, 0));
    let query = format!(
        "SELECT (SELECT min({key}) FROM {root}), (SELECT max({key}) FROM {root}), (SELECT max({}) FROM {})",
        sql.quote(&column.name),
        sql.name_of(table)
    );
    let Some(row) = session.row(&query, &[]).await? else { return Ok(false) };
    let numbers = [0, 1, 2].map(|i| row.optional(i).and_then(|text| text.parse::<i128>().ok()));
    let [Some(low), Some(high), Some(greatest)] = numbers else { return Ok(false) };
    // The triggers may have made negative ids, which say nothing about the range.
    let range = high - low.max(0);
    Ok((high - range / 2..=high + range / 10).contains(&greatest))
}
