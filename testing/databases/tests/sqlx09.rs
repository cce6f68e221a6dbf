//! The tests of sqlx, with version 0.9.

#![allow(missing_docs, clippy::unwrap_used, reason = "a test")]

extern crate sqlx09 as sqlx;

mod sqlx_checks;

/// Version 0.9 takes a query that is not a literal only in this wrapper.
fn dynamic(sql: &str) -> sqlx::AssertSqlSafe<&str> {
    sqlx::AssertSqlSafe(sql)
}
