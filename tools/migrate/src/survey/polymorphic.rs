//! Finds the type column of a polymorphic reference, and the table that each type stands for.
//!
//! Serial ids of different tables overlap, so the ids cannot tell the types apart. Only a type's
//! name can. If the name says nothing, the operator must decide.

use serde::Deserialize;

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

    // The name may go on after `id`, as it does when an earlier migration has made it `owner_id_new`.
    let ends = ["uuid", "id", "pk"].into_iter().flat_map(|word| name.match_indices(word));
    let mut stems = ends.map(|(end, _)| &name[..end]).filter(|stem| !stem.is_empty());
    stems.find_map(|stem| {
        // Django pairs `object_id` with `content_type_id`, and `target_object_id` with
        // `target_content_type_id`.
        let django = format!("{}contenttypeid", stem.trim_end_matches("object"));
        catalog.all_columns_of(table).find(|other| {
            let other = words_of(&other.name).concat();
            other.strip_suffix("type") == Some(stem) || other == django
        })
    })
}

/// Returns the type column that belongs to `column` by its name, or else a guessed one.
pub(super) async fn find_type_column<'a>(
    session: &mut Session,
    catalog: &'a Catalog,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Result<Option<&'a Column>, Error> {
    if let Some(named) = type_column(catalog, table, column) {
        return Ok(Some(named));
    }
    let guessed = guess_type_column(session, catalog, plan, table, column).await?;
    Ok(guessed.map(|(found, _)| found))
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

    let columns: Vec<_> = catalog.all_columns_of(table).collect();
    // A type column that belongs to some column by its name is no candidate.
    let taken: Vec<_> =
        columns.iter().filter_map(|other| type_column(catalog, table, other)).collect();
    for other in
        columns.into_iter().filter(|other| other.name != column.name && !taken.contains(other))
    {
        if words_of(&other.name).iter().any(|word| TYPE_WORDS.contains(&word.as_str())) {
            let all = read_types(session, catalog, plan, table, other, "1 = 1").await?;
            if let Some(found) = all.into_iter().find(|found| found.meaning == Meaning::Migrated) {
                return Ok(Some((other, found)));
            }
        }
    }
    Ok(None)
}

/// A row of the query in [`read_types`].
#[derive(Deserialize)]
struct TypeRow {
    type_value: Option<String>,
    /// These two are NULL unless the value is a content type of Django.
    app_label: Option<String>,
    model: Option<String>,
}

/// Lists the values of a type column in the rows that meet the SQL condition `among`. This reads
/// the whole column, because a sample would miss a rare or a recent type.
pub(super) async fn read_types(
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
        "SELECT {value} AS type_value, {app_and_model} \
         FROM (SELECT DISTINCT {cell} AS v FROM {table} c WHERE {among} LIMIT {MOST_TYPES}) s \
         ORDER BY s.v",
        value = sql.read("s.v", Kind::Other),
        app_and_model = content_type(catalog, plan, table, column)
            .unwrap_or("NULL AS app_label, NULL AS model".into()),
        table = sql.name_of(table),
    );

    let found = session.rows_as::<TypeRow>(&query, &[]).await?.into_iter().map(|row| {
        let value = row.type_value;
        let model = row.app_label.zip(row.model).map(|(app, model)| format!("{app}.{model}"));

        let class = model.as_deref().or(value.as_deref()).unwrap_or("");
        let meaning = meaning(catalog, plan, class);

        let rows = match &value {
            Some(value) => format!("{among} AND {cell} = {}", type_constant(plan, column, value)),
            None => format!("{among} AND {cell} IS NULL"),
        };
        Type { value, model, meaning, rows }
    });
    Ok(found.collect())
}

/// Reads the type `value`, whose rows `condition` selects. Returns `None` if there is no such row.
pub(super) async fn read_type(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    table: &Table,
    (column, value): (&Column, &str),
    condition: &str,
) -> Result<Option<Type>, Error> {
    match read_types(session, catalog, plan, table, column, condition).await {
        Ok(found) => Ok(found.into_iter().next()),
        Err(error) if error.is_invalid_text() => Err(Error::Schema(format!(
            "{name} is of type {sql_type}, which has no value '{value}'; check its spelling",
            name = column.name,
            sql_type = column.sql_type
        ))),
        Err(error) => Err(error),
    }
}

/// If a type column refers to Django's content types, returns SQL for the app and the model of the
/// value `s.v`.
fn content_type(catalog: &Catalog, plan: &Plan, table: &Table, column: &Column) -> Option<String> {
    let sql = dialect(plan.engine);
    let reference = catalog.references.iter().find(|key| {
        key.columns == [column.name.as_str()] && catalog.tables[key.table].is_same(table)
    })?;

    let to = &catalog.tables[reference.to];
    let names = ["app_label", "model"];
    let has_column = |name: &&str| catalog.all_columns_of(to).any(|other| other.name == *name);
    if column.kind != Kind::Integer || !names.iter().all(has_column) {
        return None;
    }

    let from = sql.name_of(to);
    let key = sql.quote(reference.to_columns.first()?);
    let read = |name| format!("(SELECT t.{name} FROM {from} t WHERE t.{key} = s.v) AS {name}");
    Some(names.map(read).join(", "))
}

/// Finds the table that the name of a class stands for.
fn meaning(catalog: &Catalog, plan: &Plan, class: &str) -> Meaning {
    let has_migrated_key = |table: &Table| {
        table.is_same(plan.root())
            || plan.carriers.iter().any(|carrier| {
                // From `swapped` on, the primary key is on the new column.
                let new = Column { name: carrier.new.clone(), ..carrier.column.clone() };
                plan.tables[carrier.table].is_same(table)
                    && [&carrier.column, &new].iter().any(|key| catalog.is_primary_key(table, key))
            })
    };

    let (migrated, others): (Vec<_>, Vec<_>) = tables_of_class(class, &catalog.tables)
        .into_iter()
        .partition(|table| has_migrated_key(table));
    match (migrated.first(), others.first()) {
        (Some(_), None) => Meaning::Migrated,
        (None, Some(table)) => Meaning::Other(table.name.clone()),
        _ => Meaning::Unknown,
    }
}
