//! A list of a catalog's objects that also finds those of one table quickly.
//!
//! A survey asks about each column's table. If each question read the whole list, its time would grow
//! with the square of the number of tables.

use std::collections::BTreeMap;
use std::{ops, slice};

use super::{Column, FoundIndex, FoundReference, TableId};

/// An object that belongs to a table.
pub(crate) trait OfTable {
    fn table(&self) -> TableId;
}

/// Objects in the order in which they were read.
#[derive(Clone, Debug)]
pub(crate) struct PerTable<T> {
    all: Vec<T>,
    /// The positions in `all` of each table's objects.
    positions: BTreeMap<TableId, Vec<usize>>,
}

impl<T: OfTable> PerTable<T> {
    pub(crate) fn push(&mut self, object: T) {
        self.positions.entry(object.table()).or_default().push(self.all.len());
        self.all.push(object);
    }

    pub(crate) fn retain(&mut self, keep: impl FnMut(&T) -> bool) {
        let all = std::mem::take(self).all;
        all.into_iter().filter(keep).for_each(|object| self.push(object));
    }

    pub(crate) fn of(&self, table: TableId) -> impl Iterator<Item = &T> {
        self.positions.get(&table).into_iter().flatten().map(|&position| &self.all[position])
    }

    /// Finds an object of a table, to change anything but its table.
    pub(crate) fn find_mut(&mut self, table: TableId, fits: impl Fn(&T) -> bool) -> Option<&mut T> {
        let position = *self.positions.get(&table)?.iter().find(|&&at| fits(&self.all[at]))?;
        Some(&mut self.all[position])
    }

    /// Returns all objects, to change anything but their tables.
    pub(crate) fn iter_mut(&mut self) -> slice::IterMut<'_, T> {
        self.all.iter_mut()
    }
}

impl<T> Default for PerTable<T> {
    fn default() -> Self {
        Self { all: Vec::new(), positions: BTreeMap::new() }
    }
}

impl<T> ops::Deref for PerTable<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.all
    }
}

impl<'a, T> IntoIterator for &'a PerTable<T> {
    type Item = &'a T;
    type IntoIter = slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.all.iter()
    }
}

impl OfTable for (TableId, Column) {
    fn table(&self) -> TableId {
        self.0
    }
}

impl OfTable for FoundIndex {
    fn table(&self) -> TableId {
        self.table
    }
}

impl OfTable for FoundReference {
    fn table(&self) -> TableId {
        self.table
    }
}
