//! References that have no foreign key, and that the operator has declared.
//!
//! Such a column can also hold values that are not ids of the migrated table: ids of other tables,
//! or 0 for "none". These values *pass*: the new column gets them unchanged.

use serde::{Deserialize, Serialize};

use super::{Carrier, Column, Plan};

/// Which values of a declared column are ids of the migrated table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Declared {
    /// For a polymorphic reference: the column that names the referenced table, and the values that
    /// stand for the migrated table.
    pub(crate) when: Option<(Column, Vec<String>)>,
    /// Whether 0 stands for no row.
    pub(crate) zero: bool,
}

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
}
