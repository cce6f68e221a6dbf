//! Makes a plan from a database's schema and rows.

mod addition;
mod adoption;
mod column_names;
pub(crate) mod column_order;
mod comparison;
pub(crate) mod conflict;
pub(crate) mod conversion;
mod dangling;
mod earlier;
pub(crate) mod frameworks;
mod graph;
mod hint;
mod links;
mod losses;
mod misfit;
mod naming;
mod order;
pub(crate) mod overlap;
mod polymorphic;
pub(crate) mod reuse;
pub(crate) mod roles;
mod rows;
mod running;
mod sample;
pub(crate) mod shared_ids;
pub(crate) mod sharing;
pub(crate) mod text_references;
pub(crate) mod text_repair;
pub(crate) mod text_search;
pub(crate) mod triggers;
mod unlinked;
mod widening;
mod wrong_table;
pub(crate) mod zone;

pub(crate) use adoption::revise_plan;
pub(crate) use comparison::{Difference, Remedy, differences, follow_twins};
pub(crate) use dangling::dangling_indirectly;
pub(crate) use links::HISTORY_ADVICE;
pub use links::Links;
pub(crate) use losses::unreplaced_indexes;
pub(crate) use rows::{check_old_ids, has_backfilled_ids, repeated_keys};
pub(crate) use sample::Reach;
pub(crate) use unlinked::suspects;

use idgen_core::clock::Clock;
use idgen_core::{IdScheme, Scheme};

use graph::graph;
use losses::{add_dependent_findings, check_names_unused};
use order::find_order;
use rows::count_and_check_rows;

use crate::Error;
use crate::check::{DEPENDENTS, ZONE};
use crate::engine::{column_counts, lookup};
use crate::schema::{Catalog, Column, Finding, Goal, Kind, Plan, Table, TableId, check_name};
use crate::session::Session;
use crate::target::{Target, TargetError};

/// The operator's request for a migration: the table, the new ids, and other inputs to the plan.
#[derive(Clone, Debug)]
pub struct Wish {
    /// The migration's name. The default is the table's name.
    pub name: Option<String>,
    /// The table whose key changes. Write `schema.table` if several schemas have a table of this
    /// name.
    pub table: String,
    /// The key column. The default is the primary key, if it consists of a single column.
    pub key: Option<String>,
    /// The column with the time of creation. By default, the plan looks for a name such as
    /// `created_at`. An empty string means that no column is used: see
    /// [`in_key_order`](Self::in_key_order).
    pub created: Option<String>,
    /// The time zone of that column, if its type has none: `UTC`, an offset such as `+09:00`, or a
    /// name that the database knows. Without it, a plan stops if the database uses local times.
    pub zone: Option<String>,
    /// The scheme of the old ids. If it is set, each row's order and time come from its old id.
    pub source: Option<Target>,
    /// The scheme of the new ids.
    pub target: Target,
    /// The suffix of the names of new columns.
    pub suffix: String,
    /// Whether the old id stays the primary key.
    pub keep_key: bool,
}

impl Wish {
    /// Creates a request to migrate `table` to ids of the 64-bit scheme `S`. All other fields have
    /// their defaults.
    ///
    /// # Errors
    /// If the scheme does not consist of tick, node and sequence, or keeps no time.
    ///
    /// # Example
    /// See [`Migration::start`](crate::Migration::start).
    pub fn of<S: IdScheme>(table: &str) -> Result<Self, TargetError> {
        Ok(Self::new(table, Target::of(&Scheme::of::<S>())?))
    }

    /// Creates a request to migrate `table` to ids of `target`. All other fields have their
    /// defaults.
    #[must_use]
    pub fn new(table: &str, target: Target) -> Self {
        Self {
            name: None,
            table: table.into(),
            key: None,
            created: None,
            zone: None,
            source: None,
            target,
            suffix: "_new".into(),
            keep_key: false,
        }
    }

    /// Orders old rows by their keys and gives their new ids the present time, even if a column
    /// looks like a time of creation.
    #[must_use]
    pub fn in_key_order(self) -> Self {
        Self { created: Some(String::new()), source: None, ..self }
    }
}

/// Makes a plan from the schema and the rows of the database.
///
/// # Errors
/// If the table or its key column cannot be found or migrated, or if the rows cannot be ordered as
/// `wish` asks.
pub async fn survey(session: &mut Session, wish: &Wish, clock: &dyn Clock) -> Result<Plan, Error> {
    survey_with(session, wish, &Links::default(), clock).await
}

/// Like [`survey`], for a schema with references that have no foreign key.
///
/// # Errors
/// As for [`survey`], or if a column of `links` cannot be found or migrated.
pub async fn survey_with(
    session: &mut Session,
    wish: &Wish,
    links: &Links,
    clock: &dyn Clock,
) -> Result<Plan, Error> {
    survey_beside(session, wish, links, &[], clock).await
}

/// Like [`survey_with`], for a migration that will begin after those with the plans `beside`.
pub(crate) async fn survey_beside(
    session: &mut Session,
    wish: &Wish,
    links: &Links,
    beside: &[&Plan],
    clock: &dyn Clock,
) -> Result<Plan, Error> {
    let catalog = session.sql().catalog(session).await?;
    let root = find_table(session, &catalog, &wish.table).await?;
    let key = find_key(&catalog, root, wish.key.as_deref())?;
    if matches!(key.kind, Kind::Time | Kind::Other) {
        return Err(Error::Schema(format!(
            "the key {name} is of type {sql_type}, which cannot hold ids; it must hold integers, \
             UUIDs, texts or bytes",
            name = key.name,
            sql_type = key.sql_type
        )));
    }

    // Find the columns, indexes and foreign keys that have to change.
    let running = running::of_table(session, &catalog.tables[root]).await;
    let name = wish.name.as_ref().unwrap_or(&catalog.tables[root].name);
    // Ignore an error, so that a role that may not read the state of migrations can still make a
    // plan.
    let others = sharing::other_migrations(session, name).await.unwrap_or_default();
    let is_key =
        |table: &Table, column: &Column| table.is_same(&catalog.tables[root]) && *column == key;
    let links = &links.under_current_names(session, &catalog).await?.expanded(&catalog, is_key)?;
    let declared = links.columns(&catalog)?;
    conflict::check_declared(&catalog, &declared, &others)?;
    let planned = graph(&catalog, &others, (root, &key), declared, session.engine(), wish);
    // If this table is being migrated already, report that instead of the error that it has caused.
    let mut plan = running::check_conflict(running.clone(), &key, planned)?;
    check_name(&plan.name)?;

    // Choose the order of the new ids. Findings about time columns are listed further down.
    let mut time_column_findings = Vec::new();
    if let Some(name) = &wish.zone {
        zone::declare(session, &mut plan, name).await?;
    }
    match plan.goal() {
        Goal::NewIds => {
            let columns: Vec<_> = catalog.columns_of(root).collect();
            let (order, findings) = find_order(session, &columns, wish, &plan, clock).await?;
            plan.order = order;
            time_column_findings.extend(findings);
        }
        Goal::Widening => widening::check(session, &plan, wish).await?,
    }
    zone::check_applies(&plan)?;
    if let Some(question) = zone::question(session, &plan).await? {
        // Only a new plan can still choose its order.
        let what = format!("{question}, or start with --key-order");
        time_column_findings.push(Finding::stop(ZONE, what));
    }

    // Name the new indexes, some of which other migrations may share.
    sharing::choose_twin_suffixes(&mut plan, &others, 0);
    sharing::update_shared_indexes(&mut plan, &catalog, &others);
    let name_check = check_names_unused(
        &plan,
        plan.added_indexes().chain(plan.backfill_index()),
        &plan.references,
        &sharing::catalog_as_app_defined_it(&catalog, &plan, &others),
    );
    let name_check = match name_check {
        Ok(()) => Ok(()),
        // The name may belong to an index of another migration. An error that names that migration
        // helps more, so it takes precedence.
        Err(name_in_use) => conflict::check(&plan, &others).and(Err(name_in_use)),
    };
    running::check_conflict(running, &key, name_check)?;

    // Collect the findings about the schema.
    plan.method().complete(session, &mut plan).await?;
    let conflict = conflict::over_copies(&plan, &others);
    plan.findings.extend(conflict.map(|(_, error)| Finding::stop(DEPENDENTS, error.to_string())));
    plan.findings.extend(lookup::of_earlier(session, &plan).await);
    plan.findings.extend(ledger_warnings(session, &plan).await?);
    links::record(session, &catalog, links, &mut plan).await?;
    losses::add_default_findings(&mut plan);
    let failing = column_counts(session, &plan).await?;
    plan.findings.extend(failing.into_iter().map(Finding::care));
    add_dependent_findings(session, &mut plan).await?;
    for question in plan.triggers_fired_by_backfill(session).await? {
        plan.ask(question);
    }

    // Collect the findings about the rows.
    plan.findings.extend(conversion::findings(session, &plan).await?);
    dangling::find_dangling(session, &mut plan).await?;
    count_and_check_rows(session, &mut plan).await?;
    plan.findings.extend(time_column_findings);
    let left = rows::numbers_left(session, &plan).await?;
    let cheaper = rows::advice_on_random_uuids(session, &plan).await?;
    plan.findings.extend(left.into_iter().chain(cheaper));
    plan.findings.extend(frameworks::rails_to_do(&catalog, &plan));
    for question in frameworks::questions(&catalog, &plan) {
        plan.ask(question);
    }
    // This role may not be allowed to read the audit trail. The first gate then asks.
    if let Ok(Some(question)) = reuse::question(session, &plan).await {
        plan.ask(question);
    }
    if let Ok(Some(question)) = shared_ids::question(session, &catalog, &plan, beside).await {
        plan.ask(question);
    }
    if let Some(question) = column_order::question(&catalog, &plan) {
        plan.ask(question);
    }
    plan.findings.extend(text_references::warnings(&catalog, &plan).into_iter().map(Finding::care));
    unlinked::find(session, &catalog, &mut plan).await?;
    Ok(plan)
}

/// Returns a finding for each role that would see keys of the migrated table only through the
/// migration's records. An earlier migration grants that access to its own table's owner, for dumps.
async fn ledger_warnings(session: &mut Session, plan: &Plan) -> Result<Vec<Finding>, Error> {
    let sql = session.sql();
    let Some(query) = sql.other_ledger_readers(plan) else { return Ok(Vec::new()) };
    let shared = ["state", "ledger", "edited", "audit"].map(|name| sql.own_name(name)).join(", ");

    let mut warnings = Vec::new();
    for role in session.texts(&query).await? {
        warnings.push(Finding::care(format!(
            "the role {role} may not read {table}, but can read the migration's records, which will \
             hold some of its keys and creation times: unless that role needs them for pg_dump, \
             run: REVOKE SELECT ON {shared} FROM {role}",
            table = plan.root().name
        )));
    }
    Ok(warnings)
}

/// Finds a table by its name, and returns it with its key column.
pub(crate) async fn locate(
    session: &mut Session,
    table: &str,
    key: Option<&str>,
) -> Result<(Table, Column), Error> {
    let catalog = session.sql().catalog(session).await?;
    let root = find_table(session, &catalog, table).await?;
    if catalog.is_partitioned(root) {
        let what = "is partitioned, and segments do not support that; keep its sequence";
        return Err(Error::Schema(format!("{table} {what}")));
    }
    Ok((catalog.tables[root].clone(), find_key(&catalog, root, key)?))
}

/// Finds a table as the operator has written it, and returns its name without the schema.
pub(crate) async fn table_name(session: &mut Session, written: &str) -> Result<String, Error> {
    let catalog = session.sql().catalog(session).await?;
    Ok(catalog.tables[find_table(session, &catalog, written).await?].name.clone())
}

/// Whether the operator can mean this table by `written`.
pub(crate) fn is_name_of(written: &str, table: &Table) -> bool {
    let mut readings = interpretations(written).into_iter();
    readings
        .any(|(schema, name)| name == table.name && (schema.is_none() || schema == table.schema))
}

async fn find_table(
    session: &mut Session,
    catalog: &Catalog,
    name: &str,
) -> Result<TableId, Error> {
    // A table's name may contain a dot, so try the whole text as a name first.
    for (schema, bare) in interpretations(name) {
        match tables_named(catalog, schema.as_deref(), &bare)[..] {
            [] => {}
            [id] => return Ok(id),
            _ => {
                return Err(Error::Schema(format!(
                    "there are several tables named {name}; choose one by writing schema.{name}"
                )));
            }
        }
    }
    Err(Error::Schema(why_not_found(session, catalog, name).await))
}

/// Lists the tables with this name in `schema`, or in any schema if that is `None`.
fn tables_named(catalog: &Catalog, schema: Option<&str>, name: &str) -> Vec<TableId> {
    let found = catalog.tables.with_ids().filter(|(_, table)| {
        table.name == name && (schema.is_none() || table.schema.as_deref() == schema)
    });
    found.map(|(id, _)| id).collect()
}

/// Explains why the catalog has no table with this name.
async fn why_not_found(session: &mut Session, catalog: &Catalog, name: &str) -> String {
    let readings = interpretations(name);
    for table in catalog.tables.iter() {
        let differs_in_case = readings
            .iter()
            .any(|(_, bare)| table.name != *bare && table.name.eq_ignore_ascii_case(bare));
        if differs_in_case {
            return format!("there is no table {name}; did you mean {}?", table.name);
        }
    }

    // The catalog omits what cannot be migrated, so ask whether anything has this name.
    for (schema, bare) in &readings {
        let quoted: Vec<_> =
            schema.iter().chain([bare]).map(|part| session.sql().quote(part)).collect();
        let probe = format!("SELECT 1 FROM {} WHERE 1 = 0", quoted.join("."));
        if session.rows(&probe, &[]).await.is_ok() {
            return format!(
                "{name} is not a table that can be migrated; views and system-versioned tables are \
                 not supported, and partitioned tables only on PostgreSQL"
            );
        }
    }
    format!("there is no table {name}; check its spelling, and the database in the address")
}

/// Lists the ways to read `name` as `(schema, table)`, in the order in which they should be tried:
///
/// 1. The whole text is the table's name.
/// 2. The text consists of quoted names, as in `"a.b"."c"`.
/// 3. One of the dots separates the schema from the table. Each dot is tried.
fn interpretations(name: &str) -> Vec<(Option<String>, String)> {
    let mut readings = vec![(None, name.to_owned())];
    readings.extend(unquoted(name));
    let dots = name.match_indices('.');
    readings.extend(dots.map(|(at, _)| (Some(name[..at].into()), name[at + 1..].into())));
    readings
}

/// Parses a quoted name such as `"a.b"` or `"a.b"."c"`. A quote inside a name is doubled.
fn unquoted(name: &str) -> Option<(Option<String>, String)> {
    let inner = name.strip_prefix('"')?.strip_suffix('"')?;
    if let Some(table) = unescaped(inner) {
        return Some((None, table));
    }

    inner.match_indices("\".\"").find_map(|(at, separator)| {
        let schema = unescaped(&inner[..at])?;
        let table = unescaped(&inner[at + separator.len()..])?;
        Some((Some(schema), table))
    })
}

/// Turns each doubled quote into one. Returns `None` if a quote stands alone.
fn unescaped(part: &str) -> Option<String> {
    let has_lone_quote = part.replace("\"\"", "").contains('"');
    if has_lone_quote { None } else { Some(part.replace("\"\"", "\"")) }
}

/// Finds the column to migrate in `catalog.tables[root]`: the unique column `name`, or else the
/// primary key.
fn find_key(catalog: &Catalog, root: TableId, name: Option<&str>) -> Result<Column, Error> {
    let is_partition_key =
        |name: &&String| catalog.partition_keys.contains(&(root, (*name).clone()));
    let plain = catalog.indexes.iter().filter(|index| index.odd.is_none());
    let unique = plain.filter(|index| index.table == root && index.unique);

    // A unique index of a partitioned table must include the partition key, so that does not count.
    let mut candidates = Vec::new();
    for index in unique {
        let others: Vec<_> =
            index.columns.iter().filter(|column| !is_partition_key(column)).collect();
        let keys = match others[..] {
            // The index consists of the partition key alone.
            [] if name.is_some() || index.columns.len() == 1 => index.columns.iter().collect(),
            // Exactly one column remains, so it can be the key. With more, none is unique by
            // itself.
            [_] => others,
            _ => Vec::new(),
        };
        candidates.extend(keys.into_iter().map(|key| (index.primary, key)));
    }

    let chosen = candidates.into_iter().find(|(is_primary, key)| match name {
        Some(name) => *key == name,
        None => *is_primary,
    });
    let table = &catalog.tables[root].name;
    let (_, chosen) = chosen.ok_or_else(|| {
        let what = match name {
            Some(name) => format!("a unique column {name}"),
            None => "a single-column primary key".into(),
        };
        let besides = if catalog.is_partitioned(root) { " besides the partition key" } else { "" };
        Error::Schema(format!(
            "{table} does not have {what}{besides}; choose a column that has a unique index of \
             its own"
        ))
    })?;

    let column = catalog.columns_of(root).find(|column| column.name == *chosen);
    column.cloned().ok_or_else(|| Error::Schema(format!("{table} has no column {chosen}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_tried_whole_before_its_parts() {
        let reading =
            |schema: Option<&str>, bare: &str| (schema.map(str::to_owned), bare.to_owned());
        assert_eq!(interpretations("c"), [reading(None, "c")]);
        assert_eq!(
            interpretations("a.b.c"),
            [reading(None, "a.b.c"), reading(Some("a"), "b.c"), reading(Some("a.b"), "c")]
        );
        for (name, read) in [
            ("\"a.b\"", Some(reading(None, "a.b"))),
            ("\"a.b\".\"c\"", Some(reading(Some("a.b"), "c"))),
            ("\"a\"\"b\"", Some(reading(None, "a\"b"))),
            ("\"a\".\"b\".\"c\"", None),
            ("\"a", None),
            ("\"a\"b", None),
            ("a", None),
        ] {
            assert_eq!(unquoted(name), read, "{name}");
        }
    }
}
