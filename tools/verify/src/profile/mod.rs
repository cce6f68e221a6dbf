//! The profile of a set of ids: how the ids are spread over time, nodes and sequence numbers, and
//! what stands out.
//!
//! The profile is built in two passes. While the files are read, `clocks` sees the ids in their
//! original order, and looks for clock faults. Later, `profiler` sees all ids sorted by time, and
//! counts them. Neither module needs more memory as the number of ids grows.

mod clocks;
mod events;
mod profiler;
mod result;
mod timeline;

pub(crate) use clocks::Clocks;
pub(crate) use events::Point;
pub(crate) use profiler::Profiler;
pub use result::{Event, EventKind, Moment, NodeColumns, Profile};
