//! Lets the operator say which columns without a foreign key refer to the migrated table. The
//! catalog cannot show that, and such columns would otherwise keep their old ids.
//!
//! The operator *declares* a column that the migration is to change. Any other gets a `Role`.

use idgen_core::shell::quoted;

use super::column_names::{
    ForeignKeyColumns, exactly_one, full_name, has_name, matching, shortest_name, split_type,
};
use super::earlier::Earlier;
use super::misfit::{Misfit, misfit};
use super::polymorphic::Meaning;
use super::{roles, sharing, wrong_table};
use crate::check::TYPES;
use crate::engine::{dialect, keeps_value_condition};
use crate::schema::{
    Carrier, Catalog, Column, Declared, Finding, Kind, Plan, ROOT, Risk, Role, Table, TableId,
};
use crate::session::Session;
use crate::{Error, Phase, plural};

/// The advice for a column with ids of rows that no longer exist, and so get no new id.
pub(crate) const HISTORY_ADVICE: &str = "a history table that must keep such ids needs --keep-old-ids and a \
    second column instead (docs/guides/migration/references.md#history-tables)";

/// Says which columns without a foreign key refer to the migrated table, and which do not.
///
/// Write a column as `table.column` or `schema.table.column`, without quotes. The pattern `*.column`
/// stands for the columns of this name in all tables, except those that have a foreign key or a
/// declaration of their own.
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

    /// Whether a role for `of_type` of the same column is about rows that this declaration covers.
    fn covers(&self, of_type: &str) -> bool {
        self.of_type.as_ref().is_none_or(|DeclaredType { type_column, value }| {
            of_type == format!(":{type_column}={value}")
        })
    }

    /// Fails unless the running migration replaces the ids in exactly the rows of this declaration.
    fn check_planned(&self, catalog: &Catalog, plan: &Plan, phase: Phase) -> Result<(), Error> {
        let (table, column) = find_declarable_column(catalog, &self.column)?;
        let table = &catalog.tables[table];

        let is_planned = carrier_of(plan, table, column).is_some_and(|carrier| {
            match (plan.declared(carrier).and_then(|declared| declared.when), &self.of_type) {
                (Some((types, values)), Some(own)) => {
                    types.name == own.type_column && values.contains(&own.value)
                }
                (None, None) => true,
                // A widening changes the whole column.
                _ => plan.widens(),
            }
        });
        if is_planned {
            return Ok(());
        }

        let mut name = shortest_name(catalog, table, column);
        if let Some(DeclaredType { type_column, value }) = &self.of_type {
            name += &format!(":{type_column}={value}");
        }

        let migration = quoted(&plan.name);
        let forget = format!("`idgen migrate forget {migration}`, and then `prepare` again");
        let can_adopt =
            plan.method().adoption_steps().is_some() && carrier_of(plan, table, column).is_none();
        let way_out = match phase {
            Phase::Planned => forget,
            _ if can_adopt => {
                format!("`idgen migrate adopt {migration} --reference {}`", quoted(&name))
            }
            _ => format!(
                "`idgen migrate rollback {migration} --to planned` while no app needs the new \
                 columns, then {forget}"
            ),
        };
        Err(Error::Schema(format!(
            "{name} is declared as a reference, but the migration {} was started without that; \
             first run {way_out}",
            plan.name
        )))
    }
}

fn carrier_of<'a>(plan: &'a Plan, table: &Table, column: &Column) -> Option<&'a Carrier> {
    plan.carriers_of(plan.table_number(table)?).find(|carrier| carrier.column.name == column.name)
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

    /// Lets each declaration follow a column to which an earlier migration has given another name.
    pub(super) async fn under_current_names(
        &self,
        session: &mut Session,
        catalog: &Catalog,
    ) -> Result<Self, Error> {
        if *self == Self::default() {
            return Ok(Self::default());
        }

        let earlier = Earlier::read(session).await?;
        let renamed = earlier.renamed(catalog);
        let foreign_keys = ForeignKeyColumns::of(catalog);
        let current_names = |written: &str| {
            let mut names = Vec::new();
            for &(table, former, column) in &renamed {
                let former = Column { name: former.into(), ..column.clone() };
                let is_in_pattern = written.strip_prefix("*.") == Some(&former.name)
                    && !foreign_keys.contains(table, column)
                    && !self.names(table, &former)
                    && !self.names(table, column);
                if is_in_pattern || has_name(table, &former, written) {
                    names.push(full_name(table, column));
                }
            }

            // A pattern may also stand for columns that still have their name.
            if names.is_empty() || matches!(matching(catalog, written), Ok(Some(_))) {
                names.push(written.to_owned());
            }
            names
        };

        let mut current = Self::default();
        for declaration in &self.declared {
            let renamed = |column| Declaration { column, ..declaration.clone() };
            current.declared.extend(current_names(&declaration.column).into_iter().map(renamed));
        }
        for (name, role) in &self.roles {
            let (column, of_type) = split_type(name);
            current
                .roles
                .extend(current_names(column).into_iter().map(|name| (name + of_type, *role)));
        }
        Ok(current)
    }

    /// Dismisses the columns that `other`, the links of another table, declares as references in all
    /// their rows. An answer of our own for the same name stays.
    pub(crate) fn dismiss_references_of(&mut self, other: &Self) {
        for Declaration { column, .. } in other.declared.iter().filter(|own| own.of_type.is_none())
        {
            let references = self.declared.iter().map(|declaration| declaration.column.as_str());
            let mut own = references.chain(self.roles.iter().map(|(name, _)| split_type(name).0));
            if !own.any(|name| name == column) {
                self.roles.insert(0, (column.clone(), Role::NoIds));
            }
        }
    }

    /// Replaces each pattern among the references with the columns for which it stands. It skips those
    /// that are `already_declared`. Fails if a role contradicts a reference.
    pub(super) fn expanded(
        &self,
        catalog: &Catalog,
        already_declared: impl Fn(&Table, &Column) -> bool,
    ) -> Result<Self, Error> {
        let mut declared = Vec::new();
        for declaration in &self.declared {
            let Some(columns) = matching(catalog, &declaration.column)? else {
                declared.push(declaration.clone());
                continue;
            };
            self.check_has_no_role(declaration, |name| name == declaration.column)?;

            for (table, column) in columns {
                let has_type = declaration
                    .type_column()
                    .is_none_or(|name| roles::find_sibling(catalog, table, name).is_some());
                if has_type && !already_declared(table, column) && !self.names(table, column) {
                    declared.push(Declaration {
                        column: full_name(table, column),
                        ..declaration.clone()
                    });
                }
            }
        }

        for declaration in &declared {
            let (table, column) = find_declarable_column(catalog, &declaration.column)?;
            let table = &catalog.tables[table];
            self.check_has_no_role(declaration, |name| has_name(table, column, name))?;
        }
        Ok(Self { declared, roles: self.roles.clone() })
    }

    /// Fails if rows that `declaration` covers also have a role. `is_same` recognises its column.
    fn check_has_no_role(
        &self,
        declaration: &Declaration,
        is_same: impl Fn(&str) -> bool,
    ) -> Result<(), Error> {
        for (name, _) in &self.roles {
            let (column, of_type) = split_type(name);
            if is_same(column) && declaration.covers(of_type) {
                return Err(Error::Schema(format!(
                    "{name} has two different declarations; pass only one of --reference, \
                     --dismiss, --text-reference and --keep-old-ids"
                )));
            }
        }
        Ok(())
    }

    /// Whether a declaration names this column with its table.
    fn names(&self, table: &Table, column: &Column) -> bool {
        let references = self.declared.iter().map(|declaration| &declaration.column);
        let others = self.roles.iter().map(|(name, _)| name);
        references.chain(others).any(|name| has_name(table, column, name))
    }

    /// Gives the columns of a running migration their roles. Returns findings as `roles::declare` does.
    /// Fails if the plan lacks one of the references, which only an adoption can add.
    pub(crate) async fn apply_to_running(
        &self,
        session: &mut Session,
        plan: &mut Plan,
        phase: Phase,
    ) -> Result<Vec<Finding>, Error> {
        let catalog = &session.sql().catalog(session).await?;
        let links = self.under_current_names(session, catalog).await?;
        let others = sharing::other_migrations(session, &plan.name).await?;

        // A pattern skips columns with a foreign key, but a migration may have dropped that by now.
        let had_foreign_key = |table: &Table, column: &Column| {
            let mut plans = others.iter().map(|other| &other.plan).chain([&*plan]);
            plans.any(|plan| {
                carrier_of(plan, table, column)
                    .is_some_and(|carrier| plan.declared(carrier).is_none())
            })
        };
        for declaration in &links.expanded(catalog, had_foreign_key)?.declared {
            declaration.check_planned(catalog, plan, phase)?;
        }

        let mut findings = Vec::new();
        for (name, role) in &links.roles {
            links.check_pattern_agrees(catalog, plan, name, *role)?;
            findings.extend(roles::declare(session, catalog, plan, name, *role).await?);
        }
        Ok(findings)
    }

    /// Fails if `name` is a pattern, and one of its columns already has another role. A pattern never
    /// replaces a role, so the operator's answer would be ignored.
    fn check_pattern_agrees(
        &self,
        catalog: &Catalog,
        plan: &Plan,
        name: &str,
        role: Role,
    ) -> Result<(), Error> {
        let (pattern, of_type) = split_type(name);
        for (table, column) in matching(catalog, pattern)?.unwrap_or_default() {
            let has_own_answer = self.roles.iter().any(|(name, _)| {
                let (name, own_type) = split_type(name);
                own_type == of_type && has_name(table, column, name)
            });
            let roles = plan.roles_of(&full_name(table, column));
            let differs = roles.iter().any(|&(own, planned)| own == of_type && planned != role);

            if differs && !has_own_answer {
                return Err(Error::Schema(format!(
                    "{}{of_type} has another declaration in the running migration than {name}; give \
                     it an answer of its own",
                    shortest_name(catalog, table, column)
                )));
            }
        }
        Ok(())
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
        let found = roles::declare(session, catalog, plan, name, *role).await?;
        plan.findings.extend(found);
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
            None => {
                let table = &plan.tables[carrier.table];
                Vec::from_iter(
                    wrong_table::of_column(session, catalog, plan, table, &carrier.column).await?,
                )
            }
            Some((types, values)) => {
                wrong_types(session, catalog, plan, carrier, types, values).await?
            }
        };

        let zero = zero_is_none(session, plan, carrier).await?;
        let declared = Declared { when, zero };
        plan.details.tables[carrier.table].columns[&carrier.column.name].declared = Some(declared);
        roles::remove_replaced(plan, carrier);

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
            "{name} is in a partitioned, system-versioned or virtual table, which cannot be migrated; pass \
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

    let mut findings = Vec::new();
    for value in values {
        let name = format!("{}.{}:{}={value}", table.name, carrier.column.name, type_column.name);
        match wrong_table::meaning_of(session, catalog, plan, table, type_column, value).await? {
            None => {
                let what =
                    format!("{name} is declared, but no row has this type: check its spelling");
                // The type may be misspelt. The search for undeclared types normally finds the
                // right spelling, so a warning is enough. But that search skips a dismissed column.
                let is_dismissed = roles::is_excluded(plan, &full_name(table, &carrier.column), "");
                findings.push(if is_dismissed {
                    Finding::stop(TYPES, what).about(&name)
                } else {
                    Finding::care(what)
                });
            }
            Some(Meaning::Other(other)) => {
                findings.push(wrong_table::of_other_type(plan, &name, &other));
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
