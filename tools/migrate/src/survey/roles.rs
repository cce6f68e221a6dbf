//! Records and reads the [`Role`]s of the columns that stay outside a migration.
//!
//! A text column, or one of its types, is *undecided* if it was dismissed without a role, or if the
//! operator has accepted it as `unlinked`. It may be a text reference, so it is searched like one.

use idgen_core::shell::quoted;

use super::column_names::{
    find_column_and_type, full_name, has_name, matching, shortest_name, split_type,
};
use super::hint::is_carrier;
use super::polymorphic::type_column;
use super::sample::{is_list, is_text};
use super::wrong_table;
use crate::Error;
use crate::check::{TYPES, UNLINKED};
use crate::engine::text_repair::type_condition;
use crate::object::Object;
use crate::schema::{Carrier, Catalog, Column, Declared, Finding, Kind, Plan, Role, Table};
use crate::session::Session;

/// Rows of a text column that hold ids of the migrated table, or may do so.
pub(crate) struct TextRows<'a> {
    pub(crate) table: &'a Table,
    pub(crate) column: &'a Column,
    /// The argument for `--text-reference` and `idgen migrate repair`.
    pub(crate) name: String,
    /// An SQL condition for the rows. Their table has the alias `c`.
    pub(crate) rows: String,
    pub(crate) certainty: Certainty,
    /// Whether these are the rows that remain once some types of the column are left out.
    pub(crate) are_other_types: bool,
}

/// Why the rows of a text column are searched.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Certainty {
    /// They are a text reference.
    Declared,
    /// They were dismissed without a role, or the app has dropped their declared type column.
    Undecided,
    /// Other types of the column were dismissed without a role.
    /// Only a rollback searches these rows, because other tables' ids often equal old ids.
    BesideUndecided,
    /// The operator has accepted that the column keeps its old ids.
    Accepted,
}

/// Gives a role to `name`, which is `table.column` or `table.column:type_column=value`. It replaces
/// an earlier role of the same name, but fails for rows whose ids the migration replaces. A pattern
/// skips the columns that are already declared.
///
/// Returns a finding for each text reference that seems to hold ids of another table. The plan records
/// them as accepted, so the caller must enforce them before it stores the plan.
pub(crate) async fn declare(
    session: &mut Session,
    catalog: &Catalog,
    plan: &mut Plan,
    name: &str,
    role: Role,
) -> Result<Vec<Finding>, Error> {
    let mut findings = Vec::new();
    for name in expand(catalog, plan, name)? {
        let (table, column, of_type) = find_column_and_type(catalog, &name)?;
        let parsed_type = parse_type(catalog, table, of_type)?;
        let full_name = full_name(table, column) + of_type;

        if role == Role::TextReference {
            check_text_reference(plan, table, column)?;
            if of_type.is_empty() {
                check_has_one_type(session, catalog, plan, table, column).await?;
            }

            let found =
                wrong_table::of_text_reference(session, catalog, plan, table, column, parsed_type)
                    .await?;
            if let Some(finding) = found {
                plan.accept(TYPES, Object::Column(full_name.clone()));
                findings.push(finding);
            }
        }

        check_stays_outside(plan, table, column, of_type)?;
        plan.declarations.roles[&full_name] = Some(role);
    }
    Ok(findings)
}

/// Fails if the migration replaces the ids in these rows, and so would ignore their role.
fn check_stays_outside(
    plan: &Plan,
    table: &Table,
    column: &Column,
    of_type: &str,
) -> Result<(), Error> {
    let Some(carrier) = replacing_carrier(plan, table, column, of_type) else { return Ok(()) };

    let (cause, way_out) = match plan.declared(carrier) {
        Some(_) => ("is declared as a reference", "start again without that --reference"),
        None => ("has a foreign key", "drop that foreign key before you start again"),
    };
    Err(Error::Schema(format!(
        "{table}.{column}{of_type} {cause}, so the migration replaces its ids; omit this \
         declaration; if the column must not change and the migration has started, run `idgen \
         migrate rollback {name} --to planned` and `idgen migrate forget {name}`, and {way_out}",
        table = table.name,
        column = column.name,
        name = quoted(&plan.name)
    )))
}

/// Returns the reference of the plan that covers this column or this type of it. The role of a whole
/// polymorphic column is about its other types.
fn replacing_carrier<'a>(
    plan: &'a Plan,
    table: &Table,
    column: &Column,
    of_type: &str,
) -> Option<&'a Carrier> {
    let carrier = plan.carriers.iter().find(|carrier| {
        carrier.column.name == column.name && plan.tables[carrier.table].is_same(table)
    })?;

    let is_replaced = match plan.declared(carrier) {
        Some(Declared { when: Some((types, values)), .. }) => {
            values.iter().any(|value| of_type == format!(":{}={value}", types.name))
        }
        Some(_) => true,
        None => plan.references_through(carrier).next().is_some(),
    };
    is_replaced.then_some(carrier)
}

/// Removes the roles that the declaration of `carrier` as a reference has replaced.
pub(super) fn remove_replaced(plan: &mut Plan, carrier: &Carrier) {
    let table = &plan.tables[carrier.table];
    let name = full_name(table, &carrier.column);

    let mut replaced = Vec::new();
    for (of_type, _) in plan.roles_of(&name) {
        if replacing_carrier(plan, table, &carrier.column, of_type).is_some() {
            replaced.push(format!("{name}{of_type}"));
        }
    }
    for name in replaced {
        plan.declarations.roles[&name] = None;
    }
}

/// Returns the names for which a pattern stands, or else the name itself.
fn expand(catalog: &Catalog, plan: &Plan, name: &str) -> Result<Vec<String>, Error> {
    let (pattern, of_type) = split_type(name);
    let Some(columns) = matching(catalog, pattern)? else { return Ok(vec![name.into()]) };
    let type_name = of_type.strip_prefix(':').and_then(|rest| Some(rest.split_once('=')?.0));

    let mut names = Vec::new();
    for (table, column) in columns {
        let name = full_name(table, column) + of_type;
        let has_type = type_name.is_none_or(|name| find_sibling(catalog, table, name).is_some());
        // The other types of a polymorphic column in the plan can still get a role.
        let is_migrated = replacing_carrier(plan, table, column, of_type).is_some()
            || (is_carrier(plan, table, column) && type_column(catalog, table, column).is_none());
        if has_type && !is_migrated && plan.declarations.roles[&name].is_none() {
            names.push(name);
        }
    }
    Ok(names)
}

/// Withdraws the declaration that the column `name`, or one of its types, keeps its old ids.
pub(crate) fn withdraw(catalog: &Catalog, plan: &mut Plan, name: &str) -> Result<(), Error> {
    let (table, column, of_type) = find_column_and_type(catalog, name)?;
    let shortest = shortest_name(catalog, table, column) + of_type;
    if !keeping_old_ids(catalog, plan).contains(&shortest) {
        return Err(Error::Schema(format!(
            "{name} is not declared to keep its old ids, so there is nothing to withdraw"
        )));
    }
    plan.declarations.roles[&(full_name(table, column) + of_type)] = Some(Role::NoIds);
    Ok(())
}

/// Whether the operator has said anything about this whole column, or else about this type of it.
pub(super) fn is_excluded(plan: &Plan, column: &str, of_type: &str) -> bool {
    let name = format!("{column}{of_type}");
    plan.declarations.roles[&name].is_some() || plan.declarations.dismissed[&name]
}

/// Names the columns and types that keep their old ids, and so need the mapping.
pub(crate) fn keeping_old_ids(catalog: &Catalog, plan: &Plan) -> Vec<String> {
    let mut names = Vec::new();
    for (table, column) in catalog.all_columns() {
        let name = shortest_name(catalog, table, column);
        let roles = plan.roles_of(&full_name(table, column));
        let declared = roles.iter().filter(|(_, role)| *role == Role::OldIds);
        names.extend(declared.map(|(of_type, _)| format!("{name}{of_type}")));

        // An accepted text column is searched instead.
        let has_role = roles.iter().any(|(of_type, _)| of_type.is_empty());
        if !has_role && !holds_one_string(column) && is_accepted(plan, table, column) {
            names.push(name);
        }
    }
    names
}

/// Lists the text references, and the undecided text columns.
pub(crate) fn text_rows<'a>(catalog: &'a Catalog, plan: &Plan) -> Vec<TextRows<'a>> {
    if plan.widens() {
        return Vec::new();
    }

    let mut found = Vec::new();
    for (table, column) in catalog.all_columns() {
        if is_text(column) && !is_carrier(plan, table, column) {
            found.extend(text_rows_of(catalog, plan, table, column));
        }
    }
    found
}

/// Lists the rows to search in one text column. Each type has its own role, and the role of the whole
/// column covers the other rows.
fn text_rows_of<'a>(
    catalog: &'a Catalog,
    plan: &Plan,
    table: &'a Table,
    column: &'a Column,
) -> Vec<TextRows<'a>> {
    let name = shortest_name(catalog, table, column);
    let roles = plan.roles_of(&full_name(table, column));
    let whole_role = roles.iter().find(|(of_type, _)| of_type.is_empty()).map(|(_, role)| *role);
    let may_be_undecided = whole_role.is_none() && holds_one_string(column);
    let dismissed = dismissed_types(plan, table, column);

    // Each type that the operator has named, and why it is searched, if it is.
    let mut types = Vec::new();
    for &(of_type, role) in &roles {
        types.push((of_type, (role == Role::TextReference).then_some(Certainty::Declared)));
    }
    for &of_type in &dismissed {
        if may_be_undecided && roles.iter().all(|(declared, _)| *declared != of_type) {
            types.push((of_type, Some(Certainty::Undecided)));
        }
    }
    types.retain(|(of_type, _)| !of_type.is_empty());

    let mut found = Vec::new();
    let mut other_rows = "1 = 1".to_owned();
    let mut are_other_types = false;
    let mut has_lost_type_column = false;
    for (of_type, certainty) in types {
        let Ok(Some((type_column, value))) = parse_type(catalog, table, of_type) else {
            has_lost_type_column |= certainty.is_some();
            continue;
        };
        let rows = type_condition(plan, type_column, value);
        other_rows += &format!(" AND ({rows}) IS NOT TRUE");
        are_other_types = true;
        if let Some(certainty) = certainty {
            let name = format!("{name}{of_type}");
            found.push(TextRows { table, column, name, rows, certainty, are_other_types: false });
        }
    }

    let certainty = match whole_role {
        Some(Role::TextReference) => Certainty::Declared,
        _ if !may_be_undecided => return found,
        _ if has_lost_type_column || dismissed.contains(&"") => Certainty::Undecided,
        _ if is_accepted(plan, table, column) => Certainty::Accepted,
        _ if !dismissed.is_empty() => Certainty::BesideUndecided,
        _ => return found,
    };
    found.push(TextRows { table, column, name, rows: other_rows, certainty, are_other_types });
    found
}

/// Returns the type column that the operator has named in a role of this column.
pub(super) fn declared_type_column<'a>(
    catalog: &'a Catalog,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Option<&'a Column> {
    let mut roles = plan.roles_of(&full_name(table, column)).into_iter();
    let (types, _) = roles.find_map(|(of_type, _)| parse_type(catalog, table, of_type).ok()?)?;
    Some(types)
}

/// Parses `:type_column=value`. Returns `None` for an empty string.
pub(super) fn parse_type<'a, 'b>(
    catalog: &'a Catalog,
    table: &Table,
    of_type: &'b str,
) -> Result<Option<(&'a Column, &'b str)>, Error> {
    let Some((name, value)) = of_type.strip_prefix(':').and_then(|rest| rest.split_once('='))
    else {
        return Ok(None);
    };

    let column = find_sibling(catalog, table, name).ok_or_else(|| {
        Error::Schema(format!("{} has no column {name}; check its spelling", table.name))
    })?;
    if column.kind == Kind::Integer && value.parse::<i64>().is_err() {
        return Err(Error::Schema(format!("{name} holds integers; replace '{value}' with one")));
    }
    Ok(Some((column, value)))
}

pub(super) fn find_sibling<'a>(
    catalog: &'a Catalog,
    table: &Table,
    name: &str,
) -> Option<&'a Column> {
    catalog.all_columns_of(table).find(|column| column.name == name)
}

/// Fails unless a repair can write ids into this column.
pub(super) fn check_text_reference(
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Result<(), Error> {
    let fault = if is_carrier(plan, table, column) {
        "is part of the migration, which replaces its ids; choose a column outside it".into()
    } else if !is_text(column) {
        format!("is of type {}; a repair needs text columns", column.sql_type)
    } else {
        return Ok(());
    };
    Err(Error::Schema(format!("{}.{} {fault}", table.name, column.name)))
}

/// Fails if a column has a type column with several values, whose rows would all count as ours.
async fn check_has_one_type(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Result<(), Error> {
    let Some(types) = type_column(catalog, table, column) else { return Ok(()) };
    let sql = session.sql();
    let query = format!(
        "SELECT count(DISTINCT {value}) FROM {table}",
        value = sql.read(&sql.quote(&types.name), Kind::Other),
        table = sql.name_of(table)
    );
    if session.number(&query, &[]).await? <= 1 {
        return Ok(());
    }

    let name = format!("{}.{}", table.name, column.name);
    Err(Error::Schema(format!(
        "{name} has the type column {types}, so it may hold ids of other tables; write \
         {name}:{types}=VALUE, with the value that stands for {root}",
        types = types.name,
        root = plan.root().name
    )))
}

fn holds_one_string(column: &Column) -> bool {
    is_text(column) && !is_list(column)
}

/// Lists the types of a column that were dismissed without a role, each as `:TYPE_COLUMN=VALUE`. An
/// empty string stands for the whole column.
fn dismissed_types<'a>(plan: &'a Plan, table: &Table, column: &Column) -> Vec<&'a str> {
    let subjects = plan.declarations.dismissed.iter().map(|(subject, _)| subject);
    let subjects = subjects.filter(|subject| is_about(subject, table, column));
    subjects.map(|subject| subject.find(':').map_or("", |colon| &subject[colon..])).collect()
}

fn is_accepted(plan: &Plan, table: &Table, column: &Column) -> bool {
    plan.accepted_columns(UNLINKED).any(|subject| is_about(subject, table, column))
}

/// With a type, a subject is `table.column:type_column=value`, and may be quoted for the shell.
fn is_about(subject: &str, table: &Table, column: &Column) -> bool {
    let (name, _) = subject.split_once(':').unwrap_or((subject, ""));
    has_name(table, column, name.trim_start_matches(['\'', '"']))
}
