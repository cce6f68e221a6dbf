//! Gives the new key a default, so that an INSERT without a key still works after the last phase.
//!
//! The default's function and sequence are in the table's schema, because they outlive the
//! migration. The sequence belongs to no column: tools set such a sequence to the greatest key, but
//! this one counts positions.

use super::names::{block, literals, positions};
use super::{Dialect, Postgres, next};
use crate::Error;
use crate::schema::{Plan, suffixed};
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
    let (table, [on, _, column]) = (Postgres.table(plan, 0), literals(plan, key));
    let last = |name: &str| format!("pg_sequence_last_value({})", Postgres.literal(name));
    Ok(vec![block(&format!(
        "BEGIN
    IF EXISTS (SELECT FROM pg_attribute WHERE attrelid = {on}::regclass AND attname = {column} AND (atthasdef OR attidentity <> '')) THEN
        RETURN;
    END IF;
    CREATE SEQUENCE IF NOT EXISTS {sequence} AS bigint MINVALUE 0 START 0;
    PERFORM setval({}, greatest(0, {}, {}));
    {};
    GRANT EXECUTE ON FUNCTION {function}() TO PUBLIC;
    ALTER TABLE {table} ALTER COLUMN {} SET DEFAULT {function}();
END",
        Postgres.literal(&sequence),
        last(&sequence),
        last(&positions(plan)),
        next::create_next(plan, lanes, &function, &sequence)?,
        Postgres.quote(&key.new)
    ))])
}

/// The qualified names of the default's function and of its sequence.
pub(super) fn names(plan: &Plan) -> [String; 2] {
    let root = plan.root();
    let stem = format!("{}_{}_{}", root.name, plan.key().column.name, plan.target.scheme);
    let stem = stem.replace('-', "_");
    ["_next", "_position"]
        .map(|suffix| Postgres.full_name(root.schema.as_deref(), &suffixed(&stem, suffix)))
}

/// Returns the statements that keep each default of 0 that stands for no row.
pub(super) fn zeros(plan: &Plan) -> impl Iterator<Item = String> {
    plan.carriers.iter().filter(|carrier| plan.keeps_zero_default(carrier)).map(|carrier| {
        let (table, new) = (Postgres.table(plan, carrier.table), Postgres.quote(&carrier.new));
        let [on, _, column] = literals(plan, carrier);
        block(&format!(
            "BEGIN IF NOT (SELECT atthasdef FROM pg_attribute WHERE attrelid = {on}::regclass AND attname = {column}) \
             THEN ALTER TABLE {table} ALTER COLUMN {new} SET DEFAULT 0; END IF; END"
        ))
    })
}
