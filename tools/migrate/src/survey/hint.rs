//! Guesses from a column's name and definition whether it refers to the migrated table, although it
//! has no foreign key. `unlinked.rs` combines this hint with a sample of the column's values.
//!
//! The *root* is the migrated table.

use super::naming::{
    TablesByName, begins_with_noun_of, is_named_after, is_named_after_noun, is_named_after_user,
    names_whole_table, role,
};
use super::polymorphic::type_column;
use super::sample::is_list;
use crate::engine::dialect;
use crate::schema::{Catalog, Column, Plan, Table, words_of};

/// The last words of names that refer to some row, as in `author_id` and `created_by`.
const REFERRING: [&str; 8] = ["id", "ids", "by", "ref", "fk", "key", "uuid", "guid"];

/// What a column's name and definition say about its values.
pub(super) enum Hint {
    /// It is named after the migrated table, as `post_id` is, or like a foreign key to that table.
    NamedAfterRoot,
    /// The column `type_column` names the referenced table. The SQL condition `undeclared_rows`
    /// selects the rows that are not declared.
    Polymorphic {
        type_column: Column,
        undeclared_rows: String,
    },
    /// It refers to some table, as `created_by` does, or is the key of a table like `user_profiles`.
    NamedLikeReference,
    /// A column of the same name is declared to hold old ids, or is reported for its values.
    Namesake,
    /// It is named after another table, or counts its own rows.
    IdOfOtherTable,
    NoClue,
}

impl Hint {
    /// Whether the column's name suggests a reference, so that one matching value is evidence.
    pub(super) fn suggests_reference(&self) -> bool {
        !matches!(self, Self::IdOfOtherTable | Self::NoClue)
    }
}

/// Returns the first hint that fits, in the order of their strength.
pub(super) fn hint(
    catalog: &Catalog,
    tables: &TablesByName<'_>,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Hint {
    if names_the_root(catalog, tables, plan, table, column) {
        return Hint::NamedAfterRoot;
    }
    if numbers_own_rows(catalog, plan, table, column) {
        return Hint::IdOfOtherTable;
    }
    if shares_the_key(catalog, plan, table, column) {
        return Hint::NamedLikeReference;
    }
    if let Some(types) = type_column(catalog, table, column) {
        return Hint::Polymorphic { type_column: types.clone(), undeclared_rows: "1 = 1".into() };
    }

    if has_linked_namesake(catalog, plan, table, column) {
        return Hint::NamedAfterRoot;
    }

    let words = words_of(&column.name);
    let names_own_parent = words.concat() == "parentid";
    let names_table = |other| names_a_row_of(catalog, plan, other, table, column);
    if names_own_parent || column.is_counted() || tables.named_by(&column.name).any(names_table) {
        return Hint::IdOfOtherTable;
    }

    let ends_like_reference =
        matches!(&words[..], [_, .., last] if REFERRING.contains(&last.as_str()));
    if ends_like_reference { Hint::NamedLikeReference } else { Hint::NoClue }
}

/// Returns the table after which a column is named, if that table has other ids than the migrated one.
pub(super) fn other_named_table<'a>(
    catalog: &'a Catalog,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Option<&'a Table> {
    let tables = TablesByName::new(&catalog.tables);
    if names_the_root(catalog, &tables, plan, table, column) {
        return None;
    }

    tables.named_by(&column.name).find(|other| {
        has_own_key(catalog, plan, other) && names_a_row_of(catalog, plan, other, table, column)
    })
}

/// Says why a column seems to hold ids of its own table, if that is not the migrated one.
pub(super) fn evidence_of_own_ids(
    catalog: &Catalog,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Option<&'static str> {
    if names_the_root(catalog, &TablesByName::new(&catalog.tables), plan, table, column) {
        None
    } else if numbers_own_rows(catalog, plan, table, column) {
        Some("numbers the rows of its own table")
    } else if role(&column.name) == "parent" && has_own_key(catalog, plan, table) {
        Some("is named like a reference to its own table")
    } else {
        None
    }
}

/// Whether other tables' columns of the same name say anything about this one. A key and a `parent_id`
/// mean something else in each table.
pub(super) fn resembles_namesakes(catalog: &Catalog, table: &Table, column: &Column) -> bool {
    !catalog.is_primary_key(table, column) && !["", "parent"].contains(&&*role(&column.name))
}

/// Whether a column of the same name in another table has a foreign key to the migrated ids.
fn has_linked_namesake(catalog: &Catalog, plan: &Plan, table: &Table, column: &Column) -> bool {
    if !resembles_namesakes(catalog, table, column) {
        return false;
    }

    let mut namesakes = plan.carriers.iter().filter(|carrier| carrier.column.name == column.name);
    namesakes.any(|carrier| plan.references_through(carrier).next().is_some())
}

/// Whether a table's key has other ids than the migrated ones.
fn has_own_key(catalog: &Catalog, plan: &Plan, table: &Table) -> bool {
    let mut keys = catalog.all_columns_of(table);
    keys.any(|key| catalog.is_primary_key(table, key) && !is_carrier(plan, table, key))
}

/// Whether a column's name stands for the migrated table, and fits no other table better.
fn names_the_root(
    catalog: &Catalog,
    tables: &TablesByName<'_>,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> bool {
    let root = plan.root();
    if role(&column.name) == "parent" && table.is_same(root) {
        return true;
    }

    let is_list_of_rows =
        is_list(column) && words_of(&column.name).last() == words_of(&root.name).last();
    let is_named =
        is_list_of_rows || is_named_after(&column.name, &root.name, &plan.key().column.name);

    let competes = |other| has_own_key(catalog, plan, other);
    is_named && !tables.fitting_better(&column.name, root).any(competes)
}

/// Whether a column is one of the plan's old or new columns.
pub(super) fn is_carrier(plan: &Plan, table: &Table, Column { name, .. }: &Column) -> bool {
    plan.carriers.iter().any(|carrier| {
        plan.tables[carrier.table].is_same(table)
            && (carrier.column.name == *name || carrier.new == *name)
    })
}

/// Whether a column numbers the rows of its own table, as `event_id` does in `events`.
fn numbers_own_rows(catalog: &Catalog, plan: &Plan, table: &Table, column: &Column) -> bool {
    // SQLite auto-increments every INTEGER PRIMARY KEY, even if the app always writes a reference
    // there. So a counter proves nothing on SQLite.
    let has_own_counter = column.is_counted() && !dialect(plan.engine).facts().integer_keys_count;
    let is_own_key =
        catalog.is_primary_key(table, column) && is_named_after(&column.name, &table.name, "id");
    has_own_counter || is_own_key
}

/// Whether a column is the key of a table that adds details to the migrated rows, as `id` is in
/// `user_profiles`. Such a table is named after the migrated one, and has no other link to it.
fn shares_the_key(catalog: &Catalog, plan: &Plan, table: &Table, column: &Column) -> bool {
    let root = plan.root();
    if !catalog.is_primary_key(table, column) || !begins_with_noun_of(&table.name, &root.name) {
        return false;
    }

    let has_other_link = catalog
        .all_columns_of(table)
        .any(|own| is_carrier(plan, table, own) || is_named_after(&own.name, &root.name, "id"));
    if has_other_link {
        return false;
    }

    // A foreign key to the table shows that it has ids of its own, as `product_categories` has.
    !catalog.references.iter().any(|key| catalog.tables[key.to].is_same(table))
}

/// Whether a column of `table` that is named after `other` stands for a row of it.
fn names_a_row_of(
    catalog: &Catalog,
    plan: &Plan,
    other: &Table,
    table: &Table,
    column: &Column,
) -> bool {
    // `owner_id` resembles `crate_owners`, but if that table only links crates to users, the column
    // means a user. Only the full name, `crate_owner_id`, then means a row of that table.
    let has_full_name = !other.is_same(table) && names_whole_table(&column.name, other);
    let only_links_rows =
        is_join_table(catalog, other) || gives_a_role(catalog, plan, other, column);
    has_full_name || !only_links_rows
}

/// Whether a table may only give a role to rows of the migrated table, as `review_assignees` does
/// with its `user_id`. Elsewhere, `assignee_id` then stands for a user too. A prefix that the
/// migrated table shares, as in `shop_order` and `shop_customer`, does not indicate a role.
fn gives_a_role(catalog: &Catalog, plan: &Plan, table: &Table, column: &Column) -> bool {
    let root = plan.root();
    let refers = !table.is_same(root)
        && catalog
            .all_columns_of(table)
            .any(|own| is_carrier(plan, table, own) || is_named_after(&own.name, &root.name, "id"));
    let shares_prefix = words_of(&table.name).first() == words_of(&root.name).first();
    refers && (!shares_prefix || is_named_after_user(&column.name, &root.name))
}

/// Whether a table is named after rows to which it only refers. `crate_owners` has a column
/// `owner_id` that is not its key, so the owners are in another table.
fn is_join_table(catalog: &Catalog, table: &Table) -> bool {
    catalog.all_columns_of(table).any(|column| {
        is_named_after_noun(&column.name, &table.name)
            && !column.is_counted()
            && !catalog.is_primary_key(table, column)
    })
}
