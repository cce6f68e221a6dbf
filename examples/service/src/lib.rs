//! The shop's id types, which the service, its tests and its benchmark share.

use idgen::dual::Either;
use idgen::prelude::*;
use uuid::Uuid;

// Cargo may enable both features at once, so one of them wins.
#[cfg(feature = "sonyflake")]
pub type Scheme = Sonyflake;
#[cfg(not(feature = "sonyflake"))]
pub type Scheme = Snowflake;

pub enum Order {}

impl Entity for Order {
    const PREFIX: &'static str = "order";
}

/// An order's new id: plain in the database, and encrypted in URLs and JSON.
pub type NewId = Public<TypedId<Order, Scheme>>;

/// The id that a client has: a UUID from before the migration, or a new id.
pub type OrderId = Either<Uuid, NewId>;
