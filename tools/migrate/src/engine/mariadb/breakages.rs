//! Lists the kinds of queries that stop working during a migration, unless the app is changed.

use super::flavor;
use crate::Phase;
use crate::schema::{Breakage, Plan, Property};

pub(super) fn of_wider_key(plan: &Plan) -> Vec<Breakage> {
    vec![
        prepared(plan),
        Breakage {
            name: "column-type",
            from: Phase::Contracted,
            what: "an app that treats ids as 32-bit numbers fails once they pass 2^31: declare \
                   the ids as 64-bit numbers"
                .into(),
        },
    ]
}

pub(super) fn of_new_ids(plan: &Plan) -> Vec<Breakage> {
    let (table, mut all) = (&plan.root().name, vec![prepared(plan)]);
    if !flavor(plan).drops_in_place && plan.has(Property::NearlyFull) {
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

fn prepared(plan: &Plan) -> Breakage {
    let (name, what) = flavor(plan).prepared;
    Breakage { name, from: Phase::Expanded, what: what(&plan.root().name) }
}
