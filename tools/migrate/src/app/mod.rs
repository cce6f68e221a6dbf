//! The app's part of a migration: writing both ids of a new row and reading by either id, as the
//! current phase requires.
//!
//! - [`Live`] reads the phase from the database, so the app needs no restart when the phase
//!   changes.
//! - A [`Moment`] holds the phase that one request uses from start to end.
//! - [`Dual`] generates both ids of a new row.
//! - [`Counted`] generates only the new id, for tables where the database generates the old id.
//!
//! An app on any other kind of store uses `idgen::dual` instead. That module has the same types for
//! ids and phases. Its `Dual` and `Moment` differ, because there the app does the work of the
//! triggers.
//!
//! Old and new ids have different types, so that the compiler tells them apart. The phase decides
//! which ids the app may use:
//!
//! | phases | ids that a new row is written with | ids that may be looked up |
//! |---|---|---|
//! | planned, expanded | the old one | old ones |
//! | dual-write to backfilled | both | old ones |
//! | constrained to swapped | both | both |
//! | old-writes-stopped, contracted | the new one | new ones |
//!
//! Any other use of an id returns the error [`Untimely`]. Without this check, the app could run a
//! statement that contains no id, names a column that may not exist, or looks rows up without an
//! index.
//!
//! **Invariant:** an app instance stops writing before the migration gives up on it. If an instance
//! stays silent for too long, the migration assumes that it is gone and changes the phase without
//! it. But an instance that cannot read the phase stops writing before that happens.

mod counted;
mod dual;
mod fresh;
mod live;
mod moment;

pub use counted::{Counted, Half, Untold};
pub use dual::{Dual, Minted};
pub use fresh::MintError;
#[doc(inline)]
pub use idgen_dual::{Either, Known, New, Old, Stale, Untimely};
pub use live::Live;
pub use moment::Moment;
