//! Gives the new key a default, so that an INSERT without a key still works after the last phase.
//!
//! The default's function and sequence are in the table's schema, because they outlive the
//! migration. The sequence is deliberately not OWNED BY the column, because tools reset an owned
//! sequence to the greatest key. That would be wrong here: it counts positions (an id's tick and
//! sequence number, as one integer), not keys.

use super::names::{do_block, literals, positions};
use super::template::fill;
use super::{Dialect, Postgres, next};
use crate::Error;
use crate::schema::{Plan, ROOT, suffixed};
use crate::target::Lanes;

/// Returns the statements for the transaction that drops the triggers. That transaction has locked
/// all tables, so the default continues exactly where the triggers' counter stops.
///
/// If the operator has given the new key a default, it stays.
pub(super) fn statements(plan: &Plan, lanes: &Lanes) -> Result<Vec<String>, Error> {
    let key = plan.key();
    if key.column.default.is_none() {
        return Ok(Vec::new());
    }

    let [function, sequence] = names(plan);
    let [table_literal, _, column_literal] = literals(plan, key);
    let last = |name: &str| format!("pg_sequence_last_value({})", Postgres.literal(name));
    let code = fill(
        include_str!("sql/key_default.sql"),
        &[
            ("table", &Postgres.table(plan, ROOT)),
            ("table_literal", &table_literal),
            ("column", &Postgres.quote(&key.new)),
            ("column_literal", &column_literal),
            ("sequence", &sequence),
            ("sequence_literal", &Postgres.literal(&sequence)),
            ("sequence_last_value", &last(&sequence)),
            ("triggers_last_value", &last(&positions(plan))),
            ("function", &function),
            ("create_function", &next::create_next(plan, lanes, &function, &sequence)?),
        ],
    );
    Ok(vec![do_block(&code)])
}

/// The qualified names of the default's function and of its sequence.
pub(super) fn names(plan: &Plan) -> [String; 2] {
    let root = plan.root();
    let stem = format!("{}_{}_{}", root.name, plan.key().column.name, plan.target.scheme);
    let stem = stem.replace('-', "_");
    ["_next", "_position"]
        .map(|suffix| Postgres.full_name(root.schema.as_deref(), &suffixed(&stem, suffix)))
}

/// Some references use the default 0 to mean "no row". Returns the statements that give their new
/// columns that default too, unless they already have one.
pub(super) fn zeros(plan: &Plan) -> impl Iterator<Item = String> {
    plan.carriers.iter().filter(|carrier| plan.keeps_zero_default(carrier)).map(|carrier| {
        let table = Postgres.table(plan, carrier.table);
        let new = Postgres.quote(&carrier.new);
        let [on, _, column] = literals(plan, carrier);
        do_block(&format!(
            "BEGIN IF NOT (SELECT atthasdef FROM pg_attribute WHERE attrelid = {on}::regclass AND attname = {column}) \
             THEN ALTER TABLE {table} ALTER COLUMN {new} SET DEFAULT 0; END IF; END"
        ))
    })
}
