//! What the operator says about columns without a foreign key.

use super::columns_of;
use crate::check::UNLINKED;
use crate::engine::{dialect, passes};
use crate::schema::{
    Carrier, Catalog, Column, Declared, Finding, Kind, Plan, Property, Table, words_of,
};
use crate::session::Session;
use crate::{Error, plural, store};

/// Says which columns without a foreign key refer to the migrated table, and which do not.
///
/// Write a column as `table.column` or `schema.table.column`, without quotes.
///
/// # Example
/// ```
/// use idgen_migrate::plan::Links;
///
/// let links = Links::default()
///     .reference("events.post_id")
///     .polymorphic("comments.owner_id", "owner_type", "Post")
///     .dismiss("order_lines.quantity");
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Links {
    /// Each column, with the name and the value of its type column if it is polymorphic.
    declared: Vec<(String, Option<(String, String)>)>,
    dismissed: Vec<String>,
}

impl Links {
    /// Declares that `column` holds ids of the migrated table.
    pub fn reference(mut self, column: &str) -> Self {
        self.declared.push((column.into(), None));
        self
    }

    /// Declares that `column` holds ids of the migrated table in the rows whose `type_column` has
    /// this `value`. Call it once for each value that stands for the table.
    pub fn polymorphic(mut self, column: &str, type_column: &str, value: &str) -> Self {
        self.declared.push((column.into(), Some((type_column.into(), value.into()))));
        self
    }

    /// Declares that `column` holds no ids of the migrated table, even if its values look like them.
    pub fn dismiss(mut self, column: &str) -> Self {
        self.dismissed.push(column.into());
        self
    }

    /// Returns each declared column as its table's number in the catalog, and its name.
    pub(super) fn columns(&self, catalog: &Catalog) -> Result<Vec<(usize, String)>, Error> {
        let each = self.declared.iter().map(|(name, _)| {
            let (table, column) = declarable(catalog, name)?;
            Ok((table, column.name.clone()))
        });
        each.collect()
    }
}

/// Records the declarations and the dismissals in the plan, and adds their findings.
pub(super) async fn record(
    session: &mut Session,
    catalog: &Catalog,
    links: &Links,
    plan: &mut Plan,
) -> Result<(), Error> {
    for name in &links.dismissed {
        dismiss(catalog, plan, name)?;
    }
    for carrier in plan.carriers.clone().iter().skip(1) {
        let is_linked = plan.references.iter().any(|reference| {
            reference.table == carrier.table && reference.columns.contains(&carrier.column.name)
        });
        // A widening copies every value, so it needs to know nothing more about the column.
        if is_linked || plan.widens() {
            continue;
        }
        let when = condition(catalog, links, plan, carrier)?;
        check_types(plan, carrier, when.is_some())?;
        let mixed = match when {
            None => mixed_types(session, catalog, plan, carrier).await?,
            Some(_) => None,
        };
        let zero = zero_is_none(session, plan, carrier).await?;
        let text = store::json(&Declared { when, zero })?;
        plan.set_text(Property::Declared(carrier.table, &carrier.column.name), Some(text));
        // The rows of other types refer to no row here, but they must not be deleted.
        let findings = match mixed {
            Some(finding) => vec![finding],
            None => findings(session, plan, carrier).await?,
        };
        plan.findings.extend(findings);
    }
    Ok(())
}

/// Records in the plan that the column `name` holds no ids of the migrated table.
pub(crate) fn dismiss(catalog: &Catalog, plan: &mut Plan, name: &str) -> Result<(), Error> {
    let (table, column) = only(catalog.all_columns().filter(|(t, c)| is_named(t, c, name)), name)?;
    plan.set(Property::Dismissed(&full_name(table, column)), true);
    Ok(())
}

/// Returns `schema.table.column`, or `table.column` on an engine without schemas.
pub(super) fn full_name(table: &Table, column: &Column) -> String {
    let schema = table.schema.as_ref().map(|schema| format!("{schema}.")).unwrap_or_default();
    format!("{schema}{}.{}", table.name, column.name)
}

/// Compares whole texts, so the names may contain dots.
pub(super) fn is_named(table: &Table, column: &Column, name: &str) -> bool {
    name == full_name(table, column) || name == format!("{}.{}", table.name, column.name)
}

fn declarable<'a>(catalog: &'a Catalog, name: &str) -> Result<(usize, &'a Column), Error> {
    if catalog.unmigratable.iter().any(|(table, column)| is_named(table, column, name)) {
        return Err(Error::Schema(format!(
            "{name} is in a partitioned or system-versioned table, which cannot be migrated; add \
             --accept unlinked, and replace its ids with the pairs from `idgen migrate export`"
        )));
    }
    let all = catalog.columns.iter().map(|(table, column)| (*table, column));
    only(all.filter(|(table, column)| is_named(&catalog.tables[*table], column, name)), name)
}

fn only<T>(mut found: impl Iterator<Item = T>, name: &str) -> Result<T, Error> {
    match (found.next(), found.next()) {
        (Some(column), None) => Ok(column),
        (None, _) => Err(Error::Schema(format!("there is no column {name}; write table.column"))),
        _ => Err(Error::Schema(format!("there are several columns {name}; write schema.{name}"))),
    }
}

/// Collects the type column of a polymorphic reference, and its values.
fn condition(
    catalog: &Catalog,
    links: &Links,
    plan: &Plan,
    carrier: &Carrier,
) -> Result<Option<(Column, Vec<String>)>, Error> {
    let table = &plan.tables[carrier.table];
    let own = links.declared.iter().filter(|(name, _)| is_named(table, &carrier.column, name));
    let own: Vec<_> = own.collect();
    let Some((name, first)) = own.first() else { return Ok(None) };
    let type_name = |when: &Option<(String, String)>| when.clone().map(|(column, _)| column);
    if own.iter().any(|(_, when)| type_name(when) != type_name(first)) {
        let what = "is declared with different type columns; use the same one each time";
        return Err(Error::Schema(format!("{name} {what}")));
    }
    let Some(type_name) = type_name(first) else { return Ok(None) };
    let (number, _) = declarable(catalog, name)?;
    let column = columns_of(catalog, number).find(|column| column.name == type_name);
    let column = column.filter(|_| plan.twin(carrier.table, &type_name) == type_name);
    let column = column.ok_or_else(|| {
        Error::Schema(format!("{} has no column {type_name} that can name a table", table.name))
    })?;
    let values: Vec<_> = own.iter().filter_map(|(_, when)| Some(when.clone()?.1)).collect();
    let is_wrong = |value: &&String| column.kind == Kind::Integer && value.parse::<i64>().is_err();
    if let Some(value) = values.iter().find(is_wrong) {
        return Err(Error::Schema(format!("{type_name} holds integers, and '{value}' is none")));
    }
    Ok(Some((column.clone(), values)))
}

fn check_types(plan: &Plan, carrier: &Carrier, is_polymorphic: bool) -> Result<(), Error> {
    let sql = dialect(plan.engine);
    let (key, column) = (&plan.key().column, &carrier.column);
    let name = format!("{}.{}", plan.tables[carrier.table].name, column.name);
    let new = sql.new_column(&plan.target, "");
    let fault = if is_polymorphic && is_referenced(plan, carrier) {
        "is polymorphic, but a foreign key points to it; drop that foreign key".into()
    } else if !sql.facts().enforces_types {
        return Ok(());
    } else if column.kind != key.kind {
        format!(
            "is of type {}, but the key is of type {}; change the column's type first",
            column.sql_type, key.sql_type
        )
    } else if is_polymorphic && column.kind != new.kind {
        format!(
            "is polymorphic, and the ids of other tables, of type {}, do not fit a new column of \
             type {}; choose another --to, or first move its references to {} into a column of their own",
            column.sql_type,
            new.sql_type,
            plan.root().name
        )
    } else {
        return Ok(());
    };
    Err(Error::Schema(format!("{name} {fault}")))
}

/// Stops the plan if a column that is declared for all its rows has a type column with several values.
/// The ids of other tables would be taken for ids of this one.
async fn mixed_types(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    carrier: &Carrier,
) -> Result<Option<Finding>, Error> {
    let (sql, table, column) = (dialect(plan.engine), &plan.tables[carrier.table], &carrier.column);
    let (number, _) = declarable(catalog, &full_name(table, column))?;
    let Some(types) = type_column(&words_of(&column.name), columns_of(catalog, number)) else {
        return Ok(None);
    };
    let query = format!(
        "SELECT count(*) FROM (SELECT DISTINCT {} FROM {} WHERE {} IS NOT NULL) types",
        sql.quote(&types.name),
        sql.table(plan, carrier.table),
        sql.quote(&column.name)
    );
    let count = session.number(&query, &[]).await?;
    let (name, types, root) =
        (format!("{}.{}", table.name, column.name), &types.name, &plan.root().name);
    Ok((count > 1).then(|| Finding::stop(UNLINKED, format!(
        "{name} is declared for all its rows, but {types} has {count} values: ids of other tables \
         would be replaced as if they were ids of {root}; declare it as {name}:{types}=VALUE, or \
         accept this if every row refers to {root}"
    ))))
}

fn is_referenced(plan: &Plan, carrier: &Carrier) -> bool {
    plan.references.iter().any(|reference| {
        reference.to == carrier.table && reference.to_columns.contains(&carrier.column.name)
    })
}

/// Whether 0 in this column can stand for no row, as it does in many schemas without foreign keys.
async fn zero_is_none(
    session: &mut Session,
    plan: &Plan,
    carrier: &Carrier,
) -> Result<bool, Error> {
    let (sql, key) = (dialect(plan.engine), &plan.key().column);
    if key.kind != Kind::Integer || plan.target.is_uuid() || is_referenced(plan, carrier) {
        return Ok(false);
    }
    let query =
        format!("SELECT count(*) FROM {} WHERE {} = 0", sql.table(plan, 0), sql.quote(&key.name));
    Ok(session.number(&query, &[]).await? == 0)
}

async fn findings(
    session: &mut Session,
    plan: &Plan,
    carrier: &Carrier,
) -> Result<Vec<Finding>, Error> {
    let sql = dialect(plan.engine);
    let cell = |column: &str| format!("c.{}", sql.quote(column));
    let passes = passes(plan, carrier, &cell, &carrier.column.name);
    let query = format!(
        "SELECT count(*) FROM {} c WHERE {old} IS NOT NULL{} AND NOT EXISTS (SELECT 1 FROM {} p WHERE p.{} = {old})",
        sql.table(plan, carrier.table),
        passes.map(|passes| format!(" AND NOT {passes}")).unwrap_or_default(),
        sql.table(plan, 0),
        sql.quote(&plan.key().column.name),
        old = cell(&carrier.column.name)
    );
    let count = session.number(&query, &[]).await?;
    let (table, column, root) =
        (&plan.tables[carrier.table].name, &carrier.column.name, &plan.root().name);
    let mut findings = vec![Finding::care(format!(
        "{table}.{column} is a declared reference: from the phase constrained until the old ids \
         are dropped, triggers refuse a reference to a missing row, so write the row of {root} first"
    ))];
    if count > 0 {
        findings.push(Finding::care(format!(
            "{} of {table} {} to no row of {root} through {column}: clear these references, or \
             delete the rows, before the phase backfilled",
            plural::rows(count),
            plural::form(count, "refers", "refer")
        )));
    }
    Ok(findings)
}

/// If a column looks like a polymorphic reference, returns the column that names the referenced
/// table. Examples are `owner_id` with `owner_type` in Rails and Laravel, and `object_id` with
/// `content_type_id` in Django.
pub(super) fn type_column<'a>(
    words: &[String],
    mut siblings: impl Iterator<Item = &'a Column>,
) -> Option<&'a Column> {
    let name = words.concat();
    let stem = name.strip_suffix("id").filter(|stem| !stem.is_empty())?;
    siblings.find(|column| {
        let other = words_of(&column.name).concat();
        other.strip_suffix("type") == Some(stem) || (stem == "object" && other == "contenttypeid")
    })
}
