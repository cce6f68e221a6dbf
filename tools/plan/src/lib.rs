//! Chooses an id scheme for a workload, and computes its capacity, collision risk and cost.
//! Most programs use this crate through the `plan` feature of `idgen`.
//!
//! A [`Load`] describes a workload: how many ids are needed, and which requirements ([`Wish`]) they
//! should meet. The [`Planner`] ranks the candidate schemes by the requirements that they fail to
//! meet, and returns a [`Plan`] for the best one. The plan contains the figures, and its [`Report`]
//! presents them as text or as an HTML page.
//!
//! ```
//! use idgen_core::UnixTime;
//! use idgen_plan::{Load, Planner, parse_rate};
//!
//! let mut load = Load::new(parse_rate("50k/s")?);
//! load.machines = 40;
//! let catalog = idgen_snowflake::CATALOG; // or idgen::catalog(), for all schemes
//! let plan = Planner::new(catalog, UnixTime::from_seconds(1_767_225_600)).plan(&load)?;
//! assert_eq!(plan.answer.name, "snowflake");
//! assert_eq!(plan.capacity.last_day.as_deref(), Some("2089-09-06"));
//! # Ok::<(), idgen_plan::LoadError>(())
//! ```
//!
//! [`Planner::successor`] plans a replacement for an exhausted layout.
//!
//! Planning is deterministic: it depends only on the workload and the date that you pass in.

mod answer;
mod architecture;
mod bits;
mod candidate;
mod capacity;
pub mod case_study;
mod choice;
mod collisions;
mod cost;
mod design;
mod fleet;
mod load;
mod planner;
pub mod properties;
mod quantity;
mod report;
mod rust_code;
mod setup;
mod spelling;
mod storage;
mod store_limits;
mod successor;
mod successor_plan;
mod wish;

pub use answer::{Answer, Concession};
pub use architecture::{Deployment, Latency};
pub use capacity::{Burst, Capacity, Room};
pub use collisions::{Collisions, birthday, draws_until};
pub use cost::{Cost, KeyCost, Term};
pub use fleet::Fleet;
pub use load::{Architecture, Database, Load, LoadError, Prices};
pub use planner::{Plan, Planner};
pub use quantity::parse_rate;
pub use report::Report;
pub use setup::Setup;
pub use storage::{Key, Size};
pub use successor::Change;
pub use successor_plan::{Extent, SuccessorPlan};
pub use wish::Wish;

// Only idgen's own programs use these.
#[doc(hidden)]
pub use {
    load::YEAR_SECONDS,
    quantity::{parse_count, parse_number, parse_years},
    successor::successor_name,
    successor_plan::successor_configuration,
};

/// The example of the README, as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;
