//! What the plan stores about each of the app's views and triggers that use an old column.
//! PostgreSQL cannot drop the column while they exist, so the last phase drops and recreates them.

use serde::{Deserialize, Serialize};

use crate::schema::Table;
use crate::schema::property::{Json, Key, Whole};

/// The app's views and triggers that the last phase drops and creates again.
pub(super) const RECREATED_OBJECTS: Key<Whole, Json<Vec<Recreated>>> = Key::stored("recreated");

/// A view or a trigger that uses an old column.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Recreated {
    /// The kind and the name, for messages.
    pub(super) what: String,
    /// A hash of all that was read about the object.
    pub(super) digest: String,
    pub(super) drop: String,
    /// The statements that create it with the old names of the columns.
    pub(super) create: Vec<String>,
    /// The statement that creates it on temporary tables, to test beforehand that it can be
    /// recreated.
    pub(super) trial: String,
    /// Why the last phase cannot create it again.
    pub(super) obstacle: Option<String>,
    /// The name of a view, and its columns that have ids.
    pub(super) view: Option<(Table, Vec<String>)>,
    /// Whether it is a materialized view that holds rows.
    pub(super) has_rows: bool,
    /// The statements that create a trigger with the new columns in its UPDATE OF.
    pub(super) extended: Option<Vec<String>>,
    /// Why a trigger would miss or misread an UPDATE that sets only new ids.
    pub(super) warning: Option<String>,
    /// Whether the phase `constrained` resolves that warning, by running `extended`.
    pub(super) awaits_extension: bool,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::property::assert_json_is_stable;

    #[test]
    fn reference_json_keeps_its_fields() {
        let text = concat!(
            r#"[{"what":"view v","digest":"1","drop":"DROP VIEW v","create":["a"],"trial":"b","#,
            r#""obstacle":"c","view":[{"schema":"public","name":"v","rows":0,"bytes":0,"key":[],"#,
            r#""rewritten":false,"touched":[]},["id"]],"has_rows":false,"extended":["d"],"#,
            r#""warning":"e","awaits_extension":false}]"#,
        );
        assert_json_is_stable(RECREATED_OBJECTS, text);
    }
}
