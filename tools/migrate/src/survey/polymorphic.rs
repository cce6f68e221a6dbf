//! Finds the type column of a polymorphic reference, and the table that each type stands for.
//!
//! Serial ids of different tables overlap, so the ids cannot tell the types apart. Only a type's
//! name can. If the name says nothing, the operator must decide.

use super::naming::{is_named_after, tables_of_class};
use crate::Error;
use crate::engine::{dialect, type_constant};
use crate::schema::{Catalog, Column, Kind, Plan, Table, words_of};
use crate::session::Session;

/// How many values of a type column are read.
const MOST_TYPES: usize = 1_000;

/// The words by which a column's name says that it may hold the names of tables.
const TYPE_WORDS: [&str; 6] = ["type", "kind", "class", "model", "table", "entity"];

/// The table that a type stands for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Meaning {
    /// The migrated table, or a table that shares its key.
    Migrated,
    /// The table with this name.
    Other(String),
    Unknown,
}

/// One value of a type column.
pub(super) struct Type {
    /// `None` for NULL.
    pub(super) value: Option<String>,
    /// The app and the model, if the value is a content type of Django.
    pub(super) model: Option<String>,
    pub(super) meaning: Meaning,
    /// An SQL condition for the rows of this type. Their table has the alias `c`.
    pub(super) rows: String,
}

/// Returns the type column that belongs to `column` by its name. Examples are `owner_id` with
/// `owner_type` in Rails and Laravel, and `object_id` with `content_type_id` in Django.
pub(super) fn type_column<'a>(
    catalog: &'a Catalog,
    table: &Table,
    column: &Column,
) -> Option<&'a Column> {
    let name = words_of(&column.name).concat();
    let stem = ["uuid", "id", "pk"].iter().find_map(|ending| name.strip_suffix(ending));
    let stem = stem.filter(|stem| !stem.is_empty())?;
    let django = format!("{}contenttypeid", stem.trim_end_matches("object"));
    siblings(catalog, table).find(|other| {
        let other = words_of(&other.name).concat();
        other.strip_suffix("type") == Some(stem) || other == django
    })
}

/// Looks for a type column with a looser name, such as `type` or `model_name`. One of its values
/// must name the migrated table. Returns the column and that type.
///
/// The result is a guess: such a column may describe another reference, or the row itself.
pub(super) async fn guess_type_column<'a>(
    session: &mut Session,
    catalog: &'a Catalog,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Result<Option<(&'a Column, Type)>, Error> {
    let root = plan.root();
    if table.is_same(root) || is_named_after(&column.name, &root.name, &plan.key().column.name) {
        return Ok(None);
    }
    let columns: Vec<_> = siblings(catalog, table).collect();
    let taken: Vec<_> = columns.iter().filter_map(|it| type_column(catalog, table, it)).collect();
    for other in columns.into_iter().filter(|it| it.name != column.name && !taken.contains(it)) {
        if words_of(&other.name).iter().any(|word| TYPE_WORDS.contains(&word.as_str())) {
            let all = types(session, catalog, plan, table, other, "1 = 1").await?;
            if let Some(found) = all.into_iter().find(|it| it.meaning == Meaning::Migrated) {
                return Ok(Some((other, found)));
            }
        }
    }
    Ok(None)
}

/// Lists the values of a type column in the rows that meet the SQL condition `among`. This reads
/// the whole column, because a sample would miss a rare or a recent type.
pub(super) async fn types(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    table: &Table,
    column: &Column,
    among: &str,
) -> Result<Vec<Type>, Error> {
    let sql = dialect(plan.engine);
    let cell = format!("c.{}", sql.quote(&column.name));
    // Other types, such as JSON, may have no equality.
    let cell = match column.kind {
        Kind::Integer | Kind::Text => cell,
        _ => sql.read(&cell, Kind::Other),
    };
    let query = format!(
        "SELECT {}, {} FROM (SELECT DISTINCT {cell} AS v FROM {} c WHERE {among} LIMIT {MOST_TYPES}) s ORDER BY s.v",
        sql.read("s.v", Kind::Other),
        content_type(catalog, plan, table, column).unwrap_or("NULL, NULL".into()),
        sql.name_of(table),
    );
    let found = session.rows(&query, &[]).await?.into_iter().map(|row| {
        let value = row.optional(0);
        let model = row.optional(1).zip(row.optional(2)).map(|(app, it)| format!("{app}.{it}"));
        let meaning = meaning(catalog, plan, model.as_deref().or(value.as_deref()).unwrap_or(""));
        let rows = match &value {
            Some(value) => format!("{among} AND {cell} = {}", type_constant(plan, column, value)),
            None => format!("{among} AND {cell} IS NULL"),
        };
        Type { value, model, meaning, rows }
    });
    Ok(found.collect())
}

/// If a type column refers to Django's content types, returns SQL for the app and the model of the
/// value `s.v`.
fn content_type(catalog: &Catalog, plan: &Plan, table: &Table, column: &Column) -> Option<String> {
    let sql = dialect(plan.engine);
    let reference = catalog.references.iter().find(|it| {
        it.columns == [column.name.as_str()] && catalog.tables[it.table].is_same(table)
    })?;
    let (to, key) = (&catalog.tables[reference.to], sql.quote(reference.to_columns.first()?));
    let from = sql.name_of(to);
    let read = |name: &str| {
        let exists =
            column.kind == Kind::Integer && siblings(catalog, to).any(|it| it.name == name);
        exists.then(|| format!("(SELECT t.{name} FROM {from} t WHERE t.{key} = s.v)"))
    };
    Some(format!("{}, {}", read("app_label")?, read("model")?))
}

fn meaning(catalog: &Catalog, plan: &Plan, class: &str) -> Meaning {
    let has_migrated_key = |table: &Table| {
        table.is_same(plan.root())
            || plan.carriers.iter().any(|carrier| {
                plan.tables[carrier.table].is_same(table)
                    && catalog.is_primary_key(table, &carrier.column)
            })
    };
    let (migrated, others): (Vec<_>, Vec<_>) =
        tables_of_class(class, &catalog.tables).into_iter().partition(|it| has_migrated_key(it));
    match (migrated.first(), others.first()) {
        (Some(_), None) => Meaning::Migrated,
        (None, Some(table)) => Meaning::Other(table.name.clone()),
        _ => Meaning::Unknown,
    }
}

fn siblings<'a>(catalog: &'a Catalog, table: &Table) -> impl Iterator<Item = &'a Column> {
    catalog.all_columns().filter(|(other, _)| other.is_same(table)).map(|(_, column)| column)
}
