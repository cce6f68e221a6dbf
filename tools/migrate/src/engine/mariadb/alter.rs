//! Builds ALTER TABLE statements.
//!
//! Each statement specifies its algorithm and lock, so that the server never picks a method that
//! blocks other clients. The only exception is a table that cannot be changed online. The operator
//! must accept the lock for such a table when the migration is planned.

use super::{Dialect, MariaDb, flavor};
use crate::engine::{Lock, Step, Work};
use crate::schema::Plan;

/// Changes the table in place, while others read and write it.
pub(super) const ONLINE: &str = "ALGORITHM=INPLACE, LOCK=NONE";

/// Changes only the schema.
pub(super) const INSTANT: &str = "ALGORITHM=INSTANT, LOCK=NONE";

/// Copies no rows. Unlike `INSTANT`, this algorithm can also drop indexes. MySQL lacks it.
pub(super) const NO_COPY: &str = "ALGORITHM=NOCOPY, LOCK=NONE";

/// Lets the server choose the weakest lock with which it can make the change.
pub(super) const SERVER_CHOICE: &str = "ALGORITHM=DEFAULT, LOCK=DEFAULT";

/// Creates a step that briefly blocks a table. The step is not a transaction, because MariaDB
/// commits after each DDL statement.
pub(super) fn exclusive_step(table: usize, title: impl Into<String>, sql: Vec<String>) -> Step {
    Step { transaction: false, ..Step::exclusive(title, sql).on([table]) }
}

/// Creates a step in which the server copies the table. Other clients can read and write the table
/// during the copy.
pub(super) fn copying_step(plan: &Plan, table: usize, title: String, changes: &[String]) -> Step {
    Step::online(title, vec![alter(plan, table, changes)]).on([table]).doing(Work::Rewrite)
}

/// Creates a step that applies `changes` in one ALTER TABLE, which blocks the table only briefly.
pub(super) fn brief_step(plan: &Plan, table: usize, title: String, changes: &[String]) -> Step {
    exclusive_step(table, title, vec![alter(plan, table, changes)])
}

/// Creates a step that adds or drops columns.
///
/// The step normally uses `algorithm`, an algorithm that copies no rows. If the plan found that the
/// server must copy this table, the step uses [`ONLINE`] instead. Both specify `LOCK=NONE`, so the
/// server fails rather than block other clients, unless the operator has accepted a lock for this
/// table.
pub(super) fn column_change_step(
    plan: &Plan,
    table: usize,
    title: String,
    mut changes: Vec<String>,
    algorithm: &str,
) -> Step {
    let copies_table =
        plan.tables[table].rewritten || (algorithm == ONLINE && flavor(plan).copies_if_allowed);
    if copies_table {
        changes.push(ONLINE.into());
        return copying_step(plan, table, title, &changes);
    }
    changes.push(algorithm.into());
    brief_step(plan, table, title, &changes)
}

/// Returns a step's title: `what`, followed by the table's name.
pub(super) fn title_with_table(what: &str, plan: &Plan, table: usize) -> String {
    format!("{what} {}", plan.tables[table].name)
}

/// The statement that makes these changes in a table. The last entry of `changes` specifies the
/// algorithm and lock.
pub(super) fn alter(plan: &Plan, table: usize, changes: &[String]) -> String {
    let mut changes = changes.to_vec();
    if let Some(algorithm) = changes.last_mut() {
        if plan.details.tables[table].needs_lock {
            *algorithm = SERVER_CHOICE.into();
        } else if algorithm == INSTANT {
            *algorithm = flavor(plan).instant.into();
        }
    }
    format!("ALTER TABLE {} {}", MariaDb.table(plan, table), changes.join(", "))
}

/// Returns `clause`, such as `IF EXISTS `, on MariaDB. MySQL's ALTER TABLE lacks these clauses, so
/// a step that uses one also needs [`skip_on_mysql_if`].
pub(super) fn on_mariadb(plan: &Plan, clause: &'static str) -> &'static str {
    if flavor(plan).has_if_exists { clause } else { "" }
}

/// On MySQL, skips a step if the query `done` yields 1. An ALTER TABLE is atomic there, so the
/// query needs to test only one of its changes.
pub(super) fn skip_on_mysql_if(plan: &Plan, step: Step, done: String) -> Step {
    if flavor(plan).has_if_exists { step } else { step.unless(done) }
}

/// Marks the steps in which the server may copy a table under a lock.
pub(super) fn mark_blocking_steps(mut steps: Vec<Step>) -> Vec<Step> {
    for step in &mut steps {
        if step.sql.iter().any(|sql| sql.ends_with(SERVER_CHOICE)) {
            step.lock = Lock::Writers;
            step.work = Work::Rewrite;
        }
    }
    steps
}
