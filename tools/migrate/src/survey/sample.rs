//! Compares a sample of a column's values with the old ids.

use std::collections::BTreeSet;

use super::naming::is_named_after;
use crate::Error;
use crate::engine::dialect;
use crate::schema::{Column, Kind, Plan, ROOT, Table, words_of};
use crate::session::{Row, Session};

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

/// Which rows of a column are read.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Reach {
    FirstRows,
    AllRows,
}

/// The distinct values of a column.
#[derive(Default)]
pub(super) struct Sample {
    /// How many values were read, except for 0.
    pub(super) values: usize,
    /// How many of them are old ids.
    pub(super) matches: usize,
    /// Those ids. If all rows were read, this may have only the first ones.
    pub(super) ids: Vec<String>,
    /// Whether all of these are UUIDs that the key stores in another spelling.
    pub(super) is_respelled: bool,
    /// Whether the values were found inside JSON documents.
    pub(super) is_in_documents: bool,
    /// Whether the values are the items of lists, such as `{1,4}` or the path `1/4/12`.
    pub(super) is_in_lists: bool,
}

pub(super) fn is_text(column: &Column) -> bool {
    // MariaDB's TEXT cannot be a key, so it has no kind of its own.
    column.kind == Kind::Text || (column.kind == Kind::Other && column.sql_type.contains("text "))
}

/// Whether a column holds numbers that may have a fraction.
pub(super) fn is_fractional(column: &Column) -> bool {
    let sql_type = column.stored_type().to_lowercase();
    let types = ["real", "double", "float", "numeric", "decimal"];
    types.iter().any(|name| sql_type.starts_with(name)) && !is_list(column)
}

/// Whether a column is an array or a path, or is a text or JSON whose name ends in `ids`.
pub(super) fn is_list(column: &Column) -> bool {
    let is_array = column.stored_type().ends_with("[]") || column.stored_type().ends_with("ltree");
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
    if !first.ids.is_empty() || first.values == 0 || first.is_in_lists || is_json(column) {
        return Ok(first);
    }

    let among = format!("{among} AND {}", is_old_id(plan, column));
    let matching = sample(session, plan, table, column, &among).await?;
    Ok(Sample { values: first.values + matching.values, ..matching })
}

/// Like [`sample`], but reads all rows.
pub(super) async fn read_all(
    session: &mut Session,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Result<Sample, Error> {
    let first = sample(session, plan, table, column, "1 = 1").await?;
    if first.is_in_lists {
        return read_all_lists(session, plan, table, column).await;
    }

    let is_old_id = is_old_id(plan, column);
    let matching = sample(session, plan, table, column, &is_old_id).await?;
    if matching.matches == 0 {
        return Ok(first);
    }

    // The server counts the values, because there may be too many to transfer.
    let sql = dialect(plan.engine);
    let value = sql.as_text(&format!("c.{}", sql.quote(&column.name)), LONGEST);
    let all = format!(
        "SELECT count(DISTINCT {value}) FROM {} c WHERE {value} <> '0'",
        sql.name_of(table)
    );
    let values = session.number(&all, &[]).await?;
    let matches = session.number(&format!("{all} AND {is_old_id}"), &[]).await?;
    Ok(Sample {
        values: usize::try_from(values).unwrap_or(usize::MAX),
        matches: usize::try_from(matches).unwrap_or(usize::MAX),
        ..matching
    })
}

/// Compares the items of all lists in a column with the old ids.
async fn read_all_lists(
    session: &mut Session,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Result<Sample, Error> {
    let sql = dialect(plan.engine);
    let name = sql.quote(&column.name);
    let query = format!(
        "SELECT {value} FROM {table} WHERE {name} IS NOT NULL",
        value = sql.read(&name, Kind::Other),
        table = sql.name_of(table)
    );

    let mut items = BTreeSet::new();
    let mut collect = |row: Row| {
        let list = row.optional(0).unwrap_or_default();
        items.extend(items_of(column, &list).into_iter().map(String::from));
        Ok(())
    };
    session.stream(&query, &[], &mut collect).await?;
    Ok(Sample { is_in_lists: true, ..compare_all(session, plan, items).await? })
}

/// Returns an SQL condition that holds at least for the rows `c` in which `column` is an old id.
fn is_old_id(plan: &Plan, column: &Column) -> String {
    let sql = dialect(plan.engine);
    let key = &plan.key().column;
    let root = sql.table(plan, ROOT);
    let value = format!("c.{}", sql.quote(&column.name));
    let id = format!("r.{}", sql.quote(&key.name));
    let are_numbers = key.kind == Kind::Integer && is_fractional(column);
    if are_numbers || (column.kind == key.kind && key.kind != Kind::Text) {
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
    reach: Reach,
) -> Result<Sample, Error> {
    let sql = dialect(plan.engine);
    let name = sql.quote(&column.name);
    let text = sql.as_text("s.v", DOCUMENT_LENGTH);
    let limit =
        |rows| if reach == Reach::AllRows { String::new() } else { format!(" LIMIT {rows}") };
    let query = format!(
        "SELECT substr({text}, 1, {DOCUMENT_LENGTH}) FROM (SELECT {name} AS v FROM {table} c WHERE {name} IS NOT NULL{first_rows}) s \
         WHERE substr({text}, 1, 1) IN ('{{', '['){first_documents}",
        table = sql.name_of(table),
        first_rows = limit(ROWS),
        first_documents = limit(VALUES)
    );

    let mut values = BTreeSet::new();
    let mut collect = |row: Row| {
        let document = row.optional(0).unwrap_or_default();
        values.extend(possible_ids_in(plan, &document).into_iter().map(String::from));
        Ok(())
    };
    match session.stream(&query, &[], &mut collect).await {
        // On SQLite, a text column can hold the bytes of UUIDs, which are no valid text.
        Err(_) if !sql.enforces_types() => {}
        read => read?,
    }
    Ok(Sample { is_in_documents: true, ..compare_all(session, plan, values).await? })
}

/// Lists the values of a JSON document that would be evidence if they were old ids.
fn possible_ids_in<'a>(plan: &Plan, document: &'a str) -> Vec<&'a str> {
    let root = &plan.root().name;
    let key = &plan.key().column;

    let mut found = Vec::new();
    let mut previous = "";
    for item in document.split(is_separator).filter(|item| !item.is_empty()) {
        let is_number = item.parse::<i128>().is_ok();
        let fits_key = is_number || key.kind != Kind::Integer;
        let is_distinctive = fits_key && (DISTINCTIVE..=LONGEST).contains(&item.len());
        if is_distinctive || (is_number && is_named_after(previous, root, &key.name)) {
            found.push(item);
        }
        previous = item;
    }
    found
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
        // The bytes of a UUID or a hash are not valid text, and would make the column unreadable.
        Some(classes) if kind == Kind::Text => classes.read_text_or_bytes("s.v"),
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
    let read: Vec<_> = rows.iter().filter_map(|row| row.optional(0)).collect();
    let is_in_lists = is_list(column) || read.iter().any(|value| are_delimited_numbers(value));

    let items: BTreeSet<_> = read.iter().flat_map(|value| items_of(column, value)).collect();
    let items = items.into_iter().take(VALUES).map(String::from).collect();
    Ok(Sample { is_in_lists, ..compare(session, plan, items).await? })
}

/// Like [`compare`], for more values than one query can hold.
async fn compare_all(
    session: &mut Session,
    plan: &Plan,
    read: BTreeSet<String>,
) -> Result<Sample, Error> {
    let read = Vec::from_iter(read);
    let mut ids = Vec::new();
    for some in read.chunks(VALUES) {
        ids.extend(compare(session, plan, some.to_vec()).await?.ids);
    }
    Ok(Sample { values: read.len(), matches: ids.len(), ids, ..Sample::default() })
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
    Ok(Sample { values, matches: read.len(), ids: read, is_respelled, ..Sample::default() })
}

/// Returns a UUID with and without hyphens, in both letter cases.
fn spellings(uuid: &str) -> [String; 4] {
    let digits = normalized(uuid);
    let hyphenated = [0..8, 8..12, 12..16, 16..20, 20..32].map(|group| &digits[group]).join("-");
    [digits.to_uppercase(), hyphenated.to_uppercase(), digits, hyphenated]
}

/// Returns the possible ids in one value of a column. That is the value itself, unless it is a list
/// such as `{1,2}`, `1/4/12` or YAML's `--- - 1`.
fn items_of<'a>(column: &Column, value: &'a str) -> Vec<&'a str> {
    let mut items = if are_delimited_numbers(value) {
        numbers_in(value).collect()
    } else if is_list(column) {
        let is_item = |item: &&str| !["", "-", "---", "NULL"].contains(item);
        value.split(is_separator).filter(is_item).collect()
    } else {
        vec![without_zero_fraction(value)]
    };

    // Many schemas write 0 for "no row", so it is not evidence for or against a reference.
    items.retain(|item| *item != "0" && item.len() <= LONGEST);
    items
}

/// Whether a value consists of whole numbers and delimiters, and is neither one number nor a date.
fn are_delimited_numbers(value: &str) -> bool {
    let is_allowed =
        |character: char| character.is_ascii_digit() || ",;/|.-_ []{}\"".contains(character);
    if !value.chars().all(is_allowed) || value.trim().parse::<f64>().is_ok() || is_uuid(value) {
        return false;
    }

    let lengths: Vec<_> = numbers_in(value).map(str::len).collect();
    let is_date = matches!(lengths[..], [4, 2, 2] | [2, 2, 4]) && !value.contains(',');
    let is_padded = numbers_in(value).any(|number| number.len() > 1 && number.starts_with('0'));
    !lengths.is_empty() && !is_date && !is_padded
}

fn numbers_in(value: &str) -> impl Iterator<Item = &str> {
    value.split(|character: char| !character.is_ascii_digit()).filter(|number| !number.is_empty())
}

/// Turns `12.0` into `12`.
fn without_zero_fraction(value: &str) -> &str {
    match value.split_once('.') {
        Some((whole, fraction))
            if !fraction.is_empty() && fraction.bytes().all(|digit| digit == b'0') =>
        {
            whole
        }
        _ => value,
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_and_lists_are_split_but_numbers_and_dates_are_not() {
        let column = Column::new("path", "text", Kind::Text);
        for (value, items) in [
            ("1/4/12", &["1", "4", "12"][..]),
            ("1.4.12", &["1", "4", "12"]),
            (",7,", &["7"]),
            ("[0, 3]", &["3"]),
            ("12.00", &["12"]),
            ("1.5", &["1.5"]),
            ("-5", &["-5"]),
            ("2024-11-12", &["2024-11-12"]),
            ("030 1234", &["030 1234"]),
            ("page 1/4", &["page 1/4"]),
        ] {
            assert_eq!(items_of(&column, value), items, "{value}");
        }
    }
}
