//! Finds columns that look like references to the key, but have no foreign key.

use std::collections::BTreeSet;

use super::columns_of;
use crate::schema::{Catalog, Column, Finding, Kind, Plan, words_of};

/// Returns a finding for each column that looks like a reference but has no foreign key. The
/// migration does not change such columns.
pub(super) fn unlinked(catalog: &Catalog, plan: &Plan) -> Vec<Finding> {
    let (root, key) = (plan.root(), &plan.key().column);
    let names = reference_names(&root.name, &key.name);
    let references = catalog.references.iter();
    let linked: BTreeSet<_> =
        references.flat_map(|to| to.columns.iter().map(|column| (to.table, column))).collect();
    let finding = |(number, column): &(usize, Column)| {
        let table = &catalog.tables[*number];
        let is_root = (&table.schema, &table.name) == (&root.schema, &root.name);
        let is_key = is_root && column.name == key.name;
        if is_key || column.kind == Kind::Time || linked.contains(&(*number, &column.name)) {
            return None;
        }
        let words = words_of(&column.name);
        let names_root = (0..words.len()).any(|from| names.contains(&words[from..].concat()));
        let what = if names_root || (is_root && words.concat() == "parentid") {
            "but has no foreign key: it keeps the old ids, unless you add a foreign key before you \
             start"
        } else if is_polymorphic(&words, columns_of(catalog, *number)) {
            "among other tables: it keeps the old ids, unless you replace them using the pairs \
             from `idgen migrate export`"
        } else {
            return None;
        };
        Some(Finding::care(format!(
            "{} of {} may refer to {} {what}",
            column.name, table.name, root.name
        )))
    };
    catalog.columns.iter().filter(|_| !plan.keep_key).filter_map(finding).collect()
}

/// Returns the names that a column would usually have if it referred to this key. The names are in
/// lower case and have no separators. For example, the table `wp_posts` gives `postid`.
fn reference_names(table: &str, key: &str) -> BTreeSet<String> {
    let (noun, key) = (words_of(table).pop().unwrap_or_default(), words_of(key).concat());
    let endings = [("", ""), ("s", ""), ("es", ""), ("ies", "y"), ("people", "person")];
    let mut names = BTreeSet::new();
    for (plural, singular) in endings {
        let Some(stem) = noun.strip_suffix(plural) else { continue };
        let noun = format!("{stem}{singular}");
        if !noun.is_empty() {
            names.extend([format!("{noun}id"), format!("{noun}{key}"), format!("id{noun}")]);
        }
    }
    if key.ends_with("id") && !["id", "uuid", "guid", "uid"].contains(&key.as_str()) {
        names.insert(key);
    }
    names
}

/// Whether a column looks like a polymorphic reference, where a second column names the target
/// table. Examples are `owner_id` with `owner_type` in Rails and Laravel, and `object_id` with
/// `content_type_id` in Django.
fn is_polymorphic<'a>(words: &[String], mut siblings: impl Iterator<Item = &'a Column>) -> bool {
    let name = words.concat();
    let Some(stem) = name.strip_suffix("id").filter(|stem| !stem.is_empty()) else { return false };
    siblings.any(|column| {
        let other = words_of(&column.name).concat();
        other.strip_suffix("type") == Some(stem) || (stem == "object" && other == "contenttypeid")
    })
}
