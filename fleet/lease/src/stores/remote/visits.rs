//! Records which server is the fleet's real store, so that a copy of it can be detected.
//!
//! If a dump of the store is loaded into another server, both have the same records and would grant
//! the same node ids. A *visit* is a record that the server with a given identity is the fleet's
//! own store. The identity changes whenever the server may have lost writes.
//!
//! A visit may be recorded only by an operator, or by a process whose address `idgen store setup`
//! printed for this exact host and database. Any process with `durable=true` may check whether the
//! server's durability settings are safe.

use super::client::Client;
use super::server::Reading;
use crate::StoreError;
use crate::rules::records::Records;

impl Client {
    /// Records the operator's declaration that this server is now the fleet's store.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn adopt_server(&self) -> Result<(), StoreError> {
        self.server().record_visit(&self.identity()?)?;
        self.review_settings()
    }

    /// With `durable=true`, records that the server's settings are safe, if they are.
    ///
    /// # Errors
    /// If the server cannot be reached.
    pub fn review_settings(&self) -> Result<(), StoreError> {
        if self.terms.is_durable {
            self.server().review_settings(&self.identity()?)
        } else {
            Ok(())
        }
    }

    /// Records a visit to the server with this identity, if the address was printed for its place.
    /// `has_changed` tells that a record was last written under another identity.
    ///
    /// No grant depends on the call, so a failure is left for a later call to repair.
    #[doc(hidden)]
    pub fn visit(&self, identity: &str, has_changed: bool) {
        let is_already_recorded = self.memory().visited.as_deref() == Some(identity);
        let mut has_restarted = has_changed;
        if !is_already_recorded
            && self.is_at_printed_place() == Some(true)
            && let Ok(is_first) = self.server().record_visit(identity)
        {
            self.memory().visited = Some(identity.into());
            has_restarted |= is_first;
        }

        // A server that has restarted or failed over may have other settings.
        if has_restarted && self.terms.is_durable {
            let _ = self.server().review_settings(identity);
        }
    }

    /// Records a visit, from the reading of a namespace.
    ///
    /// Call this before a loss is recorded there. Earlier releases recorded no visits, so the identity
    /// in the namespace's record can be the only sign of a copy.
    pub(super) fn record_server_identity(&self, reading: &Reading) {
        let Some(record) = &reading.namespace else { return };

        // The address was printed for another host or database, so this server may be a copy. Save
        // the identity under which the record was written, before a new one overwrites it.
        if self.is_at_printed_place() == Some(false) {
            // As in `visit`, no grant depends on this write.
            let _ = self.server().presume_visit(&record.incarnation.server);
        }
        if let Some(identity) = &reading.server {
            let has_changed = reading.current().is_none();
            self.visit(identity, has_changed);
        }
    }
}
