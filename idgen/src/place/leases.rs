//! Creates node id leases from a `Place`.

use idgen_lease::{Idle, Lease, Realm};

use super::Place;
use crate::Recipe;
use crate::node_variable::with_assigned_node;

impl Place {
    /// Returns this place with gossip enabled, so that its leases announce their node ids to detect
    /// duplicates.
    #[cfg(feature = "gossip")]
    #[must_use]
    pub fn with_gossip(self, gossip: idgen_gossip::Gossip) -> Self {
        Self { gossip: Some(gossip), ..self }
    }

    /// Creates a lease on this place for the recipe's generator.
    ///
    /// Unless the recipe has a node id, the lease asks for the one in `IDGEN_NODE`. It also
    /// [follows](Self::following) a move to `IDGEN_NEXT_STORE`. If one of these variables is invalid,
    /// starting the lease fails.
    pub fn lease(&self, recipe: Recipe) -> Lease {
        match self.clone().following() {
            Ok(place) => with_assigned_node(place.bare_lease(recipe)),
            Err(error) => self.bare_lease(recipe).refusing(&error.to_string()),
        }
    }

    /// Like [`lease`](Self::lease), for a caller that has already handled the environment
    /// variables. The library, the CLI and the server all create their leases here.
    #[doc(hidden)]
    pub fn bare_lease(&self, recipe: Recipe) -> Lease {
        let store = self.node_store();
        #[cfg(feature = "gossip")]
        let store = match &self.gossip {
            Some(gossip) => gossip.store(store),
            None => store,
        };

        // A folder grants a window within milliseconds, so an idle process can stop writing to
        // disk. A server may be unreachable when the next id is needed, so keep renewing. Either
        // way, `try_generate` never waits.
        let idle = if self.folder().is_some() { Idle::RestIfCallsWait } else { Idle::Renew };
        Lease::new(Realm::of(recipe.scheme), store).settings(recipe.settings).when_idle(idle)
    }
}
