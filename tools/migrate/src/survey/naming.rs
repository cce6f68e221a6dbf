//! Heuristics that match the names of columns and ORM classes to the names of tables, as `post_id`
//! and `Post` match `posts`. They help to find references that have no foreign key.

use std::collections::HashMap;

use crate::schema::{FoundTables, Table, words_of};

/// Finds the tables that a column's name may stand for, without a comparison with every table.
pub(super) struct TablesByName<'a> {
    /// The tables under each of their [`reference_names`].
    by_reference_name: HashMap<String, Vec<&'a Table>>,
    /// The tables under each singular of each of their [`endings`].
    by_noun: HashMap<String, Vec<&'a Table>>,
}

impl<'a> TablesByName<'a> {
    pub(super) fn new(tables: &'a FoundTables) -> Self {
        let mut found = Self { by_reference_name: HashMap::new(), by_noun: HashMap::new() };
        for table in tables.iter() {
            for name in reference_names(&table.name, "id") {
                found.by_reference_name.entry(name).or_default().push(table);
            }
            for noun in endings(&table.name).iter().flat_map(|ending| singulars(ending)) {
                found.by_noun.entry(noun).or_default().push(table);
            }
        }
        found
    }

    /// Returns the tables after whose key `id` a column [is named](is_named_after). Some may repeat.
    pub(super) fn named_by(&self, column: &str) -> impl Iterator<Item = &'a Table> {
        let names = names_in(column).into_iter();
        names.filter_map(|name| self.by_reference_name.get(&name)).flatten().copied()
    }

    /// Returns the tables whose names have more words in common with a column than `table` has, as
    /// `work_orders` has with `work_order_id`, compared with `orders`. Some may repeat.
    pub(super) fn fitting_better(
        &self,
        column: &str,
        table: &Table,
    ) -> impl Iterator<Item = &'a Table> {
        let name = without_id(column);
        let own_length = fit(&name, table).map_or(usize::MAX, |own| own.common_length);

        let longer = endings(&name).into_iter().filter(move |ending| ending.len() > own_length);
        let others = longer.filter_map(|ending| self.by_noun.get(&ending)).flatten().copied();
        others.filter(move |other| {
            fit(&name, other).is_some_and(|fit| fit.common_length > own_length)
        })
    }
}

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
    names_in(column).iter().any(|name| names.contains(name))
}

/// Returns the [`endings`] of a column's name, also without the `s` of a list such as `post_ids`.
fn names_in(column: &str) -> Vec<String> {
    let mut names = endings(column);
    let without_s = names.iter().filter_map(|name| name.strip_suffix('s')).map(String::from);
    names.extend(Vec::from_iter(without_s));
    names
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

/// Whether a table's name adds words to another's, as `user_profiles` does to `users`.
pub(super) fn begins_with_noun_of(table: &str, other: &str) -> bool {
    let words = words_of(table);
    let beginnings = Vec::from_iter((1..words.len()).map(|count| words[..count].concat()));
    singulars(&words_of(other).concat()).any(|noun| beginnings.contains(&noun))
}

/// Whether the table holds users and the column names one, as `created_by` and `reviewer_ids` do.
pub(super) fn is_named_after_user(column: &str, table: &str) -> bool {
    let noun = words_of(table).pop().unwrap_or_default();
    singulars(&noun).any(|noun| ["user", "person"].contains(&&*noun)) && names_a_person(column)
}

/// Whether a column is named after a person's role, as `ticket_owner` is.
fn names_a_person(column: &str) -> bool {
    const ROLES: &str =
        "by author owner creator assignee editor reviewer approver sender recipient manager member";
    ROLES.split(' ').any(|word| word == role(column))
}

/// Whether a column is named like a measure or a category, as `quantity` and `order_status` are. A
/// name that may stand for a row of `table` is neither, as `last_order` is for `orders`.
pub(super) fn names_a_measure(column: &str, table: &str) -> bool {
    const WORDS: &str = "quantity qty amount count total price cents size weight score rating \
        ratio downloads hours year month day status state type kind level priority rank position \
        order version flag lft rgt";

    let words = words_of(column);
    let Some(last) = words.last() else { return false };
    let noun = words_of(table).pop().unwrap_or_default();
    let is_position = words.len() > 1 && ["sort", "display"].contains(&words[0].as_str());
    let may_name_row = singulars(&noun).any(|noun| noun == *last) && !is_position;
    WORDS.split(' ').any(|word| word == last) && !may_name_row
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
