//! Lists the kinds of queries that stop working on MariaDB during a migration, unless the app is
//! changed.

use crate::Phase;
use crate::schema::{Breakage, Plan};

pub(super) fn breakages(plan: &Plan) -> Vec<Breakage> {
    vec![Breakage {
        name: "prepared-insert",
        from: Phase::Expanded,
        what: format!(
            "an INSERT into {} that was prepared before this phase may fail once (error 1146): \
             retry it, or reconnect",
            plan.root().name
        ),
    }]
}
