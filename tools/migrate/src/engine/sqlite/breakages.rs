//! Lists the kinds of queries that stop working on SQLite during a migration, unless the app is
//! changed.

use crate::Phase;
use crate::schema::{Breakage, Plan};

pub(super) fn breakages(plan: &Plan) -> Vec<Breakage> {
    let (table, key) = (&plan.root().name, &plan.key().column.name);
    vec![
        Breakage {
            name: "unnamed-columns",
            from: Phase::Expanded,
            what: "an INSERT into these tables without column names fails: name the columns".into(),
        },
        Breakage {
            name: "returning-key",
            from: Phase::Swapped,
            what: format!(
                "`INSERT INTO {table} … RETURNING {key}` returns NULL if the database generates \
                 the id, so after Django's save(), create() and bulk_create() the object has no \
                 key: use last_insert_rowid(), or choose --keep-key"
            ),
        },
    ]
}
