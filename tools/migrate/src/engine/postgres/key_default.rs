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

    let [function, sequence, echo] = names(plan);
    let echo = keeps_lastval(plan).then(|| Postgres.literal(&echo));
    let create_function = next::create_returning(plan, lanes, &function, &sequence, |id| {
        // `nextval` makes this the sequence that `lastval()` reads, and `setval` sets what it reads.
        let Some(echo) = &echo else { return id };
        format!("CASE WHEN nextval({echo}) IS NOT NULL THEN setval({echo}, {id}) END")
    })?;

    let [table_literal, _, column_literal] = literals(plan, key);
    let create_echo = echo.as_ref().map_or_else(String::new, |echo| {
        let values = [("echo_literal", echo.as_str()), ("table_literal", &table_literal)];
        format!("{};\n    ", fill(include_str!("sql/lastval.sql"), &values).trim())
    });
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
            ("create_function", &(create_echo + &create_function)),
        ],
    );
    Ok(vec![do_block(&code)])
}

/// Whether `lastval()` returned a new row's old key, and can return its new one.
pub(super) fn keeps_lastval(plan: &Plan) -> bool {
    plan.key().column.is_counted() && !plan.target.is_uuid()
}

/// The qualified names of the default's function, of its sequence, and of the sequence that passes
/// each id to `lastval()`.
pub(super) fn names(plan: &Plan) -> [String; 3] {
    let root = plan.root();
    let stem = format!("{}_{}_{}", root.name, plan.key().column.name, plan.target.scheme);
    let stem = stem.replace('-', "_");
    ["_next", "_position", "_lastval"]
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
