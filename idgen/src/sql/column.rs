//! Writes the statement that makes a function the default of a column, if the column can hold its ids.

use super::error::SqlError;
use super::text::{delimiter, fill, identifier, literal, table_name};

/// What the column check needs to know about a function.
pub(super) struct ColumnDefault<'a> {
    /// The name of the scheme, for messages.
    pub(super) scheme: &'a str,
    /// The function's quoted name with its schema.
    pub(super) function: &'a str,
    /// The default itself, which calls that function.
    pub(super) expression: &'a str,
    /// The SQL type that the function returns.
    pub(super) id_type: &'a str,
    /// The casts that turn a column's value into that type again.
    pub(super) cast_back: &'a str,
    /// A query for ids to try, with the columns `id` and `is_future`. Today's ids come first.
    pub(super) samples: &'a str,
    /// The SQL arithmetic of the scheme's predecessor, or nothing.
    pub(super) predecessor: &'a str,
    /// A block that fails if another table could get the same ids, or nothing.
    pub(super) shared_ids_check: &'a str,
}

impl ColumnDefault<'_> {
    /// Returns the statement for this column. The table's name may begin with its schema. If
    /// the function has a `node` id, the statement fails if something else uses it for that table.
    pub(super) fn statement(
        &self,
        table: &str,
        column: &str,
        node: Option<u64>,
    ) -> Result<String, SqlError> {
        let table = table_name(table)?;
        let mut values = vec![
            ("mark", delimiter("idgen", &[self.function, self.samples, &table, column])),
            ("scheme", self.scheme.into()),
            ("expression", self.expression.into()),
            ("signature_literal", literal(&format!("{}()", self.function))),
            ("predecessor_literal", literal(self.predecessor)),
            ("id_type", self.id_type.into()),
            ("cast_back", self.cast_back.into()),
            ("samples", self.samples.trim_end().into()),
            ("table_literal", literal(&table)),
            ("table", table),
            ("column_literal", literal(column)),
            ("column", identifier(column)?),
        ];

        let node_check = node.map(|node| {
            let values = [&values[..], &[("node", node.to_string())]].concat();
            fill(include_str!("node_in_use.sql"), &values)
        });
        values.push(("node_check", node_check.unwrap_or_default() + self.shared_ids_check));
        Ok(fill(include_str!("column.sql"), &values))
    }
}
