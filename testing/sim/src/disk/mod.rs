//! A simulated disk that can lose unsynced data, and each process's access to that disk.

mod handle;
mod platter;

pub(crate) use handle::{Fate, SimDisk};
pub(crate) use platter::Platter;
