//! The errors of leases and stores.

mod lease;
mod refusal;
mod store;

pub use lease::LeaseError;
pub use refusal::Refusal;
pub use store::StoreError;
