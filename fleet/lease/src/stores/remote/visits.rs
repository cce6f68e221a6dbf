//! Decides when a process can tell a server that it is the fleet's own store, and no copy of it.
//!
//! Only a process whose address was printed for this very place knows that, or an operator.

use super::client::Client;
use super::server::Reading;
use crate::StoreError;
use crate::rules::records::Records;

impl Client {
    /// Records an operator's word that this server is the fleet's store now.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn adopt_server(&self) -> Result<(), StoreError> {
        self.server().record_visit(&self.identity()?)
    }

    /// Records a visit to the server with this identity, if the address was printed for its place.
    /// No grant depends on that, so a failure is left for the next call to repair.
    #[doc(hidden)]
    pub fn visit(&self, identity: &str) {
        let is_new = self.memory().visited.as_deref() != Some(identity);
        if is_new
            && self.is_at_printed_place() == Some(true)
            && self.server().record_visit(identity).is_ok()
        {
            self.memory().visited = Some(identity.into());
        }
    }

    /// Call this before a loss is recorded in the namespace. Earlier releases recorded no visits, so
    /// the identity in its record can be the only sign of a copy.
    pub(super) fn visit_namespace(&self, reading: &Reading) {
        let Some(known) = &reading.namespace else { return };
        if self.is_at_printed_place() == Some(false) {
            let _ = self.server().presume_visit(&known.incarnation.server);
        } else if reading.current().is_some() {
            self.visit(&known.incarnation.server);
        }
    }
}
