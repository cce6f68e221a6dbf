//! Moves a fleet's records to another server, while its processes run.
//!
//! A *sealed* store grants nothing more. To *fence* a namespace is to make the next renewal of each
//! holder fail. A node id's *mark* is the end of its last window.
//!
//! [`run`] is the operator's part, and [`StorePair`] is the part of a process that goes along.
//!
//! | step | source | target |
//! |---|---|---|
//! | 1 | is [sealed](crate::fleet::Door::Sealed) | |
//! | 2 | | is [arriving](crate::fleet::Door::Arriving) |
//! | 3 | its namespaces are fenced and read | gets their marks and holders |
//! | 4 | names the one target that may open | |
//! | 5 | | begins a new incarnation, and opens |
//!
//! The target waits as after a loss, because the copy is not the whole truth: the source may have
//! forgotten windows, and on Kubernetes a renewal can land after the fence.
//!
//! **Invariant:** the two stores never grant at the same time, wherever the move is interrupted.
//! Each step can be repeated until the target is open. After that, nothing is copied again, so a
//! target that loses its data never gets outdated records back.

mod copy;
mod steps;
mod votes;

pub use copy::Copied;
#[doc(hidden)]
pub use steps::{Arrival, arrival, source_of};
pub use steps::{Moved, run};

pub use crate::stores::pair::StorePair;
