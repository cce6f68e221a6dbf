//! Implements a store that needs no server. It keeps one small record for each node id in a folder.
//!
//! [`FileStore`] says how a record is written, and [`Folder`] why the store keeps its folders open.
//!
//! The store can keep a copy of all records in a second folder, in case one folder is lost. A
//! holder then takes its locks in both folders. If its lock file in the second folder is removed or
//! replaced, the holder just takes the lock again. If that happens in the first folder, the holder
//! loses the node id.

mod disk;
mod file_hold;
mod file_store;
mod folders;
mod free;
mod handle;
mod lock;
mod lockout;
mod memory;
mod namespace;
mod open_record;
mod overview;
mod owner;
mod record;
mod release;
#[cfg(unix)]
mod sharing;
mod system;

pub use disk::{Disk, Folder, Lock};
pub use file_store::FileStore;
pub use lockout::LockoutCheck;
pub use memory::MemoryDisk;
pub use system::SystemDisk;
