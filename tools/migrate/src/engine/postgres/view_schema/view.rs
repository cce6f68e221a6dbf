//! Describes a view: the one that a table should have, or the one that it has.
//!
//! A migration is *shown* if the views present its new ids under the names of the old columns. An
//! *alias* is such a name. The schema's *record* (`Contents`) keeps the aliases after a migration
//! has been forgotten.

use std::collections::{BTreeMap, BTreeSet};

use super::relations::{Attribute, ColumnName, Relation, Right, Snapshot};
use crate::Phase;
use crate::engine::postgres::names::view_function;
use crate::engine::viewing::{Running, Scope, ShownTable};
use crate::schema::{Carrier, Plan};

/// The privileges that mean the same on a view as on its table.
const COPIED_PRIVILEGES: [&str; 4] = ["SELECT", "INSERT", "UPDATE", "DELETE"];

pub(super) struct View {
    pub(super) table: ShownTable,
    pub(super) columns: Vec<ViewColumn>,
    /// Whether the table's own privileges and policies apply to each client. Otherwise the view reads
    /// the table with its owner's privileges.
    pub(super) is_invoker: bool,
    pub(super) rights: BTreeSet<Right>,
}

pub(super) struct ViewColumn {
    pub(super) name: String,
    /// The table's column.
    pub(super) source: String,
    pub(super) default: Option<String>,
}

impl View {
    /// Describes a view of the database.
    pub(super) fn present(view: &Relation) -> Self {
        let origin = view.columns.first().and_then(|column| column.origin.as_ref());
        let table = origin.map(|origin| ShownTable {
            schema: origin.schema.clone(),
            name: origin.table.clone(),
            aliases: BTreeMap::new(),
        });
        let columns = view.columns.iter().map(|column| ViewColumn {
            name: column.name.clone(),
            source: column.origin.as_ref().map(|origin| origin.column.clone()).unwrap_or_default(),
            default: column.default.clone(),
        });
        Self {
            table: table.unwrap_or_default(),
            columns: columns.collect(),
            is_invoker: view.is_invoker,
            rights: view.rights.iter().cloned().collect(),
        }
    }

    /// Describes the view that gives an app what `table` will give it after the migrations.
    pub(super) fn wanted(
        scope: &Scope,
        snapshot: &Snapshot,
        table: &Relation,
        present: Option<&Self>,
    ) -> Self {
        let aliases = aliases(scope, table, present);

        // Where a new column appears under the old name, the old column itself must be left out.
        let mut hidden: Vec<_> = aliases.values().collect();
        hidden.extend(withheld_columns(scope, snapshot, table, present));

        let shown = table.columns.iter().filter(|column| !hidden.contains(&&column.name));
        let columns = shown.map(|column| ViewColumn {
            name: aliases.get(&column.name).unwrap_or(&column.name).clone(),
            source: column.name.clone(),
            default: view_default(scope, snapshot, table, column),
        });
        let mut columns: Vec<_> = columns.collect();

        // A running app may rely on the order of the columns, and a view gains columns only at its end.
        if let Some(present) = present {
            columns.sort_by_key(|column| present.position_of(column));
        }

        let rights = rights(table, &columns);
        let schema = table.schema.clone();
        let name = table.name.clone();
        let mut view = Self {
            table: ShownTable { schema, name, aliases },
            columns,
            is_invoker: false,
            rights,
        };

        // Prefer `security_invoker`. But with it, a client must be allowed to read all of the
        // view's columns, which locks out a role that may read only some. If such a role exists,
        // use the option only for a table with row security, whose policies would otherwise be
        // bypassed.
        view.is_invoker = snapshot.namespace.offers_invoker
            && (table.has_row_security || view.partial_readers().is_empty());
        view
    }

    pub(super) fn column(&self, name: &str) -> Option<&ViewColumn> {
        self.columns.iter().find(|column| column.name == name)
    }

    /// Whether this view has the columns of `other`, and perhaps more after them.
    pub(super) fn extends(&self, other: &Self) -> bool {
        let is_same = |(ours, other): (&ViewColumn, &ViewColumn)| {
            ours.name == other.name && ours.source == other.source
        };

        // Only its columns tell which table a view reads.
        let is_same_table = other.columns.is_empty()
            || (&self.table.schema, &self.table.name) == (&other.table.schema, &other.table.name);
        is_same_table
            && self.columns.len() >= other.columns.len()
            && self.columns.iter().zip(&other.columns).all(is_same)
    }

    /// The roles that may read some of the columns, but not all.
    pub(super) fn partial_readers(&self) -> BTreeSet<&str> {
        let reading = || self.rights.iter().filter(|right| right.privilege == "SELECT");
        let reads = |role: &str, column: &ViewColumn| {
            reading().any(|right| {
                [role, "PUBLIC"].contains(&right.role.as_str())
                    && right.column.as_ref().is_none_or(|name| *name == column.name)
            })
        };

        let roles = reading().map(|right| right.role.as_str());
        roles.filter(|role| !self.columns.iter().all(|column| reads(role, column))).collect()
    }

    /// Where this view has the column. A column that it lacks sorts last.
    fn position_of(&self, column: &ViewColumn) -> usize {
        let by_source = self.columns.iter().position(|ours| ours.source == column.source);
        let by_name = || self.columns.iter().position(|ours| ours.name == column.name);
        by_source.or_else(by_name).unwrap_or(usize::MAX)
    }
}

/// Lists the columns that the view omits, besides the old columns that have an alias.
fn withheld_columns<'a>(
    scope: &'a Scope,
    snapshot: &'a Snapshot,
    table: &'a Relation,
    present: Option<&View>,
) -> Vec<&'a String> {
    let mut withheld = Vec::new();

    // A view on the new columns of another migration would keep that one from rolling back.
    for (running, carrier) in carriers(scope, table) {
        let is_under_way = running.phase < Phase::Contracted && !running.plan.keep_key;
        if is_under_way && !running.is_shown {
            withheld.push(&carrier.new);
        }
    }

    // A reference that is not in the plan has only old ids, and an error is better than an old id
    // among new ones. But an app may rely on a column that the view has already.
    for (_, name) in unplanned_references(scope, snapshot) {
        let is_in_table = name.schema == table.schema && name.table == table.name;
        let is_in_view = present.is_some_and(|view| view.column(&name.column).is_some());
        if is_in_table && !is_in_view {
            withheld.push(&name.column);
        }
    }
    withheld
}

/// Lists the table's columns of migrated ids that have their new column, each with its migration.
pub(super) fn carriers<'a>(
    scope: &'a Scope,
    table: &'a Relation,
) -> impl Iterator<Item = (&'a Running, &'a Carrier)> {
    let all = scope
        .migrations
        .iter()
        .flat_map(|running| running.plan.carriers.iter().map(move |carrier| (running, carrier)));
    all.filter(|(running, carrier)| {
        table.is_same_as(&running.plan.tables[carrier.table])
            && table.column(&carrier.new).is_some()
    })
}

/// Lists the columns that refer to old ids of a shown migration, but are not in its plan. Each
/// comes with that plan.
pub(super) fn unplanned_references<'a>(
    scope: &'a Scope,
    snapshot: &'a Snapshot,
) -> impl Iterator<Item = (&'a Plan, &'a ColumnName)> {
    let is_planned = |plan: &Plan, name: &ColumnName| {
        plan.carriers.iter().any(|carrier| {
            let table = &plan.tables[carrier.table];
            table.schema.as_ref() == Some(&name.schema)
                && table.name == name.table
                && carrier.column.name == name.column
        })
    };

    scope.unfinished().flat_map(move |Running { plan, .. }| {
        let links = snapshot.links.iter();
        let added =
            links.filter(move |link| is_planned(plan, &link.to) && !is_planned(plan, &link.from));
        added.map(move |link| (plan, &link.from))
    })
}

/// Maps each column of new ids that the view shows to its old name.
fn aliases(scope: &Scope, table: &Relation, present: Option<&View>) -> BTreeMap<String, String> {
    // A migration may have been forgotten without a rename. Only the record knows its columns then.
    let Scope { contents, migrations, .. } = scope;
    let recorded = contents
        .tables
        .iter()
        .find(|shown| shown.schema == table.schema && shown.name == table.name);
    let mut aliases = recorded.map(|shown| shown.aliases.clone()).unwrap_or_default();

    // A record without tables has no aliases either. If one of its migrations has been
    // forgotten, recover them from the existing view: a column `id` that reads `id_new` is an
    // alias, because the name of a new column begins with that of the old one.
    let has_forgotten =
        migrations.iter().filter(|running| running.is_shown).count() < contents.migrations.len();
    let lacks_tables = contents.tables.is_empty();
    if has_forgotten
        && lacks_tables
        && let Some(view) = present
    {
        let suffixed = view.columns.iter().filter(|column| column.source.starts_with(&column.name));
        aliases.extend(suffixed.map(|column| (column.source.clone(), column.name.clone())));
    }

    // These aliases apply only once the old column is gone, and until the new one is renamed.
    aliases.retain(|new, old| table.column(new).is_some() && table.column(old).is_none());

    // The migrations that still exist name their columns themselves.
    let shown = carriers(scope, table)
        .filter(|(running, _)| running.is_shown || running.phase == Phase::Contracted);
    aliases.extend(shown.map(|(_, carrier)| (carrier.new.clone(), carrier.column.name.clone())));
    aliases
}

/// Returns the default that a column needs in the view.
///
/// An INSERT finds the table's default by itself, but `SET column = DEFAULT` does not, and neither
/// does an ORM that reads the catalog.
fn view_default(
    scope: &Scope,
    snapshot: &Snapshot,
    table: &Relation,
    column: &Attribute,
) -> Option<String> {
    let has_table_default = column.default.is_some() || column.is_identity;

    // A column of new ids gets the default that the last phase will give it.
    for (Running { plan, .. }, key_call) in scope.unfinished().zip(&snapshot.key_calls) {
        let is_column = |carrier: &&Carrier| {
            table.is_same_as(&plan.tables[carrier.table]) && carrier.new == column.name
        };
        let Some(carrier) = plan.carriers.iter().find(is_column) else { continue };

        if carrier == plan.key() {
            // A default that the operator has given the new key also serves the view.
            let app_supplies_ids = carrier.column.default.is_none();
            if has_table_default || app_supplies_ids {
                return None;
            }

            // If the function that makes keys exists, use the server's spelling of the call, so
            // that it compares equal to the view's present default.
            return Some(key_call.clone().unwrap_or_else(|| format!("{}()", view_function(plan))));
        }
        if plan.keeps_zero_default(carrier) && !has_table_default {
            return Some("0".into());
        }
    }

    // A copy of a key's default would keep a later migration from dropping that key. Without the
    // copy, `SET id = DEFAULT` fails, because the column refuses NULL.
    let default = column.default.clone()?;
    let is_serial = !column.is_nullable && default.starts_with("nextval(");
    if column.is_key || is_serial { None } else { Some(default) }
}

/// Returns the table's privileges, with the view's names of the columns.
fn rights(table: &Relation, columns: &[ViewColumn]) -> BTreeSet<Right> {
    let copied =
        table.rights.iter().filter(|right| COPIED_PRIVILEGES.contains(&right.privilege.as_str()));
    let renamed = |right: &Right| {
        let Some(source) = &right.column else { return Some(right.clone()) };
        let column = columns.iter().find(|column| column.source == *source)?;
        Some(Right { column: Some(column.name.clone()), ..right.clone() })
    };
    copied.filter_map(renamed).collect()
}
