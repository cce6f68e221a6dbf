//! The two kinds of store that the simulator tests: folders and servers.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::clock::OnJump;
use idgen_lease::change::Changes;
use idgen_lease::{Event, Hold, NodeState, Realm, ReserveStore, Store, StoreError, Wanted};

/// The kind of store from which simulated processes lease their node ids.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Place {
    /// The records are in a folder on a disk that the processes share. Some simulations keep a copy
    /// in a second folder.
    #[default]
    Folder,
    /// The records are on a server, which may fail over to a replica.
    Server,
}

/// A store of either kind.
#[derive(Debug)]
pub(crate) struct PlacedStore(pub(crate) Arc<dyn Store>);

#[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
impl Store for PlacedStore {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        self.0.acquire(realm, wanted, events)
    }

    fn nodes(&self, realm: &Realm) -> Result<Vec<NodeState>, StoreError> {
        self.0.nodes(realm)
    }

    fn longest_window(&self) -> Duration {
        self.0.longest_window()
    }

    fn longest_start(&self) -> Duration {
        self.0.longest_start()
    }

    fn on_jump(&self) -> OnJump {
        self.0.on_jump()
    }

    fn reserve(&self, realm: &Realm) -> Option<ReserveStore> {
        self.0.reserve(realm)
    }

    fn changes(&self) -> Option<&dyn Changes> {
        self.0.changes()
    }
}
