//! Finds the state folder or the store that has the node ids, and looks after the command's lease.

mod copies;
pub(crate) mod folders;
pub(crate) mod namespace;
pub(crate) mod notes;
#[cfg(all(unix, feature = "stores"))]
pub(crate) mod signals;
pub(crate) mod state;
pub(crate) mod unleased;
