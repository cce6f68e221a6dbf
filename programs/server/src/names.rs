//! The names by which clients know the generators.
//!
//! A successor layout has a namespace of its own, such as `snowflake-next`. The server serves it
//! under the name of the layout that it replaces. Otherwise a client that still asks for
//! `snowflake` would start a generator of the old layout. That is safe only for a limited time
//! after the change (the gap); later, the old layout's ids run into the successor's range.

use idgen::{Name, Recipe};

/// The built-in schemes that the server can generate, including those that need data fields.
pub(crate) fn built_in() -> impl Iterator<Item = Recipe> {
    let entries = idgen::catalog().iter().chain(idgen::presets());
    entries.filter_map(|entry| Recipe::load_with_data(entry.scheme.name.as_str()).ok())
}

pub(crate) fn built_in_named(name: &str) -> Option<Recipe> {
    built_in().find(|recipe| recipe.scheme.name.as_str() == name)
}

/// The name that a generator had before its first change of layout.
pub(crate) fn first_name(recipe: &Recipe) -> Name {
    let own = recipe.scheme.name;
    // If the operator has named the successor, that name stays.
    match recipe.succession {
        Some(both) if stem(own) != own => stem(both.predecessor().scheme.name),
        _ => own,
    }
}

/// The recipe under another name. It must not start a lease, because the name selects the namespace.
pub(crate) const fn renamed(mut recipe: Recipe, name: Name) -> Recipe {
    recipe.scheme.name = name;
    recipe
}

/// The name without the suffixes that a plan (`-next`, `-next2`) and a vote (`-c1a2b3c4d`) add.
fn stem(name: Name) -> Name {
    let is_added = |end: &str| match (end.strip_prefix("next"), end.strip_prefix('c')) {
        (Some(number), _) => number.bytes().all(|byte| byte.is_ascii_digit()),
        (_, Some(hash)) => hash.len() == 8 && hash.bytes().all(|byte| byte.is_ascii_hexdigit()),
        _ => false,
    };

    let shorter = name.as_str().rsplit_once('-').filter(|(_, end)| is_added(end));
    shorter.and_then(|(start, _)| Name::try_new(start).ok()).map_or(name, stem)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_endings_of_successors_are_removed() {
        for (name, first) in [
            ("orders-next", "orders"),
            ("orders-next2-c0123abcd", "orders"),
            ("uuid-v7-c0123abcd", "uuid-v7"),
            ("orders-cafe", "orders-cafe"),
            ("orders-nextday", "orders-nextday"),
        ] {
            assert_eq!(stem(Name::new(name)).as_str(), first);
        }
    }
}
