//! Reads the schema from SQLite.
//!
//! We parse each table's SQL ourselves, and compare the result with the columns and foreign keys
//! that SQLite reports.
//!
//! **Invariant:** the catalog keeps a table's SQL only if the two agree. If they do not, the
//! catalog has only SQLite's report of that table. A migration that involves the table then stops
//! with an error, but other migrations are not affected.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::definition::{Definition, Rule};
use super::parser::parse;
use super::search_indexes;
use super::tokens::tokens;
use crate::Error;
use crate::engine::tokens::Token;
use crate::schema::{
    Catalog, Column, FoundIndex, FoundReference, Kind, Made, Plan, Table, TableId,
};
use crate::session::Session;

/// An SQL condition that selects the app's tables. Virtual tables are left out, because their
/// modules may be available only inside the app, and so are the tables in which they keep their data.
const IS_APP_TABLE: &str = "s.type = 'table' AND s.name NOT LIKE 'sqlite\\_%' ESCAPE '\\' \
    AND s.name NOT LIKE 'idgen\\_migrate\\_%' ESCAPE '\\' AND s.sql NOT LIKE 'CREATE VIRTUAL%' \
    AND s.name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')";

const TABLES: &str = "SELECT s.name AS name, s.sql AS sql FROM sqlite_schema s";

#[derive(Deserialize)]
struct TableRow {
    name: String,
    sql: String,
}

const COLUMNS: &str = "SELECT s.name AS table_name, x.name AS name, x.type AS sql_type, \
    x.\"notnull\" AS is_not_null, x.dflt_value AS default_sql, x.pk AS key_position \
    FROM sqlite_schema s, pragma_table_xinfo(s.name) x";

#[derive(Deserialize)]
struct ColumnRow {
    table_name: String,
    name: String,
    sql_type: String,
    is_not_null: bool,
    default_sql: Option<String>,
    /// The position in the primary key, counted from 1. It is 0 for other columns.
    key_position: i64,
}

const INDEXES: &str = "
SELECT s.name AS table_name, l.name AS index_name, l.\"unique\" AS is_unique, l.origin = 'pk' AS is_primary,
    l.partial AS is_partial, i.sql AS create_sql,
    (SELECT json_group_array(name) FROM (SELECT x.name FROM pragma_index_xinfo(l.name) x WHERE x.key = 1 ORDER BY x.seqno)
        WHERE name IS NOT NULL) AS columns,
    (SELECT count(*) FROM pragma_index_xinfo(l.name) x WHERE x.key = 1 AND x.name IS NULL) AS expression_count
FROM sqlite_schema s, pragma_index_list(s.name) l LEFT JOIN sqlite_schema i ON i.type = 'index' AND i.name = l.name";

#[derive(Deserialize)]
struct IndexRow {
    table_name: String,
    index_name: String,
    is_unique: bool,
    is_primary: bool,
    is_partial: bool,
    /// `None` for the index of a constraint.
    create_sql: Option<String>,
    columns: Vec<String>,
    expression_count: i64,
}

/// Lists the columns of all foreign keys. The caller sorts them into the order that they have in
/// the table's SQL.
const REFERENCES: &str = "SELECT s.name AS table_name, f.seq AS position, f.\"table\" AS to_table, \
    f.\"from\" AS from_column, f.\"to\" AS to_column \
    FROM sqlite_schema s, pragma_foreign_key_list(s.name) f";

#[derive(Deserialize)]
struct ReferenceRow {
    table_name: String,
    /// The column's position in its foreign key, counted from 0.
    position: i64,
    to_table: String,
    from_column: String,
    /// `None` if the foreign key points to the primary key without naming its columns.
    to_column: Option<String>,
}

const TRIGGERS_AND_VIEWS: &str = "
SELECT type = 'trigger' AS is_trigger, name, tbl_name, sql FROM sqlite_schema WHERE type IN ('trigger', 'view')
    AND name NOT LIKE 'idgen\\_migrate\\_%' ESCAPE '\\' ORDER BY type, name";

#[derive(Deserialize)]
struct TriggerOrView {
    is_trigger: bool,
    name: String,
    tbl_name: String,
    sql: String,
}

/// Maps a table's name, in lower case, to its id in the catalog.
type TableIds = BTreeMap<String, TableId>;

/// The columns of each table's primary key, in order. A table without one has no entry.
type PrimaryKeys = BTreeMap<TableId, Vec<String>>;

pub(super) async fn read(session: &mut Session) -> Result<Catalog, Error> {
    let mut catalog = Catalog::default();
    let mut texts = Vec::new();
    for TableRow { name, sql } in query_app_tables(session, TABLES, "s.name").await? {
        let table = catalog.tables.add(Table::new(None, name));
        texts.push((table, sql));
    }
    let table_ids: TableIds = catalog
        .tables
        .with_ids()
        .map(|(id, table)| (table.name.to_ascii_lowercase(), id))
        .collect();

    let primary_keys = read_columns(session, &mut catalog, &table_ids).await?;
    read_indexes(session, &mut catalog, &table_ids, &primary_keys).await?;

    let mut all_reported = reported_foreign_keys(session, &table_ids).await?;
    for (table, sql) in texts {
        let reported = all_reported.remove(&table).unwrap_or_default();
        let foreign_keys = match parse_if_agreeing(&sql, &catalog, table, &reported) {
            Some(parsed) => {
                let name = catalog.tables[table].name.clone();
                catalog.define(table, Made::Table, &name, sql);
                parsed
            }
            None => reported,
        };
        add_references(&mut catalog, table, foreign_keys, &table_ids, &primary_keys);
    }

    read_triggers_and_views(session, &mut catalog, &table_ids).await?;
    catalog.unmigratable = search_indexes::columns_with_own_content(session).await?;
    Ok(catalog)
}

/// Returns the foreign keys in a table's SQL, if our reading of it agrees with SQLite's report.
fn parse_if_agreeing(
    sql: &str,
    catalog: &Catalog,
    table: TableId,
    reported: &[ForeignKey],
) -> Option<Vec<ForeignKey>> {
    // If a migration involves the table, `contents::inspect` reports this error.
    let definition = parse(sql).ok()?;
    let parsed = foreign_keys_in(&definition);

    let agrees = has_columns(&definition, catalog, table) && same_foreign_keys(&parsed, reported);
    if agrees { Some(parsed) } else { None }
}

/// Runs `query`, restricted to the app's own tables and sorted by `order`.
async fn query_app_tables<T: DeserializeOwned + Send>(
    session: &mut Session,
    query: &str,
    order: &str,
) -> Result<Vec<T>, Error> {
    session.rows_as(&format!("{query} WHERE {IS_APP_TABLE} ORDER BY {order}"), &[]).await
}

/// Adds the columns, and returns those of the primary keys.
async fn read_columns(
    session: &mut Session,
    catalog: &mut Catalog,
    table_ids: &TableIds,
) -> Result<PrimaryKeys, Error> {
    let mut primary_keys = BTreeMap::<TableId, BTreeMap<i64, String>>::new();
    for row in query_app_tables::<ColumnRow>(session, COLUMNS, "s.name, x.cid").await? {
        let Some(&table) = table_ids.get(&row.table_name.to_ascii_lowercase()) else {
            continue;
        };
        let is_in_key = row.key_position > 0;
        if is_in_key {
            primary_keys.entry(table).or_default().insert(row.key_position, row.name.clone());
        }

        // Treat every column of a primary key as NOT NULL. SQLite itself allows NULL in most
        // primary keys, because of an old bug that it keeps for compatibility.
        let column = Column {
            nullable: !row.is_not_null && !is_in_key,
            default: row.default_sql,
            ..Column::new(&row.name, &row.sql_type, kind(&row.sql_type))
        };
        catalog.columns.push((table, column));
    }
    Ok(primary_keys.into_iter().map(|(table, key)| (table, key.into_values().collect())).collect())
}

/// Adds the primary keys, whose columns are `primary_keys`, and then the other indexes.
async fn read_indexes(
    session: &mut Session,
    catalog: &mut Catalog,
    table_ids: &TableIds,
    primary_keys: &PrimaryKeys,
) -> Result<(), Error> {
    let mut with_key_index = BTreeSet::new();
    let mut others = Vec::new();
    for row in query_app_tables::<IndexRow>(session, INDEXES, "s.name, l.seq DESC").await? {
        let Some(&table) = table_ids.get(&row.table_name.to_ascii_lowercase()) else {
            continue;
        };
        if row.is_primary {
            with_key_index.insert(table);
        } else {
            others.push((table, row));
        }
    }

    for (&table, key) in primary_keys {
        add_primary_key(catalog, table, key.clone(), with_key_index.contains(&table));
    }
    for (table, row) in others {
        add_index(catalog, table, row);
    }
    Ok(())
}

/// Adds the primary key as an index, and marks a key that is the rowid.
///
/// A key that consists of one INTEGER column is normally the rowid. The exception is a key declared
/// as `INTEGER PRIMARY KEY DESC`. To tell the two apart, the caller passes `indexed`: whether
/// SQLite has an index for the key. A rowid never has one.
fn add_primary_key(catalog: &mut Catalog, table: TableId, columns: Vec<String>, indexed: bool) {
    if let [only] = columns.as_slice() {
        let of_key = |(_, column): &(TableId, Column)| column.name == *only;
        if let Some((_, column)) = catalog.columns.find_mut(table, of_key)
            && column.sql_type.eq_ignore_ascii_case("INTEGER")
            && !indexed
        {
            // On every engine, this default marks a column whose values the database counts up.
            column.default = Some("identity".into());
        }
    }

    let name = format!("{}_pk", catalog.tables[table].name);
    let unique_by = columns.len();
    catalog.indexes.push(FoundIndex {
        table,
        name,
        columns,
        primary: true,
        unique: true,
        constraint: true,
        odd: None,
        unique_by,
        shape: None,
    });
}

/// Adds an index other than the primary key.
fn add_index(catalog: &mut Catalog, table: TableId, row: IndexRow) {
    // An index that is partial or contains an expression does not make its columns unique. It can
    // also use an old id anywhere in its SQL.
    let is_plain = !row.is_partial && row.expression_count == 0;
    let unique = row.is_unique && is_plain;
    let columns = match &row.create_sql {
        Some(sql) if !is_plain => mentioned_columns(catalog, table, sql),
        _ => row.columns,
    };

    // SQLite only numbers the indexes of constraints, so name them after their columns.
    let constraint = row.create_sql.is_none();
    let name = if constraint {
        format!("{}_{}_key", row.table_name, columns.join("_"))
    } else {
        row.index_name
    };
    if let Some(sql) = row.create_sql {
        catalog.define(table, Made::Index, &name, sql);
    }

    let unique_by = if unique { columns.len() } else { 0 };
    catalog.indexes.push(FoundIndex {
        table,
        name,
        columns,
        primary: false,
        unique,
        constraint,
        odd: None,
        unique_by,
        shape: None,
    });
}

/// Lists the table's columns that the SQL of an index mentions.
fn mentioned_columns(catalog: &Catalog, table: TableId, sql: &str) -> Vec<String> {
    let words = tokens(sql);
    let open = words.iter().position(|word| word.is_word("(")).unwrap_or(words.len());

    // SQLite accepts a string as the name of an indexed column, as in `ON t ('a')`. Anywhere else,
    // a string is only a literal.
    let name = |i: usize| {
        if super::index::is_column(&words, i) { words[i].label() } else { words[i].name() }
    };
    let mentioned: Vec<_> = (open..words.len()).filter_map(name).collect();

    let columns = catalog.columns_of(table).map(|column| column.name.clone());
    columns
        .filter(|column| mentioned.iter().any(|word| word.eq_ignore_ascii_case(column)))
        .collect()
}

/// A foreign key. Its names are spelled as in the table's SQL.
#[derive(Default)]
struct ForeignKey {
    name: Option<String>,
    columns: Vec<String>,
    to: String,
    /// Empty if the foreign key points to the primary key.
    to_columns: Vec<String>,
    clauses: String,
}

impl ForeignKey {
    /// Whether both have the same columns, target table and target columns.
    fn links_same_columns(&self, other: &Self) -> bool {
        super::same_names(&self.columns, &other.columns)
            && self.to.eq_ignore_ascii_case(&other.to)
            && super::same_names(&self.to_columns, &other.to_columns)
    }
}

/// Returns the foreign keys of each table, as SQLite reports them. The report is incomplete (it
/// lacks DEFERRABLE, for example), so `name` and `clauses` are left empty.
async fn reported_foreign_keys(
    session: &mut Session,
    table_ids: &TableIds,
) -> Result<BTreeMap<TableId, Vec<ForeignKey>>, Error> {
    // SQLite numbers a table's foreign keys from the last to the first, so `f.id DESC` gives the
    // order of the SQL. Each row is one column, and position 0 begins the next foreign key.
    let mut all = BTreeMap::<TableId, Vec<ForeignKey>>::new();
    for row in
        query_app_tables::<ReferenceRow>(session, REFERENCES, "s.name, f.id DESC, f.seq").await?
    {
        let Some(&table) = table_ids.get(&row.table_name.to_ascii_lowercase()) else {
            continue;
        };
        let of_table = all.entry(table).or_default();
        if row.position == 0 {
            of_table.push(ForeignKey { to: row.to_table, ..ForeignKey::default() });
        }
        if let Some(foreign) = of_table.last_mut() {
            foreign.columns.push(row.from_column);
            foreign.to_columns.extend(row.to_column);
        }
    }
    Ok(all)
}

/// The foreign keys in a table's definition.
fn foreign_keys_in(definition: &Definition) -> Vec<ForeignKey> {
    let mut keys = Vec::new();
    for (columns, clause) in definition.clauses() {
        if let Rule::References { table, columns: to_columns, clauses } = &clause.rule {
            keys.push(ForeignKey {
                name: clause.name.clone(),
                columns,
                to: table.clone(),
                to_columns: to_columns.clone(),
                clauses: clauses.clone(),
            });
        }
    }
    keys
}

/// Whether the foreign keys that we parsed match those that SQLite reports.
fn same_foreign_keys(parsed: &[ForeignKey], reported: &[ForeignKey]) -> bool {
    parsed.len() == reported.len()
        && parsed.iter().zip(reported).all(|(parsed, reported)| parsed.links_same_columns(reported))
}

/// Whether a definition has the same columns as the catalog.
fn has_columns(definition: &Definition, catalog: &Catalog, table: TableId) -> bool {
    definition
        .columns()
        .map(|column| &column.name)
        .eq(catalog.columns_of(table).map(|column| &column.name))
}

/// Adds a table's foreign keys.
fn add_references(
    catalog: &mut Catalog,
    table: TableId,
    foreign: Vec<ForeignKey>,
    table_ids: &TableIds,
    primary_keys: &PrimaryKeys,
) {
    for ForeignKey { name, columns, to, to_columns, clauses } in foreign {
        let Some(&to) = table_ids.get(&to.to_ascii_lowercase()) else { continue };
        let to_columns = match to_columns.is_empty() {
            true => primary_keys.get(&to).cloned().unwrap_or_default(),
            false => to_columns.iter().map(|name| declared_spelling(catalog, to, name)).collect(),
        };
        let columns: Vec<_> =
            columns.iter().map(|name| declared_spelling(catalog, table, name)).collect();

        let default_name = format!("{}_{}_fkey", catalog.tables[table].name, columns.join("_"));
        let name = name.unwrap_or(default_name);
        let cleared = Vec::new();
        catalog.references.push(FoundReference {
            table,
            name,
            columns,
            to,
            to_columns,
            clauses,
            cleared,
        });
    }
}

/// Returns a column's name in the letter case of the table's definition.
fn declared_spelling(catalog: &Catalog, table: TableId, name: &str) -> String {
    let found = catalog.columns_of(table).find(|column| column.name.eq_ignore_ascii_case(name));
    found.map_or(name, |column| &column.name).to_owned()
}

/// Guesses what kind of values a column holds from its declared type, which SQLite does not
/// normally enforce. [`inspect`](super::contents::inspect) later replaces this guess with the kind
/// of the stored values.
fn kind(sql_type: &str) -> Kind {
    let upper = sql_type.to_ascii_uppercase();
    let has = |words: &[&str]| words.iter().any(|word| upper.contains(word));
    if has(&["INT"]) {
        Kind::Integer
    } else if has(&["CHAR", "CLOB", "TEXT", "UID"]) {
        Kind::Text
    } else if has(&["BLOB"]) || upper.is_empty() {
        Kind::Bytes
    } else if has(&["DATE", "TIME"]) {
        Kind::Time
    } else {
        Kind::Other
    }
}

/// Adds each table's triggers to the catalog. If a view, or a trigger of another table, mentions
/// the table, that object is recorded for the table too.
async fn read_triggers_and_views(
    session: &mut Session,
    catalog: &mut Catalog,
    table_ids: &TableIds,
) -> Result<(), Error> {
    for row in session.rows_as(TRIGGERS_AND_VIEWS, &[]).await? {
        let TriggerOrView { is_trigger, name, tbl_name, sql } = row;
        let trigger_table =
            if is_trigger { table_ids.get(&tbl_name.to_ascii_lowercase()).copied() } else { None };
        if let Some(table) = trigger_table {
            catalog.define(table, Made::Trigger, &name, sql.clone());
        }

        let words = tokens(&sql);
        let mentioned = words.iter().filter_map(Token::name);
        let mentioned =
            mentioned.filter_map(|name| table_ids.get(&name.to_ascii_lowercase()).copied());
        let object_kind = if is_trigger { Made::Caller } else { Made::View };
        for table in
            mentioned.filter(|table| Some(*table) != trigger_table).collect::<BTreeSet<_>>()
        {
            catalog.define(table, object_kind, &name, sql.clone());
        }
    }
    Ok(())
}

/// Reads the SQL of indexes, triggers and views again, and updates the plan with it. When the
/// migration copies a table, it recreates these objects from the plan's SQL, so that SQL must be
/// current.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let found = read(session).await?;

    // Record whether an old key that was the rowid has handed the primary key to the new column.
    let key = plan.key();
    let is_new_key = |index: &FoundIndex| index.primary && index.columns == [&*key.new];
    let has_moved = found.column(plan.root(), &key.column.name).is_some()
        && found.indexes_of(plan.root()).any(is_new_key);
    plan.sqlite.has_moved_rowid = has_moved && key.column.is_identity();

    super::following::follow_tables(plan, &found);

    // The migration's own indexes do not belong among the app's definitions.
    let mut ours = Vec::new();
    for index in &plan.indexes {
        ours.extend([plan.twin_name(&index.name), plan.kept_name(&index.name)]);
    }
    ours.extend(plan.order_index().map(|(name, _)| name));

    // Keep the tables' definitions, which describe them without our columns, and replace all
    // others.
    plan.definitions.retain(|definition| definition.what == Made::Table);
    for definition in &found.definitions {
        if definition.what == Made::Table || ours.contains(&definition.name) {
            continue;
        }
        let planned = plan.definition_from(&found, definition);
        plan.definitions.extend(planned);
    }
    Ok(())
}
