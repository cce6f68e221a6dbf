//! Takes a snapshot of the schema when a plan is made, to detect and describe later changes.
//!
//! A *fact* is the name under which an object's definition is stored, such as `column id of users`.
//!
//! Stored text: plans store the facts and their definitions. The `schema` check compares them with
//! those of the current schema, and would report any rewording as a schema change.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Catalog, Column, FoundReference, Oddity, Reference, Table, TableId};

/// A snapshot of the schema of a plan's tables.
///
/// It holds the definition of each column, index and foreign key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Fingerprint(pub(crate) BTreeMap<String, String>);

impl Fingerprint {
    /// Takes the fingerprint of `tables` from the catalog. Tables are matched by name, because a
    /// newer catalog may number them differently.
    pub(crate) fn new(catalog: &Catalog, tables: &[Table]) -> Self {
        let table = |id: TableId| &catalog.tables[id];
        let planned = |id: TableId| tables.iter().any(|planned| planned.is_same(table(id)));
        let mut facts = BTreeMap::new();

        for (id, column) in catalog.columns.iter().filter(|(table, _)| planned(*table)) {
            facts.insert(column_fact(&column.name, table(*id)), column_definition(column));
        }

        for index in catalog.indexes.iter().filter(|index| planned(index.table)) {
            let unique = if index.unique { "unique " } else { "" };
            let odd =
                index.odd.map(|odd| format!(" and {}", oddity_definition(odd))).unwrap_or_default();
            let columns = index.columns.join(", ");
            let fact = index_fact(&index.name, table(index.table));
            facts.insert(fact, format!("{unique}({columns}){odd}"));
        }

        // Include a foreign key if either end is a planned table, unless the other end is a
        // partitioned table outside the plan. Stored fingerprints lack those, so they would look
        // newly added.
        let counts =
            |own, other| planned(own) && (planned(other) || !catalog.is_partitioned(other));
        let is_included =
            |key: &&FoundReference| counts(key.table, key.to) || counts(key.to, key.table);
        for reference in catalog.references.iter().filter(is_included) {
            facts.insert(
                reference_fact(&reference.name, table(reference.table)),
                reference.definition(table(reference.to)),
            );
        }
        Self(facts)
    }

    /// What was added, removed or changed between this fingerprint and a later one.
    #[must_use]
    pub fn until(&self, later: &Self) -> Vec<String> {
        let gone = self.0.keys().filter(|fact| !later.0.contains_key(*fact));
        let mut changes: Vec<_> = gone.map(|fact| format!("{fact} was removed")).collect();
        for (fact, now) in &later.0 {
            match self.0.get(fact) {
                None => changes.push(format!("{fact} was added")),
                Some(before) if before != now => {
                    changes.push(format!("{fact} changed from {before} to {now}"));
                }
                Some(_) => {}
            }
        }
        changes
    }

    /// Returns the definitions, each rewritten by `rewrite`.
    pub(super) fn rewritten(&self, rewrite: impl Fn(&str) -> String) -> Self {
        Self(self.0.iter().map(|(fact, definition)| (fact.clone(), rewrite(definition))).collect())
    }

    /// The definition of the object that `fact` names.
    pub(crate) fn get(&self, fact: &str) -> Option<&str> {
        self.0.get(fact).map(String::as_str)
    }

    pub(super) fn copy(&mut self, fact: &str, from: &Self) {
        self.0.extend(from.0.get(fact).map(|how| (fact.to_owned(), how.clone())));
    }

    pub(super) fn remove(&mut self, fact: &str) {
        self.0.remove(fact);
    }
}

pub(crate) fn column_fact(name: &str, table: &Table) -> String {
    format!("column {name} of {}", full_name(table))
}

pub(crate) fn index_fact(name: &str, table: &Table) -> String {
    format!("index {name} of {}", full_name(table))
}

pub(crate) fn reference_fact(name: &str, table: &Table) -> String {
    format!("reference {name} of {}", full_name(table))
}

pub(crate) fn full_name(table: &Table) -> String {
    match &table.schema {
        Some(schema) => format!("{schema}.{}", table.name),
        None => table.name.clone(),
    }
}

impl Reference {
    /// Describes this foreign key, which refers to the table `to`.
    pub(crate) fn definition(&self, to: &Table) -> String {
        reference_definition(&self.columns, to, &self.to_columns, &self.clauses, &self.cleared)
    }
}

impl FoundReference {
    /// Like [`Reference::definition`].
    fn definition(&self, to: &Table) -> String {
        reference_definition(&self.columns, to, &self.to_columns, &self.clauses, &self.cleared)
    }
}

fn reference_definition(
    columns: &[String],
    to: &Table,
    to_columns: &[String],
    clauses: &str,
    cleared: &[String],
) -> String {
    let columns = columns.join(", ");
    let to_columns = to_columns.join(", ");
    let cleared: String = cleared.iter().map(|column| format!(" of {column}")).collect();
    format!("({columns}) to {table} ({to_columns}){clauses}{cleared}", table = full_name(to))
}

fn oddity_definition(oddity: Oddity) -> &'static str {
    match oddity {
        Oddity::Exclusion => "is of an exclusion constraint",
        Oddity::Partial => "covers some rows only",
        Oddity::Expression => "is of an expression",
        Oddity::Covering => "includes further columns",
        Oddity::Prefix => "is of parts of columns",
        Oddity::NotBTree => "is no B-tree",
    }
}

fn column_definition(column: &Column) -> String {
    let null = if column.nullable { "" } else { " NOT NULL" };
    let default = column.default.as_ref().map(|default| format!(" DEFAULT {default}"));
    format!("{}{null}{}", column.sql_type, default.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn schema(facts: &[(&str, &str)]) -> Fingerprint {
        Fingerprint(facts.iter().map(|(fact, how)| ((*fact).into(), (*how).into())).collect())
    }

    #[test]
    fn added_removed_and_changed_parts_are_named() {
        let before = schema(&[("column a of t", "bigint"), ("index i of t", "unique (a)")]);
        let later = schema(&[("column a of t", "bigint NOT NULL"), ("column b of t", "text")]);
        assert_eq!(
            before.until(&later),
            [
                "index i of t was removed",
                "column a of t changed from bigint to bigint NOT NULL",
                "column b of t was added"
            ]
        );
        assert_eq!(before.until(&before), [""; 0]);
    }
}
