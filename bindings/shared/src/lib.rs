//! Shared code for idgen's Python, Node, Java and C packages. This crate contains no id, lease or
//! clock logic: it only exposes [`idgen::AnyIds`] and sequences in a form that each language can
//! wrap.
//! Users do not need this crate: it is part of those packages.
//!
//! ```
//! use idgen_binding::{Error, Ids, Options};
//!
//! let ids = Ids::open(Options::of("uuid-v7")).block()?;
//! let id = match ids.try_generate() {
//!     Some(id) => id,                  // nanoseconds; keep the language's locks
//!     None => ids.generate().block()?, // release them, or leave the event loop
//! };
//! assert_eq!(ids.scheme().parse(&ids.text(id), None)?, id);
//! ids.close()?;
//! assert!(ids.generate().block().is_err());
//! # Ok::<(), Error>(())
//! ```
//!
//! # What a package must do
//!
//! - Run each call from its language inside [`guard`], unless its framework catches panics.
//! - Call a `try_` method first. It never blocks, and may fail without giving a reason. Its
//!   counterpart without `try_` returns a [`Pending`], which waits and reports any [`Error`].
//! - Open handles [within](Pending::within) its language's view of the environment.
//! - Map each [`Kind`] of error to one exception, or to one status.
//! - Format errors with [`Error::message_in`], which uses the language's own method names.
//! - Serialise a handle as its options and [origin](Ids::origin). In the receiving process, open it
//!   once and [share](Ids::share) it among identical copies.
//! - Forward [`log`] events to the language's logging system.
//! - Export [`metrics()`] and [`prometheus_metrics`].
//! - Offer and benchmark the calls in `bindings/calls.json`, and pass the tests in `bindings/vectors.json`.
//!
//! # What a package can rely on
//!
//! - An id is a `u128`. If [`Ids::bits`] is 64, the upper half is 0; the top bit of the lower half
//!   may be set. A time is an `i128` of nanoseconds since 1970, in UTC.
//! - Nothing starts before the first handle is opened.
//! - Handles are `Clone`, `Send` and `Sync`, and clones share their state. A handle may be closed
//!   while other threads use it. Dropping its last clone closes it, which may wait for the store.
//! - A forked child can use its parent's handles, and gets node ids and numbers of its own.
//! - On Unix, C's `exit` closes all handles. See [`close_all`] for other ways to exit.

mod advice;
mod ending;
mod error;
mod exit;
mod health;
mod ids;
mod inspection;
pub mod log;
mod metrics;
mod options;
mod origin;
mod pending;
mod prefixed;
mod public;
mod scheme;
mod sequence;
mod sharers;
mod time;
mod uuid;

pub use advice::Language;
pub use error::{Error, Kind, guard};
pub use exit::close_all;
pub use health::{Health, State};
pub use idgen::after_restore;
pub use idgen::environment::Environment;
pub use idgen::sequence::Run;
pub use idgen::text::{Form, TextBuf};
pub use idgen::typed::TypedText;
pub use idgen_fork::without_signals;
pub use ids::Ids;
pub use inspection::Inspection;
pub use metrics::{metrics, metrics_with_closed, prometheus_metrics};
pub use options::Options;
pub use pending::{Pending, SLICE};
pub use prefixed::{parse_typeid, typeid};
pub use public::PublicIds;
pub use scheme::{IdBytes, Scheme, form};
pub use sequence::SequenceHandle;
pub use time::{seconds_and_nanos, time_of_text, time_of_uuid};
pub use uuid::{is_uuid, uuid_of_name};

/// The version of the packages.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The largest batch of ids or numbers for which a package allocates memory.
pub const MAX_BATCH: usize = 10_000_000;

/// Checks the size of a batch, before a package allocates memory for it.
///
/// # Errors
/// If `count` is negative or above [`MAX_BATCH`].
pub fn batch_size(count: i64) -> Result<usize, Error> {
    usize::try_from(count).ok().filter(|&count| count <= MAX_BATCH).ok_or_else(|| {
        Error::invalid(format!("the size of a batch must be from 0 to {MAX_BATCH}, but is {count}"))
    })
}
