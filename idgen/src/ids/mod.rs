//! The handles `Ids` and `AnyIds`: one type and one set of calls for every scheme.
//!
//! Each has its own inlined fast path. All other calls go to the private `Handle` that both contain.

mod any;
mod any_id;
mod backend;
mod builder;
mod clock;
mod data;
#[cfg(feature = "dual")]
mod dual;
mod handle;
#[cfg(feature = "lamport")]
mod hybrid_clock;
mod installed;
#[cfg(feature = "metrics")]
mod metered;
#[cfg(feature = "lamport")]
mod observing;
mod opening;
#[cfg(feature = "lamport")]
mod random_node;
mod reading;
mod repeatable;
mod setup;
mod tasks;
mod typed;
#[cfg(not(feature = "metrics"))]
mod unmeasured;

pub use any::AnyIds;
pub use any_id::{AnyId, interned};
pub use builder::IdsBuilder;
#[cfg(all(feature = "dual", feature = "metrics"))]
pub use dual::measure_dual;
pub use typed::Ids;
