//! Checks that a key can be widened to 64 bits.

use super::Wish;
use crate::Error;
use crate::engine::dialect;
use crate::schema::{Carrier, Kind, Plan};
use crate::session::Session;

pub(super) async fn check(session: &mut Session, plan: &Plan, wish: &Wish) -> Result<(), Error> {
    let sql = dialect(plan.engine);
    let is_plain = |it: &&Carrier| it.column.kind == Kind::Integer && it.column.base.is_none();
    let is_wide = |carrier: &Carrier| sql.greatest(&carrier.column) >= i64::MAX.into();
    let fault = if let Some(Carrier { table, column, .. }) =
        plan.carriers.iter().find(|it| !is_plain(it))
    {
        format!(
            "{} of {} is of type {}, but only built-in integers can be widened; choose another --to",
            column.name, plan.tables[*table].name, column.sql_type
        )
    } else if plan.carriers.iter().all(is_wide) || sql.wider_key().is_none() {
        let mut fault =
            format!("the key of {} and its references have 64 bits already", plan.root().name);
        let counted = sql.counted(session, plan.root(), &plan.key().column).await?;
        if let Some((_, greatest)) = counted.filter(|(_, greatest)| *greatest < i64::MAX.into()) {
            for name in plan.method().counters(session, plan).await? {
                fault += &format!(
                    ", but its numbers end at {greatest}; run `ALTER SEQUENCE {} AS bigint NO MAXVALUE`",
                    sql.quote(&name)
                );
            }
        }
        fault
    } else if wish.keep_key || wish.source.is_some() || wish.created.is_some() {
        "--to bigint keeps every id; leave out --keep-key, --from, --created and --key-order".into()
    } else {
        return Ok(());
    };
    Err(Error::Schema(fault))
}
