//! A deterministic simulator that checks ids while everything around them fails.
//! Users do not need this crate: it tests idgen itself.
//!
//! Each seed makes a *world*: hosts with their own clocks, and processes on them that lease node
//! ids and generate ids. The leases are recorded in a folder on a shared disk, or on a server that can
//! lose its last writes (see [`Place`]). On servers, an operator also moves the fleet, divides its
//! node ids between two stores, or restores a backup.
//!
//! Clocks, disks, servers and processes are simulated, but the code that runs on them is real. The
//! generators come from `idgen-core`. The leases, the folder store, the client for servers and the
//! operator's commands come from `idgen-lease`.
//!
//! The simulator injects [faults](Fault) into the world, one after the other. It checks that no id
//! repeats, and that the ids of each generator increase. At the end all faults stop, and every
//! process must be able to generate ids again.
//!
//! ```
//! use idgen_sim::World;
//!
//! let report = World::run(7, None).unwrap_or_else(|failure| panic!("{failure}"));
//! assert!(report.ids > 100 && report.node_hours > 0.0);
//! assert_eq!(World::run(7, None).unwrap(), report); // the same seed, the same world
//! ```
//!
//! A [`Drill`] has milder faults, and an operator who uses all features together. Half of the drills
//! have a lender, with the borrower of `idgen-client`.
//!
//! A [`Mutation`] is a deliberate bug. `tests/finds.rs` checks that the simulator
//! finds every mutation.

mod coroutine;
mod counter;
mod disk;
mod drill;
mod environment;
mod fault;
mod lender;
mod lock;
mod mutation;
mod place;
mod process;
mod report;
mod server;
mod settings;
mod story;
mod time;
mod world;

pub use drill::Drill;
pub use fault::Fault;
pub use mutation::Mutation;
pub use place::Place;
pub use report::{Failure, Report};
pub use world::World;
