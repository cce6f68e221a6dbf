//! The schema as data: the database's catalog, and the plan made from it.
//!
//! **Invariant:** nothing here queries a database or writes SQL.
//!
//! # Terms
//!
//! The whole crate uses these.
//!
//! ## Tables and columns
//!
//! - A table is given by its position in `plan.tables`, where [`ROOT`] is the migrated table.
//! - A *carrier* is a column that holds migrated ids: the key (`plan.carriers[KEY]`), or a reference
//!   to it. Its `number` is its position in `plan.carriers`.
//! - A *declared* reference has no foreign key: the operator has named it, and it may also hold
//!   values that are not ids.
//! - A column outside the migration can have a `Role`, such as *text reference*.
//! - A *polymorphic* column refers to rows of several tables, and its *type column* says which
//!   table each row means.
//! - An integer is *narrow* if it has fewer than 64 bits.
//! - A *blank* is a placeholder default, by which a trigger sees that an INSERT left a column out.
//! - An *original* is an index or a constraint on the old columns. Its *twin* is its copy on the new
//!   columns.
//! - An index's *shape* is its SQL after the table name, if that is more than a list of columns.
//!
//! ## Steps
//!
//! - A *widening* is a migration that keeps the ids, and only makes their columns 64 bits wide. On
//!   MariaDB, it fills a wide *copy* of each table, and *exchanges* the two in the last phase.
//! - A *gate* is the set of checks that must pass before a phase.
//! - A *pass* of the backfill fills one column of new ids, or one copy of a table.
//! - The *swap* is the step that moves the keys to the new ids.
//! - An *adoption* (`idgen migrate adopt`) updates a running migration after the app has changed
//!   its schema.
//! - A `Stage` is the mode of the triggers, which decides which id wins if a row's ids disagree.
//!
//! ## New ids
//!
//! - `Lanes` holds the layout of the new ids, and the node ids of the backfill and the triggers.
//! - The *fence* is the first tick for new rows. All backfilled ids lie before it.
//! - `slot.rs` defines an id's *position* and a row's *slot*.
//!
//! ## Reports
//!
//! - A *finding* is a message in the plan: `Finding::care` warns, and `Finding::stop` blocks the
//!   migration.
//! - A `Question` is a blocking finding or a failed check about one `Object`. The operator accepts it
//!   only once.
//! - A *dependent* is an object of the app that uses an old column, paired with the check that
//!   reports it.
//! - A *breakage* warns of a kind of statement that stops working from some phase on.
//! - An `UnsupportedFeature` records something that a migration cannot handle. The plan reports it
//!   only if one of its columns holds migrated ids.

mod adopted;
mod breakage;
mod catalog;
mod changes;
mod damage;
mod declared;
mod details;
#[cfg(test)]
mod example;
mod finding;
mod fingerprint;
mod found;
mod goal;
mod inherited;
pub(crate) mod mariadb;
mod name;
mod numbering;
mod per_table;
mod plan;
pub(crate) mod postgres;
mod question;
mod repair;
mod revision;
mod role;
mod rowid;
mod setting;
mod source;
mod sparse;
pub(crate) mod sqlite;
mod swap_questions;
mod table;
mod twins;
mod unread;

pub(crate) use adopted::Backlog;
pub use breakage::Breakage;
pub(crate) use catalog::{Catalog, LossyIndex, UnsupportedFeature};
pub(crate) use changes::{changes, gone, gone_foreign_keys, outside, outside_partitioned};
pub(crate) use details::{
    Declarations, Declared, Derived, Details, Extent, NarrowSequence, Progress, TableDetails,
};
#[cfg(test)]
pub(crate) use example::example;
pub use finding::{Finding, Risk};
pub use fingerprint::Fingerprint;
pub(crate) use fingerprint::{column_fact, full_name, index_fact, reference_fact};
pub(crate) use found::{FoundDefinition, FoundIndex, FoundReference, FoundTables, Oddity, TableId};
pub(crate) use goal::Goal;
pub(crate) use name::{check_name, words_of};
pub(crate) use plan::{KEPT, KEY, LONGEST_SUFFIX, ROOT, suffixed};
pub use plan::{Order, Plan};
pub(crate) use question::Question;
pub(crate) use repair::{Repair, Repairs};
pub(crate) use revision::{Edit, PlannedIndex};
pub use role::Role;
pub(crate) use setting::{Setting, Settings};
pub use source::{CountedKey, Counter};
pub(crate) use sparse::ByName;
pub use table::{Carrier, Column, Definition, Index, Kind, Made, Reference, Table};
pub(crate) use unread::{Damage, Part, Unread};
