//! Compares a sample of a column's values with the old ids.

use std::collections::BTreeSet;

use serde::Deserialize;

use super::naming::is_named_after;
use crate::Error;
use crate::engine::dialect;
use crate::schema::{Column, Kind, Plan, ROOT, Table, words_of};
use crate::session::Session;

/// How many rows of a column are read.
const ROWS: usize = 10_000;

/// How many distinct values of these rows are looked up.
const VALUES: usize = 1_000;

/// Longer values are not taken for ids.
const LONGEST: usize = 100;

/// Only this many characters of a JSON document are read.
const DOCUMENT_LENGTH: usize = 20_000;

/// A value of this many characters does not equal an id by chance.
pub(super) const DISTINCTIVE: usize = 12;

/// The distinct values of a column.
#[derive(Default)]
pub(super) struct Sample {
    /// How many values were read, except for 0.
    pub(super) values: usize,
    /// The values that are old ids.
    pub(super) ids: Vec<String>,
    /// Whether all of these are UUIDs that the key stores in another spelling.
    pub(super) is_respelled: bool,
    /// Whether the values were found inside JSON documents.
    pub(super) is_in_documents: bool,
}

pub(super) fn is_text(column: &Column) -> bool {
    // MariaDB's TEXT cannot be a key, so it has no kind of its own.
    column.kind == Kind::Text || (column.kind == Kind::Other && column.sql_type.contains("text "))
}

/// Whether a column is an array, or is a text or JSON whose name ends in `ids`.
pub(super) fn is_list(column: &Column) -> bool {
    let is_array = column.stored_type().ends_with("[]");
    let is_named_ids = words_of(&column.name).last().is_some_and(|word| word == "ids");
    is_array || (matches!(column.kind, Kind::Text | Kind::Other) && is_named_ids)
}

pub(super) fn is_json(column: &Column) -> bool {
    ["json", "jsonb"].contains(&column.stored_type().to_lowercase().as_str())
}

/// Like [`sample`], but if the first rows hold no id, searches all the others.
pub(super) async fn search(
    session: &mut Session,
    plan: &Plan,
    table: &Table,
    column: &Column,
    among: &str,
) -> Result<Sample, Error> {
    let first = sample(session, plan, table, column, among).await?;
    if !first.ids.is_empty() || first.values == 0 || is_list(column) || is_json(column) {
        return Ok(first);
    }

    let among = format!("{among} AND {}", is_old_id(plan, column));
    let matching = sample(session, plan, table, column, &among).await?;
    Ok(Sample { values: first.values + matching.values, ..matching })
}

/// Returns an SQL condition that holds at least for the rows `c` in which `column` is an old id.
fn is_old_id(plan: &Plan, column: &Column) -> String {
    let sql = dialect(plan.engine);
    let key = &plan.key().column;
    let root = sql.table(plan, ROOT);
    let value = format!("c.{}", sql.quote(&column.name));
    let id = format!("r.{}", sql.quote(&key.name));
    if column.kind == key.kind && key.kind != Kind::Text {
        return format!("{value} IN (SELECT {id} FROM {root} r)");
    }

    // Compare the rest as text, which has neither a collation nor the spellings of a UUID.
    let [value, id] = [(value, column.kind), (id, key.kind)].map(|(expression, kind)| {
        let text = sql.as_text(&sql.read(&expression, kind), LONGEST);
        format!("lower({})", sql.without_hyphens(&text))
    });
    format!("{value} IN (SELECT {id} FROM {root} r)")
}

/// Samples the values inside the JSON documents of a column. A small number counts only under a
/// key that names the migrated table, as in `{"user_id": 7}`.
pub(super) async fn sample_documents(
    session: &mut Session,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Result<Sample, Error> {
    let sql = dialect(plan.engine);
    let name = sql.quote(&column.name);
    let text = sql.as_text("s.v", DOCUMENT_LENGTH);
    let query = format!(
        "SELECT substr({text}, 1, {DOCUMENT_LENGTH}) FROM (SELECT {name} AS v FROM {table} c WHERE {name} IS NOT NULL LIMIT {ROWS}) s \
         WHERE substr({text}, 1, 1) IN ('{{', '[') LIMIT {VALUES}",
        table = sql.name_of(table)
    );
    // On SQLite, a text column can hold the bytes of UUIDs, which are no valid text.
    let rows = match session.rows(&query, &[]).await {
        Err(_) if !sql.enforces_types() => Vec::new(),
        rows => rows?,
    };

    let root = &plan.root().name;
    let key = &plan.key().column.name;
    let mut values = BTreeSet::new();
    for document in rows.iter().filter_map(|row| row.optional(0)) {
        let mut previous = "";
        for item in document.split(is_separator).filter(|item| !item.is_empty()) {
            let is_distinctive = (DISTINCTIVE..=LONGEST).contains(&item.len());
            if is_distinctive
                || (item.parse::<i64>().is_ok() && is_named_after(previous, root, key))
            {
                values.insert(item.to_owned());
            }
            previous = item;
        }
    }

    let values = Vec::from_iter(values.into_iter().take(ROWS));
    let mut ids = Vec::new();
    for some in values.chunks(VALUES) {
        ids.extend(compare(session, plan, some.to_vec()).await?.ids);
    }
    Ok(Sample { values: values.len(), ids, is_respelled: false, is_in_documents: true })
}

/// Samples a column in the rows that meet the SQL condition `among`. The table has the alias `c`.
pub(super) async fn sample(
    session: &mut Session,
    plan: &Plan,
    table: &Table,
    column: &Column,
    among: &str,
) -> Result<Sample, Error> {
    let sql = dialect(plan.engine);
    let key = &plan.key().column;
    let kind = if is_list(column) {
        Kind::Other
    } else if sql.enforces_types() {
        column.kind
    } else if key.kind == Kind::Bytes {
        // On SQLite, any column may hold values of the key's kind.
        Kind::Bytes
    } else {
        Kind::Text
    };

    let value = match sql.storage_classes() {
        // The bytes of a UUID are not valid text, and would make the column unreadable.
        Some(classes) if kind == Kind::Text => classes.read_text_or_uuid("s.v"),
        _ => sql.read("s.v", kind),
    };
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
        read = items_of(&read);
    }
    // Many schemas write 0 for "no row", so it is not evidence for or against a reference.
    read.retain(|value| value != "0");
    compare(session, plan, read).await
}

/// Finds out which of the values that were `read` are old ids.
async fn compare(
    session: &mut Session,
    plan: &Plan,
    mut read: Vec<String>,
) -> Result<Sample, Error> {
    let key = &plan.key().column;
    let mut matching_ids = old_ids(session, plan, read.iter().map(String::as_str)).await?;
    let mut is_respelled = false;
    // Django, for example, stores a key as 32 digits, but a generic reference with hyphens.
    if matching_ids.is_empty() && key.kind == Kind::Text {
        let uuids = read.iter().filter(|value| is_uuid(value));
        let respelled: Vec<_> = uuids.flat_map(|uuid| spellings(uuid)).collect();
        matching_ids = old_ids(session, plan, respelled.iter().map(String::as_str)).await?;
        is_respelled = !matching_ids.is_empty();
    }

    let values = read.len();
    read.retain(|value| matching_ids.contains(&normalized(value)));
    Ok(Sample { values, ids: read, is_respelled, is_in_documents: false })
}

/// Returns a UUID with and without hyphens, in both letter cases.
fn spellings(uuid: &str) -> [String; 4] {
    let digits = normalized(uuid);
    let hyphenated = [0..8, 8..12, 12..16, 16..20, 20..32].map(|group| &digits[group]).join("-");
    [digits.to_uppercase(), hyphenated.to_uppercase(), digits, hyphenated]
}

/// Splits lists such as `{1,2}`, `[1, 2]` or YAML's `--- - 1` into their distinct items.
fn items_of(lists: &[String]) -> Vec<String> {
    let may_be_id = |item: &&str| item.len() <= LONGEST && !["", "-", "---", "NULL"].contains(item);

    let items: BTreeSet<_> =
        lists.iter().flat_map(|list| list.split(is_separator)).filter(may_be_id).collect();
    items.into_iter().take(VALUES).map(String::from).collect()
}

fn is_separator(character: char) -> bool {
    !character.is_alphanumeric() && !"-_".contains(character)
}

/// Returns those of `values` that are old ids, in the form of `normalized`.
async fn old_ids(
    session: &mut Session,
    plan: &Plan,
    values: impl Iterator<Item = &str>,
) -> Result<BTreeSet<String>, Error> {
    let sql = session.sql();
    let table = sql.table(plan, ROOT);
    let key = &plan.key().column;

    // A value that the key's type cannot hold is not an id, and would make the query fail.
    let constant = |value: &str| {
        let fits = match key.kind {
            Kind::Integer => return value.parse::<i128>().ok().map(|number| number.to_string()),
            Kind::Text => !value.contains('\0'),
            Kind::Bytes => is_uuid(value) || value.starts_with("\\x"),
            _ => is_uuid(value),
        };
        if fits { Some(sql.constant(value, key)) } else { None }
    };
    let constants: BTreeSet<_> = values.filter_map(constant).collect();
    if constants.is_empty() {
        return Ok(BTreeSet::new());
    }

    let name = sql.quote(&key.name);
    let query = format!(
        "SELECT {id} FROM {table} WHERE {name} IN ({list})",
        id = sql.read(&name, key.kind),
        list = Vec::from_iter(constants).join(", ")
    );
    Ok(session.texts(&query).await?.iter().map(|id| normalized(id)).collect())
}

/// Whether a string is a UUID, with all its hyphens or with none.
pub(super) fn is_uuid(text: &str) -> bool {
    let groups: Vec<_> = text.split('-').map(str::len).collect();
    text.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
        && matches!(groups[..], [32] | [8, 4, 4, 4, 12])
}

/// Removes the differences in spelling that a database may ignore in a comparison.
fn normalized(value: &str) -> String {
    let value = value.trim_end().to_lowercase();
    if is_uuid(&value) { value.replace('-', "") } else { value }
}

/// The row of the query in [`maximum_is_near_last_id`]. The fields are strings, because a value may
/// exceed 63 bits, or not be a number.
#[derive(Deserialize)]
struct Extremes {
    least_key: Option<String>,
    greatest_key: Option<String>,
    greatest_value: Option<String>,
}

/// Whether a column's greatest value lies in the upper half of the key's range, or a little above
/// it. References do; a quantity that merely matches the first ids does not.
pub(super) async fn maximum_is_near_last_id(
    session: &mut Session,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Result<bool, Error> {
    let sql = dialect(plan.engine);
    let key = sql.quote(&plan.key().column.name);
    let root = sql.table(plan, ROOT);
    let query = format!(
        "SELECT (SELECT min({key}) FROM {root}) AS least_key, \
         (SELECT max({key}) FROM {root}) AS greatest_key, \
         (SELECT max({column}) FROM {table}) AS greatest_value",
        column = sql.quote(&column.name),
        table = sql.name_of(table)
    );
    let Some(row) = session.row_as::<Extremes>(&query, &[]).await? else { return Ok(false) };

    // Values that are not integers have no range to compare.
    let numbers = [row.least_key, row.greatest_key, row.greatest_value]
        .map(|text| text?.parse::<i128>().ok());
    let [Some(low), Some(high), Some(greatest)] = numbers else { return Ok(false) };

    // The triggers may have made negative ids, which say nothing about the range.
    let range = high - low.max(0);
    Ok((high - range / 2..=high + range / 10).contains(&greatest))
}
