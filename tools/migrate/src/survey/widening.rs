//! Checks that a key can be widened to 64 bits.

use super::Wish;
use crate::Error;
use crate::engine::dialect;
use crate::schema::{Carrier, Kind, Plan};
use crate::session::Session;

pub(super) async fn check(session: &mut Session, plan: &Plan, wish: &Wish) -> Result<(), Error> {
    for Carrier { table, column, .. } in &plan.carriers {
        let is_built_in_integer = column.kind == Kind::Integer && column.base.is_none();
        if !is_built_in_integer {
            return Err(Error::Schema(format!(
                "{name} of {table} is of type {sql_type}, but only built-in integers can be \
                 widened; choose another --to",
                name = column.name,
                table = plan.tables[*table].name,
                sql_type = column.sql_type
            )));
        }
    }

    let sql = dialect(plan.engine);
    let is_wide = |carrier: &Carrier| sql.greatest(&carrier.column) >= i64::MAX.into();
    if plan.carriers.iter().all(is_wide) || sql.wider_key().is_none() {
        return Err(Error::Schema(describe_wide_key(session, plan).await?));
    }

    if wish.keep_key || wish.source.is_some() || wish.created.is_some() {
        let what = "--to bigint keeps every id; --keep-key, --from, --created and --key-order do not apply to it";
        return Err(Error::Schema(what.into()));
    }
    Ok(())
}

/// Says that the columns need no widening, and how to widen their sequence if that is still narrow.
async fn describe_wide_key(session: &mut Session, plan: &Plan) -> Result<String, Error> {
    let sql = dialect(plan.engine);
    let mut fault =
        format!("the key of {} and its references already have 64 bits", plan.root().name);

    let counted = sql.counted(session, plan.root(), &plan.key().column).await?;
    if let Some((_, greatest)) = counted
        && greatest < i64::MAX.into()
    {
        for name in plan.method().counters(session, plan).await? {
            fault += &format!(
                ", but its numbers end at {greatest}; run `ALTER SEQUENCE {} AS bigint NO MAXVALUE`",
                sql.quote(&name)
            );
        }
    }
    Ok(fault)
}
