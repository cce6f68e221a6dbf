//! The tests of sqlx, with version 0.9.

#[allow(clippy::duplicate_mod, reason = "the same tests run with each version")]
#[path = "sqlx_checks/mod.rs"]
mod sqlx_checks;

use ::sqlx09 as sqlx;

/// Version 0.9 takes a query that is not a literal only in this wrapper.
fn dynamic(sql: &str) -> sqlx::AssertSqlSafe<&str> {
    sqlx::AssertSqlSafe(sql)
}
