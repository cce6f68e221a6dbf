//! Lets a `Place` follow its fleet to another store, after an operator's `idgen store move`.

use idgen_lease::StoreError;
#[cfg(feature = "store")]
use idgen_store::{Following, RemoteStore};

use super::Place;

impl Place {
    /// Makes the place follow its fleet to the server in `IDGEN_NEXT_STORE` when an operator runs
    /// `idgen store move`. Does nothing without that variable, or without a `store-*` feature. A
    /// lender follows its fleet by itself.
    ///
    /// # Errors
    /// If the variable's address cannot be read.
    pub fn following(self) -> Result<Self, StoreError> {
        #[cfg(feature = "store")]
        if !self.is_lender() {
            return Ok(Self { following: Following::from_env(&self.present())?, ..self });
        }
        Ok(self)
    }
}

#[cfg(feature = "store")]
impl Place {
    /// The pair of stores, if the place is [following](Self::following) to another one.
    #[must_use]
    pub const fn next(&self) -> Option<&Following> {
        self.following.as_ref()
    }

    /// The next store, if this process has changed to it.
    pub(super) fn moved_to(&self) -> Option<&RemoteStore> {
        self.next().filter(|following| following.has_moved()).map(Following::next_store)
    }
}
