//! Finds out whether two migrations would change the same columns.

use crate::Phase;
use crate::schema::{Carrier, Plan};
use crate::store::State;

/// Checks whether `plan` conflicts with another migration that has not finished. If so, returns the
/// first words of the message of `Error::Shared`, which name the object that both migrations use.
///
/// Two migrations conflict if both change the same column, index or foreign key. They also conflict
/// if one of them rebuilds a table that the other uses.
pub(super) fn shared(plan: &Plan, other: &State) -> Option<String> {
    let live = &other.plan;
    if other.phase == Phase::Contracted || live.name == plan.name {
        return None;
    }

    for (number, table) in plan.tables.iter().enumerate() {
        let Some(theirs) = live.place(table) else { continue };
        if plan.is_rebuilt() || live.is_rebuilt() {
            return Some(format!("the table {} is", table.name));
        }
        for mine in plan.carriers_of(number) {
            let same = |carrier: &Carrier| {
                carrier.column.name == mine.column.name || carrier.new == mine.new
            };
            if live.carriers_of(theirs).any(same) {
                return Some(format!("{} of {} is", mine.column.name, table.name));
            }
        }
        let both = |columns: &[String]| {
            plan.carriers_of(number).any(|carrier| columns.contains(&carrier.column.name))
                && live.carriers_of(theirs).any(|carrier| columns.contains(&carrier.column.name))
        };
        let indexes = plan.indexes.iter().filter(|index| index.table == number);
        let references = plan.references.iter().filter(|reference| reference.table == number);
        let mut held = indexes
            .map(|index| (&index.name, &index.columns))
            .chain(references.map(|reference| (&reference.name, &reference.columns)));
        if let Some((name, _)) = held.find(|(_, columns)| both(columns)) {
            return Some(format!("a column of {name} of {} is", table.name));
        }
    }
    None
}
