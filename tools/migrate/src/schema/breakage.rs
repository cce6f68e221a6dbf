//! The kinds of queries that a migration breaks, unless the app is changed.

use serde::Serialize;

use crate::Phase;

/// A kind of query that stops working if the app is not changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Breakage {
    /// A machine-readable name, such as `old-columns`.
    pub name: &'static str,
    /// The first phase in which such queries fail.
    pub from: Phase,
    /// Which queries fail, and how to write them instead.
    pub what: String,
}
