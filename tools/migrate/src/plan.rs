//! The plan of a migration: what was found in the schema, what the new ids are, and which steps
//! will run.
//!
//! [`survey`] makes a [`Plan`] from a database and a [`Wish`]. [`Plan::course`] lists each phase's
//! steps, locks and duration, and [`Timeline`] draws them.
//!
//! A *carrier* is a column that holds ids of the migrated table. There are three kinds:
//!
//! - the key of that table,
//! - a foreign key column that refers to the key,
//! - a foreign key column that refers to another carrier, for example as part of a composite key.
//!
//! Every carrier gets a second column for the new id. Every index, constraint and foreign key on a
//! carrier gets a *twin*: a copy on the new columns.

pub use crate::course::{
    Estimate, Grade, Hazard, Leg, NodeIds, Planned, Settings, Timeline, room, span,
};
pub use crate::schema::{
    Breakage, Carrier, Column, Definition, Finding, Fingerprint, Index, Kind, Made, Order, Plan,
    Reference, Risk, Role, Table,
};
pub use crate::survey::{Links, Wish, survey, survey_with};
