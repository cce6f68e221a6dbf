//! Looks up what the operator has declared about a column that has no foreign key.
//!
//! A declared reference can also hold values that are not ids of the migrated table: ids of other tables,
//! or 0 for "none". These values *pass*: the new column gets them unchanged.

use super::{Carrier, Declared, Plan, Role};

impl Plan {
    /// Returns the declaration of a column, or `None` if a foreign key leads to the column. A column
    /// whose foreign key the app has dropped counts as declared.
    pub(crate) fn declared(&self, carrier: &Carrier) -> Option<Declared> {
        let column = &self.details.tables[carrier.table].columns[&carrier.column.name];
        if column.declared.is_some() {
            return column.declared.clone();
        }

        let has_lost_foreign_key = column.had_foreign_key
            && carrier != self.key()
            && self.references_through(carrier).next().is_none();
        if has_lost_foreign_key { Some(Declared::default()) } else { None }
    }

    /// Whether a column is declared for only some values of a type column.
    pub(crate) fn is_polymorphic(&self, carrier: &Carrier) -> bool {
        self.declared(carrier).is_some_and(|declared| declared.when.is_some())
    }

    /// Whether a column has the default 0, which stands for no row and so stays.
    pub(crate) fn keeps_zero_default(&self, carrier: &Carrier) -> bool {
        matches!(carrier.column.constant_default(), Some("0" | "'0'"))
            && self.declared(carrier).is_some_and(|declared| declared.zero)
    }

    /// Lists the types of a column that have a role, each as `:TYPE_COLUMN=VALUE`. An empty string
    /// stands for the whole column.
    pub(crate) fn roles_of<'a>(&'a self, column: &str) -> Vec<(&'a str, Role)> {
        let mut roles = Vec::new();
        for (name, role) in self.declarations.roles.iter() {
            if let Some(of_type) = name.strip_prefix(column)
                && (of_type.is_empty() || of_type.starts_with(':'))
                && let Some(role) = *role
            {
                roles.push((of_type, role));
            }
        }
        roles
    }
}
