//! Asks before a migration changes the order of a table's columns. An INSERT without column names
//! would then put its values into the wrong columns, and often without an error.

use crate::check::COLUMN_ORDER;
use crate::engine::dialect;
use crate::object::Object;
use crate::schema::{Catalog, Plan, Question};

/// Returns the question if the columns of any table will end up in another order.
pub(crate) fn question(catalog: &Catalog, plan: &Plan) -> Option<Question> {
    // A table that is recreated or copied gets its original order.
    if plan.keep_key || plan.is_rebuilt() || plan.table_copies().is_some() {
        return None;
    }

    let reordered = (0..plan.tables.len()).filter(|table| is_reordered(catalog, plan, *table));
    let names: Vec<_> = reordered.map(|table| plan.tables[table].name.as_str()).collect();
    let tables = match names[..] {
        [] => return None,
        [_, _, _, _, _, ..] => {
            format!("{} and {} other tables", names[..3].join(", "), names.len() - 3)
        }
        _ => names.join(", "),
    };

    let text = format!(
        "the id columns move to the end of their tables: in {tables}, an INSERT or COPY without \
         column names would store values in the wrong columns, and `SELECT *` returns them in \
         another order; accept this only if every statement of the app names its columns"
    );
    Some(Question::new(COLUMN_ORDER, Object::Migration, text))
}

fn is_reordered(catalog: &Catalog, plan: &Plan, table: usize) -> bool {
    let present = catalog.all_columns_of(&plan.tables[table]).map(|column| column.name.as_str());
    let mut columns: Vec<_> = present.collect();

    // Add the new columns that do not exist yet.
    for carrier in plan.carriers_of(table) {
        let Some(old) = columns.iter().position(|name| *name == carrier.column.name) else {
            continue;
        };
        if !columns.contains(&carrier.new.as_str()) {
            let is_in_place = dialect(plan.engine).adds_columns_in_place(plan, table);
            columns.insert(if is_in_place { old + 1 } else { columns.len() }, &carrier.new);
        }
    }

    // Compare the original order with the final one, both under the new names.
    let is_new = |name: &str| plan.carriers_of(table).any(|carrier| carrier.new == name);
    let original = columns.iter().filter(|name| !is_new(name)).map(|name| plan.twin(table, name));
    let remaining = columns.iter().copied().filter(|name| !plan.migrates_column(table, name));
    !original.eq(remaining)
}
