//! Lists the kinds of queries that stop working on PostgreSQL during a migration, unless the app is
//! changed.

use crate::Phase;
use crate::schema::{Breakage, Plan};

pub(super) fn breakages(plan: &Plan) -> Vec<Breakage> {
    let (table, key) = (&plan.root().name, &plan.key().column.name);
    vec![
        Breakage {
            name: "prepared-star",
            from: Phase::Expanded,
            what: "a prepared `SELECT *` of these tables fails until it is prepared again \
                   (error 0A000): name the columns, or reconnect"
                .into(),
        },
        Breakage {
            name: "group-by-key",
            from: Phase::Swapped,
            what: format!(
                "`GROUP BY {table}.{key}` fails if the query selects other columns of {table} \
                 (error 42803), as Django's annotate() with an aggregate does: list all selected \
                 columns in GROUP BY"
            ),
        },
    ]
}
