//! What the operator's commands do to a whole store.

pub mod change;
pub mod fleet;
mod home;
mod identity;
pub mod moving;
mod reserving;
