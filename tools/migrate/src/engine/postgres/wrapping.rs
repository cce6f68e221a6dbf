//! Keeps a sequence of 16 or 32 bits from running out during a migration.
//!
//! Every row needs an old id until the last phase, even if the app writes only new ids. So the
//! migration lets the key's sequence continue with the negative numbers, which doubles its range.

use serde::Deserialize;

use super::names::do_block;
use super::{Dialect, Postgres};
use crate::Error;
use crate::engine::Step;
use crate::engine::numbers::Numbers;
use crate::schema::{Kind, NarrowSequence, Plan, ROOT};
use crate::session::Session;

/// Finds the ascending sequence that a column owns, if the column's type limits it, and it has not
/// passed that limit.
const OWNED: &str = "SELECT format('%I.%I', n.nspname, c.relname) AS name, s.seqmin, s.seqmax, s.seqcycle::int \
    FROM pg_depend d JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid \
    JOIN pg_sequence s ON d.classid = 'pg_class'::regclass AND s.seqrelid = d.objid \
    JOIN pg_class c ON c.oid = s.seqrelid JOIN pg_namespace n ON n.oid = c.relnamespace \
    WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = to_regclass(?::text) AND a.attname = ?::text \
    AND s.seqincrement > 0 AND s.seqmin >= 0 AND ?::bigint BETWEEN CASE WHEN has_sequence_privilege(s.seqrelid, 'SELECT') \
    THEN coalesce(pg_sequence_last_value(s.seqrelid), 0) END AND s.seqmax";

#[derive(Deserialize)]
struct OwnedSequence {
    name: String,
    seqmin: i64,
    seqmax: i64,
    seqcycle: bool,
}

/// The greatest value of the key's type. No integer type of PostgreSQL exceeds an `i64`.
fn greatest(plan: &Plan) -> i64 {
    i64::try_from(Postgres.greatest(&plan.key().column)).unwrap_or(i64::MAX)
}

/// Records whether the key's sequence still has to be changed, and if so, its original bounds.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let key = &plan.key().column;
    if plan.keep_key || key.kind != Kind::Integer || greatest(plan) == i64::MAX {
        return Ok(());
    }

    let values =
        [Postgres.table(plan, ROOT).into(), key.name.as_str().into(), greatest(plan).into()];
    // The query misses a sequence that the migration has changed, because its minimum is negative.
    let owned = session.row_as::<OwnedSequence>(OWNED, &values).await?;
    let unchanged = owned.filter(|sequence| !sequence.seqcycle);

    plan.postgres.sequence_wraps = unchanged.is_none();
    if let Some(OwnedSequence { name, seqmin, seqmax, .. }) = unchanged {
        plan.details.narrow_sequence =
            Some(NarrowSequence { name, least: seqmin, greatest: seqmax });
    }
    Ok(())
}

/// Returns the step that lets the sequence wrap, unless it does already.
pub(super) fn allow_negative_ids(plan: &Plan) -> Option<Step> {
    let name = &plan.details.narrow_sequence.as_ref()?.name;
    if plan.postgres.sequence_wraps {
        return None;
    }

    let top = greatest(plan);
    let sql = format!("ALTER SEQUENCE {name} MINVALUE {} MAXVALUE {top} CYCLE", -top - 1);
    let title = format!("let {name} continue with negative numbers when it runs out");
    Some(Step::exclusive(title, vec![sql]).on([ROOT]))
}

/// Returns the step that restores the sequence. A sequence that has wrapped stays as it is, because
/// it has no positive number left.
pub(super) fn restore_sequence_bounds(plan: &Plan) -> Option<Step> {
    let NarrowSequence { name, least, greatest } = plan.details.narrow_sequence.as_ref()?;
    let sql = do_block(&format!(
        "BEGIN IF (SELECT last_value FROM {name}) >= {least} THEN \
         ALTER SEQUENCE {name} MINVALUE {least} MAXVALUE {greatest} NO CYCLE; END IF; END"
    ));
    Some(Step::exclusive(format!("restore the bounds of {name}"), vec![sql]).on([ROOT]))
}
