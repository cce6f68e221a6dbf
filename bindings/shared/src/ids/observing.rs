//! The handle as a logical clock.

use super::Ids;
use crate::{Error, Pending};

impl Ids {
    /// Observes an id if that needs no store. After `false`, call [`observe`](Self::observe).
    ///
    /// # Errors
    /// Returns an error if the handle is closed or is not a logical clock, or if the id is invalid
    /// or too far ahead.
    pub fn try_observe(&self, id: u128) -> Result<bool, Error> {
        let remote = self.remote(id)?;
        let is_in_memory = self.0.ids.observes_in_memory(remote);
        if is_in_memory {
            self.0.ids.observe(remote)?;
        }
        Ok(is_in_memory)
    }

    /// Advances a `lamport` or `hlc` clock past an id from another process. The call waits only if
    /// the store must confirm a Lamport counter.
    pub fn observe(&self, id: u128) -> Pending<()> {
        let this = self.clone();
        Pending::new(async move {
            if this.try_observe(id)? {
                return Ok(());
            }
            Pending::blocking(move || Ok(this.0.ids.observe(this.remote(id)?)?)).await
        })
    }

    fn remote(&self, id: u128) -> Result<idgen::AnyId, Error> {
        self.check_open()?;
        self.enlist();
        self.0.ids.id_of(id).map_err(Error::invalid)
    }
}
