//! Heuristics that match the names of columns and ORM classes to the names of tables, as `post_id`
//! and `Post` match `posts`. They help to find references that have no foreign key.

use crate::schema::{FoundTables, Table, words_of};

/// Returns the names that a column would usually have if it referred to this key. The names are in
/// lower case and have no separators. For example, the table `wp_posts` gives `postid`.
fn reference_names(table: &str, key: &str) -> Vec<String> {
    let noun = words_of(table).pop().unwrap_or_default();
    let key = words_of(key).concat();

    let mut names = Vec::new();
    for noun in singulars(&noun) {
        names.extend([format!("{noun}id"), format!("{noun}{key}"), format!("id{noun}")]);
    }

    // A key such as `customer_id` lends its own name to its references.
    if key.ends_with("id") && !["id", "uuid", "guid", "uid"].contains(&key.as_str()) {
        names.push(key);
    }
    names
}

/// Whether a column is named like a reference to this key, as `last_post_id` is for `posts.id`.
pub(super) fn is_named_after(column: &str, table: &str, key: &str) -> bool {
    let names = reference_names(table, key);
    endings(column).iter().any(|ending| {
        let singular = ending.strip_suffix('s').unwrap_or(ending);
        names.iter().any(|name| name == singular || name == ending)
    })
}

/// Whether a column's name is just the table's last word and `id`, as `owner_id` is for
/// `crate_owners`.
pub(super) fn is_named_after_noun(column: &str, table: &str) -> bool {
    reference_names(table, "id").contains(&words_of(column).concat())
}

/// Whether a column's name contains all words of a table's name, as `crate_owner_id` does for
/// `crate_owners`.
pub(super) fn names_whole_table(column: &str, table: &Table) -> bool {
    fit(&without_id(column), table).is_some_and(|fit| fit.is_whole_name)
}

/// Whether the table holds users and the column names one, as `created_by` and `reviewer_ids` do.
pub(super) fn is_named_after_user(column: &str, table: &str) -> bool {
    let noun = words_of(table).pop().unwrap_or_default();
    singulars(&noun).any(|noun| ["user", "person"].contains(&&*noun)) && names_a_person(column)
}

/// Whether a column is named after a person's role, as `ticket_owner` is.
pub(super) fn names_a_person(column: &str) -> bool {
    const ROLES: &str =
        "by author owner creator assignee editor reviewer approver sender recipient manager member";
    ROLES.split(' ').any(|word| word == role(column))
}

/// Whether a column is named like a flag or a choice among a few values, as `order_status` is.
pub(super) fn names_a_category(column: &str) -> bool {
    const WORDS: &str = "status state type kind level priority rank rating position order version";
    let role = role(column);
    role.is_empty() || WORDS.split(' ').any(|word| word == role)
}

/// Whether a name would fit a reference to this table, as `last_post` and `object_id` fit `posts`.
pub(super) fn may_name_a_row(column: &str, table: &str) -> bool {
    let noun = words_of(table).pop().unwrap_or_default();
    let role = role(column);

    // `total_posts` is a count, and `sort_order` is a position.
    let is_misleading = role.ends_with('s') || role == "order";
    let names_table = singulars(&noun).any(|noun| noun == role) && !is_misleading;
    let names_any_row = ["objectid", "entityid"].contains(&&*words_of(column).concat());
    names_table || names_any_row
}

/// The last word of a column's name, apart from `id`. It is empty for a flag such as `is_owner`.
pub(super) fn role(column: &str) -> String {
    let words = words_of(column);
    let is_flag = words.first().is_some_and(|word| word == "is" || word == "has");
    if is_flag {
        return String::new();
    }
    words.into_iter().rfind(|word| word != "id" && word != "ids").unwrap_or_default()
}

/// Returns the tables whose names fit a class best. `Forum::Post` gives `forum_posts` if that table
/// exists, and otherwise `posts`.
pub(super) fn tables_of_class<'a>(class: &str, tables: &'a FoundTables) -> Vec<&'a Table> {
    let best = tables.iter().filter_map(|table| fit(class, table)).max();
    tables.iter().filter(|table| best.is_some() && fit(class, table) == best).collect()
}

/// Whether a column's name has more words in common with `other` than with `table`, as
/// `work_order_id` has with `work_orders` and `orders`.
pub(super) fn fits_better(column: &str, other: &Table, table: &Table) -> bool {
    let [other, own] = [other, table].map(|table| fit(&without_id(column), table));
    other.zip(own).is_some_and(|(other, own)| other.common_length > own.common_length)
}

/// A column's name without a last word `id` or `ids`.
fn without_id(column: &str) -> String {
    let mut words = words_of(column);
    words.pop_if(|word| word == "id" || word == "ids");
    words.join("_")
}

/// How well a name fits a table. The derived `Ord` depends on the order of the fields: the longest
/// common ending wins, and among equals, a table without a prefix.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Fit {
    common_length: usize,
    /// Whether the common ending is the table's whole name.
    is_whole_name: bool,
}

/// Returns `None` if the two names do not end in the same word.
fn fit(name: &str, table: &Table) -> Option<Fit> {
    let name = endings(name);
    endings(&table.name).iter().enumerate().find_map(|(skipped, ending)| {
        let common = singulars(ending).find(|noun| name.contains(noun))?;
        Some(Fit { common_length: common.len(), is_whole_name: skipped == 0 })
    })
}

/// Joins all words of a name, then all but the first, and so on.
fn endings(name: &str) -> Vec<String> {
    let words = words_of(name);
    (0..words.len()).map(|first| words[first..].concat()).collect()
}

/// The noun itself, and each singular that it may have.
fn singulars(noun: &str) -> impl Iterator<Item = String> {
    [("", ""), ("s", ""), ("es", ""), ("ies", "y"), ("people", "person")]
        .into_iter()
        .filter_map(|(plural, singular)| Some(format!("{}{singular}", noun.strip_suffix(plural)?)))
        .filter(|noun| !noun.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::example;

    #[test]
    fn a_class_names_the_tables_that_fit_best() {
        let tables = ["posts", "forum_posts", "shop_orderline", "a_tags", "b_tags"]
            .map(|name| Table { name: name.into(), ..example().root().clone() });
        let tables = FoundTables::from_iter(tables);
        for (class, expected) in [
            ("Post", &["posts"][..]),
            ("App\\Models\\Post", &["posts"]),
            ("Forum::Post", &["forum_posts"]),
            ("forumpost", &["forum_posts"]),
            ("shop.orderline", &["shop_orderline"]),
            ("Tag", &["a_tags", "b_tags"]),
            ("Article", &[]),
            ("", &[]),
        ] {
            let found = tables_of_class(class, &tables).into_iter().map(|table| &table.name);
            assert_eq!(found.collect::<Vec<_>>(), expected, "{class}");
        }
    }
}
