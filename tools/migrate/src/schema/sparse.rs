//! Maps in which every key has a value: the default, until another one is assigned.
//!
//! An adoption appends tables, columns and indexes to a plan. Their details need no initialising.

use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};

/// A value for each position in `plan.tables`.
pub(crate) type ByTable<V> = Sparse<usize, V>;

/// A value for each name of a table's columns, indexes or foreign keys.
pub(crate) type ByName<V> = Sparse<String, V>;

#[derive(Clone, Debug, Default)]
pub(crate) struct Sparse<K, V> {
    assigned: BTreeMap<K, V>,
    default: V,
}

impl<K, V: PartialEq> Sparse<K, V> {
    /// Lists the keys whose value is not the default, with their values.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.assigned.iter().filter(|(_, value)| **value != self.default)
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for Sparse<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<K: Eq, V: Eq> Eq for Sparse<K, V> {}

impl<V> Index<usize> for ByTable<V> {
    type Output = V;

    fn index(&self, table: usize) -> &V {
        self.assigned.get(&table).unwrap_or(&self.default)
    }
}

impl<V: Default> IndexMut<usize> for ByTable<V> {
    fn index_mut(&mut self, table: usize) -> &mut V {
        self.assigned.entry(table).or_default()
    }
}

impl<V> Index<&str> for ByName<V> {
    type Output = V;

    fn index(&self, name: &str) -> &V {
        self.assigned.get(name).unwrap_or(&self.default)
    }
}

impl<V: Default> IndexMut<&str> for ByName<V> {
    fn index_mut(&mut self, name: &str) -> &mut V {
        self.assigned.entry(name.into()).or_default()
    }
}
