//! Gives each of several subjects with the same name its own label: `orders`, `orders#2` and so on.

use std::collections::BTreeMap;

/// Subjects by their label.
#[derive(Clone, Debug)]
pub(crate) struct Labelled<T> {
    subjects: BTreeMap<String, T>,
    /// For each name in use, the suffix at which the search for a free label starts. All lower
    /// suffixes are taken.
    search_from: BTreeMap<String, usize>,
}

/// A name, and which of the subjects with that name is meant, counting from 1.
#[derive(Clone, Debug)]
pub(crate) struct Label {
    pub(crate) name: String,
    number: usize,
}

impl Label {
    pub(crate) fn first(name: &str) -> Self {
        Self { name: name.into(), number: 1 }
    }

    pub(crate) fn text(&self) -> String {
        match self.number {
            1 => self.name.clone(),
            number => format!("{}#{number}", self.name),
        }
    }
}

impl<T> Labelled<T> {
    /// Returns the lowest free label for this name.
    pub(crate) fn free_label(&self, name: &str) -> Label {
        let number = self.search_from.get(name).copied().unwrap_or(1);
        let mut label = Label { name: name.into(), number };
        while self.get(&label).is_some() {
            label.number += 1;
        }
        label
    }

    /// Adds a subject. `label` must be the lowest free label for its name.
    pub(crate) fn insert(&mut self, label: &Label, subject: T) {
        self.subjects.insert(label.text(), subject);
        self.search_from.insert(label.name.clone(), label.number);
    }

    pub(crate) fn remove(&mut self, label: &Label) {
        self.subjects.remove(&label.text());
        if label.number == 1 {
            self.search_from.remove(&label.name);
        } else if let Some(number) = self.search_from.get_mut(&label.name) {
            *number = label.number.min(*number);
        }
    }

    pub(crate) fn get(&self, label: &Label) -> Option<&T> {
        self.subjects.get(&label.text())
    }

    /// Returns the subjects, sorted by label.
    pub(crate) fn subjects(&self) -> impl Iterator<Item = &T> {
        self.subjects.values()
    }
}

impl<T> Default for Labelled<T> {
    fn default() -> Self {
        Self { subjects: BTreeMap::new(), search_from: BTreeMap::new() }
    }
}
