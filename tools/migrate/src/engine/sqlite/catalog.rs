//! Reads the schema from SQLite.
//!
//! We parse each table's SQL ourselves, and compare the result with the columns and foreign keys
//! that SQLite reports.
//!
//! **Invariant:** the catalog keeps a table's SQL only if the two agree. If they do not, the
//! catalog has only SQLite's report of that table. A migration that involves the table then stops
//! with an error, but other migrations are not affected.

use std::collections::{BTreeMap, BTreeSet};

use super::definition::{Definition, Rule};
use super::parser::parse;
use super::tokens::tokens;
use crate::Error;
use crate::engine::tokens::Token;
use crate::schema::{
    self, Catalog, Column, FoundIndex, Index, Kind, Made, Plan, Property, Reference, Table,
};
use crate::session::{Row, Session};

/// An SQL condition that selects the app's tables. Virtual tables are left out, because their
/// modules may be available only inside the app.
const OWN: &str = "s.type = 'table' AND s.name NOT LIKE 'sqlite\\_%' ESCAPE '\\' \
    AND s.name NOT LIKE 'idgen\\_migrate\\_%' ESCAPE '\\' AND s.sql NOT LIKE 'CREATE VIRTUAL%'";

const TABLES: &str = "SELECT s.name, s.sql FROM sqlite_schema s";

const COLUMNS: &str = "SELECT s.name, x.name, x.type, x.\"notnull\", x.dflt_value, x.pk \
    FROM sqlite_schema s, pragma_table_xinfo(s.name) x";

const INDEXES: &str = "
SELECT s.name, l.name, l.\"unique\", l.origin, l.partial, i.sql,
    (SELECT json_group_array(name) FROM (SELECT x.name FROM pragma_index_xinfo(l.name) x WHERE x.key = 1 ORDER BY x.seqno)
        WHERE name IS NOT NULL),
    (SELECT count(*) FROM pragma_index_xinfo(l.name) x WHERE x.key = 1 AND x.name IS NULL)
FROM sqlite_schema s, pragma_index_list(s.name) l LEFT JOIN sqlite_schema i ON i.type = 'index' AND i.name = l.name";

/// Lists the columns of all foreign keys. The caller sorts them into the order that they have in
/// the table's SQL.
const REFERENCES: &str = "SELECT s.name, f.seq, f.\"table\", f.\"from\", f.\"to\" \
    FROM sqlite_schema s, pragma_foreign_key_list(s.name) f";

const OTHERS: &str = "
SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE type IN ('trigger', 'view')
    AND name NOT LIKE 'idgen\\_migrate\\_%' ESCAPE '\\' ORDER BY type, name";

/// Maps a table's name, in lower case, to its index in the catalog.
type Known = BTreeMap<String, usize>;

pub(super) async fn read(session: &mut Session) -> Result<Catalog, Error> {
    let mut catalog = Catalog::default();
    let mut texts = Vec::new();
    for row in query_app_tables(session, TABLES, "s.name").await? {
        catalog.tables.push(Table::new(None, row.text(0)?));
        texts.push(row.text(1)?);
    }
    let named = catalog.tables.iter().enumerate();
    let known: Known = named.map(|(i, table)| (table.name.to_ascii_lowercase(), i)).collect();
    let keys = columns(session, &mut catalog, &known).await?;
    indexes(session, &mut catalog, &known, &keys).await?;
    let mut listed = listed(session, &known).await?;
    for (table, sql) in texts.into_iter().enumerate() {
        let listed = std::mem::take(&mut listed[table]);
        let read = parse(&sql).ok().filter(|read| has_columns(read, &catalog, table));
        let written = read.as_ref().map(written).filter(|written| same(written, &listed));
        if written.is_some() {
            let name = catalog.tables[table].name.clone();
            catalog.define(table, Made::Table, &name, sql);
        }
        references(&mut catalog, table, written.unwrap_or(listed), &known, &keys);
    }
    others(session, &mut catalog, &known).await?;
    Ok(catalog)
}

/// Runs `query`, restricted to the app's own tables and sorted by `order`.
async fn query_app_tables(
    session: &mut Session,
    query: &str,
    order: &str,
) -> Result<Vec<Row>, Error> {
    session.rows(&format!("{query} WHERE {OWN} ORDER BY {order}"), &[]).await
}

/// Adds the columns. Returns the columns of each table's primary key, in order.
async fn columns(
    session: &mut Session,
    catalog: &mut Catalog,
    known: &Known,
) -> Result<Vec<Vec<String>>, Error> {
    let mut keys = vec![BTreeMap::new(); known.len()];
    for row in query_app_tables(session, COLUMNS, "s.name, x.cid").await? {
        let Some(&table) = known.get(&row.text(0)?.to_ascii_lowercase()) else { continue };
        let (name, sql_type, place) = (row.text(1)?, row.text(2)?, row.integer(5)?);
        if place > 0 {
            keys[table].insert(place, name.clone());
        }
        let kind = kind(&sql_type);
        // Treat every column of a primary key as NOT NULL. SQLite itself allows NULL in most
        // primary keys, because of an old bug that it keeps for compatibility.
        let nullable = row.integer(3)? == 0 && place == 0;
        let column =
            Column { name, sql_type, base: None, kind, nullable, default: row.optional(4) };
        catalog.columns.push((table, column));
    }
    Ok(keys.into_iter().map(|key| key.into_values().collect()).collect())
}

async fn indexes(
    session: &mut Session,
    catalog: &mut Catalog,
    known: &Known,
    keys: &[Vec<String>],
) -> Result<(), Error> {
    let mut found = Vec::new();
    for row in query_app_tables(session, INDEXES, "s.name, l.seq DESC").await? {
        if let Some(&table) = known.get(&row.text(0)?.to_ascii_lowercase()) {
            found.push((table, row.text(3)? == "pk", row));
        }
    }
    let indexed: BTreeSet<_> = found.iter().filter(|index| index.1).map(|index| index.0).collect();
    for (table, key) in keys.iter().enumerate().filter(|(_, key)| !key.is_empty()) {
        primary_key(catalog, table, key.clone(), indexed.contains(&table));
    }
    for (table, _, row) in found.iter().filter(|index| !index.1) {
        index(catalog, *table, row)?;
    }
    Ok(())
}

/// Adds the primary key as an index, and marks a key that is the rowid.
///
/// A key that consists of one INTEGER column is normally the rowid. The exception is a key declared
/// as `INTEGER PRIMARY KEY DESC`. To tell the two apart, the caller passes `indexed`: whether
/// SQLite has an index for the key. A rowid never has one.
fn primary_key(catalog: &mut Catalog, table: usize, columns: Vec<String>, indexed: bool) {
    if let [only] = columns.as_slice() {
        let of_key =
            |(number, column): &&mut (usize, Column)| *number == table && column.name == *only;
        if let Some((_, column)) = catalog.columns.iter_mut().find(of_key)
            && column.sql_type.eq_ignore_ascii_case("INTEGER")
            && !indexed
        {
            column.default = Some("identity".into());
        }
    }
    let name = format!("{}_pk", catalog.tables[table].name);
    let unique_by = columns.len();
    let index = Index { table, name, columns, primary: true, unique: true, constraint: true };
    catalog.indexes.push(FoundIndex { index, odd: None, unique_by, shape: None });
}

fn index(catalog: &mut Catalog, table: usize, row: &Row) -> Result<(), Error> {
    let mut columns = row.texts(6)?;
    let sql = row.optional(5);
    // An index is not `whole` if it is partial or contains an expression. It then does not make its
    // columns unique. It can also use an old id anywhere in its SQL, so collect every column that
    // the SQL mentions.
    let whole = row.integer(4)? == 0 && row.integer(7)? == 0;
    if let Some(sql) = sql.as_ref().filter(|_| !whole) {
        let words = tokens(sql);
        let open = words.iter().position(|word| word.is_word("(")).unwrap_or(words.len());
        // SQLite accepts a string as the name of an indexed column, as in `ON t ('a')`. Anywhere
        // else, a string is only a literal.
        let name = |i: usize| match super::index::is_column(&words, i) {
            true => words[i].label(),
            false => words[i].name(),
        };
        let named: Vec<_> = (open..words.len()).filter_map(name).collect();
        let mentioned = catalog
            .columns_of(table)
            .map(|column| &column.name)
            .filter(|column| named.iter().any(|word| word.eq_ignore_ascii_case(column)));
        columns = mentioned.cloned().collect();
    }
    let name = match &sql {
        Some(_) => row.text(1)?,
        None => format!("{}_{}_key", row.text(0)?, columns.join("_")),
    };
    let index = Index {
        table,
        name: name.clone(),
        columns,
        primary: false,
        unique: row.integer(2)? == 1 && whole,
        constraint: sql.is_none(),
    };
    let unique_by = if index.unique { index.columns.len() } else { 0 };
    catalog.indexes.push(FoundIndex { index, odd: None, unique_by, shape: None });
    if let Some(sql) = sql {
        catalog.define(table, Made::Index, &name, sql);
    }
    Ok(())
}

/// A foreign key. Its names are spelled as in the table's SQL.
struct Foreign {
    name: Option<String>,
    columns: Vec<String>,
    to: String,
    /// Empty if the foreign key points to the primary key.
    to_columns: Vec<String>,
    clauses: String,
}

/// Returns the foreign keys of each table, as SQLite reports them. The report is incomplete (it
/// lacks DEFERRABLE, for example), so `name` and `clauses` are left empty.
async fn listed(session: &mut Session, known: &Known) -> Result<Vec<Vec<Foreign>>, Error> {
    let mut all: Vec<_> = known.iter().map(|_| Vec::<Foreign>::new()).collect();
    for row in query_app_tables(session, REFERENCES, "s.name, f.id DESC, f.seq").await? {
        let Some(&table) = known.get(&row.text(0)?.to_ascii_lowercase()) else { continue };
        if row.integer(1)? == 0 {
            let (columns, to_columns, clauses) = (Vec::new(), Vec::new(), String::new());
            all[table].push(Foreign { name: None, columns, to: row.text(2)?, to_columns, clauses });
        }
        if let Some(foreign) = all[table].last_mut() {
            foreign.columns.push(row.text(3)?);
            foreign.to_columns.extend(row.optional(4));
        }
    }
    Ok(all)
}

/// The foreign keys in a table's definition.
fn written(definition: &Definition) -> Vec<Foreign> {
    let foreign = |(columns, clause): (Vec<String>, &super::definition::Clause)| match &clause.rule
    {
        Rule::References { table, columns: to_columns, clauses } => Some(Foreign {
            name: clause.name.clone(),
            columns,
            to: table.clone(),
            to_columns: to_columns.clone(),
            clauses: clauses.clone(),
        }),
        _ => None,
    };
    definition.clauses().filter_map(foreign).collect()
}

/// Whether the foreign keys that we parsed (`written`) match those that SQLite reports (`listed`).
/// Only their columns, target tables and target columns are compared.
fn same(written: &[Foreign], listed: &[Foreign]) -> bool {
    let names = |one: &[String], others: &[String]| super::same_names(one, others);
    let are_equal = |(one, other): (&Foreign, &Foreign)| {
        names(&one.columns, &other.columns)
            && one.to.eq_ignore_ascii_case(&other.to)
            && names(&one.to_columns, &other.to_columns)
    };
    written.len() == listed.len() && written.iter().zip(listed).all(are_equal)
}

/// Whether a definition has the same columns as the catalog.
fn has_columns(definition: &Definition, catalog: &Catalog, table: usize) -> bool {
    definition.columns().map(|it| &it.name).eq(catalog.columns_of(table).map(|it| &it.name))
}

fn references(
    catalog: &mut Catalog,
    table: usize,
    foreign: Vec<Foreign>,
    known: &Known,
    keys: &[Vec<String>],
) {
    for Foreign { name, columns, to, to_columns, clauses } in foreign {
        let Some(&to) = known.get(&to.to_ascii_lowercase()) else { continue };
        let to_columns = match to_columns.is_empty() {
            true => keys[to].clone(),
            false => to_columns.iter().map(|name| spelled(catalog, to, name)).collect(),
        };
        let columns: Vec<_> = columns.iter().map(|name| spelled(catalog, table, name)).collect();
        let made_up = format!("{}_{}_fkey", catalog.tables[table].name, columns.join("_"));
        let name = name.unwrap_or(made_up);
        let cleared = Vec::new();
        catalog.references.push(Reference {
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
fn spelled(catalog: &Catalog, table: usize, name: &str) -> String {
    let found = catalog.columns_of(table).find(|column| column.name.eq_ignore_ascii_case(name));
    found.map_or(name, |column| &column.name).to_owned()
}

/// Guesses what kind of values a column holds from its declared type, which SQLite does not
/// normally enforce. [`inspect`](super::contents::inspect) later replaces this guess with the kind
/// of the stored values.
fn kind(sql_type: &str) -> Kind {
    let upper = sql_type.to_ascii_uppercase();
    let has = |words: &[&str]| words.iter().any(|word| upper.contains(word));
    match () {
        () if has(&["INT"]) => Kind::Integer,
        () if has(&["CHAR", "CLOB", "TEXT", "UID"]) => Kind::Text,
        () if has(&["BLOB"]) || upper.is_empty() => Kind::Bytes,
        () if has(&["DATE", "TIME"]) => Kind::Time,
        () => Kind::Other,
    }
}

/// Adds each table's triggers to the catalog. If a view, or a trigger of another table, mentions
/// the table, that object is recorded for the table too.
async fn others(session: &mut Session, catalog: &mut Catalog, known: &Known) -> Result<(), Error> {
    for row in session.rows(OTHERS, &[]).await? {
        let (kind, name, on, sql) = (row.text(0)?, row.text(1)?, row.text(2)?, row.text(3)?);
        let is_trigger = kind == "trigger";
        let own = known.get(&on.to_ascii_lowercase()).copied().filter(|_| is_trigger);
        if let Some(table) = own {
            catalog.define(table, Made::Trigger, &name, sql.clone());
        }
        let words = tokens(&sql);
        let named = words.iter().filter_map(Token::name);
        let named = named.filter_map(|name| known.get(&name.to_ascii_lowercase()).copied());
        let made = if is_trigger { Made::Caller } else { Made::View };
        for table in named.filter(|table| Some(*table) != own).collect::<BTreeSet<_>>() {
            catalog.define(table, made, &name, sql.clone());
        }
    }
    Ok(())
}

/// Reads the SQL of indexes, triggers and views again, and updates the plan with it. When the
/// migration copies a table, it recreates these objects from the plan's SQL, so that SQL must be
/// current.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let found = read(session).await?;
    let key = plan.key();
    let is_new_key = |found: &FoundIndex| found.index.primary && found.index.columns == [&*key.new];
    let has_moved = found.column(plan.root(), &key.column.name).is_some()
        && found.indexes_of(plan.root()).any(is_new_key);
    plan.set(Property::RowidMoved, has_moved && key.column.is_identity());

    super::following::follow_tables(plan, &found);
    let twins = plan.indexes.iter();
    let mut ours: Vec<_> =
        twins.flat_map(|i| [plan.twin_name(&i.name), plan.kept_name(&i.name)]).collect();
    ours.extend(plan.order_index().map(|(name, _)| name));
    plan.definitions.retain(|definition| definition.what == Made::Table);
    for definition in
        found.definitions.into_iter().filter(|definition| definition.what != Made::Table)
    {
        let name = &found.tables[definition.table].name;
        let table = plan.tables.iter().position(|table| table.name == *name);
        if let Some(table) = table.filter(|_| !ours.contains(&definition.name)) {
            plan.definitions.push(schema::Definition { table, ..definition });
        }
    }
    Ok(())
}
