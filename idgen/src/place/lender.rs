//! A `Place` that is a *lender*: an `idgen serve` that leases node ids on behalf of this process.

use std::sync::Arc;

use idgen_client::Lender;
use idgen_lease::StoreError;
use idgen_store::RemoteStore;

use super::{InitialStore, Place};

impl Place {
    /// Returns the lender, or `None` if this place is not one.
    #[must_use]
    pub const fn lender(&self) -> Option<&Lender> {
        match &self.initial {
            InitialStore::Lender(lender, _) => Some(lender),
            _ => None,
        }
    }
}

impl TryFrom<Lender> for Place {
    type Error = StoreError;

    fn try_from(lender: Lender) -> Result<Self, StoreError> {
        RemoteStore::labels_of_lender(&lender.to_string())?;
        Ok(Self::of(InitialStore::Lender(lender, Arc::default())))
    }
}

/// A store that rejects every request. `records` and `present` cannot fail, so they return this for
/// a lender. It is created on first use.
#[derive(Debug, Default)]
pub(super) struct RefusingStore(idgen_fork::List<RemoteStore>);

impl RefusingStore {
    pub(super) fn of(&self, lender: &Lender) -> &RemoteStore {
        self.0.iter().next().unwrap_or_else(|| {
            let store = RemoteStore::behind_lender(&lender.to_string())
                .unwrap_or_else(|error| unreachable!("the place has read the address: {error}"));
            self.0.get(self.0.push(store))
        })
    }
}
