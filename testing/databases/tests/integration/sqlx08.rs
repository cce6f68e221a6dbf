//! The tests of sqlx, with version 0.8.

#[path = "sqlx_checks/mod.rs"]
mod sqlx_checks;

use ::sqlx;

/// Version 0.8 takes any text as a query.
fn dynamic(sql: &str) -> &str {
    sql
}
