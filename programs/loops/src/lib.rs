//! An internal crate with the per-id loops of the `idgen` CLI.
//! Do not depend on it: any release may change its items.
//!
//! The `light` profile, which `cargo idgen` uses, compiles the command without optimisation, to
//! shorten the build. It optimises this crate, so ids are still written, converted and measured at
//! full speed.
//!
//! **Invariant:** no public function is generic or inline, because its code would then be compiled
//! as part of the unoptimised command.

mod backdated;
mod backlog;
mod batch;
pub mod column;
pub mod convert;
pub mod doubts;
pub mod inspect;
mod line;
pub mod name;
pub mod notation;
pub mod public;
pub mod time;
mod timestamp;
pub mod timing;

use idgen::AnyIds;
use idgen::generator::ErasedGenerator;

pub use backdated::Backdater;
pub use backlog::{Backlog, QuickTimes};
pub use batch::{Batch, Quick, Row, RowContent};
pub use line::Line;

/// Returns the generator as a trait object whose inline methods are compiled in this crate.
#[must_use]
#[inline(never)]
pub fn optimised(ids: &AnyIds) -> &dyn ErasedGenerator {
    ids
}
