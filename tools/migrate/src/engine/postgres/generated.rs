//! Handles a key or a creation time that is a generated column. The server computes such columns
//! only after the BEFORE triggers have run, so our triggers cannot read them.

use super::names::{changed, table_literal};
use super::{Dialect, Postgres};
use crate::Error;
use crate::check::DEPENDENTS;
use crate::engine::conditions;
use crate::engine::tokens::{Token, tokens_of};
use crate::schema::{Finding, Order, Plan, ROOT};
use crate::session::Session;

/// Lists the migrated table's columns whose `attgenerated` is in the SQL list `ways`. The possible
/// values are `'s'` for stored, `'v'` for virtual, and `''` for not generated.
async fn columns(session: &mut Session, plan: &Plan, ways: &str) -> Result<Vec<String>, Error> {
    let query = format!(
        "SELECT attname::text FROM pg_attribute WHERE attrelid = to_regclass({}) AND attnum > 0 \
         AND attgenerated IN ({ways}) ORDER BY attnum",
        table_literal(plan, ROOT)
    );
    session.texts(&query).await
}

/// If the creation time is a generated column, finds the columns that it is computed from.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let Order::Time { column, .. } = &plan.order else { return Ok(()) };
    if !columns(session, plan, "'s'").await?.contains(&column.name) {
        return Ok(());
    }

    let expression = tokens_of(super::FACTS.syntax, column.default.as_deref().unwrap_or_default());
    let named: Vec<_> = expression.iter().filter_map(Token::name).collect();
    let mut inputs = columns(session, plan, "''").await?;
    inputs.retain(|input| named.contains(input));
    plan.postgres.time_inputs = Some(inputs);
    Ok(())
}

/// Adds findings about generated columns with which the migration cannot work.
pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let key = plan.key().column.name.clone();
    let table = plan.root().name.clone();
    if columns(session, plan, "'s'").await?.contains(&key) {
        let what =
            "is generated, so triggers cannot read it: run ALTER COLUMN ... DROP EXPRESSION first";
        plan.findings.push(Finding::stop(DEPENDENTS, format!("the key {key} of {table} {what}")));
    }

    if let Order::Time { column, .. } = &plan.order
        && columns(session, plan, "'v'").await?.contains(&column.name)
    {
        let what = "is a virtual column, so it cannot get the index that the backfill needs: \
            choose another column with --created";
        plan.findings.push(Finding::stop(DEPENDENTS, format!("{} of {table} {what}", column.name)));
    }
    Ok(())
}

/// Returns an SQL condition for use in a BEFORE trigger. The condition is true if an UPDATE might
/// change the row's key or its creation time.
pub(super) fn may_move(plan: &Plan) -> String {
    let Some(inputs) = &plan.postgres.time_inputs else {
        return conditions::changes_order(plan, changed);
    };

    // Compare the inputs as text, since types such as json have no equality operator.
    let inputs = inputs.iter().map(|input| Postgres.quote(input));
    let inputs =
        inputs.map(|input| format!("OLD.{input}::text IS DISTINCT FROM NEW.{input}::text"));
    inputs.chain([changed(&plan.key().column.name)]).collect::<Vec<_>>().join(" OR ")
}
