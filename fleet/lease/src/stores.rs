//! Where the records are: in a folder, which relies on the locks of the system, or on a server.

#[cfg(feature = "conformance")]
pub mod conformance;
mod fences;
pub(crate) mod folder;
mod host;
pub(crate) mod notes;
pub(crate) mod pair;
pub mod remote;
