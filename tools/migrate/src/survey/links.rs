//! Lets the operator say which columns without a foreign key refer to the migrated table. The
//! catalog cannot show that, and such columns would otherwise keep their old ids.
//!
//! The operator *declares* a column that the migration is to change. Any other gets a `Role`.

use super::column_names::{exactly_one, full_name, has_name};
use super::polymorphic::{Meaning, find_type_column, read_type, read_types};
use super::sample::is_text;
use super::{roles, text_references};
use crate::check::TYPES;
use crate::engine::{dialect, keeps_value_condition, type_constant};
use crate::schema::{
    Carrier, Catalog, Column, DECLARED, Declared, Finding, Kind, Plan, ROOT, Risk, Role, TableId,
};
use crate::session::Session;
use crate::{Error, plural};

/// The advice for a column with ids of rows that no longer exist, and so get no new id.
pub(crate) const HISTORY_ADVICE: &str = "a history table that must keep such ids needs --keep-old-ids and a \
    second column instead (docs/guides/migration/references.md#history-tables)";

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
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct Links {
    declared: Vec<Declaration>,
    roles: Vec<(String, Role)>,
}

/// A column that the operator has declared, under the name that the operator has written.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Declaration {
    column: String,
    /// Which rows refer to the migrated table, if the column is polymorphic.
    of_type: Option<DeclaredType>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct DeclaredType {
    type_column: String,
    value: String,
}

impl Declaration {
    fn type_column(&self) -> Option<&str> {
        self.of_type.as_ref().map(|of_type| of_type.type_column.as_str())
    }
}

impl Links {
    /// Declares that `column` holds ids of the migrated table.
    pub fn reference(mut self, column: &str) -> Self {
        self.declared.push(Declaration { column: column.into(), of_type: None });
        self
    }

    /// Declares that `column` holds ids of the migrated table in the rows whose `type_column` has
    /// this `value`. Call it once for each value that stands for the table.
    pub fn polymorphic(mut self, column: &str, type_column: &str, value: &str) -> Self {
        let of_type = DeclaredType { type_column: type_column.into(), value: value.into() };
        self.declared.push(Declaration { column: column.into(), of_type: Some(of_type) });
        self
    }

    /// Declares that `column` holds no ids of the migrated table, even if its values look like them.
    /// For one type of a polymorphic column, write `table.column:type_column=value`.
    pub fn dismiss(self, column: &str) -> Self {
        self.role(column, Role::NoIds)
    }

    /// Declares what a column holds that stays outside the migration. Write it as for
    /// [`dismiss`](Self::dismiss).
    pub fn role(mut self, column: &str, role: Role) -> Self {
        self.roles.push((column.into(), role));
        self
    }

    /// Returns each declared column as its table's id in the catalog, and its name.
    pub(super) fn columns(&self, catalog: &Catalog) -> Result<Vec<(TableId, String)>, Error> {
        let each = self.declared.iter().map(|declaration| {
            let (table, column) = find_declarable_column(catalog, &declaration.column)?;
            Ok((table, column.name.clone()))
        });
        each.collect()
    }
}

/// Records the declarations and the roles in the plan, and adds their findings.
pub(super) async fn record(
    session: &mut Session,
    catalog: &Catalog,
    links: &Links,
    plan: &mut Plan,
) -> Result<(), Error> {
    for (name, role) in &links.roles {
        roles::declare(session, catalog, plan, name, *role).await?;
    }

    // Skip the key. Any other column without a foreign key is in the plan because it was declared.
    for carrier in plan.carriers.clone().iter().skip(1) {
        let has_foreign_key = plan.references_through(carrier).next().is_some();
        // A widening copies every value, so it needs to know nothing more about the column.
        if has_foreign_key || plan.widens() || plan.declared(carrier).is_some() {
            continue;
        }

        let when = declared_type_condition(catalog, links, plan, carrier)?;
        check_types(plan, carrier, when.is_some())?;
        let mut found = match &when {
            None => Vec::from_iter(mixed_types(session, catalog, plan, carrier).await?),
            Some((types, values)) => {
                wrong_types(session, catalog, plan, carrier, types, values).await?
            }
        };

        if when.is_none() {
            found.extend(foreign_key_elsewhere(catalog, plan, carrier));
        }

        let zero = zero_is_none(session, plan, carrier).await?;
        let declared = Declared { when, zero };
        plan.set_json(DECLARED.of(carrier.table, &carrier.column.name), &declared)?;

        // If the declaration is wrong, rows of other types look like dangling references. Omit
        // the finding about those then, because it advises deleting the rows.
        if found.iter().all(|finding| finding.risk != Risk::Stop) {
            found.extend(declaration_findings(session, plan, carrier).await?);
        }
        plan.findings.extend(found);
    }
    Ok(())
}

/// Finds a column that the operator may declare, with its table's id in the catalog.
fn find_declarable_column<'a>(
    catalog: &'a Catalog,
    name: &str,
) -> Result<(TableId, &'a Column), Error> {
    if catalog.unmigratable.iter().any(|(table, column)| has_name(table, column, name)) {
        return Err(Error::Schema(format!(
            "{name} is in a partitioned or system-versioned table, which cannot be migrated; pass \
             --keep-old-ids for it, and replace its ids with the pairs from `idgen migrate export`"
        )));
    }

    let all = catalog.columns.iter().map(|(table, column)| (*table, column));
    exactly_one(all.filter(|(table, column)| has_name(&catalog.tables[*table], column, name)), name)
}

/// Collects the type column of a polymorphic reference, and its values.
fn declared_type_condition(
    catalog: &Catalog,
    links: &Links,
    plan: &Plan,
    carrier: &Carrier,
) -> Result<Option<(Column, Vec<String>)>, Error> {
    let table = &plan.tables[carrier.table];
    let is_for_this_column =
        |declaration: &&Declaration| has_name(table, &carrier.column, &declaration.column);
    let declarations: Vec<_> = links.declared.iter().filter(is_for_this_column).collect();
    let Some(first) = declarations.first() else { return Ok(None) };

    let name = &first.column;
    if declarations.iter().any(|other| other.type_column() != first.type_column()) {
        let what = "is declared with different type columns; use the same one each time";
        return Err(Error::Schema(format!("{name} {what}")));
    }
    let Some(type_name) = first.type_column() else { return Ok(None) };

    let (id, _) = find_declarable_column(catalog, name)?;
    // The type column must exist, and must not be a column whose values the migration replaces.
    let holds_ids = plan.migrates_column(carrier.table, type_name);
    let column = catalog.columns_of(id).find(|column| column.name == type_name && !holds_ids);
    let column = column.ok_or_else(|| {
        Error::Schema(format!("{} has no column {type_name} that can name a table", table.name))
    })?;

    let types = declarations.iter().filter_map(|declaration| declaration.of_type.as_ref());
    let values: Vec<_> = types.map(|of_type| of_type.value.clone()).collect();
    let is_wrong = |value: &&String| column.kind == Kind::Integer && value.parse::<i64>().is_err();
    if let Some(value) = values.iter().find(is_wrong) {
        return Err(Error::Schema(format!("{type_name} holds integers, and '{value}' is none")));
    }
    Ok(Some((column.clone(), values)))
}

/// Fails if a declared column cannot be migrated.
fn check_types(plan: &Plan, carrier: &Carrier, is_polymorphic: bool) -> Result<(), Error> {
    let name = format!("{}.{}", plan.tables[carrier.table].name, carrier.column.name);
    let fault = if is_polymorphic && is_referenced(plan, carrier) {
        "is polymorphic, but a foreign key points to it; drop that foreign key".into()
    } else if let Some(Misfit { cause, advice }) = misfit(plan, &carrier.column, is_polymorphic) {
        format!("{cause}; {advice}")
    } else {
        return Ok(());
    };
    Err(Error::Schema(format!("{name} {fault}")))
}

/// Why a column cannot be declared, and what the operator can do about it.
pub(super) struct Misfit {
    cause: String,
    pub(super) advice: String,
}

/// Finds out whether a column's SQL type prevents its declaration.
pub(super) fn misfit(plan: &Plan, column: &Column, is_polymorphic: bool) -> Option<Misfit> {
    let sql = dialect(plan.engine);
    let key = &plan.key().column;
    // Only the type of the new column matters here, so it needs no name.
    let new = sql.new_column(&plan.target, "");

    if !sql.enforces_types() {
        None
    } else if column.kind != key.kind {
        let cause = format!(
            "is of type {own_type}, but the key is of type {key_type}",
            own_type = column.sql_type,
            key_type = key.sql_type
        );
        if plan.widens() {
            return Some(Misfit { cause, advice: "widen it yourself".into() });
        }
        let otherwise = match is_text(column) {
            true => text_references::advice(),
            false => "declare it with --keep-old-ids".into(),
        };
        let advice = format!(
            "change the column's type to the key's before you use --reference, or {otherwise}"
        );
        Some(Misfit { cause, advice })
    } else if is_polymorphic && column.kind != new.kind {
        let cause = format!(
            "is polymorphic, and the ids of other tables, of type {own_type}, do not fit a new column of type {new_type}",
            own_type = column.sql_type,
            new_type = new.sql_type
        );
        let mut advice =
            format!("first move its references to {} into a column of their own", plan.root().name);
        if column.kind == Kind::Text && plan.target.is_uuid() {
            advice += &format!(
                ", or convert it, the keys of all its types and their other references to {}",
                new.sql_type
            );
        }
        Some(Misfit { cause, advice })
    } else {
        None
    }
}

/// Stops the plan if a column that is declared for all its rows has a type column with several values.
/// The ids of other tables would be taken for ids of this one.
async fn mixed_types(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    carrier: &Carrier,
) -> Result<Option<Finding>, Error> {
    let table = &plan.tables[carrier.table];
    let column = &carrier.column;
    let Some(type_column) = find_type_column(session, catalog, plan, table, column).await? else {
        return Ok(None);
    };

    let row_condition = format!("c.{} IS NOT NULL", dialect(plan.engine).quote(&column.name));
    let count = read_types(session, catalog, plan, table, type_column, &row_condition).await?.len();
    if count <= 1 {
        return Ok(None);
    }

    let name = format!("{}.{}", table.name, column.name);
    let types = &type_column.name;
    let root = &plan.root().name;
    let what = format!(
        "{name} is declared for all its rows, but {types} has {count} values: ids of other tables \
         would be replaced as if they were ids of {root}; declare it as {name}:{types}=VALUE, or \
         accept this if every row refers to {root}"
    );
    Ok(Some(Finding::stop(TYPES, what)))
}

/// Stops the plan if a declared column is a foreign key to another table, whose ids it then holds.
fn foreign_key_elsewhere(catalog: &Catalog, plan: &Plan, carrier: &Carrier) -> Option<Finding> {
    let table = &plan.tables[carrier.table];
    let column = &carrier.column.name;
    let key = catalog
        .references
        .iter()
        .find(|key| catalog.tables[key.table].is_same(table) && key.columns == [column.as_str()])?;

    let what = format!(
        "{table}.{column} is declared, but has a foreign key to {other}: its ids would be replaced \
         as if they were ids of {root}; remove the declaration, or accept this if they are",
        table = table.name,
        other = catalog.tables[key.to].name,
        root = plan.root().name
    );
    Some(Finding::stop(TYPES, what))
}

/// Returns findings about declared types that name another table, or that no row has.
async fn wrong_types(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    carrier: &Carrier,
    type_column: &Column,
    values: &[String],
) -> Result<Vec<Finding>, Error> {
    let table = &plan.tables[carrier.table];
    let root = &plan.root().name;
    let cell = format!("c.{}", dialect(plan.engine).quote(&type_column.name));

    let mut findings = Vec::new();
    for value in values {
        let name = format!("{}.{}:{}={value}", table.name, carrier.column.name, type_column.name);
        let row_condition = format!("{cell} = {}", type_constant(plan, type_column, value));
        let of_type = (type_column, value.as_str());
        let found = read_type(session, catalog, plan, table, of_type, &row_condition).await?;

        match found.map(|found| found.meaning) {
            None => {
                let what =
                    format!("{name} is declared, but no row has this type: check its spelling");
                // The type may be misspelt. The search for undeclared types normally finds the
                // right spelling, so a warning is enough. But that search skips a dismissed column.
                let is_dismissed = roles::is_excluded(plan, &full_name(table, &carrier.column), "");
                findings.push(if is_dismissed {
                    Finding::stop(TYPES, what)
                } else {
                    Finding::care(what)
                });
            }
            Some(Meaning::Other(other)) => {
                let what = format!(
                    "{name} is declared, but this type names the table {other}: its ids would be \
                     replaced as if they were ids of {root}; remove the declaration, or accept \
                     this if they are"
                );
                findings.push(Finding::stop(TYPES, what));
            }
            Some(_) => {}
        }
    }
    Ok(findings)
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
    let sql = dialect(plan.engine);
    let key = &plan.key().column;
    // The 0 is copied unchanged, so both columns must hold integers. If a foreign key points to
    // this column, its 0 is a value that other rows can refer to.
    if key.kind != Kind::Integer || plan.target.is_uuid() || is_referenced(plan, carrier) {
        return Ok(false);
    }

    let query = format!(
        "SELECT count(*) FROM {} WHERE {} = 0",
        sql.table(plan, ROOT),
        sql.quote(&key.name)
    );
    Ok(session.number(&query, &[]).await? == 0)
}

/// Counts the rows in which a declared reference leads to no row.
pub(super) async fn count_dangling(
    session: &mut Session,
    plan: &Plan,
    carrier: &Carrier,
) -> Result<i64, Error> {
    let sql = dialect(plan.engine);
    let cell = |column: &str| format!("c.{}", sql.quote(column));
    // Ids of other tables, and a 0 that means "none", are not expected to lead to a row.
    let is_no_id = keeps_value_condition(plan, carrier, &cell, &carrier.column.name);
    let query = format!(
        "SELECT count(*) FROM {table} c WHERE {old} IS NOT NULL{and_is_id} \
         AND NOT EXISTS (SELECT 1 FROM {root} p WHERE p.{key} = {old})",
        table = sql.table(plan, carrier.table),
        and_is_id = is_no_id.map(|is_no_id| format!(" AND NOT {is_no_id}")).unwrap_or_default(),
        root = sql.table(plan, ROOT),
        key = sql.quote(&plan.key().column.name),
        old = cell(&carrier.column.name)
    );
    session.number(&query, &[]).await
}

/// Tells the operator what a declaration means for the app, and how many rows refer to nothing.
async fn declaration_findings(
    session: &mut Session,
    plan: &Plan,
    carrier: &Carrier,
) -> Result<Vec<Finding>, Error> {
    let count = count_dangling(session, plan, carrier).await?;
    let table = &plan.tables[carrier.table].name;
    let column = &carrier.column.name;
    let root = &plan.root().name;
    let mut findings = vec![Finding::care(format!(
        "{table}.{column} is a declared reference: from the phase constrained until the old ids \
         are dropped, triggers refuse a reference to a missing row, so write the row of {root} first"
    ))];

    if count > 0 {
        let advice = match plan.declared(carrier).and_then(|declared| declared.when) {
            Some(_) => "clear these references, or delete the rows,",
            None => {
                "the column may be polymorphic; if these rows refer to other tables, declare its type \
                 or split it (docs/guides/migration/references.md); otherwise clear these references"
            }
        };
        findings.push(Finding::care(format!(
            "{rows} of {table} {refer} to no row of {root} through {column}: {advice} before the phase backfilled; {HISTORY_ADVICE}",
            rows = plural::rows(count),
            refer = plural::form(count, "refers", "refer")
        )));
    }
    Ok(findings)
}
