//! The kinds of queries that a migration to new ids breaks on PostgreSQL.

use super::key_default;
use crate::schema::{Breakage, Index, Plan};
use crate::{Phase, plural};

/// Lists them by the phase in which they start to fail.
pub(super) fn all(plan: &Plan) -> Vec<Breakage> {
    let table = &plan.root().name;
    let key = &plan.key().column.name;
    let mut all = vec![prepared_star()];
    all.extend(racing_upserts(plan));

    let what = format!(
        "`GROUP BY {table}.{key}` fails if the query selects other columns of {table} \
             (error 42803), as Django's annotate() with an aggregate does; on the views, such a \
             query fails in every phase: list all selected columns in GROUP BY"
    );
    all.push(Breakage { name: "group-by-key", from: Phase::Swapped, what });

    if plan.key().column.is_counted() {
        let what = if key_default::keeps_lastval(plan) {
            format!("currval() no longer gives the id of a new row of {table}: use RETURNING")
        } else {
            format!(
                "lastval() and currval() no longer give the id of a new row of {table}, and \
                     lastval() may give another number without an error: use RETURNING"
            )
        };
        all.push(Breakage { name: "last-value", from: Phase::Contracted, what });

        let what = format!(
            "an app that calls the sequence of {table} itself fails, as with Hibernate's \
                 GenerationType.SEQUENCE: in the next version, leave the key to the database"
        );
        all.push(Breakage { name: "own-sequence", from: Phase::Contracted, what });
    }
    all
}

/// Returns the warning about concurrent upserts, if a unique index includes a reference.
///
/// ON CONFLICT handles a conflict only in the indexes on the columns that it names. Suppose that it
/// names the old column, and two statements insert the same values at once. The twin on the new
/// column can then refuse the second statement, and vice versa. Only a lock on every write would
/// prevent that.
fn racing_upserts(plan: &Plan) -> Option<Breakage> {
    let has_reference = |index: &&Index| {
        let mut references =
            plan.carriers.iter().skip(1).filter(|carrier| carrier.table == index.table);
        // A variant is an index that another migration has added.
        index.unique
            && !plan.is_variant(index)
            && references.any(|carrier| index.columns.contains(&carrier.column.name))
    };
    let names: Vec<_> =
        plan.indexes.iter().filter(has_reference).map(|index| &*index.name).collect();

    let others = match names.len() {
        0 => return None,
        1 => String::new(),
        count => format!(" or {}", plural::counted_as(count - 1, "other index", "other indexes")),
    };
    let what = format!(
        "if two `INSERT … ON CONFLICT` write the same values of {}{others} at once, one can fail on \
         the index's twin (error 23505): retry it",
        names[0]
    );
    Some(Breakage { name: "racing-upserts", from: Phase::Constrained, what })
}

/// Returns the warning that a prepared `SELECT *` fails once its table has a new column.
pub(super) fn prepared_star() -> Breakage {
    Breakage {
        name: "prepared-star",
        from: Phase::Expanded,
        what: "a prepared `SELECT *` of these tables fails until it is prepared again \
               (error 0A000): name the columns, or reconnect"
            .into(),
    }
}
