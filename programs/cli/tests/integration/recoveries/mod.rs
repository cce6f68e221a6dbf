//! `idgen store recover` finds out what has happened to a store, and leads to one that works.
//!
//! The tests that need servers are slow, and belong to `scripts/test restores`.

mod events;
mod examples;
mod files;
mod operator;
mod questions;
mod servers;
