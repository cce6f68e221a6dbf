//! Lets a `Place` follow its fleet to another store, after an operator's `idgen store move`.

use idgen_lease::StoreError;
#[cfg(feature = "store")]
use idgen_store::{Following, RemoteStore};

use super::Place;

impl Place {
    /// Configures this place to switch to the server in `IDGEN_NEXT_STORE` when an operator runs
    /// `idgen store move`.
    ///
    /// This does nothing if the variable is not set, or no `store-*` feature is enabled. A lender
    /// follows a move by itself.
    ///
    /// # Errors
    /// Returns an error if the variable's address is invalid.
    pub fn following(self) -> Result<Self, StoreError> {
        #[cfg(feature = "store")]
        if !self.is_lender() && self.following.is_none() {
            return Ok(Self { following: Following::from_env(&self.present())?, ..self });
        }
        Ok(self)
    }
}

#[cfg(feature = "store")]
impl Place {
    /// Returns the old and the new store, if this place is [following](Self::following) a move.
    #[must_use]
    pub const fn next(&self) -> Option<&Following> {
        self.following.as_ref()
    }

    /// Returns the next store, if this process has switched to it.
    pub(super) fn moved_to(&self) -> Option<&RemoteStore> {
        self.next().filter(|following| following.has_moved()).map(Following::next_store)
    }
}
