//! The values, traits and pure functions on which holders, stores and operators agree.

pub mod choice;
pub(crate) mod clock_offset;
pub(crate) mod configuration;
pub(crate) mod dated_tick;
pub(crate) mod error;
pub(crate) mod fleet_record;
pub mod grant;
pub(crate) mod granted;
pub(crate) mod health;
pub(crate) mod margins;
pub(crate) mod node;
pub(crate) mod realm;
pub(crate) mod records;
pub(crate) mod remedy;
pub(crate) mod reserve;
pub(crate) mod store;
pub(crate) mod stored_scheme;
pub(crate) mod terms;
pub(crate) mod twins;
pub mod verdict;
