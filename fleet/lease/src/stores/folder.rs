//! Implements a store that needs no server. It keeps one small record for each node id in a folder.
//!
//! The store writes each record to a temporary file, syncs the file, renames it into place, and
//! syncs the folder.
//!
//! The holder of a node id puts a timestamp into each record that it writes. If it later finds a
//! different timestamp there, another process has replaced the record.
//!
//! While a process runs, its folder might be replaced by another folder with the same path. To
//! avoid writing into the replacement, the store keeps the original folder open and opens all files
//! relative to that handle.
//!
//! The store can keep a copy of all records in a second folder, in case one folder is lost. A
//! holder then takes its locks in both folders. If its lock file in the second folder is removed or
//! replaced, the holder just takes the lock again. If that happens in the first folder, the holder
//! loses the node id. Each record goes to the first folder last, so that the last step of a write
//! notices the loss.

mod disk;
mod file_hold;
mod file_store;
mod folders;
mod free;
mod handle;
mod lock;
mod namespace;
mod overview;
mod owner;
mod record;
mod release;
mod renewed;
mod system;

pub use disk::{Disk, Folder, Lock};
pub use file_store::FileStore;
pub use system::SystemDisk;
