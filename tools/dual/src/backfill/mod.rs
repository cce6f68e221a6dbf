//! Adds missing ids to records and references, corrects stale ones, and reports when none are left.
//!
//! The backfill is asynchronous code. For a blocking store, each of its futures is ready at once.

mod error;
mod pass;
mod progress;
mod repair;
mod store;

pub use error::BackfillError;
pub use pass::Backfill;
pub use progress::Progress;
pub(crate) use repair::Waiting;
pub use store::{AsyncBackfillStore, BackfillStore, Page, Stored};
