//! References that have no foreign key, and that the operator has declared.
//!
//! Such a column can also hold values that are not ids of the migrated table: ids of other tables,
//! or 0 for "none". These values *pass*: the new column gets them unchanged.

use serde::{Deserialize, Serialize};

use super::keys::HAD_FOREIGN_KEY;
use super::property::{Json, Key, PerObject};
use super::{Carrier, Column, Plan};

/// The operator has declared this column a reference.
pub(crate) const DECLARED: Key<PerObject, Json<Declared>> = Key::stored("declared");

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
        let name = &carrier.column.name;
        if let Some(declared) = self.json_of(DECLARED.of(carrier.table, name)) {
            return Some(declared);
        }

        let has_lost_foreign_key = self.has(HAD_FOREIGN_KEY.of(carrier.table, name))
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

    /// Whether the operator has declared any reference.
    pub(crate) fn has_declared(&self) -> bool {
        self.carriers
            .iter()
            .any(|carrier| self.has(DECLARED.of(carrier.table, &carrier.column.name)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::property::assert_json_is_stable;

    #[test]
    fn reference_json_keeps_its_fields() {
        let text = concat!(
            r#"{"when":[{"name":"owner_type","sql_type":"text","base":null,"kind":"text","#,
            r#""nullable":true,"default":null},["Post"]],"zero":false}"#,
        );
        assert_json_is_stable(DECLARED.of(1, "owner_id"), text);
    }
}
