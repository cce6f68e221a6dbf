//! The tests of sqlx, with version 0.8.

#![allow(missing_docs, clippy::unwrap_used, reason = "a test")]

mod sqlx_checks;

/// Version 0.8 takes any text as a query.
fn dynamic(sql: &str) -> &str {
    sql
}
