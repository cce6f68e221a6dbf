//! Locks several tables in such a way that a deadlock never aborts one of the app's transactions.

use super::{Dialect, Postgres};
use crate::schema::{Plan, Reference};

/// SQL that computes the deadline for taking all locks, and stores it in a setting. The deadline is
/// in milliseconds since the transaction began.
///
/// While we hold one lock and wait for the next, one of the app's transactions may be waiting for
/// us. Once it has waited for `deadlock_timeout`, the server looks for a deadlock, and might abort
/// the app's transaction. We have to give up before that. So the deadline is 80% of
/// `deadlock_timeout`, or `lock_timeout` if that is shorter.
const UNTIL: &str = "SELECT set_config('idgen_migrate.until', \
     min(setting::numeric * CASE name WHEN 'deadlock_timeout' THEN 0.8 ELSE 1 END)::text, true) \
     FROM pg_settings WHERE name IN ('lock_timeout', 'deadlock_timeout')";

/// SQL that sets the timeout for the next lock to the time that is left until the deadline. The
/// timeout is at least 30 ms and at most 500 ms.
const WAIT: &str = "SELECT set_config('lock_timeout', greatest(30, least(500, \
     current_setting('idgen_migrate.until')::numeric - extract(epoch FROM clock_timestamp() - now()) * 1000))::int::text, true)";

/// Returns statements that lock several tables, one after another.
///
/// The wait for the first lock may last the whole `lock_timeout`, because we hold no other lock
/// yet. Each later lock gets only the time that is left until the deadline (see `UNTIL`). So the
/// waits do not add up: in total, clients are blocked for little more than one `lock_timeout`.
pub(super) fn lock(plan: &Plan, tables: &[usize]) -> Vec<String> {
    in_turn(tables.iter().map(|table| lock_statement(plan, *table)))
}

/// Like `lock_all`, but begins with other statements that take a lock.
pub(super) fn lock_all_after(plan: &Plan, first: impl Iterator<Item = String>) -> Vec<String> {
    in_turn(first.chain((0..plan.tables.len()).map(|table| lock_statement(plan, table))))
}

/// Interleaves the locking statements with `WAIT`, so that all locks after the first share one
/// deadline.
fn in_turn(locking: impl Iterator<Item = String>) -> Vec<String> {
    let timed = locking.flat_map(|statement| [statement, WAIT.into()]);
    [UNTIL.to_owned()].into_iter().chain(timed).collect()
}

fn lock_statement(plan: &Plan, table: usize) -> String {
    format!("LOCK TABLE {} IN ACCESS EXCLUSIVE MODE", Postgres.table(plan, table))
}

pub(super) fn lock_all(plan: &Plan) -> Vec<String> {
    lock(plan, &(0..plan.tables.len()).collect::<Vec<_>>())
}

/// Takes the locks of a foreign key's two tables.
pub(super) fn lock_both(plan: &Plan, reference: &Reference) -> Vec<String> {
    lock(plan, &reference.tables())
}
