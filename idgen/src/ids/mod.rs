//! The handles `Ids` and `AnyIds`: one type and one set of calls for every scheme.

/// Returns from the calling method with this result if the handle is measured. `$metered` is then
/// the wrapper around its bare clone.
macro_rules! return_if_measured {
    ($handle:expr, $metered:ident => $result:expr) => {
        #[cfg(feature = "metrics")]
        if let Some($metered) = $handle.metered() {
            return $result;
        }
    };
}

mod any;
mod any_id;
mod backend;
#[cfg(feature = "metrics")]
mod boxed;
mod builder;
mod clock;
mod data;
#[cfg(feature = "dual")]
mod dual;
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

pub use any::AnyIds;
pub use any_id::AnyId;
pub use builder::IdsBuilder;
#[cfg(all(feature = "dual", feature = "metrics"))]
pub use dual::measure_dual;
pub use typed::Ids;
