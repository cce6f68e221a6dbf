//! Implements a store that needs no server. It keeps one small record for each node id in a folder.
//!
//! Architecture invariant: these modules have no circular imports. A module imports only from
//! earlier items of this list:
//!
//! 1. `disk`, `holder` and `record`
//! 2. `folders`
//! 3. `lock` and `namespace`
//! 4. `hold` and `free`
//! 5. `store`
//! 6. `release` and `fleet`
//!
//! Three more modules implement `Disk` on the real file system. They come after `disk` and before
//! `store`, in the order `handle`, `renewed`, `system`.

mod disk;
mod fleet;
mod folders;
mod free;
mod handle;
mod hold;
mod holder;
mod lock;
mod namespace;
mod record;
mod release;
mod renewed;
mod store;
mod system;

pub use disk::{Disk, Folder, Lock};
pub use store::FileStore;
pub use system::SystemDisk;
