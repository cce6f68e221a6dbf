//! A simulated disk that can lose unsynced data, and each process's access to that disk.

mod contents;
mod handle;

pub(crate) use contents::DiskContents;
pub(crate) use handle::{IoOutcome, SimDisk};
