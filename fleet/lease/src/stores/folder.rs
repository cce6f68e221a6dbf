//! Implements a store that needs no server. It keeps one small record for each node id in a folder.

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
