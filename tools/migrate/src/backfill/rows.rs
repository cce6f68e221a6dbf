//! Decides which columns the backfill reads from old rows, in which order, and where chunks end.

use idgen_core::UnixTime;

use crate::Error;
use crate::engine::dialect;
use crate::schema::{Column, Order, Plan};
use crate::session::Row;
use crate::target::Lanes;

/// The position of the time of creation in each row that the backfill reads. These rows are read by
/// position, because they may arrive as JSON lists, which have no column names.
const CREATED: usize = 0;

/// The position of the old id in a worker's rows. The planner's rows have it there too, if the old id
/// alone orders them.
pub(super) const OLD_ID: usize = 1;

/// Returns the SELECT list and the ORDER BY list for reading old rows in order of creation. The
/// SELECT list has the time of creation first, followed by the columns that order the rows.
pub(super) fn select_and_order_lists(plan: &Plan) -> (Vec<String>, String) {
    let sql = dialect(plan.engine);
    let quoted = |column: &Column| format!("c.{}", sql.quote(&column.name));
    let time = match &plan.order {
        Order::Time { column, .. } => {
            crate::survey::zone::unix_millis(plan, &quoted(column), column)
        }
        Order::Key { millis } => millis.to_string(),
        // The time is decoded from the old id instead.
        Order::Id { .. } => "0".into(),
    };

    let columns = plan.order_columns();
    let mut fields = vec![time];
    fields.extend(columns.iter().map(|column| sql.read(&quoted(column), column.kind)));
    let order: Vec<_> = columns.iter().map(|column| quoted(column)).collect();
    (fields, order.join(", "))
}

/// Returns the lower bound for a row's new id: the first position of the tick in which the row was
/// created. A position is an id's tick and sequence number, combined into one integer.
pub(super) fn earliest_position(
    plan: &Plan,
    lanes: &Lanes,
    source: Option<&Lanes>,
    row: &Row,
) -> Result<i64, Error> {
    let millis = match (&plan.order, source) {
        (Order::Time { believed: (earliest, latest), .. }, _) => {
            row.integer(CREATED)?.clamp(*earliest, *latest)
        }
        (Order::Id { believed: (earliest, latest), .. }, Some(source)) => {
            let text = row.text(OLD_ID)?;
            let made = source.made_millis(&text).ok_or_else(|| {
                Error::Schema(format!(
                    "{text} is not a {} id; omit the scheme of the old ids, and choose a column \
                     with the creation time",
                    source.scheme().name
                ))
            })?;
            made.clamp(*earliest, *latest)
        }
        _ => row.integer(CREATED)?,
    };
    Ok(lanes.begin(UnixTime::from_millis(millis)))
}

/// Returns the scheme of the old ids, if the plan takes each row's order and time from its old id.
pub(super) fn old_id_scheme(plan: &Plan) -> Result<Option<Lanes>, Error> {
    match &plan.order {
        Order::Id { source, .. } => Ok(Some(source.lanes()?)),
        _ => Ok(None),
    }
}

/// Returns the columns by which a referring table is split into chunks. These are the table's key
/// columns or, if it has no key, the physical location of each row. The list is empty if neither is
/// available.
pub(super) fn chunking_columns(plan: &Plan, number: usize) -> Vec<Column> {
    let table = plan.carriers[number].table;
    let key = plan.tables[table].key.clone();
    if key.is_empty() {
        Vec::from_iter(dialect(plan.engine).row_locations().map(|locations| locations.column()))
    } else {
        key
    }
}
