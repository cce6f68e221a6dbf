//! Lists the kinds of queries that stop working on PostgreSQL during a migration, unless the app is
//! changed.

use crate::Phase;
use crate::schema::{Breakage, Plan};

pub(super) fn of_new_ids(plan: &Plan) -> Vec<Breakage> {
    let (table, key) = (&plan.root().name, &plan.key().column.name);
    let mut all = vec![
        prepared_star(),
        Breakage {
            name: "group-by-key",
            from: Phase::Swapped,
            what: format!(
                "`GROUP BY {table}.{key}` fails if the query selects other columns of {table} \
                 (error 42803), as Django's annotate() with an aggregate does: list all selected \
                 columns in GROUP BY"
            ),
        },
    ];
    if plan.key().column.is_counted() {
        let what = format!(
            "lastval() and currval() no longer give the id of a new row of {table}, and lastval() \
             may give another number without an error: use RETURNING"
        );
        all.push(Breakage { name: "last-value", from: Phase::Contracted, what });
    }
    all
}

pub(super) fn of_wider_key() -> Vec<Breakage> {
    vec![
        prepared_star(),
        Breakage {
            name: "racing-upserts",
            from: Phase::Constrained,
            what:
                "if two sessions upsert the same new row at once, and ON CONFLICT names an id, one \
                   may fail on the copy's index (error 23505): retry it, and go on to the last \
                   phase soon"
                    .into(),
        },
        Breakage {
            name: "column-order",
            from: Phase::Contracted,
            what: "the widened columns come last, so an INSERT or COPY without column names puts \
                   values into the wrong columns: name the columns"
                .into(),
        },
        Breakage {
            name: "column-type",
            from: Phase::Contracted,
            what:
                "a prepared statement that returns an id fails until it is prepared again (error \
                   0A000), and an app that treats ids as 32-bit numbers fails once they pass 2^31: \
                   reconnect, and declare the ids as 64-bit numbers"
                    .into(),
        },
    ]
}

fn prepared_star() -> Breakage {
    Breakage {
        name: "prepared-star",
        from: Phase::Expanded,
        what: "a prepared `SELECT *` of these tables fails until it is prepared again \
                   (error 0A000): name the columns, or reconnect"
            .into(),
    }
}
