//! The address that a fleet deploys, and the steps that change it.

use idgen_lease::StoreError;
use idgen_lease::fleet::{self, Nodes, Records};
use idgen_lease::remote::Margins;

use crate::RemoteStore;

impl RemoteStore {
    /// The address for all processes, without a password. It has the terms that the server has now,
    /// so that an emptied server can learn them back. Writes nothing.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn address_to_deploy(&self) -> Result<String, StoreError> {
        let (mut terms, named) = (fleet::terms(&self.client)?, self.client.named_terms());
        let is_needed =
            named.window.is_some() || terms.window > Some(Margins::default().longest_window);
        terms.window = terms.window.max(named.window).filter(|_| is_needed);
        terms.nodes = terms.nodes.or(named.nodes).filter(|&nodes| nodes != Nodes::All);
        terms.id = terms.id.or(named.id);
        terms.place = terms.id.and(terms.place);
        Ok(self.clone().naming(terms).address_with_options())
    }

    /// Gives a copy of a fleet's store an identity of its own, and returns the address to deploy.
    ///
    /// # Errors
    /// If the server cannot be reached or has no identity, or the address was printed for it.
    pub fn found_new_fleet(&self) -> Result<String, StoreError> {
        self.client.found_new_fleet().and_then(|()| self.address_to_deploy())
    }

    /// Declares that this server has replaced the one for which the address was printed. Restores
    /// the fleet's terms if they are missing, and returns the address to deploy.
    ///
    /// If the old server still grants node ids, ids repeat.
    ///
    /// # Errors
    /// If the server cannot be reached, or belongs to another fleet.
    pub fn declare_moved_here(&self) -> Result<String, StoreError> {
        let here = self.clone().anywhere();
        here.client.restore_identity().and_then(|_| here.address_to_deploy())
    }

    /// The same store, whatever place its address was printed for.
    pub(crate) fn anywhere(mut self) -> Self {
        self.client.terms.place = None;
        self
    }
}
