//! Tells which node ids a database uses during a migration, and which of them it keeps.

use serde::Serialize;

use crate::engine::dialect;
use crate::schema::Plan;

/// The node ids with which the database generates ids. The database does not lease them, so a store
/// must not grant them to an app.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct NodeIds {
    /// The node id of the backfill.
    pub backfill: u64,
    /// The node id of the triggers.
    pub triggers: u64,
    /// The node id that the key's default keeps after the last phase, if the key gets a default.
    pub key_default: Option<u64>,
}

impl Plan {
    /// The node ids with which the database generates ids. A widening uses none.
    #[must_use]
    pub fn node_ids(&self) -> Option<NodeIds> {
        if self.widens() {
            return None;
        }

        let has_default = !self.keep_key
            && self.key().column.default.is_some()
            && dialect(self.engine).generates_keys(self);
        let triggers = self.target.trigger_lane;
        Some(NodeIds {
            backfill: self.target.backfill_lane,
            triggers,
            key_default: has_default.then_some(triggers),
        })
    }
}
