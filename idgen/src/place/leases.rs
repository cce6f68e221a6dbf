//! Creates node id leases from a `Place`.

use std::sync::atomic::{AtomicBool, Ordering};

use idgen_lease::{Idle, Lease, Realm};
#[cfg(feature = "store")]
use {idgen_core::environment::variable, idgen_store::NEXT_STORE_VARIABLE};

use super::Place;
use crate::Recipe;
use crate::node_variable::{NODE_VARIABLE, assigned_node};
use crate::warning::warn;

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
    /// The lease ignores `IDGEN_NODE`, and uses `IDGEN_NEXT_STORE` only if you have called
    /// [`following`](Self::following). If it ignores a variable that is set, this method warns once
    /// per process. Prefer [`Ids::builder`](crate::Ids::builder), which reads both.
    pub fn lease(&self, recipe: Recipe) -> Lease {
        /// The flag guards no other memory.
        static HAS_WARNED: AtomicBool = AtomicBool::new(false);

        let ignored = self.ignored_variables(&recipe);
        if !ignored.is_empty() && !HAS_WARNED.swap(true, Ordering::Relaxed) {
            warn(&format!(
                "this program creates its own lease for {} and ignores {}, so ids can repeat if \
                 other processes rely on that setting; open the handle with Ids::builder() and \
                 from_env()",
                recipe.scheme.name,
                ignored.join(" and ")
            ));
        }

        self.lease_without_warning(recipe)
    }

    /// Like [`lease`](Self::lease), for a caller that has already handled the environment
    /// variables. The library, the CLI and the server all create their leases here.
    #[doc(hidden)]
    pub fn lease_without_warning(&self, recipe: Recipe) -> Lease {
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

    /// Returns the variables that are set, but that a lease on this place would ignore.
    fn ignored_variables(&self, recipe: &Recipe) -> Vec<&'static str> {
        let mut ignored = Vec::new();
        if !recipe.needs_node() {
            return ignored;
        }

        let ignores_node = match assigned_node(recipe.scheme) {
            Ok(node) => node.is_some() && node != recipe.settings.node,
            // The lease cannot be following an invalid value.
            Err(_) => true,
        };
        if ignores_node {
            ignored.push(NODE_VARIABLE);
        }

        #[cfg(feature = "store")]
        if self.ignores_next_store() {
            ignored.push(NEXT_STORE_VARIABLE);
        }
        ignored
    }

    #[cfg(feature = "store")]
    fn ignores_next_store(&self) -> bool {
        let is_set = variable(NEXT_STORE_VARIABLE).is_some_and(|address| !address.is_empty());
        is_set && self.following.is_none() && !self.is_lender()
    }
}
