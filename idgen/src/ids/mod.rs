//! The handles `Ids` and `AnyIds`: one type and one set of calls for every scheme.

mod any;
mod any_id;
mod clock;
mod installed;
mod repeatable;
mod setup;
mod tasks;
mod typed;

pub use any::AnyIds;
pub use any_id::AnyId;
pub use setup::NODE_VARIABLE;
pub use typed::Ids;
