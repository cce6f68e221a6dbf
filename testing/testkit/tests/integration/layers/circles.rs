//! Finds the circles in a graph of imports.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Maps each module to the sibling modules that it imports, each with the names that it uses.
pub(crate) type Imports = BTreeMap<String, BTreeMap<String, BTreeSet<String>>>;

/// Finds the shortest circle through each import that is part of any. A circle lists its modules
/// once, and begins with the first in alphabetical order.
pub(crate) fn circles(imports: &Imports) -> BTreeSet<Vec<&str>> {
    let pairs = imports.iter().flat_map(|(from, used)| used.keys().map(move |to| (from, to)));
    let found = pairs.filter_map(|(from, to)| shortest_path(imports, to, from));
    let in_order = found.map(|mut circle| {
        let first = (0..circle.len()).min_by_key(|&at| circle[at]).unwrap();
        circle.rotate_left(first);
        circle
    });
    in_order.collect()
}

fn shortest_path<'a>(imports: &'a Imports, from: &'a str, to: &str) -> Option<Vec<&'a str>> {
    let (mut paths, mut seen) = (VecDeque::from([vec![from]]), BTreeSet::from([from]));
    while let Some(path) = paths.pop_front() {
        let last = path[path.len() - 1];
        if last == to {
            return Some(path);
        }
        let next = imports.get(last).into_iter().flat_map(BTreeMap::keys);
        let unseen = next.filter(|next| seen.insert(next));
        paths.extend(unseen.map(|next| [&path[..], &[next]].concat()));
    }
    None
}

#[test]
fn all_circles_are_found_and_named() {
    let module = |name: &str, imports: &[&str]| {
        (name.to_owned(), imports.iter().map(|&name| (name.to_owned(), BTreeSet::new())).collect())
    };
    let mut imports = Imports::from([module("a", &["b"]), module("b", &["c"]), module("c", &[])]);
    assert!(circles(&imports).is_empty());
    imports.extend([module("c", &["a", "b"]), module("d", &["e"]), module("e", &["a", "d"])]);
    assert_eq!(circles(&imports), [vec!["a", "b", "c"], vec!["b", "c"], vec!["d", "e"]].into());
}
