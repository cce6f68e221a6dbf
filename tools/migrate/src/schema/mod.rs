//! The schema as data: the database's catalog, and the plan made from it.
//!
//! **Invariant:** nothing here queries a database or writes SQL.
//!
//! # Terms
//!
//! The whole crate uses these.
//!
//! - A *carrier* is a column that holds migrated ids: the key (`plan.carriers[0]`), or a reference
//!   to it.
//! - An *original* is an index or a constraint on the old columns. Its *twin* is its copy on the new
//!   columns.
//! - A *widening* is a migration that keeps the ids, and only makes their columns 64 bits wide.

mod adopted;
mod breakage;
mod catalog;
mod changes;
mod declared;
#[cfg(test)]
mod example;
mod finding;
mod fingerprint;
mod found;
mod goal;
mod inherited;
mod json;
pub(crate) mod keys;
mod name;
mod numbering;
mod plan;
pub(crate) mod property;
mod revision;
mod rowid;
mod setting;
mod source;
mod subjects;
mod table;
mod twins;

pub(crate) use adopted::{ADOPTING, Backlog, Extent};
pub use breakage::Breakage;
pub(crate) use catalog::{Catalog, UnsupportedFeature};
pub(crate) use changes::{changes, gone, gone_foreign_keys, outside, outside_partitioned};
pub(crate) use declared::{DECLARED, Declared};
#[cfg(test)]
pub(crate) use example::example;
pub use finding::{Finding, Risk};
pub use fingerprint::Fingerprint;
pub(crate) use fingerprint::{column_fact, full_name, index_fact, reference_fact};
pub(crate) use found::{FoundDefinition, FoundIndex, FoundReference, FoundTables, TableId};
pub(crate) use name::{check_name, words_of};
pub(crate) use plan::{KEPT, LONGEST_SUFFIX, suffixed};
pub use plan::{Order, Plan};
pub(crate) use revision::{Edit, PlannedIndex, REPAIRS, Repair, Repairs};
pub(crate) use setting::{Setting, Settings};
pub use source::{Counter, Source};
pub use table::{Carrier, Column, Definition, Index, Kind, Made, Reference, Table};
