//! Lists the kinds of queries that stop working during a migration, unless the app is changed.

use super::is_mysql;
use crate::Phase;
use crate::schema::{Breakage, Plan, Property};

pub(super) fn breakages(plan: &Plan) -> Vec<Breakage> {
    let (table, mut all) = (&plan.root().name, Vec::new());
    if is_mysql(plan) {
        all.push(Breakage {
            name: "prepared-again",
            from: Phase::Expanded,
            what: "while a step changes a table, a prepared statement on it may fail once (error \
                   1615): retry it"
                .into(),
        });
    } else {
        all.push(Breakage {
            name: "prepared-insert",
            from: Phase::Expanded,
            what: format!(
                "an INSERT into {table} that was prepared before this phase may fail once (error \
                 1146): retry it, or reconnect"
            ),
        });
    }
    if plan.widens() {
        all.push(Breakage {
            name: "column-type",
            from: Phase::Contracted,
            what: "an app that treats ids as 32-bit numbers fails once they pass 2^31: declare \
                   the ids as 64-bit numbers"
                .into(),
        });
    } else if is_mysql(plan) && plan.has(Property::NearlyFull) {
        all.push(Breakage {
            name: "counter",
            from: Phase::Contracted,
            what: format!(
                "while the last phase copies {table}, each INSERT needs a number of the old key \
                 again, and fails if none is left: widen the key first, with --to bigint"
            ),
        });
    }
    all
}
