//! Re-exports a current `libsqlite3-sys` under the version that sqlx 0.8 requires.
//!
//! The real version 0.30 bundles SQLite 3.46, which has the WAL-reset race and RUSTSEC-2026-0459. Our
//! conversions for sqlx 0.8 pin that version for the whole workspace, and so for sqlx 0.9 too.
//!
//! Cargo applies a patch only in the workspace that declares it. So this crate affects the command, the
//! server and the packages, but not a program that depends on our libraries.

pub use current::*;
